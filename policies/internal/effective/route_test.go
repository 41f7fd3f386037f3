package effective

import (
	"cmp"
	"fmt"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
	"github.com/chancery-gateway/chancery/translators/ir"
)

var (
	httpRoute = objecttest.WithSpec(snapshot.GroupKind{Group: gatewayGroup, Kind: "HTTPRoute"}, "shop/r", nil)
	ingress   = objecttest.WithSpec(snapshot.GroupKind{Group: "networking.k8s.io", Kind: "Ingress"}, "shop/i", nil)
	overHTTP  = ir.ValueMatch{Name: "x-forwarded-proto", Kind: ir.ValueExact, Value: "https", Invert: true}
)

// builderOf returns a builder for an object on a tracker that has moved to the program. own may be nil.
func builderOf(o *snapshot.Object, own *ir.Fragments, p *ir.Program) *builder {
	tracker := NewTracker()
	tracker.SetFragments(o.Ref, own)
	tracker.Update(p)
	return &builder{Tracker: tracker, object: o, own: cmp.Or(own, &ir.Fragments{}), services: servicesOf()}
}

// described returns the input for a route of the object's first rule, which has a fragment of the same content.
func described(o *snapshot.Object, r *ir.Route, filters ...*ir.Filter) builtRoute {
	b := builderOf(o, nil, program())
	b.httpRoute(r, []*ir.RouteFragment{{Route: r, At: "spec.rules[0]"}}, 100, &ir.FilterChain{HTTP: &ir.HTTPChain{Filters: filters}}, false)
	return b.routes[0]
}

// withRule returns an HTTPRoute whose only rule has the JSON members.
func withRule(members string) *snapshot.Object {
	o := *httpRoute
	o.Raw = []byte(`{"spec": {"rules": [{` + members + `}]}}`)
	return &o
}

func ownedBy(o *snapshot.Object, r *ir.Route) *ir.Route {
	r.Name = o.Name
	r.Origins = []ir.Origin{o.Ref}
	return r
}

func TestInputDescribesRedirectsAndResponses(t *testing.T) {
	t.Parallel()
	testenv.Equal(t, "HTTPS", described(mapping, &ir.Route{Redirect: &ir.Redirect{HTTPS: true}}).Redirect, &Redirect{Scheme: "https"})
	r := described(mapping, &ir.Route{Redirect: &ir.Redirect{Host: "b.test", RegexRewrite: &ir.RegexRewrite{Pattern: "a", Substitution: "b"}}})
	testenv.Equal(t, "other host", []any{r.Action, r.Redirect, r.Rewrite}, []any{"redirect", &Redirect{Host: "b.test"}, &Rewrite{Pattern: "a", Substitution: "b"}})

	headers := ir.HeaderChanges{Add: []ir.HeaderValue{{Name: "Content-Type", Value: "text/html"}, {Name: "vary", Value: "a", Append: true}}}
	r = described(ingress, &ir.Route{Direct: &ir.DirectResponse{Status: 503, Body: "later", FromPolicy: true}, ResponseHeaders: headers})
	testenv.Equal(t, "response of a policy", r.Response, &Response{503, "later", "text/html"})
	testenv.Equal(t, "header changes", r.HeaderChanges, []HeaderChange{
		{"response", "set", "content-type", "text/html", "", "spec.rules[0]"}, {"response", "add", "vary", "a", "", "spec.rules[0]"},
	})
	testenv.Equal(t, "own response", described(mapping, &ir.Route{Direct: &ir.DirectResponse{Status: 200}}).Response, nil)
	testenv.Equal(t, "no rewrite", described(mapping, forward("/")).Rewrite, nil)
	grpc := objecttest.WithSpec(snapshot.GroupKind{Group: gatewayGroup, Kind: "GRPCRoute"}, "shop/g", nil)
	testenv.Equal(t, "GRPCRoute", described(grpc, forward("/")).Protocol, "grpc")
}

func TestMatchLeavesOutTheGeneratedConditions(t *testing.T) {
	t.Parallel()
	r := described(httpRoute, forward("/", overHTTP, authority(ir.ValueRegex, "a.*"),
		ir.ValueMatch{Name: "x-forwarded-proto", Kind: ir.ValueExact, Value: "https"},
		ir.ValueMatch{Name: "x-forwarded-proto", Kind: ir.ValueExact, Value: "http", Invert: true},
		ir.ValueMatch{Name: "x-scheme", Kind: ir.ValueRegex, Value: "https", Invert: true}))
	testenv.Equal(t, "headers", r.Match.Headers, []ValueMatch{
		{"x-forwarded-proto", "exact", "https", false}, {"x-forwarded-proto", "exact", "http", true}, {"x-scheme", "regex", "https", true},
	})
	testenv.Equal(t, "regexes", r.Regexes, []Regex{{"https", "spec.rules[0].matches[0].headers"}})
}

func TestRouteInheritsTheFiltersOfItsChain(t *testing.T) {
	t.Parallel()
	pages := &ir.Filter{Config: &ir.ErrorResponses{Rules: []ir.ErrorResponse{{Status: 404}}}}
	r := described(mapping, forward("/"), pages, &ir.Filter{Name: ir.FilterGRPCWeb}, &ir.Filter{Config: &ir.Compressor{}})
	testenv.Equal(t, "chain", []any{r.ErrorPages, r.GRPCWeb, r.Compression}, []any{[]ErrorPage{{Status: 404, From: "Any"}}, true, []string{"gzip"}})

	own := forward("/")
	own.Features = []*ir.Feature{{GRPCWeb: &ir.GRPCWeb{}}, {BodyLimit: &ir.BodyLimit{MaxBytes: 5}}}
	own.Filters = ir.RouteFilters{ir.FilterCompressor: &ir.CompressorRoute{Encodings: []string{"br"}}}
	r = described(mapping, own)
	testenv.Equal(t, "route", []any{r.BodyLimit, r.GRPCWeb, r.Compression}, []any{int64(5), true, []string{"br"}})
}

func TestGuardHasTheFieldsOfItsKind(t *testing.T) {
	t.Parallel()
	guardOf := func(f ir.Feature) Guard {
		var r Route
		builderOf(mapping, nil, program()).addFeatures(&r, []*ir.Feature{&f})
		if len(r.Guards) != 1 {
			t.Fatalf("%s: got %d guards, want 1", &f, len(r.Guards))
		}
		return r.Guards[0]
	}
	testenv.Equal(t, "login", guardOf(ir.Feature{OIDC: &ir.OIDC{}}).ClientAuthentication, "Post")
	testenv.Equal(t, "login with basic auth", guardOf(ir.Feature{OIDC: &ir.OIDC{ClientSecretBasic: true}}).ClientAuthentication, "Basic")
	testenv.Equal(t, "external auth", guardOf(ir.Feature{ExternalAuth: &ir.ExternalAuth{PathPrefix: "/a"}}).PathPrefix, "/a")
	testenv.Equal(t, "JWT", guardOf(ir.Feature{JWT: &ir.JWT{Providers: []ir.JWTProvider{{Issuer: "i"}}}}).Providers[0].Issuer, "i")
	rules := []ir.AuthorizationRule{{Addresses: []ir.AddressRange{{Prefix: "10.0.0.0", Bits: 8}}}}
	testenv.Equal(t, "authorization", guardOf(ir.Feature{Authorization: &ir.Authorization{Deny: rules}}).Deny, []AuthorizationRule{{Addresses: []string{"10.0.0.0/8"}}})
}

func TestCORSAllowsAnyOriginOnlyIfEveryHostMatches(t *testing.T) {
	t.Parallel()
	for pattern, want := range map[string]bool{
		`https://.*`: true, `http://.*`: true, `\*`: true, `https://.*\.invalid`: false, `https://.*\.example`: false,
	} {
		testenv.Equal(t, pattern, corsOf(&ir.CORS{OriginRegex: []string{pattern}}).AnyOrigin, want)
	}
	testenv.Equal(t, "lists and age", corsOf(&ir.CORS{Methods: "GET, PUT", MaxAge: "5"}), &CORS{
		Methods: []string{"GET", "PUT"}, Headers: []string{}, ExposeHeaders: []string{}, MaxAge: new(int64(5)),
	})
}

func TestLoadBalancerHasItsAffinityKeys(t *testing.T) {
	t.Parallel()
	hash := []ir.HashPolicy{{Cookie: &ir.HashCookie{Name: "c"}}, {Query: "q"}, {SourceIP: true}, {Header: "H"}}
	keys := []AffinityKey{{"cookie", "c"}, {"query", "q"}, {"client_address", ""}, {"header", "h"}}
	for name, c := range map[string]struct {
		session *ir.SessionPersistence
		want    LoadBalancer
	}{
		"ring hash":      {nil, LoadBalancer{Policy: "ring_hash", Hash: keys}},
		"Maglev":         {nil, LoadBalancer{Policy: "maglev", Hash: keys}},
		"session header": {&ir.SessionPersistence{Header: "H"}, LoadBalancer{Policy: "round_robin", SessionPersistence: &AffinityKey{"header", "h"}}},
		"session cookie": {&ir.SessionPersistence{Cookie: "c"}, LoadBalancer{Policy: "round_robin", SessionPersistence: &AffinityKey{"cookie", "c"}}},
	} {
		got := LoadBalancer{Policy: c.want.Policy}
		got.setAffinity(&ir.Route{Forward: &ir.Forward{Hash: hash}, Features: []*ir.Feature{{SessionPersistence: c.session}}})
		testenv.Equal(t, name, got, c.want)
	}
}

func TestBackendsComeFromTheClusterAndItsStandby(t *testing.T) {
	t.Parallel()
	b := builderOf(mapping, nil, &ir.Program{Clusters: []*ir.Cluster{
		{Name: "a", Discovery: ir.DiscoveryEDS, EndpointSet: "k8s/shop/a/80/or:k8s/shop/b/80", HTTP2: true, HealthChecks: []ir.HealthCheck{{TCP: true}},
			CircuitBreakers: []ir.CircuitBreaker{{MaxRequests: new(uint32(5))}}},
		{Name: "closed", Discovery: ir.DiscoveryEDS, EndpointSet: ir.ClosedCluster},
	}})
	r := builtRoute{Route: &Route{}}
	for _, name := range []string{"a", "missing"} {
		r.addUpstream(b.addBackends(r, name, 100, false), "")
	}
	b.addBackends(r, "closed", 100, false)
	var got []string
	for _, to := range r.Backends {
		got = append(got, fmt.Sprintf("%s %s %s standby=%t", to.Service, to.HTTPVersion, to.HealthCheck, to.Standby))
	}
	testenv.Equal(t, "backends", got, []string{"a http2 tcp standby=false", "b http2 tcp standby=true"})
	testenv.Equal(t, "circuit breaker", r.CircuitBreaker, &CircuitBreaker{true, 1024, 1024, 5, 3})
}

func TestPrimaryIsTheFirstOfSeveralBackends(t *testing.T) {
	t.Parallel()
	const web, copied = `{"name": "web"}`, `{"name": "copy"}`
	for name, c := range map[string]struct {
		object   *snapshot.Object
		clusters []ir.WeightedCluster
		want     []bool
	}{
		"one cluster":       {mapping, []ir.WeightedCluster{{Cluster: "web"}}, []bool{false}},
		"two clusters":      {mapping, []ir.WeightedCluster{{Cluster: "web"}, {Cluster: "copy"}}, []bool{true, false}},
		"one reference":     {withRule(`"backendRefs": [` + web + "]"), []ir.WeightedCluster{{Cluster: "web"}}, []bool{false}},
		"order of the rule": {withRule(`"backendRefs": [` + copied + "," + web + "]"), []ir.WeightedCluster{{Cluster: "web"}, {Cluster: "copy"}}, []bool{false, true}},
	} {
		var got []bool
		for _, to := range described(c.object, &ir.Route{Forward: &ir.Forward{Clusters: c.clusters}}).Backends {
			got = append(got, to.Primary)
		}
		testenv.Equal(t, name, got, c.want)
	}
}

func TestIdempotentRetryOfAGatewayRuleCoversEveryReset(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		object     *snapshot.Object
		idempotent bool
		want       string
	}{"idempotent": {httpRoute, true, "reset"}, "plain": {httpRoute, false, "reset-before-request"}, "Mapping": {mapping, true, "reset-before-request"}} {
		r := &ir.Route{Forward: &ir.Forward{Retry: &ir.RetryPolicy{On: "reset-before-request", Idempotent: c.idempotent}}}
		testenv.Equal(t, name, described(c.object, r).Retries.On, []string{c.want})
	}
}

func TestTimeoutsAreMarkedIfNoObjectAsksForThem(t *testing.T) {
	t.Parallel()
	zero, perTry := new(int64(0)), &ir.RetryPolicy{PerTryTimeoutMillis: new(int64(7))}
	sets := func(s ir.TrafficSettings) []*ir.RoutePolicy { return []*ir.RoutePolicy{{Settings: s}} }
	for name, c := range map[string]struct {
		object   *snapshot.Object
		route    ir.Route
		declared *ir.Forward
		policies []*ir.RoutePolicy
		want     string
	}{
		"default":              {mapping, ir.Route{Forward: &ir.Forward{TimeoutMillis: 3}}, nil, nil, "3 omitted"},
		"Wasm module":          {mapping, ir.Route{Forward: &ir.Forward{TimeoutMillis: 5}}, &ir.Forward{TimeoutMillis: 3}, nil, "5"},
		"policy":               {mapping, ir.Route{Forward: &ir.Forward{TimeoutMillis: 3}}, nil, sets(ir.TrafficSettings{TimeoutMillis: new(int64(3))}), "3"},
		"policy is overridden": {mapping, ir.Route{Forward: &ir.Forward{TimeoutMillis: 3}}, nil, sets(ir.TrafficSettings{TimeoutMillis: new(int64(9))}), "3 omitted"},
		"rule turns it off":    {withRule(`"timeouts": {"backendRequest": "0s"}`), ir.Route{Forward: &ir.Forward{IdleTimeoutMillis: zero}}, nil, nil, "0 implied"},
		"policy turns it off":  {httpRoute, ir.Route{Forward: &ir.Forward{IdleTimeoutMillis: zero}}, nil, sets(ir.TrafficSettings{IdleTimeoutMillis: zero}), "0 omitted"},
		"no idle timeout":      {httpRoute, ir.Route{Forward: &ir.Forward{}}, nil, nil, "0 omitted"},
		"try of an Ingress":    {ingress, ir.Route{Forward: &ir.Forward{TimeoutMillis: 3, Retry: perTry}, Defaults: ir.TrafficDefaults{Retry: true, TimeoutMillis: 3}}, nil, nil, "7"},
		"try and a timeout":    {ingress, ir.Route{Forward: &ir.Forward{TimeoutMillis: 3, Retry: perTry}}, nil, nil, "3"},
		"Ingress default":      {ingress, ir.Route{Forward: &ir.Forward{TimeoutMillis: 3}, Defaults: ir.TrafficDefaults{Retry: true, TimeoutMillis: 3}}, nil, nil, "3"},
	} {
		r := builtRoute{Route: &Route{}, policies: c.policies, source: routeSource(c.object, &ir.RouteFragment{At: "spec.rules[0]"})}
		builderOf(c.object, nil, program()).setTimeouts(r, &c.route, c.declared)
		got := fmt.Sprint(*r.Timeout)
		if r.TimeoutOmitted {
			got += " omitted"
		}
		if r.IdleImplied {
			got += " implied"
		}
		testenv.Equal(t, name, got, c.want)
	}
	r := &Route{Timeout: new(int64(3)), ConnectTimeout: 5}
	r.markDefaults(&ir.RouteDefaults{TimeoutMillis: new(int64(3)), ConnectTimeoutMillis: new(int64(4))}, false)
	testenv.Equal(t, "defaults of a Wasm module", r.Defaults, []string{"timeout_ms"})
}

func TestErrorResponseIsSetOnlyIfChanceryReplacedARoute(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		reason    ir.Reason
		own, want bool
	}{
		"written response":   {"", false, false},
		"missing backend":    {ir.ReasonNoBackend, false, true},
		"own rejection":      {ir.ReasonAmbiguous, true, false},
		"failed Wasm module": {ir.ReasonModuleFailed, true, true},
	} {
		r := &ir.Route{Own: c.own, Direct: &ir.DirectResponse{Status: 500, Reason: c.reason}}
		b := builderOf(mapping, &ir.Fragments{Routes: []*ir.RouteFragment{{Route: r}}}, program())
		b.httpRoutes()
		testenv.Equal(t, name, []bool{b.errorResponse != nil, len(b.routes) == 1}, []bool{c.want, !c.own})
	}
}

func TestRouteOfAWasmModuleAsksForTheHostsThatServeIt(t *testing.T) {
	t.Parallel()
	testenv.Equal(t, "added", onlyRoute(t, NewTracker(), program(virtualHostOf("a.test", forward("/")))).RequestedHosts, []string{"a.test"})
	tracker := NewTracker()
	tracker.SetFragments(mapping.Ref, &ir.Fragments{Routes: []*ir.RouteFragment{{Route: forward("/"), Hosts: ir.HostPattern{Value: "*"}}}})
	testenv.Equal(t, "declared", onlyRoute(t, tracker, program(virtualHostOf("a.test", forward("/")))).RequestedHosts, []string{"*"})
	routes, _ := inputsOf(t, NewTracker(), program(virtualHostOf("a.test", forward("/", authority(ir.ValueExact, "b.test")))), mapping)
	testenv.Equal(t, "routes that no request reaches", len(routes), 0)
}

func TestWWWRedirectBecomesAHostOfItsTarget(t *testing.T) {
	t.Parallel()
	route := func(at, host, to string) builtRoute {
		r := builtRoute{Route: &Route{RequestedHosts: []string{host}}, source: Source{at: at}}
		if to != "" {
			r.Redirect = &Redirect{Host: to}
		}
		return r
	}
	for name, c := range map[string]struct {
		routes []builtRoute
		want   string
	}{
		"target":          {[]builtRoute{route("", "a", ""), route("", "b", ""), route(wwwRedirectField, "www.a", "a")}, "[a www.a][b]"},
		"no target":       {[]builtRoute{route("", "b", ""), route(wwwRedirectField, "www.a", "a")}, "[b][www.a]"},
		"other redirect":  {[]builtRoute{route("", "a", ""), route("", "www.a", "a")}, "[a][www.a]"},
		"closed redirect": {[]builtRoute{route("", "a", ""), route(wwwRedirectField, "www.a", "")}, "[a][www.a]"},
		"two redirects":   {[]builtRoute{route(wwwRedirectField, "a", "www.a"), route(wwwRedirectField, "www.a", "a")}, "[a][www.a]"},
	} {
		b := &builder{routes: c.routes}
		b.foldWWWRedirects()
		got := ""
		for _, r := range b.routes {
			got += fmt.Sprint(r.RequestedHosts)
		}
		testenv.Equal(t, name, got, c.want)
	}
}

func TestLargeValuesBecomeSharedPlaceholders(t *testing.T) {
	t.Parallel()
	b, large := builderOf(mapping, nil, program()), strings.Repeat("x", largeBytes)
	testenv.Equal(t, "small text", b.sharedText("x"), "x")
	testenv.Equal(t, "placeholder", b.sharedText(large), b.parts[0].Name)
	b.sharedText(large)
	testenv.Equal(t, "parts after a second use", len(b.parts), 1)

	var parts partSet
	testenv.Equal(t, "small list", parts.ranges([]string{"a"}), []string{"a"})
	testenv.Equal(t, "small map", parts.entries(map[string]string{"a": "b"}), map[string]string{"a": "b"})
	testenv.Equal(t, "large list", len(parts.ranges(make([]string, largeRanges))), 1)
	parts.entries(map[string]string{"a": large})
	testenv.Equal(t, "parts of the large list and map", len(parts), 2)
}

func TestAllowListKeepsItsPlaceholderOnlyWithoutOtherRanges(t *testing.T) {
	t.Parallel()
	none, office := ir.AddressRange{Prefix: "0.0.0.0", Bits: 32}, ir.AddressRange{Prefix: "192.0.2.0", Bits: 24}
	for want, allow := range map[string][]ir.AddressRange{"0.0.0.0/32": {none}, "192.0.2.0/24": {none, office}} {
		testenv.Equal(t, want, ipRules([]*ir.AddressRules{{Allow: allow}}, false).Allow, []string{want})
	}
}

func TestOnlyKnownRequestHeadersInstructTheRouter(t *testing.T) {
	t.Parallel()
	header := func(name, value string) ir.HeaderChanges {
		return ir.HeaderChanges{Add: []ir.HeaderValue{{Name: name, Value: value}}}
	}
	r := forward("/")
	r.Forward.Retry = &ir.RetryPolicy{On: "5xx", PerTryTimeoutMillis: new(int64(5))}
	r.RequestHeaders = header("x-envoy-other", "9")
	r.ResponseHeaders = header("x-envoy-max-retries", "9")
	got := described(mapping, r)
	testenv.Equal(t, "retries", got.Retries, &Retries{Attempts: 1, On: []string{"5xx"}, PerTryTimeout: new(int64(5))})
	testenv.Equal(t, "source field", got.HeaderChanges[0].Field, "spec.add_request_headers.x-envoy-other")
}

func TestShadowMappingOwnsOnlyItsMirror(t *testing.T) {
	t.Parallel()
	other := ir.Origin{Name: "other"}
	live := forward("/")
	live.Forward.Mirrors = []ir.Mirror{{Cluster: "copy", Origins: []ir.Origin{other}}}
	for name, c := range map[string]struct {
		own, other []*ir.RouteFragment
		want       int
	}{
		"mirror of a shadow":        {[]*ir.RouteFragment{{Route: live}}, []*ir.RouteFragment{{Route: live, Shadow: true}}, 0},
		"mirror of a live route":    {[]*ir.RouteFragment{{Route: live}}, []*ir.RouteFragment{{Route: live}}, 1},
		"mirror of a policy":        {[]*ir.RouteFragment{{Route: live}}, nil, 1},
		"shadow and another mirror": {[]*ir.RouteFragment{{Route: live, Shadow: true}}, nil, 0},
		"route of a Wasm module":    {nil, nil, 1},
	} {
		b := builderOf(mapping, &ir.Fragments{Routes: c.own}, program())
		b.SetFragments(other, &ir.Fragments{Routes: c.other})
		testenv.Equal(t, name, len(b.ownPart(live).Forward.Mirrors), c.want)
	}
}
