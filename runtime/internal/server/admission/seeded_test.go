package admission

import (
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/access"
	"github.com/chancery-gateway/chancery/runtime/internal/modules"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/wasm/wasmtest"
)

// versionsOf returns an object of the namespace shop with each of the choices in its spec.
func versionsOf(apiVersion, kind, name, spec string, choices ...string) (versions []string) {
	for _, choice := range choices {
		versions = append(versions, fmt.Sprintf("{apiVersion: %s, kind: %s, metadata: {name: %s, namespace: shop}, spec: {%s}}",
			apiVersion, kind, name, fmt.Sprintf(spec, choice)))
	}
	return versions
}

// teamObjects returns the versions of one object of each kind that a team can write. The first versions comply with the library.
func teamObjects() (all [][]string) {
	add := func(apiVersion, kind, name, spec string, choices ...string) {
		all = append(all, versionsOf(apiVersion, kind, name, spec, choices...))
	}
	for _, api := range routeAPIs {
		name := strings.ToLower(api.kind)
		route := api.route("name: r, namespace: shop", "/"+name+"/")
		all = append(all, []string{route, strings.Replace(route, "shop.test", `"*.shop.test"`, 1), api.route("name: r, namespace: shop", "/new"+name+"/")})
		var policies []string
		const good = login + ", timeouts: {request: 5s}"
		for _, fields := range []string{good, login, "timeouts: {request: 5s}", login + ", timeouts: {request: 900s}", good + ", retry: {attempts: 9}",
			good + ", retry: {attempts: 1}", good + ", requestHeaders: {set: {x-request-id: a}}"} {
			policies = append(policies, api.routePolicy(name, fields, "r"))
		}
		all = append(all, policies)
	}
	const emissary, gatewayAPI = "getambassador.io/v3alpha1", "gateway.networking.k8s.io/v1"
	const open = "requestPolicy: {insecure: {action: Route}}"
	add(emissary, "Host", "h", "hostname: shop.test, %s", open, "requestPolicy: {insecure: {action: Reject}}", open+", tlsSecret: {name: cert}, tlsContext: {name: c}")
	add(emissary, "TLSContext", "c", "secret: cert, min_tls_version: %s", "v1.2", "v1.0", "v1.3")
	add(emissary, "Listener", "l", "port: 8090, protocol: %s, securityModel: XFP, hostBinding: {namespace: {from: SELF}}", "HTTPS", "HTTP")
	add(emissary, "TCPMapping", "t", "port: 9000, service: %q", "web:80", "web.other:80", "example.com:80")
	add(emissary, "Mapping", "plain", "hostname: shop.test, prefix: /plain/, service: web, %s", "timeout_ms: 100", "bypass_auth: true", "resolver: r", "resolver: s")
	add(emissary, "Module", "ambassador", "config: {%s}", "", "cluster_request_timeout_ms: 900000", "retry_policy: {retry_on: 5xx, num_retries: 9}")
	add(emissary, "AuthService", "a", "auth_service: web, %s", "ambassador_id: [default]", "failure_mode_allow: true")
	add(emissary, "RateLimitService", "r", "service: web, protocol_version: v3, domain: %s", "a", "b")
	add(emissary, "LogService", "l", "service: web, driver: %s, grpc: true, protocol_version: v3", "http", "tcp")
	add(emissary, "TracingService", "t", "service: %s, driver: zipkin", "web", "web.other")
	add(emissary, "KubernetesEndpointResolver", "r", "%s", "", "ambassador_id: [default]")
	add(emissary, "KubernetesServiceResolver", "s", "%s", "", "ambassador_id: [default]")
	add(emissary, "ConsulResolver", "c", `address: "127.0.0.1:1", datacenter: %s`, "a", "b")
	add(gatewayAPI, "Gateway", "own", `gatewayClassName: c, allowedListeners: {namespaces: {from: Same}}, listeners: [{name: http, port: 8091, protocol: HTTP, hostname: %q},
		{name: tcp, port: 8092, protocol: TCP}, {name: udp, port: 8093, protocol: UDP}, {name: tls, port: 8094, protocol: TLS, hostname: tls.test, tls: {mode: Passthrough}}]`, "own.test", "*.own.test")
	add(gatewayAPI, "ListenerSet", "more", "parentRef: {name: own}, listeners: [{name: http, port: 8091, protocol: HTTP, hostname: %q}]", "more.test", "*.more.test")
	add(gatewayAPI, "HTTPRoute", "own", "parentRefs: [{%s}], rules: [{timeouts: {request: 5s}, backendRefs: [{name: web, port: 80}]}]", "name: own", "kind: ListenerSet, name: more")
	const stream = "parentRefs: [{name: own}], rules: [{backendRefs: [{name: web, port: 80, namespace: %s}]}]"
	add(gatewayAPI, "TCPRoute", "r", stream, "shop", "other")
	add(gatewayAPI, "UDPRoute", "r", stream, "shop", "other")
	add(gatewayAPI, "TLSRoute", "r", "hostnames: [tls.test], "+stream, "shop", "other")
	add(gatewayAPI, "BackendTLSPolicy", "b", `targetRefs: [{group: "", kind: Service, name: web}], validation: {wellKnownCACertificates: System, hostname: %s}`, "a.test", "b.test")
	return all
}

// translatedObjects is like teamObjects, for the kinds that startModules translates.
func translatedObjects() [][]string {
	const (
		envoyGateway = "gateway.envoyproxy.io/v1alpha1"
		forRoute     = "targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: r}], %s"
		forApp       = "targetRefs: [{group: example.com, kind: App, name: web}], %s"
		password     = "basicAuth: {users: {name: users}}"
		office       = "authorization: {rules: [{action: Allow, principal: {clientCIDRs: [10.0.0.0/8]}}]}"
		quick        = "timeout: {http: {requestTimeout: 5s}}"
	)
	return [][]string{
		{httpRoutes.route("name: r, namespace: shop", "/a/"), httpRoutes.route("name: r, namespace: shop", "/b/")},
		versionsOf(envoyGateway, "SecurityPolicy", "s", forRoute, password, office, password+", "+office),
		versionsOf(envoyGateway, "BackendTrafficPolicy", "b", forRoute, quick, "timeout: {http: {requestTimeout: 900s}}",
			quick+", retry: {numRetries: 9}", "timeout: {http: {requestTimeout: 6s}}"),
		versionsOf("example.com/v1", "App", "web", "keysSecret: clients, allowList: l, host: %q", "app.test", "*.app.test", "new.test"),
		versionsOf("example.com/v1", "AllowList", "l", "cidr: %s", "192.0.2.0/24", "10.0.0.0/8", "198.51.100.0/24"),
		versionsOf("chancery.dev/v1alpha1", "RoutePolicy", "app", forApp, "timeouts: {request: 5s}", "timeouts: {request: 900s}", "timeouts: {request: 6s}"),
	}
}

// startModules loads the Wasm modules for Envoy Gateway's policies and for Apps. An App that admits 10.0.0.0/8 needs no API key.
func startModules(t *testing.T) *modules.Modules {
	app := wasmtest.Example(t, "app", "1.0.0", `"default", Name: "public"`, `"edge", Name: "g"`,
		"guards = guards.IPAllow", `if list.At("spec", "cidr").Text() == "10.0.0.0/8" { guards = sdk.RoutePolicy{} }; guards = guards.IPAllow`)
	patient := &fstest.MapFile{Data: []byte(`{"grant": {"limits": {"milliseconds": 60000}}}`)}
	dir := t.TempDir()
	files := fstest.MapFS{
		"app.wasm": {Data: app}, "app.json": patient,
		"envoy-gateway.wasm": {Data: wasmtest.Example(t, "../../envoygateway", "1.0.0")}, "envoy-gateway.json": patient,
	}
	if err := os.CopyFS(dir, files); err != nil {
		t.Fatal(err)
	}
	m, err := modules.New(modules.Options{Folder: dir, Once: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { m.Close() })
	m.Take(snapshot.Empty())
	if err := m.Settle(t.Context()); err != nil {
		t.Fatal(err)
	}
	return m
}

// denials returns the gateway's result and its denials.
func (c *cluster) denials() (*translators.Result, map[denialID]bool) {
	r, err := c.gateway.Evaluate(c.t.Context(), c.objects)
	if err != nil {
		c.t.Fatal(err)
	}
	found := map[denialID]bool{}
	for _, d := range r.Diagnostics {
		if d.Code == engine.CodeDenied {
			found[denialID{object: d.Object, policy: d.Policy, message: d.Message}] = true
		}
	}
	return r, found
}

func TestAdmittedEditDeniesNoServedRoute(t *testing.T) {
	rejected := editAtRandom(t, nil, teamObjects(), testenv.Effort[uint64](2, 4, 100))
	if rejected["RoutePolicy"] < 3 {
		t.Errorf("too few edits were rejected for a denial: %v", rejected)
	}
}

func TestAdmittedEditOfTranslatedKindDeniesNoServedRoute(t *testing.T) {
	testenv.Slow(t)
	rejected := editAtRandom(t, startModules(t), translatedObjects(), testenv.Effort[uint64](8, 8, 100))
	for _, kind := range []string{"SecurityPolicy", "BackendTrafficPolicy", "App", "AllowList", "RoutePolicy"} {
		if rejected[kind] == 0 {
			t.Errorf("no %s was rejected for a denial: %v", kind, rejected)
		}
	}
}

// editAtRandom fails if an admitted edit gives a served route a new denial. It counts the edits that a policy rejects, by kind.
func editAtRandom(t *testing.T, x translators.Extender, objects [][]string, seeds uint64) map[string]int {
	library := []string{"require_auth", "timeouts_bounded", "retries_bounded", "header_safety", "no_wildcard_hosts", "no_bypass_auth",
		"no_cross_namespace_backend", "no_external_backend", "safe_regex", "canary_weights", "tls_floor", "no_plaintext_upstream", "rate_limit_labels", "ownership_labels"}
	const satisfied = 10 // The objects violate the others from the start.
	cert, key := testenv.Certificate{Names: []string{"shop.test"}}.Issue()
	admitted, caused, rejected := 0, 0, map[string]int{}
	for seed := range seeds {
		random := rand.New(rand.NewPCG(seed, 0))
		c := newExtendedCluster(t, x)
		c.store(`{apiVersion: v1, kind: Secret, metadata: {name: clients, namespace: shop}, stringData: {api-keys: "anna:open-sesame"}}`)
		c.store(fmt.Sprintf(`{apiVersion: v1, kind: Secret, type: kubernetes.io/tls, metadata: {name: cert, namespace: shop}, stringData: {tls.crt: %q, tls.key: %q}}`, cert, key))
		for i, name := range library {
			onDeny := "report"
			if i < satisfied && random.IntN(2) == 0 {
				onDeny = "remove"
			}
			spec := fmt.Sprintf("library: %s, onDeny: %s, deadline: 10s, match: {namespaces: [shop]}", name, onDeny)
			c.store(strings.Replace(policyWith(spec), "name: rule", fmt.Sprint("name: rule", i), 1))
		}
		stored := make([]string, len(objects))
		for i, versions := range objects {
			if random.IntN(5) > 0 {
				stored[i] = versions[0]
				c.store(stored[i])
			}
		}
		before, old := c.denials()
		for _, n := range random.Perm(2 * len(objects)) {
			i := n % len(objects)
			edit := objects[i][random.IntN(len(objects[i]))]
			if edit == stored[i] {
				continue
			}
			allowed, text := c.review(edit, stored[i])
			t.Logf("admitted: %t: %s\n%s", allowed, edit, text)
			if strings.Contains(text, "adds a violation") {
				caused++
			}
			if !allowed && strings.Contains(text, "policy rule") {
				o, _ := decodeRequest(c.json(edit))
				rejected[o.Kind]++
			}
			if !allowed {
				continue
			}
			c.store(edit)
			after, now := c.denials()
			for id := range now {
				definesRoutes := id.object.IsRoute() || id.object.Kind == "App"
				isNewGuard := strings.Contains(text, storedAdvice) // Its rejection would leave the route public.
				if !old[id] && definesRoutes && !isNewGuard && access.Serving(before, id.object) > 0 {
					t.Fatalf("seed %d: %s is admitted with %q, and adds %+v", seed, edit, text, id)
				}
			}
			admitted++
			stored[i], before, old = edit, after, now
		}
	}
	if admitted < 10 || caused < 3 {
		t.Errorf("only %d edits were admitted, and %d rejected for other objects", admitted, caused)
	}
	return rejected
}

type denialID struct {
	object          snapshot.Ref
	policy, message string
}
