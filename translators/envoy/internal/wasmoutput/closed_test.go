package wasmoutput

import (
	"bytes"
	"maps"
	"slices"
	"strings"
	"testing"

	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/wire"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// resourceFromJSON encodes a message without the checks of Parse.
func resourceFromJSON(t *testing.T, typeURL, name, text string) *ir.Resource {
	t.Helper()
	m := Rewritable[typeURL]()
	if err := protojson.Unmarshal([]byte(text), m); err != nil {
		t.Fatal(err)
	}
	return wire.WithMessage(&ir.Resource{Type: typeURL, Name: name}, m)
}

// configWithRoutes returns a route configuration for virtual hosts such as "shop: first second".
func configWithRoutes(hosts ...string) *ir.Resource {
	config := &routev3.RouteConfiguration{}
	for _, host := range hosts {
		name, routes, _ := strings.Cut(host, ":")
		v := &routev3.VirtualHost{Name: name, Domains: []string{name}}
		for route := range strings.FieldsSeq(routes) {
			v.Routes = append(v.Routes, &routev3.Route{Name: route})
		}
		config.VirtualHosts = append(config.VirtualHosts, v)
	}
	return wire.WithMessage(&ir.Resource{Type: ir.TypeRouteConfig}, config)
}

// listenerWithChains returns a listener whose chains each have one filter of the chain's name.
func listenerWithChains(names ...string) *ir.Resource {
	listener := &listenerv3.Listener{}
	for _, name := range names {
		listener.FilterChains = append(listener.FilterChains, &listenerv3.FilterChain{Name: name, Filters: []*listenerv3.Filter{{Name: name}}})
	}
	return wire.WithMessage(&ir.Resource{Type: ir.TypeListener}, listener)
}

// describeParts lists the hosts and routes or the filter chains of a resource, and marks the closed ones.
func describeParts(t *testing.T, r *ir.Resource) string {
	t.Helper()
	if r == nil {
		return "omitted"
	}
	m := Rewritable[r.Type]()
	if err := proto.Unmarshal(r.Value, m); err != nil {
		t.Fatal(err)
	}
	var words []string
	add := func(name string, closed bool) {
		if closed {
			name += "(closed)"
		}
		words = append(words, name)
	}
	switch m := m.(type) {
	case *routev3.RouteConfiguration:
		for _, host := range m.VirtualHosts {
			add(host.Name+":", false)
			for _, route := range host.Routes {
				add(route.Name, route.GetDirectResponse().GetStatus() == 503)
			}
		}
	case *listenerv3.Listener:
		for _, chain := range m.FilterChains {
			add(chain.Name, len(chain.Filters) == 0)
		}
	}
	return strings.Join(words, " ")
}

func TestCloseLikeInsertsEachClosureBeforeItsRoute(t *testing.T) {
	t.Parallel()
	const closure = ir.ClosedCluster
	model := configWithRoutes("shop: a "+closure+" b", "blog: c")
	for name, tc := range map[string]struct{ written, want string }{
		"same routes":                  {"shop: a b", "shop: a " + closure + " b"},
		"renamed route":                {"shop: a x", "shop: " + closure + " a x"},
		"host without closures":        {"blog: b c", "blog: b c"},
		"split host with the route":    {"new: x b", "new: x " + closure + " b"},
		"split host without the route": {"new: a", "new: a"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if got := describeParts(t, CloseLike(configWithRoutes(tc.written), model)); got != tc.want {
				t.Errorf("got %q, want %q", got, tc.want)
			}
		})
	}
}

func TestCloseLikeIgnoresAChainOfTheModelWithoutFilters(t *testing.T) {
	t.Parallel()
	model := resourceFromJSON(t, ir.TypeListener, "", `{"filterChains": [{"name": "a"}, {"name": "b", "filters": [{"typedConfig": {
		"@type": "type.googleapis.com/envoy.extensions.filters.network.tcp_proxy.v3.TcpProxy", "cluster": "`+ir.ClosedCluster+`"}}]}]}`)
	if got, want := describeParts(t, CloseLike(listenerWithChains("a", "b"), model)), "a b(closed)"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestClosePartsConfinesARejection(t *testing.T) {
	t.Parallel()
	const allClosed = "chancery/closed: (closed)"
	// A part named "bad" is rejected until it is closed, and a chain named "worse" also afterwards.
	check := func(r *ir.Resource) string {
		words := strings.Fields(describeParts(t, r))
		isBadHost := slices.Contains(words, "bad:") && !slices.Contains(words, "(closed)")
		if isBadHost || slices.Contains(words, "bad") || bytes.Contains(r.Value, []byte("worse")) {
			return "invalid"
		}
		return ""
	}
	truncated := func(r *ir.Resource) *ir.Resource {
		r.Value = append(r.Value, 0x80)
		return r
	}
	for name, tc := range map[string]struct {
		resource *ir.Resource
		want     string
		reported []string
	}{
		"route":                  {configWithRoutes("shop: a bad b", "blog: c"), "shop: a bad(closed) b blog: c", []string{"bad"}},
		"virtual host":           {configWithRoutes("bad:", "blog: c"), "bad: (closed) blog: c", []string{"bad"}},
		"no single part":         {configWithRoutes("shop: a"), allClosed, nil},
		"undecodable routes":     {truncated(configWithRoutes("shop: a bad")), allClosed, nil},
		"chain":                  {listenerWithChains("a", "bad"), "a bad(closed)", []string{"bad"}},
		"only chain":             {listenerWithChains("bad"), "omitted", nil},
		"rejected after closing": {listenerWithChains("a", "worse"), "omitted", nil},
		"undecodable listener":   {truncated(listenerWithChains("a", "bad")), "omitted", nil},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			closed, reasons := CloseParts(tc.resource, check)
			got, reported := describeParts(t, closed), slices.Sorted(maps.Keys(reasons))
			if got != tc.want || !slices.Equal(reported, tc.reported) {
				t.Errorf("got %q with reasons for %q, want %q and %q", got, reported, tc.want, tc.reported)
			}
		})
	}
}
