package translators_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/simulator"
)

func TestHTTPRouteAndGRPCRouteShareAHost(t *testing.T) {
	t.Parallel()
	const grpc, html = "application/grpc+proto", "text/html"
	for _, c := range []struct{ name, grpcMatch, httpMatch, contentType, want string }{
		{"a call precedes the root", "", "method: POST", grpc, "GRPCRoute"},
		{"a page passes a rule without a method", "", "", html, "HTTPRoute"},
		{"a page passes a rule for a header", "headers: [{name: x, value: z}]", "", html, "HTTPRoute"},
		{"a longer prefix keeps calls", "", "path: {value: /s}", grpc, "HTTPRoute"},
		{"a service takes every content type", "method: {service: s}", "path: {value: /s}", html, "GRPCRoute"},
		{"a method takes every content type", "method: {method: M}", "method: POST", html, "GRPCRoute"},
		{"a challenge does not share the host", "", "path: {type: Exact, value: /.well-known/acme-challenge/x}", html, "GRPCRoute"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			route := func(kind, match string) string {
				return routeOf(kind, "r", "hostnames: [a.test], rules: [{matches: [{"+match+"}], "+toWeb+"}]")
			}
			request, err := simulator.ParseRequest("POST", "http://a.test/s/M", []string{"x: z", "content-type: " + c.contentType})
			if err != nil {
				t.Fatal(err)
			}
			st := newScenario(t, gatewayBase+gatewayWith(httpListener, "")+route("GRPCRoute", c.grpcMatch))
			http := route("HTTPRoute", c.httpMatch)
			for _, step := range [][2]string{{http, c.want}, {strings.Replace(http, "a.test", "b.test", 1), "GRPCRoute"}} {
				_, r := st.edit(step[0])
				expectConditions(t, r, "HTTPRoute", "r", "Accepted, ResolvedRefs")
				if got := simulator.Simulate(r.Program, request).Outcomes[0].Origins; len(got) == 0 || got[0].Kind != step[1] {
					t.Errorf("got %v, want the %s after %s", got, step[1], step[0])
				}
			}
		})
	}
}

func TestSharedServiceWithoutTheGuardsGetsAWarning(t *testing.T) {
	t.Parallel()
	guard := func(kind string) string {
		policy := manifestOf("RoutePolicy", strings.ToLower(kind), "targetRefs: [{group: gateway.networking.k8s.io, kind: "+kind+", name: r}], ipAllow: [192.0.2.0/24]")
		return strings.Replace(policy, "gateway.networking.k8s.io/v1", "chancery.dev/v1alpha1", 1)
	}
	for _, c := range []struct {
		name, host, backend, policies string
		want                          []string
	}{
		{"inherited guard", "a.test", toWeb, guard("HTTPRoute"), nil},
		{"guarded GRPCRoute", "a.test", toWeb, guard("GRPCRoute"), []string{"HTTPRoute"}},
		{"equal guards", "a.test", toWeb, guard("HTTPRoute") + guard("GRPCRoute"), nil},
		{"another Service", "a.test", toNext, guard("HTTPRoute"), nil},
		{"another host", "b.test", toWeb, guard("HTTPRoute"), nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			r := compileRoutes(t, c.policies+routeOf("HTTPRoute", "r", "hostnames: [a.test], rules: [{"+toWeb+"}]")+
				routeOf("GRPCRoute", "r", "hostnames: ["+c.host+"], rules: [{"+c.backend+"}]"))
			var got []string
			for _, d := range r.Diagnostics {
				if d.Code.ID == "CH-ATTACH-710" && d.Severity == snapshot.Warning {
					got = append(got, d.Object.Kind)
				}
			}
			if !slices.Equal(got, c.want) {
				t.Errorf("got warnings for %v, want %v\n%v", got, c.want, r.Diagnostics)
			}
		})
	}
}

func TestServicesWithTheSamePodsGetAWarning(t *testing.T) {
	t.Parallel()
	service := func(name, selector string) string {
		return strings.Replace(manifestOf("Service", name, "ports: [{port: 80}], selector: {"+selector+"}"), "gateway.networking.k8s.io/v1", "v1", 1)
	}
	route := func(kind, backend string) string {
		return routeOf(kind, "r", "hostnames: [a.test], rules: [{backendRefs: [{name: "+backend+", port: 80}]}]")
	}
	policy := manifestOf("RoutePolicy", "p", "targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: r}], ipAllow: [192.0.2.0/24]")
	site := gatewayBase + gatewayWith(httpListener, "") + route("HTTPRoute", "pages") + route("GRPCRoute", "api") + service("pages", "app: a, tier: b") +
		service("api", "app: other") + strings.Replace(policy, "gateway.networking.k8s.io/v1", "chancery.dev/v1alpha1", 1)
	for selector, want := range map[string]bool{"app: a, tier: b": true, "app: a": true, "app: a, tier: b, track: c": true, "app: a, tier: c": false, "": false} {
		t.Run(selector, func(t *testing.T) {
			t.Parallel()
			_, r := newScenario(t, site).edit(service("api", selector))
			if got := slices.ContainsFunc(r.Diagnostics, func(d snapshot.Diagnostic) bool { return d.Code.ID == "CH-ATTACH-710" }); got != want {
				t.Errorf("want a warning: %t\n%v", want, r.Diagnostics)
			}
		})
	}
}
