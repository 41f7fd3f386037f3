package endtoend

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	authv3 "github.com/envoyproxy/go-control-plane/envoy/service/auth/v3"
	"google.golang.org/grpc"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
	"github.com/chancery-gateway/chancery/wasm/wasmtest"
)

var annsPassword = []string{"Authorization", "Basic " + base64.StdEncoding.EncodeToString([]byte("ann:password"))}

// translatedSite has a Gateway whose SecurityPolicy asks for a password, and a route /NAME for each policy or filter below it.
type translatedSite struct {
	guardedSite
	gateway  *gateway
	provider *identityProvider
	modules  string
}

func TestEnvoyGatewayModule(t *testing.T) {
	testenv.Integration(t)
	testenv.Envoy(t)
	s := translatedSite{guardedSite: guardedSite{t, porttest.Free(t, 2)}, provider: newIdentityProvider(t, onlyClientSecretBasic), modules: t.TempDir()}
	s.install("1.0.0")
	put(t, filepath.Join(s.modules, "envoy-gateway.json"), fmt.Appendf(nil,
		`{"grant": {"limits": {"milliseconds": 60000}},
		"settings": {"clientIds": {"app/credentials": "shop"}, "issuers": {%q: {"authorizationUrl": %q, "tokenUrl": %q}}}}`,
		s.provider.Issuer(), s.provider.AuthorizationEndpoint(), s.provider.TokenEndpoint()))
	s.gateway = start(t, map[string]string{"site.yaml": s.site(), "policies.yaml": s.policies(), "filters.yaml": routesWithFilters()}, "--modules", s.modules)
	s.awaitStatus("/inherits", 200, annsPassword...)
	s.awaitStatus("/jwt", 200, "Authorization", s.provider.bearer("api", "admins"))
	s.awaitStatus("/id-token", 302)

	// The steps share one gateway, because compiling the Wasm module takes most of the time.
	step := func(name string, check func(translatedSite)) {
		t.Run(name, func(t *testing.T) {
			site := s
			site.t = t
			check(site)
		})
	}
	step("guards", translatedSite.checkGuards)
	step("logins", translatedSite.checkLogins)
	step("headers and filters", translatedSite.checkMessages)
	step("request buffer", translatedSite.checkRequestBuffer)
	step("unsupported edit", translatedSite.checkUnsupportedEdit)
	step("broken parent", translatedSite.checkBrokenParent)
	step("replace and unload", translatedSite.checkReplaceAndUnload)
}

func (s translatedSite) checkRequestBuffer() {
	documents := []string{service("length", &newLengthBackend(s.t).backend)}
	for name, mode := range map[string]string{"buffered": "", "streamed": ", mode: LimitOnly"} {
		documents = append(documents, routeWithRule(name, "backendRefs: [{name: length, port: 80}]"),
			document("gateway.envoyproxy.io/v1alpha1", "BackendTrafficPolicy", "app/"+name, "", targetRefs("HTTPRoute/"+name), "requestBuffer: {limit: 1Ki"+mode+"}"))
	}
	s.gateway.write("buffers.yaml", join(documents...))
	defer s.gateway.remove("buffers.yaml")
	testenv.Eventually(s.t, "the body has a length", func() bool { return s.upload("/buffered", 10, annsPassword...) == "200 10" })
	if got := s.upload("/streamed", 10, annsPassword...); got != "200 -1" {
		s.t.Errorf("with LimitOnly, a chunked body gets %q", got)
	}
}

func (s translatedSite) install(version string) {
	put(s.t, filepath.Join(s.modules, "envoy-gateway.wasm"), wasmtest.Example(s.t, "../../envoygateway", version))
}

func (s translatedSite) request(path string, headers ...string) answer {
	return s.get("HTTPRoute", path, headers...)
}

func (s translatedSite) awaitStatus(path string, status int, headers ...string) {
	s.t.Helper()
	testenv.Eventually(s.t, fmt.Sprint(path, " gets ", status), func() bool { return s.request(path, headers...).status == status })
}

func (s translatedSite) site() string {
	httpAuth := backendOf(s.t, func(w http.ResponseWriter, r *http.Request) {
		nameUsers(w, r)
		if r.Header.Get("x-token") != "good" || r.URL.Path != "/check/http" {
			w.WriteHeader(http.StatusForbidden)
		}
	})
	grpcAuth := grpcServer(s.t, func(server *grpc.Server) { authv3.RegisterAuthorizationServer(server, tokenChecker{}) })
	return join(s.listeners(), patientModule, strings.Replace(guardSecret(guardKey), "htpasswd", ".htpasswd", 1),
		service("web", newBackend(s.t, "web", nil)), service("http", httpAuth), service("grpc", &backend{port: grpcAuth}))
}

func routeWithRule(name, rule string) string {
	return v1Object("HTTPRoute", name, "parentRefs: [{name: edge}], rules: [{matches: [{path: {value: /"+name+"}}], "+rule+"}]")
}

func securedRoute(name string, fields ...string) string {
	return join(routeWithRule(name, toWeb), securityPolicy("app/"+name, append(fields, targetRefs("HTTPRoute/"+name))...))
}

func (s translatedSite) policies() string {
	const admins = "authorization: {rules: [{action: Allow, principal: {jwt: {provider: id, claims: [{name: groups, valueType: StringArray, values: [admins]}]}}}]}"
	providers := func(fields string) string {
		return fmt.Sprintf("providers: [{name: id, issuer: %q, remoteJWKS: {uri: %q}, %s}]", s.provider.Issuer(), s.provider.JWKSEndpoint(), fields)
	}
	jwt := func(fields string) string { return "jwt: {" + providers(fields) + "}" }
	oidc := func(route, fields string) string {
		return fmt.Sprintf("oidc: {provider: {issuer: %q}, clientIDRef: {name: credentials}, clientSecret: {name: credentials}, scopes: [groups], "+
			"redirectURL: 'https://httproute.test/%s/callback', %s}", s.provider.Issuer(), route, fields)
	}
	only := func(cidr string) string {
		return "authorization: {defaultAction: Allow, rules: [{action: Allow, principal: {clientCIDRs: [" + cidr + "]}}, {action: Deny, principal: {clientCIDRs: [0.0.0.0/0]}}]}"
	}
	return join(
		securityPolicy("app/edge", targetRefs("Gateway/edge"), "basicAuth: {users: {name: credentials}, forwardUsernameHeader: x-user}"),
		routeWithRule("inherits", toWeb),
		securedRoute("public", "cors: {allowOrigins: ['https://*.shop.test']}"),
		securedRoute("jwt", jwt("audiences: [api]")),
		securedRoute("optional", "jwt: {optional: true, "+providers("")+"}"),
		securedRoute("claims", jwt(""), admins),
		securedRoute("near", only("127.0.0.0/8")),
		securityPolicy("app/younger", targetRefs("HTTPRoute/near"), "authorization: {}"),
		securedRoute("far", only("192.0.2.0/24")),
		securedRoute("merged", "mergeType: StrategicMerge", only("127.0.0.0/8")),
		securedRoute("http", "extAuth: {timeout: 1m, headersToExtAuth: [x-token], http: {backendRefs: [{name: http, port: 80}], path: /check, headersToBackend: [x-user]}}"),
		securedRoute("grpc", "extAuth: {timeout: 1m, grpc: {backendRefs: [{name: grpc, port: 80}]}}"),
		securedRoute("id-token", oidc("id-token", "cookieNames: {idToken: id}"), jwt("extractFrom: {cookies: [id]}"), admins),
		securedRoute("both", oidc("both", "forwardAccessToken: true"), jwt("")),
		securedRoute("either", oidc("either", "forwardAccessToken: true, passThroughAuthHeader: true"), jwt("")),
		securedRoute("unsupported", "apiKeyAuth: {credentialRefs: [{name: credentials}], extractFrom: [{headers: [x-api-key]}]}"),
		securedRoute("limited"),
		document("gateway.envoyproxy.io/v1alpha1", "BackendTrafficPolicy", "app/limited", "", targetRefs("HTTPRoute/limited"),
			"rateLimit: {local: {rules: [{limit: {requests: 1, unit: Hour}}]}}", "dns: {respectDnsTtl: true}"))
}

func routesWithFilters() string {
	route := func(name, backends, spec string) string {
		ref := "filters: [{type: ExtensionRef, extensionRef: {group: gateway.envoyproxy.io, kind: HTTPRouteFilter, name: " + name + "}}], "
		return join(routeWithRule(name, ref+backends), document("gateway.envoyproxy.io/v1alpha1", "HTTPRouteFilter", "app/"+name, "", spec))
	}
	return join(
		route("rewrite", toWeb, `urlRewrite: {hostname: {type: Backend}, path: {type: ReplaceRegexMatch, replaceRegexMatch: {pattern: '^/rewrite/(.*)', substitution: '/v2/\1'}}}`),
		route("direct", "", "directResponse: {statusCode: 202, contentType: text/csv, body: {type: Inline, inline: a}}"),
		route("cookie", toWeb, "matches: [{cookies: [{name: beta, value: a}]}]"))
}

func (s translatedSite) checkGuards() {
	bearer := func(audience, group string) []string {
		return []string{"Authorization", s.provider.bearer(audience, group)}
	}
	admin := bearer("api", "admins")
	for _, c := range []struct {
		name, path string
		headers    []string
		want       int
	}{
		{"password", "/inherits", annsPassword, 200},
		{"no password", "/inherits", nil, 401},
		{"CORS alone overrides the Gateway", "/public", nil, 200},
		{"token", "/jwt", admin, 200},
		{"token in the query", "/jwt?access_token=" + strings.TrimPrefix(admin[1], "Bearer "), nil, 200},
		{"another audience", "/jwt", bearer("other", "admins"), 403},
		{"overridden password", "/jwt", annsPassword, 401},
		{"no optional token", "/optional", nil, 200},
		{"invalid optional token", "/optional?access_token=a.b.c", nil, 401},
		{"allowed claim", "/claims", admin, 200},
		{"another claim", "/claims", bearer("api", "guests"), 403},
		{"address that the older policy allows", "/near", nil, 200},
		{"denied address", "/far", annsPassword, 403},
		{"merged with a password", "/merged", annsPassword, 200},
		{"merged without a password", "/merged", nil, 401},
		{"HTTP server admits", "/http", []string{"x-token", "good"}, 200},
		{"HTTP server rejects", "/http", nil, 403},
		{"gRPC server admits", "/grpc", []string{"x-token", "good"}, 200},
		{"gRPC server rejects", "/grpc", nil, 403},
		{"token does not replace the login", "/both", admin, 302},
		{"token passes through", "/either", admin, 200},
		{"invalid token does not pass through", "/either", []string{"Authorization", "Bearer a.b.c"}, 401},
		{"within the limit", "/limited", nil, 200},
		{"above the limit", "/limited", nil, 429},
		{"unsupported below a translated policy", "/unsupported", annsPassword, 503},
		{"direct response", "/direct", annsPassword, 202},
		{"direct response is guarded", "/direct", nil, 401},
		{"unsupported filter", "/cookie", annsPassword, 500},
	} {
		s.t.Run(c.name, func(t *testing.T) {
			if got := s.request(c.path, c.headers...).status; got != c.want {
				t.Errorf("got %d, want %d", got, c.want)
			}
		})
	}
}

func (s translatedSite) checkLogins() {
	s.login("HTTPRoute", "/both", s.provider.MockOIDC)
	s.login("HTTPRoute", "/either", s.provider.MockOIDC)
	for group, want := range map[string]int{"admins": 200, "guests": 403} {
		s.provider.signIn("ann", group)
		if got := s.request("/id-token", "Cookie", s.session("HTTPRoute", "/id-token")).status; got != want {
			s.t.Errorf("a session of the group %s gets %d, want %d", group, got, want)
		}
	}
}

func (s translatedSite) checkMessages() {
	allowedOrigin := func(origin string) string {
		return s.request("/public", "Origin", origin).header.Get("Access-Control-Allow-Origin")
	}
	rewritten := s.request("/rewrite/cart", annsPassword...).echo
	for _, c := range []struct{ name, got, want string }{
		{"listed origin", allowedOrigin("https://www.shop.test"), "https://www.shop.test"},
		{"another origin", allowedOrigin("https://other.test"), ""},
		{"user of basic auth", rewritten.Header.Get("x-user"), "ann"},
		{"user of external auth", s.request("/http", "x-token", "good").echo.Header.Get("x-user"), "good"},
		{"rewritten path", rewritten.Path, "/v2/cart"},
		{"original host", rewritten.Header.Get("x-forwarded-host"), "httproute.test"},
		{"content type", s.request("/direct", annsPassword...).header.Get("Content-Type"), "text/csv"},
	} {
		if c.got != c.want {
			s.t.Errorf("%s: got %q, want %q", c.name, c.got, c.want)
		}
	}
}

func (s translatedSite) checkUnsupportedEdit() {
	s.gateway.write("edited.yaml", securedRoute("edited", "authorization: {defaultAction: Allow}"))
	s.awaitStatus("/edited", 200)
	s.gateway.write("edited.yaml", securedRoute("edited", "authorization: {defaultAction: Allow}", "apiKeyAuth: {}"))
	s.awaitStatus("/edited", 503, annsPassword...)
	s.gateway.write("own.yaml", policyOn("own", "HTTPRoute/edited", withKey, "skipGuards: [basicAuth]"))
	s.awaitStatus("/edited", 200, "x-api-key", guardKey)
	s.awaitStatus("/edited", 401)
}

func (s translatedSite) checkBrokenParent() {
	s.gateway.write("listed.yaml", join(routeWithRule("listed", toWeb), policyOn("listed", "HTTPRoute/listed", "ipDeny: [192.0.2.1]")))
	s.awaitStatus("/listed", 200, annsPassword...)
	s.gateway.write("policies.yaml", strings.Replace(s.policies(), "basicAuth", "basicAuht", 1))
	s.awaitStatus("/inherits", 503)
	for path, want := range map[string]int{"/listed": 503, "/merged": 503, "/unsupported": 503, "/near": 200, "/far": 403, "/jwt": 401} {
		s.awaitStatus(path, want)
	}
	s.gateway.write("policies.yaml", s.policies())
	s.awaitStatus("/inherits", 200, annsPassword...)
	s.awaitStatus("/claims", 200, "Authorization", s.provider.bearer("api", "admins"))
}

func (s translatedSite) checkReplaceAndUnload() {
	var (
		isUnloading, isDone atomic.Bool
		rounds              atomic.Int64
		client              sync.WaitGroup
	)
	admin, guest := s.provider.bearer("api", "admins"), s.provider.bearer("api", "guests")
	expect := func(path string, want int, headers ...string) {
		got := s.request(path, headers...).status
		isClosed := got == 503 && isUnloading.Load()
		if got != want && !isClosed {
			s.t.Errorf("%s gets %d, want %d", path, got, want)
		}
	}
	client.Go(func() {
		for !isDone.Load() {
			expect("/inherits", 401)
			expect("/claims", 200, "Authorization", admin)
			expect("/claims", 403, "Authorization", guest)
			expect("/unsupported", 503, annsPassword...)
			rounds.Add(1)
			testenv.PaceTraffic()
		}
	})
	defer client.Wait()
	defer isDone.Store(true)

	s.install("1.1.0")
	testenv.Eventually(s.t, "the new version", func() bool {
		all := s.gateway.modulesOf()
		return len(all) == 1 && all[0].Live != nil && all[0].Live.Version == "1.1.0"
	})
	testenv.AwaitMore(s.t, 10, "requests with the new version", rounds.Load)

	isUnloading.Store(true)
	put(s.t, filepath.Join(s.modules, "no-modules"), nil)
	for _, name := range []string{"envoy-gateway.wasm", "envoy-gateway.json"} {
		if err := os.Remove(filepath.Join(s.modules, name)); err != nil {
			s.t.Fatal(err)
		}
	}
	s.awaitStatus("/inherits", 503, annsPassword...)
	s.awaitStatus("/claims", 503, "Authorization", admin)
	testenv.AwaitMore(s.t, 10, "requests without the Wasm module", rounds.Load)
}
