package endtoend

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	ratelimitv3 "github.com/envoyproxy/go-control-plane/envoy/service/ratelimit/v3"
	"google.golang.org/grpc"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

// logLine is one line of the structured access log, with the fields of the rejection at the top level.
type logLine map[string]string

func (l logLine) values(keys ...string) string {
	var list []string
	for _, key := range keys {
		list = append(list, cmp.Or(l[key], "-"))
	}
	return strings.Join(list, " ")
}

func (l logLine) add(fields map[string]any) {
	for key, value := range fields {
		if nested, ok := value.(map[string]any); ok {
			l.add(nested)
		} else if value != nil {
			l[key] = fmt.Sprint(value)
		}
	}
}

func (g *gateway) accessLog() (lines []logLine) {
	for text := range strings.Lines(g.stdout.String()) {
		var fields map[string]any
		if !strings.HasSuffix(text, "\n") {
			break
		}
		if err := json.Unmarshal([]byte(text), &fields); err != nil {
			g.t.Fatalf("the access log has the line %q: %v", text, err)
		}
		lines = append(lines, logLine{})
		lines[len(lines)-1].add(fields)
	}
	return lines
}

// logged waits for a line with the value.
func (g *gateway) logged(key, value string) (found logLine) {
	g.t.Helper()
	testenv.Eventually(g.t, "a log line with "+key+" "+value, func() bool {
		for _, found = range g.accessLog() {
			if found[key] == value {
				return true
			}
		}
		_, _ = sendRequest(g.t, "POST", fmt.Sprintf("http://127.0.0.1:%d/reopen_logs", g.admin), "", nil) // flushes the log
		return false
	})
	return found
}

// tagged sends a request with a User-Agent of its own until it gets the status, and returns that User-Agent.
func (g *gateway) tagged(url, host string, status int, headers ...string) (agent string) {
	g.t.Helper()
	testenv.Eventually(g.t, fmt.Sprint(host, " ", url, " gets ", status), func() bool {
		g.requests++
		agent = fmt.Sprint("request-", g.requests)
		r, _ := http.NewRequest("POST", url, strings.NewReader("a body of some length"))
		r.Host, r.Close = host, true
		r.Header.Set("User-Agent", agent)
		if status == http.StatusInsufficientStorage { // This needs a body that arrives between two tries.
			r.Body = lateBody{r.Body}
		}
		for i := 0; i < len(headers); i += 2 {
			r.Header.Set(headers[i], headers[i+1])
		}
		response, err := new(http.Transport).RoundTrip(r)
		if err != nil {
			return false
		}
		defer response.Body.Close()
		io.Copy(io.Discard, response.Body)
		return response.StatusCode == status
	})
	return agent
}

// spanCollector returns the port of a Zipkin collector, and the tags of its server spans by User-Agent.
func spanCollector(t *testing.T) (port int, spans *sync.Map) {
	spans = &sync.Map{}
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var batch []struct{ Tags logLine }
		json.NewDecoder(r.Body).Decode(&batch)
		for _, span := range batch {
			if span.Tags["downstream_cluster"] != "" {
				spans.Store(span.Tags["user_agent"], span.Tags)
			}
		}
		w.WriteHeader(http.StatusAccepted)
	}))
	t.Cleanup(s.Close)
	return s.Listener.Addr().(*net.TCPAddr).Port, spans
}

func tenantWith(name, spec string) string {
	return fmt.Sprintf("{apiVersion: chancery.dev/v1alpha1, kind: Tenant, metadata: {name: %s}, spec: {owner: a@example.com, %s}}\n", name, spec)
}

func TestTrafficAttribution(t *testing.T) { onBothEnvoys(t, testTrafficAttribution) }

func testTrafficAttribution(t *testing.T, args ...string) {
	newest := len(args) == 0
	s, provider, auth, web := guardedSite{t, porttest.Free(t, 6)}, newIdentityProvider(t), newGuard(t), newBackend(t, "web", nil)
	collector, spans := spanCollector(t)
	limiter := grpcServer(t, func(s *grpc.Server) { ratelimitv3.RegisterRateLimitServiceServer(s, &grpcServices{}) })
	longList := "127.0.0.1"
	for i := range 40 {
		longList += fmt.Sprint(", 192.0.2.", 2*i)
	}
	keyIn := func(header string) string {
		return "apiKey: {secretRef: {name: credentials}, from: [{header: " + header + "}]}"
	}
	// The policies of a route are named ROUTE-0, ROUTE-1 and so on.
	policies := map[string][]string{
		"open":      nil,
		"jwt":       {provider.jwt()},
		"claims":    {provider.jwt(), strings.Replace(allowAdmins, "admins", "owners", 1)},
		"headers":   {withKey, allowAnn},
		"addresses": {"ipAllow: [127.0.0.0/8]", officeOnly, "ipDeny: [192.0.2.1]"},
		"ranges":    {"ipAllow: [127.0.0.0/8]", "ipDeny: [" + longList + "]"},
		"steps":     {withKey, fmt.Sprintf("externalAuth: {http: {url: 'http://127.0.0.1:%d', timeout: 1m}, requestHeaders: [x-token]}", auth.port)},
		"bcrypt":    {"basicAuth: {secretRef: {name: users}}"},
		"client":    {"localRateLimit: {requests: 1000, unit: Hour}", "localRateLimit: {requests: 1, unit: Hour, perClientAddress: true}"},
		"limit":     {"localRateLimit: {requests: 1, unit: Hour}", "localRateLimit: {requests: 1000, unit: Hour, perClientAddress: true}"},
		"global":    {"ipAllow: [127.0.0.0/8]", "globalRateLimit: {descriptors: [{entries: [{key: generic_key, value: edge}, {key: tenant, header: x-id}]}]}"},
		"body":      {"bodyLimit: {maxBytes: 4}"},
		"login":     {provider.oidc("")},
		"no-secret": {"ipAllow: [127.0.0.0/8]", "apiKey: {secretRef: {name: absent}}"},
		"bad-keys":  {"ipAllow: [127.0.0.0/8]", "jwt: {providers: [{issuer: a, jwksSecretRef: {name: bad}}]}"},
		"chain":     {keyIn("x-a"), keyIn("x-b"), keyIn("x-c"), keyIn("x-d")},
	}
	documents := []string{
		s.listeners(), patientModule, service("web", web), guardSecret(guardKey), htpasswdSecret("users", "bob:"+bcryptSecond),
		"{apiVersion: v1, kind: Secret, metadata: {name: bad, namespace: app}, stringData: {jwks: '{\"keys\": [{\"kty\": \"RSA\"}]}'}}\n",
		inPlatformNamespace(object("TracingService", "zipkin", fmt.Sprintf(
			"driver: zipkin, service: '127.0.0.1:%d', resolver: kubernetes-service, custom_tags: [{tag: chancery.tenant, request_header: {name: tenant}}]", collector))),
		inPlatformNamespace(object("RateLimitService", "limits", fmt.Sprintf("service: '127.0.0.1:%d', protocol_version: v3, timeout_ms: 60000", limiter))),
		tenantWith("bank", "namespaces: [bank], hosts: [bank.test]"),
		v1Object("Gateway", "streams", fmt.Sprintf("gatewayClassName: chancery, listeners: [{name: tcp, port: %d, protocol: TCP}, {name: udp, port: %d, protocol: UDP}, "+
			"{name: rpc, port: %d, protocol: HTTP}]", s.ports[2], s.ports[3], s.ports[5])),
		v1Object("TCPRoute", "tcp", "parentRefs: [{name: streams, sectionName: tcp}], rules: [{"+toWeb+"}]"),
		object("TCPMapping", "db", fmt.Sprintf("port: %d, service: '127.0.0.1:%d', resolver: kubernetes-service", s.ports[4], web.port)),
		v1Object("GRPCRoute", "rpc", "parentRefs: [{name: streams, sectionName: rpc}], rules: [{matches: [{method: {service: a}}], "+toWeb+"}, {"+toWeb+"}]"),
		udpService(t, "dns"),
	}
	for namespace, host := range map[string]string{"app": "shop.test", "bank": "bank.test"} {
		documents = append(documents, strings.ReplaceAll(join(
			object("Host", "secure", "hostname: "+host+", requestPolicy: {insecure: {action: Redirect}}"),
			object("Mapping", "secure", "hostname: "+host+", prefix: /, service: web.app")), "namespace: app", "namespace: "+namespace))
	}
	for route, list := range policies {
		documents = append(documents, routeOfEachKind(route, "web"))
		for i, field := range list {
			documents = append(documents, policyOn(fmt.Sprint(route, "-", i), fmt.Sprintf("Mapping/%[1]s Ingress/%[1]s HTTPRoute/%[1]s", route), field))
		}
	}
	const grants = "namespaces: [app], hosts: [mapping.test, ingress.test, httproute.test, shop.test]"
	g := start(t, map[string]string{
		"all.yaml": join(documents...), "tenant.yaml": tenantWith("shop", grants),
		"udp.yaml": v1Object("UDPRoute", "udp", "parentRefs: [{name: streams, sectionName: udp}], rules: [{backendRefs: [{name: dns, port: 80}]}]"),
	}, append(args, "--traffic-attribution", "--tenancy=warn")...)
	g.awaitInlinedKeys() // Their arrival refills Envoy's buckets, and the counter rejects with another reason.

	const secret = "t0p-s3cret"
	type exchange struct {
		path          string
		status        int
		guard, policy string
		reason        string // a prefix
		headers       []string
	}
	exchanges := []exchange{
		{"/open?key=" + secret, 200, "", "", "via_upstream", []string{"tenant", "bank", "chancery.route", "bank", "Cookie", "a=" + secret}},
		{"/jwt", 401, "jwt", "jwt-0", "jwt_authn_access_denied{Jwt_is_missing}", nil},
		{"/jwt", 401, "jwt", "jwt-0", "jwt_authn_access_denied", []string{"Authorization", "Bearer " + secret}},
		{"/jwt", 200, "", "", "via_upstream", []string{"Authorization", provider.bearer("api", "admins")}},
		{"/jwt", 403, "jwt", "jwt-0", "rbac_access_denied_matched_policy[claim-", []string{"Authorization", provider.bearer("api", "guests")}},
		{"/claims", 403, "authorization", "claims-1", "rbac_access_denied_matched_policy[claim-", []string{"Authorization", provider.bearer("api", "admins")}},
		{"/headers", 403, "authorization", "headers-1", "rbac_access_denied", []string{"x-api-key", guardKey}},
		{"/addresses", 403, "addresses", "addresses-1", "rbac_access_denied_matched_policy[address-", nil},
		{"/ranges", 403, "addresses", "ranges-1", "rbac_access_denied_matched_policy[address-", nil},
		{"/steps", 401, "apiKey", "steps-0", "", []string{"x-api-key", secret}},
		{"/steps", 401, "externalAuth", "steps-1", "ext_authz_denied", []string{"x-api-key", guardKey}},
		{"/bcrypt", 401, "basicAuth", "bcrypt-0", "ext_authz_denied", basicLogin("bob", secret)},
		{"/client", 429, "localRateLimit", "client-1", "local_rate_limited", nil},
		{"/limit", 429, "localRateLimit", "limit-0", "local_rate_limited", nil},
		{"/global", 429, "globalRateLimit", "global-1", "request_rate_limited", []string{"x-id", "greedy"}},
		{"/body", 413, "bodyLimit", "body-0", "", nil},
		{"/login", 302, "oidc", "login-0", "oauth.missing_credentials", nil},
		{"/login/oauth2/callback?code=" + secret, 401, "oidc", "login-0", "", nil},
		{"/login/oauth2/callback?code=" + secret + "&state=" + secret, 401, "oidc", "login-0", "", nil},
		{"/no-secret", 503, "closed", "no-secret-1", "invalid_policy", nil},
		{"/bad-keys", 503, "closed", "bad-keys-1", "invalid_policy", nil},
	}
	if newest {
		exchanges = append(exchanges, exchange{"/chain", 401, "apiKey", "chain-0", "missing_api_key", []string{"x-b", guardKey, "x-c", guardKey, "x-d", guardKey}})
	}
	rules := map[string]string{"Mapping": "-", "Ingress": "spec.rules[0].http.paths[0]", "HTTPRoute": "spec.rules[0]"}
	identity := []string{"tenant", "namespace", "route_kind", "route_name", "rule"}
	var agents []string
	for _, x := range exchanges {
		for _, kind := range routeKinds {
			url, host := s.address(kind, x.path)
			agents = append(agents, g.tagged(url, host, x.status, x.headers...))
		}
	}
	clear := fmt.Sprintf("http://127.0.0.1:%d", s.ports[0])
	others := map[string]string{
		g.tagged(clear+"/absent", "mapping.test", 404):                                "shop - - - - route_not_found",
		g.tagged(clear+"/absent", "unknown.test", 404):                                "- - - - - route_not_found",
		g.tagged(clear+"/", "shop.test", 301):                                         "shop - - - - direct_response",
		g.tagged(clear+"/", "bank.test", 301):                                         "bank - - - - direct_response",
		g.tagged(fmt.Sprintf("http://127.0.0.1:%d/b/c", s.ports[5]), "rpc.test", 200): "shop app GRPCRoute rpc spec.rules[1] via_upstream",
	}
	for agent, want := range others {
		testenv.Same(t, agent, g.logged("user_agent", agent).values(append(identity, "reason")...), want)
	}

	for i, agent := range agents {
		x, kind := exchanges[i/len(routeKinds)], routeKinds[i%len(routeKinds)]
		route, _, _ := strings.Cut(strings.Replace(x.path[1:], "?", "/", 1), "/")
		line, policy := g.logged("user_agent", agent), "-"
		if x.policy != "" {
			policy = "RoutePolicy/app/" + x.policy
		}
		testenv.Same(t, x.path, line.values(append(identity, "guard", "policy")...), fmt.Sprint("shop app ", kind, " ", route, " ", rules[kind], " ", cmp.Or(x.guard, "-"), " ", policy))
		if !strings.HasPrefix(line["reason"], x.reason) || x.reason == "" && newest && line["reason"] == "" {
			t.Errorf("%s %s: the reason is not %q in %v", kind, x.path, x.reason, line)
		}

		var span any
		testenv.Eventually(t, "the span of "+x.path, func() (found bool) {
			if span, found = spans.Load(agent); !found {
				s.get("Mapping", "/open") // Envoy sends spans in batches.
			}
			return found
		})
		keys := identity
		if newest || x.guard == "closed" {
			keys = append(keys, "guard", "policy", "reason")
		}
		for _, key := range keys {
			testenv.Same(t, x.path+": span attribute "+key, span.(logLine)["chancery."+key], line[key])
		}
	}
	for _, credential := range []string{secret, guardKey, "Bearer", "Basic"} {
		if strings.Contains(g.stdout.String(), credential) {
			t.Errorf("the access log contains %q", credential)
		}
	}

	for kind, port := range map[string]int{"TCPRoute": s.ports[2], "TCPMapping": s.ports[4]} {
		g.tagged(fmt.Sprintf("http://127.0.0.1:%d/", port), "any", 200)
		testenv.Same(t, kind, g.logged("route_kind", kind).values("tenant", "namespace", "protocol", "port"), fmt.Sprint("shop app TCP ", port))
	}
	datagrams, err := net.Dial("udp", fmt.Sprintf("127.0.0.1:%d", s.ports[3]))
	if err != nil {
		t.Fatal(err)
	}
	defer datagrams.Close()
	testenv.Eventually(t, "a UDP session", func() bool {
		fmt.Fprint(datagrams, "query")
		_, stats := getLocal(t, g.admin, "/stats?filter=downstream_sess_total")
		return strings.Contains(stats, ": 1")
	})
	g.remove("udp.yaml") // A session is logged when it ends.
	testenv.Same(t, "UDPRoute", g.logged("route_kind", "UDPRoute").values("tenant", "namespace", "route_name", "protocol"), "shop app udp UDP")

	if newest {
		g.logged("user_agent", g.tagged(clear+"/absent", "unknown.test", 404))
		checkTenantMetrics(t, g)
	}

	g.write("tenant.yaml", tenantWith("store", grants))
	for _, path := range []string{"/open", "/absent"} {
		testenv.Eventually(t, "the new name of the tenant for "+path, func() bool {
			status := map[string]int{"/open": 200, "/absent": 404}[path]
			return g.logged("user_agent", g.tagged(clear+path, "mapping.test", status))["tenant"] == "store"
		})
	}
}

// checkTenantMetrics compares the series with the requests in the access log.
func checkTenantMetrics(t *testing.T, g *gateway) {
	want := map[string]int{}
	for _, line := range g.accessLog() {
		if line["status"] != "" {
			want[fmt.Sprintf(`envoy_tenant_requests_total{tenant=%q,envoy_response_code_class="%s"}`, line["tenant"], line["status"][:1])]++
		}
	}
	var text string
	for series, n := range want {
		// Envoy can log the last request before it counts it.
		testenv.Eventually(t, fmt.Sprint(series, " is ", n), func() bool {
			_, text = getLocal(t, g.health, "/metrics")
			return strings.Contains(text, fmt.Sprintf("\n%s %d\n", series, n))
		})
	}
	if n := strings.Count(text, "\nenvoy_tenant_requests_total{"); n != len(want) || n < 6 {
		t.Errorf("there are %d series for %v", n, want)
	}
}
