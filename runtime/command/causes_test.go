package command

import (
	"strings"
	"testing"
)

// openGateway is a Gateway for the routes of every namespace, with its class.
var openGateway = yamlObject(gatewayV1, "GatewayClass", "name: chancery", "spec: {controllerName: chancery.dev/gateway-controller}") +
	gatewayWith("public", "port: 8080")

func gatewayWith(name, listener string) string {
	return yamlObject(gatewayV1, "Gateway", "name: "+name+", namespace: default",
		"spec: {gatewayClassName: chancery, listeners: [{name: http, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}, "+listener+"}]}")
}

func shopRoute(name, gateway, fields string) string {
	return yamlObject(gatewayV1, "HTTPRoute", "name: "+name+", namespace: shop", "spec: {parentRefs: [{name: "+gateway+", namespace: default}], "+fields+"}")
}

func shopService(name string) string {
	return yamlObject("v1", "Service", "name: "+name+", namespace: shop", "spec: {ports: [{port: 80, targetPort: 3000}]}")
}

func ruleTo(path, service string) string {
	return "{matches: [{path: {value: " + path + "}}], backendRefs: [{name: " + service + ", port: 80}]}"
}

func TestPolicyTestLoadsDataAndCountsSkippedTests(t *testing.T) {
	const test = "package chancery.route.hosts_test\n%stest_denied if count(data.chancery.route.hosts.deny) == 1 with input.route.hosts as [\"b.test\"]\n"
	enterRepository(t,
		"rules/hosts.rego", "package chancery.route.hosts\ndeny contains h if { some h in input.route.hosts; h in data.company.blocked }\n",
		"rules/company/data.yaml", "blocked: [b.test]\n",
		"active/a_test.rego", strings.Replace(test, "%s", "", 1),
		"parked/b_test.rego", strings.Replace(test, "%s", "todo_", 1),
		"broken/data.yaml", "a: [\n")
	expectCommand(t, "", "policy test rules active", exitOK, "1 of 1 tests passed")
	expectCommand(t, "", "policy test rules active parked", exitOK, "1 of 2 tests passed, 1 skipped")
	expectCommand(t, "", "policy test rules parked", exitUsage, "0 of 1 tests passed, 1 skipped", "no test ran")
	expectCommand(t, "", "policy test rules active broken", exitFailure, "data.yaml")
}

func TestPolicyToolsReportDataThatNoFileProvides(t *testing.T) {
	enterRepository(t, "in.yaml", openGateway+shopRoute("web", "public", "hostnames: [b.test], rules: ["+ruleTo("/", "web")+"]"),
		"rules/hosts.rego", "package chancery.route.hosts\ndeny contains h if { some h in input.route.hosts; h in data.company.blocked }\n",
		"rules/a_test.rego", "package chancery.route.hosts_test\ntest_allowed if count(data.chancery.route.hosts.deny) == 0\n",
		"rules/company/data.yaml", "blokced: [b.test]\n")
	for _, command := range []string{"policy test rules", "policy explain rules --from in.yaml --object HTTPRoute/shop/web"} {
		expectCommand(t, "", command, exitOK, "data.company.blocked is always undefined")
	}
}

func TestExplainPrefersTheGatewayThatServesTheHost(t *testing.T) {
	api := shopService("api") + shopRoute("api", "public", "hostnames: [api.test], rules: ["+ruleTo("/orders", "api")+"]")
	public := strings.Replace(openGateway, "8080", "80", 1)
	// The Ingress adds the default listener on 8080, where the tenant's host has only the probes.
	tenant := yamlObject("chancery.dev/v1alpha1", "Tenant", "name: shop",
		"spec: {owner: a, namespaces: [shop], hosts: [wiki.test], paths: [{host: api.test, prefix: /orders}]}")
	enterRepository(t,
		"tenant/in.yaml", strings.Replace(openGateway, "8080", "8081", 1)+api+tenant+namedPortIngress,
		"same/in.yaml", public+api+gatewayWith("internal", "port: 80, hostname: '*.corp.test'"),
		"wide/in.yaml", public+api+gatewayWith("internal", "port: 80")+shopRoute("all", "internal", "rules: ["+ruleTo("/", "api")+"]"),
		"ports/in.yaml", strings.Replace(openGateway, "8080", "8081", 1)+api+gatewayWith("internal", "port: 8080, hostname: '*.corp.test'"))
	for _, input := range []string{"same --gateway-service-template chancery", "wide --gateway-service-template chancery", "ports", "tenant"} {
		expectCommand(t, "", "explain "+input+" -- http://api.test/order", exitOK, "404, no route of the virtual host matches")
		expectCommand(t, "", "explain "+input+" -- http://api.test/orders", exitOK, "100 % forwarded\n  route         shop/api")
	}
}

func TestClosedRouteBlamesTheObjectWithTheError(t *testing.T) {
	policy := func(name, fields string) string {
		return yamlObject("chancery.dev/v1alpha1", "RoutePolicy", "name: "+name+", namespace: default",
			"spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: public}], "+fields+"}")
	}
	route := shopRoute("web", "public", "rules: ["+ruleTo("/", "web")+"]")
	enterRepository(t, "base.yaml", openGateway+shopService("web")+policy("a-valid", "ipDeny: [192.0.2.1]"),
		"port.yaml", strings.Replace(route, "port: 80", "port: 3000", 1),
		"policy.yaml", route+policy("invalid", "ipDeny: [nonsense]"))
	for file, cause := range map[string]string{"port.yaml": "has no port 3000", "policy.yaml": "because of RoutePolicy/default/invalid"} {
		_, out, _ := call(t, "", "explain", "--envoy", "none", "base.yaml", file, "--object", "HTTPRoute/shop/web")
		if !strings.Contains(out, cause) || strings.Contains(out, "because of RoutePolicy/default/a-valid") {
			t.Errorf("%s: want the cause %q, and no other\n%s", file, cause, out)
		}
	}
}

func TestPathBesideTheGrantNamesTheGrant(t *testing.T) {
	route := func(rules string) string {
		return shopRoute("web", "public", "hostnames: [api.test], rules: ["+rules+"]")
	}
	enterRepository(t, "base.yaml", openGateway+shopService("web")+
		yamlObject("chancery.dev/v1alpha1", "Tenant", "name: shop", "spec: {owner: o, namespaces: [shop], paths: [{host: api.test, prefix: /orders}]}"),
		"typo.yaml", route(ruleTo("/order", "web")), "both.yaml", route(ruleTo("/orders", "web")+", "+ruleTo("/order", "web")), "wide.yaml", route(ruleTo("/", "web")))
	const warning = "path /order gets no requests, because it is outside the grant /orders of tenant shop on api.test"
	expectCommand(t, "", "check --fail-on-warning base.yaml typo.yaml", exitWarning, warning)
	expectCommand(t, "", "explain base.yaml typo.yaml -- http://api.test/order", exitOK, "problem: HTTPRoute/shop/web: no request is served", warning)
	expectCommand(t, "", "check base.yaml both.yaml", exitOK, warning, "spec.rules[1].matches")
	expectCommand(t, "", "explain base.yaml both.yaml -- http://api.test/orders", exitOK, "100 % forwarded")
	expectCommand(t, "", "check --fail-on-warning base.yaml wide.yaml", exitOK)
}
