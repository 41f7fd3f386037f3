package endtoend

import (
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/translators"
)

func limitedTenant(limits string) string {
	return doc(chanceryV1, "Tenant", "/shop", "owner: o, namespaces: [shop], hosts: [shop.test], limits: {"+limits+"}")
}

// servedBy returns the name of the object that forwards a request, or else its outcome.
func servedBy(t *testing.T, r *translators.Result, url string) string {
	trace := simulate(t, r.Program, url)
	if got := outcome(trace); got != "forward" {
		return got
	}
	return trace.Outcomes[0].Matched.Origins[0].Name
}

func TestRouteOverALimitOpensNothing(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	f.settings.Tenancy = "enforce"
	for _, api := range []struct{ version, kind, url, spec string }{
		{gatewayV1, "HTTPRoute", "http://shop.test:8090", appParent + "rules: [{matches: [{path: {value: PATH}}], backendRefs: [{name: SERVICE, port: 80}]}]"},
		{emissaryV3, "Mapping", "http://shop.test:8080", "hostname: shop.test, prefix: PATH, service: SERVICE"},
		{"networking.k8s.io/v1", "Ingress", "http://shop.test:8080",
			"ingressClassName: c, rules: [{host: shop.test, http: {paths: [{path: PATH, pathType: Prefix, backend: {service: {name: SERVICE, port: {number: 80}}}}]}}]"},
	} {
		route := func(id, path, service string) string {
			return doc(api.version, api.kind, id, strings.NewReplacer("PATH", path, "SERVICE", service).Replace(api.spec))
		}
		policy := func(name, fields string) string {
			group, _, _ := strings.Cut(api.version, "/")
			return doc(chanceryV1, "RoutePolicy", "shop/"+name, "targetRefs: [{group: "+group+", kind: "+api.kind+", name: "+name+"}], "+fields)
		}
		const guard = "ipDeny: [203.0.113.0/24]"
		wide, excess := route("shop/wide", "/", "web"), route("shop/x", "/a", "next")
		ofPlatform := route("platform/wide", "/", "web") + doc("v1", "Service", "platform/web", "ports: [{port: 80}]") + route("shop/first", "/first", "web")
		for name, c := range map[string]struct{ objects, want string }{
			"guarded":                  {wide + excess + policy("x", guard), "503"},
			"hidden":                   {wide + excess + policy("x", "response: {status: 404}"), "503"},
			"guarded, without Service": {wide + route("shop/x", "/a", "absent") + policy("x", guard), "503"},
			"guarded and unreadable":   {wide + strings.Replace(excess, "spec: {", "spec: {tls: 1, hostnames2: 1, ", 1) + policy("x", guard), "503"},
			"platform's wider route":   {ofPlatform + excess + policy("x", guard), "503"},
			"public":                   {wide + excess, "wide"},
			"public, without Service":  {wide + route("shop/x", "/a", "absent"), "wide"},
			"equal guards":             {wide + excess + policy("x", guard) + policy("wide", guard), "wide"},
			"same match":               {wide + route("shop/x", "/", "next"), "wide"},
		} {
			t.Run(api.kind+"/"+name, func(t *testing.T) {
				r := f.evaluate(t, appPlatform()+limitedTenant(api.kind+": 1")+c.objects, nil)
				if got, other := servedBy(t, r, api.url+"/a/"), servedBy(t, r, api.url+"/b"); got != c.want || other != "wide" {
					t.Errorf("got %s and %s, want %s and wide\n%s", got, other, c.want, diagnostics(r))
				}
				if reported := strings.Contains(diagnostics(r), "CH-PROOF-015"); reported != (c.want == "503") {
					t.Errorf("closed requests are reported: %t\n%s", reported, diagnostics(r))
				}
			})
		}
	}
}

func TestOutputOverALimitOpensNothing(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	f.settings.Tenancy = "enforce"
	route := doc(gatewayV1, "HTTPRoute", "shop/x", appParent+appRules)
	guard := doc(chanceryV1, "RoutePolicy", "shop/x", appTarget+"ipDeny: [203.0.113.0/24]")
	wide := doc(gatewayV1, "HTTPRoute", "shop/wide", appParent+"rules: [{backendRefs: [{name: app, port: 80}]}]")
	named := func(name, text string) string { return strings.ReplaceAll(text, "name: x", "name: "+name) }
	for name, c := range map[string]struct {
		limits        string
		generated     []string
		written, want string
	}{
		"within the limits":    {"Page: 1, HTTPRoute: 2", []string{route, guard}, "", "x"},
		"guarded route":        {"HTTPRoute: 1", []string{route, guard}, "", "503"},
		"public route":         {"HTTPRoute: 1", []string{route}, "", "wide"},
		"guarded source":       {"Page: 0", []string{route, guard}, "", "503"},
		"public source":        {"Page: 0", []string{route}, "", "wide"},
		"equal guards":         {"Page: 0", []string{route, guard}, named("wide", guard), "wide"},
		"source of a guard":    {"Page: 0", []string{guard}, route, "503"},
		"output takes no room": {"Page: 0, HTTPRoute: 2", []string{route}, named("z", route), "z"},
	} {
		t.Run(name, func(t *testing.T) {
			objects := appPlatform() + limitedTenant(c.limits) + doc("example.com/v1", "Page", "shop/x", "") + wide + c.written
			r := f.evaluate(t, objects, addingGuest(t, c.generated...))
			if got, other := servedBy(t, r, appURL), servedBy(t, r, "http://shop.test:8090/b"); got != c.want || other != "wide" {
				t.Errorf("got %s and %s, want %s and wide\n%s", got, other, c.want, diagnostics(r))
			}
		})
	}
}
