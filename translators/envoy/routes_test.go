package envoy

import (
	"slices"
	"testing"

	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	"google.golang.org/protobuf/proto"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/build"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/guards"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestRoutesShareNoDefaultsIfOneSettingDiffers(t *testing.T) {
	t.Parallel()
	route := func(timeoutMillis int64, remove ...string) *ir.Route {
		return &ir.Route{
			Forward: &ir.Forward{TimeoutMillis: timeoutMillis}, Defaults: ir.TrafficDefaults{TimeoutMillis: 3000}, RequestHeaders: ir.HeaderChanges{Remove: remove},
		}
	}
	for name, tc := range map[string]struct {
		other *ir.Route
		want  bool
	}{
		"equal":          {route(3000), true},
		"removed header": {route(3000, "proxy"), false},
		"own timeout":    {route(5000), false},
	} {
		if got := haveSameDefaults(route(3000), tc.other); got != tc.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

func TestUnguardedVariantsCancelInheritedGuards(t *testing.T) {
	t.Parallel()
	open := featureRoute(t, "open", "")
	open.Filters = ir.RouteFilters{ir.FilterCompressor: &ir.CompressorRoute{Encodings: []string{"gzip", "zstd"}}}
	prog := featureProgram(featureRoute(t, "a", denyOneClient), featureRoute(t, "b", denyOneClient), featureRoute(t, "c", denyOneClient), open)
	prog.RouteConfigs[0].Sources = map[string]*ir.RouteConfig{}
	prog.RouteConfigs[0].Labels = map[string]string{"*": "label"}
	prog.Listeners[0].Chains[0].HTTP.Label = "label"
	var got []string
	for _, r := range routesOf(t, clean(t, emit(t, prog)), "clear") {
		if proto.Equal(r.TypedPerFilterConfig[guards.AddressFilter], build.Pack(&routev3.FilterConfig{Disabled: true})) {
			got = append(got, r.Name)
		}
	}
	if want := []string{"open", "open"}; !slices.Equal(got, want) {
		t.Errorf("the address list is off for %q, want %q", got, want)
	}
}

// Without its last variant, the requests of a route would fall through to a wider route.
func TestInvalidLastVariantStaysAsAClosedRoute(t *testing.T) {
	t.Parallel()
	r := featureRoute(t, "web", `{"sessionPersistence": {"cookie": "s"}}`)
	r.Forward.Clusters = []ir.WeightedCluster{{Cluster: "a", Weight: 1}, {Cluster: "b", Weight: 1}}
	prog, e := featureProgram(r), NewEmitter(Options{})
	var last *ir.Unit
	for _, unit := range e.Emit(prog).Changed {
		if unit.Kind == ir.UnitRoute {
			last = unit
		}
	}
	e.Refuse(map[*ir.Unit]string{last: "no"})
	prog = featureProgram(new(*r))
	routes := routesOf(t, e.Emit(prog), "clear")
	if got := routes[len(routes)-1]; got.GetDirectResponse().GetStatus() != 503 || len(got.Match.Headers) > 0 {
		t.Errorf("the last route is %v", got)
	}
}

func TestKeySourcesListEachValidGuardOnce(t *testing.T) {
	t.Parallel()
	valid := featureRoute(t, "valid", `{"jwt": {"providers": [`+remoteProvider+`]}}`)
	invalid := featureRoute(t, "invalid", `{"jwt": {"providers": [`+remoteProvider+`, {}]}}`)
	prog, e := hostProgram([]*ir.Route{valid}, []*ir.Route{valid, invalid}), NewEmitter(Options{})
	e.Emit(prog)
	if got := e.KeySources(prog); len(got) != 1 || got[0].URL != "http://id.test/keys" {
		t.Errorf("got %+v", got)
	}
}

func TestClusterThatAWasmModuleAddsOrRemovesCountsAsRewritten(t *testing.T) {
	t.Parallel()
	var added, removed KeySource
	added.CompareCluster(nil, &ir.Resource{})
	removed.CompareCluster(&ir.Resource{}, nil)
	if !added.Rewritten || !removed.Rewritten {
		t.Errorf("added: %v, removed: %v", added.Rewritten, removed.Rewritten)
	}
}
