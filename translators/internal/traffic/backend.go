package traffic

import (
	"cmp"
	"fmt"
	"net/netip"
	"strings"
	"time"

	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/translators/feature"
	"github.com/chancery-gateway/chancery/translators/internal/httptext"
	"github.com/chancery-gateway/chancery/translators/internal/policyfield"
	"github.com/chancery-gateway/chancery/translators/internal/serviceport"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// Each field of spec.backend is a setting of its own.

func backendOf(s *spec) v1alpha1.Backend { return policyfield.ValueOr(s.Backend, v1alpha1.Backend{}) }

// ConcernsEndpoints reports whether a setting needs Envoy to know a Service's endpoints, and not only its cluster IP.
func ConcernsEndpoints(s values) bool {
	startsSlowly := policyfield.ValueOr(s.SlowStartMillis, 0) > 0
	asksForEndpoints := s.Standby != nil || policyfield.ValueOr(s.Routing, "") == routingEndpoints
	return asksForEndpoints || startsSlowly || s.LoadBalancer != nil || s.SessionPersistence != nil || s.HealthCheck != nil || s.OutlierDetection != nil
}

var backendConnectTimeout = &setting[string, int64]{
	path: "spec.backend.connectTimeout",
	from: func(s *spec) *string { return nonEmpty(backendOf(s).ConnectTimeout) },
	to:   func(s *values) **int64 { return &s.ConnectTimeoutMillis },
	translate: func(t policyfield.Checker, path string, value *string) *int64 {
		return t.Millis(path, *value, time.Millisecond)
	},
	own: func(r *Route, inherited *int64) (*int64, bool) {
		if inherited == nil || r.Cluster == nil {
			return nil, false
		}
		return new(r.Cluster.ConnectTimeoutMillis), r.Mapping.ConnectTimeout != nil
	},
	numbers: func(millis *int64, f NumberFunc) { *millis = f("connect_timeout_ms", *millis) },
	cluster: func(_ *Route, c *ir.Cluster, millis *int64) { c.ConnectTimeoutMillis = *millis },
}

var backendIdleTimeout = &setting[string, int64]{
	path:      "spec.backend.idleTimeout",
	from:      func(s *spec) *string { return nonEmpty(backendOf(s).IdleTimeout) },
	to:        func(s *values) **int64 { return &s.ConnectionIdleMillis },
	translate: timeout,
	own: func(r *Route, inherited *int64) (*int64, bool) {
		if inherited == nil || r.Cluster == nil {
			return nil, false
		}
		return r.Cluster.IdleTimeoutMillis, r.Mapping.ClusterIdleTimeout != nil
	},
	numbers: func(millis *int64, f NumberFunc) { *millis = f("cluster_idle_timeout_ms", *millis) },
	cluster: func(_ *Route, c *ir.Cluster, millis *int64) { c.IdleTimeoutMillis = millis },
}

var backendKeepalive = &setting[v1alpha1.TCPKeepalive, ir.Keepalive]{
	path:      "spec.backend.tcpKeepalive",
	from:      func(s *spec) *v1alpha1.TCPKeepalive { return backendOf(s).TCPKeepalive },
	to:        func(s *values) **ir.Keepalive { return &s.Keepalive },
	translate: keepalive,
	own:       func(r *Route, _ *ir.Keepalive) (*ir.Keepalive, bool) { return nil, r.Mapping.KeepAlive != nil },
	cluster:   func(_ *Route, c *ir.Cluster, k *ir.Keepalive) { c.Keepalive = k },
}

func keepalive(t policyfield.Checker, path string, c *v1alpha1.TCPKeepalive) *ir.Keepalive {
	// Linux rejects larger socket options, and every connection would fail.
	const maxSeconds, maxProbes = 32767, 127
	seconds := func(path, value string) *uint32 {
		millis := t.Millis(path, value, time.Second)
		if millis == nil {
			return nil
		}
		if *millis > maxSeconds*1000 {
			t.Invalid(path, fmt.Sprintf("%q is too long", value), "use at most 9h")
		}
		return new(uint32(*millis / 1000))
	}
	return &ir.Keepalive{
		Time:     seconds(path+".idleTime", c.IdleTime),
		Interval: seconds(path+".interval", c.Interval),
		Probes:   t.Number(path+".probes", c.Probes, 1, maxProbes),
	}
}

var backendSlowStart = &setting[string, int64]{
	path:      "spec.backend.slowStart",
	from:      func(s *spec) *string { return nonEmpty(backendOf(s).SlowStart) },
	to:        func(s *values) **int64 { return &s.SlowStartMillis },
	translate: timeout,
	cluster:   setSlowStart,
}

func setSlowStart(r *Route, c *ir.Cluster, millis *int64) {
	switch {
	case *millis == 0:
	case c.LoadBalancer == "ring_hash", c.LoadBalancer == "maglev":
		r.ineffective("backend.slowStart", "the load balancer selects endpoints by a hash", "use RoundRobin or LeastRequest")
	default:
		c.SlowStartMillis = *millis
		r.needsEndpoints(c, "backend.slowStart")
	}
}

var backendProxyProtocol = &setting[string, string]{
	path:      "spec.backend.proxyProtocol",
	from:      func(s *spec) *string { return nonEmpty(backendOf(s).ProxyProtocol) },
	to:        func(s *values) **string { return &s.ProxyProtocol },
	translate: enumeration("V1", "V2", "None"),
	cluster:   setProxyProtocol,
}

func enumeration(allowed ...string) func(policyfield.Checker, string, *string) *string {
	return func(t policyfield.Checker, path string, value *string) *string {
		return new(t.OneOf(path, *value, allowed...))
	}
}

// maxProxiedIdleMillis bounds the idle time of a connection with a PROXY header. It serves one client connection and outlives it,
// and circuit breakers do not limit such connections, so they could use up the file descriptors of the shared Envoy.
const maxProxiedIdleMillis = 5000

func setProxyProtocol(_ *Route, c *ir.Cluster, version *string) {
	c.ProxyProtocol = map[string]uint32{"V1": 1, "V2": 2}[*version]
	if c.ProxyProtocol == 0 {
		return
	}
	if idle := policyfield.ValueOr(c.IdleTimeoutMillis, 0); idle == 0 || idle > maxProxiedIdleMillis {
		c.IdleTimeoutMillis = new(int64(maxProxiedIdleMillis))
	}
}

var backendTLS = &setting[v1alpha1.BackendTLS, ir.UpstreamTLS]{
	path:      "spec.backend.tls",
	from:      func(s *spec) *v1alpha1.BackendTLS { return backendOf(s).TLS },
	to:        func(s *values) **ir.UpstreamTLS { return &s.TLS },
	translate: upstreamTLS,
	cluster:   setTLS,
}

func upstreamTLS(t policyfield.Checker, path string, c *v1alpha1.BackendTLS) *ir.UpstreamTLS {
	out := &ir.UpstreamTLS{SNI: c.ServerName}
	if c.ServerName != "" && httptext.CheckHostname(c.ServerName) != nil {
		// Without the whole setting, requests would travel in clear text.
		out.SNI = ""
		t.Omitted(path+".serverName", fmt.Sprintf("%q is not a valid DNS name", c.ServerName), "use a name such as shop.example.com")
	}
	if !c.InsecureSkipVerify {
		out.Validation = feature.SystemCA(nil).Name
	}
	return out
}

// setTLS adds verification to a backend's own TLS settings, but never removes it: a route's author must not turn off the
// verification of a BackendTLSPolicy.
func setTLS(r *Route, c *ir.Cluster, tls *ir.UpstreamTLS) {
	own, service := c.TLS, cmp.Or(c.Host, c.Service+"."+c.Namespace)
	// Apart from an appProtocol, only a BackendTLSPolicy and a custom backend, which can skip verification on purpose, have a source.
	source, isExplicit := c.Sources.Of("backend.tls")
	switch verifies := tls.Validation != ""; {
	case own == nil:
		c.TLS = TLSFor(tls, cmp.Or(tls.SNI, service))
	case source.At == serviceport.Field:
		c.TLS = TLSFor(tls, cmp.Or(tls.SNI, service))
		c.Sources = c.Sources.With(ir.Source{Field: "backend.tls"}) // The Service is no longer the source.
	case verifies == (own.Validation != ""):
	case verifies && !isExplicit:
		c.TLS = TLSFor(tls, cmp.Or(tls.SNI, own.SNI, service))
		c.TLS.Certificate = own.Certificate
		c.TLS.Params = own.Params
	default:
		r.ineffective("backend.tls", "the backend's own TLS settings take precedence", "change or remove those settings")
	}
}

// TLSFor returns the settings of backend.tls for the server with a DNS name or an IP address.
func TLSFor(tls *ir.UpstreamTLS, server string) *ir.UpstreamTLS {
	server = strings.TrimSuffix(server, ".")
	out := &ir.UpstreamTLS{Validation: tls.Validation}
	if _, err := netip.ParseAddr(server); err != nil { // an address is not a valid SNI
		out.SNI = server
	}
	if tls.Validation != "" {
		out.VerifySAN = []string{server}
	}
	return out
}

var backendHTTPVersion = &setting[string, string]{
	path:      "spec.backend.httpVersion",
	from:      func(s *spec) *string { return nonEmpty(backendOf(s).HTTPVersion) },
	to:        func(s *values) **string { return &s.HTTPVersion },
	translate: enumeration("HTTP1", "HTTP2", "Client", "Negotiated"),
	cluster:   setHTTPVersion,
}

func setHTTPVersion(r *Route, c *ir.Cluster, version *string) {
	switch {
	case c.HTTP2: // The route or the Service port declares gRPC or h2c, which a Gateway's default must not break.
	case *version == "HTTP1":
	case c.TLS != nil && len(c.TLS.Params.ALPN) > 0 && *version != "Negotiated":
		r.ineffective("backend.httpVersion", "the backend's TLS settings have their own ALPN list", "use Negotiated, or remove the list")
	case *version == "HTTP2":
		c.HTTP2 = true
	case *version == "Client":
		c.HTTPVersion = ir.HTTPVersionOfClient
	case c.TLS == nil:
		r.ineffective("backend.httpVersion", "only a backend with TLS can negotiate a version", "add backend.tls, or use Client or HTTP2")
	default:
		c.HTTPVersion = ir.HTTPVersionNegotiated
	}
}
