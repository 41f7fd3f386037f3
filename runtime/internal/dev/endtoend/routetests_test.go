package endtoend

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	jwt "github.com/golang-jwt/jwt/v5"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/routetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
	"github.com/chancery-gateway/chancery/snapshot/testenv/shapes"
	"github.com/chancery-gateway/chancery/wasm/wasmtest"
)

func pickOne[T any](random *rand.Rand, choices ...T) T { return choices[random.IntN(len(choices))] }

// predictedSite has generated routes and guards in each API. Its Envoy trusts X-Forwarded-For from loopback, and its Gateway's
// port is in tlsTerminatedPorts.
type predictedSite struct {
	guardedSite
	random   *rand.Rand
	provider *identityProvider
	routes   int
}

// policies returns the fields of the RoutePolicies of one route.
func (s *predictedSite) policies(authPort int) (policies []string) {
	keys, err := s.provider.Keypair.JWKS()
	if err != nil {
		s.t.Fatal(err)
	}
	maybe := func(field string) string { return pickOne(s.random, "", "", field) }
	token := fmt.Sprintf("jwt: {optional: %t, providers: [{issuer: a, jwks: %q, claimsToHeaders: [{claim: email, header: x-email}], %s}]}", s.random.IntN(3) == 0, keys,
		pickOne(s.random, "", "audiences: ['https://shop/']", "requiredClaims: [{name: groups, values: [admins, staff]}]",
			"requiredClaims: [{name: scope, values: [write]}, {name: org.level}]"))
	byToken := []string{"", "{allow: [{claims: [{name: groups, values: [admins]}]}, {addresses: [192.0.2.0/25]}]}",
		"{deny: [{claims: [{name: org.level, values: ['2']}], addresses: [198.51.100.0/24]}]}", "{allow: [{headers: [{name: x-email, suffixes: ['@a.test']}]}]}"}
	byUser := []string{"", "{allow: [{headers: [{name: x-user, values: [ci, alice]}]}]}", "{deny: [{headers: [{name: x-user, values: [ci]}]}]}"}
	secondToken := fmt.Sprintf("jwt: {providers: [{jwks: %q, %s}]}", keys,
		pickOne(s.random, "issuer: b", "issuer: a, audiences: [blog]", "issuer: a, claimsToHeaders: [{claim: org.level, header: x-email}]"))
	logins := []struct {
		field string
		rules []string
	}{
		{"", []string{""}}, {token, byToken}, {token, byToken}, {withKey, byUser},
		{fmt.Sprintf("externalAuth: {http: {url: 'http://127.0.0.1:%d', timeout: 1m}, requestHeaders: [x-token], responseHeaders: [x-user]}", authPort), byUser[:2]},
		{fmt.Sprintf("%s\n  jwt: {providers: [{issuer: a, jwks: %q}]}", s.provider.oidc(""), keys), byToken[:3]},
	}
	login := pickOne(s.random, logins...)
	if login.field != "" {
		policies = append(policies, login.field+maybe("\n  skipAuthenticationFrom: [192.0.2.128/25]"))
	}
	if login.field == token {
		policies = append(policies, pickOne(s.random, "", secondToken))
	}
	if rules := pickOne(s.random, login.rules...); rules != "" {
		policies = append(policies, "authorization: "+rules)
	}
	policies = append(policies, maybe(pickOne(s.random, officeOnly, "ipDeny: [198.51.100.0/24]")), maybe("cors: {allowOrigins: ['https://a.test']}"),
		maybe("errorPages: [{codes: [403], status: 404, body: hidden}]"),
		maybe(pickOne(s.random, `rewrite: {pattern: '^/r([0-9]+)', substitution: '/v/\1'}`, `rewrite: {pattern: '^/r[0-9]+', substitution: ''}`,
			"response: {status: 418}", "ipDeny: [invalid]")))
	return slices.DeleteFunc(policies, func(field string) bool { return field == "" })
}

// sharedTokenPolicies returns the policies of routes whose guards or claims interact. Random choices would seldom combine them.
func (s *predictedSite) sharedTokenPolicies() [][]string {
	keys, err := s.provider.Keypair.JWKS()
	if err != nil {
		s.t.Fatal(err)
	}
	guard := func(fields string) string { return fmt.Sprintf("jwt: {providers: [{jwks: %q, %s}]}", keys, fields) }
	copying := func(claims string) string { return guard("issuer: a, claimsToHeaders: [" + claims + "]") }
	const email, scope = "{claim: email, header: x-email}", "{claim: scope, header: x-email}"
	const rule = "authorization: {allow: [{headers: [{name: x-email, suffixes: [.test]}]}]}"
	return [][]string{
		{guard("issuer: a"), guard("issuer: b")},
		{guard("issuer: a"), guard("issuer: a, audiences: [blog]")},
		{copying(email), copying(scope), rule},
		{copying(scope), copying(email), rule},
		{copying(scope + ", " + email), rule},
		{copying("{claim: groups, header: x-groups}"), "authorization: {deny: [{headers: [{name: x-groups, values: [guests]}]}]}"},
		{guard("issuer: a"), "authorization: {deny: [{claims: [{name: roles, values: [banned]}]}]}"},
		{guard("issuer: a"), "authorization: {deny: [{claims: [{name: example.com/role, values: [banned]}]}]}"},
	}
}

func (s *predictedSite) manifests() string {
	listeners := strings.Replace(s.listeners(), "gatewayClassName:", "infrastructure: {parametersRef: {group: '', kind: ConfigMap, name: edge}}, gatewayClassName:", 1)
	settings := fmt.Sprintf("{apiVersion: v1, kind: ConfigMap, metadata: {name: edge, namespace: app}, data: {client.yaml: 'tlsTerminatedPorts: [%d]'}}\n", s.ports[1])
	redirect := v1Object("HTTPRoute", "moved", "parentRefs: [{name: edge}], rules: [{filters: [{type: RequestRedirect, requestRedirect: {hostname: new.test}}]}]")
	documents := []string{listeners, settings, redirect, guardSecret(guardKey), service("a", newBackend(s.t, "a", nil)), service("b", newBackend(s.t, "b", nil)),
		inPlatformNamespace(object("Module", "ambassador", "config: {cluster_request_timeout_ms: 60000, resolver: endpoint, trusted_proxies: [127.0.0.1/32]}")),
		routeOfEachKind("open", "a")}
	auth, fixed := newGuard(s.t), s.sharedTokenPolicies()
	for i := range s.routes {
		name := fmt.Sprint("r", i)
		documents = append(documents, routeOfEachKind(name, pickOne(s.random, "a", "b")))
		policies := s.policies(auth.port)
		if i < len(fixed) {
			policies = fixed[i]
		}
		for j, field := range policies {
			documents = append(documents, policyOn(fmt.Sprint(name, "-", j), fmt.Sprintf("Mapping/%[1]s Ingress/%[1]s HTTPRoute/%[1]s", name), field))
		}
	}
	return join(documents...)
}

// request generates a request, and the headers that give it the same client on a real Envoy.
func (s *predictedSite) request() (r routetest.Request, kind, path string, headers []string) {
	kind = pickOne(s.random, routeKinds...)
	path = fmt.Sprint("/r", s.random.IntN(s.routes), pickOne(s.random, "", "/", "/x/y", "/x?q=1", "/x", "/x/../y", "z", "/..%2fopen", "/oauth2/callback"))
	url, host := s.address(kind, path)
	if kind == "HTTPRoute" {
		url = strings.Replace(url, "http:", "https:", 1)
	}
	r = routetest.Request{Method: "GET", URL: url, Headers: map[string]string{"host": host},
		ClientAddress: pickOne(s.random, "192.0.2.7", "192.0.2.200", "198.51.100.7", "2001:db8::7")}
	switch s.random.IntN(8) {
	case 0:
		r.Method, r.Headers["origin"], r.Headers["access-control-request-method"] = "OPTIONS", "https://a.test", "PUT"
	case 1:
		r.Headers["accept"] = "application/json"
	case 2:
		r.Headers["authorization"] = "Bearer invalid"
	case 3:
		r.Headers["x-email"], r.Headers["x-user"] = "forged@a.test", "alice"
	}
	headers = []string{"x-forwarded-for", r.ClientAddress}
	if s.random.IntN(3) > 0 {
		claims := jwt.MapClaims{"groups": []string{pickOne(s.random, "admins", "staff", "guests")}, "scope": pickOne(s.random, "read", "read write"),
			"org": map[string]any{"level": pickOne(s.random, 1, 2)}, "email": pickOne(s.random, "ann@a.test", "bob@b.test")}
		claims["iss"], claims["aud"] = pickOne(s.random, "a", "a", "a", "a", "b"), pickOne(s.random, "shop", "https://shop/", "blog")
		role := pickOne(s.random, "banned", "reader")
		claims["roles"] = pickOne[any](s.random, map[string]any{role: map[string]any{}}, map[string]any{role: true}, []string{})
		claims["example.com/role"] = role
		token, err := s.provider.Keypair.SignJWT(claims)
		if err != nil {
			s.t.Fatal(err)
		}
		// The API key's client is ci, and the auth server's user is alice. No rule on the server's user tells them apart.
		r.As, r.Headers["authorization"] = &routetest.Identity{Claims: claims, Headers: map[string]string{"x-user": "ci"}}, "Bearer "+token
		headers = append(headers, "x-api-key", guardKey, "x-token", "good")
	}
	for name, value := range r.Headers {
		headers = append(headers, name, value)
	}
	return r, kind, path, headers
}

// The result of each request on a real Envoy becomes the expectation of a test, and all tests must pass.
func TestRouteTestsPredictEnvoy(t *testing.T) {
	t.Parallel()
	for seed := range uint64(testenv.Effort(1, 2, 20)) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			s := &predictedSite{guardedSite{t, porttest.Free(t, 2)}, rand.New(rand.NewPCG(seed, 63)), newIdentityProvider(t), 35}
			g := start(t, map[string]string{"all.yaml": s.manifests()}, "--traffic-attribution")
			s.await("/open", 200)
			var tests []routetest.Test
			for i := range testenv.Effort(500, 1000, 3000) {
				r, kind, path, headers := s.request()
				url, host := s.address(kind, path)
				a, err := sendRequest(t, r.Method, url, host, nil, append(headers, "user-agent", strconv.Itoa(i))...)
				if err != nil {
					t.Fatal(err)
				}
				tests = append(tests, routetest.Test{Name: strconv.Itoa(i), Request: r, Expect: expectationOf(a)})
			}
			g.logged("user_agent", tests[len(tests)-1].Name)
			seen := addRejections(tests, g.accessLog())
			for _, result := range []string{"forwarded", "addresses", "jwt", "oidc", "apiKey", "externalAuth", "authorization", "pathTraversal"} {
				if seed == 0 && !seen[result] {
					t.Errorf("no request has the result %s", result)
				}
			}
			code, out, errs := runCommand(t, "test", "--envoy", "none", g.dir, "--tests", writeTests(t, tests))
			if code != 0 {
				t.Errorf("exit code %d\n%.6000s\n%s", code, out, errs)
			}
		})
	}
}

func TestRouteTestsPredictEnvoyWithNginxModule(t *testing.T) {
	t.Parallel()
	testenv.Integration(t)
	modules, port := t.TempDir(), porttest.Free(t, 1)[0]
	put(t, filepath.Join(modules, "ingress-nginx.wasm"), wasmtest.Example(t, "../../ingressnginx", "1.0.0"))
	hosts := map[string]map[string]string{
		"literal":   {"permanent-redirect": "https://new.test/a%20b"},
		"variables": {"temporal-redirect": "$scheme://www.$host$request_uri"},
		"header":    {"permanent-redirect": "https://new.test/$http_x_language$http_x_absent", "permanent-redirect-code": "308"},
		"root":      {"app-root": "/login"},
		"groups":    {"PATH": "/(.*)", "TYPE": "ImplementationSpecific", "use-regex": "true", "permanent-redirect": "https://new.test/to/$1"},
		"secure":    {"force-ssl-redirect": "true"},
	}
	documents := []string{clearTextListener(port), patientModule, service("a", newBackend(t, "a", nil))}
	for name, annotations := range hosts {
		documents = append(documents, nginxCase{Ingresses: []map[string]string{annotations}}.manifests(name)...)
	}
	flags := []string{"--modules", modules, "--adopt-ingress-classes", "nginx"}
	g := start(t, map[string]string{"all.yaml": join(documents...)}, flags...)
	var tests []routetest.Test
	for name := range hosts {
		for _, path := range []string{"/", "/x/../y?q=%2f"} {
			url, host := fmt.Sprint("http://127.0.0.1:", port, path), name+".test"
			var a answer
			testenv.Eventually(t, host+" is served", func() bool {
				a, _ = sendRequest(t, "GET", url, host, nil, "x-language", "de")
				return a.echo.Backend != "" || a.status/100 == 3
			})
			request := routetest.Request{URL: url, Headers: map[string]string{"host": host, "x-language": "de"}}
			tests = append(tests, routetest.Test{Name: host + path, Request: request, Expect: expectationOf(a)})
		}
	}
	if code, out, errs := runCommand(t, append([]string{"test", "--envoy", "none", g.dir, "--tests", writeTests(t, tests)}, flags...)...); code != 0 {
		t.Errorf("exit code %d\n%s\n%s", code, out, errs)
	}
}

func expectationOf(a answer) routetest.Expectation {
	if a.echo.Backend == "" {
		return routetest.Expectation{Status: uint32(a.status), Location: a.header.Get("Location")}
	}
	return routetest.Expectation{Backend: a.echo.Backend + ".app:80", Path: strings.TrimSuffix(a.echo.Path+"?"+a.echo.Query, "?")}
}

// addRejections adds the guards that the access log names, and returns the kinds of results that occur.
func addRejections(tests []routetest.Test, log []logLine) map[string]bool {
	seen := map[string]bool{}
	for _, line := range log {
		i, err := strconv.Atoi(line["user_agent"])
		if err != nil {
			continue
		}
		expect := &tests[i].Expect
		expect.RejectedBy = line["guard"]
		if expect.RejectedBy == "oidc" {
			expect.Location, _, _ = strings.Cut(expect.Location, "?") // The query is random.
		}
		if expect.RejectedBy == "externalAuth" {
			expect.Status = 0 // the server's
		}
		seen[expect.RejectedBy], seen["forwarded"] = true, seen["forwarded"] || expect.Backend != ""
	}
	return seen
}

func writeTests(t testing.TB, tests []routetest.Test) string {
	text, err := json.MarshalIndent(map[string]any{"tests": tests}, "", " ")
	file := filepath.Join(t.TempDir(), "tests.json")
	if err == nil {
		err = os.WriteFile(file, text, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	return file
}

// BenchmarkRouteTests reports the time of 1,000 tests on 2,000 routes as a multiple of the time of check, which must be at most 2.
func BenchmarkRouteTests(b *testing.B) {
	const hosts, paths, count = 500, 4, 1000
	for _, shape := range shapes.All() {
		b.Run(shape.String(), func(b *testing.B) {
			manifests := filepath.Join(b.TempDir(), "all.yaml")
			if err := os.WriteFile(manifests, []byte(shape.Manifests(hosts)), 0o600); err != nil {
				b.Fatal(err)
			}
			scheme := "https"
			if shape.TLS == "clear" {
				scheme = "http"
			}
			var tests []routetest.Test
			for i := range count {
				request := routetest.Request{URL: fmt.Sprintf("%s://%s/p%d/x", scheme, shapes.Hostname(i%hosts), i%paths), ClientAddress: "203.0.113.7"}
				backend := fmt.Sprintf("app-%d.team-%d:80", i%hosts, i%hosts/10)
				tests = append(tests, routetest.Test{Name: strconv.Itoa(i), Request: request, Expect: routetest.Expectation{Backend: backend}})
			}
			file := writeTests(b, tests)
			run := func(args ...string) time.Duration {
				before := processCPUTime(b, os.Getpid())
				if code, out, errs := runCommand(b, append(args, "--envoy", "none", manifests)...); code != 0 {
					b.Fatalf("%s: exit code %d\n%.1000s%.1000s", args[0], code, out, errs)
				}
				return processCPUTime(b, os.Getpid()) - before
			}
			var checks, runs time.Duration
			for b.Loop() {
				checks += run("check")
				runs += run("test", "--tests", file)
			}
			b.ReportMetric(float64(runs)/float64(checks), "test/check")
		})
	}
}
