package layout

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// bodyRoute returns a route whose hash depends only on the path.
func bodyRoute(path, body string) *ir.Route {
	return &ir.Route{Name: path, Match: ir.Match{PathKind: ir.PathExact, Path: path}, Direct: &ir.DirectResponse{Status: 200, Body: body}}
}

// hostsWithSharedRoutes returns 40 hosts with 50 common routes. One host too few has /some for that to count as shared.
func hostsWithSharedRoutes() (hosts []*ir.VirtualHost) {
	var shared []*ir.Route
	for i := range 50 {
		shared = append(shared, bodyRoute(fmt.Sprint("/all/", i), ""))
	}
	for i := range 40 {
		name := fmt.Sprintf("h%02d.test", i)
		own := []*ir.Route{bodyRoute("/"+name, "")}
		if i < minSharing-1 {
			own = append(own, bodyRoute("/some", ""))
		}
		hosts = append(hosts, &ir.VirtualHost{Name: name, Domains: []string{name}, Routes: slices.Concat(own, shared)})
	}
	return hosts
}

func programOfHosts(hosts []*ir.VirtualHost) *ir.Program {
	return &ir.Program{RouteConfigs: []*ir.RouteConfig{{Name: "c", VirtualHosts: slices.Clone(hosts)}}}
}

func TestEditDividesOnlyItsOwnHost(t *testing.T) {
	t.Parallel()
	var l Layout
	hosts := hostsWithSharedRoutes()
	l.Apply(programOfHosts(hosts))
	for _, i := range []int{0, 20, 39} {
		before := l.configs["c"].light.divided.byHost
		hosts[i] = withRoutes(hosts[i], append(slices.Clone(hosts[i].Routes), bodyRoute("/new", "")))
		l.Apply(programOfHosts(hosts))
		divided := 0
		for v, d := range l.configs["c"].light.divided.byHost {
			if before[v] != d {
				divided++
			}
		}
		if divided != 1 {
			t.Errorf("an edit of host %d divides %d hosts, want 1", i, divided)
		}
	}
}

func TestEditsEqualAJoinFromScratch(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 2))
	var l Layout
	original := hostsWithSharedRoutes()
	hosts, joined := slices.Clone(original), 0
	for step := range 300 {
		i := []int{0, 1, 2, 20, 39}[random.IntN(5)] // The first hosts supply the representatives.
		routes := slices.Clone(original[i].Routes)
		last := len(routes) - 1
		switch random.IntN(7) {
		case 0:
			routes = slices.Insert(routes, 1, bodyRoute("/some", ""))
		case 1:
			routes[last] = bodyRoute(routes[last].Name, "different")
		case 2:
			routes[last] = new(*routes[last])
		case 3:
			routes = routes[:last]
		case 4:
			routes = routes[:1]
		}
		hosts[i] = withRoutes(original[i], routes)
		p := programOfHosts(hosts)
		arranged := l.Apply(p)
		if !equalsColdLayout(arranged, p) {
			t.Fatalf("step %d: the result depends on earlier programs", step)
		}
		if len(arranged.RouteConfigs[0].VirtualHosts) < len(hosts) {
			joined++
		}
	}
	if joined < 250 {
		t.Errorf("hosts were joined in only %d steps", joined)
	}
}
