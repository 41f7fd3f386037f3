package policies_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/chancery-gateway/chancery/policies"
	"github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

func TestAdmitterWithoutPoliciesReportsNothingAboutAnObject(t *testing.T) {
	t.Parallel()
	a, o := admitter(nil), objectOf(t, routeWith("shop/x", ""))
	testenv.Same(t, "verdict", a.Verdict(o.Ref), nil)
	testenv.Same(t, "skipped policies", len(a.Skipped(o)), 0)
	testenv.Same(t, "violations", len(a.Violations(o.Ref, "p")), 0)
	testenv.Same(t, "merges", len(a.MergesOf(o.Ref)), 0)
	testenv.Same(t, "reads", len(a.Reads(o.Ref)), 0)
	testenv.Same(t, "replays", len(a.Replays(t.Context(), o.Ref)), 0)
	testenv.Same(t, "unchecked", len(a.Unchecked()), 0)
	testenv.Same(t, "owner", a.TenantOwner("shop"), "")
	testenv.Same(t, "an object without a namespace is the platform's", a.Platform(""), true)
}

func TestAuditReportsAnObjectAtEveryStage(t *testing.T) {
	t.Parallel()
	in := install(t, policies.Options{Point: api.PointAudit}, clearTextPlatform+shopTenant+
		routeWith("shop/x"+older, "")+routeWith("bank/z"+newer, "")+
		regoPolicy("platform/objects", "admission", denyEverything, "match: {kinds: [HTTPRoute, Secret], namespaces: [shop]}")+
		regoPolicy("platform/routes", "route", `deny contains "no" if data.chancery.index.services["shop/web"]`, "match: {namespaces: [shop]}")+
		mergePolicy("oldest", onlyOldest, "match: {kinds: [HTTPRoute]}")+mergePolicy("broken", "x", ""))
	route := in.object("HTTPRoute/shop/x")
	testenv.EqualLines(t, in.Verdict(route.Ref).Asked, "objects", "oldest", "routes")
	testenv.Same(t, "violations of the route policy", fmt.Sprint(in.Violations(route.Ref, "routes")), "[{[shop.test] / <nil>}]")
	testenv.Same(t, "reads", fmt.Sprint(in.Reads(route.Ref)), "[{services shop/web}]")
	testenv.Same(t, "merges", len(in.MergesOf(route.Ref)), 1)
	var replayed []string
	for _, r := range in.Replays(t.Context(), route.Ref) {
		replayed = append(replayed, fmt.Sprint(r.Policy, r.Rules))
	}
	testenv.EqualLines(t, slices.Compact(replayed), "routes[deny]", "objects[deny]", "oldest[resolve]")
	testenv.EqualLines(t, in.Skipped(objectOf(t, routeWith("shop/absent", ""))), "objects", "routes")
	testenv.EqualLines(t, in.Skipped(&snapshot.Object{Ref: snapshot.Ref{Kind: "Secret", Namespace: "shop", Name: "a"}}))
	testenv.Same(t, "owner of a tenant", in.TenantOwner("shop"), "o")
	testenv.Same(t, "owner without a Tenant", in.TenantOwner("bank"), "")
}

func TestMutateUsesTheGivenVersion(t *testing.T) {
	t.Parallel()
	in := install(t, policies.Options{}, doc("v1", "ConfigMap", "shop/a, labels: {from: stored}", "")+regoPolicy("platform/copy", "admission",
		`mutate contains {"op": "set", "path": "metadata.labels.to", "value": object.get(input.object.metadata, ["labels", "from"], "none")}`,
		"writes: [metadata.labels], match: {kinds: [ConfigMap, Policy]}"))
	for manifest, want := range map[string]string{
		doc("v1", "ConfigMap", "shop/a, labels: {from: edited}", ""): "edited",
		doc("v1", "ConfigMap", "shop/new", ""):                       "none",
		doc(ownV1, "Policy", "shop/p", "library: require_auth"):      "",
	} {
		testenv.Same(t, manifest, in.Mutate(objectOf(t, manifest)).Labels["to"], want)
	}
	testenv.Same(t, "changes", len(in.Changes(in.object("ConfigMap/shop/a").Ref)), 1)
}

func TestOnDenyReportIsAnErrorOnlyWhereItCanBlockAChange(t *testing.T) {
	t.Parallel()
	for point, want := range map[api.Point]string{api.PointCLI: "error 040 x: no", api.PointCompile: "warning 040 x: no"} {
		t.Run(string(point), func(t *testing.T) {
			in := install(t, policies.Options{Point: point}, clearTextPlatform+routeWith("shop/x", "")+regoPolicy("platform/p", "route", denyEverything, "onDeny: report"))
			in.expect(want)
			testenv.Same(t, "denied", in.Verdict(in.object("HTTPRoute/shop/x").Ref).Denied, point == api.PointCLI)
		})
	}
}

func TestMatchThroughACustomObjectStopsARouteUnlessSourcesIsFalse(t *testing.T) {
	t.Parallel()
	const onlyReports = "; this acts as onDeny: report, because the policy has match.sources: false"
	in := install(t, policies.Options{Point: api.PointCompile}, clearTextPlatform+
		regoPolicy("platform/unset", "route", `deny contains "unset"`, "match: {kinds: [App.example.com]}")+
		regoPolicy("platform/disabled", "route", `deny contains "false"`, "match: {kinds: [App.example.com], sources: false}")+
		regoPolicy("platform/enabled", "route", `deny contains "true"`, "match: {labels: {exposure: staff}, sources: true}")+
		regoPolicy("platform/failing", "route", `deny contains 1`, "match: {kinds: [App.example.com], sources: false}")+
		regoPolicy("platform/waived", "route", `deny contains "waived"`, "match: {kinds: [HTTPRoute]}")+waiver("waived", "App", "shop"))
	route := generatedFromApp(t, routeWith("shop/x", ""))
	in.put(route, route.Parent)
	in.expect("error 040 x: true", "error 040 x: unset", "info 043 x: waived", "warning 040 x: false"+onlyReports,
		"warning 047 x: policy failing: deny at spec.rego:2 returned 1; expected a string or an object with msg"+onlyReports)
}
