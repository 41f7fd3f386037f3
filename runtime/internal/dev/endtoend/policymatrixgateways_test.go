package endtoend

import (
	"fmt"
	"strings"
	"testing"
)

func TestTenantUsesOnlyListedGateways(t *testing.T) {
	t.Parallel()
	const all = "allowedRoutes: {namespaces: {from: All}}"
	const backend = "rules: [{backendRefs: [{name: app, port: 80}]}]"
	base := appPlatform() +
		doc(gatewayV1, "Gateway", "platform/public", "gatewayClassName: apps, allowedListeners: {namespaces: {from: All}}, listeners: ["+
			"{name: http, port: 8091, protocol: HTTP, "+all+"}, {name: tls, port: 8093, protocol: TLS, tls: {mode: Passthrough}, "+all+"}]") +
		doc(gatewayV1, "ListenerSet", "platform/set", "parentRef: {name: public}, listeners: [{name: http, port: 8092, protocol: HTTP, "+all+"}]")
	route := func(kind, parents string) string {
		return doc(gatewayV1, kind, "shop/x", "hostnames: [shop.test], parentRefs: ["+parents+"], "+backend)
	}
	tenant := func(more string) string {
		return doc(chanceryV1, "Tenant", "/shop", "owner: o, namespaces: [shop], hosts: [shop.test]"+more)
	}
	f := newFixture(t)
	f.settings.Tenancy = "enforce"

	everywhere := route("HTTPRoute", "{name: apps, namespace: platform}, {name: public, namespace: platform}, {kind: ListenerSet, name: set, namespace: platform}")
	for grant, want := range map[string][3]bool{
		"":                              {true, true, true},
		", gateways: [platform/*]":      {true, true, true},
		", gateways: [platform/apps]":   {true, false, false},
		", gateways: [platform/public]": {false, true, true},
		", gateways: []":                {},
		", gateways: [apps]":            {},
		", gateways: [{name: apps}]":    {},
	} {
		r := f.evaluate(t, base+tenant(grant)+everywhere, nil)
		var reached, attached [3]bool
		for i := range reached {
			reached[i] = reaches(t, r.Program, fmt.Sprintf("http://shop.test:%d/", 8090+i))
		}
		for _, s := range r.Statuses {
			for i, p := range s.Parents {
				attached[i] = len(p.Attached) > 0
			}
		}
		if reached != want || attached != want {
			t.Errorf("%q: served on %v and attached to %v, want %v\n%s", grant, reached, attached, want, diagnostics(r))
		}
	}

	const joinsPublic = "listeners: [{name: http, port: 8091, protocol: HTTP, hostname: shop.test}]"
	for name, objects := range map[string]string{
		"TLSRoute":        route("TLSRoute", "{name: public, namespace: platform}"),
		"own Gateway":     doc(gatewayV1, "Gateway", "shop/own", "gatewayClassName: apps, "+joinsPublic) + route("HTTPRoute", "{name: own}"),
		"own ListenerSet": doc(gatewayV1, "ListenerSet", "shop/own", "parentRef: {name: public, namespace: platform}, "+joinsPublic) + route("HTTPRoute", "{kind: ListenerSet, name: own}"),
		"Mapping":         host("shop/h", "") + doc(emissaryV3, "Mapping", "shop/x", "hostname: shop.test, prefix: /, service: app"),
	} {
		if r := f.evaluate(t, base+tenant("")+objects, nil); !served(r.Program) {
			t.Errorf("%s is not served without the list\n%s", name, diagnostics(r))
		}
		r := f.evaluate(t, base+tenant(", gateways: [platform/apps]")+objects, nil)
		if served(r.Program) || !strings.Contains(decisions(r), "CH-TENANT-030") {
			t.Errorf("%s is not rejected\n%s", name, diagnostics(r))
		}
	}
}
