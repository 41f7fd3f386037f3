package command

import (
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	policy "github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/runtime/internal/evaluate"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/simulator"
)

// neighborTemplates are tenant b's objects, valid and invalid. "<x|y>" is a random choice.
var neighborTemplates = strings.Split(strings.NewReplacer(
	"$N", "b/<m|k>@<2001|2030>", "$HOST", "'<a.test|x.a.test|*.a.test|api.test|b.test|b.test|*.b.test|*.test>'",
	"$GLOB", "'<*|*|a.*|*test|A.test|a.test:7080|b.test:7080|b.test>'", "$PATH", "</|/cart/|/cart/1|/any/|/a|/a/|/a/1|/A/|/b/|/b/../a/>",
	"$TARGET", "{<group: getambassador.io, kind: <Mapping|Host>|group: networking.k8s.io, kind: Ingress|group: gateway.networking.k8s.io, kind: <HTTPRoute|Gateway|ListenerSet>>, name: <m|m|k|k|cart|shared>}",
	"$PORT", "<7080|7443|7081|7444|7001|7002>", "$TO", "'127.0.0.1:7900'", "$SECRET", "<cert|cert|missing>",
).Replace(`Mapping $N hostname: <$HOST|$GLOB>, prefix: $PATH, service: $TO, <precedence: 9|weight: 50|shadow: true|bypass_auth: true|case_sensitive: false|prefix_exact: true|timeout_ms: x|resolver: pods|weight: 200>
Mapping $N hostname: <$HOST|$GLOB>, prefix: '<.*|/[ab]/.*|(/b/)?.*|(>', prefix_regex: true, precedence: 9, service: $TO
Mapping $N <host: '.*', host_regex: true|headers: {':authority': a.test}|regex_headers: {':authority': '.*'}|precedence: 9>, prefix: $PATH, service: $TO
Host $N hostname: <$HOST|$GLOB>, <$CLEAR|tlsSecret: {name: $SECRET, namespace: <a|b>}|requestPolicy: {insecure: {action: Reject}}|mappingSelector: {matchLabels: {app: web}}|tlsSecret: 1>
TLSContext b/<strict|upstream> hosts: [$HOST], secret: $SECRET, <cert_required: true, ca_secret: cert|min_tls_version: v1.3|sni: 1>
Listener $N port: $PORT, protocol: <HTTP|HTTPS|TCP|1>, securityModel: <SECURE|INSECURE>, hostBinding: {namespace: {from: <ALL|SELF>}}
TCPMapping $N port: $PORT, service: $TO<|, host: $HOST>
Module b/<ambassador|authentication|tls>@2001 config: <{ip_allow: [{peer: 10.0.0.0/8}]}|{server_name: b}|1>
AuthService $N auth_service: <$TO|[]>
RateLimitService $N service: $TO, protocol_version: v3
LogService $N service: $TO, driver: http, driver_config: {}, grpc: true, protocol_version: v3
TracingService $N service: $TO, driver: zipkin
DevPortal $N default: true
Service b/<web|a|m> <type: ExternalName, externalName: <web.a.svc|a.test>|clusterIP: <None|10.96.0.1>>, ports: [{port: <80|x>}]
FilterPolicy $N rules: <1|[{host: <$HOST|$GLOB>, path: '*', filters: [{name: jwt}]}]>
<KubernetesServiceResolver|KubernetesEndpointResolver|ConsulResolver> b/<pods|endpoint>
Ingress $N ingressClassName: ours, rules: [{<host: $HOST, |>http: {paths: [{path: <$PATH|/.well-known/acme-challenge/t>, pathType: <Prefix|Exact|1>, backend: $BACKEND}]}}]<|, tls: [{<hosts: [$HOST], |>secretName: $SECRET}]>
Ingress $N ingressClassName: ours, defaultBackend: $BACKEND
Knative $N rules: [{hosts: [$HOST], http: {paths: [{path: $PATH, splits: [{serviceName: web, serviceNamespace: b, servicePort: 80, percent: 100}]}]}}]
<Gateway $N gatewayClassName: ours<||, addresses: [{value: 127.0.0.1}]>|ListenerSet $N parentRef: {name: shared, namespace: default}>, listeners: [{name: l, port: $PORT, <protocol: TCP|<hostname: $HOST, |>protocol: <HTTP|HTTPS, tls: {certificateRefs: [{name: $SECRET}]}>>}]
HTTPRoute $N <$PARENT|$PARENT|parentRefs: [{name: m}]>, <hostnames: [$HOST], |>rules: [{matches: [{path: <{value: $PATH}|{type: RegularExpression, value: '.*'}|1>}], $REFS}]
<GRPCRoute|TLSRoute> $N $PARENT, <hostnames: [$HOST], |>rules: [{$REFS}]
<TCPRoute|UDPRoute> $N $PARENT, rules: [{$REFS}]
ReferenceGrant $N from: [{group: gateway.networking.k8s.io, kind: HTTPRoute, namespace: a}], to: [{group: '', kind: Service}]
BackendTLSPolicy $N targetRefs: [{group: '', kind: Service, name: web}], validation: {hostname: b.test, wellKnownCACertificates: System}
RoutePolicy $N targetRefs: [$TARGET, $TARGET, $TARGET, $TARGET], <ipAllow: [<192.0.2.1|x>]|ipAlow: 1|circuitBreaker: {maxRequests: 1}|externalAuth: {http: {url: 'http://127.0.0.1:7900'}}|apiKey: {secretRef: {name: $SECRET}}>
RoutePolicy $N targetRefs: [{name: m}, {name: k}, {name: cart<|, namespace: a>}]
Annotated b/holder name: e, namespace: a, apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, targetRefs: [{group: getambassador.io, kind: Mapping, name: cart}], ipAllow: <[192.0.2.1]|1>
<Policy $N match: {kinds: [<Host|Listener|HTTPRoute|Mapping|AuthService|Service>]}, <library: unknown|priority: high>|PolicyException $N policy: p>
Annotated b/holder apiVersion: getambassador.io/v3alpha1, name: e, namespace: <a|default|free|b>, kind: <Mapping, hostname: $HOST, prefix: $PATH, service: <$TO|[]>|AuthService, auth_service: <$TO|[]>|Host, hostname: <$HOST|[]>><|||, x: [>
Annotated b/holder name: e, <apiVersion: chancery.dev/v1alpha1, kind: <Tenant, owner: b, namespaces: [a]|PolicyException, namespace: default>|apiVersion: networking.k8s.io/v1, kind: IngressClass>`), "\n")

var neighborChoice = regexp.MustCompile(`<[^<>]*>`)

func randomLine(rng *rand.Rand, templates []string) string {
	line := templates[rng.IntN(len(templates))]
	for strings.Contains(line, "<") {
		line = neighborChoice.ReplaceAllStringFunc(line, func(choice string) string {
			options := strings.Split(choice[1:len(choice)-1], "|")
			return options[rng.IntN(len(options))]
		})
	}
	return line
}

func requestsOfTenantA(ports ...int) (out []simulator.Request) {
	for _, port := range ports {
		for _, target := range strings.Fields("a.test/ a.test/cart/1 a.test:7080/cart/1 A.test/any/ a.test/b/ x.a.test/cart/1 x.a.test:7080/any/ api.test/a api.test/a/1 api.test/b/../a/1") {
			out = append(out, tenantRequest(fmt.Sprint(port, " ", target)))
		}
	}
	return out
}

// handling is everything that the gateway does with a request. It is the zero value if no route matches.
type handling struct {
	Outcomes []simulator.Outcome
	TLS      *ir.DownstreamTLS
	HTTP     ir.HTTPChain
	TCP      *ir.TCPChain
	// Proxied is set if the port requires the PROXY protocol.
	Proxied bool
}

func handlingOf(p *ir.Program, r simulator.Request) (h handling) {
	trace := simulator.Simulate(p, r)
	if o := trace.Outcomes[0]; o.Kind == simulator.NotFound || o.Kind == simulator.Refused || o.Status == http.StatusMisdirectedRequest {
		return h
	}
	for _, o := range trace.Outcomes {
		o.Match, o.Origins = "", nil
		h.Outcomes = append(h.Outcomes, o)
	}
	for _, l := range p.Listeners {
		for _, c := range l.Chains {
			if l.Name == trace.Listener.Name && c.Name == trace.Chain.Name {
				h.Proxied = l.ProxyProtocol
				if h.TLS, h.TCP = c.TLS, c.TCP; c.HTTP != nil {
					h.HTTP = *c.HTTP
				}
			}
		}
	}
	return h
}

func programJSON(t *testing.T, r *translators.Result) string {
	text, err := json.Marshal(r.Program)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func expectColdResult(t *testing.T, warm *translators.Result) {
	t.Helper()
	cold := newTenantCompiler(tenancy.Enforce, nil).Compile(warm.Snapshot)
	if programJSON(t, warm) != programJSON(t, cold) || !slices.Equal(warm.Diagnostics, cold.Diagnostics) {
		t.Fatalf("the incremental result differs from a cold compile\n%v\n%v", warm.Diagnostics, cold.Diagnostics)
	}
}

// neighbor describes the objects that must not affect tenant a.
type neighbor struct {
	templates []string
	// observe returns the part of a request's handling that must stay the same.
	observe func(*ir.Program, simulator.Request) handling
}

// findInterference replaces one of the neighbor's objects in each step. It describes the first step that affects tenant a.
func findInterference(t *testing.T, compile func(*snapshot.Snapshot) *translators.Result, n neighbor, manifests string, seed uint64, steps int) string {
	base := decodeTenantInput(t, manifests).addTo(snapshot.Empty())
	requests := append(requestsOfTenantA(7080, 7443, 7081), tenantRequest("7444 a.test/"), tenantRequest("7444 x.a.test/"), tenantRequest("7001 a.test/"))
	first := compile(base)
	expectDestinations(t, first, "7080 a.test/cart/1 = a; 7080 x.a.test/cart/1 = a; 7080 api.test/a/1 = a; 7081 a.test/cart/1 = a; 7444 a.test/ = a; 7001 a.test/ = a")
	return n.findChange(t, compile, base, requests, seed, steps)
}

// findChange adds the neighbor's objects to base, and describes the first step that changes the handling of a request.
func (n neighbor) findChange(t *testing.T, compile func(*snapshot.Snapshot) *translators.Result, base *snapshot.Snapshot, requests []simulator.Request, seed uint64, steps int) string {
	first := compile(base)
	var want []handling
	for _, r := range requests {
		want = append(want, n.observe(first.Program, r))
	}
	rng := rand.New(rand.NewPCG(seed, 0))
	var lines [8]string
	var inputs [len(lines)]tenantInput
	for step := range steps {
		i := rng.IntN(len(lines))
		lines[i] = randomLine(rng, n.templates)
		inputs[i] = decodeTenantInput(t, tenantManifests(lines[i]))
		s := base
		for _, in := range inputs {
			s = in.addTo(s)
		}
		result := compile(s)
		for j, r := range requests {
			if got := n.observe(result.Program, r); !reflect.DeepEqual(got, want[j]) {
				return fmt.Sprintf("step %d, %s on port %d:\n got %+v\nwant %+v\nafter %s\nwith\n%s", step, r, r.Port, got, want[j], lines[i], strings.Join(lines[:], "\n"))
			}
		}
	}
	return ""
}

// withFallback compiles as a running gateway does, keeping previous versions and closing routes for invalid objects.
func withFallback(t *testing.T) func(*snapshot.Snapshot) *translators.Result {
	return evaluating(t, newTenantCompiler(tenancy.Enforce, nil))
}

func evaluating(t *testing.T, c *translators.Compiler) func(*snapshot.Snapshot) *translators.Result {
	fallback, err := evaluate.NewFallback(evaluate.FallbackOptions{})
	if err != nil {
		t.Fatal(err)
	}
	e := &evaluate.Evaluator{Compiler: c, Fallback: fallback}
	return func(s *snapshot.Snapshot) *translators.Result {
		r, err := e.Evaluate(t.Context(), s)
		if err != nil {
			t.Fatal(err)
		}
		return r
	}
}

func TestTenantNonInterference(t *testing.T) {
	const guarded = `
RoutePolicy a/m targetRefs: [{group: getambassador.io, kind: Host, name: main}], localRateLimit: {requests: 9, unit: Hour}, circuitBreaker: {maxRequests: 9}
AuthService default/auth auth_service: web
LogService default/log service: web, driver: http, driver_config: {}, grpc: true, protocol_version: v3
`
	for seed, hosts := range []string{"", tenantWildcardHost, tenantOwnHosts, tenantWildcardHost + tenantOwnHosts + guarded} {
		manifests := tenantManifests(tenantPlatform+hosts) + tenantSecrets(t)
		compiler, steps := newTenantCompiler(tenancy.Enforce, nil), 0
		compile := func(s *snapshot.Snapshot) *translators.Result {
			r := compiler.Compile(s)
			if steps++; steps%25 == 0 && s.Len(policy.KindPolicy) == 0 { // a broken Policy keeps earlier versions of objects
				expectColdResult(t, r)
			}
			return r
		}
		if found := findInterference(t, withFallback(t), neighbor{neighborTemplates, handlingOf}, manifests, uint64(100+seed), testenv.Effort(40, 150, 300)); found != "" {
			t.Errorf("with fallbacks, seed %d, %s", seed, found)
		}
		if found := findInterference(t, compile, neighbor{neighborTemplates, handlingOf}, manifests, uint64(seed), testenv.Effort(200, 1000, 2500)); found != "" {
			t.Errorf("seed %d, %s", seed, found)
		}
		if findInterference(t, newTenantCompiler(tenancy.Warn, nil).Compile, neighbor{neighborTemplates, handlingOf}, manifests, uint64(seed), 100) == "" {
			t.Errorf("seed %d finds no interference without isolation", seed)
		}
	}
}

// unassignedTemplates are the hosts and routes of a namespace without a Tenant.
var unassignedTemplates = strings.Split(strings.NewReplacer(
	"$N", "free/<m|k>@<2001|2030>", "$WILD", "<*.test|*.test|a.test|*.a.test|other.test>", "$SECRET", "<cert|cert|missing>",
).Replace(`Host $N hostname: '<$WILD|*|*|a.*|*test|*.test:7080|*:7443>', <$CLEAR|tlsSecret: {name: $SECRET}|requestPolicy: {insecure: {action: Reject}}|tlsSecret: {name: cert}, tls: {ca_secret: cert, cert_required: true}>
Mapping $N hostname: '<$WILD|*>', prefix: </|/cart/|/a/>, precedence: 9, service: web
Ingress $N ingressClassName: ours, rules: [{<host: '$WILD', |>http: {paths: [{path: </|/.well-known/acme-challenge/t>, pathType: Prefix, backend: $BACKEND}]}}]<|, tls: [{<hosts: ['$WILD'], |>secretName: $SECRET}]>
RoutePolicy $N targetRefs: [{group: getambassador.io, kind: Host, name: <m|k>}], <ipAllow: [192.0.2.1]|externalAuth: {http: {url: 'http://web'}}>
<Gateway $N gatewayClassName: ours|ListenerSet $N parentRef: {name: shared, namespace: default}>, listeners: [{name: l, hostname: '$WILD', <port: 7081, protocol: HTTP|port: 7444, protocol: TLS, tls: {mode: Passthrough}>}]
HTTPRoute $N <$PARENT|parentRefs: [{name: m}]>, rules: [{$REFS}]`), "\n")

func TestUnassignedNamespacesLeaveTenantHosts(t *testing.T) {
	// Once a name has a virtual host of its own, its routes lose their condition on the host, and so accept a port there.
	withoutMatch := func(p *ir.Program, r simulator.Request) handling {
		if r.Host == "a.test:7080" {
			return handling{}
		}
		h := handlingOf(p, r)
		for i, o := range h.Outcomes {
			if o.Matched != nil {
				h.Outcomes[i].Matched = new(*o.Matched)
				h.Outcomes[i].Matched.Match = ir.Match{}
			}
		}
		return h
	}
	for seed, hosts := range []string{"", tenantWildcardHost, tenantOwnHosts, tenantWildcardHost + tenantOwnHosts} {
		manifests := tenantManifests(tenantPlatform+hosts) + tenantSecrets(t)
		compiler, steps := newTenantCompiler(tenancy.Enforce, nil), 0
		compile := func(s *snapshot.Snapshot) *translators.Result {
			r := compiler.Compile(s)
			if steps++; steps%25 == 0 {
				expectColdResult(t, r)
			}
			return r
		}
		n := neighbor{unassignedTemplates, withoutMatch}
		if hosts == "" {
			n.templates = n.templates[1:] // a Host that covers a tenant's name removes the default host
		}
		if found := findInterference(t, compile, n, manifests, uint64(seed), 400); found != "" {
			t.Errorf("seed %d, %s", seed, found)
		}
	}
}

// sharedAddress has tenant a's Ingresses and HTTPRoutes on a Gateway that serves Ingresses.
const sharedAddress = `
Tenant /a owner: a, namespaces: [a], hosts: [a.test, '*.a.test'], paths: [{host: api.test, prefix: /a}]
Tenant /b owner: b, namespaces: [b], hosts: [b.test, '*.b.test'], paths: [{host: api.test, prefix: /b/}]
IngressClass /ours controller: chancery.dev/ingress-controller
GatewayClass /ours controllerName: chancery.dev/gateway-controller
Gateway default/shared gatewayClassName: ours, allowedListeners: {namespaces: {from: All}}, listeners: [{name: http, port: 8080, protocol: HTTP, $ALL}, ` +
	`{name: https, port: 8443, protocol: HTTPS, hostname: '*.test', tls: {certificateRefs: [{name: cert}]}, $ALL}] $ANNOTATIONS chancery.dev/serves-ingresses: 'true'
Service a/web ports: [{port: 80}]
Service b/web ports: [{port: 80}]
Service free/web ports: [{port: 80}]
Ingress a/web ingressClassName: ours, rules: [{host: a.test, $ROOT}], tls: [{hosts: [a.test], secretName: cert}]
Ingress a/wild ingressClassName: ours, rules: [{host: '*.a.test', $ROOT}]
Ingress a/api ingressClassName: ours, rules: [{host: api.test, http: {paths: [{path: /a, pathType: Prefix, backend: $BACKEND}]}}]
HTTPRoute a/cart $PARENT, hostnames: [a.test, '*.a.test'], rules: [{matches: [{path: {value: /cart/}}], $REFS}]
HTTPRoute a/api $PARENT, hostnames: [api.test], rules: [{matches: [{path: {value: /a/1}}], $REFS}]
`

// sharedAddressTemplates are the objects of tenant b and of a namespace without a Tenant on that Gateway.
var sharedAddressTemplates = strings.Split(strings.NewReplacer(
	"$N", "<b|free>/<m|k>@<2001|2030>", "$HOST", "'<a.test|x.a.test|*.a.test|api.test|api.test|b.test|*.b.test|*.test|*.test|other.test>'",
	"$PATH", "</|/cart/|/any/|/a|/a/1|/b/|/b/1>", "$TO", "parentRefs: [<{name: shared, namespace: default<|, sectionName: http|, sectionName: https>}|{kind: ListenerSet, name: m}>]",
).Replace(`Ingress $N ingressClassName: ours, rules: [{<host: $HOST, |host: $HOST, |>http: {paths: [{path: $PATH, pathType: Prefix, backend: $BACKEND}]}}]<|, tls: [{<hosts: [$HOST], |>secretName: cert}]|, defaultBackend: $BACKEND><|| $ANNOTATIONS nginx.ingress.kubernetes.io/server-snippet: deny all>
HTTPRoute $N $TO, <hostnames: [$HOST], |>rules: [{matches: [{path: <{value: $PATH}|{value: $PATH}|{type: RegularExpression, value: '/.*'}>}], $REFS}]
HTTPRoute $N $TO, hostnames: [$HOST], rules: [{matches: [{path: {value: $PATH}}], $REFS}]
GRPCRoute $N $TO, <hostnames: [$HOST], |>rules: [{$REFS}]
<ListenerSet $N parentRef: {name: shared, namespace: default}|ListenerSet $N parentRef: {name: shared, namespace: default}|Gateway <b|free>/<m|k>@2030 gatewayClassName: ours>, listeners: [{name: l, <hostname: $HOST, |hostname: $HOST, |><port: 8080, protocol: HTTP|port: 8443, protocol: HTTPS, tls: {certificateRefs: [{name: <cert|cert|missing>}]}>}] $ANNOTATIONS chancery.dev/serves-ingresses: 'true'
RoutePolicy $N targetRefs: [{<group: networking.k8s.io, kind: Ingress|group: gateway.networking.k8s.io, kind: <HTTPRoute|HTTPRoute|ListenerSet|Gateway>>, name: <m|k>}], ipAllow: [<192.0.2.1|x>]`), "\n")

func TestTenantNonInterferenceOnASharedAddress(t *testing.T) {
	// A name can get a virtual host of its own, where its routes lack their condition on the host.
	withoutMatch := func(p *ir.Program, r simulator.Request) handling {
		h := handlingOf(p, r)
		for i, o := range h.Outcomes {
			if o.Matched != nil {
				h.Outcomes[i].Matched = new(*o.Matched)
				h.Outcomes[i].Matched.Match = ir.Match{}
			}
		}
		return h
	}
	base := decodeTenantInput(t, tenantManifests(sharedAddress)+tenantSecrets(t)).addTo(snapshot.Empty())
	n, requests := neighbor{sharedAddressTemplates, withoutMatch}, requestsOfTenantA(8080, 8443)
	newCompiler := func(mode tenancy.Mode) *translators.Compiler {
		return newTenantCompilerWith(emissary.Options{DefaultListeners: true}, mode, nil)
	}
	for seed := range uint64(2) {
		compiler, steps := newCompiler(tenancy.Enforce), 0
		compile := func(s *snapshot.Snapshot) *translators.Result {
			r := compiler.Compile(s)
			steps++
			if steps%10 == 0 && programJSON(t, r) != programJSON(t, newCompiler(tenancy.Enforce).Compile(s)) {
				t.Fatalf("seed %d step %d: the incremental result differs from a cold compile", seed, steps)
			}
			return r
		}
		expectDestinations(t, compile(base), "8080 a.test/ = a; 8443 a.test/cart/1 = a; 8443 x.a.test/cart/1 = a; 8443 api.test/a/1 = a")
		if found := n.findChange(t, compile, base, requests, seed, testenv.Effort(200, 1000, 2500)); found != "" {
			t.Errorf("seed %d, %s", seed, found)
		}
	}
	if n.findChange(t, newCompiler(tenancy.Warn).Compile, base, requests, 0, 100) == "" {
		t.Error("the test finds no interference without isolation")
	}
}

// TestTenantNonInterferenceOnEnvoy runs a sample through `serve`, which adds the fallback for invalid objects.
//
//test:race
func TestTenantNonInterferenceOnEnvoy(t *testing.T) {
	ports := map[uint32]int{7900: backend(t, "b")}
	for i, free := range porttest.Free(t, 6) {
		ports[[]uint32{7080, 7443, 7081, 7444, 7001, 7002}[i]] = free
	}
	expand := func(lines string) string {
		return regexp.MustCompile(`\b7\d{3}\b`).ReplaceAllStringFunc(tenantManifests(lines), func(text string) string {
			n, _ := strconv.Atoi(text)
			return strconv.Itoa(ports[uint32(n)])
		})
	}
	platform := expand(tenantPlatform+tenantWildcardHost+tenantOwnHosts+"Mapping free/all hostname: '*', prefix: /, precedence: 1, service: '127.0.0.1:7900'") + tenantSecrets(t) +
		fmt.Sprintf("---\n{apiVersion: v1, kind: Endpoints, metadata: {name: web, namespace: a}, subsets: [{addresses: [{ip: 127.0.0.1}], ports: [{port: %d}]}]}\n", backend(t, "a"))
	s := start(t, map[string]string{"platform.yaml": platform})
	send := func(r simulator.Request) string {
		request, err := http.NewRequestWithContext(t.Context(), r.Method, fmt.Sprintf("%s://127.0.0.1:%d%s", r.Scheme, ports[r.Port], r.Path), nil)
		if err != nil {
			t.Fatal(err)
		}
		request.Host = r.Host
		transport := &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{ServerName: r.SNI, InsecureSkipVerify: true}}
		response, err := transport.RoundTrip(request)
		if err != nil {
			return "no response"
		}
		defer response.Body.Close()
		body, _ := io.ReadAll(response.Body)
		out := fmt.Sprintf("%d %s %s %s", response.StatusCode, body, response.Header["Server"], response.Header["X-Owner"])
		if response.TLS != nil {
			out += fmt.Sprint(response.TLS.PeerCertificates[0].DNSNames)
		}
		return out
	}
	await := func(request, prefix string) {
		testenv.Eventually(t, request, func() bool { return strings.HasPrefix(send(tenantRequest(request)), prefix) })
	}
	for _, request := range []string{"7080 a.test/cart/1", "7443 a.test/cart/1", "7081 a.test/cart/1", "7080 x.a.test/cart/1", "7080 api.test/a/1", "7443 x.a.test/any/"} {
		await(request, "200 a")
	}
	await("7080 other.test/", "200 b")
	requests := requestsOfTenantA(7080, 7443, 7081)
	var want []string
	for _, r := range requests {
		want = append(want, send(r))
	}
	rng := rand.New(rand.NewPCG(1, 1))
	for round := range 8 {
		// The platform's marker shows that Envoy has the round, whatever tenant b's objects do to each other.
		lines := fmt.Sprintf("Mapping default/marker hostname: other.test, prefix: /, precedence: 2, rewrite: /round%d, service: '127.0.0.1:7900'\n", round) +
			"Mapping b/all hostname: '*', prefix: '.*', prefix_regex: true, precedence: 9, service: '127.0.0.1:7900'\n"
		for range min(round, 1) * 20 {
			lines += randomLine(rng, neighborTemplates) + "\n"
		}
		s.write("b.yaml", expand(lines))
		if await("7080 other.test/", fmt.Sprintf("200 b /round%d", round)); round == 0 {
			await("7080 api.test/b?q", "200 b")
		}
		for i, r := range requests {
			if got := send(r); got != want[i] {
				t.Fatalf("%s on port %d: got %q, want %q with\n%s", r, r.Port, got, want[i], lines)
			}
		}
	}
}
