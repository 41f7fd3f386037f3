package policies_test

import (
	"slices"
	"testing"

	"github.com/chancery-gateway/chancery/policies"
	"github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

// keepsVersions denies a ConfigMap with the label ok: "no", and keeps its previous version.
var keepsVersions = regoPolicy("platform/keep", "admission", `deny contains "no" if input.object.metadata.labels.ok == "no"`,
	"onDeny: keepLastGood, match: {kinds: [ConfigMap]}")

func TestDeniedObjectKeepsOnlyItsOwnPreviousVersion(t *testing.T) {
	t.Parallel()
	version := func(metadata string) *snapshot.Object {
		return objectOf(t, doc("v1", "ConfigMap", "shop/a, "+metadata, ""))
	}
	previous, withheld := version("uid: a, labels: {ok: 'yes'}"), version("uid: a, labels: {ok: 'yes'}")
	withheld.Withheld = true
	denied := version("uid: a, labels: {ok: 'no'}")
	for name, c := range map[string]struct {
		previous, denied *snapshot.Object
		// admitted is the hash of the version that another process has admitted.
		admitted, want string
	}{
		"same UID":                    {previous, denied, "", "yes"},
		"file without a UID":          {previous, version("labels: {ok: 'no'}"), "", "yes"},
		"recreated":                   {previous, version("uid: b, labels: {ok: 'no'}"), "", "removed"},
		"withheld previous version":   {withheld, denied, "", "removed"},
		"admitted by another process": {nil, denied, denied.Hash.String(), "no"},
	} {
		t.Run(name, func(t *testing.T) {
			history := &policies.History{Admitted: map[snapshot.Ref]string{denied.Ref: c.admitted}}
			a := policies.New(policies.Options{
				Point:      api.PointCompile,
				Namespaces: []string{"platform"},
				History:    func() *policies.History { return history },
				Previous: func(o *snapshot.Object) *snapshot.Object {
					if o.Ref != denied.Ref {
						return nil
					}
					return c.previous
				},
			})
			out, _ := a.Admit(snapshotOf(t, keepsVersions).Derive([]*snapshot.Object{c.denied}, nil, nil))
			got := "removed"
			if o := out.Get(denied.GroupKind(), "shop", "a"); o != nil {
				got = o.Labels["ok"]
			}
			testenv.Same(t, "label of the served version", got, c.want)
		})
	}
}

func TestNewPolicyCanRemoveAKeptVersion(t *testing.T) {
	t.Parallel()
	in := install(t, policies.Options{}, keepsVersions+doc("v1", "ConfigMap", "shop/a, labels: {ok: 'yes'}", ""))
	in.apply(doc("v1", "ConfigMap", "shop/a, labels: {ok: 'no'}", ""))
	ref := in.object("ConfigMap/shop/a").Ref
	testenv.Same(t, "kept", in.Verdict(ref).Form != nil, true)
	in.apply(regoPolicy("platform/removes", "admission", `deny contains "no" if input.object.metadata.labels.ok == "yes"`, "match: {kinds: [ConfigMap]}"))
	testenv.Same(t, "kept after a policy denies that version", in.Verdict(ref).Form != nil, false)
}

func TestInvalidTenantUsesTheVersionThatAnotherProcessAccepted(t *testing.T) {
	t.Parallel()
	invalid := objectOf(t, doc(ownV1, "Tenant", "/shop", "owner: edited, namespaces: [shop], unknown: 1"))
	accepted := func(name string) *snapshot.Object {
		return objectOf(t, doc(ownV1, "Tenant", "/"+name, "owner: accepted, namespaces: [shop]"))
	}
	isKept := func(d snapshot.Diagnostic) bool { return d.Code.ID == "CH-POLICY-034" }
	for name, c := range map[string]struct {
		stored *snapshot.Object
		want   bool
	}{
		"same Tenant":    {accepted("shop"), true},
		"another Tenant": {accepted("bank"), false},
		"no version":     {nil, false},
	} {
		t.Run(name, func(t *testing.T) {
			var history *policies.History
			a, s := policies.New(policies.Options{History: func() *policies.History { return history }}), snapshot.Empty().Derive([]*snapshot.Object{invalid}, nil, nil)
			a.Admit(s)
			history = &policies.History{Accepted: map[string]*snapshot.Object{invalid.Hash.String(): c.stored}}
			_, found := a.Admit(s)
			testenv.Same(t, "kept", slices.ContainsFunc(found, isKept), c.want)
		})
	}
}

func TestUndecodablePolicyIsLoadedWithoutAnyOtherChange(t *testing.T) {
	t.Parallel()
	a, s := admitter(nil), snapshotOf(t, shopTenant)
	a.Admit(s)
	a.Admit(s.Derive(nil, nil, sourceSnapshot("apiVersion: chancery.dev/v1alpha1\nkind: Policy\nmetadata: {name: p, namespace: platform, labels: 1}\nspec: {library: require_auth}\n").Findings()))
	if all := a.Policies(); len(all) != 1 || all[0].Broken == nil {
		t.Errorf("got %v, want one broken policy", all)
	}
}
