package ir

import (
	"cmp"
	"crypto/ed25519"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"math/big"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

func TestChangesYieldsEachNameWhosePointerDiffers(t *testing.T) {
	t.Parallel()
	kept := &Cluster{Name: "c"}
	before, after := []*Cluster{{Name: "a"}, kept, {Name: "d"}}, []*Cluster{{Name: "b"}, kept, {Name: "d"}, {Name: "e"}}
	var got []string
	for old, now := range Changes(before, after) {
		got = append(got, cmp.Or(old, &Cluster{}).Name+">"+cmp.Or(now, &Cluster{}).Name)
	}
	testenv.Equal(t, "changes", got, []string{"a>", ">b", "d>d", ">e"})
	testenv.Equal(t, "inserted name", Insert(before, &Cluster{Name: "b"}), []*Cluster{before[0], {Name: "b"}, kept, before[2]})
	testenv.Equal(t, "existing name", Insert(before, &Cluster{Name: "c", Port: 1}), before)
}

func TestIteratorsStopAtABreak(t *testing.T) {
	t.Parallel()
	configs := []*RouteConfig{routeConfig("r", virtualHost("a", "1", "2"), virtualHost("b", "3")), routeConfig("s", virtualHost("c", "4"))}
	paths := []string{"/", "/a", "/ab", "/ac"}
	index := NewPathIndex(map[int][]int{0: {0, 1, 2, 3}}, func(i int) string { return paths[i] })
	hosts := &Match{Headers: []ValueMatch{hostCondition(ValueExact, "a"), hostCondition(ValueExact, "b")}}
	for name, run := range map[string]func(stop func() bool){
		"AllRoutes":     func(stop func() bool) { AllRoutes(configs)(func(*Route) bool { return stop() }) },
		"HostChanges":   func(stop func() bool) { HostChanges(nil, configs)(func(_, _ *VirtualHost) bool { return stop() }) },
		"Above":         func(stop func() bool) { index.Above(0, "/ab")(func([]int) bool { return stop() }) },
		"Related":       func(stop func() bool) { index.Related(0, "/a")(func([]int) bool { return stop() }) },
		"RequiredHosts": func(stop func() bool) { hosts.RequiredHosts()(func(int, HostMatch) bool { return stop() }) },
	} {
		calls := 0
		run(func() bool {
			calls++
			return false
		})
		testenv.Equal(t, name, calls, 1)
	}
}

func TestRouteComparerComparesFeaturesByContent(t *testing.T) {
	t.Parallel()
	limited := func(size int64) *Route { return &Route{Features: []*Feature{{BodyLimit: &BodyLimit{MaxBytes: size}}}} }
	var c RouteComparer
	testenv.Equal(t, "same limit", c.Equal(limited(1), limited(1)), true)
	testenv.Equal(t, "other limit", c.Equal(limited(1), limited(2)), false)
}

func TestClusterMapHasTheServedClusters(t *testing.T) {
	t.Parallel()
	p := &Program{
		Clusters:     []*Cluster{{Name: "dns", Discovery: DiscoveryStrictDNS, EndpointSet: "s"}, {Name: "eds", Discovery: DiscoveryEDS, EndpointSet: "s"}, {Name: "unserved"}},
		EndpointSets: []*EndpointSet{{Name: "s", Endpoints: []Endpoint{{Address: "192.0.2.1", Port: 80}}}},
	}
	for name, c := range map[string]struct {
		served []*Resource
		want   string
	}{
		"none": {nil, "{}\n"},
		"two": {[]*Resource{{Name: "dns"}, {Name: "eds"}}, `{
  "dns": {"discovery":"strict_dns","endpointSet":"s"},
  "eds": {"discovery":"eds","endpointSet":"s","endpoints":[{"address":"192.0.2.1","port":80}]}
}
`},
	} {
		var out strings.Builder
		testenv.Equal(t, name, WriteClusterMap(&out, p, ResourceSet{TypeCluster: c.served}), nil)
		testenv.Equal(t, name, out.String(), c.want)
	}
}

func TestHealthCheckProtocol(t *testing.T) {
	t.Parallel()
	for want, h := range map[string]HealthCheck{"http": {HTTP: &HTTPHealthCheck{}}, "grpc": {GRPC: &GRPCHealthCheck{}}, "tcp": {TCP: true}} {
		testenv.Equal(t, want, h.Protocol(), want)
	}
}

func TestMapBackendsVisitsTheBackendAndItsStandby(t *testing.T) {
	t.Parallel()
	pods := func(c *Cluster) *Cluster { return &Cluster{EndpointSet: c.EndpointSet + "/pods"} }
	for set, want := range map[string]string{"k8s/n/a/80": "k8s/n/a/80/pods", "k8s/n/a/80/or:k8s/n/b/80": "k8s/n/a/80/pods/or:k8s/n/b/80/pods"} {
		testenv.Equal(t, set, (&Cluster{EndpointSet: set}).MapBackends(pods).EndpointSet, want)
	}
	_, isConsul := ParseConsulSet("k8s/n/a/80")
	testenv.Equal(t, "the set of a Service belongs to Consul", isConsul, false)
}

func TestRouteConfigIsFoundByItsServedName(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]bool{"https-a": true, "https-a" + GuardsMark + "1": true, "https-" + SharedConfigMark + "1": true, "https-": false} {
		testenv.Equal(t, name, (&RouteConfig{Name: "https-a"}).ServedAs(name), want)
	}
}

func TestBindPortRangeIsInclusive(t *testing.T) {
	t.Parallel()
	for port, want := range map[int]bool{61999: false, 62000: true, 64999: true, 65000: false} {
		testenv.Equal(t, fmt.Sprint(port), IsBindPort(port), want)
	}
}

func TestRegexLimitHasADefault(t *testing.T) {
	t.Parallel()
	for bootstrap, want := range map[*Bootstrap]uint32{nil: 200, {}: 200, {RegexMaxSize: 300}: 300} {
		testenv.Equal(t, fmt.Sprint(bootstrap), bootstrap.RegexLimit(), want)
	}
}

func TestJoinAddsEachEndpointRequestOnce(t *testing.T) {
	t.Parallel()
	f := &Fragments{EndpointSets: []EndpointRequest{{Name: "a"}}}
	f.Join(&Fragments{EndpointSets: []EndpointRequest{{Name: "a"}, {Name: "b"}}})
	testenv.Equal(t, "requests", f.EndpointSets, []EndpointRequest{{Name: "a"}, {Name: "b"}})
}

func TestDefaultTimeoutMovesToTheTryUnlessThatCouldResend(t *testing.T) {
	t.Parallel()
	defaults := TrafficDefaults{Retry: true, TimeoutMillis: 3000}
	for name, c := range map[string]struct {
		route        Route
		timeout, try int64
	}{
		"default retry":   {Route{Forward: &Forward{}}, 0, 3000},
		"no retries":      {Route{Forward: &Forward{Retry: &RetryPolicy{On: "reset", NumRetries: new(uint32(0))}}}, 0, 3000},
		"idempotent":      {Route{Forward: &Forward{Retry: &RetryPolicy{On: "reset-before-request", Idempotent: true}}}, 0, 3000},
		"5xx":             {Route{Forward: &Forward{Retry: &RetryPolicy{On: "connect-failure,5xx"}}}, 0, 0},
		"gateway-error":   {Route{Forward: &Forward{Retry: &RetryPolicy{On: "gateway-error"}}}, 0, 0},
		"unlimited tries": {Route{Forward: &Forward{Retry: &RetryPolicy{On: "reset", PerTryTimeoutMillis: new(int64(0))}}}, 0, 0},
		"router header":   {Route{Forward: &Forward{}, RequestHeaders: HeaderChanges{Add: []HeaderValue{{Name: "X-Envoy-Retry-On"}}}}, 3000, 0},
	} {
		c.route.Defaults = defaults
		c.route.Forward.TimeoutMillis = 3000
		f := c.route.EffectiveForward()
		var try int64
		if f.Retry != nil && f.Retry.PerTryTimeoutMillis != nil {
			try = *f.Retry.PerTryTimeoutMillis
		}
		testenv.Equal(t, name, [2]int64{f.TimeoutMillis, try}, [2]int64{c.timeout, c.try})
	}
	testenv.Equal(t, "no backend", (&Route{Defaults: defaults}).EffectiveForward(), nil)
	mirrored := &Route{Defaults: defaults, Forward: &Forward{Mirrors: []Mirror{{}}, Retry: &RetryPolicy{MaxBodyBytes: 5}}}
	testenv.Equal(t, "written body size", mirrored.EffectiveForward().Retry.MaxBodyBytes, 5)
}

func TestFilterAcceptsNullAsItsConfiguration(t *testing.T) {
	t.Parallel()
	var f Filter
	testenv.Equal(t, "error", f.UnmarshalJSON([]byte(`{"name": "envoy.filters.http.cors", "config": null}`)), nil)
	testenv.Equal(t, "filter", f, Filter{Name: FilterCORS})
}

func TestReplaceReturnsAnUnchangedListItself(t *testing.T) {
	t.Parallel()
	list := []*Route{{}, {}}
	testenv.Equal(t, "same array", &Replace(list, func(r *Route) *Route { return r })[0] == &list[0], true)
}

func TestDrainingSetHasThePlainBackend(t *testing.T) {
	t.Parallel()
	backend, _ := (&Cluster{EndpointSet: "k8s/n/a/80/with:draining"}).SplitStandby()
	testenv.Equal(t, "endpoint set", backend.EndpointSet, "k8s/n/a/80")
}

func TestFirstCertificateSkipsOtherBlocks(t *testing.T) {
	t.Parallel()
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	template := &x509.Certificate{SerialNumber: big.NewInt(7)}
	der, err := x509.CreateCertificate(nil, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	text := slices.Concat(pem.EncodeToMemory(&pem.Block{Type: "OTHER"}), pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
	testenv.Equal(t, "serial number", FirstCertificate(text).SerialNumber.Int64(), 7)
}

func TestRewriteOfAWholeRegexMatchCanReachARestrictedPath(t *testing.T) {
	t.Parallel()
	restricted := []*Feature{{RestrictedPaths: &RestrictedPaths{Prefixes: []string{"/metrics"}}}}
	for name, c := range map[string]struct {
		forward *Forward
		want    string
	}{
		"restricted target": {&Forward{PrefixRewrite: new("/metrics")}, "/metrics"},
		"root":              {&Forward{PrefixRewrite: new("/")}, ""},
		"no backend":        {nil, ""},
	} {
		_, got := (&Route{Match: Match{PathKind: PathRegex, Path: "/a/.*"}, Forward: c.forward, Features: restricted}).RewrittenToRestricted()
		testenv.Equal(t, name, got, c.want)
	}
}
