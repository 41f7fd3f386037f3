package policies_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/policies"
	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

func TestSupplyIsRejectedOnlyForErrorsThatCanBlockObjects(t *testing.T) {
	t.Parallel()
	const unsafe, unsafeError = "package chancery.route.a\ndeny contains x", "error 024 : var x is unsafe in rule deny"
	const warns = "# METADATA\n# custom: {enforcement: warn}\n"
	shared := func(file string, advisory bool) engine.Module {
		return engine.Module{File: file, Text: []byte("package " + file + "\ndeny contains x"), Advisory: advisory}
	}
	tenants := func(specs ...string) *policies.Supply {
		s := &policies.Supply{}
		for i, spec := range specs {
			s.Objects = append(s.Objects, objectOf(t, doc(ownV1, "Tenant", fmt.Sprint("/t", i), "owner: o, "+spec)))
		}
		return s
	}
	unreadable := &snapshot.Diagnostic{Severity: snapshot.Error, Code: engine.CodeIncomplete, Message: "unreadable"}
	for name, c := range map[string]struct {
		supply *policies.Supply
		want   []string
	}{
		"enforced policy":        {rules("a.rego", unsafe), []string{unsafeError}},
		"policy that only warns": {rules("a.rego", warns+unsafe), nil},
		"that and an enforced":   {rules("a.rego", warns+unsafe, "b.rego", "package chancery.route.b\ndeny contains x"), []string{unsafeError}},
		"warning":                {rules("a.rego", "# METADATA\n# custom: {match: {kinds: [HTTPRout]}}\npackage chancery.route.a\n"+denyEverything), nil},
		"advisory shared code":   {&policies.Supply{Modules: []engine.Module{shared("a", true), shared("b", false)}}, []string{"error 024 : var x is unsafe"}},
		"incomplete source":      {&policies.Supply{Incomplete: unreadable}, []string{"error 084 : unreadable"}},
		"invalid Secret grant":   {tenants("namespaces: [a], secrets: ['a/b/c']"), nil},
		"overlapping Tenants":    {tenants("namespaces: [a]", "namespaces: [a]"), nil},
	} {
		t.Run(name, func(t *testing.T) { testenv.EqualLines(t, policyMessages(c.supply.Check()), c.want...) })
	}
}

func TestSuppliedObjectHidesOnlyItsCopyFromTheSameFile(t *testing.T) {
	t.Parallel()
	policy := regoPolicy("platform/p", "route", neverDenies, "")
	for name, c := range map[string]struct {
		supplied, other string
		isDuplicate     bool
	}{
		"same file":    {"a.yaml", "./a.yaml", false},
		"another file": {"a.yaml", "b.yaml", true},
		"no files":     {"", "", true},
	} {
		t.Run(name, func(t *testing.T) {
			_, found := admitter(&policies.Supply{Objects: parse(t, c.supplied, policy)}).Admit(snapshot.Empty().Derive(parse(t, c.other, policy), nil, nil))
			testenv.Same(t, "duplicate", slices.Contains(codes(found), "CH-POLICY-029"), c.isDuplicate)
		})
	}
}

func TestOnlyAPolicyWithoutAuthorityCanBeForeign(t *testing.T) {
	t.Parallel()
	foreign := func(o *snapshot.Object) *snapshot.Diagnostic {
		if o.Name == "ours" {
			return nil
		}
		return new(o.About(snapshot.Info, engine.CodeNoEffect, "", "foreign", ""))
	}
	in := install(t, policies.Options{Foreign: foreign}, shopTenant+
		regoPolicy("platform/a", "route", neverDenies, "")+regoPolicy("shop/b", "tenants.shop", `deny contains "no" if input.route.cleartext`, "")+
		regoPolicy("blog/c", "route", neverDenies, "")+regoPolicy("blog/ours", "route", neverDenies, ""))
	in.expect(`error 031 ours: namespace "blog" is not authorized to define policies`, "info 037 c: foreign")
}

func TestOnlyThePlatformCanEmbedATenant(t *testing.T) {
	t.Parallel()
	for namespace, want := range map[string]string{"platform": "shop", "blog": ""} {
		tenant, a := objectOf(t, shopTenant), admitter(nil)
		tenant.Parent = objectOf(t, service(namespace+"/carrier", ""))
		a.Admit(snapshot.Empty().Derive([]*snapshot.Object{tenant}, nil, nil))
		testenv.Same(t, "carried in "+namespace, a.Tenant("shop"), want)
	}
}

func TestMistypedHostOfATenantStaysGranted(t *testing.T) {
	t.Parallel()
	in := install(t, policies.Options{}, shopTenant)
	in.apply(strings.Replace(shopTenant, "shop.test", "'https://shop.test'", 1))
	if want := "warning 034 shop: until the invalid entries are fixed, shop.test stays granted"; !slices.Contains(policyMessages(in.result.Diagnostics), want) {
		t.Errorf("got\n%s\nwant %s", lines(in.result.Diagnostics), want)
	}
}
