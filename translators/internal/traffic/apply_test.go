package traffic

import (
	"strings"
	"testing"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators/ir"
)

const cannotWork = " of a RoutePolicy cannot work: "

// newRoute returns a forwarding route of the namespace shop.
func newRoute(kind string) *Route {
	return &Route{
		Route:    &ir.Route{Match: ir.Match{PathKind: ir.PathPrefix, Path: "/"}, Forward: &ir.Forward{}},
		Source:   &snapshot.Object{Ref: snapshot.Ref{Kind: kind, Namespace: "shop", Name: "web"}},
		Rewriter: &snapshot.Object{Ref: snapshot.Ref{Kind: "RoutePolicy", Namespace: "shop", Name: "web"}},
	}
}

func warningsOf(r *Route) string {
	var messages []string
	for _, d := range r.Diagnostics {
		messages = append(messages, d.Message)
	}
	return strings.Join(messages, "\n")
}

func TestApplyToCluster(t *testing.T) {
	t.Parallel()
	verified := &ir.UpstreamTLS{SNI: "own.test", Validation: "ca"}
	withALPN := &ir.UpstreamTLS{Params: ir.TLSParams{ALPN: []string{"h2"}}}
	const hashes = "backend.slowStart" + cannotWork + "the load balancer selects endpoints by a hash"
	for _, c := range []struct {
		name, spec string
		cluster    ir.Cluster
		// want is nil if the cluster stays as it is.
		want    *ir.Cluster
		warning string
	}{
		{name: "no slow start with a hash", spec: "backend: {slowStart: 0s}", cluster: ir.Cluster{LoadBalancer: "maglev"}},
		{name: "slow start with Maglev", spec: "backend: {slowStart: 1s}", cluster: ir.Cluster{LoadBalancer: "maglev"}, warning: hashes},
		{name: "slow start with RingHash", spec: "backend: {slowStart: 1s}", cluster: ir.Cluster{LoadBalancer: "ring_hash"}, warning: hashes},
		{name: "no PROXY header", spec: "backend: {proxyProtocol: None}"},
		{name: "PROXY header bounds the idle time", spec: "backend: {proxyProtocol: V1, idleTimeout: 1m}",
			want: &ir.Cluster{ProxyProtocol: 1, IdleTimeoutMillis: new(int64(5000))}},
		{name: "own verification stays", spec: "backend: {tls: {insecureSkipVerify: true}}", cluster: ir.Cluster{TLS: verified},
			warning: "backend.tls" + cannotWork + "the backend's own TLS settings take precedence"},
		{name: "own TLS also verifies", spec: "backend: {tls: {}}", cluster: ir.Cluster{TLS: verified}},
		{name: "gRPC backend keeps HTTP/2", spec: "backend: {httpVersion: Client}", cluster: ir.Cluster{HTTP2: true}},
		{name: "HTTP1", spec: "backend: {httpVersion: HTTP1}"},
		{name: "HTTP2 with TLS", spec: "backend: {httpVersion: HTTP2}", cluster: ir.Cluster{TLS: verified}, want: &ir.Cluster{TLS: verified, HTTP2: true}},
		{name: "HTTP2 with an ALPN list", spec: "backend: {httpVersion: HTTP2}", cluster: ir.Cluster{TLS: withALPN},
			warning: "backend.httpVersion" + cannotWork + "the backend's TLS settings have their own ALPN list"},
		{name: "Negotiated with an ALPN list", spec: "backend: {httpVersion: Negotiated}", cluster: ir.Cluster{TLS: withALPN},
			want: &ir.Cluster{TLS: withALPN, HTTPVersion: ir.HTTPVersionNegotiated}},
		{name: "Negotiated without TLS", spec: "backend: {httpVersion: Negotiated}",
			warning: "backend.httpVersion" + cannotWork + "only a backend with TLS can negotiate a version"},
		{name: "strict DNS", spec: "loadBalancer: {type: RoundRobin}", cluster: ir.Cluster{Host: "a.test", LoadBalancer: "round_robin"}},
		{name: "logical DNS", spec: "loadBalancer: {type: RoundRobin}",
			cluster: ir.Cluster{Discovery: ir.DiscoveryLogicalDNS, Host: "a.test", LoadBalancer: "round_robin"},
			warning: "loadBalancer" + cannotWork + "with logical_dns, Envoy treats a.test as one endpoint"},
		{name: "logical DNS of a Service, which gets endpoints", spec: "loadBalancer: {type: RoundRobin}",
			cluster: ir.Cluster{Discovery: ir.DiscoveryLogicalDNS, Service: "web", LoadBalancer: "round_robin"}},
		{name: "gRPC health check with HTTP/1.1", spec: "healthCheck: {grpc: {}}",
			warning: "the gRPC health check of a RoutePolicy is ignored, because the backend uses HTTP/1.1"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			r, cluster, want := newRoute("HTTPRoute"), c.cluster, c.cluster
			if c.want != nil {
				want = *c.want
			}
			r.Apply(validSettings(t, c.spec), &cluster)
			testenv.Equal(t, "cluster", cluster, want)
			testenv.Equal(t, "warnings", warningsOf(r), c.warning)
		})
	}
}

func TestHealthCheckUsesRewrittenHost(t *testing.T) {
	t.Parallel()
	apply := func(check string) (ir.HealthCheck, string) {
		r, cluster := newRoute("HTTPRoute"), &ir.Cluster{HTTP2: true}
		r.Forward.HostRewrite = "internal.test"
		r.Apply(validSettings(t, "healthCheck: {"+check+"}"), cluster)
		return cluster.HealthChecks[0], warningsOf(r)
	}
	check, _ := apply("grpc: {service: cart}")
	testenv.Equal(t, "gRPC", check.GRPC, &ir.GRPCHealthCheck{Service: "cart", Authority: "internal.test"})
	check, _ = apply("http: {path: /}")
	testenv.Equal(t, "HTTP", check.HTTP.Host, "internal.test")
	check, warnings := apply("http: {path: /, host: own.test}")
	testenv.Equal(t, "written host", check.HTTP.Host, "own.test")
	testenv.Equal(t, "warnings for a valid host", warnings, "")
	_, warnings = apply("http: {path: /, host: own.test/}")
	testenv.Equal(t, "warnings for an invalid host", warnings, "healthCheck.http.host"+cannotWork+`"own.test/" is not a valid host`)
}

func TestApplyWarnsAboutRoute(t *testing.T) {
	t.Parallel()
	const (
		moves      = cannotWork + "the weights select a backend for each request, so a session can move between backends"
		cookiePath = "sessionPersistence: {cookie: s, path: /shop/cart}"
		noCookie   = "sessionPersistence.path" + cannotWork + "browsers do not send a cookie for /shop/cart to "
		buffered   = "bodyLimit: {maxBytes: 1024, buffer: true}"
	)
	match := func(kind ir.PathKind, path string) func(*Route) {
		return func(r *Route) { r.Match = ir.Match{PathKind: kind, Path: path} }
	}
	twoBackends := func(r *Route) { r.Forward.Clusters = make([]ir.WeightedCluster, 2) }
	for _, c := range []struct {
		name, spec string
		edit       func(*Route)
		want       string
	}{
		{"rewrite of whole segments", `rewrite: {pattern: "^/pub/?(.*)", substitution: '/public/\1'}`, match(ir.PathSegments, "/pub"), ""},
		{"rewrite of a prefix with a slash", `rewrite: {pattern: "^/pub/(.*)", substitution: '/public/\1'}`, match(ir.PathPrefix, "/pub/"), ""},
		{"rewrite that requires a slash", `rewrite: {pattern: "^/pub(/|$)(.*)", substitution: '/public/\2'}`, match(ir.PathPrefix, "/pub"), ""},
		{"cookie path below a prefix", cookiePath, match(ir.PathPrefix, "/shop"), ""},
		{"cookie path below an exact path", cookiePath, match(ir.PathExact, "/shop"), noCookie + "/shop"},
		{"cookie path of another prefix", cookiePath, match(ir.PathPrefix, "/blog"), noCookie + "/blog"},
		{"cookie path and a regular expression", cookiePath, match(ir.PathRegex, "/[a-z]+/cart"), ""},
		{"cookie with two backends", "sessionPersistence: {cookie: s}", twoBackends, ""},
		{"header with two backends", "sessionPersistence: {header: x-s}", twoBackends, "sessionPersistence.header" + moves},
		{"session on a share", "sessionPersistence: {cookie: s}", func(r *Route) { r.Match.Fraction = &ir.Fraction{} }, "sessionPersistence" + moves},
		{"session on a split", "sessionPersistence: {cookie: s}", func(r *Route) { r.Split = []ir.Origin{{Name: "canary"}} }, "sessionPersistence" + moves},
		{"buffer with a negotiated version", buffered + ", backend: {httpVersion: Negotiated}", nil,
			"bodyLimit.buffer" + cannotWork + "with backend.httpVersion Negotiated, the route can carry gRPC streams, which hang in the buffer"},
		{"limit without a buffer", "bodyLimit: {maxBytes: 20000000}, backend: {httpVersion: HTTP2}", nil, ""},
		{"buffer above 10 MiB", "bodyLimit: {maxBytes: 20000000, buffer: true}", nil,
			"bodyLimit of a RoutePolicy is too large for request buffering, so a chunked body reaches the backend without Content-Length"},
		{"try as long as the request", "timeouts: {request: 1s}, retry: {perTryTimeout: 1s}", nil,
			"retry.perTryTimeout" + cannotWork + "the request timeout of 1000 ms ends the first try"},
		{"backoff as long as the request", "timeouts: {request: 1s}, retry: {backoff: 1s}", nil,
			"retry.backoff" + cannotWork + "the request timeout of 1000 ms can expire before the first retry"},
		{"try limited by backendRequest", "timeouts: {request: 1s}, retry: {perTryTimeout: 1s}",
			func(r *Route) { r.HTTPRule.Timeouts = &gw.HTTPRouteTimeouts{BackendRequest: new(gw.Duration("1s"))} }, ""},
		{"rule with its own retries", "timeouts: {request: 1s}, retry: {backoff: 1s}", func(r *Route) { r.HTTPRule.Retry = &gw.HTTPRouteRetry{} }, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			r := newRoute("HTTPRoute")
			if c.edit != nil {
				c.edit(r)
			}
			r.Apply(validSettings(t, c.spec), nil)
			testenv.Equal(t, "warnings", warningsOf(r), c.want)
		})
	}
}

func TestApplyKeepsOtherSettingsOfRoute(t *testing.T) {
	t.Parallel()
	r := newRoute("HTTPRoute")
	r.Forward.Upgrades = []string{"WebSocket"}
	r.Features = []*ir.Feature{{GRPCWeb: &ir.GRPCWeb{}}, {BodyLimit: &ir.BodyLimit{MaxBytes: 1, Buffer: true}}}
	r.Apply(validSettings(t, "upgrades: [websocket, spdy/3.1], bodyLimit: {maxBytes: 1024}, timeouts: {request: 0s}"), nil)
	testenv.Equal(t, "upgrades", r.Forward.Upgrades, []string{"WebSocket", "spdy/3.1"})
	testenv.Equal(t, "features", len(r.Features), 2)
	testenv.Equal(t, "limit that replaces a buffer", r.Features[1].BodyLimit, &ir.BodyLimit{MaxBytes: 1024, Buffer: true})
	testenv.Equal(t, "idle timeout of an unlimited request", r.Forward.IdleTimeoutMillis, new(int64(0)))
}

func TestUsesClusterIP(t *testing.T) {
	t.Parallel()
	const routing = "backend: {routing: Service}"
	for _, c := range []struct {
		name, spec  string
		edit        func(*Route, *ir.Cluster)
		want, warns bool
	}{
		{name: "plain Service", spec: routing, want: true},
		{name: "external host", spec: routing, edit: func(_ *Route, c *ir.Cluster) { c.Service = "" }},
		{name: "cluster without endpoints", spec: routing, edit: func(_ *Route, c *ir.Cluster) { *c = ir.Cluster{Service: "web"} }, want: true},
		{name: "own load balancer", spec: routing, edit: func(_ *Route, c *ir.Cluster) { c.LoadBalancer = "maglev" }, warns: true},
		{name: "own health check", spec: routing, edit: func(_ *Route, c *ir.Cluster) { c.HealthChecks = make([]ir.HealthCheck, 1) }, warns: true},
		{name: "own session", spec: routing, warns: true,
			edit: func(r *Route, _ *ir.Cluster) {
				r.Features = []*ir.Feature{{SessionPersistence: &ir.SessionPersistence{}}}
			}},
		{name: "own standby", spec: routing, warns: true,
			edit: func(_ *Route, c *ir.Cluster) {
				c.EndpointSet = ir.EndpointRequest{Name: "k8s/shop/web/80", Namespace: "shop"}.WithStandby("sorry", 80).Name
			}},
		{name: "standby", spec: "backend: {routing: Service, standby: {name: sorry, port: 80}}", warns: true},
		{name: "slow start", spec: "backend: {routing: Service, slowStart: 1s}", warns: true},
		{name: "load balancer", spec: routing + ", loadBalancer: {type: RoundRobin}", warns: true},
		{name: "session", spec: routing + ", sessionPersistence: {cookie: s}", warns: true},
		{name: "health check", spec: routing + ", healthCheck: {tcp: {}}", warns: true},
		{name: "outlier detection", spec: routing + ", outlierDetection: {}", warns: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			r, cluster := newRoute("HTTPRoute"), &ir.Cluster{Service: "web", Discovery: ir.DiscoveryEDS, LoadBalancer: "round_robin"}
			if c.edit != nil {
				c.edit(r, cluster)
			}
			testenv.Equal(t, "result", r.UsesClusterIP(validSettings(t, c.spec), cluster), c.want)
			testenv.Equal(t, "has a warning", len(r.Diagnostics) == 1, c.warns)
		})
	}
}

func TestStandbyNeedsServiceOfSameNamespace(t *testing.T) {
	t.Parallel()
	const otherBackend = "backend.standby" + cannotWork + "a backend is not a Service of the route's namespace"
	for _, c := range []struct {
		name, policyNamespace string
		cluster               ir.Cluster
		warning               string
	}{
		{"one namespace", "shop", ir.Cluster{Namespace: "shop", Service: "web"}, ""},
		{"policy elsewhere", "other", ir.Cluster{Namespace: "shop", Service: "web"},
			"backend.standby" + cannotWork + "the policy is in another namespace than the route"},
		{"Service elsewhere", "shop", ir.Cluster{Namespace: "other", Service: "web"}, otherBackend},
		{"several targets", "shop", ir.Cluster{Namespace: "shop", Service: "web", More: make([]ir.Target, 1)}, otherBackend},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			r, standby := newRoute("HTTPRoute"), &ir.Standby{Policy: snapshot.Ref{Namespace: c.policyNamespace}}
			testenv.Equal(t, "has the standby", r.StandbyFor(standby, &c.cluster) == standby, c.warning == "")
			testenv.Equal(t, "warnings", warningsOf(r), c.warning)
		})
	}
}

// ownFieldsOf lets a route override the settings, and returns those that it keeps and the fields that the policy still supplies.
func ownFieldsOf(t *testing.T, r *Route, spec string) (s values, supplied []string) {
	t.Helper()
	records := SourcesOf(&ir.RoutePolicy{Origin: r.Rewriter, Settings: validSettings(t, spec)})
	r.Sources = r.Sources.With(records...)
	s = r.WithOwnFields(validSettings(t, spec))
	for _, record := range records {
		if source, _ := r.Sources.Of(record.Field); source.Object == r.Rewriter.Ref {
			supplied = append(supplied, record.Field)
		}
	}
	return s, supplied
}

func TestOwnRewriteTakesPrecedence(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, kind, mapping, prefix string
		inherits                    bool
	}{
		{"default of a Mapping", "Mapping", "", "/", true},
		{"written in a Mapping", "Mapping", "rewrite: /", "/", false},
		{"filter of an HTTPRoute", "HTTPRoute", "", "/", false},
		{"another prefix", "Ingress", "", "/a", false},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			r := newRoute(c.kind)
			r.Mapping = decodeFlow[v3alpha1.MappingSpec](t, c.mapping)
			r.Forward.PrefixRewrite = &c.prefix
			s, _ := ownFieldsOf(t, r, "rewrite: {pattern: ^/a, substitution: /b}")
			testenv.Equal(t, "inherits", s.Rewrite != nil, c.inherits)
		})
	}
}

func TestOwnFieldsOfMapping(t *testing.T) {
	t.Parallel()
	newMapping := func(cluster *ir.Cluster) *Route {
		r := newRoute("Mapping")
		r.Mapping = decodeFlow[v3alpha1.MappingSpec](t,
			"timeout_ms: 7, connect_timeout_ms: 7, cluster_idle_timeout_ms: 7, circuit_breakers: [{max_requests: 7}], retry_policy: {}")
		r.Forward = &ir.Forward{TimeoutMillis: 7, Retry: &ir.RetryPolicy{On: "5xx"}}
		r.Cluster = cluster
		return r
	}
	own := &ir.Cluster{ConnectTimeoutMillis: 7, IdleTimeoutMillis: new(int64(7)), CircuitBreakers: []ir.CircuitBreaker{
		{Priority: "high", MaxRequests: new(uint32(8))},
		{Priority: "default", MaxRequests: new(uint32(7))},
	}}
	const policy = "timeouts: {request: 1s, idle: 1s}, retry: {maxBodyBytes: 9}, backend: {connectTimeout: 1s, idleTimeout: 1s}, " +
		"circuitBreaker: {maxRequests: 1, maxRetries: 1}"
	breaker := &ir.CircuitBreaker{MaxRequests: new(uint32(7)), MaxRetries: new(uint32(1))}

	r := newMapping(own)
	s, supplied := ownFieldsOf(t, r, policy)
	testenv.Equal(t, "timeouts", []int64{*s.TimeoutMillis, *s.ConnectTimeoutMillis, *s.ConnectionIdleMillis}, []int64{7, 7, 7})
	testenv.Equal(t, "retries", s.Retry, &ir.RetryPolicy{On: "5xx", MaxBodyBytes: 9})
	testenv.Equal(t, "circuit breaker", s.CircuitBreaker, breaker)
	testenv.Equal(t, "fields of the policy", supplied, []string{"timeouts.idle", "circuitBreaker.maxRetries"})

	// Settings that no policy has must not copy the cluster.
	s, _ = ownFieldsOf(t, newMapping(own), "")
	testenv.Equal(t, "backend settings without a policy", s.BackendSettings, ir.BackendSettings{})

	s, _ = ownFieldsOf(t, newMapping(nil), policy)
	testenv.Equal(t, "timeouts without a cluster", []int64{*s.ConnectTimeoutMillis, *s.ConnectionIdleMillis}, []int64{1000, 1000})

	r = newMapping(own)
	r.Mapping = v3alpha1.MappingSpec{}
	s, _ = ownFieldsOf(t, r, policy)
	testenv.Equal(t, "limit in place of the Module resource's", *s.CircuitBreaker.MaxRequests, 1)
}

func TestOnlyOwnCORSTakesPrecedence(t *testing.T) {
	t.Parallel()
	for _, isGlobal := range []bool{false, true} {
		r := newRoute("Mapping")
		r.CORS = &ir.CORS{Global: isGlobal}
		s, _ := ownFieldsOf(t, r, `cors: {allowOrigins: ["*"]}`)
		testenv.Equal(t, "inherits", s.CORS != nil, isGlobal)
	}
}

func TestOwnBodyLimitMustBeWritten(t *testing.T) {
	t.Parallel()
	limit := ir.Feature{At: "metadata.annotations.size", BodyLimit: &ir.BodyLimit{MaxBytes: 1}}
	for _, c := range []struct {
		name, annotation string
		feature          ir.Feature
		inherits         bool
	}{
		{"written", "1", limit, false},
		{"default of a Wasm module", "", limit, true},
		{"another feature", "", ir.Feature{GRPCWeb: &ir.GRPCWeb{}}, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			r := newRoute("Ingress")
			r.Source.Annotations = map[string]string{"size": c.annotation}
			r.Features = []*ir.Feature{&c.feature}
			s, _ := ownFieldsOf(t, r, "bodyLimit: {maxBytes: 9}")
			testenv.Equal(t, "inherits", s.BodyLimit != nil, c.inherits)
		})
	}
}

func TestTimeoutsOfRuleAndPolicy(t *testing.T) {
	t.Parallel()
	const retries = "retry: {attempts: 1}"
	request := func(d string) string { return "timeouts: {request: " + d + "}, " }
	for _, c := range []struct {
		name, rule, policy string
		// ruleMillis is the request timeout from the front end. A perTry of 0 means none.
		ruleMillis, request, perTry int64
		isFromPolicy                bool
	}{
		{"empty timeouts", "timeouts: {}", request("9s"), 0, 9000, 0, true},
		{"own request timeout", "timeouts: {request: 2s}", request("9s"), 2000, 2000, 0, false},
		{"only try", "timeouts: {backendRequest: 2s}", request("9s"), 2000, 2000, 0, false},
		{"both timeouts with retries", "timeouts: {request: 9s, backendRequest: 2s}", request("9s") + retries, 2000, 9000, 2000, false},
		{"own request timeout with retries", "timeouts: {request: 3s, backendRequest: 2s}", request("9s") + retries, 2000, 3000, 2000, false},
		{"two tries and a pause", "timeouts: {backendRequest: 2s}", retries, 2000, 4250, 2000, false},
		{"inherited request timeout", "timeouts: {backendRequest: 2s}", request("9s") + retries, 2000, 9000, 2000, true},
		{"inherited timeout below one try", "timeouts: {backendRequest: 2s}", request("1s") + retries, 2000, 2000, 2000, false},
		{"inherited timeout is off", "timeouts: {backendRequest: 2s}", request("0s") + retries, 2000, 0, 2000, true},
		{"unlimited tries", "timeouts: {backendRequest: 0s}", request("9s") + retries, 0, 0, 0, false},
		{"own retries and a short inherited timeout", "timeouts: {backendRequest: 2s}, retry: {}", request("1s"), 0, 2000, 2000, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			r := newRoute("HTTPRoute")
			r.HTTPRule = decodeFlow[gw.HTTPRouteRule](t, c.rule)
			r.Forward.TimeoutMillis = c.ruleMillis
			if r.HTTPRule.Retry != nil {
				r.Forward.Retry = &ir.RetryPolicy{}
			}
			s, supplied := ownFieldsOf(t, r, c.policy)
			testenv.Equal(t, "request timeout", *s.TimeoutMillis, c.request)
			var perTry, want *int64
			if s.Retry != nil {
				perTry = s.Retry.PerTryTimeoutMillis
			}
			if c.perTry > 0 {
				want = &c.perTry
			}
			testenv.Equal(t, "timeout of a try", perTry, want)
			testenv.Equal(t, "the timeout is the policy's", len(supplied) > 0 && supplied[0] == "timeouts.request", c.isFromPolicy)
		})
	}
}
