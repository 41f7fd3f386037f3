package simulator

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// routeProgram serves the routes for every host in clear text on port 80.
func routeProgram(routes ...*ir.Route) *ir.Program {
	chain := &ir.FilterChain{Name: "clear", HTTP: &ir.HTTPChain{RouteConfig: "r", Settings: &ir.HTTPSettings{UseRemoteAddress: true}}}
	return &ir.Program{
		Listeners:    []*ir.Listener{{Name: "http", Port: 80, Chains: []*ir.FilterChain{chain}}},
		RouteConfigs: []*ir.RouteConfig{{Name: "r", VirtualHosts: []*ir.VirtualHost{{Name: "all", Domains: []string{"*"}, Routes: routes}}}},
	}
}

func prefixMatch(path string, headers ...ir.ValueMatch) ir.Match {
	return ir.Match{PathKind: ir.PathPrefix, Path: path, Headers: headers}
}

func exactValue(name, value string) ir.ValueMatch {
	return ir.ValueMatch{Name: name, Kind: ir.ValueExact, Value: value}
}

func forwardTo(name string, m ir.Match) *ir.Route {
	return &ir.Route{Name: name, Match: m, Forward: &ir.Forward{Clusters: []ir.WeightedCluster{{Cluster: name}}}}
}

func requestFor(t *testing.T, url string, headers ...string) Request {
	t.Helper()
	r, err := ParseRequest("GET", url, headers)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// received returns a request as the connection manager passes it to the router.
func received(t *testing.T, chain *ir.HTTPChain, url string, headers ...string) *normalizedRequest {
	t.Helper()
	x, status, reason := receive(chain, &ir.Listener{}, requestFor(t, url, headers...))
	if status != 0 {
		t.Fatalf("%s gets %d: %s", url, status, reason)
	}
	return x
}

func TestFixedResponseHasALocationOnlyIfEnvoyAddsOne(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		status           uint32
		header, value    string
		location, reason string
	}{
		"OK":                {status: 200},
		"created":           {status: 201, location: "http://a.test/x?y"},
		"found":             {status: 302, location: "http://a.test/x?y"},
		"bad request":       {status: 400},
		"other header":      {302, "x-team", "red", "http://a.test/x?y", ""},
		"written location":  {302, "Location", "https://%REQ(:authority)%/100%%", "https://a.test/100%", ""},
		"unknown command":   {302, "location", "/%START_TIME%", "", "the location depends on %START_TIME%"},
		"random request ID": {302, "location", "/%REQ(X-Request-ID)%", "", "the location depends on %REQ(X-Request-ID)%"},
		"client address":    {302, "location", "/%REQ(x-forwarded-for)%", "", "the location depends on %REQ(x-forwarded-for)%"},
	} {
		r := &ir.Route{Match: prefixMatch("/"), Direct: &ir.DirectResponse{Status: c.status}}
		if c.header != "" {
			r.ResponseHeaders.Add = []ir.HeaderValue{{Name: c.header, Value: c.value}}
		}
		o := simulate(t, routeProgram(r), "GET", "http://a.test/x?y").Outcomes[0]
		testenv.Equal(t, name, []string{o.Location, o.Reason}, []string{c.location, c.reason})
	}
}

func TestRedirectStatusAndLocation(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		host     string
		redirect ir.Redirect
		want     string
	}{
		"default status":                  {"a.test", ir.Redirect{Path: "/p"}, "301 http://a.test/p?y"},
		"written status":                  {"a.test", ir.Redirect{Code: 308}, "308 http://a.test/x?y"},
		"new scheme drops the usual port": {"a.test:80", ir.Redirect{HTTPS: true}, "301 https://a.test/x?y"},
		"new scheme keeps another port":   {"a.test:81", ir.Redirect{HTTPS: true}, "301 https://a.test:81/x?y"},
		"same scheme keeps the port":      {"a.test:80", ir.Redirect{}, "301 http://a.test:80/x?y"},
		"written port":                    {"a.test:81", ir.Redirect{Port: 9}, "301 http://a.test:9/x?y"},
		"stripped query":                  {"a.test", ir.Redirect{StripQuery: true}, "301 http://a.test/x"},
		"written query is not stripped":   {"a.test", ir.Redirect{Path: "/p?z", StripQuery: true}, "301 http://a.test/p?z"},
		"empty prefix changes nothing":    {"a.test", ir.Redirect{PrefixRewrite: new("")}, "301 http://a.test/x?y"},
	} {
		p := routeProgram(&ir.Route{Match: prefixMatch("/x"), Redirect: &c.redirect})
		o := simulate(t, p, "GET", "http://a.test/x?y", "host: "+c.host).Outcomes[0]
		testenv.Equal(t, name, fmt.Sprint(o.Status, " ", o.Location), c.want)
	}
	testenv.Equal(t, "no query", location(&ir.Redirect{Path: "/p"}, "/", received(t, &ir.HTTPChain{}, "http://a.test/x")), "http://a.test/p")
}

func TestUpstreamGetsTheRewrittenPath(t *testing.T) {
	t.Parallel()
	segments := func(path string) ir.Match { return ir.Match{PathKind: ir.PathSegments, Path: path} }
	regex := func(to string) *ir.RegexRewrite { return &ir.RegexRewrite{Pattern: "^/(a)", Substitution: to} }
	for name, c := range map[string]struct {
		match      ir.Match
		forward    ir.Forward
		path, want string
	}{
		"prefix to a slash":         {prefixMatch("/a"), ir.Forward{PrefixRewrite: new("/")}, "/a/b?q", "//b?q"},
		"prefix to nothing":         {prefixMatch("/a/"), ir.Forward{PrefixRewrite: new("")}, "/a/b", "/b"},
		"segments to a slash":       {segments("/a"), ir.Forward{PrefixRewrite: new("/")}, "/a/b?q", "/b?q"},
		"root keeps its slashes":    {segments("/"), ir.Forward{PrefixRewrite: new("/")}, "//b", "//b"},
		"regex precedes the prefix": {prefixMatch("/a"), ir.Forward{PrefixRewrite: new("/p"), RegexRewrite: regex("/r")}, "/a/b", "/r/b"},
		"dollar sign is literal":    {prefixMatch("/"), ir.Forward{RegexRewrite: regex(`/$1\1`)}, "/a", "/$1a"},
		"escaped backslash":         {prefixMatch("/"), ir.Forward{RegexRewrite: regex(`/\\`)}, "/a", `/\`},
	} {
		o := simulate(t, routeProgram(&ir.Route{Match: c.match, Forward: &c.forward}), "GET", "http://a.test"+c.path).Outcomes[0]
		testenv.Equal(t, name, o.Path, c.want)
	}
}

func TestUpstreamGetsTheRewrittenHost(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		forward       ir.Forward
		discovery     ir.Discovery
		target        string
		host, cluster string
	}{
		"no rewrite":     {ir.Forward{}, ir.DiscoveryStrictDNS, "up.test", "a.test", ""},
		"fixed host":     {ir.Forward{HostRewrite: "b.test"}, ir.DiscoveryStrictDNS, "up.test", "b.test", ""},
		"strict DNS":     {ir.Forward{AutoHostRewrite: true}, ir.DiscoveryStrictDNS, "up.test", "a.test", "up.test"},
		"logical DNS":    {ir.Forward{AutoHostRewrite: true}, ir.DiscoveryLogicalDNS, "up.test", "a.test", "up.test"},
		"same name":      {ir.Forward{AutoHostRewrite: true}, ir.DiscoveryStrictDNS, "a.test", "a.test", ""},
		"static address": {ir.Forward{AutoHostRewrite: true}, ir.DiscoveryStatic, "192.0.2.1", "a.test", ""},
	} {
		c.forward.Clusters = []ir.WeightedCluster{{Cluster: "up"}}
		p := routeProgram(&ir.Route{Match: prefixMatch("/"), Forward: &c.forward})
		p.Clusters = []*ir.Cluster{{Name: "up", Host: c.target, Discovery: c.discovery}}
		o := simulate(t, p, "GET", "http://a.test/").Outcomes[0]
		testenv.Equal(t, name, []string{o.Host, o.Clusters[0].Host}, []string{c.host, c.cluster})
	}
}

func TestMirrorWithoutAFractionCopiesAllRequests(t *testing.T) {
	t.Parallel()
	r := forwardTo("web", prefixMatch("/"))
	r.Forward.Mirrors = []ir.Mirror{{Cluster: "all"}, {Cluster: "some", Fraction: &ir.Fraction{Numerator: 5, Denominator: 100}}}
	got := simulate(t, routeProgram(r), "GET", "http://a.test/").Outcomes[0].Mirrors
	testenv.Equal(t, "mirrors", got, []MirrorShare{{Name: "all", Share: 100}, {Name: "some", Share: 5}})
}

func TestOutcomeSeparatesDefaultsFromWrittenValues(t *testing.T) {
	t.Parallel()
	r := forwardTo("web", prefixMatch("/"))
	r.Forward.TimeoutMillis = 3000
	r.Defaults = ir.TrafficDefaults{Retry: true, TimeoutMillis: 3000}
	o := simulate(t, routeProgram(r), "GET", "http://a.test/").Outcomes[0]
	testenv.Equal(t, "default timeout", o.HeadersTimeoutMillis, new(int64(3000)))
	testenv.Equal(t, "default retry", o.DefaultRetry.On, "connect-failure,refused-stream")

	r.Forward.TimeoutMillis = 5000
	r.Forward.Retry = &ir.RetryPolicy{On: "5xx", PerTryTimeoutMillis: new(int64(100))}
	o = simulate(t, routeProgram(r), "GET", "http://a.test/").Outcomes[0]
	testenv.Equal(t, "written timeout", o.HeadersTimeoutMillis, nil)
	testenv.Equal(t, "written retry", o.DefaultRetry, nil)
}

func TestClusterDescription(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		cluster  ir.Cluster
		target   string
		settings []string
	}{
		"no target":       {ir.Cluster{}, "", nil},
		"TLS":             {ir.Cluster{Host: "a", Port: 443, TLS: &ir.UpstreamTLS{}}, "https://a:443", []string{"TLS without verification"}},
		"idle timeout":    {ir.Cluster{Host: "a", Port: 80, IdleTimeoutMillis: new(int64(5))}, "http://a:80", []string{"idle timeout 5 ms"}},
		"no idle timeout": {ir.Cluster{Host: "a", Port: 80, IdleTimeoutMillis: new(int64(0))}, "http://a:80", []string{"no idle timeout"}},
		"standby":         {ir.Cluster{EndpointSet: "k8s/n/a/80/or:k8s/n/b/80"}, "http to the endpoints of k8s/n/a/80, with the standby k8s/n/b/80", nil},
	} {
		testenv.Equal(t, name, describeTarget(&c.cluster), c.target)
		testenv.Equal(t, name, connectionSettings(&c.cluster), c.settings)
	}
}

func TestUpgradeNeedsAForwardingRouteThatAllowsIt(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		route ir.Route
		want  uint32
	}{
		"allowed":        {ir.Route{Forward: &ir.Forward{Upgrades: []string{"WebSocket"}}}, 0},
		"other protocol": {ir.Route{Forward: &ir.Forward{Upgrades: []string{"spdy/3.1"}}}, 403},
		"fixed response": {ir.Route{Direct: &ir.DirectResponse{Status: 200}}, 403},
	} {
		c.route.Match = prefixMatch("/")
		trace := simulate(t, routeProgram(&c.route), "GET", "http://a.test/", "connection: upgrade", "upgrade: websocket")
		testenv.Equal(t, name, trace.Outcomes[0].Status, c.want)
	}
}

func TestCORSFilterRespondsOnlyToPreflights(t *testing.T) {
	t.Parallel()
	const from, asks = "origin: http://o.test", "access-control-request-method: PUT"
	both, star := []string{from, asks}, &ir.CORS{Origins: []string{"*"}}
	for name, c := range map[string]struct {
		cors    *ir.CORS
		direct  *ir.DirectResponse
		method  string
		headers []string
		want    OutcomeKind
	}{
		"every origin":            {star, nil, "OPTIONS", both, Intercepted},
		"listed origin":           {&ir.CORS{Origins: []string{"http://o.test"}}, nil, "OPTIONS", both, Intercepted},
		"other origin":            {&ir.CORS{Origins: []string{"http://p.test"}}, nil, "OPTIONS", both, Forwarded},
		"kept preflights":         {&ir.CORS{KeepPreflights: true}, nil, "OPTIONS", both, Intercepted},
		"regex":                   {&ir.CORS{OriginRegex: []string{"http://.*"}}, nil, "OPTIONS", both, Intercepted},
		"regex that matches star": {&ir.CORS{OriginRegex: []string{"."}}, nil, "OPTIONS", both, Intercepted},
		"no policy":               {nil, nil, "OPTIONS", both, Forwarded},
		"other method":            {star, nil, "GET", both, Forwarded},
		"no origin":               {star, nil, "OPTIONS", []string{asks}, Forwarded},
		"no requested method":     {star, nil, "OPTIONS", []string{from}, Forwarded},
		"fixed response":          {star, &ir.DirectResponse{Status: 503}, "OPTIONS", both, Answered},
		"response of a policy":    {star, &ir.DirectResponse{Status: 503, FromPolicy: true}, "OPTIONS", both, Intercepted},
	} {
		r := &ir.Route{Match: prefixMatch("/"), CORS: c.cors, Direct: c.direct}
		if c.direct == nil {
			r.Forward = &ir.Forward{}
		}
		testenv.Equal(t, name, simulate(t, routeProgram(r), c.method, "http://a.test/", c.headers...).Outcomes[0].Kind, c.want)
	}
}

func TestSettingsAppearAsFilterSteps(t *testing.T) {
	t.Parallel()
	forward := &ir.Forward{}
	limits := ir.RouteFilters{ir.FilterRateLimit: &ir.RateLimitRoute{Descriptors: []ir.RateLimitDescriptor{{}}}}
	limiter := func(cluster string, deny bool) ir.HTTPChain {
		return ir.HTTPChain{Filters: []*ir.Filter{{Name: ir.FilterRateLimit, Config: &ir.RateLimit{Cluster: cluster, FailureModeDeny: deny}}}}
	}
	gzip := ir.HTTPChain{Filters: []*ir.Filter{{Name: ir.FilterCompressor, Config: &ir.Compressor{}}}}
	pages := &ir.ErrorResponses{Rules: []ir.ErrorResponse{{Status: 404}, {Status: 503, From: "Gateway", NewStatus: 200}}}
	bodyLimit := []*ir.Feature{{BodyLimit: &ir.BodyLimit{MaxBytes: 5}}}
	for name, c := range map[string]struct {
		chain ir.HTTPChain
		route *ir.Route
		want  string
	}{
		"own compression":  {gzip, &ir.Route{Filters: ir.RouteFilters{ir.FilterCompressor: &ir.CompressorRoute{Encodings: []string{"br", "zstd"}}}}, "compresses responses with br or zstd"},
		"compression off":  {gzip, &ir.Route{Filters: ir.RouteFilters{ir.FilterCompressor: &ir.CompressorRoute{}}}, ""},
		"CORS on redirect": {ir.HTTPChain{}, &ir.Route{Redirect: &ir.Redirect{}, CORS: &ir.CORS{}}, ""},
		"error pages":      {ir.HTTPChain{}, &ir.Route{Filters: ir.RouteFilters{ir.FilterCustomResponse: pages}}, "has error pages for 404 from Any, 503 from Gateway (sent as 200)"},
		"no error pages":   {ir.HTTPChain{}, &ir.Route{Filters: ir.RouteFilters{ir.FilterCustomResponse: &ir.ErrorResponses{}}}, ""},
		"log level":        {ir.HTTPChain{}, &ir.Route{LogLevel: "Off"}, "has the level Off"},
		"connection age":   {ir.HTTPChain{Settings: &ir.HTTPSettings{MaxConnectionMillis: 9}}, nil, "asks the client to reconnect after 9 ms"},
		"request count":    {ir.HTTPChain{Settings: &ir.HTTPSettings{MaxRequestsPerConnection: 9}}, nil, "asks the client to reconnect after 9 requests"},
		"no client limits": {ir.HTTPChain{Settings: &ir.HTTPSettings{}}, nil, ""},

		"rate limit that fails closed":     {limiter("up", true), &ir.Route{Forward: forward, Filters: limits}, "calls up with 1 descriptors"},
		"lost rate limit that fails open":  {limiter("gone", false), &ir.Route{Forward: forward, Filters: limits}, "calls gone with 1 descriptors"},
		"rate limit without a route":       {limiter("up", false), nil, ""},
		"rate limit without a backend":     {limiter("up", false), &ir.Route{Filters: limits}, ""},
		"features precede the rate limit":  {limiter("up", false), &ir.Route{Forward: forward, Filters: limits, Features: bodyLimit}, "applies request body limit of 5 bytes; calls up with 1 descriptors"},
		"features follow other filters":    {gzip, &ir.Route{Features: bodyLimit}, "compresses responses; applies request body limit of 5 bytes"},
		"closed AuthService has a cluster": {ir.HTTPChain{Filters: []*ir.Filter{{Config: &ir.ExtAuthz{Cluster: "up", Closed: "why"}}}}, &ir.Route{}, "refuses"},
	} {
		steps, _, _ := filterSteps(&ir.Program{Clusters: []*ir.Cluster{{Name: "up"}}}, &c.chain, c.route, false)
		var effects []string
		for _, s := range steps {
			effects = append(effects, s.Does)
		}
		testenv.Equal(t, name, strings.Join(effects, "; "), c.want)
	}
}
