package routetest

import (
	"cmp"
	"net/netip"
	"reflect"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/simulator"
)

// site is a program with one route, whose parts a test can change.
type site struct {
	chain   ir.FilterChain
	route   ir.Route
	written []translators.Written
}

func newSite() *site {
	return &site{
		chain: ir.FilterChain{TLS: &ir.DownstreamTLS{Certificates: []string{"c"}}, HTTP: &ir.HTTPChain{RouteConfig: "r", Settings: &ir.HTTPSettings{UseRemoteAddress: true}}},
		route: ir.Route{Match: ir.Match{PathKind: ir.PathPrefix, Path: "/"}, Forward: &ir.Forward{Clusters: []ir.WeightedCluster{{Cluster: "web"}}}},
	}
}

func (s *site) result() *translators.Result {
	program := &ir.Program{
		Listeners:    []*ir.Listener{{Name: "l", Port: 443, Chains: []*ir.FilterChain{&s.chain}}},
		RouteConfigs: []*ir.RouteConfig{{Name: "r", VirtualHosts: []*ir.VirtualHost{{Domains: []string{"*"}, Routes: []*ir.Route{&s.route}}}}},
		Clusters:     []*ir.Cluster{{Name: "auth", Host: "auth.test", Port: 80}, {Name: "web", Host: "web.test", Port: 80}},
	}
	return &translators.Result{Snapshot: snapshot.Empty(), Admitted: snapshot.Empty(), Program: program, Written: [][]translators.Written{s.written}}
}

func (s *site) verdict(t *testing.T, r Request) string {
	t.Helper()
	p := NewPredictor(s.result(), nil)
	r.URL = "https://a.test/"
	parsed, err := r.Parse()
	if err != nil {
		t.Fatal(err)
	}
	prediction, err := p.Predict(&r, parsed)
	if err != nil {
		t.Fatal(err)
	}
	return p.Verdict(prediction).String()
}

func TestVerdictOnFiltersOutsideRoutePolicies(t *testing.T) {
	t.Parallel()
	const reaches = "reaches web.test:80"
	custom := func(position ir.FilterPosition) func(*site) {
		return func(s *site) {
			s.route.Features = []*ir.Feature{{Custom: &ir.CustomFilter{Name: "csrf", Position: position}}, {APIKey: &ir.APIKey{}}}
		}
	}
	kinds := map[string]string{
		"Listener":           "xds/envoy.config.listener.v3.Listener",
		"RouteConfiguration": "xds/envoy.config.route.v3.RouteConfiguration",
		"Cluster":            "xds/envoy.config.cluster.v3.Cluster",
	}
	writes := func(kind, name, path string) func(*site) {
		return func(s *site) {
			s.written = []translators.Written{{Module: "m", Phase: "xds", Kind: kinds[kind], Name: name, Path: path}}
		}
	}
	authService := func(s *site) {
		s.chain.HTTP.Filters = []*ir.Filter{{Name: ir.FilterExtAuthz, Config: &ir.ExtAuthz{Cluster: "auth"}}}
	}
	bypassed := func(s *site) {
		authService(s)
		s.route.Filters = ir.RouteFilters{ir.FilterExtAuthz: &ir.ExtAuthzRoute{Disabled: true}}
	}
	certificate := func(s *site) { s.chain.TLS.RequireClientCertificate = true }
	behindProxy := func(s *site) {
		office := &ir.AddressRules{Allow: []ir.AddressRange{{Prefix: "192.0.2.0", Bits: 24}}}
		s.chain.HTTP.TrustedHops, s.chain.HTTP.Filters = 1, []*ir.Filter{{Name: ir.FilterRBAC, Config: office}}
	}
	matchesAddress := func(s *site) {
		s.route.Match.Headers = []ir.ValueMatch{{Name: "x-forwarded-for", Kind: ir.ValueExact, Value: "192.0.2.7"}}
	}
	redirects := func(location string) func(*site) {
		return func(s *site) {
			s.route.Forward, s.route.Direct = nil, &ir.DirectResponse{Status: 302}
			s.route.ResponseHeaders.Add = []ir.HeaderValue{{Name: "Location", Value: location}}
		}
	}
	anonymous, signedIn := Request{}, Request{As: &Identity{}}
	forwardedFor := func(list string) Request { return Request{Headers: map[string]string{"x-forwarded-for": list}} }
	for i, c := range []struct {
		change  func(*site)
		request Request
		want    string
	}{
		{custom(ir.BeforeAuth), anonymous, "undecided: the filter csrf"},
		{custom(ir.AfterAuth), anonymous, "status 401, rejected by apiKey"},
		{custom(ir.AfterAuth), signedIn, "undecided: the filter csrf"},
		{writes("Listener", "l", "/filter_chains/0/filters/0/typed_config/http_filters/0"), anonymous, "undecided: translator m"},
		{writes("Listener", "added", ""), anonymous, "undecided: translator m"},
		{writes("Cluster", "auth", "/loadAssignment"), anonymous, reaches},
		{func(s *site) { authService(s); writes("Cluster", "auth", "/loadAssignment")(s) }, anonymous, "undecided: translator m"},
		{writes("RouteConfiguration", "r", "/virtual_hosts/0/routes/0"), anonymous, "undecided: translator m"},
		{writes("RouteConfiguration", "r", "/response_headers_to_add"), anonymous, reaches},
		{writes("Listener", "l", "/filterChains/0/filters/0"), anonymous, "undecided: translator m patches envoy.listener.filterChains on the request's way"},
		{writes("Listener", "l", "/filterChains/0/filters/0/typedConfig/localReplyConfig"), anonymous, "undecided: translator m"},
		{writes("Listener", "l", "/listenerFilters/0"), anonymous, "undecided: translator m"},
		{writes("Listener", "l", "/filterChains/0/filters/0/typedConfig/accessLog/1"), anonymous, reaches},
		{writes("RouteConfiguration", "r", "/virtualHosts/0/routes/0/tracing"), anonymous, reaches},
		{writes("Cluster", "web", "/connectTimeout"), anonymous, reaches},
		{writes("Cluster", "web", "/typedExtensionProtocolOptions"), anonymous, "undecided: translator m patches envoy.cluster.typedExtensionProtocolOptions"},
		{writes("Cluster", "other", "/typedExtensionProtocolOptions"), anonymous, reaches},
		{func(s *site) { authService(s); writes("Cluster", "web", "/loadAssignment")(s) }, anonymous, "rejected by authService"},
		{authService, anonymous, "rejected by authService"},
		{authService, signedIn, reaches},
		{bypassed, anonymous, reaches},
		{certificate, anonymous, "rejected by clientCertificate: the TLS handshake requires a client certificate"},
		{certificate, signedIn, reaches},
		{behindProxy, forwardedFor("10.0.0.1, 192.0.2.7"), reaches},
		{behindProxy, forwardedFor("192.0.2.7, 10.0.0.1"), "status 403, rejected by addresses"},
		{behindProxy, anonymous, "undecided: the result depends on the client's address"},
		{matchesAddress, anonymous, "undecided: a route matches the client's address"},
		{matchesAddress, Request{ClientAddress: "192.0.2.7"}, reaches},
		{redirects("//www.%REQ(:authority)%/a%%20b"), anonymous, "status 302, location //www.a.test/a%20b"},
		{redirects("/%START_TIME%"), anonymous, "status 302: the location depends on %START_TIME%"},
	} {
		s := newSite()
		c.change(s)
		if got := s.verdict(t, c.request); !strings.HasPrefix(got, c.want) {
			t.Errorf("case %d: got %q, want %q", i, got, c.want)
		}
	}
}

func TestVerdictOnBearerTokenWithoutSession(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		login        ir.OIDC
		accept, want string
	}{
		"a login rejects it":                  {ir.OIDC{}, "*/*", "status 401"},
		"forwardAccessToken hides it":         {ir.OIDC{ForwardAccessToken: true}, "*/*", "status 302"},
		"another header still marks a script": {ir.OIDC{ForwardAccessToken: true}, "application/json", "status 401"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newSite()
			s.route.Features = []*ir.Feature{{OIDC: &c.login}}
			got := s.verdict(t, Request{Headers: map[string]string{"authorization": "Bearer x", "accept": c.accept}})
			if !strings.HasPrefix(got, c.want) {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

// A guard stops an anonymous client. A new guard needs a sample only if its zero value admits every request.
func TestEveryGuardIsPredicted(t *testing.T) {
	t.Parallel()
	ranges := []ir.AddressRange{{Prefix: "192.0.2.0", Bits: 24}}
	samples := map[string]any{
		"Addresses":     &ir.AddressRules{Allow: ranges},
		"Custom":        &ir.CustomFilter{Guard: true},
		"Authorization": &ir.Authorization{Allow: []ir.AuthorizationRule{{Addresses: ranges}}},
		"JWT":           &ir.JWT{Providers: []ir.JWTProvider{{}}},
	}
	for field := range reflect.TypeFor[ir.Feature]().Fields() {
		if field.Type.Kind() != reflect.Pointer {
			continue
		}
		f := &ir.Feature{}
		config := cmp.Or(samples[field.Name], reflect.New(field.Type.Elem()).Interface())
		reflect.ValueOf(f).Elem().FieldByName(field.Name).Set(reflect.ValueOf(config))
		t.Run(field.Name, func(t *testing.T) {
			t.Parallel()
			address := netip.MustParseAddr("198.51.100.1")
			c := client{request: &simulator.Request{}, path: "/", peer: address, address: address}
			outcome := &simulator.Outcome{Kind: simulator.Forwarded, Matched: &ir.Route{Features: []*ir.Feature{f}}}
			if got := c.passGuards(&ir.FilterChain{HTTP: &ir.HTTPChain{}}, outcome); (got != nil) != f.ControlsAccess() {
				t.Errorf("got the response %+v; each guard needs a step in passFeatures", got)
			}
		})
	}
}
