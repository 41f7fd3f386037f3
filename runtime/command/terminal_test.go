package command

import (
	"strings"
	"testing"
)

func shopPolicy(name, fields string) string {
	return yamlObject("chancery.dev/v1alpha1", "RoutePolicy", "name: "+name+", namespace: shop",
		"spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: "+name+"}], "+fields+"}")
}

func TestExplainNamesTheNearestRoutesOfA404(t *testing.T) {
	routes := shopRoute("orders", "public", "hostnames: [shop.test], rules: ["+ruleTo("/orders", "web")+", "+ruleTo("/a", "web")+"]") +
		shopRoute("blog", "public", "hostnames: [blog.test], rules: ["+ruleTo("/order", "web")+"]")
	enterRepository(t, "in.yaml", openGateway+shopService("web")+routes)
	for url, want := range map[string]string{
		"shop.test:8080/order/7": "problem: no route for shop.test matches /order/7; nearest paths: path /orders (HTTPRoute/shop/orders), path /a (HTTPRoute/shop/orders)\n",
		"shpo.test:8080/orders":  "names the host shpo.test; nearest hosts: shop.test (HTTPRoute/shop/orders), blog.test (HTTPRoute/shop/blog)\n",
	} {
		out := expectCommand(t, "", "explain in.yaml http://"+url, exitOK, want)
		_, verdict, _ := strings.Cut(out, "verdict: status 404")
		if strings.Count(verdict, "problem:") != 1 || strings.Contains(verdict, "Gateway/") {
			t.Errorf("%s should have one suggestion, and not name the Gateway:\n%s", url, out)
		}
	}
}

func TestExplainHidesValuesUnlessAsked(t *testing.T) {
	const conditions = "{matches: [{headers: [{name: x-key, value: t0ken}], queryParams: [{name: key, value: t0ken}]}], backendRefs: [{name: web, port: 80}]}"
	host := func(name, rule, policy string) string {
		return shopRoute(name, "public", "hostnames: ["+name+".test], rules: ["+rule+"]") + shopPolicy(name, policy)
	}
	enterRepository(t, "in.yaml", openGateway+shopService("web")+
		host("headers", ruleTo("/", "web"), "requestHeaders: {set: {x-token: t0ken}}, responseHeaders: {set: {set-cookie: a=t0ken, x-release: blue}}")+
		host("match", conditions, "timeouts: {request: 1s}")+
		host("body", ruleTo("/", "web"), "response: {status: 200, body: t0ken}")+
		host("redirect", "{filters: [{type: RequestRedirect, requestRedirect: {hostname: b.test}}]}", "ipDeny: [192.0.2.1]"))
	for name, request := range map[string]string{
		"header changes":      "http://headers.test:8080/",
		"a match":             "http://match.test:8080/?key=t0ken -H x-key:t0ken",
		"a missing header":    "http://match.test:8080/",
		"another query value": "http://match.test:8080/?key=t0ken2 -H x-key:t0ken",
		"a body":              "http://body.test:8080/",
		"a location":          "http://redirect.test:8080/?key=t0ken --client-address 192.0.2.2",
	} {
		for _, format := range []string{"text", "json"} {
			line := "explain in.yaml --format " + format + " " + request
			if out := expectCommand(t, "", line, exitOK); strings.Contains(out, "t0ken") {
				t.Errorf("%s is shown in %s:\n%s", name, format, out)
			}
			expectCommand(t, "", line+" --show-values", exitOK, "t0ken")
		}
	}
	expectCommand(t, "", "explain in.yaml http://headers.test:8080/", exitOK, "set x-token: (hidden)", "set x-release: blue")
	expectCommand(t, "", "explain in.yaml --format test http://match.test:8080/?key=t0ken -H x-key:t0ken", exitOK, "path: '/?key=t0ken'")
}

var denyAllRoutes = "package chancery.route.all\ndeny contains \"" + strings.Repeat("word ", 60) + "\" if input.route.hosts\n"

func TestTextWrapsAndJSONStaysWhole(t *testing.T) {
	enterRepository(t, "rules/all.rego", denyAllRoutes,
		"in.yaml", openGateway+shopService("web")+shopRoute("web", "public", "hostnames: [shop.test], rules: ["+ruleTo("/", "web")+"]"))
	for _, line := range []string{"policy audit rules --from in.yaml", "explain in.yaml --policies rules --object HTTPRoute/shop/web"} {
		for text := range strings.Lines(expectCommand(t, "", line, exitErrors, "word word")) {
			if len([]rune(text)) > 201 {
				t.Errorf("%s has the long line %s", line, text)
			}
		}
		expectCommand(t, "", line+" --format json", exitErrors, strings.Repeat("word ", 59))
	}
}

func TestPolicyCommandsNoteAnOverriddenFlag(t *testing.T) {
	enterRepository(t, "rules/all.rego", denyAllRoutes, "other/all.rego", denyAllRoutes, "in.yaml", openGateway)
	const note = "replace --policies other;"
	for _, command := range []string{"policy check", "policy audit"} {
		_, _, errs := call(t, "", strings.Fields(command+" rules --from in.yaml --policies other")...)
		_, _, same := call(t, "", strings.Fields(command+" ./other/ --from in.yaml --policies other")...)
		if !strings.Contains(errs, note) || strings.Contains(same, note) {
			t.Errorf("%s prints for another path:\n%s\nand for the same path:\n%s", command, errs, same)
		}
	}
}

func TestExceptionWithoutANamespaceGetsAWarning(t *testing.T) {
	for target, warns := range map[string]bool{
		"kind: HTTPRoute, name: web":                  true,
		"kind: Gateway, name: public":                 true,
		"kind: HTTPRoute, name: web, namespace: shop": false,
		"kind: GatewayClass, name: chancery":          false,
	} {
		exception := yamlObject("chancery.dev/v1alpha1", "PolicyException", "name: x, namespace: default",
			"spec: {policy: all, target: {"+target+"}, owner: a, reason: b, expires: '2999-01-01T00:00:00Z'}")
		enterRepository(t, "rules/all.rego", denyAllRoutes, "rules/x.yaml", exception, "in.yaml", openGateway)
		_, out, errs := call(t, "", strings.Fields("--envoy none check in.yaml --policies rules")...)
		if strings.Contains(out, "the target has no namespace") != warns {
			t.Errorf("{%s} should get a warning: %t\n%s%s", target, warns, out, errs)
		}
	}
}
