package command

import (
	"encoding/json"
	"encoding/xml"
	"fmt"
	"os"
	"strings"
	"testing"
)

func shopPolicyOn(route, fields string) string {
	return yamlObject("chancery.dev/v1alpha1", "RoutePolicy", "name: "+route+", namespace: shop",
		"spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: "+route+"}], "+fields+"}")
}

// testedShop has one route for each kind of result, at the path /NAME of shop.test.
func testedShop() string {
	const token = "jwt: {providers: [{issuer: a, audiences: ['https://shop/'], remoteJwks: {url: 'https://id.test/keys'}, claimsToHeaders: [{claim: email, header: x-email}]%s}]%s}"
	text := openGateway + shopService("web") + shopService("next") +
		yamlObject("v1", "Secret", "name: secrets, namespace: shop", "stringData: {api-keys: 'ci:k3y-of-the-ci-client', client-secret: s3cret}")
	for name, fields := range map[string]string{
		"open":     "retry: {}",
		"office":   "ipAllow: [192.0.2.0/24]",
		"staff":    fmt.Sprintf(token, ", requiredClaims: [{name: realm.roles, values: [staff]}]", "") + ", skipAuthenticationFrom: [192.0.2.0/24]",
		"optional": fmt.Sprintf(token, "", ", optional: true") + ", authorization: {deny: [{claims: [{name: groups, values: [banned]}]}]}",
		"email":    fmt.Sprintf(token, "", "") + ", authorization: {allow: [{headers: [{name: x-email, suffixes: ['@a.test']}]}]}",
		"key":      "apiKey: {secretRef: {name: secrets}, clientHeader: x-client}, authorization: {allow: [{headers: [{name: x-client, values: [ci]}]}]}",
		"login":    "oidc: {authorizationUrl: 'https://id.test/login', token: {url: 'https://id.test/token'}, clientId: a, clientSecretRef: {name: secrets}}",
		"server":   "externalAuth: {http: {url: 'http://web:80'}}",
		"body":     "bodyLimit: {maxBytes: 10}",
		"closed":   "ipDeny: [nonsense]",
		"audience": fmt.Sprintf(token, "", ""),
	} {
		text += shopRoute(name, "public", "hostnames: [shop.test], rules: ["+ruleTo("/"+name, "web")+"]") + shopPolicyOn(name, fields)
	}
	return text + shopRoute("more", "public", "hostnames: [shop.test], rules: ["+
		"{matches: [{path: {value: /split}}], backendRefs: [{name: web, port: 80, weight: 2}, {name: next, port: 80, weight: 1}]}, "+
		"{matches: [{path: {value: /old}}], filters: [{type: RequestRedirect, requestRedirect: {hostname: new.test, port: 80, statusCode: 301}}]}]")
}

// oneTest returns a test file. request is a path of shop.test, followed by further keys.
func oneTest(request, expect string) string {
	path, keys, _ := strings.Cut(request, " ")
	return fmt.Sprintf("tests:\n- name: t\n  request: {url: 'http://shop.test%s', %s}\n  expect: {%s}\n", path, keys, expect)
}

//test:race
func TestRouteTestResults(t *testing.T) {
	const web, office, away = `backend: "web.shop:80"`, "clientAddress: 192.0.2.7", "clientAddress: 198.51.100.7"
	cases := []struct{ request, expect, result string }{
		{"/open/7?a=1", "route: HTTPRoute/shop/open, path: /open/7, " + web, "pass"},
		{"/open/7?a=1", `path: "/open/7?a=2"`, "fail"},
		{"/open", "status: 200", "fail"},
		{"/open", "route: HTTPRoute/shop/office", "fail"},
		{"/absent", "status: 404", "pass"},
		{"/old/a", `status: 301, location: "http://new.test/old/a"`, "pass"},
		{"/open/..%2fx", "status: 403, rejectedBy: pathTraversal", "pass"},
		{"/closed", "status: 503, rejectedBy: closed", "pass"},
		{"/body headers: {content-length: 11}", "status: 413, rejectedBy: bodyLimit", "pass"},

		{"/split", `backends: {"web.shop:80": 67, "next.shop:80": 33.3}, path: /split`, "pass"},
		{"/split", `backends: {"web.shop:80": 66, "next.shop:80": 34}`, "fail"},
		{"/split", `backends: {"web.shop:80": 67}`, "fail"},
		{"/split", web, "fail"},

		{"/office " + office, web, "pass"},
		{"/office " + away, "route: HTTPRoute/shop/office, status: 403, rejectedBy: addresses", "pass"},
		{"/office " + away, web, "fail"},
		{"/office " + away, "path: /office", "fail"},
		{"/office " + away + ", headers: {x-forwarded-for: 192.0.2.7}", "rejectedBy: addresses", "pass"},
		{"/office", web, "undecided"},
		{"/office", "status: 403", "undecided"},
		{"/office", "route: HTTPRoute/shop/office", "pass"},
		{"/office", `backend: "next.shop:80"`, "fail"},

		{"/staff " + away, "status: 401, rejectedBy: jwt", "pass"},
		{"/staff " + office, web, "pass"},
		{"/staff", web, "undecided"},
		{"/staff as: {claims: {realm: {roles: [staff]}}}", web, "pass"},
		{"/staff as: {}, " + away, "status: 403, rejectedBy: jwt", "pass"},
		{"/audience as: {}", web, "pass"},
		{"/audience as: {claims: {iss: a, aud: [blog, shop]}}", web, "pass"},
		{"/audience as: {claims: {iss: b}}", "status: 401, rejectedBy: jwt", "pass"},
		{"/audience as: {claims: {aud: blog}}", "status: 403, rejectedBy: jwt", "pass"},
		{"/optional", web, "pass"},
		{"/optional headers: {authorization: Bearer x}", "status: 401", "pass"},
		{"/optional as: {claims: {groups: [banned]}}", "status: 403, rejectedBy: authorization", "pass"},
		{"/email as: {claims: {email: ann@a.test}}", web, "pass"},
		{"/email as: {}, headers: {x-email: ann@a.test}", "rejectedBy: authorization", "pass"},
		{"/key", "status: 401, rejectedBy: apiKey", "pass"},
		{"/key as: {headers: {X-Client: ci}}", web, "pass"},
		{"/key as: {claims: {x-client: ci}}", "rejectedBy: authorization", "pass"},
		{"/login", `status: 302, location: "https://id.test/login", rejectedBy: oidc`, "pass"},
		{"/login headers: {accept: application/json}", "status: 401", "pass"},
		{"/login as: {}", web, "pass"},
		{"/server", "rejectedBy: externalAuth", "pass"},
		{"/server", "status: 401", "undecided"},
		{"/server", web, "fail"},
		{"/server as: {}", web, "pass"},
	}
	var documents []string
	for _, c := range cases {
		documents = append(documents, oneTest(c.request, c.expect))
	}
	enterRepository(t, "in.yaml", testedShop(), "tests.yaml", strings.Join(documents, "---\n"))
	code, out, errs := call(t, "", "test", "--envoy", "none", "--format", "json", "in.yaml", "--tests", "tests.yaml")
	var report struct {
		Tests []struct{ Result, Reason string }
	}
	if err := json.Unmarshal([]byte(out), &report); err != nil || code != exitErrors || len(report.Tests) != len(cases) {
		t.Fatalf("exit code %d, %v\n%s%s", code, err, out, errs)
	}
	for i, c := range cases {
		if got := report.Tests[i]; got.Result != c.result {
			t.Errorf("%s with {%s}: got %+v, want %s", c.request, c.expect, got, c.result)
		}
	}
}

func TestRouteTestFileErrors(t *testing.T) {
	enterRepository(t, "in.yaml", openGateway)
	for text, message := range map[string]string{
		oneTest("/", "backnd: a"):                         `t.yaml:4: unknown key tests[0].expect.backnd; did you mean "backend"?`,
		oneTest("/ as: {claim: {}}", "status: 404"):       "unknown key tests[0].request.as.claim",
		oneTest("/ as: null", "status: 404"):              "tests[0].request.as is empty",
		oneTest("/", ""):                                  "t.yaml:2: expect is empty",
		oneTest("/", "backends: {}"):                      "expect.backends is empty",
		oneTest("/", "status: 404, rejectedBy: ''"):       "rejectedBy is empty",
		oneTest("/", "rejectedBy: ipAllow"):               "must be one of [addresses, restrictedPaths, jwt",
		oneTest("/", "status: ok"):                        "must be an HTTP status",
		oneTest("/", "route: web"):                        "must be KIND/NAMESPACE/NAME",
		oneTest("/ clientAddress: a", "status: 404"):      "not a valid IP address",
		oneTest("/ gateway: absent", "status: 404"):       `no Gateway "absent" in the input, which has default/public`,
		"tests: [{request: {url: 'http://a.test'}}]":      "tests[0].expect is missing",
		"tests: [{request: {url: a}, expect: {path: /}}]": "not absolute",
		"test: []":  `did you mean "tests"?`,
		"tests: []": "there are no tests",
		"":          "there are no tests",
	} {
		if err := os.WriteFile("t.yaml", []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		expectCommand(t, "", "test in.yaml --tests t.yaml", exitUsage, message)
	}
	expectCommand(t, "", "test in.yaml", exitUsage, "needs --tests")
}

func TestRouteTestOutput(t *testing.T) {
	enterRepository(t, "in.yaml", openGateway+shopService("web")+shopRoute("web", "public", "rules: ["+ruleTo("/a", "web")+", "+ruleTo("/b", "web")+"]"),
		"policy.yaml", shopPolicyOn("web", "ipAllow: [192.0.2.0/24]"),
		"tests/pass.yaml", oneTest("/a clientAddress: 192.0.2.7", "path: /a"),
		"tests/more/fail.yaml", oneTest("/a clientAddress: 10.0.0.1, as: {}, headers: {a: b c}", "path: /a"),
		"undecided.yaml", oneTest("/a", "path: /a"))
	expectCommand(t, "", "test . --tests tests/pass.yaml --coverage", exitOK, "not reached: HTTPRoute/shop/web spec.rules[1]", "1 of 1 test passed; 1 of 2 route rules reached")
	expectCommand(t, "", "test . --tests undecided.yaml", exitUsage, "undecided.yaml:2: UNDECIDED: t", "set clientAddress")
	expectCommand(t, "", "test . --tests tests --tests undecided.yaml", exitErrors, "1 of 3 tests passed, 1 failed, 1 undecided",
		"tests/more/fail.yaml:2: FAIL: t", "expected:   {path: /a}", "actual:     {route: HTTPRoute/shop/web, status: 403, rejectedBy: addresses}",
		"decided by: RoutePolicy/shop/web at policy.yaml:5",
		"chancery explain . --envoy=none --client-address 10.0.0.1 --as '{}' -- GET http://shop.test/a -H 'a: b c'")
	expectCommand(t, "", "test . --tests tests --format github", exitErrors, "::error file=tests/more/fail.yaml,line=2,")

	_, out, _ := call(t, "", strings.Fields("test . --envoy none --tests tests --tests undecided.yaml --format junit")...)
	var suite struct {
		Cases []struct {
			Failure *string `xml:"failure"`
			Error   *string `xml:"error"`
		} `xml:"testcase"`
	}
	if err := xml.Unmarshal([]byte(out), &suite); err != nil || len(suite.Cases) != 3 || suite.Cases[0].Failure == nil || suite.Cases[2].Error == nil {
		t.Errorf("%v\n%s", err, out)
	}
}

func TestRouteTestIsUndecidedForScriptsAndGaps(t *testing.T) {
	route := func(name, gateway string) string {
		return shopRoute(name, gateway, "hostnames: ["+name+".test], rules: ["+ruleTo("/", "web")+"]")
	}
	enterRepository(t, "in.yaml", openGateway+shopService("web")+route("shop", "public")+shopPolicyOn("shop", "ipDeny: [10.0.0.1]"),
		"lua.yaml", yamlObject(emissaryV3, "Module", "name: ambassador", "spec: {config: {lua_scripts: 'function envoy_on_request(h) end'}}"),
		"no-secret.yaml", strings.Replace(openGateway, "protocol: HTTP", "protocol: HTTPS, tls: {certificateRefs: [{name: absent}]}", 1)+route("shop", "public"),
		"other.yaml", route("other", "elsewhere"),
		"gap.yaml", strings.Replace(route("shop", "elsewhere"), "name: shop,", "name: lost,", 1),
		"passes.yaml", oneTest("/ clientAddress: 10.0.0.2", "path: /"), "denied.yaml", oneTest("/ clientAddress: 10.0.0.1", "status: 403"))
	expectCommand(t, "", "test in.yaml lua.yaml --tests passes.yaml", exitUsage, "Lua script")
	expectCommand(t, "", "test in.yaml lua.yaml --tests denied.yaml", exitOK)
	expectCommand(t, "", "test no-secret.yaml --tests passes.yaml", exitUsage, "UNDECIDED", "Gateway/default/public has an error", "default/absent")
	expectCommand(t, "", "test in.yaml other.yaml --tests passes.yaml", exitOK, "INCOMPLETE")
	expectCommand(t, "", "test in.yaml gap.yaml --tests passes.yaml", exitUsage, "UNDECIDED", "--allow-unchecked HTTPRoute/shop/lost")
	expectCommand(t, "", "test in.yaml gap.yaml --tests passes.yaml --allow-unchecked HTTPRoute/shop/lost", exitOK, "1 of 1 test passed")
}

func TestRouteTestFailureNamesItsCause(t *testing.T) {
	mapping := func(name, fields string) string {
		return yamlObject(emissaryV3, "Mapping", "name: "+name+", namespace: shop", "spec: {hostname: shop.test, prefix: /, service: "+name+", "+fields+"}")
	}
	const half = "rules: [{backendRefs: [{name: absent, port: 80}, {name: web, port: 81}]}]"
	enterRepository(t, "half.yaml", openGateway+shopService("web")+shopRoute("web", "public", half),
		"canary.yaml", namedPortIngress+mapping("main", "rewrite: /")+mapping("canary", "rewrite: /v2/, weight: 10"),
		"none.yaml", shopService("web"), "broken/data.yaml", "a: [\n", "t.yaml", oneTest("/", "path: /"))
	expectCommand(t, "", "test canary.yaml --tests t.yaml", exitErrors, "canary.shop:80 receives the path /v2/")
	expectCommand(t, "", "test none.yaml --tests t.yaml", exitErrors, "actual:     no response")
	expectCommand(t, "", "test half.yaml --policies broken --tests t.yaml", exitUsage, "input that was not checked could affect shop.test: the objects that policy broken")
	_, out, _ := call(t, "", "test", "--envoy", "none", "half.yaml", "--tests", "t.yaml")
	if !strings.Contains(out, "for 50 % of the requests") || !strings.Contains(out, "has no port 81") || strings.Contains(out, "shop/absent") {
		t.Errorf("want the wrong port as the only cause\n%s", out)
	}
}

var namedPortIngress = yamlObject("networking.k8s.io/v1", "Ingress", "name: wiki, namespace: shop", "spec: {ingressClassName: chancery, rules: "+
	"[{host: wiki.test, http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: wiki, port: {name: http}}}}]}}]}")

func TestBackendHasThePortNameIfItsNumberIsUnknown(t *testing.T) {
	enterRepository(t, "in.yaml", namedPortIngress,
		"service.yaml", yamlObject("v1", "Service", "name: wiki, namespace: shop", "spec: {ports: [{name: http, port: 60001}]}"))
	expectCommand(t, "", "explain in.yaml --format test -- http://wiki.test/", exitOK, `backend: "wiki.shop:http"`)
	expectCommand(t, "", "explain in.yaml service.yaml --format test -- http://wiki.test/", exitOK, `backend: "wiki.shop:60001"`)
}

//test:race
func TestExplainShowsRetries(t *testing.T) {
	enterRepository(t, "in.yaml", openGateway+shopRoute("web", "public", "rules: ["+ruleTo("/", "web")+"]")+
		shopPolicyOn("web", "retry: {attempts: 2, conditions: [connect-failure], codes: [502, 503], perTryTimeout: 1s, backoff: 50ms}"))
	expectCommand(t, "", "explain in.yaml -- http://shop.test/", exitOK,
		"retries       at most 2, on connect-failure, status [502 503]; 1000 ms for each try; backoff 50 ms")
}

func TestRouteTestSelectsAGateway(t *testing.T) {
	route := func(name string) string {
		return shopService(name) + shopRoute(name, name, "hostnames: [shop.test], rules: ["+ruleTo("/", name)+"]")
	}
	enterRepository(t, "in.yaml", strings.Replace(openGateway, "8080", "80", 1)+gatewayWith("internal", "port: 80")+route("public")+route("internal"),
		"t.yaml", oneTest("/ gateway: public", `backend: "public.shop:80"`)+"---\n"+oneTest("/ gateway: default/internal", `backend: "internal.shop:80"`))
	expectCommand(t, "", "test in.yaml --gateway-service-template chancery --tests t.yaml", exitOK, "2 of 2 tests passed")
	expectCommand(t, "", "explain in.yaml --gateway-service-template chancery --gateway public -- http://shop.test/", exitOK, "verdict: reaches public.shop:80")
}

func TestExplainPrintsTheVerdictAsATestThatPasses(t *testing.T) {
	enterRepository(t, "in.yaml", testedShop())
	var tests string
	for request, verdict := range map[string]string{
		"--client-address 10.0.0.1 -- http://shop.test/office":                  "status 403, rejected by addresses",
		"--as {claims:\t{groups:\t[banned]}} -- POST http://shop.test/optional": "status 403, rejected by authorization",
		"--as {} -- http://shop.test/login?a=b -H x-id:1":                       "reaches web.shop:80",
		"-- http://shop.test/split":                                             `reaches {"next.shop:80": 33.33, "web.shop:80": 66.67}`,
		"-- http://shop.test/old":                                               "status 301, location http://new.test/old",
		"-- http://shop.test/server":                                            "rejected by externalAuth",
		"-- http://shop.test/absent":                                            "status 404",
	} {
		explain := func(format string) string {
			_, out, _ := call(t, "", strings.Split("explain --envoy none in.yaml --format "+format+" "+request, " ")...)
			return out
		}
		if out := explain("text"); !strings.Contains(out, "verdict: "+verdict) {
			t.Errorf("%s: want the verdict %s\n%s", request, verdict, out)
		}
		tests += explain("test")
	}
	expectCommand(t, "", "test in.yaml --tests "+writeFile(t, "t.yaml", tests), exitOK, "7 of 7 tests passed")
	expectCommand(t, "", "explain in.yaml --format test -- http://shop.test/office", exitUsage, "undecided", "--client-address")
}
