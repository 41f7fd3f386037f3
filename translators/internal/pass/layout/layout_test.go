package layout

import (
	"maps"
	"slices"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestEditOfAVirtualHostReachesTheResult(t *testing.T) {
	t.Parallel()
	owner := []ir.Origin{{Kind: "Host", Name: "new"}}
	wide := virtualHost("*", route("/a", exactHost("a.test")), route("/p", exactHost("p.test:80")))
	exact := virtualHost("b.test", route("/b", exactHost("b.test")))
	before := config("c", wide, exact)
	withHosts := func(edit func(*ir.VirtualHost)) *ir.RouteConfig {
		return config("c", edited(wide, edit), edited(exact, edit))
	}
	runRows(t, map[string]*ir.RouteConfig{
		"the HTTP/3 port":     withHosts(func(v *ir.VirtualHost) { v.HTTP3Port = 443 }),
		"the hosts' origins":  withHosts(func(v *ir.VirtualHost) { v.Origins = owner }),
		"a domain":            config("c", wide, edited(exact, func(v *ir.VirtualHost) { v.Domains = []string{"b.test", "b.test:1"} })),
		"a name":              config("c", wide, edited(exact, func(v *ir.VirtualHost) { v.Name = "b.test!" })),
		"the table's origins": edited(before, func(c *ir.RouteConfig) { c.Origins = owner }),
		"ports are ignored":   ignoringPort(config("c", wide, exact)),
	}, func(t *testing.T, after *ir.RouteConfig) {
		var l Layout
		l.Apply(programOf(before))
		testenv.Equal(t, "result", l.Apply(programOf(after)).RouteConfigs, new(Layout).Apply(programOf(after)).RouteConfigs)
	})
}

func TestIgnorePortReachesAResultWithTheSameVirtualHosts(t *testing.T) {
	t.Parallel()
	v := virtualHost("a.test", route("/a"), route("/b", exactHost("b.test")))
	var l Layout
	l.Apply(programOf(config("c", v)))
	testenv.Equal(t, "result", l.Apply(programOf(ignoringPort(config("c", v)))).RouteConfigs[0].IgnorePort, true)
}

func TestEmptyTableGetsItsFirstVirtualHost(t *testing.T) {
	t.Parallel()
	var l Layout
	l.Apply(programOf(config("c")))
	got := l.Apply(programOf(config("c", virtualHost("*", route("/a", exactHost("a.test"))))))
	testenv.Equal(t, "result", describeHosts(got.RouteConfigs[0].VirtualHosts), []string{"*:", "a.test: /a"})
}

func TestCachesEvictRemovedNodes(t *testing.T) {
	t.Parallel()
	var l Layout
	l.Apply(programOf(config("c", virtualHost("a.test"), virtualHost("b.test")), config("d")))
	l.Apply(programOf(config("c", virtualHost("a.test"))))
	testenv.Equal(t, "result", slices.Sorted(maps.Keys(l.configs)), []string{"c"})
	testenv.Equal(t, "result", slices.Sorted(maps.Keys(l.configs["c"].hosts)), []string{"a.test"})
}

func TestSourceRoutesListsEachRepresentedRouteOnce(t *testing.T) {
	t.Parallel()
	a, twin, all := route("/a", exactHost("a.test")), route("/a", hostPrefix("a.test:")), route("/all")
	b := route("/b", exactHost("b.test"))
	equal := route("/all")
	different := edited(all, func(r *ir.Route) { r.Direct = &ir.DirectResponse{Status: 403} })
	p := programOf(config("c", virtualHost("*", a, twin, b, all), virtualHost("c.test", all, equal, different)))
	var l Layout
	hosts := l.Apply(p).RouteConfigs[0].VirtualHosts
	testenv.Equal(t, "result", describeHosts(hosts[1:3]), []string{"a.test a.test:*: /a /all", "b.test: /b /all"})
	testenv.Equal(t, "result", l.SourceRoutes(p, hosts[1].Routes), []*ir.Route{a, twin, all, equal})
	testenv.Equal(t, "result", l.SourceRoutes(p, hosts[2].Routes[:1]), []*ir.Route{b})
}
