package translators_test

import (
	"fmt"
	"strings"
	"testing"
)

// openGateway is the Gateway edge/main, which accepts the routes of all namespaces on port 8080.
var openGateway = resource("GatewayClass", "c", "controllerName: chancery.dev/gateway-controller") +
	gatewayResource("edge/main", "{name: http, port: 8080, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}", "")

func TestExactQueryMatchesAlsoMatchEncodedValues(t *testing.T) {
	t.Parallel()
	rule := func(match, service string) string {
		return fmt.Sprintf("{matches: [{queryParams: [{name: user, %s}]}], backendRefs: [{name: %s, port: 80}]}, ", match, service)
	}
	const web, next = "the endpoints of k8s/app/web/80", "the endpoints of k8s/app/next/80"
	for name, c := range map[string]struct {
		rules string
		want  map[string]string
	}{
		"a regular expression stays as written": {rule("type: RegularExpression, value: 'a@.+'", "web"),
			map[string]string{"a@b": web, "a%40b": "404", "b@b": "404"}},
		"a later rule keeps the encoded value": {rule("value: a@b", "web") + rule("value: a%40b", "next"),
			map[string]string{"a@b": web, "a%40b": next}},
		"a later rule has another encoded value": {rule("value: a@b", "web") + rule("value: c%40d", "next"),
			map[string]string{"a@b": web, "a%40b": web, "c%40d": next}},
	} {
		t.Run(name, func(t *testing.T) {
			route := resource("HTTPRoute", "app/r", "parentRefs: [{name: main, namespace: edge}], rules: ["+c.rules+"]")
			r := newScenario(t, openGateway+servicesNamed("web", "next")+route).last
			for value, want := range c.want {
				expectRoutes(t, r, "a.test/?user="+value+" => "+want)
			}
		})
	}
}

func TestDiagnosticsOmitRegexesOfHeadersAndQueries(t *testing.T) {
	t.Parallel()
	for expr, reason := range map[string]string{
		`TOKEN(`:          "missing closing )",
		`[TOKEN`:          "missing closing ]",
		`TOKEN\x{100}`:    "invalid escape sequence; Envoy",
		`TOKEN[a-z]{999}`: "too large for Envoy",
	} {
		route := func(kind, field string) string {
			match := fmt.Sprintf("{%s: [{name: a, type: RegularExpression, value: '%s'}]}", field, expr)
			return resource(kind, "app/r", "parentRefs: [{name: main, namespace: edge}], rules: [{matches: ["+match+"]}]")
		}
		mapping := func(field string) string {
			return resource("Mapping", "app/r", fmt.Sprintf("hostname: a.test, prefix: /, service: web, %s: {a: '%s'}", field, expr))
		}
		for _, object := range []string{
			route("HTTPRoute", "headers"), route("HTTPRoute", "queryParams"), route("GRPCRoute", "headers"),
			mapping("regex_headers"), mapping("regex_query_parameters"),
		} {
			got := ""
			for _, d := range newScenario(t, openGateway+object).last.Diagnostics {
				got += d.Message + "\n"
			}
			if strings.Contains(got, "TOKEN") || !strings.Contains(got, reason) {
				t.Errorf("want %q without the value for\n%s\ngot\n%s", reason, object, got)
			}
		}
	}
}
