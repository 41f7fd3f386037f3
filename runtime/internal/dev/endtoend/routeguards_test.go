package endtoend

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	authv3 "github.com/envoyproxy/go-control-plane/envoy/service/auth/v3"
	ratelimitv3 "github.com/envoyproxy/go-control-plane/envoy/service/ratelimit/v3"
	jwt "github.com/golang-jwt/jwt/v5"
	"github.com/oauth2-proxy/mockoidc"
	statuspb "google.golang.org/genproto/googleapis/rpc/status"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

const (
	guardKey  = "k3y-of-the-ci-client"
	guardHash = "W6ph5Mm5Pz8GgiULbPgzG37mj9g=" // of "password"
	withKey   = "apiKey: {secretRef: {name: credentials}, clientHeader: x-user}"
)

var routeKinds = []string{"Mapping", "Ingress", "HTTPRoute"}

func guardSecret(key string) string {
	return fmt.Sprintf("{apiVersion: v1, kind: Secret, metadata: {name: credentials, namespace: app}, stringData: "+
		"{api-keys: 'ci:%s', htpasswd: 'ann:{SHA}%s', client-secret: oidc-s3cret}}\n", key, guardHash)
}

// guardedSite serves the path /NAME on one host for each route kind.
type guardedSite struct {
	t     *testing.T
	ports []int
}

func (s guardedSite) listeners() string {
	return join(clearTextListener(s.ports[0]),
		"{apiVersion: networking.k8s.io/v1, kind: IngressClass, metadata: {name: ambassador}, spec: {controller: chancery.dev/ingress-controller}}\n",
		"{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: chancery}, spec: {controllerName: chancery.dev/gateway-controller}}\n",
		v1Object("Gateway", "edge", fmt.Sprintf("gatewayClassName: chancery, listeners: [{name: http, port: %d, protocol: HTTP}]", s.ports[1])))
}

func routeOfEachKind(name, service string) string {
	return join(
		object("Mapping", name, fmt.Sprintf(`hostname: mapping.test, prefix: /%s, rewrite: "", service: %s, resolver: endpoint`, name, service)),
		ingress(name, "rules: [{host: ingress.test, http: {paths: ["+toService("/"+name, "Prefix", service, "number: 80")+"]}}]"),
		v1Object("HTTPRoute", name, fmt.Sprintf("parentRefs: [{name: edge}], rules: [{matches: [{path: {value: /%s}}], backendRefs: [{name: %s, port: 80}]}]", name, service)))
}

func policyOnEachKind(name string, fields ...string) string {
	return policyOn(name, fmt.Sprintf("Mapping/%[1]s Ingress/%[1]s HTTPRoute/%[1]s", name), fields...)
}

func (s guardedSite) address(kind, path string) (url, host string) {
	port := s.ports[0]
	if kind == "HTTPRoute" {
		port = s.ports[1]
	}
	return fmt.Sprintf("http://127.0.0.1:%d%s", port, path), strings.ToLower(kind) + ".test"
}

// get returns status 0 if the request fails.
func (s guardedSite) get(kind, path string, headers ...string) answer {
	url, host := s.address(kind, path)
	a, _ := sendRequest(s.t, "GET", url, host, nil, headers...)
	return a
}

func (s guardedSite) await(path string, status int, headers ...string) {
	s.t.Helper()
	for _, kind := range routeKinds {
		testenv.Eventually(s.t, fmt.Sprint(kind, " ", path, " gets ", status), func() bool { return s.get(kind, path, headers...).status == status })
	}
}

var patientModule = inPlatformNamespace(object("Module", "ambassador", "config: {cluster_request_timeout_ms: 60000, resolver: endpoint}"))

type tokenChecker struct {
	authv3.UnimplementedAuthorizationServer
}

func (tokenChecker) Check(_ context.Context, r *authv3.CheckRequest) (*authv3.CheckResponse, error) {
	if r.GetAttributes().GetRequest().GetHttp().GetHeaders()["x-token"] != "good" {
		return &authv3.CheckResponse{Status: &statuspb.Status{Code: int32(codes.PermissionDenied)}}, nil
	}
	return &authv3.CheckResponse{}, nil
}

func newOIDCProvider(t testing.TB, middleware ...func(http.Handler) http.Handler) *mockoidc.MockOIDC {
	provider, err := mockoidc.NewServer(nil)
	if err != nil {
		t.Fatal(err)
	}
	provider.ClientID, provider.ClientSecret = "shop", "oidc-s3cret"
	for _, m := range middleware {
		if err := provider.AddMiddleware(m); err != nil {
			t.Fatal(err)
		}
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err == nil {
		err = provider.Start(l, nil)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { provider.Server.Close() })
	return provider
}

func oidcField(p *mockoidc.MockOIDC) string {
	return fmt.Sprintf("oidc: {authorizationUrl: %q, token: {url: %q, timeout: 1m}, clientId: shop, clientSecretRef: {name: credentials}, forwardAccessToken: true}",
		p.AuthorizationEndpoint(), p.TokenEndpoint())
}

func cookiesOf(a answer) string {
	var list []string
	for _, c := range (&http.Response{Header: a.header}).Cookies() {
		if c.MaxAge >= 0 {
			list = append(list, c.Name+"="+c.Value)
		}
	}
	return strings.Join(list, "; ")
}

// login follows the authorization code flow and checks the session. It returns the session's cookies.
func (s guardedSite) login(kind, path string, provider *mockoidc.MockOIDC) string {
	s.t.Helper()
	first := s.get(kind, path)
	if first.status != 302 || !strings.HasPrefix(first.header.Get("Location"), provider.AuthorizationEndpoint()) {
		s.t.Fatalf("%s without a session: %+v", kind, first)
	}
	granted, err := sendRequest(s.t, "GET", first.header.Get("Location"), "", nil)
	if err != nil {
		s.t.Fatal(err)
	}
	_, callback, _ := strings.Cut(granted.header.Get("Location"), ".test")
	if a := s.get(kind, callback); a.status != 401 {
		s.t.Errorf("%s: the callback from another browser gets %d", kind, a.status)
	}
	session := cookiesOf(s.get(kind, callback, "Cookie", cookiesOf(first)))
	a := s.get(kind, path, "Cookie", session)
	if _, err := provider.Keypair.VerifyJWT(strings.TrimPrefix(a.echo.Header.Get("Authorization"), "Bearer "), provider.Now); err != nil {
		s.t.Errorf("%s with session %.60q: status %d, access token: %v", kind, session, a.status, err)
	}
	if a := s.get(kind, path, "Cookie", strings.ReplaceAll(session, "=", "=1")); a.status != 302 {
		s.t.Errorf("%s: an altered session gets %d", kind, a.status)
	}
	return session
}

func TestRoutePolicyFeaturesOnEnvoy(t *testing.T) {
	provider, auth := newOIDCProvider(t), newGuard(t)
	jwks, err := provider.Keypair.JWKS()
	if err != nil {
		t.Fatal(err)
	}
	token := func(group string) string {
		text, err := provider.Keypair.SignJWT(jwt.MapClaims{"iss": "a", "sub": "ann", "groups": []string{group}})
		if err != nil {
			t.Fatal(err)
		}
		return "Bearer " + text
	}
	var keysAvailable atomic.Bool
	// This server fails as a JWKS server and as a backend, and never answers a request with x-hang.
	broken := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/keys" && keysAvailable.Load() {
			w.Write(jwks)
		} else if r.Header.Get("x-hang") != "" {
			<-r.Context().Done()
		} else {
			w.WriteHeader(500)
		}
	}))
	t.Cleanup(broken.Close)
	private := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.Write(jwks) }))
	t.Cleanup(private.Close)
	rpc := grpcServer(t, func(s *grpc.Server) {
		authv3.RegisterAuthorizationServer(s, tokenChecker{})
		ratelimitv3.RegisterRateLimitServiceServer(s, &grpcServices{})
	})

	// Every request of a guard with an identity header also claims to be root.
	type exchange struct {
		header, value string
		status        int
		user          string
	}
	const jwtField = "jwt: {providers: [{issuer: a, %s, requiredClaims: [{name: groups, values: [admin]}], claimsToHeaders: [{claim: sub, header: x-user}]}]}"
	remote := func(url string) string { return fmt.Sprintf(jwtField, "remoteJwks: {timeout: 1m, url: '"+url+"'}") }
	tokens := []exchange{{"Authorization", token("admin"), 200, "ann"}, {"Authorization", token("guest"), 403, ""}, {"Authorization", token("admin") + "A", 401, ""}, {status: 401}}
	basic := func(text string) string { return "Basic " + base64.StdEncoding.EncodeToString([]byte(text)) }
	tests := []struct {
		name, service, field string
		exchanges            []exchange
	}{
		{"inline", "web", fmt.Sprintf(jwtField, "jwks: '"+string(jwks)+"'"), tokens},
		{"remote", "web", remote(provider.JWKSEndpoint()), tokens},
		{"private-ca", "web", fmt.Sprintf(jwtField, "remoteJwks: {timeout: 1m, url: '"+private.URL+"', caSecretRef: {name: ca}}"), tokens},
		{"unreachable", "web", remote(broken.URL + "/keys"), []exchange{{"Authorization", token("admin"), 401, ""}}},
		{"key", "web", withKey, []exchange{{"x-api-key", guardKey, 200, "ci"}, {"x-api-key", "wrong", 401, ""}}},
		{"basic", "web", "basicAuth: {secretRef: {name: credentials}, userHeader: x-user}",
			[]exchange{{"Authorization", basic("ann:password"), 200, "ann"}, {"Authorization", basic("ann:wrong"), 401, ""}}},
		{"http", "web", fmt.Sprintf("externalAuth: {http: {url: 'http://127.0.0.1:%d', timeout: 1m}, requestHeaders: [x-token], responseHeaders: [x-user]}", auth.port),
			[]exchange{{"x-token", "good", 200, "alice"}, {status: 401}}},
		{"grpc", "web", fmt.Sprintf("externalAuth: {grpc: {url: 'http://127.0.0.1:%d', timeout: 1m}, responseHeaders: [x-user]}", rpc),
			[]exchange{{"x-token", "good", 200, ""}, {status: 403}}},
		{"allowed", "web", "ipAllow: [127.0.0.0/8]\n  ipDeny: [192.0.2.0/24]", []exchange{{status: 200}}},
		{"unlisted", "web", officeOnly, []exchange{{"x-forwarded-for", "192.0.2.1", 403, ""}}},
		{"denied", "web", "ipDeny: [127.0.0.1]", []exchange{{status: 403}}},
		{"limit", "web", "localRateLimit: {requests: 1, unit: Hour}", []exchange{{status: 200}, {status: 429}}},
		{"per-address", "web", "localRateLimit: {requests: 1, unit: Hour, perClientAddress: true}", []exchange{{status: 200}, {"x-forwarded-for", "192.0.2.1", 429, ""}}},
		{"per-header", "web", "localRateLimit: {requests: 1, unit: Hour, perHeader: x-id}", []exchange{{"x-id", "a", 200, ""}, {"x-id", "a", 429, ""}, {"x-id", "b", 200, ""}}},
		{"per-target", "web", "localRateLimit: {requests: 1, unit: Hour, perTarget: true}", []exchange{{status: 200}, {status: 429}}},
		{"global", "web", "globalRateLimit: {descriptors: [{entries: [{key: generic_key, value: edge}, {key: tenant, header: x-id}]}]}",
			[]exchange{{"x-id", "modest", 200, ""}, {"x-id", "greedy", 429, ""}}},
		{"no-secret", "web", "apiKey: {secretRef: {name: absent}}", []exchange{{status: 503}}},
		{"rejected", "web", "jwt: {providers: [{jwksSecretRef: {name: bad}}]}", []exchange{{status: 503}}},
		{"timeout", "broken", "timeouts: {request: 20ms}", []exchange{{"x-hang", "yes", 504, ""}}},
		{"retry", "mixed", "retry: {attempts: 3, codes: [500]}", []exchange{{status: 200}, {status: 200}, {status: 200}}},
		{"ignored", "web", "circuitBreaker: {maxPendingRequests: 0}", []exchange{{status: 200}}},
		{"health", "mixed", "healthCheck: {http: {path: /}, timeout: 1m}", nil},
		{"outlier", "mixed", "outlierDetection: {consecutive5xx: 1, maxEjectionPercent: 50, baseEjectionTime: 4m}", nil},
		{"hash", "pair", "loadBalancer: {type: RingHash, header: x-id}", nil},
		{"cookie", "pair", "sessionPersistence: {cookie: session}", nil},
		{"header", "pair", "sessionPersistence: {header: x-session}", nil},
		{"oidc", "web", oidcField(provider), nil},
		{"oidc-keys", "web", strings.Replace(oidcField(provider), "clientId:", "idToken: {remoteJwks: {url: '"+broken.URL+"/keys'}}, clientId:", 1), nil},
	}

	web, failing := newBackend(t, "web", nil), &backend{port: broken.Listener.Addr().(*net.TCPAddr).Port}
	s := guardedSite{t, porttest.Free(t, 2)}
	documents := []string{s.listeners(), patientModule, guardSecret(guardKey),
		service("web", web), service("broken", failing), serviceOf("mixed", web, failing), serviceOf("pair", web, newBackend(t, "other", nil)),
		`{apiVersion: v1, kind: Secret, metadata: {name: bad, namespace: app}, stringData: {jwks: '{"keys": [{"kty": "RSA", "n": "` + guardKey + `"}]}'}}` + "\n",
		fmt.Sprintf("{apiVersion: v1, kind: Secret, metadata: {name: ca, namespace: app}, stringData: {ca.crt: %q}}\n",
			pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: private.Certificate().Raw})),
		inPlatformNamespace(object("RateLimitService", "limits", fmt.Sprintf("service: '127.0.0.1:%d', protocol_version: v3, timeout_ms: 60000", rpc)))}
	for _, c := range tests {
		documents = append(documents, routeOfEachKind(c.name, c.service), policyOnEachKind(c.name, c.field))
	}
	namesPolicy := strings.NewReplacer("namespace: app}", "namespace: app, annotations: {chancery.dev/route-policies: named}}")
	documents = append(documents, namesPolicy.Replace(join(routeOfEachKind("named-1", "web"), routeOfEachKind("named-2", "web"))),
		"{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: named, namespace: app}, spec: {localRateLimit: {requests: 1, unit: Hour, perTarget: true}}}\n")
	g := start(t, map[string]string{"all.yaml": join(documents...)}, "--envoy-concurrency", "1")
	s.await("/allowed", 200)
	s.await("/oidc", 302)
	s.await("/named-1", 429)

	for _, kind := range routeKinds {
		for _, c := range tests {
			for i, x := range c.exchanges {
				headers := []string{cmp.Or(x.header, "x-none"), x.value}
				if strings.Contains(c.field, "x-user") {
					headers = append(headers, "x-user", "root")
				}
				if a := s.get(kind, "/"+c.name, headers...); a.status != x.status || strings.Join(a.echo.Header["X-User"], ",") != x.user {
					t.Errorf("%s %s, request %d: status %d as %q, want %d as %q", kind, c.name, i, a.status, a.echo.Header["X-User"], x.status, x.user)
				}
			}
		}
		if got := s.get(kind, "/named-2").status; got != 429 {
			t.Errorf("%s: the routes that name a policy with perTarget do not share a bucket: %d", kind, got)
		}
		s.login(kind, "/oidc/page", provider)

		// Round robin alternates between the two endpoints.
		sticks := func(backend, path string, headers ...string) bool {
			for range 4 {
				if a := s.get(kind, path, headers...); a.status != 200 || a.echo.Backend != backend {
					return false
				}
			}
			return true
		}
		for _, path := range []string{"/hash", "/cookie", "/header"} {
			a := s.get(kind, path, "x-id", "a")
			if !sticks(a.echo.Backend, path, "x-id", "a", "Cookie", cookiesOf(a), "x-session", a.header.Get("x-session")) {
				t.Errorf("%s %s: the session leaves its endpoint", kind, path)
			}
		}
		if sticks("web", "/cookie") {
			t.Errorf("%s: requests without a session are not balanced", kind)
		}
		testenv.Eventually(t, kind+" avoids the failing endpoint", func() bool { return sticks("web", "/health") && sticks("web", "/outlier") })
	}

	for _, policy := range []string{"RoutePolicy/unreachable", "RoutePolicy/oidc-keys"} {
		testenv.Eventually(t, "the JWKS diagnostic on "+policy, func() bool { return g.diagnosticMessage("CH-RUN-020", policy) != "" })
	}
	if g.diagnosticMessage("CH-RUN-020", "RoutePolicy/remote") != "" || !strings.Contains(g.diagnosticMessage("CH-PROOF-010", "RoutePolicy/rejected"), "withheld") {
		t.Errorf("diagnostics: %+v", overview(t, g).Diagnostics)
	}
	keysAvailable.Store(true)
	s.await("/unreachable", 200, "Authorization", token("admin"))

	// The health port would allow this request with 200, but the fence rejects the connection.
	g.write("fence.yaml", join(service("control", &backend{port: g.health}), v1Object("HTTPRoute", "fence", "parentRefs: [{name: edge}], rules: [{"+toWeb+
		", filters: [{type: ExternalAuth, externalAuth: {protocol: HTTP, backendRef: {name: control, port: 80}, http: {}}}]}]")))
	testenv.Eventually(t, "the fence rejects the call", func() bool { return s.get("HTTPRoute", "/ambassador/v0/check_alive").status == 403 })

	_, page := getLocal(t, g.health, "/ambassador/v0/diag/?json=true")
	_, dump := getLocal(t, g.admin, "/config_dump")
	_, program, diagnostics := runCommand(t, "compile", g.dir, "--emit", "ir", "--envoy", "none")
	for name, text := range map[string]string{"the page": page, "the log": g.log.String(), "Envoy's config dump": dump, "the IR": program + diagnostics} {
		for _, secret := range []string{guardKey, guardHash, provider.ClientSecret} {
			if text == "" || strings.Contains(text, secret) {
				t.Errorf("%s is empty or contains %s", name, secret)
			}
		}
	}
	testenv.Eventually(t, "the JWKS diagnostic ends", func() bool { return g.diagnosticMessage("CH-RUN-020", "RoutePolicy/unreachable") == "" })
}

func TestSkippedGuardStillRemovesIdentityHeaders(t *testing.T) {
	s := guardedSite{t, porttest.Free(t, 2)}
	const insecure = ", requestPolicy: {insecure: {action: Route}}"
	start(t, map[string]string{"all.yaml": join(s.listeners(), patientModule, guardSecret(guardKey), service("web", newBackend(t, "web", nil)),
		object("Host", "m", "hostname: mapping.test"+insecure), object("Host", "i", "hostname: ingress.test"+insecure),
		policyOn("parent", "Host/m Host/i Gateway/edge", withKey, "optionalGuards: [apiKey]"), routeOfEachKind("guarded", "web"),
		routeOfEachKind("public", "web"), policyOnEachKind("public", "skipGuards: [apiKey]"),
		routeOfEachKind("own", "web"), policyOnEachKind("own", "skipGuards: [apiKey]", withKey))}, "--envoy-concurrency", "1")
	s.await("/guarded", 401)
	s.await("/public", 200)
	for _, kind := range routeKinds {
		for path, user := range map[string]string{"/public": "", "/own": "ci"} {
			if a := s.get(kind, path, "x-user", "root", "x-api-key", guardKey); a.status != 200 || strings.Join(a.echo.Header["X-User"], ",") != user {
				t.Errorf("%s %s: status %d as %q, want 200 as %q", kind, path, a.status, a.echo.Header["X-User"], user)
			}
		}
	}
}

func TestGRPCExternalAuthFilterOnEnvoy(t *testing.T) {
	s := guardedSite{t, porttest.Free(t, 2)}
	rpc := grpcServer(t, func(s *grpc.Server) { authv3.RegisterAuthorizationServer(s, tokenChecker{}) })
	route := func(name, settings string) string {
		return v1Object("HTTPRoute", name, "parentRefs: [{name: edge}], rules: [{matches: [{path: {value: /"+name+"}}], "+toWeb+
			", filters: [{type: ExternalAuth, externalAuth: {protocol: GRPC, backendRef: {name: auth, port: 80}, grpc: {"+settings+"}}}]}]")
	}
	start(t, map[string]string{"all.yaml": join(s.listeners(), service("web", newBackend(t, "web", nil)), service("auth", &backend{port: rpc}),
		route("all", ""), route("listed", "allowedHeaders: [X-Token]"), route("unlisted", "allowedHeaders: [x-other]"))})
	for _, path := range []string{"/all", "/listed"} {
		testenv.Eventually(t, path+" accepts the token", func() bool { return s.get("HTTPRoute", path, "x-token", "good").status == 200 })
	}
	for path, token := range map[string]string{"/all": "bad", "/listed": "bad", "/unlisted": "good"} {
		if a := s.get("HTTPRoute", path, "x-token", token); a.status != 403 {
			t.Errorf("%s: status %d, want 403", path, a.status)
		}
	}
}
