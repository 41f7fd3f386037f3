package endtoend

import (
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
)

func TestHelpNamesTheFix(t *testing.T) {
	t.Parallel()
	route := doc(gatewayV1, "HTTPRoute", "shop/x", appParent+appRules)
	routePolicy := func(spec string) string { return doc(chanceryV1, "RoutePolicy", "shop/r", spec) }
	tenant := func(spec string) string { return doc(chanceryV1, "Tenant", "/t", "owner: o, "+spec) }
	own := func(namespace string) string {
		return doc(chanceryV1, "Policy", namespace+"/p", `rego: "package chancery.tenants.t.`+namespace+`\ndeny contains \"no\" if false"`)
	}
	timeouts := shopPolicy("library: timeouts_bounded", "")
	quotesInput := doc(chanceryV1, "Policy", "platform/p", `rego: "package chancery.route.p\ndeny contains \"timeout_ms is 0\" if input.route.timeout_ms == 0"`)
	f := newFixture(t)
	for _, c := range []struct{ manifests, code, help string }{
		{route + tenant("namespaces: [a], hosts: [shop.test]"), "CH-TENANT-001", "spec.namespaces of the Tenant"},
		{tenant("namespaceSelector: {matchLabels: {team: a, live: 'true'}}"), "CH-POLICY-001", `namespaceSelector: {live: "true", team: a}`},
		{tenant("namespaceSelector: {matchExpressions: []}"), "CH-POLICY-001", "namespaceSelector: {team: shop}"},
		{tenant("namespaces: [a, b]") + own("a") + own("b"), "CH-POLICY-029", "change metadata.name"},
		{own("a"), "CH-POLICY-031", "spec.namespaces of its Tenant"},
		{route + quotesInput, "CH-POLICY-040", "timeout_ms is the field spec.rules[0].timeouts.request"},
		{route + timeouts + routePolicy(appTarget+"timeouts: {request: 5m}"), "CH-POLICY-040", "spec.timeouts.request of RoutePolicy/shop/r"},
		{route + shopPolicy("library: require_auth", ""), "CH-POLICY-040", "chancery.dev/route-policies"},
		{route + shopPolicy("library: absent", ""), "CH-POLICY-048", "fix Policy/platform/p"},
		{routePolicy("timeouts: {request: 45}"), "CH-API-004", "45s"},
		{routePolicy("healthCheck: {interval: 5}"), "CH-API-004", "5s"},
		{routePolicy("apiKey: {secretRef: keys}"), "CH-API-004", `{name: "keys"}`},
		{routePolicy("targetRefs: {name: x}"), "CH-API-004", "as a list"},
		{routePolicy("retry: {}"), "CH-ATTACH-013", "chancery.dev/route-policies: r"},
		{routePolicy("retry: {}, targetSelectors: [{kinds: [Ingress]}]"), "CH-ATTACH-013", "only routes in namespace shop"},
	} {
		r := f.evaluate(t, appPlatform()+c.manifests, nil)
		helps := func(d snapshot.Diagnostic) bool { return d.Code.ID == c.code && strings.Contains(d.Help, c.help) }
		if !slices.ContainsFunc(r.Diagnostics, helps) {
			t.Errorf("no %s has the help %q\n%s", c.code, c.help, diagnostics(r))
		}
	}
	for _, code := range snapshot.Codes() {
		if strings.Contains(code.Cure, "--policy-namespaces") {
			t.Errorf("%s advises the rights of the platform: %s", code.ID, code.Cure)
		}
	}
}
