package policies_test

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/snapshot"
)

// policyType is a row of the table of options. Its policy p acts on the object shop/x, unless the parameter n is not "1".
type policyType struct{ name, pkg, kind, objects, rule, writes string }

func policyTypes() []policyType {
	const id, holds = "shop/x, labels: {a: b}" + older, "to_number(input.parameters.n) == 1"
	const denyObject = `deny contains "no" if { input.object.metadata.name == "x"; ` + holds + " }"
	const denyOrigin = `deny contains "no" if { input.origin.name == "x"; ` + holds + " }"
	const ceiling = `resolve := {"fields": {"spec.timeout_ms": "parent-ceiling"}} if ` + holds
	const contest = `resolve := {"winner": c.id} if { some c in input.claims; c.age == 1; ` + holds + " }"
	route, mapping := slowRoute(id), rootMapping(id, aboveLimits)
	return []policyType{
		{"admission", "admission", "HTTPRoute", route, denyObject, ""},
		{"route", "route", "HTTPRoute", route, denyOrigin, ""},
		{"host", "host", "Host", doc(emissaryV3, "Host", id, "hostname: shop.test"), denyOrigin, ""},
		{"tenant", "tenants.shop", "HTTPRoute", route, denyObject, ""},
		{"mutation", "admission", "Mapping", mapping,
			`mutate contains {"op": "set", "path": "spec.timeout_ms", "value": 1000} if { input.object.metadata.name == "x"; ` + holds + " }", "writes: [spec.timeout_ms], "},
		{"merge of routes", "merge", "HTTPRoute", route + slowRoute("bank/z"+newer), contest, ""},
		{"merge of Mappings", "merge", "Mapping", mapping + rootMapping("bank/z"+newer, ""), contest, ""},
		{"ceiling of a Gateway", "merge", "HTTPRoute", route + gatewayLimits, ceiling, ""},
		{"ceiling of the Module", "merge", "HTTPRoute", route + platformModule(moduleLimits), ceiling, ""},
		{"ceiling for a Mapping", "merge", "Mapping", mapping + platformModule(moduleLimits), ceiling, ""},
	}
}

// policyOptions are the columns. A policy "acts", only "reports", is "idle", or "warns" that it cannot honor the option.
// except has the other results, by the first word of the type.
var policyOptions = []struct {
	fields, want string
	except       map[string]string
}{
	{"", "acts", nil},
	{"match: {kinds: [KIND], namespaces: [shop], labels: {a: b}, tenants: [shop], namespaceSelector: {matchLabels: {a: b}}}", "acts", nil},
	{"match: {kinds: [Ingress]}", "idle", nil},
	{"match: {namespaces: [wiki]}", "idle", map[string]string{"tenant": "warns"}},
	{"match: {excludedNamespaces: ['*']}", "idle", nil},
	{"match: {namespaceSelector: {matchLabels: {a: c}}}", "idle", nil},
	{"match: {labels: {a: c}}", "idle", nil},
	{"match: {tenants: [wiki]}", "idle", nil},
	{"match: {sources: true}", "warns", map[string]string{"route": "acts", "host": "acts"}},
	{"parameters: {'n': '2'}", "idle", nil},
	{"enforcement: warn", "reports", nil},
	{"enforcement: audit", "reports", nil},
	{"points: [compile]", "idle", nil},
	{"points: [webhook]", "idle", map[string]string{"mutation": "warns", "merge": "warns", "ceiling": "warns"}},
	{"onDeny: report", "reports", map[string]string{"mutation": "acts"}},
	{"onDeny: keepLastGood", "acts", map[string]string{"merge": "warns", "ceiling": "warns"}},
	{"parameters: {'n': x}", "acts", nil},
	{"parameters: {'n': x}, onFailure: open", "reports", nil},
	{"deadline: 1ns, onFailure: open", "reports", nil},
	{"writes: [spec]", "warns", map[string]string{"mutation": "acts"}},
	{"priority: 1", "acts", nil},
	{"exception", "reports", map[string]string{"mutation": "warns"}},
}

func TestEveryOptionHasAColumn(t *testing.T) {
	columns := fmt.Sprint(policyOptions) + " rego: library: package:" // These only locate the rules.
	for _, field := range slices.Concat(reflect.VisibleFields(reflect.TypeFor[api.PolicySpec]()), reflect.VisibleFields(reflect.TypeFor[api.Match]())) {
		if name, _, _ := strings.Cut(field.Tag.Get("json"), ","); !strings.Contains(columns, name+":") {
			t.Errorf("add %s to policyOptions", name)
		}
	}
}

func (p policyType) manifest(fields string) string {
	namespace, id, exception := "platform", "p", ""
	if p.name == "tenant" {
		namespace, id = "shop", "shop/p"
	}
	if fields == "exception" {
		fields, exception = "", waiver(id, p.kind, "shop")
	}
	if !strings.Contains(fields, "writes") {
		fields = p.writes + fields
	}
	const metadata = "# METADATA\n# custom: {parameters: {type: object, properties: {'n': {type: string}}}, defaults: {'n': '1'}}\n"
	rego := metadata + "package chancery." + p.pkg + ".p\n" + p.rule
	return exception + doc(ownV1, "Policy", namespace+"/p", fmt.Sprintf("rego: %q, %s", rego, strings.ReplaceAll(fields, "KIND", p.kind)))
}

func TestNoOptionIsSilent(t *testing.T) {
	t.Parallel()
	for _, p := range policyTypes() {
		objects := platform() + twoTenants + doc(ownV1, "Tenant", "/wiki", "owner: o, namespaces: [wiki]") + doc("v1", "Namespace", "/shop, labels: {a: b}", "") + p.objects
		without := forwarded(compiler(admitter(nil)).Compile(snapshotOf(t, objects)))
		for _, option := range policyOptions {
			r := compiler(admitter(nil)).Compile(snapshotOf(t, objects+p.manifest(option.fields)))
			has := func(f func(snapshot.Diagnostic) bool) bool { return slices.ContainsFunc(r.Diagnostics, f) }
			got := "idle"
			switch {
			case has(func(d snapshot.Diagnostic) bool {
				return d.Code.ID == "CH-POLICY-037" && d.Path != ""
			}):
				got = "warns"
			case forwarded(r) != without, has(func(d snapshot.Diagnostic) bool {
				return d.Policy != "" && d.Object.Kind != "Policy" && d.Severity == snapshot.Error && !d.KeepServing
			}):
				got = "acts"
			case has(func(d snapshot.Diagnostic) bool { return d.Policy != "" }):
				got = "reports"
			}
			if want := cmp.Or(option.except[strings.Fields(p.name)[0]], option.want); got != want {
				t.Errorf("%s with %q %s, want %s\n%s", p.name, option.fields, got, want, decisions(r))
			}
		}
	}
}
