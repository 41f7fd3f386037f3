package endtoend

import (
	"context"
	"encoding/base64"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	authv3 "github.com/envoyproxy/go-control-plane/envoy/service/auth/v3"
	jwt "github.com/golang-jwt/jwt/v5"
	statuspb "google.golang.org/genproto/googleapis/rpc/status"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
	"github.com/chancery-gateway/chancery/translators/ir"
)

const (
	skipOffice = "skipAuthenticationFrom: [192.0.2.0/24, '2001:db8::/32']"
	skipVPN    = "skipAuthenticationFrom: [198.51.100.0/24, 192.0.2.9]"
)

// contextChecker allows a request whose x-app header lists the context extension "app".
type contextChecker struct {
	authv3.UnimplementedAuthorizationServer
}

func (contextChecker) Check(_ context.Context, r *authv3.CheckRequest) (*authv3.CheckResponse, error) {
	app := r.GetAttributes().GetContextExtensions()["app"]
	if app == "" || !strings.Contains(r.GetAttributes().GetRequest().GetHttp().GetHeaders()["x-app"], app) {
		return &authv3.CheckResponse{Status: &statuspb.Status{Code: int32(codes.PermissionDenied)}}, nil
	}
	return &authv3.CheckResponse{}, nil
}

// onlyClientSecretBasic makes the mock provider, which reads the form, take the client's credentials only from basic auth.
func onlyClientSecretBasic(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost && r.ParseForm() == nil {
			id, secret, _ := r.BasicAuth()
			r.Form.Set("client_id", id)
			r.Form.Set("client_secret", secret)
		}
		next.ServeHTTP(w, r)
	})
}

func TestOptionalAuthenticationOnEnvoy(t *testing.T) {
	t.Parallel()
	onBothEnvoys(t, func(t *testing.T, args ...string) {
		provider := newOIDCProvider(t, onlyClientSecretBasic)
		jwks, err := provider.Keypair.JWKS()
		if err != nil {
			t.Fatal(err)
		}
		token := func(issuer, role string) string {
			text, err := provider.Keypair.SignJWT(jwt.MapClaims{"iss": issuer, "sub": "ann", "role": role})
			if err != nil {
				t.Fatal(err)
			}
			return text
		}
		rpc := grpcServer(t, func(s *grpc.Server) { authv3.RegisterAuthorizationServer(s, contextChecker{}) })
		withContext := func(app string) string {
			return fmt.Sprintf("externalAuth: {grpc: {url: 'http://127.0.0.1:%d', timeout: 1m}, responseHeaders: [x-user], contextExtensions: {app: %s}}", rpc, app)
		}
		const (
			// These addresses appear only in X-Forwarded-For.
			office, vpn, both, home = "192.0.2.1", "198.51.100.1", "192.0.2.9", "203.0.113.1"

			admins   = "providers: [{issuer: a, jwksSecretRef: {name: more}, requiredClaims: [{name: role, values: [admin]}], claimsToHeaders: [{claim: sub, header: x-user}]}]"
			required = "jwt: {" + admins + "}"
			optional = "jwt: {optional: true, " + admins + "}"
			and      = "\n  "
		)
		second := "jwt: {providers: [{issuer: b, from: [{header: x-second}], remoteJwks: {timeout: 1m, url: '" + provider.JWKSEndpoint() + "'}}]}"
		external := fmt.Sprintf("externalAuth: {http: {url: 'http://127.0.0.1:%d', timeout: 1m}, requestHeaders: [x-token], responseHeaders: [x-user]}", newGuard(t).port)
		login := strings.Replace(oidcField(provider), "clientId:", "clientAuthentication: Basic, clientId:", 1)
		admin, guest := "authorization: Bearer "+token("a", "admin"), "authorization: Bearer "+token("a", "guest")
		secondToken := "x-second: " + token("b", "")
		password := "authorization: Basic " + base64.StdEncoding.EncodeToString([]byte("ann:password"))

		// Every request also claims to be root. want is the status, and the x-user that the backend receives.
		type exchange struct{ client, header, want string }
		routes := []struct {
			name      string
			policies  []string
			exchanges []exchange
		}{
			{"key", []string{withKey + and + skipOffice + and + "ipDeny: [192.0.2.9]"}, []exchange{
				{office, "", "200"}, {"2001:db8::1", "", "200"}, {both, "", "403"}, {home, "", "401"}, {home, "x-api-key: " + guardKey, "200 ci"}}},
			{"basic", []string{"basicAuth: {secretRef: {name: more}, userHeader: x-user}" + and + skipOffice}, []exchange{
				{office, "", "200"}, {home, "", "401"}, {home, password, "200 ann"}}},
			{"external", []string{external + and + skipOffice}, []exchange{{office, "", "200"}, {home, "", "401"}, {home, "x-token: good", "200 alice"}}},
			{"token", []string{required + and + skipOffice}, []exchange{
				{office, "", "200"}, {office, admin + "A", "200"}, {home, "", "401"}, {home, guest, "403"}, {home, admin, "200 ann"}}},
			{"login", []string{login + and + skipOffice}, []exchange{{office, "", "200"}, {home, "", "302"}}},
			{"bearer", []string{login + and + required + and + skipOffice}, []exchange{
				{office, "", "200"}, {home, "", "302"}, {home, guest, "403"}, {home, admin, "200 ann"}}},
			{"same-key", []string{withKey, withKey + and + skipOffice}, []exchange{{office, "", "401"}}},
			{"same-token", []string{required + and + skipOffice, required}, []exchange{{office, "", "401"}, {office, guest, "403"}, {home, admin, "200 ann"}}},
			{"other-policy", []string{withKey, skipOffice}, []exchange{{office, "", "401"}}},
			{"two-lists", []string{required + and + skipOffice, second + and + skipVPN}, []exchange{
				{both, "", "200"}, {office, admin, "401"}, {office, secondToken, "200"}, {vpn, secondToken, "401"}, {vpn, admin, "200 ann"}, {home, admin, "401"}}},
			{"optional", []string{optional}, []exchange{
				{home, "", "200"}, {home, admin, "200 ann"}, {home, guest, "403"}, {home, admin + "A", "401"}, {home, "authorization: Bearer " + token("b", "admin"), "401"}}},
			{"also-required", []string{optional, required}, []exchange{{home, "", "401"}, {home, admin, "200 ann"}}},
			{"other-required", []string{optional, second}, []exchange{{home, admin, "401"}, {home, secondToken, "200"}}},
			{"context", []string{withContext("shop") + and + skipOffice, withContext("cart")}, []exchange{
				{home, "x-app: shop cart", "200"}, {home, "x-app: shop", "403"}, {home, "x-app: cart", "403"}, {office, "x-app: cart", "200"}, {office, "", "403"}}},
		}

		s := guardedSite{t, porttest.Free(t, 2)}
		documents := []string{s.listeners(), guardSecret(guardKey), service("web", newBackend(t, "web", nil)),
			strings.Replace(patientModule, "config: {", "config: {trusted_proxies: [127.0.0.1/32], ", 1),
			fmt.Sprintf("{apiVersion: v1, kind: Secret, metadata: {name: more, namespace: app}, stringData: {jwks: %q, htpasswd: %q}}\n",
				jwks, "ann:{SHA}"+guardHash+"\nbob:"+apr1First)}
		for _, r := range routes {
			documents = append(documents, routeOfEachKind(r.name, "web"))
			for i, fields := range r.policies {
				documents = append(documents, policyOn(fmt.Sprint(r.name, i), fmt.Sprintf("Mapping/%[1]s Ingress/%[1]s HTTPRoute/%[1]s", r.name), fields))
			}
		}
		g := start(t, map[string]string{"all.yaml": join(documents...)}, args...)
		s.await("/login", 302)
		s.await("/other-required", 200, strings.SplitN(secondToken, ": ", 2)...)
		isOldest := len(args) > 0
		if isOldest {
			testenv.Eventually(t, "the diagnostic", func() bool { return strings.Contains(g.log.String(), "contextExtensions") })
		}
		for _, kind := range routeKinds {
			for _, r := range routes {
				for _, x := range r.exchanges {
					if isOldest && r.name == "context" {
						x.want = "503"
					}
					headers := append([]string{"x-user", "root", "x-forwarded-for", x.client}, strings.SplitN(x.header, ": ", 2)...)
					a := s.get(kind, "/"+r.name, headers...)
					if got := strings.TrimSpace(fmt.Sprint(a.status, " ", strings.Join(a.echo.Header["X-User"], ","))); got != x.want {
						t.Errorf("%s /%s from %s with %.30q: got %s, want %s", kind, r.name, x.client, x.header, got, x.want)
					}
				}
			}
			session := s.login(kind, "/login", provider)
			a := s.get(kind, "/login", "x-forwarded-for", office, "Cookie", session)
			if a.status != 200 || strings.Contains(a.echo.Header.Get("Cookie"), "IdToken") || a.echo.Header.Get("x-chancery-skip") != "" {
				t.Errorf("%s: a client that skips the login gets %d, and the backend receives %v", kind, a.status, a.echo.Header)
			}
		}
		checkSkipHeaderIsNotTrusted(t, g, s)
		if strings.Contains(g.log.String(), "unsupported action") {
			t.Error("Envoy logs an error for the clients that skip a guard")
		}
	})
}

// checkSkipHeaderIsNotTrusted sends the header with which Envoy marks the listed clients from another address.
func checkSkipHeaderIsNotTrusted(t *testing.T, g *gateway, s guardedSite) {
	mark := regexp.MustCompile(`in(-[0-9a-f]{24}){2}`).Find(dumpedResources(t, g, "dynamic_route_configs"))
	if mark == nil {
		t.Fatal("no rule names both lists")
	}
	if got := s.get("Mapping", "/login", "x-chancery-skip", string(mark)).status; got != 302 {
		t.Errorf("a client with its own mark gets %d", got)
	}
}

func TestBrokenRoutePolicyExemptsNoFormerClient(t *testing.T) {
	t.Parallel()
	const (
		token    = "jwt: {providers: [{issuer: a, remoteJwks: {url: 'http://auth'}}]}"
		broken   = "timeouts: {request: soon}"
		previous = "p.jwt 5000ms"
	)
	with := func(fields ...string) string { return policyOn("p", allAdmins, fields...) }
	checkBrokenEdits(t, with(token, skipOffice, "timeouts: {request: 5s}"), previous, []brokenEdit{
		{with(token, skipOffice, broken), "CH-ATTACH-001 spec.timeouts.request", previous, "p.jwt"},
		{with(token, "skipAuthenticationFrom: [192.0.2.1]", broken), "CH-ATTACH-001 spec.timeouts.request", "p.jwt", "p.jwt"},
		{with(token, "skipAuthenticationFrom: [office]"), "CH-ATTACH-001 spec.skipAuthenticationFrom[0]", "p.jwt", "p.jwt"},
		{with(token, "note: x"), "CH-API-005 spec.note", "503", "503"},
		{with(token, skipOffice, "mtls: {}"), "CH-API-005 spec.mtls", previous, "503"},
		{with(token, skipOffice, "backend: {tls: {insecureSkipVerfy: true}}"), "CH-API-005 spec.backend.tls.insecureSkipVerfy", "p.jwt", "p.jwt"},
		{with(token, skipOffice, "backend: {tcpKeepalive: {probes: 128}}"), "CH-ATTACH-001 spec.backend.tcpKeepalive.probes", previous, "p.jwt"},
	})
	optional := strings.Replace(token, "{", "{optional: true, ", 1)
	checkBrokenEdits(t, with(optional, "timeouts: {request: 5s}"), previous, []brokenEdit{
		{with(optional, broken), "CH-ATTACH-001 spec.timeouts.request", previous, "p.jwt"},
		{with(token, broken), "CH-ATTACH-001 spec.timeouts.request", "p.jwt", "p.jwt"},
	})
}

func TestRegoAndExplainSeeOptionalLoginsAndBackendSettings(t *testing.T) {
	t.Parallel()
	const rule = `{apiVersion: chancery.dev/v1alpha1, kind: Policy, metadata: {name: show, namespace: default}, spec: {rego: 'package chancery.route.show

  warn contains sprintf("%s %v %v %v %v %v %v %v %v %v %v", [input.origin.kind, input.route.auth.required, count(input.route.auth.methods),
    count(input.route.guards), input.route.auth.optional[0].skip_from[0], b.tls, b.tls_verified, b.http_version, b.proxy_protocol, b.health_check,
    input.route.compression[0]]) if some b in input.route.backends'}}
`
	file := manifests{"all": join(guardedSite{ports: []int{8080, 8081}}.listeners(), rule, guardSecret(guardKey),
		service("web", &backend{port: 1}), routeOfEachKind("admin", "web"),
		policyOnEachKind("admin", withKey, skipOffice, "healthCheck: {tcp: {}}", "compression: {algorithms: [Zstd]}",
			"backend: {httpVersion: Negotiated, proxyProtocol: V2, tls: {insecureSkipVerify: true}}"))}.file(t)
	_, stdout, stderr := runCommand(t, "check", file, "--envoy", "none", "--format", "json")
	for _, kind := range routeKinds {
		if want := kind + " false 0 0 192.0.2.0/24 true false negotiated 2 tcp zstd"; !strings.Contains(stdout, want) {
			t.Fatalf("no warning %q in:\n%s%s", want, stdout, stderr)
		}
	}
	_, stdout, _ = runCommand(t, "explain", file, "--envoy", "none", "--", "GET", "http://a.test:8081/admin")
	for _, want := range []string{"except for clients in 192.0.2.0/24", "zstd", "PROXY protocol v2, negotiated HTTP version, TLS without verification, tcp health check"} {
		if !strings.Contains(stdout, want) {
			t.Errorf("explain lacks %q:\n%s", want, stdout)
		}
	}
}

func TestIneffectiveExemptionsAndBackendSettingsAreReported(t *testing.T) {
	t.Parallel()
	var manyLists, manyKeys []string
	for i := range 4 {
		name := fmt.Sprint("p", i)
		manyLists = append(manyLists, policyOn(name, allAdmins, "externalAuth: {http: {url: 'http://auth'}}", fmt.Sprintf("skipAuthenticationFrom: [192.0.2.%d]", i)))
		manyKeys = append(manyKeys, policyOn(name, allAdmins, "apiKey: {secretRef: {name: credentials}, from: [{query: "+name+"}]}", skipOffice))
	}
	with := func(fields ...string) string { return policyOn("p", allAdmins, fields...) }
	base := threeAPIs(t).with("credentials", guardSecret(guardKey))
	for _, c := range []struct{ documents, want string }{
		{join(manyLists...), "CH-ENVOY-030 spec.externalAuth"},
		{join(manyKeys...), "CH-ENVOY-030 spec.apiKey"},
		{with(skipOffice, officeOnly), "CH-ATTACH-060 spec.skipAuthenticationFrom"},
		{with("externalAuth: {http: {url: 'http://auth'}, contextExtensions: {a: b}}"), "CH-ATTACH-001 spec.externalAuth.contextExtensions"},
		{with("backend: {httpVersion: Negotiated}"), "CH-ATTACH-050"},
		{with("backend: {slowStart: 1m}", "loadBalancer: {type: Maglev, header: x-id}"), "CH-ATTACH-050"},
	} {
		plane := newControlPlane(t, "", nil)
		plane.serve(base.with("policies", c.documents).load(t))
		plane.expectDiagnostic(c.want)
	}
}

func TestTenantsBackendTLSOutlastsOtherErrors(t *testing.T) {
	t.Parallel()
	verifies := func(c *ir.Cluster) bool { return c.TLS != nil && slices.Equal(c.TLS.VerifySAN, []string{"web.t"}) }
	for fields, errors := range map[string]int{
		"tls: {}": 0, "tls: {}, connectTimeout: 5": 1, "tls: {insecureSkipVerfy: true}": 1, "tls: {serverName: 'a b'}": 1,
	} {
		plane := newControlPlane(t, "", nil)
		p := plane.serve(threeAPIs(t).with("tenant", join(tenantRoute, tenantPolicy("p", "backend: {"+fields+"}"))).load(t))
		if plane.result.Errors() != errors || !slices.ContainsFunc(p.Clusters, verifies) {
			t.Errorf("%s: want %d errors and a cluster that verifies web.t: %v", fields, errors, plane.result.Diagnostics)
		}
	}
}

// waitingChecker allows every request. It holds those with an x-hold header until release is closed.
type waitingChecker struct {
	authv3.UnimplementedAuthorizationServer
	held    atomic.Bool
	release <-chan struct{}
}

func (c *waitingChecker) Check(_ context.Context, r *authv3.CheckRequest) (*authv3.CheckResponse, error) {
	if r.GetAttributes().GetRequest().GetHttp().GetHeaders()["x-hold"] != "" {
		c.held.Store(true)
		<-c.release
	}
	return &authv3.CheckResponse{}, nil
}

func TestHeldRequestKeepsItsExemptionDuringAnEdit(t *testing.T) {
	t.Parallel()
	onBothEnvoys(t, func(t *testing.T, args ...string) {
		edited, release := context.WithCancel(t.Context())
		defer release()
		checker := &waitingChecker{release: edited.Done()}
		port := grpcServer(t, func(s *grpc.Server) { authv3.RegisterAuthorizationServer(s, checker) })
		extensions := "{list: CLIENTS}"
		if isOldest := len(args) > 0; isOldest {
			extensions = "{}"
		}
		s := guardedSite{t, porttest.Free(t, 2)}
		site := join(s.listeners(), patientModule, service("web", newBackend(t, "web", nil)), routeOfEachKind("admin", "web"),
			policyOn("first", "Gateway/edge", fmt.Sprintf("externalAuth: {grpc: {url: 'http://127.0.0.1:%d', timeout: 1m}, contextExtensions: %s}", port, extensions)),
			policyOnEachKind("admin", fmt.Sprintf("externalAuth: {http: {url: 'http://127.0.0.1:%d', timeout: 1m}}", newGuard(t).port), "skipAuthenticationFrom: [CLIENTS]"))
		g := start(t, map[string]string{"all.yaml": strings.ReplaceAll(site, "CLIENTS", "127.0.0.1")}, args...)
		s.await("/admin", 200)
		status := make(chan int, 1)
		go func() { status <- s.get("HTTPRoute", "/admin", "x-hold", "yes").status }()
		testenv.Eventually(t, "the request waits", checker.held.Load)
		g.write("all.yaml", strings.ReplaceAll(site, "CLIENTS", "192.0.2.1"))
		s.await("/admin", 401)
		release()
		if got := <-status; got != 200 {
			t.Errorf("the held request gets %d", got)
		}
	})
}
