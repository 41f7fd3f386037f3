package envoy

import (
	"bytes"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"

	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	"google.golang.org/protobuf/proto"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/build"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/filters"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/guards"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestWriteStaticNamesAMissingResource(t *testing.T) {
	t.Parallel()
	prog := featureProgram(featureRoute(t, "web", limitGuard(1)))
	for kind, want := range map[string]string{
		ir.TypeRouteConfig: `there is no route configuration "clear"`,
		ir.TypeEndpoint:    `cluster "b": there is no endpoint set "k8s/default/b/80"`,
		ir.TypeExtension:   `there is no extension configuration "chancery.slot/` + scopeID("", "clear") + `/limit"`,
	} {
		set := emit(t, prog).Resources
		delete(set, kind)
		if err := WriteStatic(io.Discard, nil, set); fmt.Sprint(err) != want {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestStaticListenerKeepsAFilterThatHasItsConfiguration(t *testing.T) {
	t.Parallel()
	filter := build.DisabledFilter(filters.RouteResponseFilter, build.IdleFilter())
	want := proto.Clone(filter)
	if err := inlineFilter(filter, nil, ""); err != nil || !proto.Equal(filter, want) {
		t.Errorf("got %v and the error %v", filter, err)
	}
}

func TestStaticChainGetsOnlyTheHostsAndRoutesOfItsLabel(t *testing.T) {
	t.Parallel()
	host := func(kind ir.ValueKind, value string) ir.ValueMatch {
		return ir.ValueMatch{Name: ir.HostHeader, Kind: kind, Value: value}
	}
	a, b, notB := host(ir.ValuePrefix, "a.test"), host(ir.ValuePrefix, "b.test"), host(ir.ValuePrefix, "b.test")
	notB.Invert = true
	unless := func(label string) ir.ValueMatch {
		return ir.ValueMatch{Name: ir.LabelHeader, Kind: ir.ValueExact, Value: label, Invert: true}
	}
	route := func(name string, status uint32, headers ...ir.ValueMatch) *ir.Route {
		return &ir.Route{Name: name, Match: ir.Match{PathKind: ir.PathPrefix, Path: "/", Headers: headers}, Direct: &ir.DirectResponse{Status: status}}
	}
	wildcard := func(r *ir.Route) *ir.Route {
		r.Match.Domain = "*.w.test"
		r.Match.Headers = slices.Insert(r.Match.Headers, 0, host(ir.ValueRegex, `.*\.w\.test`))
		return r
	}
	const misdirected = 421
	prog := small()
	prog.RouteConfigs = []*ir.RouteConfig{{Name: "https" + ir.SharedConfigMark + "1", VirtualHosts: []*ir.VirtualHost{
		{Name: "alone", Domains: []string{"c.test"}, Routes: []*ir.Route{route("check", misdirected, unless("three")), route("c", 200)}},
		{Name: "joint", Domains: []string{"*.w.test", "a.test", "b.test"}, Routes: []*ir.Route{
			route("check-a", misdirected, a, unless("one")), route("check-b", misdirected, b, unless("two")), wildcard(route("check-w", misdirected, unless("two"))),
			route("a", 200, a), route("b", 200, b), wildcard(route("w", 200)), route("all", 200),
			// Users can write these routes, which only resemble those of the layout.
			route("not-b", 200, notB),
			route("other-host", 200, host(ir.ValuePrefix, "b.")),
			route("other-header", misdirected, ir.ValueMatch{Name: "x-host", Kind: ir.ValuePrefix, Value: "b.test"}, ir.ValueMatch{Name: "x-a", Kind: ir.ValueExact, Value: "two"}),
			route("other-status", 200, unless("two")),
		}},
		{Name: "rest", Domains: []string{"d.test"}, Routes: []*ir.Route{route("421", misdirected)}},
	}}}
	const common = "all not-b other-host other-header other-status"
	chain := prog.Listeners[0].Chains[0].HTTP
	chain.RouteConfig = prog.RouteConfigs[0].Name
	chain.ForwardedPort = 443 // further early header mutations
	for label, want := range map[string][]string{
		"one":   {"[a.test] a " + common, "[d.test c.test *.w.test b.test] 421"},
		"two":   {"[b.test *.w.test] b w " + common, "[d.test c.test a.test] 421"},
		"three": {"[c.test] c", "[d.test *.w.test a.test b.test] 421"},
	} {
		chain.Label = label
		var text bytes.Buffer
		if err := WriteStatic(&text, nil, clean(t, emit(t, prog)).Resources); err != nil {
			t.Fatal(err)
		}
		var got []string
		editManagers(t, text.Bytes(), func(m *hcmv3.HttpConnectionManager) {
			for _, v := range m.GetRouteConfig().VirtualHosts {
				line := fmt.Sprint(v.Domains)
				for _, r := range v.Routes {
					line += " " + r.Name
				}
				got = append(got, line)
			}
		})
		if !slices.Equal(got, want) {
			t.Errorf("label %s: got %q, want %q", label, got, want)
		}
	}
}

func TestScopeOfAChainWithoutALabelIgnoresOtherEarlyMutations(t *testing.T) {
	t.Parallel()
	prog := small()
	prog.Listeners[0].Chains[0].HTTP.ForwardedPort = 443
	if got, want := scopeIDOf(managerOf(t, emit(t, prog), "http")), scopeID("", "clear"); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestADSFileHasSlotsOnlyForTheListenersThatReadThem(t *testing.T) {
	t.Parallel()
	isSlot := func(r *ir.Resource) bool { return strings.HasPrefix(r.Name, guards.SlotPrefix) }
	for version, want := range map[string]bool{"1.36.4": true, "1.40.0": false} {
		set := withoutUnusedSlots(NewEmitter(Options{Version: version}).Emit(small()).Resources)
		if got := slices.ContainsFunc(set[ir.TypeExtension], isSlot); got != want {
			t.Errorf("Envoy %s: the slots are in ECDS: %v", version, got)
		}
	}
}
