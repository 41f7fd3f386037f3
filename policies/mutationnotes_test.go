package policies_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

func TestMutationNotesDescribeTheNetChange(t *testing.T) {
	t.Parallel()
	const headers = "input.object.spec.remove_request_headers"
	set := func(op, path, value, condition string) string {
		return fmt.Sprintf("mutate contains {\"op\": %q, \"path\": %q, \"value\": %s} if %s\n", op, path, value, condition)
	}
	appends := func(item string) string {
		return set("set", "/spec/remove_request_headers/-", `"`+item+`"`, `not "`+item+`" in object.get(input.object.spec, "remove_request_headers", [])`)
	}
	const withList = ", remove_request_headers: [a]"
	for name, c := range map[string]struct {
		fields, rules string
		want          []string
	}{
		"two appends": {withList, appends("b") + appends("c"), []string{
			`policy p appended "b" to spec.remove_request_headers`, `policy p appended "c" to spec.remove_request_headers`}},
		"append to an absent list": {"", appends("b"), []string{`policy p set spec.remove_request_headers to ["b"] (was absent)`}},
		"item and another field": {withList, set("set", "/spec/remove_request_headers/0", `"b"`, headers) + set("set", "spec.timeout_ms", "5", "true"), []string{
			`policy p set spec.remove_request_headers.0 to "b" (was "a")`, "policy p set spec.timeout_ms to 5 (was absent)"}},
		"default for a name that occurs elsewhere": {", rewrite: /timeout_ms", set("default", "spec.timeout_ms", "5", "true"),
			[]string{"policy p set spec.timeout_ms to 5 (was absent)"}},
		"change that a later round undoes": {", timeout_ms: 1",
			set("set", "spec.timeout_ms", "2", "not input.object.spec.weight") + set("set", "spec.timeout_ms", "1", "input.object.spec.weight") + set("set", "spec.weight", "5", "true"),
			[]string{"policy p set spec.weight to 5 (was absent)"}},
	} {
		t.Run(name, func(t *testing.T) {
			_, found := admitter(nil).Admit(snapshotOf(t, rootMapping("shop/a", c.fields)+regoPolicy("platform/p", "admission", c.rules, "writes: [spec], match: {kinds: [Mapping]}")))
			var got []string
			for _, d := range found {
				got = append(got, d.Message)
			}
			testenv.EqualLines(t, got, c.want...)
		})
	}
}

func TestOptionsWithoutEffectAreReported(t *testing.T) {
	t.Parallel()
	const mutates = `mutate contains {"op": "set", "path": "metadata.labels.a", "value": "b"}`
	const ofMappings = "writes: [metadata.labels], match: {kinds: [Mapping]}"
	withoutNamespace := func(kind string) string { return strings.Replace(waiver("p", kind, "''"), "'*'", "a", 1) }
	for name, c := range map[string]struct{ manifests, want string }{
		"tenant without any Tenant":           {regoPolicy("platform/p", "route", neverDenies, "match: {tenants: [shop]}"), ""},
		"sources: false":                      {regoPolicy("platform/p", "admission", neverDenies, "match: {kinds: [Mapping], sources: false}"), ""},
		"merge at the point compile":          {mergePolicy("p", "{}", "points: [webhook, compile]"), ""},
		"stored mutation":                     {regoPolicy("platform/p", "admission", mutates, ofMappings+", points: [webhook]"), ""},
		"exception for a deny rule too":       {regoPolicy("platform/p", "admission", mutates+"\n"+neverDenies, ofMappings) + waiver("p", "Mapping", "shop"), ""},
		"exception for a cluster-scoped kind": {regoPolicy("platform/p", "route", neverDenies, "") + withoutNamespace("GatewayClass") + service("shop/web", ""), ""},
		"exception for a route without a namespace": {regoPolicy("platform/p", "route", neverDenies, "") + withoutNamespace("AppRoute") +
			"---\n{apiVersion: example.com/v1, kind: AppRoute, metadata: {name: a}}\n", ""},
		"misspelled Defaults of a floor": {mergePolicy("p", `{"fields": {"spec.timeout_ms": "parent-floor"}} if input.kind == "Default"`, ""),
			`warning 037 p: input.kind is "Defaults" for a ceiling, but the rule has another spelling`},
		"that word in another merge": {mergePolicy("p", `{"reason": "defaults"}`, ""), ""},
	} {
		t.Run(name, func(t *testing.T) {
			_, found := admitter(nil).Admit(snapshotOf(t, c.manifests))
			testenv.Same(t, "diagnostics", strings.Join(policyMessages(found), "\n"), c.want)
		})
	}
}

func TestUnknownOnDenyInMetadataIsReported(t *testing.T) {
	t.Parallel()
	_, found := admitter(rules("p.rego", "# METADATA\n# custom: {onDeny: keep}\npackage chancery.route.p\n"+neverDenies)).Admit(snapshot.Empty())
	testenv.EqualLines(t, policyMessages(found), `warning 037 : policy p: onDeny "keep" is not valid, so denied objects are removed`)
}
