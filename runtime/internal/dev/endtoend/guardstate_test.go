package endtoend

import (
	"context"
	"crypto/tls"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	jwt "github.com/golang-jwt/jwt/v5"
	"github.com/oauth2-proxy/mockoidc"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

// keyServer serves a provider's JWKS at every path.
type keyServer struct {
	url     string
	bearer  string
	down    atomic.Bool
	fetches atomic.Int64
}

func newKeyServer(t testing.TB, provider *mockoidc.MockOIDC) *keyServer {
	keys, err := provider.Keypair.JWKS()
	if err != nil {
		t.Fatal(err)
	}
	token, err := provider.Keypair.SignJWT(jwt.MapClaims{"iss": "a", "aud": "shop", "sub": "ann"})
	if err != nil {
		t.Fatal(err)
	}
	k := &keyServer{bearer: "Bearer " + token}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if k.fetches.Add(1); k.down.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		w.Write(keys)
	}))
	t.Cleanup(server.Close)
	k.url = server.URL
	return k
}

// field returns a JWT guard with more settings for its provider.
func (k *keyServer) field(settings string) string {
	return fmt.Sprintf("jwt: {providers: [{issuer: a, remoteJwks: {url: '%s/keys', timeout: 1m}, %s}]}", k.url, settings)
}

// tenantWithPaths returns a Tenant with one namespace, which owns /NAME on each host of a guardedSite.
func tenantWithPaths(namespace string, names ...string) string {
	var paths []string
	for _, kind := range routeKinds {
		for _, name := range names {
			paths = append(paths, fmt.Sprintf("{host: %s.test, prefix: /%s}", strings.ToLower(kind), name))
		}
	}
	return fmt.Sprintf("{apiVersion: chancery.dev/v1alpha1, kind: Tenant, metadata: {name: %[1]s}, "+
		"spec: {owner: %[1]s, namespaces: [%[1]s], backends: [127.0.0.1/32], paths: [%s]}}\n", namespace, strings.Join(paths, ", "))
}

// TestTenantEditsKeepGuardState shares listeners, virtual hosts and route configurations between two tenants.
func TestTenantEditsKeepGuardState(t *testing.T) {
	testenv.Integration(t)
	s, provider, web := guardedSite{t, porttest.Free(t, 2)}, newOIDCProvider(t), newBackend(t, "web", nil)
	keysOfA, keysOfB := newKeyServer(t, provider), newKeyServer(t, provider)
	in := func(namespace string, documents ...string) string {
		return strings.NewReplacer("namespace: app", "namespace: "+namespace, "[{name: edge}]", "[{name: edge, namespace: default}]",
			"resolver: endpoint", "resolver: endpoint, allow_upgrade: [websocket]").Replace(join(documents...))
	}
	const oncePerHour = "localRateLimit: {requests: 1, unit: Hour}"
	ofA := []string{service("web", web), guardSecret(guardKey)}
	for name, field := range map[string]string{"limit": oncePerHour, "each": "localRateLimit: {requests: 1, unit: Hour, perHeader: x-id}",
		"token": keysOfA.field(""), "oidc": oidcField(provider), "socket": "ipDeny: [192.0.2.0/24]"} {
		ofA = append(ofA, routeOfEachKind(name, "web"), policyOnEachKind(name, field))
	}
	g := start(t, map[string]string{"a.yaml": in("a", ofA...), "b.yaml": in("b", service("web", web), guardSecret(guardKey)),
		"platform.yaml": join(patientModule, tenantWithPaths("a", "limit", "each", "token", "oidc", "socket", "more"), tenantWithPaths("b", "other"),
			strings.Replace(inPlatformNamespace(s.listeners()), "protocol: HTTP}]", "protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}]", 1))})

	s.await("/limit", 429)
	s.await("/each", 429, "x-id", "ann")
	s.await("/token", 200, "Authorization", keysOfA.bearer)
	s.await("/oidc", 302)
	g.awaitInlinedKeys()
	keysOfA.down.Store(true)
	fetches, sessions := keysOfA.fetches.Load(), map[string]string{}
	for _, kind := range routeKinds {
		sessions[kind] = s.login(kind, "/oidc", provider)
	}
	var sockets sync.WaitGroup
	ctx, closeSockets := context.WithCancel(t.Context())
	defer sockets.Wait()
	defer closeSockets()
	for kind, port := range map[string]int{"mapping": s.ports[0], "httproute": s.ports[1]} {
		echo := socket(ctx, t, fmt.Sprint("127.0.0.1:", port), kind+".test", "/socket")
		sockets.Go(func() {
			if err := echo(); err != nil {
				t.Errorf("the WebSocket on %s: %v", kind, err)
			}
		})
	}
	listeners := g.listenerChanges()
	expectState := func(edit string) {
		t.Helper()
		for _, kind := range routeKinds {
			got := []int{s.get(kind, "/limit").status, s.get(kind, "/each", "x-id", "ann").status,
				s.get(kind, "/token", "Authorization", keysOfA.bearer).status, s.get(kind, "/oidc", "Cookie", sessions[kind]).status}
			if fmt.Sprint(got) != "[429 429 200 200]" {
				t.Fatalf("after %s, the limits, token and session of tenant a's %s get %v", edit, kind, got)
			}
		}
	}

	g.write("b-routes.yaml", in("b", routeOfEachKind("other", "web")))
	s.await("/other", 200)
	expectState("a new route")
	for _, step := range []struct {
		field  string
		status int
	}{
		{oncePerHour, 429},
		{keysOfB.field(""), 401},
		{"localRateLimit: {requests: 2, unit: Hour, perHeader: x-id}", 429},
		{"jwt: {providers: [{issuer: a, jwks: '{\"keys\": [{\"kty\": \"RSA\"}]}'}]}", 503}, // Envoy rejects the key
		{oidcField(provider), 302},
		{withKey, 401},
		{officeOnly, 403},
	} {
		if step.status == 302 && g.runsOldestEnvoy(t) {
			continue // There, a change of a login drains the filter chain.
		}
		g.write("b-policy.yaml", in("b", policyOnEachKind("other", step.field)))
		s.await("/other", step.status)
		expectState(step.field)
	}
	g.remove("b-policy.yaml")
	g.write("b-routes.yaml", strings.Replace(in("b", routeOfEachKind("other", "web")), "resolver: endpoint",
		"resolver: endpoint, error_response_overrides: [{on_status_code: 404, body: {text_format: gone}}]", 1))
	s.await("/other", 200)
	testenv.Eventually(t, "Envoy has the error response", func() bool {
		_, dump := getLocal(t, g.admin, "/config_dump?resource=dynamic_route_configs")
		return strings.Contains(dump, "custom_response.route")
	})
	expectState("an error response")
	g.remove("b-routes.yaml")
	s.await("/other", 404)
	expectState("a deletion")
	g.write("a-routes.yaml", in("a", routeOfEachKind("more", "web")))
	s.await("/more", 200)
	expectState("a new route of the same tenant")
	if n, m := keysOfA.fetches.Load()-fetches, g.listenerChanges()-listeners; n != 0 || m != 0 {
		t.Errorf("the edits caused %d fetches of tenant a's keys and %d listener changes", n, m)
	}
}

// TestTenantsOfOneSecretKeepGuardState sends tenant a's requests with its own server name and with tenant b's, over TCP and QUIC.
func TestTenantsOfOneSecretKeepGuardState(t *testing.T) {
	testenv.Integration(t)
	port, provider, web := porttest.Free(t, 1)[0], newOIDCProvider(t), newBackend(t, "web", nil)
	keysOfA, keysOfB := newKeyServer(t, provider), newKeyServer(t, provider)
	in := func(namespace string, documents ...string) string {
		return strings.ReplaceAll(join(documents...), "namespace: app", "namespace: "+namespace)
	}
	host := func(name string) string {
		return object("Host", name, "hostname: "+name+".shop.test, tlsSecret: {name: shop, namespace: default}")
	}
	route := func(host, name string) string {
		return object("Mapping", name, fmt.Sprintf("hostname: %s.shop.test, prefix: /%s, service: web, resolver: endpoint, allow_upgrade: [websocket]", host, name))
	}
	guarded := func(host, name, field string) string {
		return join(route(host, name), policyOn(name, "Mapping/"+name, field))
	}
	platform := []string{patientModule, inPlatformNamespace(newTestCA(t).secret("shop", "*.shop.test"))}
	for _, protocol := range []string{"TCP", "UDP"} {
		platform = append(platform, inPlatformNamespace(object("Listener", strings.ToLower(protocol),
			fmt.Sprintf("port: %d, protocolStack: [TLS, HTTP, %s], securityModel: XFP, hostBinding: {namespace: {from: ALL}}", port, protocol))))
	}
	for _, name := range []string{"a", "b"} {
		platform = append(platform, fmt.Sprintf("{apiVersion: chancery.dev/v1alpha1, kind: Tenant, metadata: {name: %[1]s}, spec: {owner: %[1]s, namespaces: [%[1]s], "+
			"backends: [127.0.0.1/32], secrets: [default/shop], hosts: [%[1]s.shop.test, '*.%[1]s.shop.test']}}\n", name))
	}
	const oncePerHour = "localRateLimit: {requests: 1, unit: Hour}"
	g := start(t, map[string]string{"platform.yaml": join(platform...), "b.yaml": in("b", service("web", web)), "a-hosts.yaml": in("a", host("first.a"), host("a")),
		"a.yaml": in("a", service("web", web), route("a", "socket"), guarded("a", "limit", oncePerHour), guarded("a", "token", keysOfA.field("")))},
		"--drain-time", "1s")
	overTCP := func(serverName, host, path string, headers ...string) int {
		config := &tls.Config{ServerName: serverName + ".shop.test", InsecureSkipVerify: true}
		a, _ := sendRequest(t, "GET", fmt.Sprintf("https://127.0.0.1:%d%s", port, path), host+".shop.test", config, headers...)
		return a.status
	}
	overUDP := func(serverName, host, path string) int {
		status, _, _, _ := overQUIC(t, port, serverName+".shop.test", host+".shop.test", path)
		return status
	}
	await := func(host, path string, status int) {
		t.Helper()
		testenv.Eventually(t, fmt.Sprint(host, path, " gets ", status), func() bool { return overTCP(host, host, path) == status && overUDP(host, host, path) == status })
	}
	await("a", "/limit", 429)
	g.awaitInlinedKeys()
	testenv.Eventually(t, "the token is accepted", func() bool {
		return overTCP("a", "a", "/token", "Authorization", keysOfA.bearer) == 200
	})
	keysOfA.down.Store(true)
	conn, err := tls.Dial("tcp", fmt.Sprint("127.0.0.1:", port), &tls.Config{ServerName: "a.shop.test", InsecureSkipVerify: true})
	if err != nil {
		t.Fatal(err)
	}
	ctx, closeSocket := context.WithCancel(t.Context())
	echo, closed := socketOn(ctx, t, conn, "a.shop.test", "/socket"), make(chan error, 1)
	go func() { closed <- echo() }()
	expectState := func(edit string, serverNames ...string) {
		t.Helper()
		for _, name := range serverNames {
			got := fmt.Sprint(overTCP(name, "a", "/limit"), overUDP(name, "a", "/limit"), overTCP(name, "a", "/token", "Authorization", keysOfA.bearer))
			if got != "429 429 200" {
				t.Fatalf("after %s, tenant a's limits and token get %s on connections for %s", edit, got, name)
			}
		}
	}

	g.write("a-hosts.yaml", in("a", host("a")))
	testenv.Eventually(t, "the first name is removed", func() bool { return overTCP("first.a", "a", "/socket") == 0 })
	expectState("the removal of a name", "a")
	hosts := []string{host("b"), route("b", "other")}
	for i := range 40 {
		hosts = append(hosts, host(fmt.Sprintf("n%d.b", i)))
	}
	g.write("b-hosts.yaml", in("b", hosts...))
	await("b", "/other", 200)
	expectState("new names", "a", "b")
	for _, step := range []struct {
		field  string
		status int
	}{{oncePerHour, 429}, {keysOfB.field(""), 401}, {"localRateLimit: {requests: 2, unit: Hour}", 429}} {
		g.write("b-policy.yaml", in("b", policyOn("other", "Mapping/other", step.field)))
		await("b", "/other", step.status)
		expectState(step.field, "a", "b")
	}
	g.write("b-routes.yaml", in("b", route("b", "more")))
	await("b", "/more", 200)
	expectState("a new route", "a", "n7.b")
	g.remove("b-hosts.yaml")
	testenv.Eventually(t, "the names are removed and the drain time has passed", func() bool {
		return overTCP("b", "a", "/socket") == 0 && g.stat("listener_manager.total_filter_chains_draining") == 0
	})
	expectState("the removal of the other names", "a")
	if closeSocket(); <-closed != nil {
		t.Error("the WebSocket was closed")
	}
}

// TestGuardEditsKeepEveryOutcome edits a policy so that one request is valid under every version, and another under none.
func TestGuardEditsKeepEveryOutcome(t *testing.T) {
	testenv.Integration(t)
	s, provider := guardedSite{t, porttest.Free(t, 2)}, newOIDCProvider(t)
	keys := newKeyServer(t, provider)
	jwks, err := provider.Keypair.JWKS()
	if err != nil {
		t.Fatal(err)
	}
	// Each version passes the user in a header of its own, which shows that Envoy has it.
	token := func(header string) string {
		return fmt.Sprintf("jwt: {providers: [{issuer: a, jwks: '%s', claimsToHeaders: [{claim: sub, header: %s}]}]}", jwks, header)
	}
	remote := func(header string) string {
		return keys.field("claimsToHeaders: [{claim: sub, header: " + header + "}]")
	}
	key := func(header string) string { return strings.Replace(withKey, "x-user", header, 1) }
	g := start(t, map[string]string{"policy.yaml": policyOnEachKind("admin", token("x-first")), "base.yaml": join(s.listeners(), patientModule,
		guardSecret(guardKey), service("web", newBackend(t, "web", nil)), routeOfEachKind("admin", "web"))})
	valid := []string{"Authorization", keys.bearer, "x-api-key", guardKey}
	s.await("/admin", 200, valid...)
	listeners := g.listenerChanges()
	defer s.traffic("/admin", func(status int) bool { return status == 200 }, valid...)()
	defer s.traffic("/admin", func(status int) bool { return status == 401 })()
	for i, guard := range []func(string) string{token, remote, remote, key, key, token, key, remote, token} {
		header := fmt.Sprint("X-Version-", i)
		g.write("policy.yaml", strings.Replace(policyOnEachKind("admin", guard(header)), "name: admin", fmt.Sprint("name: policy-", i/2), 1))
		for _, kind := range routeKinds {
			testenv.Eventually(t, kind+" sets "+header, func() bool { return s.get(kind, "/admin", valid...).echo.Header.Get(header) != "" })
		}
	}
	if n := g.listenerChanges() - listeners; n != 0 {
		t.Errorf("%d listener changes", n)
	}
}

// traffic sends requests to each kind of route until the returned function is called, and fails the test on an unexpected status.
func (s guardedSite) traffic(path string, expected func(status int) bool, headers ...string) (stop func()) {
	ctx, cancel := context.WithCancel(s.t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		pace := time.Tick(time.Millisecond)
		for i := 0; i < 5000 && ctx.Err() == nil; i++ {
			<-pace
			kind := routeKinds[i%len(routeKinds)]
			if a := s.get(kind, path, headers...); !expected(a.status) {
				s.t.Errorf("%s %s got %d during an edit", kind, path, a.status)
				return
			}
		}
	})
	return func() { cancel(); running.Wait() }
}

func (g *gateway) listenerChanges() int {
	return g.stat("listener_manager.listener_modified") + g.stat("listener_manager.listener_added") + g.stat("listener_manager.listener_in_place_updated")
}

func (g *gateway) runsOldestEnvoy(t *testing.T) bool {
	return strings.HasPrefix(overview(t, g).Nodes[0].Version, "1.36.")
}

// TestGuardsOnOldestEnvoy repeats the guard tests on the oldest supported Envoy.
func TestGuardsOnOldestEnvoy(t *testing.T) {
	testenv.Integration(t)
	t.Setenv("CHANCERY_ENVOY", testenv.OldestEnvoy(t))
	t.Run("features", TestRoutePolicyFeaturesOnEnvoy)
	t.Run("skipped guard", TestSkippedGuardStillRemovesIdentityHeaders)
	t.Run("ExternalAuth filter", TestGRPCExternalAuthFilterOnEnvoy)
	t.Run("external auth", TestExternalAuthCall)
	t.Run("passwords", TestSaltedPasswords)
	t.Run("outcomes", TestGuardEditsKeepEveryOutcome)
	t.Run("counter", TestLongLimitsAreCountedOutsideEnvoy)
	t.Run("state", TestTenantEditsKeepGuardState)
	t.Run("state on one Secret", TestTenantsOfOneSecretKeepGuardState)
	t.Run("moved hosts", TestConnectionsFollowTheirHost)
}
