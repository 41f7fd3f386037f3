package policies_test

import (
	"maps"
	"slices"
	"strings"
	"testing"
)

// A tenant's grant limits Gateway API kinds as it does Mappings, so another kind cannot be used to claim a hostname.
func TestGatewayAPI(t *testing.T) {
	const policy = "---\napiVersion: chancery.dev/v1alpha1\nkind: Policy\nmetadata: {name: hosts, namespace: platform}\nspec: {library: host_owner}\n"
	const limits = "---\napiVersion: chancery.dev/v1alpha1\nkind: Policy\nmetadata: {name: limits, namespace: platform}\nspec: {library: tenant_limits}\n"
	const tenant = "---\napiVersion: chancery.dev/v1alpha1\nkind: Tenant\nmetadata: {name: shop}\nspec: {owner: anna, namespaces: [shop], hosts: [shop.example.com], limits: {TCPRoute: 0}}\n"
	manifest := platform() + policy + limits + tenant
	const backend = "rules: [{backendRefs: [{name: web, port: 80}]}]"
	for kind, listener := range map[string]string{"HTTPRoute": "http", "GRPCRoute": "https", "TLSRoute": "tls"} {
		manifest += gatewayRoute(kind, "shop/own", listener, "hostnames: [shop.example.com], "+backend) +
			gatewayRoute(kind, "shop/foreign", listener, "hostnames: [shop.example.com, bank.example.com], "+backend) + gatewayRoute(kind, "shop/all", listener, backend)
	}
	manifest += doc(gatewayV1, "Gateway", "shop/own", "gatewayClassName: c, allowedListeners: {namespaces: {from: Same}}, listeners: [{name: a, protocol: HTTP, port: 80, hostname: shop.example.com}]") +
		doc(gatewayV1, "Gateway", "shop/all", "gatewayClassName: c, listeners: [{name: a, protocol: HTTP, port: 81}]") +
		doc(gatewayV1, "ListenerSet", "shop/own", "parentRef: {name: own}, listeners: [{name: b, protocol: HTTP, port: 82, hostname: shop.example.com}]") +
		doc(gatewayV1, "ListenerSet", "shop/foreign", "parentRef: {name: own}, listeners: [{name: c, protocol: HTTP, port: 83, hostname: '*.example.com'}]") +
		gatewayRoute("TCPRoute", "shop/many", "tcp", backend)
	found, denied := compiler(admitter(rules())).Compile(snapshotOf(t, manifest)).Diagnostics, map[string]bool{}
	for _, d := range found {
		if d.Code.ID == "CH-POLICY-040" {
			denied[d.Object.Kind+"/"+d.Object.Name] = true
		}
	}
	const want = "GRPCRoute/all GRPCRoute/foreign Gateway/all HTTPRoute/all HTTPRoute/foreign ListenerSet/foreign TCPRoute/many TLSRoute/all TLSRoute/foreign"
	if got := strings.Join(slices.Sorted(maps.Keys(denied)), " "); got != want {
		t.Errorf("denied %s\n%s", got, lines(found))
	}
	// The fields of these kinds are known when rules are loaded.
	const head = "# METADATA\n# custom:\n#   match: {kinds: [HTTPRoute.gateway.networking.k8s.io]}\npackage chancery.admission.typo\n\n"
	_, found = admitter(rules("typo.rego", head+"deny contains \"x\" if input.object.spec.hostname == \"x\"\n")).Admit(snapshotOf(t, tenant))
	if !strings.Contains(lines(found), "undefined ref: input.object.spec.hostname") {
		t.Error(lines(found))
	}
}
