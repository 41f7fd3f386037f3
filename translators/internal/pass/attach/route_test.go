package attach

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// protection describes the status of a route that does not forward, or else its guards in order. "-h" is a reserved header.
func protection(r *ir.Route) string {
	if r.Direct != nil {
		return fmt.Sprint(r.Direct.Status)
	}
	var parts []string
	for _, f := range r.Features {
		if f.BasicAuth != nil {
			parts = append(parts, f.BasicAuth.Realm)
		} else {
			parts = append(parts, "-"+strings.Join(f.ReservedHeaders.Names, ","))
		}
	}
	return strings.Join(parts, " ")
}

func TestGuardsOfLayers(t *testing.T) {
	skipping := func(names ...string) *ir.RoutePolicy {
		p := policy("skip")
		p.Skip = names
		return p
	}
	closed, required, optional := policy("closed"), policy("p", "a"), policy("p", "a?", "b")
	closed.Closed = true
	for name, c := range map[string]struct {
		layers   []layer
		want     string
		warnings int
	}{
		"wider guards run first":             {[]layer{{RoutePolicy: required, level: levelHost}, {RoutePolicy: policy("q", "a"), level: levelRoute}}, "p.a q.a own.x", 0},
		"one policy on two targets":          {[]layer{{RoutePolicy: required, level: levelHost}, {RoutePolicy: required, level: levelRoute}}, "p.a own.x", 0},
		"a closed parent":                    {[]layer{{RoutePolicy: closed, level: levelHost}, {RoutePolicy: required, level: levelRoute}}, "503", 0},
		"a closed canary":                    {[]layer{{RoutePolicy: closed, level: levelSplit}}, "503", 0},
		"a closed parent cannot be skipped":  {[]layer{{RoutePolicy: closed, level: levelHost}, {RoutePolicy: skipping("a"), level: levelRoute}}, "503", 0},
		"a skipped guard keeps its headers":  {[]layer{{RoutePolicy: optional, level: levelHost}, {RoutePolicy: skipping("a"), level: levelRoute}}, "-x-a p.b own.x", 0},
		"a rule skips its route's guard":     {[]layer{{RoutePolicy: optional, level: levelRoute}, {RoutePolicy: skipping("a"), level: levelRule}}, "-x-a p.b own.x", 0},
		"a required guard is not skipped":    {[]layer{{RoutePolicy: optional, level: levelHost}, {RoutePolicy: skipping("b"), level: levelRoute}}, "p.a p.b own.x", 1},
		"only the optional one of two":       {[]layer{{RoutePolicy: optional, level: levelGateway}, {RoutePolicy: policy("q", "a"), level: levelHost}, {RoutePolicy: skipping("a"), level: levelRoute}}, "-x-a p.b q.a own.x", 1},
		"no skip on the same level":          {[]layer{{RoutePolicy: optional, level: levelRoute}, {RoutePolicy: skipping("a"), level: levelRoute}}, "p.a p.b own.x", 0},
		"no skip from a wider level":         {[]layer{{RoutePolicy: skipping("a"), level: levelHost}, {RoutePolicy: optional, level: levelRoute}}, "p.a p.b own.x", 0},
		"no skip from a canary":              {[]layer{{RoutePolicy: optional, level: levelHost}, {RoutePolicy: skipping("a"), level: levelSplit}}, "p.a p.b own.x", 0},
		"no skip if it also names the route": {[]layer{{RoutePolicy: optional, level: levelHost}, {RoutePolicy: optional, level: levelRoute}, {RoutePolicy: skipping("a"), level: levelRoute}}, "p.a p.b own.x", 0},
		"the route's own guard stays":        {[]layer{{RoutePolicy: skipping("x"), level: levelRoute}}, "own.x", 0},
	} {
		r := forwarding(ir.PathPrefix, "/", mappingRef)
		r.Features = []*ir.Feature{policy("own", "x?").Guards[0].Feature}
		a := new(pass).withGuards(r, c.layers)
		if got := protection(a.route); got != c.want || len(a.diagnostics) != c.warnings {
			t.Errorf("%s: got %q with %v, want %q with %d warnings", name, got, a.diagnostics, c.want, c.warnings)
		}
		if protection(r) != "own.x" {
			t.Errorf("%s: the shared route was changed", name)
		}
	}
}

func TestRateLimitDescriptorsAddUp(t *testing.T) {
	descriptor := func(value string) ir.RateLimitDescriptor {
		return ir.RateLimitDescriptor{Actions: []ir.RateLimitAction{{Kind: ir.RateLimitGeneric, Value: value}}}
	}
	p, r := policy("p"), forwarding(ir.PathPrefix, "/", mappingRef)
	p.Guards = []ir.PolicyGuard{{Name: "globalRateLimit", Descriptors: []ir.RateLimitDescriptor{descriptor("parent")}}}
	own := &ir.RateLimitRoute{Descriptors: []ir.RateLimitDescriptor{descriptor("own"), descriptor("parent")}}
	r.Filters = ir.RouteFilters{ir.FilterRateLimit: own}
	want := &ir.RateLimitRoute{Descriptors: []ir.RateLimitDescriptor{descriptor("parent"), descriptor("own")}}
	if got := new(pass).withGuards(r, []layer{{RoutePolicy: p, level: levelHost}}).route.Filters[ir.FilterRateLimit]; !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
	if r.Filters[ir.FilterRateLimit] != own {
		t.Error("the shared route was changed")
	}
}

// lowerWins is a merge policy that makes a parent's numbers ceilings.
type lowerWins struct{}

func (lowerWins) DefaultsRevision() any { return 1 }

func (lowerWins) SetBounded([]snapshot.Diagnostic) {}

func (lowerWins) BoundRoute(_, _, _ *snapshot.Object, defaults, own map[string]int64) (map[string]int64, []snapshot.Diagnostic) {
	bounded := map[string]int64{}
	for path, n := range own {
		if ceiling, ok := defaults[path]; ok {
			bounded[path] = min(n, ceiling)
		}
	}
	return bounded, nil
}

func TestSettingsPrecedence(t *testing.T) {
	timeout := func(millis int64, namespaces ...string) *ir.RoutePolicy {
		p := policy(fmt.Sprint(millis))
		p.Settings.TimeoutMillis, p.Namespaces = &millis, namespaces
		return p
	}
	for name, c := range map[string]struct {
		layers   []layer
		ceilings bool
		want     int64
	}{
		"a tenant's own route":        {[]layer{{RoutePolicy: timeout(5, "app"), level: levelHost}}, false, 5},
		"another tenant's route":      {[]layer{{RoutePolicy: timeout(5, "other"), level: levelHost}}, false, 3000},
		"a canary's settings":         {[]layer{{RoutePolicy: timeout(5), level: levelSplit}}, false, 3000},
		"above a default":             {[]layer{{RoutePolicy: timeout(5), level: levelHost}, {RoutePolicy: timeout(9), level: levelRoute}}, false, 9},
		"above a ceiling":             {[]layer{{RoutePolicy: timeout(5), level: levelHost}, {RoutePolicy: timeout(9), level: levelRoute}}, true, 5},
		"below a ceiling":             {[]layer{{RoutePolicy: timeout(5), level: levelHost}, {RoutePolicy: timeout(2), level: levelRoute}}, true, 2},
		"a listener above its parent": {[]layer{{RoutePolicy: timeout(5), level: levelHost}, {RoutePolicy: timeout(7), level: levelListener}, {RoutePolicy: timeout(9), level: levelRoute}}, true, 5},
		"a route is not a ceiling":    {[]layer{{RoutePolicy: timeout(5), level: levelRoute}, {RoutePolicy: timeout(9), level: levelRule}}, true, 9},
		"another tenant's ceiling":    {[]layer{{RoutePolicy: timeout(5, "other"), level: levelHost}, {RoutePolicy: timeout(9), level: levelRoute}}, true, 9},
	} {
		p, r := newPass(), forwarding(ir.PathPrefix, "/", mappingRef)
		if c.ceilings {
			p.Merger, p.revision = lowerWins{}, 1
		}
		r.Forward.TimeoutMillis = 3000
		if got := p.attach(r, c.layers, c.layers).route.Forward.TimeoutMillis; got != c.want || r.Forward.TimeoutMillis != 3000 {
			t.Errorf("%s: timeout = %d, want %d; the shared route has %d", name, got, c.want, r.Forward.TimeoutMillis)
		}
	}
}

func TestOnlyALimitDisplacesTheCeilingOfASelectorPolicy(t *testing.T) {
	parent := func(n uint32) *ir.RoutePolicy {
		p := policy(fmt.Sprint(n))
		p.Settings = ir.TrafficSettings{TimeoutMillis: new(int64(n)), IdleTimeoutMillis: new(int64(n)), Retry: &ir.RetryPolicy{NumRetries: &n}}
		return p
	}
	// With 0, the selector policy keeps its two timeouts, but not its retries.
	for ofGateway, want := range map[uint32]int{0: 2, 60: 0} {
		p := newPass()
		p.Merger, p.revision = lowerWins{}, 1
		all := p.limitsOf(nil, []layer{{RoutePolicy: parent(ofGateway), level: levelHost}, {RoutePolicy: parent(2), level: levelSelector}})
		if got := all[1].numbers; len(got) != want {
			t.Errorf("below %d: got the ceilings %v, want %d", ofGateway, got, want)
		}
	}
}

func TestCeilingsBoundEveryNumber(t *testing.T) {
	settings := func(n uint32) ir.TrafficSettings {
		s := ir.TrafficSettings{TimeoutMillis: new(int64(n)), IdleTimeoutMillis: new(int64(n)), Retry: &ir.RetryPolicy{NumRetries: &n}}
		s.CircuitBreaker = &ir.CircuitBreaker{MaxConnections: &n, MaxPendingRequests: &n, MaxRequests: &n, MaxRetries: &n}
		return s
	}
	p, child := newPass(), settings(9)
	p.Merger, p.revision = lowerWins{}, 1
	if got := p.bound(&attachedRoute{route: &ir.Route{}}, nil, limits{numbers: numbersOf(settings(5))}, nil, child); !reflect.DeepEqual(got, settings(5)) {
		t.Errorf("got %v", numbersOf(got))
	}
	if !reflect.DeepEqual(child, settings(9)) {
		t.Errorf("the policy's settings were changed: %v", numbersOf(child))
	}
}

func TestBackendSettingsDoNotReachOtherRoutes(t *testing.T) {
	shared, limit := &ir.Cluster{Name: "web", Discovery: ir.DiscoveryStatic, Host: "192.0.2.1", Port: 80}, policy("p")
	limit.Settings.CircuitBreaker = &ir.CircuitBreaker{MaxConnections: new(uint32(1))}
	p := newPass()
	p.linked.Clusters, p.backends = []*ir.Cluster{shared}, map[string]*backend{}
	names := map[string]bool{"web": true}
	for _, origin := range []ir.Origin{mappingRef, httpRef} {
		r := forwarding(ir.PathPrefix, "/", origin)
		r.Forward.Clusters = []ir.WeightedCluster{{Cluster: "web"}}
		layers := []layer{{RoutePolicy: limit, level: levelHost}}
		a := p.attach(r, layers, layers)
		names[a.route.Forward.Clusters[0].Cluster] = true
		if len(a.backends) != 1 || len(a.backends[0].cluster.CircuitBreakers) != 1 {
			t.Errorf("%s has no cluster with the circuit breaker", origin)
		}
		if r.Forward.Clusters[0].Cluster != "web" || shared.CircuitBreakers != nil {
			t.Errorf("%s changed the shared route or cluster", origin)
		}
	}
	if len(names) != 3 {
		t.Errorf("two objects share the counters of a cluster: %v", names)
	}
}

func TestGuardsThatCompeteForTheAuthorizationHeader(t *testing.T) {
	jwt := func(from ...ir.CredentialSource) *ir.Feature {
		return &ir.Feature{JWT: &ir.JWT{Providers: []ir.JWTProvider{{From: from}}}, Origins: []ir.Origin{mappingRef}}
	}
	basic, header := policy("p", "basicAuth").Guards[0].Feature, ir.CredentialSource{Header: "Authorization"}
	for name, c := range map[string]struct {
		features []*ir.Feature
		warnings int
	}{
		"the default location": {[]*ir.Feature{basic, jwt()}, 1},
		"the header by name":   {[]*ir.Feature{basic, jwt(header)}, 1},
		"also a cookie":        {[]*ir.Feature{basic, jwt(header, ir.CredentialSource{Cookie: "t"})}, 0},
		"no basic auth":        {[]*ir.Feature{jwt(), jwt()}, 0},
	} {
		a := &attachedRoute{route: &ir.Route{Features: c.features}}
		if newPass().checkCredentials(a); len(a.diagnostics) != c.warnings {
			t.Errorf("%s: %v", name, a.diagnostics)
		}
	}
}

func TestWasmModulesCannotRemoveGuards(t *testing.T) {
	guard := policy("p", "a")
	p := newPass(ir.Attachment{Target: hostRef, Policy: guard})
	host := &ir.VirtualHost{Origins: []ir.Origin{hostRef}}
	bare, weakened := forwarding(ir.PathPrefix, "/", mappingRef), new(*guard.Guards[0].Feature)
	weakened.BasicAuth = &ir.BasicAuth{Realm: "weak"}
	for name, c := range map[string]struct {
		route *ir.Route
		want  string
		same  bool
	}{
		"an intact route":               {bare.WithFeatures(guard.Guards[0].Feature), "p.a", true},
		"a removed guard":               {bare, "p.a", false},
		"a changed guard":               {bare.WithFeatures(weakened), "p.a", false},
		"a further guard":               {bare.WithFeatures(policy("m", "b").Guards[0].Feature), "p.a m.b", false},
		"an added route":                {forwarding(ir.PathPrefix, "/new"), "p.a", false},
		"a forwarding route marked Own": {with(bare, func(r *ir.Route) { r.Own = true }), "p.a", false},
		"the gateway's redirect":        {&ir.Route{Own: true, Redirect: &ir.Redirect{HTTPS: true}}, "", true},
		"a closed route":                {&ir.Route{Direct: &ir.DirectResponse{Status: 503}}, "503", true},
	} {
		got := p.guardModuleRoute(host, c.route, p.inheritedLayers(host))
		if protection(got) != c.want || (got == c.route) != c.same {
			t.Errorf("%s: got %q, want %q; same pointer: %t", name, protection(got), c.want, got == c.route)
		}
	}
}

func TestSourcesNameTheParentOfACeiling(t *testing.T) {
	parent, child := policy("parent"), policy("child")
	parent.Settings.TimeoutMillis = new(int64(5))
	child.Settings.TimeoutMillis = new(int64(9))
	layers := []layer{{RoutePolicy: parent, level: levelHost}, {RoutePolicy: child, level: levelRoute}}
	p := newPass()
	p.Merger, p.revision = lowerWins{}, 1
	got, _ := p.attach(forwarding(ir.PathPrefix, "/", mappingRef), layers, layers).route.Sources.Of("timeouts.request")
	if want := (ir.Source{Field: "timeouts.request", Object: parent.Origin.Ref, At: "spec.timeouts.request", Asked: 9}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
