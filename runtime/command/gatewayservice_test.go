package command

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestCommandsWithTheSettingsOfAnInstall(t *testing.T) {
	quiet(t)
	const base = `
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{port: 80}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: c}, spec: {controllerName: chancery.dev/gateway-controller}}
---
{apiVersion: networking.k8s.io/v1, kind: IngressClass, metadata: {name: c}, spec: {controller: chancery.dev/ingress-controller}}
---
{apiVersion: chancery.dev/v1alpha1, kind: Tenant, metadata: {name: shop}, spec: {owner: a@example.com, namespaces: [shop], hosts: ["*.shop.test"], ports: [80]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: www, namespace: shop},
 spec: {ingressClassName: c, rules: [{host: www.shop.test, http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]}}
`
	const gateway = `---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: %[1]s, namespace: shop}, spec: {gatewayClassName: c, listeners: [{name: h, port: 80, protocol: HTTP}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: %[1]s, namespace: shop},
 spec: {parentRefs: [{name: %[2]s}], hostnames: [%[1]s.shop.test], rules: [{backendRefs: [{name: web, port: 80}]}]}}
`
	input := writeFile(t, "in.yaml", base+fmt.Sprintf(gateway, "one", "one")+fmt.Sprintf(gateway, "two", "two"))
	moved := writeFile(t, "in.yaml", base+fmt.Sprintf(gateway, "one", "two")+fmt.Sprintf(gateway, "two", "two"))
	rules := writeFile(t, "p.rego", "package chancery.route.p\nwarn contains sprintf(\"ports %v\", [input.route.ports]) if true\n")
	expectCommand(t, "", "check "+input, 0)
	expectCommand(t, "", "check --gateway-service-template= "+input, 1, "--gateway-service-template")
	for want, args := range map[string][]string{
		"ports [80]":                           {"check", "--policies", rules, input},
		"port 80 of Service gateway-shop-two-": {"explain", input, "--", "http://two.shop.test/"},
		"Ingress/shop/www":                     {"explain", input, "--", "http://www.shop.test/"},
		"one.shop.test/ (port 80":              {"diff", "--access", input, moved},
	} {
		_, out, errs := call(t, "", slices.Insert(args, 1, "--envoy", "none", "--gateway-service-template", "chancery", "--default-listeners")...)
		if !strings.Contains(out, want) {
			t.Errorf("%v: the output lacks %q:\n%s%s", args, want, out, errs)
		}
	}
}
