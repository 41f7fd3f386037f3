package wasmoutput

import (
	"slices"
	"testing"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	aggregatev3 "github.com/envoyproxy/go-control-plane/envoy/extensions/clusters/aggregate/v3"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/build"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/encode"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/guards"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/wire"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func aggregateCluster(t *testing.T, name string, members ...string) *ir.Resource {
	t.Helper()
	config := &clusterv3.Cluster_CustomClusterType{Name: "aggregate", TypedConfig: build.Pack(&aggregatev3.ClusterConfig{Clusters: members})}
	m := &clusterv3.Cluster{Name: name, ClusterDiscoveryType: &clusterv3.Cluster_ClusterType{ClusterType: config}}
	return wire.WithMessage(&ir.Resource{Type: ir.TypeCluster, Name: name}, m)
}

func TestCheckRejectsOnlyTheAggregatesInACycle(t *testing.T) {
	t.Parallel()
	const cycle = "the aggregate cluster refers to itself"
	set := ir.ResourceSet{ir.TypeCluster: {
		aggregateCluster(t, "a", "b"), aggregateCluster(t, "b", "a", "gone"), aggregateCluster(t, "outside", "b"), aggregateCluster(t, "self", "self"),
	}}
	for name, want := range map[string]string{"a": cycle, "b": `there is no cluster "gone"`, "outside": "", "self": cycle} {
		if got := Around(set, NeedsOf).Check(ir.Find(set[ir.TypeCluster], name), 100); got != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}

func TestCheckComparesRoutesWithTheFiltersOfListeners(t *testing.T) {
	t.Parallel()
	const (
		lua      = "envoy.extensions.filters.http.lua.v3.Lua"
		rbac     = "envoy.extensions.filters.http.rbac.v3.RBACPerRoute"
		disabled = `{"@type": "type.googleapis.com/envoy.config.route.v3.FilterConfig", "disabled": true}`
	)
	ofType := func(name string) string { return `{"@type": "type.googleapis.com/` + name + `"}` }
	setting := func(filter, value string) string { return `"typedPerFilterConfig": {"` + filter + `": ` + value + `}` }
	set := ir.ResourceSet{ir.TypeListener: {resourceFromJSON(t, ir.TypeListener, "http", `{"filterChains": [{"filters": [{"typedConfig": {
		"@type": "type.googleapis.com/envoy.extensions.filters.network.http_connection_manager.v3.HttpConnectionManager",
		"httpFilters": [{"name": "lua", "typedConfig": `+ofType(lua)+`}]}}]}]}`)}}
	for name, tc := range map[string]struct{ route, want string }{
		"setting of the filter":       {setting("lua", ofType(lua+"PerRoute")), ""},
		"disabled filter":             {setting("lua", disabled), ""},
		"setting of another type":     {setting("lua", ofType(rbac)), `it has settings of type ` + rbac + ` for the filter "lua", which is a ` + lua},
		"missing filter":              {setting("gone", disabled), `it has settings for the filter "gone", which is not in any filter chain`},
		"filter in the route's chain": {setting(guards.FeaturePrefix+"a", ofType(rbac)), ""},
		"slot":                        {setting(guards.SlotPrefix+"jwt", disabled), ""},
		"replaced compressor":         {setting(ir.FilterCompressor, disabled), ""},
		"replaced error responses":    {setting(ir.FilterCustomResponse, disabled), ""},
		"small regular expression":    {`"match": {"safeRegex": {"regex": "a{99}"}}`, ""},
		"large regular expression": {`"match": {"safeRegex": {"regex": "a{100}"}}`,
			`regular expression "a{100}": it needs at least 101 instructions, and the limit is 100`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			config := resourceFromJSON(t, ir.TypeRouteConfig, "", `{"virtualHosts": [{"routes": [{`+tc.route+`}]}]}`)
			if got := Around(set, NeedsOf).Check(config, 100); got != tc.want {
				t.Errorf("got %q, want %q", got, tc.want)
			}
		})
	}
}

func TestReferencesStartWithTheFirstName(t *testing.T) {
	t.Parallel()
	aggregate := aggregateCluster(t, "all", "b", "a")
	for name, tc := range map[string]struct {
		resource *ir.Resource
		want     string
	}{
		"cluster":             {aggregate, "a"},
		"extension":           {encode.Extension("filter", build.Pack(build.GRPCService("auth", 1))), "auth"},
		"undecodable cluster": {&ir.Resource{Type: ir.TypeCluster, Value: append(slices.Clone(aggregate.Value), 0x80)}, ""},
		"secret":              {&ir.Resource{Type: ir.TypeSecret}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			got := ""
			for _, name := range NeedsOf(tc.resource).References() {
				got = name
				break
			}
			if got != tc.want {
				t.Errorf("got %q, want %q", got, tc.want)
			}
		})
	}
}

func TestCheckRejectsListenersOnOneSocket(t *testing.T) {
	t.Parallel()
	listener := func(name, address string, port uint32) *ir.Resource {
		return wire.WithMessage(&ir.Resource{Type: ir.TypeListener, Name: name}, &listenerv3.Listener{Address: build.Address(address, port)})
	}
	set := ir.ResourceSet{ir.TypeListener: {
		listener("a", "::1", 80), listener("b", "0:0::1", 80), listener("c", "::1", 81), listener("d", "::1", 0), listener("e", "::1", 0),
	}}
	for name, want := range map[string]string{"a": `listener "b" has the same address (TCP ::1 80)`, "c": "", "d": ""} {
		if got := Around(set, NeedsOf).Check(ir.Find(set[ir.TypeListener], name), 100); got != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}
