package translators_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
)

func TestSettingsThatCannotWorkAreReported(t *testing.T) {
	mapping := func(name, fields string) string {
		return "{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: " + name + "}, spec: {hostname: a.test, prefix: /shop, " + fields + "}}"
	}
	httpRoute := func(rules string) string {
		return "{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: x}, spec: {parentRefs: [{name: x}], rules: [" + rules + "]}}"
	}
	grpcRoute := func(rules string) string { return strings.Replace(httpRoute(rules), "HTTPRoute", "GRPCRoute", 1) }
	const (
		byHeader = "{matches: [{headers: [{name: x-version, value: '2'}]}], backendRefs: [{name: web, port: 80}]}"
		redirect = "{matches: [{path: {value: /old}}], filters: [{type: RequestRedirect, requestRedirect: {hostname: b.test}}]}"
		weighted = "{backendRefs: [{name: web, port: 80}, {name: web, port: 80, weight: 2}]}"
		buffer   = "{apiVersion: getambassador.io/v3alpha1, kind: Module, metadata: {name: ambassador}, spec: {config: {buffer: {max_request_bytes: 100}}}}"
	)
	plain := mapping("x", "service: web")
	for _, c := range []struct{ target, route, other, field, value, want string }{
		{"Mapping", plain, "", "retry", "{perTryTimeout: 3s}", "retry.perTryTimeout"},
		{"Mapping", plain, "", "retry", "{backoff: 5s}", "retry.backoff"},
		{"Mapping", plain, "", "retry", "{perTryTimeout: 5s}, timeouts: {request: 11s}", ""},
		{"Mapping", plain, "", "retry", "{perTryTimeout: 5s}, timeouts: {request: 0s}", ""},
		{"Mapping", plain, "", "sessionPersistence", "{cookie: s, path: /cart}", "sessionPersistence.path"},
		{"Mapping", plain, "", "sessionPersistence", "{cookie: s, path: /shop/cart}", ""},
		{"Mapping", plain, mapping("canary", "service: other, weight: 10"), "sessionPersistence", "{cookie: s}", "between backends"},
		{"Mapping", plain, mapping("canary", "service: other, weight: 10"), "loadBalancer", "{type: RingHash, header: a}", "on one backend"},
		{"Mapping", plain, mapping("canary", "service: other, weight: 10"), "loadBalancer", "{type: LeastRequest}", ""},
		{"HTTPRoute", httpRoute(weighted), "", "loadBalancer", "{type: RingHash, header: a}", ""},
		{"GRPCRoute", grpcRoute(byHeader), "", "cors", "{allowOrigins: ['*']}", "lacks the header x-version"},
		{"GRPCRoute", grpcRoute(byHeader + ", " + weighted), "", "cors", "{allowOrigins: ['*']}", ""},
		{"GRPCRoute", grpcRoute(byHeader + ", {matches: [{method: {method: Get}}], backendRefs: [{name: web, port: 80}]}"), "", "cors", "{allowOrigins: ['*']}", ""},
		{"Gateway", grpcRoute(byHeader), "", "cors", "{allowOrigins: ['*']}", ""},
		{"Mapping", plain, mapping("canary", "service: other, weight: 0"), "loadBalancer", "{type: RingHash, header: a}", ""},
		{"Mapping", plain, mapping("canary", "service: web, weight: 10"), "loadBalancer", "{type: RingHash, header: a}", ""},
		{"HTTPRoute", httpRoute(byHeader), "", "cors", "{allowOrigins: ['*']}", ""},
		{"Mapping", plain, "", "healthCheck", "{http: {path: /, host: 'http://web'}}", "healthCheck.http.host"},
		{"Mapping", plain, buffer, "bodyLimit", "{maxBytes: 101}", "100 bytes"},
		{"Mapping", plain, buffer, "bodyLimit", "{maxBytes: 100}", ""},
		{"Mapping", mapping("x", "service: api.example.com, dns_type: logical_dns"), "", "loadBalancer", "{type: Maglev, header: a}", "logical_dns"},
		{"Mapping", mapping("x", "service: api.example.com"), "", "loadBalancer", "{type: Maglev, header: a}", ""},
		{"HTTPRoute", httpRoute(weighted), "", "sessionPersistence", "{header: s}", "use a cookie"},
		{"HTTPRoute", httpRoute(weighted), "", "sessionPersistence", "{cookie: s}", ""},
		{"HTTPRoute", httpRoute(redirect), "", "timeouts", "{request: 1s}", "redirect"},
		{"HTTPRoute", httpRoute(redirect), "", "globalRateLimit", policySamples["globalRateLimit"].a, "redirect"},
		{"HTTPRoute", httpRoute(redirect), "", "localRateLimit", policySamples["localRateLimit"].a, ""},
		{"HTTPRoute", httpRoute(redirect + ", " + weighted), "", "timeouts", "{request: 1s}", ""},
		{"Gateway", httpRoute(redirect), "", "timeouts", "{request: 1s}", ""},
	} {
		var got []string
		for _, d := range (routeAPI{object: c.route}).compile(t, "", policyWith("p", c.target, c.field, c.value), c.other).Diagnostics {
			isRepeated := d.Object.Name == "canary" && c.field != "loadBalancer" // Only the Mapping with the weight gets the warning about a hash.
			if d.Code.ID == "CH-ATTACH-050" && !isRepeated {
				got = append(got, d.Message+"; "+d.Help)
			}
		}
		if c.want == "" && got != nil || c.want != "" && (len(got) != 1 || !strings.Contains(got[0], c.want)) {
			t.Errorf("%s: %s on %s: got %q, want %q", c.field, c.value, c.route, got, c.want)
		}
	}
}

func TestPolicyReplacesGlobalCORS(t *testing.T) {
	const module = "{apiVersion: getambassador.io/v3alpha1, kind: Module, metadata: {name: ambassador}, spec: {config: {cors: {origins: ['https://global.test']}}}}"
	for _, api := range routeAPIs {
		policy := policyWith("p", api.targets[0], "cors", "{allowOrigins: ['HTTPS://A.test:443']}")
		if got := api.effect(t, "", module); !strings.Contains(got, "global.test") {
			t.Errorf("%s without a policy: %s", api.kind, got)
		}
		if got := api.effect(t, "", module, policy); !strings.Contains(got, `"origins":["https://a.test"]`) {
			t.Errorf("%s with a policy: %s", api.kind, got)
		}
	}
}

func TestEndpointSettingsKeepAutoHostRewrite(t *testing.T) {
	p := routeAPIs[0].compile(t, "auto_host_rewrite: true", policyWith("p", "Mapping", "loadBalancer", "{type: LeastRequest}")).Program
	var names []string
	for _, set := range p.EndpointSets {
		names = append(names, set.Hostname)
	}
	if !slices.Contains(names, "web.app") {
		t.Errorf("the endpoints have the names %q", names)
	}
}

func TestSettingsOnTCPRoutesAreReported(t *testing.T) {
	api := routeAPI{object: "{apiVersion: getambassador.io/v3alpha1, kind: TCPMapping, metadata: {name: x}, spec: {port: 9000, service: web}}"}
	for selector, want := range map[string]bool{"{kinds: [TCPMapping]}": true, "{kinds: [TCPMapping.getambassador.io]}": true, "{matchExpressions: [{key: a, operator: DoesNotExist}]}": false} {
		r := api.compile(t, "", "{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: p}, spec: {targetSelectors: ["+selector+"], retry: {}}}")
		if got := slices.ContainsFunc(r.Diagnostics, func(d snapshot.Diagnostic) bool { return d.Code.ID == "CH-ATTACH-012" }); got != want {
			t.Errorf("%s: got %v", selector, r.Diagnostics)
		}
	}
}

func TestDrainingPodIsNotReady(t *testing.T) {
	t.Parallel()
	service := func(name, endpoints string) string {
		return "{apiVersion: v1, kind: Service, metadata: {name: " + name + "}, spec: {ports: [{port: 80}]}}\n---\n" +
			"{apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, metadata: {name: " + name + ", labels: {kubernetes.io/service-name: " + name + "}}, " +
			"addressType: IPv4, ports: [{port: 80}], endpoints: [" + endpoints + "]}"
	}
	const terminating = "{addresses: [10.0.0.1], conditions: {ready: false, serving: true, terminating: true}}, "
	const ready = "{addresses: [10.0.0.2]}"
	api := routeAPI{object: "{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: x}, spec: {hostname: a.test, prefix: /, service: shop}}"}
	policy := policyWith("p", "Mapping", "sessionPersistence", "{cookie: s, drain: true}, backend: {standby: {name: sorry, port: 80}}")
	for name, c := range map[string]struct {
		own, standby, serving string
		draining              int
	}{
		"ready pod":      {terminating + ready, "", "10.0.0.2", 1},
		"ready standby":  {terminating, ready, "10.0.0.2", 1},
		"no ready pod":   {terminating, "", "10.0.0.1", 0},
		"reused address": {terminating + "{addresses: [10.0.0.1]}", "", "10.0.0.1", 0},
	} {
		sets := api.compile(t, "", policy, service("shop", c.own), service("sorry", c.standby)).Program.EndpointSets
		set := sets[len(sets)-1]
		if len(set.Endpoints) != 1 || set.Endpoints[0].Address != c.serving || len(set.Draining) != c.draining {
			t.Errorf("%s: got %+v", name, set)
		}
	}
}
