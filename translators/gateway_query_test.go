package translators_test

import (
	"fmt"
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
