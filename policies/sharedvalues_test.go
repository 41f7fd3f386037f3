package policies_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/open-policy-agent/opa/v1/ast"
)

// OPA builds the value of a rule with a variable in its head by merging the results of its parts. If one part is a value that the
// rule has only read, the merge must not write into that value.
func TestTenantPolicyCannotChangeAValueThatAnotherReads(t *testing.T) {
	const observer = `names := {"anna"}

warn contains json.marshal([
	input.object.metadata, input.tenant, input.parameters, data.chancery.index.tenants, names,
	{"a"} - {input.object.kind, "a"}, {"a"} & {input.object.kind}, {x: 1 | some x in []}, %s
]) if input.object.kind == "Mapping"
`
	const header = "# METADATA\n# custom:\n#   parameters: {type: object}\n#   defaults: {limits: {a: 1}}\npackage chancery."
	tenantPolicy := func(name, rego string) string {
		return inlinePolicy("shop", name, "  deadline: 10s\n  onFailure: open\n", header+"tenants.shop."+name+"\n\n"+rego)
	}
	supply := rules("observer.rego", header+"admission.observer\n\n"+fmt.Sprintf(observer, "data.settings"))
	supply.Data = ast.MustParseTerm(`{"settings": {"region": "eu"}}`).Value.(ast.Object)
	base := twoTenants + tenantPolicy("reader", fmt.Sprintf(observer, "0")) + mapping("bank", "a", "") + mapping("shop", "b", "")
	// The objects of the second snapshot are evaluated after the tenant's policy has run.
	observe := func(policy string) (seen, others string) {
		a := admitter(supply)
		a.Admit(snapshotOf(t, base+policy))
		_, found := a.Admit(snapshotOf(t, base+policy+mapping("bank", "c", "")+mapping("shop", "d", "")))
		for _, d := range found {
			if strings.HasPrefix(d.Message, "[") {
				seen += d.Object.String() + d.Message + "\n"
			} else {
				others += d.Message + "\n"
			}
		}
		return seen, others
	}
	want, others := observe("")
	if n := strings.Count(want, "\n"); n != 6 {
		t.Fatalf("the policies made %d observations, want 6:\n%s%s", n, want, others)
	}
	const extendSet, extendObject = `values.a.read contains "intruder"`, `values.a.read.intruder := true`
	for value, extension := range map[string]string{
		`{"a"} & {input.object.kind}`:             extendSet,
		`{"a"} - {input.object.kind, "a"}`:        extendSet,
		"data.chancery.tenants.shop.reader.names": extendSet,
		"{x: 1 | some x in []}":                   extendObject,
		"input.object.metadata":                   extendObject,
		"input.tenant":                            extendObject,
		"input.parameters.limits":                 extendObject,
		"data.settings":                           extendObject,
		"data.chancery.index.tenants":             extendObject,
		"data.chancery.index.tenants.shop":        extendObject,
	} {
		rego := fmt.Sprintf("values[name].read := %s if some name in [\"a\"]\n\n%s if input.object.kind\n\n", value, extension) +
			`warn contains sprintf("sees %v", [values]) if input.object.kind`
		got, others := observe(tenantPolicy("extend", rego))
		if got != want {
			t.Errorf("after a tenant has extended %s, other policies see\n%swant\n%s", value, got, want)
		}
		// OPA extends a copy of a set, and rejects the extension of an object. Data files are not accessible to tenants.
		if !regexp.MustCompile(`"intruder"|keys must be unique|not accessible`).MatchString(others) {
			t.Errorf("the policy did not try to extend %s:\n%s", value, others)
		}
	}
}
