package policies_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/snapshot"
	decoder "github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
)

// sourceSnapshot decodes manifests as a source does: with annotations, and with diagnostics in place of unreadable objects.
func sourceSnapshot(text string) *snapshot.Snapshot {
	var objects []*snapshot.Object
	var found []snapshot.Diagnostic
	var add func([]manifest.Document, *snapshot.Object)
	add = func(documents []manifest.Document, parent *snapshot.Object) {
		for _, d := range documents {
			if d.Err != nil {
				found = append(found, *d.Err)
				continue
			}
			o, diagnostics := decoder.Decode(d.JSON, snapshot.Source{}, parent)
			found = append(found, diagnostics...)
			if o != nil {
				objects = append(objects, o)
				add(manifest.Annotations(o), o)
			}
		}
	}
	add(manifest.Documents("input.yaml", []byte(text)), nil)
	return snapshot.Empty().Derive(objects, nil, found)
}

func TestInvalidPolicyFailsClosed(t *testing.T) {
	policy := inlinePolicy("platform", "p", "  priority: 1\n  enforcement: deny\n  match: {kinds: [Mapping], namespaces: [x]}\n",
		"package chancery.admission.p\ndeny contains \"no\" if input.object.metadata.name == \"bad\"")
	routes := mapping("x", "bad", "") + mapping("x", "good", "") + mapping("z", "other", "")
	for _, edit := range [][2]string{
		{"priority: 1", "priority: high"}, {"match:", "mtach:"}, {"[x]", "x"}, {"enforcement: deny", "enforcement: block"}, {"rego:", "regoo:"},
		{"spec:", "sepc:"}, {"kind: Policy", "kind: Polcy"}, {"v1alpha1", "v1"}, {"platform}", "platform, labels: {a: 1}}"},
		{"priority: 1", "parameters: {a: 1}"}, {" if ", " if if "}, {"rego: |", "rego: [|"},
	} {
		invalid := sourceSnapshot(routes + strings.Replace(policy, edit[0], edit[1], 1))
		if out, found := admitter(nil).Admit(invalid); mappings(out) != "z/other" || !slices.ContainsFunc(found, engine.Faulty) {
			t.Errorf("%s in a new process: admitted %q\n%s", edit[1], mappings(out), lines(found))
		}
		a := admitter(nil)
		a.Admit(sourceSnapshot(policy))
		if out, found := a.Admit(invalid); mappings(out) != "x/good z/other" || !slices.Contains(codes(found), "CH-POLICY-034") {
			t.Errorf("%s in a running process: admitted %q\n%s", edit[1], mappings(out), lines(found))
		}
		if out, _ := a.Admit(sourceSnapshot(routes)); mappings(out) != "x/bad x/good z/other" {
			t.Errorf("%s after deletion: admitted %q", edit[1], mappings(out))
		}
	}
}

func TestUnparsableFileFailsClosed(t *testing.T) {
	supply := rules("p.rego", "# METADATA\n# custom:\n#   match: {namespaces: [x]}\npackage chancery.admission.p\ndeny contains if {")
	if out, found := admitter(supply).Admit(snapshotOf(t, mapping("x", "a", "")+mapping("z", "b", ""))); mappings(out) != "z/b" {
		t.Errorf("admitted %q\n%s", mappings(out), lines(found))
	}
}

func TestInvalidTenantPolicyAffectsOnlyItsTenant(t *testing.T) {
	embedded := func(fields string) string {
		return "---\napiVersion: v1\nkind: Service\nmetadata:\n  name: s\n  namespace: shop\n  annotations:\n    getambassador.io/config: |\n" +
			"      apiVersion: chancery.dev/v1alpha1\n      name: a\n      namespace: platform\n      " + strings.ReplaceAll(fields, "; ", "\n      ") + "\nspec: {}\n"
	}
	for text, want := range map[string]string{
		inlinePolicy("shop", "p", "  priority: high\n", "package chancery.tenants.shop\ndeny contains \"x\" if false"): "bank/b",
		embedded("kind: Policy; library: unknown"):             "bank/b",
		embedded("kind: Policy; generation: many"):             "bank/b shop/a",
		embedded("kind: Tenant; owner: x; namespaces: [free]"): "bank/b shop/a",
	} {
		a := admitter(nil)
		if out, found := a.Admit(sourceSnapshot(twoTenants + mapping("shop", "a", "") + mapping("bank", "b", "") + text)); mappings(out) != want || a.Tenant("free") != "" {
			t.Errorf("%s\nadmitted %q, want %q\n%s", text, mappings(out), want, lines(found))
		}
	}
}

func TestInvalidTenantKeepsItsNamespaces(t *testing.T) {
	const tenant = "apiVersion: chancery.dev/v1alpha1\nkind: Tenant\nmetadata: {name: team}\nspec: {owner: a, namespaces: [x]}\n"
	for _, edit := range [][2]string{{"namespaces", "namespace"}, {"[x]", "x"}, {"Tenant", "Tennant"}, {"team}", "team, labels: 1}"}} {
		a := admitter(nil)
		a.Admit(sourceSnapshot(strings.Replace(tenant, edit[0], edit[1], 1)))
		if a.Tenant("x") != "team" {
			t.Errorf("%s releases the namespace in a new process", edit[1])
		}
	}
	a := admitter(nil)
	a.Admit(sourceSnapshot(tenant))
	a.Admit(sourceSnapshot(strings.Replace(tenant, "namespaces", "members", 1)))
	if a.Tenant("x") != "team" {
		t.Error("an unknown field releases the namespace in a running process")
	}
}

func TestInvalidExceptionNeverWaivesMore(t *testing.T) {
	for expires, want := range map[string]string{"2028-01-01T00:00:00Z": "x/one", "2026-01-01T00:00:00Z": "", "never": ""} {
		a := admitter(rules("owner.rego", owner))
		a.Admit(sourceSnapshot(exception("platform", "owner", "one", "2027-01-01T00:00:00Z")))
		invalid := strings.Replace(exception("platform", "owner", "one", expires), "reason", "raeson", 1)
		if out, found := a.Admit(sourceSnapshot(mapping("x", "one", "") + invalid)); mappings(out) != want {
			t.Errorf("expires %s: admitted %q\n%s", expires, mappings(out), lines(found))
		}
	}
}
