package endtoend

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/routetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
	"github.com/chancery-gateway/chancery/translators/simulator"
)

func TestClosedHTTPRouteLeavesGRPCCallsAlone(t *testing.T) {
	t.Parallel()
	const typo = "filters: [{type: RequestHeaderModifier, requestHeaderModifier: {set: [{name: 'x team', value: a}]}}], "
	route := func(kind, name, fields string) string {
		return gatewayRoute(kind, name, "", "http", "hostnames: [shared.test]", "rules: [{"+fields+toWeb+"}]")
	}
	api, pages := route("GRPCRoute", "api", ""), route("HTTPRoute", "pages", "")
	base := markedRoutes(t, "").with("p", policyOn("p", "HTTPRoute/pages", officeOnly))
	for name, c := range map[string]struct {
		before, after string
		callPasses    bool
	}{
		"deleted":                     {join(api, pages), api, true},
		"new and invalid":             {api, join(api, route("HTTPRoute", "pages", typo)), true},
		"new with an unknown field":   {api, join(api, route("HTTPRoute", "pages", "timeouts: soon, ")), true},
		"its prefix took the call":    {join(api, route("HTTPRoute", "pages", "matches: [{path: {value: /s}}], ")), api, false},
		"an HTTPRoute takes the call": {join(api, pages), route("HTTPRoute", "open", ""), false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			plane := newKnativePlane(t, "")
			// Another HTTPRoute for the host would keep the GRPCRoute limited.
			edge := v1Object("Gateway", "edge", "gatewayClassName: ours, listeners: [{name: http, port: 8081, protocol: HTTP}]")
			site := base.with("edge", edge).with("HTTPRoute", "").with("GRPCRoute", "")
			plane.serve(site.with("shared", c.before).load(t))
			p := plane.serve(site.with("shared", c.after).load(t))
			for header, want := range map[string]bool{"content-type: application/grpc+proto": c.callPasses, "content-type: text/html": false, "x: y": false} {
				request, err := simulator.ParseRequest("POST", "http://shared.test:8081/s/M", []string{header})
				if err != nil {
					t.Fatal(err)
				}
				if o := simulator.Simulate(p, request).Outcomes[0]; (len(o.Clusters) > 0) != want {
					t.Errorf("%s: got %+v, want a backend: %t\n%v", header, o, want, plane.result.Diagnostics)
				}
			}
		})
	}
}

func TestRuleWithAMethodAnswersItsPreflight(t *testing.T) {
	t.Parallel()
	rule := func(path, match, origin string) string {
		filters := ""
		if origin != "" {
			filters = "filters: [{type: CORS, cors: {allowOrigins: ['https://" + origin + "'], allowMethods: ['*']}}], "
		}
		return fmt.Sprintf("{matches: [{path: {value: %s}, %s}], %s%s}", path, match, filters, toWeb)
	}
	route := func(name string, rules ...string) string {
		return gatewayRoute("HTTPRoute", name, "", "http", "rules: ["+strings.Join(rules, ", ")+"]")
	}
	withHeader := func(path, name, value string) string {
		return rule(path, "method: PUT, headers: [{name: "+name+", value: "+value+"}]", "b.test")
	}
	routes := join(routeOfEachKind("ready", "web"),
		route("cart", rule("/cart", "method: PUT", "a.test"), rule("/cart", "method: DELETE", "b.test"), rule("/own/cart", "method: PUT", "a.test"),
			rule("/versioned", "method: PUT, headers: [{name: x-version, value: two}]", "a.test")),
		route("narrow", withHeader("/wide/listed", "X-Version", "two"), withHeader("/wide/other", "x-v", "two"),
			withHeader("/wide/json", "content-type", "application/json"), withHeader("/wide/text", "content-type", "text/plain"),
			withHeader("/wide/cookie", "cookie", "a"), withHeader("/put/cookie", "cookie", "a"), withHeader("/cookie", "cookie", "a"),
			withHeader("/wide/long", strings.Repeat("x", 64), "a"), withHeader("/wide/long", strings.Repeat("x", 250), "a")),
		route("wide", rule("/wide", "", "a.test"), rule("/put", "method: PUT", "a.test")),
		route("rest", rule("/own", "method: OPTIONS", ""), rule("/", "", "")),
		route("office", rule("/office", "method: PUT", "a.test")), policyOn("office", "HTTPRoute/office", officeOnly),
		route("login", rule("/login", "method: PUT", "")),
		policyOn("login", "HTTPRoute/login", "externalAuth: {http: {url: 'http://web'}}", "cors: {allowOrigins: ['https://a.test']}"))
	onBothEnvoys(t, func(t *testing.T, args ...string) {
		s := guardedSite{t, porttest.Free(t, 2)}
		start(t, map[string]string{"site.yaml": join(s.listeners(), patientModule, service("web", newBackend(t, "web", nil)), routes)}, args...)
		s.await("/ready", 200)
		// want has the status, and the allowed origin or the backend.
		for _, c := range []struct{ name, method, path, want string }{
			{"an allowed origin", "PUT", "/cart", "200 https://a.test"},
			{"the policy of another method", "DELETE", "/cart", "200 "},
			{"the method of a wider rule", "POST", "/cart", "200 web"},
			{"a wider rule for OPTIONS", "PUT", "/own/cart", "200 web"},
			{"a header match", "PUT", "/versioned", "200 https://a.test"},
			{"a listed header", "PUT", "/wide/listed", "200 "},
			{"a header that is not listed", "PUT", "/wide/other", "200 https://a.test"},
			{"a long header name", "PUT", "/wide/long", "200 https://a.test"},
			{"a listed content type", "PUT", "/wide/json", "200 "},
			{"a safelisted content type", "PUT", "/wide/text", "200 https://a.test"},
			{"a cookie and a wider rule", "PUT", "/wide/cookie", "200 https://a.test"},
			{"a cookie and a wider rule for the method", "PUT", "/put/cookie", "200 https://a.test"},
			{"a cookie alone", "PUT", "/cookie", "200 "},
			{"an IP list", "PUT", "/office", "403 "},
			{"a RoutePolicy with a login", "PUT", "/login", "200 https://a.test"},
		} {
			t.Run(c.name, func(t *testing.T) {
				url, host := s.address("HTTPRoute", c.path)
				a, err := sendRequest(t, "OPTIONS", url, host, nil, "Origin", "https://a.test", "Access-Control-Request-Method", c.method,
					"Access-Control-Request-Headers", "content-type,x-version,x-z")
				if got := fmt.Sprint(a.status, " ", a.header.Get("Access-Control-Allow-Origin"), a.echo.Backend); got != c.want {
					t.Errorf("got %q and error %v, want %q", got, err, c.want)
				}
			})
		}
	})
}

func TestRuleWithAHeaderAnswersUnmatchedPreflights(t *testing.T) {
	t.Parallel()
	route := func(name, path, match, origin string) string {
		filters := ""
		if origin != "" {
			filters = "filters: [{type: CORS, cors: {allowOrigins: ['https://" + origin + "'], allowMethods: ['*']}}], "
		}
		return gatewayRoute("HTTPRoute", name, "", "http", fmt.Sprintf("rules: [{matches: [{path: {value: %s}, %s}], %s%s}]", path, match, filters, toWeb))
	}
	const version, cookie = "headers: [{name: x-version, value: two}]", "headers: [{name: cookie, value: a}]"
	routes := join(routeOfEachKind("ready", "web"),
		route("alone", "/alone", version, "a.test"), route("alone-cookie", "/alone/x", cookie, "b.test"), route("cookie", "/cookie", cookie, "a.test"),
		route("unlisted", "/unlisted", "headers: [{name: x-other, value: two}]", "a.test"), route("plain", "/plain", version, ""),
		route("guarded", "/guarded/x", version, "a.test"), route("guarded-wider", "/guarded", "", ""), policyOn("key", "HTTPRoute/guarded-wider", withKey),
		route("put", "/put/x", version, "a.test"), route("put-wider", "/put", "method: PUT", "b.test"),
		route("office", "/office", version, "a.test"), policyOn("office", "HTTPRoute/office", officeOnly),
		route("login", "/login", version, ""), policyOn("login", "HTTPRoute/login", withKey, "cors: {allowOrigins: ['https://a.test']}"))
	s := guardedSite{t, porttest.Free(t, 2)}
	g := start(t, map[string]string{"site.yaml": join(s.listeners(), patientModule, guardSecret(guardKey), service("web", newBackend(t, "web", nil)), routes)})
	s.await("/ready", 200)
	var tests []routetest.Test
	// want has the status and the allowed origin.
	for path, want := range map[string]string{
		"/alone/x": "200 https://a.test", "/cookie": "200 https://a.test", "/login": "200 https://a.test",
		"/unlisted": "404 ", "/plain": "404 ", "/guarded/x": "401 ", "/put/x": "200 ", "/office": "403 ",
	} {
		url, host := s.address("HTTPRoute", path)
		headers := map[string]string{"origin": "https://a.test", "access-control-request-method": "PUT", "access-control-request-headers": "x-version"}
		var list []string
		for name, value := range headers {
			list = append(list, name, value)
		}
		a, err := sendRequest(t, "OPTIONS", url, host, nil, list...)
		if got := fmt.Sprint(a.status, " ", a.header.Get("Access-Control-Allow-Origin"), a.echo.Backend); got != want {
			t.Errorf("%s: got %q and error %v, want %q", path, got, err, want)
		}
		request := routetest.Request{Method: "OPTIONS", URL: url, Headers: headers, ClientAddress: "127.0.0.1"}
		tests = append(tests, routetest.Test{Name: path, Request: request, Expect: expectationOf(a)})
	}
	if code, out, errs := runCommand(t, "test", "--envoy", "none", g.dir, "--tests", writeTests(t, tests)); code != 0 {
		t.Errorf("exit code %d\n%s\n%s", code, out, errs)
	}
}
