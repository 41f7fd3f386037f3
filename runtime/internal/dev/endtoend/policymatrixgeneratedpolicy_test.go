package endtoend

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
	"github.com/chancery-gateway/chancery/wasm/abi"
	"github.com/chancery-gateway/chancery/wasm/wasmtest"
)

const (
	appURL    = "http://shop.test:8090/a/"
	appParent = "parentRefs: [{name: apps, namespace: platform}], hostnames: [shop.test], "
	appRules  = "rules: [{matches: [{path: {value: /a}}], backendRefs: [{name: app, port: 80}]}]"
	appTarget = "targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: x}], "
)

// appPlatform returns a Gateway for appURL, and a Service.
func appPlatform() string {
	return doc(gatewayV1, "GatewayClass", "/apps", "controllerName: chancery.dev/gateway-controller") +
		doc(gatewayV1, "Gateway", "platform/apps", "gatewayClassName: apps, listeners: [{name: http, port: 8090, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}]") +
		doc("v1", "Service", "shop/app", "ports: [{port: 80}]")
}

// addingGuest adds the documents for Page shop/x.
func addingGuest(t *testing.T, documents ...string) *wasmtest.Guest {
	m := wasmtest.Manifest()
	m.Phases, m.Reads, m.Writes = []abi.Phase{abi.Lower}, []string{pageKind}, nil
	var reply wasmtest.Reply
	for _, text := range documents {
		o := objecttest.Decode(t, text)
		kind := o.GroupKind().String()
		m.Writes = append(m.Writes, abi.Scope{Kind: kind})
		reply.Operations = append(reply.Operations, abi.Operation{Op: abi.Add, Kind: kind, Namespace: o.Namespace, Name: o.Name,
			Value: value(t, text), Origin: &abi.Origin{Kind: pageKind, Namespace: "shop", Name: "x"}, Reason: "a test"})
	}
	return new(wasmtest.Replying(m, reply))
}

func TestGeneratedRoutePolicyHasItsSourcesRights(t *testing.T) {
	t.Parallel()
	const guard = "ipDeny: [203.0.113.0/24]"
	policy := func(id, spec string) string { return doc(chanceryV1, "RoutePolicy", id, spec) }
	guarded := policy("shop/x", appTarget+guard)
	onGateway := "targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: apps}], " + guard
	deny := func(kind string) string {
		return shopPolicy(`rego: "package chancery.admission.p\ndeny contains \"no\" if true"`, "kinds: ["+kind+"]")
	}
	f := newFixture(t)
	f.settings.Tenancy = "enforce"
	// The wider route must never receive the requests of the generated one.
	base := appPlatform() + doc("example.com/v1", "Page", "shop/x", "") +
		doc(gatewayV1, "HTTPRoute", "shop/wider", appParent+"rules: [{backendRefs: [{name: app, port: 80}]}]")
	tenant := func(more string) string {
		return doc(chanceryV1, "Tenant", "/shop", "owner: o, namespaces: [shop], hosts: [shop.test]"+more)
	}
	for name, c := range map[string]struct{ generated, written, want, code string }{
		"guard":             {guarded, "", "1 guards", ""},
		"name in use":       {guarded, policy("shop/x", "retry: {}"), "503", "CH-EXTEND-001"},
		"another namespace": {policy("platform/x", onGateway), "", "503", "CH-EXTEND-048"},
		"invalid":           {policy("shop/x", appTarget+"ipDeny: [nowhere]"), "", "503", "CH-ATTACH-001"},
		"missing Secret":    {policy("shop/x", appTarget+"apiKey: {secretRef: {name: absent}}"), "", "503", "CH-ATTACH-002"},
		"denied":            {guarded, deny("RoutePolicy"), "503", "CH-POLICY-040"},
		"over the limit":    {guarded, tenant(", limits: {RoutePolicy: 0}"), "503", "CH-TENANT-007"},
		"ungranted server":  {policy("shop/x", appTarget+"jwt: {providers: [{issuer: i, audiences: [a], remoteJwks: {url: 'https://keys.test/'}}]}"), tenant(""), "503", "CH-TENANT-006"},
		"required guard":    {policy("shop/x", appTarget+"skipGuards: [ipDeny]"), policy("platform/p", onGateway), "1 guards", "CH-ATTACH-007"},
		"optional guard":    {policy("shop/x", appTarget+"skipGuards: [ipDeny]"), policy("platform/p", onGateway+", optionalGuards: [ipDeny]"), "0 guards", ""},
		"other namespaces":  {policy("shop/x", "targetSelectors: [{namespaceSelector: {}}], "+guard), "", "1 guards", "CH-ATTACH-001"},
		"exception":         {doc(chanceryV1, "PolicyException", "shop/x", "policy: p"), "", "0 guards", "CH-EXTEND-004"},
	} {
		t.Run(name, func(t *testing.T) {
			r := f.evaluate(t, base+c.written, addingGuest(t, c.generated, doc(gatewayV1, "HTTPRoute", "shop/x", appParent+appRules)))
			trace := simulate(t, r.Program, appURL)
			got := outcome(trace)
			if got == "forward" {
				got = fmt.Sprint(len(trace.Outcomes[0].Matched.Features), " guards")
			}
			if got != c.want {
				t.Errorf("got %s, want %s\n%s", got, c.want, diagnostics(r))
			}
			if c.code != "" && !strings.Contains(diagnostics(r), c.code+" Page/shop/x") {
				t.Errorf("the source object lacks %s\n%s", c.code, diagnostics(r))
			}
		})
	}
}
