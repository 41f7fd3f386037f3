package layout

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// hostRoute returns a route for a host, with any port if anyPort is set. It is for all hosts if host is "".
func hostRoute(host, path string, anyPort bool) *ir.Route {
	r := &ir.Route{Name: host + path, Match: ir.Match{PathKind: ir.PathPrefix, Path: path}, Direct: &ir.DirectResponse{Status: 200}}
	if anyPort && host != "" {
		r.Match.Headers = []ir.ValueMatch{{Name: ir.HostHeader, Kind: ir.ValuePrefix, Value: host + ":", IgnoreCase: true}}
	} else if host != "" {
		r.Match.Headers = []ir.ValueMatch{{Name: ir.HostHeader, Kind: ir.ValueExact, Value: host, IgnoreCase: true}}
	}
	return r
}

func wildcardProgram(routes []*ir.Route, ignorePort bool, domains ...string) *ir.Program {
	host := &ir.VirtualHost{Name: "*", Domains: append([]string{"*"}, domains...), Routes: slices.Clone(routes)}
	return &ir.Program{RouteConfigs: []*ir.RouteConfig{{Name: "c", IgnorePort: ignorePort, VirtualHosts: []*ir.VirtualHost{host}}}}
}

func TestEditsEqualASplitFromScratch(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for round := range 40 {
		var warm Layout
		var routes []*ir.Route
		var domains []string
		ignorePort := round%2 == 0
		for step := range 100 {
			at, host, path := r.IntN(len(routes)+1), []string{"", "a.test", "a.test.", "b.test", "c.test", "d.test"}[r.IntN(6)], fmt.Sprint("/", r.IntN(3))
			switch edit := r.IntN(20); {
			case edit == 0:
				domains = [][]string{nil, {"b.test"}, {"c.test:80"}}[r.IntN(3)]
			case edit == 1:
				ignorePort = !ignorePort
			case edit < 8 && at < len(routes):
				routes = slices.Delete(routes, at, at+1)
			case edit < 10 && at < len(routes):
				routes[0], routes[at] = routes[at], routes[0]
			case edit < 16:
				routes = slices.Insert(routes, at, hostRoute(host, path, false), hostRoute(host, path, true))
			default:
				routes = slices.Insert(routes, at, hostRoute(host, path, edit%2 == 0))
			}
			p := wildcardProgram(routes, ignorePort, domains...)
			if !equalsColdLayout(warm.Apply(p), p) {
				t.Fatalf("round %d, step %d: the layout differs from one without caches", round, step)
			}
		}
	}
}

func TestEditUnderAWildcardKeepsOtherHosts(t *testing.T) {
	const hosts = 1000
	routes := []*ir.Route{hostRoute("", "/probe", false)}
	for i := range hosts {
		routes = append(routes, hostRoute(fmt.Sprint(i, ".test"), "/", false))
	}
	var l Layout
	allocations := testing.AllocsPerRun(5, func() {
		routes = slices.Insert(routes, 500, hostRoute("7.test", fmt.Sprint("/", len(routes)), false))
		l.Apply(wildcardProgram(routes, true))
	})
	if allocations > hosts/5 {
		t.Errorf("an edit among %d hosts makes %g allocations", hosts, allocations)
	}
}

func TestNewHostsCanExceedTheLimitForCopies(t *testing.T) {
	var routes []*ir.Route
	for i := range 20 {
		routes = append(routes, hostRoute("", fmt.Sprint("/all", i), false))
	}
	var warm Layout
	var last *ir.Program
	for i := range 100 {
		routes = append(routes, hostRoute(fmt.Sprint(i, ".test"), "/", false))
		p := wildcardProgram(routes, true)
		if last = warm.Apply(p); !equalsColdLayout(last, p) {
			t.Fatalf("with %d hosts, the layout differs from one without caches", i+1)
		}
	}
	if n := len(last.RouteConfigs[0].VirtualHosts); n > 50 {
		t.Errorf("100 hosts have %d virtual hosts, so they share none", n)
	}
}

func equalsColdLayout(warm, source *ir.Program) bool {
	return slices.EqualFunc(warm.RouteConfigs[0].VirtualHosts, new(Layout).Apply(source).RouteConfigs[0].VirtualHosts, func(a, b *ir.VirtualHost) bool {
		return reflect.DeepEqual(headOf(a), headOf(b)) && slices.EqualFunc(a.Routes, b.Routes, sameRoute)
	})
}
