package validator

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators/envoy"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// invalidObject is the origin of the parts that get a fault. The rest of the program has other origins.
var invalidObject = snapshot.Ref{Kind: "Fault", Name: "guilty"}

var invalidOrigins = []ir.Origin{invalidObject}

// validProgram is a valid program with one node of each kind, and pointers to the nodes that tests make invalid.
type validProgram struct {
	*ir.Program
	route    *ir.Route
	forward  *ir.Forward
	host     *ir.VirtualHost
	cluster  *ir.Cluster
	secret   *ir.Secret
	anchors  *ir.Secret
	set      *ir.EndpointSet
	listener *ir.Listener
	chain    *ir.FilterChain
	settings *ir.HTTPSettings
}

func newValidProgram(cert, key string) *validProgram {
	other := []ir.Origin{{Kind: "Other", Name: "innocent"}}
	s := &validProgram{Program: &ir.Program{Version: ir.Version}, settings: &ir.HTTPSettings{Origins: invalidOrigins}}
	s.forward = &ir.Forward{Clusters: []ir.WeightedCluster{{Cluster: "other"}}, TimeoutMillis: 3000}
	s.route = &ir.Route{Name: "guilty", Match: ir.Match{PathKind: ir.PathPrefix, Path: "/guilty/"}, Forward: s.forward, Origins: invalidOrigins}
	validRoute := &ir.Route{Name: "innocent", Match: ir.Match{PathKind: ir.PathPrefix, Path: "/"}, Forward: &ir.Forward{Clusters: []ir.WeightedCluster{{Cluster: "other"}}, TimeoutMillis: 3000}, Origins: other}
	s.host = &ir.VirtualHost{Name: "guilty", Domains: []string{"guilty.example.com"}, Routes: []*ir.Route{s.route, validRoute}, Origins: invalidOrigins}
	s.set = &ir.EndpointSet{Name: "guilty", Endpoints: []ir.Endpoint{{Address: "192.0.2.1", Port: 80}}, Origins: invalidOrigins}
	s.cluster = &ir.Cluster{Name: "guilty", Discovery: ir.DiscoveryEDS, EndpointSet: "guilty", ConnectTimeoutMillis: 3000, Origins: invalidOrigins}
	s.secret = &ir.Secret{Name: "guilty", Certificate: []byte(cert), Key: []byte(key), Origins: invalidOrigins}
	s.anchors = &ir.Secret{Name: "guilty/ca", CA: []byte(cert), Origins: invalidOrigins}
	s.chain = &ir.FilterChain{Name: "guilty", Match: ir.ChainMatch{ServerNames: []string{"guilty.example.com"}, Transport: "tls"}, TLS: &ir.DownstreamTLS{Certificates: []string{"guilty"}, Validation: "guilty/ca"},
		HTTP: &ir.HTTPChain{RouteConfig: "routes", StatPrefix: "x", Settings: s.settings}, Origins: invalidOrigins}
	s.listener = &ir.Listener{Name: "guilty", Address: "192.0.2.1", Port: 443, TLSInspector: true, Chains: []*ir.FilterChain{s.chain,
		{Name: "innocent", Match: ir.ChainMatch{Transport: "raw_buffer"}, HTTP: &ir.HTTPChain{RouteConfig: "routes", StatPrefix: "x", Settings: &ir.HTTPSettings{}}, Origins: other}}, Origins: invalidOrigins}
	s.Clusters = []*ir.Cluster{s.cluster, {Name: "other", Discovery: ir.DiscoveryStrictDNS, Host: "other.example.com", Port: 80, ConnectTimeoutMillis: 3000, Origins: other}}
	s.EndpointSets = []*ir.EndpointSet{s.set}
	s.Secrets = []*ir.Secret{s.secret, s.anchors}
	s.RouteConfigs = []*ir.RouteConfig{{Name: "routes", Origins: invalidOrigins, VirtualHosts: []*ir.VirtualHost{s.host, {Name: "innocent", Domains: []string{"innocent.example.com"}, Routes: []*ir.Route{validRoute}, Origins: other}}}}
	s.Listeners = []*ir.Listener{s.listener}
	return s
}

// The stages that can detect a fault.
const (
	byRule   = "a rule" // the emitter rejects it and creates no unit
	byEnvoy  = "Envoy"  // the validator rejects the unit
	harmless = "nobody" // Envoy accepts it, and no request is affected
)

// TestInvalidConfigs injects one fault at a time into a valid program. The list covers configuration that Envoy 1.40 rejects or
// silently accepts. An emitter rule or the validator must detect each harmful fault and report it on its own object, and
// Envoy must accept the remaining resources.
func TestInvalidConfigs(t *testing.T) {
	cert, key := keyPair(t)
	_, otherKey := keyPair(t)
	header := func(name, value string) func(*validProgram) {
		return func(s *validProgram) { s.route.RequestHeaders.Add = []ir.HeaderValue{{Name: name, Value: value}} }
	}
	lua := func(code string) func(*validProgram) {
		return func(s *validProgram) {
			s.chain.HTTP.Filters = []*ir.Filter{{Name: ir.FilterLua, Origins: invalidOrigins, Config: &ir.Lua{Script: code}}}
		}
	}
	slash := "/"
	minus := int64(-1)
	faults := []struct {
		name, finder string
		put          func(*validProgram)
	}{
		// Routes that Envoy rejects.
		{"bad regex", byRule, func(s *validProgram) { s.route.Match = ir.Match{PathKind: ir.PathRegex, Path: "[a-"} }},
		{"regex with look-ahead", byRule, func(s *validProgram) { s.route.Match = ir.Match{PathKind: ir.PathRegex, Path: "/(?=a)"} }},
		{"regex too large", byRule, func(s *validProgram) { s.route.Match = ir.Match{PathKind: ir.PathRegex, Path: "/(a|b|c|d){1000}"} }},
		{"regex of a megabyte", byRule, func(s *validProgram) {
			s.route.Match = ir.Match{PathKind: ir.PathRegex, Path: "/" + strings.Repeat("x", 1<<20)}
		}},
		{"regex of wide classes", byEnvoy, func(s *validProgram) { s.route.Match = ir.Match{PathKind: ir.PathRegex, Path: `/(\pL|\pN|\pS){1,14}b`} }},
		{"bad header regex", byRule, func(s *validProgram) {
			s.route.Match.Headers = []ir.ValueMatch{{Name: "x", Kind: ir.ValueRegex, Value: "("}}
		}},
		{"bad query regex", byRule, func(s *validProgram) {
			s.route.Match.Query = []ir.ValueMatch{{Name: "x", Kind: ir.ValueRegex, Value: "("}}
		}},
		{"bad origin regex", byRule, func(s *validProgram) { s.route.CORS = &ir.CORS{OriginRegex: []string{"("}} }},
		{"unknown cluster", byRule, func(s *validProgram) { s.forward.Clusters[0].Cluster = "nope" }},
		{"unknown mirror", byRule, func(s *validProgram) { s.forward.Mirrors = []ir.Mirror{{Cluster: "nope"}} }},
		{"unknown weighted cluster", byRule, func(s *validProgram) {
			s.forward.Clusters = []ir.WeightedCluster{{Cluster: "other", Weight: 1}, {Cluster: "nope", Weight: 1}}
		}},
		{"weights of zero", byRule, func(s *validProgram) {
			s.forward.Clusters = []ir.WeightedCluster{{Cluster: "other"}, {Cluster: "guilty"}}
		}},
		{"weights above 32 bits", byRule, func(s *validProgram) {
			s.forward.Clusters = []ir.WeightedCluster{{Cluster: "other", Weight: 1 << 31}, {Cluster: "guilty", Weight: 1 << 31}}
		}},
		{"no target", byRule, func(s *validProgram) { s.forward.Clusters = nil }},
		{"domain twice", byRule, func(s *validProgram) {
			s.host.Domains = []string{"innocent.example.com", "guilty.example.com"}
			slices.Reverse(s.RouteConfigs[0].VirtualHosts)
		}},
		{"domain twice, other case", byRule, func(s *validProgram) {
			s.host.Domains = []string{"INNOCENT.example.com", "guilty.example.com"}
			slices.Reverse(s.RouteConfigs[0].VirtualHosts)
		}},
		{"unclosed command", byRule, header("x-a", "%BAD(")},
		{"unknown command", byEnvoy, header("x-a", "%UNKNOWN%")},
		{"command with too many alternatives", byEnvoy, header("x-a", "%REQ(a?b?c)%")},
		{"header :path", byRule, header(":path", "x")},
		{"header host", byRule, header("Host", "x")},
		{"header name with a space", byRule, header("x a", "x")},
		{"header name of nothing", byRule, header("", "x")},
		{"header value with a line break", byRule, header("x-a", "a\r\nb: c")},
		{"removal of :path", byRule, func(s *validProgram) { s.route.RequestHeaders.Remove = []string{":path"} }},
		{"removal of a bad name", byRule, func(s *validProgram) { s.route.ResponseHeaders.Remove = []string{"a b"} }},
		{"unknown filter for a route", byRule, func(s *validProgram) { s.route.Filters = map[string]any{"foo": struct{}{}} }},
		{"two rewrites", byRule, func(s *validProgram) {
			s.forward.PrefixRewrite, s.forward.RegexRewrite = &slash, &ir.RegexRewrite{Pattern: "a", Substitution: "b"}
		}},
		{"rewrite to an absent group", byRule, func(s *validProgram) { s.forward.RegexRewrite = &ir.RegexRewrite{Pattern: "(a)", Substitution: `\7`} }},
		{"negative timeout", byRule, func(s *validProgram) { s.forward.TimeoutMillis = -1 }},
		{"negative idle timeout", byRule, func(s *validProgram) { s.forward.IdleTimeoutMillis = &minus }},
		{"negative try timeout", byRule, func(s *validProgram) { s.forward.Retry = &ir.RetryPolicy{On: "5xx", PerTryTimeoutMillis: &minus} }},
		{"retry_on: foo", byRule, func(s *validProgram) { s.forward.Retry = &ir.RetryPolicy{On: "foo"} }},
		{"body too long", byRule, func(s *validProgram) {
			s.route.Forward, s.route.Direct = nil, &ir.DirectResponse{Status: 200, Body: strings.Repeat("x", 4097)}
		}},
		{"status out of range", byRule, func(s *validProgram) { s.route.Forward, s.route.Direct = nil, &ir.DirectResponse{Status: 99} }},
		{"redirect with no code of one", byRule, func(s *validProgram) { s.route.Forward, s.route.Redirect = nil, &ir.Redirect{Code: 200} }},
		{"upgrade twice", byEnvoy, func(s *validProgram) { s.forward.Upgrades = []string{"websocket", "WebSocket"} }},
		{"two actions", byRule, func(s *validProgram) { s.route.Direct = &ir.DirectResponse{Status: 200} }},
		{"no action", byRule, func(s *validProgram) { s.route.Forward = nil }},
		{"text that is no UTF-8", byRule, func(s *validProgram) { s.route.Match.Path = "/\xff" }},
		{"unknown priority", byRule, func(s *validProgram) { s.forward.Priority = "urgent" }},
		{"hash of nothing", byRule, func(s *validProgram) { s.forward.Hash = []ir.HashPolicy{{}} }},
		// Hosts.
		{"no domain", byRule, func(s *validProgram) { s.host.Domains = nil }},
		{"two stars in a domain", byRule, func(s *validProgram) { s.host.Domains = []string{"*.example.*"} }},
		{"domain a*b", byRule, func(s *validProgram) { s.host.Domains = []string{"a*b.example.com"} }},
		// Clusters.
		{"name where an address must be", byEnvoy, func(s *validProgram) {
			s.cluster.Discovery, s.cluster.Host, s.cluster.Port = ir.DiscoveryStatic, "name.example.com", 80
		}},
		{"EDS without a set", byRule, func(s *validProgram) { s.cluster.EndpointSet = "nope" }},
		{"name of a bootstrap cluster", byRule, func(s *validProgram) { s.cluster.Name = "xds_cluster" }},
		{"unknown discovery", byRule, func(s *validProgram) { s.cluster.Discovery = "carrier pigeon" }},
		{"unknown balancer", byRule, func(s *validProgram) { s.cluster.LoadBalancer = "dice" }},
		{"priority of a breaker twice", byRule, func(s *validProgram) {
			s.cluster.CircuitBreakers = []ir.CircuitBreaker{{Priority: "default"}, {Priority: "default"}}
		}},
		{"negative connect timeout", byRule, func(s *validProgram) { s.cluster.ConnectTimeoutMillis = -1 }},
		{"health check without interval", byRule, func(s *validProgram) {
			s.cluster.HealthChecks = []ir.HealthCheck{{TimeoutMillis: 1, HealthyThreshold: 1, UnhealthyThreshold: 1, HTTP: &ir.HTTPHealthCheck{Path: "/"}}}
		}},
		{"unknown secret of a cluster", byRule, func(s *validProgram) { s.cluster.TLS = &ir.UpstreamTLS{Certificate: "nope"} }},
		{"names verified without anchors", byRule, func(s *validProgram) { s.cluster.TLS = &ir.UpstreamTLS{VerifySAN: []string{"a"}} }},
		{"upstream TLS minimum above maximum", byRule, func(s *validProgram) {
			s.cluster.TLS = &ir.UpstreamTLS{Params: ir.TLSParams{MinVersion: "1.3", MaxVersion: "1.2"}}
		}},
		{"upstream cipher unknown", byEnvoy, func(s *validProgram) {
			s.cluster.TLS = &ir.UpstreamTLS{Params: ir.TLSParams{CipherSuites: []string{"NOPE"}}}
		}},
		// Endpoints.
		{"endpoint that is a name", byRule, func(s *validProgram) { s.set.Endpoints[0].Address = "name.example.com" }},
		{"endpoint without a port", byRule, func(s *validProgram) { s.set.Endpoints[0].Port = 70000 }},
		// Secrets.
		{"key of another certificate", byEnvoy, func(s *validProgram) { s.secret.Key = []byte(otherKey) }},
		{"garbage certificate", byEnvoy, func(s *validProgram) {
			s.secret.Certificate = []byte("-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n")
		}},
		{"certificate without a key", byRule, func(s *validProgram) { s.secret.Key = nil }},
		{"garbage anchors", byEnvoy, func(s *validProgram) { s.anchors.CA = []byte("nonsense") }},
		{"certificate file that is absent", byEnvoy, func(s *validProgram) {
			s.secret.Certificate, s.secret.Key, s.secret.CertificateFile, s.secret.KeyFile = nil, nil, "/absent/crt", "/absent/key"
		}},
		{"certificate file that is a device", byRule, func(s *validProgram) {
			s.secret.Certificate, s.secret.Key, s.secret.CertificateFile, s.secret.KeyFile = nil, nil, "/dev/zero", "/dev/zero"
		}},
		// Envoy serves it but clients reject it, so the front end warns instead (CH-TLS-005).
		{"expired certificate", harmless, func(s *validProgram) { s.secret.Certificate, s.secret.Key = expired.Issue() }},
		{"both certificate and anchors", byRule, func(s *validProgram) { s.secret.CA = []byte(cert) }},
		// Listeners and chains.
		{"listener's address no address", byRule, func(s *validProgram) { s.listener.Address = "name.example.com" }},
		{"listener's port out of range", byRule, func(s *validProgram) { s.listener.Port = 70000 }},
		{"no chains", byRule, func(s *validProgram) { s.listener.Chains = nil }},
		{"same address twice", byRule, func(s *validProgram) {
			twin := *s.listener
			twin.Name, twin.Chains = "guilty2", s.listener.Chains[:1]
			s.Listeners = append(s.Listeners, &twin)
		}},
		{"equal chain matches", byRule, func(s *validProgram) {
			twin := *s.chain
			twin.Name = "guilty2"
			s.listener.Chains = append(s.listener.Chains[:1:1], &twin, s.listener.Chains[1])
		}},
		{"partial server name", byRule, func(s *validProgram) { s.chain.Match.ServerNames = []string{"a*.example.com"} }},
		{"server name without inspector", byRule, func(s *validProgram) { s.listener.TLSInspector = false }},
		{"unknown certificate", byRule, func(s *validProgram) { s.chain.TLS.Certificates = []string{"nope"} }},
		{"anchors in place of a certificate", byRule, func(s *validProgram) { s.chain.TLS.Certificates = []string{"guilty/ca"} }},
		{"unknown anchors", byRule, func(s *validProgram) { s.chain.TLS.Validation = "nope" }},
		{"unknown cipher", byEnvoy, func(s *validProgram) { s.chain.TLS.Params.CipherSuites = []string{"NOPE"} }},
		{"unknown curve", byEnvoy, func(s *validProgram) { s.chain.TLS.Params.Curves = []string{"NOPE"} }},
		{"TLS minimum above maximum", byRule, func(s *validProgram) { s.chain.TLS.Params = ir.TLSParams{MinVersion: "1.3", MaxVersion: "1.2"} }},
		{"unknown TLS version", byRule, func(s *validProgram) { s.chain.TLS.Params.MinVersion = "1.9" }},
		{"unknown route configuration", byRule, func(s *validProgram) { s.chain.HTTP.RouteConfig = "nope" }},
		{"neither HTTP nor TCP", byRule, func(s *validProgram) { s.chain.HTTP = nil }},
		{"TCP to an unknown cluster", byRule, func(s *validProgram) {
			s.chain.HTTP, s.chain.TCP = nil, &ir.TCPChain{StatPrefix: "x", Clusters: []ir.WeightedCluster{{Cluster: "nope"}}}
		}},
		{"unknown filter", byRule, func(s *validProgram) { s.chain.HTTP.Filters = []*ir.Filter{{Name: "foo", Origins: invalidOrigins}} }},
		{"access log format", byEnvoy, func(s *validProgram) {
			s.settings.AccessLogs = []ir.AccessLog{{Type: "file", Path: "/dev/stdout", Format: "%NOPE%"}}
		}},
		{"access log that cannot be opened", byEnvoy, func(s *validProgram) { s.settings.AccessLogs = []ir.AccessLog{{Type: "file", Path: "/absent/log"}} }},
		{"access log in a directory's place", byEnvoy, func(s *validProgram) { s.settings.AccessLogs = []ir.AccessLog{{Type: "file", Path: "/tmp"}} }},
		{"access log of an unknown type", byRule, func(s *validProgram) { s.settings.AccessLogs = []ir.AccessLog{{Type: "smoke"}} }},
		{"access log into the kernel", byRule, func(s *validProgram) { s.settings.AccessLogs = []ir.AccessLog{{Type: "file", Path: "/proc/self/mem"}} }},
		{"script that does not parse", byEnvoy, lua("function (")},
		{"script that loops at load", byRule, lua("while true do end")},
		{"script that ends the process", byRule, lua("os.exit(1)")},
		{"script that loops within its functions", harmless, lua("function envoy_on_request(h) while h:headers():get('x') do break end end")},
		{"TLS maximum below Envoy's minimum", byRule, func(s *validProgram) { s.chain.TLS.Params.MaxVersion = "1.1" }},
		{"range of addresses of 33 bits", byRule, func(s *validProgram) {
			s.chain.HTTP.Filters = []*ir.Filter{{Name: ir.FilterRBAC, Origins: invalidOrigins, Config: &ir.AddressRules{Allow: []ir.AddressRange{{Prefix: "192.0.2.0", Bits: 33}}}}}
		}},
		{"authorisation by an unknown cluster", byRule, func(s *validProgram) {
			s.chain.HTTP.Filters = []*ir.Filter{{Name: ir.FilterExtAuthz, Origins: invalidOrigins, Config: &ir.ExtAuthz{Cluster: "nope", GRPC: true, TimeoutMillis: 1000}}}
		}},
		{"rate limits of an unknown cluster", byRule, func(s *validProgram) {
			s.chain.HTTP.Filters = []*ir.Filter{{Name: ir.FilterRateLimit, Origins: invalidOrigins, Config: &ir.RateLimit{Cluster: "nope", Domain: "x", TimeoutMillis: 20}}}
		}},
		{"traces to a cluster that is there", harmless, func(s *validProgram) {
			s.chain.HTTP.Tracing = &ir.Tracing{Driver: "zipkin", Cluster: "other", Endpoint: "/api", EndpointVersion: "HTTP_JSON", Origins: invalidOrigins}
		}},
		{"traces by datadog to a cluster that is there", harmless, func(s *validProgram) {
			s.chain.HTTP.Tracing = &ir.Tracing{Driver: "datadog", Cluster: "other", ServiceName: "x", Origins: invalidOrigins}
		}},
		{"traces by OpenTelemetry to a cluster that is there", harmless, func(s *validProgram) {
			s.chain.HTTP.Tracing = &ir.Tracing{Driver: "opentelemetry", Cluster: "other", ServiceName: "x", Origins: invalidOrigins}
		}},
		{"HTTP/3", harmless, func(s *validProgram) {
			s.Listeners = append(s.Listeners, &ir.Listener{Name: "quic", Address: "192.0.2.1", Port: 443, UDP: true, Origins: invalidOrigins, Chains: []*ir.FilterChain{s.chain}})
		}},
		{"HTTP/3 with an unknown cipher", byEnvoy, func(s *validProgram) {
			quic := *s.chain
			quic.Name, quic.TLS = "quic", &ir.DownstreamTLS{Certificates: []string{"guilty"}, Params: ir.TLSParams{CipherSuites: []string{"NOPE"}}}
			s.Listeners = append(s.Listeners, &ir.Listener{Name: "quic", Address: "192.0.2.1", Port: 443, UDP: true, Origins: invalidOrigins, Chains: []*ir.FilterChain{&quic}})
		}},
		{"TCP to a cluster that is there", harmless, func(s *validProgram) {
			s.chain.HTTP, s.chain.TCP = nil, &ir.TCPChain{StatPrefix: "x", Clusters: []ir.WeightedCluster{{Cluster: "other"}}}
		}},
		{"services that are there", harmless, func(s *validProgram) {
			s.chain.HTTP.Filters = []*ir.Filter{{Name: ir.FilterExtAuthz, Origins: invalidOrigins, Config: &ir.ExtAuthz{Cluster: "other", GRPC: true, TimeoutMillis: 1000}},
				{Name: ir.FilterRateLimit, Origins: invalidOrigins, Config: &ir.RateLimit{Cluster: "other", Domain: "x", TimeoutMillis: 20}}}
			s.chain.HTTP.AccessLogs = []ir.AccessLog{{Type: "grpc_http", Cluster: "other", LogName: "x", Origins: invalidOrigins}}
		}},
		{"traces to an unknown cluster", byRule, func(s *validProgram) {
			s.chain.HTTP.Tracing = &ir.Tracing{Driver: "zipkin", Cluster: "nope", Origins: invalidOrigins}
		}},
		{"access log to an unknown cluster", byRule, func(s *validProgram) {
			s.chain.HTTP.AccessLogs = []ir.AccessLog{{Type: "grpc_http", Cluster: "nope", LogName: "x", Origins: invalidOrigins}}
		}},
		{"header size limit", byRule, func(s *validProgram) { s.settings.MaxRequestHeadersKB = 100_000 }},
		{"streams", byRule, func(s *validProgram) { s.chain.HTTP.MaxConcurrentStreams = 1 << 31 }},
		{"underscores", byRule, func(s *validProgram) { s.settings.HeadersWithUnderscoresAction = "SHRUG" }},
		{"stat prefix of nothing", byRule, func(s *validProgram) { s.chain.HTTP.StatPrefix = "" }},
	}
	v := open(t, nil)
	found := map[string]int{}
	for _, f := range faults {
		t.Run(f.name, func(t *testing.T) {
			s := newValidProgram(cert, key)
			f.put(s)
			e := envoy.NewEmitter(envoy.Options{})
			out := e.Emit(s.Program)
			finder := harmless
			if len(out.Diagnostics) > 0 {
				finder = byRule
			}
			for round := 0; ; round++ {
				results := mustValidate(t, v, out.Changed...)
				if len(results.Refused) == 0 {
					break
				}
				if finder != byRule {
					finder = byEnvoy
				}
				if round == 5 {
					t.Fatalf("no end: %v", results.Refused)
				}
				e.Refuse(results.Refused)
				out = e.Emit(s.Program)
			}
			if finder != f.finder {
				t.Errorf("found by %s, want %s: %v", finder, f.finder, out.Diagnostics)
			}
			found[finder]++
			if finder != harmless && !slices.ContainsFunc(out.Diagnostics, func(d snapshot.Diagnostic) bool { return d.Object == invalidObject }) {
				t.Errorf("no diagnostic is about the invalid object: %v", out.Diagnostics)
			}
			if refused := validateWhole(t, v, out.Resources); len(refused) > 0 {
				t.Errorf("as a whole, Envoy rejects the remaining resources: %v", refused)
			}
			validHostServed := false
			for _, r := range out.Resources[ir.TypeRouteConfig] {
				validHostServed = validHostServed || strings.Contains(string(r.Value), "innocent.example.com")
			}
			if !validHostServed {
				t.Error("the valid host is not served any more")
			}
		})
	}
	t.Logf("%d faults: %v", len(faults), found)
}

var expired = testenv.Certificate{Names: []string{"guilty.example.com"}, NotAfter: time.Now().AddDate(0, 0, -2)}
