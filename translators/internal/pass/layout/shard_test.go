package layout

import (
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// rejecting returns a virtual host that responds with 421.
func rejecting(domains string) *ir.VirtualHost { return virtualHost(domains, noOtherHosts.Routes...) }

func serving(domains string) *ir.VirtualHost { return virtualHost(domains, route("/")) }

func TestOnlyAnUnconditional421IsMisdirected(t *testing.T) {
	t.Parallel()
	withRoute := func(edit func(*ir.Route)) *ir.VirtualHost {
		return virtualHost("*", edited(noOtherHosts.Routes[0], edit))
	}
	testenv.Equal(t, "result", isMisdirected(rejecting("*")), true)
	runRows(t, map[string]*ir.VirtualHost{
		"no route":       virtualHost("*"),
		"Alt-Svc":        edited(rejecting("*"), func(v *ir.VirtualHost) { v.HTTP3Port = 443 }),
		"a user's route": withRoute(func(r *ir.Route) { r.Own = false }),
		"a redirect":     virtualHost("*", httpsRedirect("/")),
		"another status": withRoute(func(r *ir.Route) { r.Direct = &ir.DirectResponse{Status: 404} }),
		"a guard":        withRoute(func(r *ir.Route) { r.Features = []*ir.Feature{{}} }),
		"one path":       withRoute(func(r *ir.Route) { r.Match.Path = "/a" }),
	}, func(t *testing.T, v *ir.VirtualHost) { testenv.Equal(t, "result", isMisdirected(v), false) })
}

func TestPartHasAVirtualHostForEachServedName(t *testing.T) {
	t.Parallel()
	type row struct {
		config *ir.RouteConfig
		// hosts is nil if the route configuration cannot be in a shard.
		hosts, roots []string
	}
	const ports = "a.test:1 a.test:2 a.test:3 a.test:4 a.test:5 a.test:6"
	runRows(t, map[string]row{
		"ports are ignored": {ignoringPort(config("c", serving("*.test a.test b.example"))),
			[]string{"*.test: misdirected /", "a.test: misdirected /", "b.example: misdirected /"}, []string{"*.test", "b.example"}},
		"all ports":  {config("c", rejecting("*"), serving("a.test a.test:*")), []string{"a.test: misdirected /"}, []string{"*"}},
		"no port":    {config("c", rejecting("*"), serving("a.test")), []string{"a.test: misdirected misdirected(a.test) /"}, []string{"*"}},
		"one port":   {config("c", rejecting("*"), serving("a.test:80")), []string{"a.test: misdirected misdirected(a.test:80) /"}, []string{"*"}},
		"few ports":  {config("c", rejecting("*"), serving("a.test a.test:* "+ports)), []string{"a.test: misdirected /"}, []string{"*"}},
		"many ports": {config: config("c", rejecting("*"), serving("a.test:7 "+ports))},

		"a duplicate domain":            {config: ignoringPort(config("c", serving("a.test"), serving("a.test")))},
		"404 for unknown ports":         {config: config("c", serving("a.test"))},
		"other routes on one port":      {config: config("c", rejecting("*"), serving("a.test"), serving("a.test:80"))},
		"all names are served":          {config: ignoringPort(config("c", serving("*")))},
		"any port, but not without one": {config: config("c", rejecting("*"), serving("a.test:*"))},
		"a port that is not a number":   {config: config("c", rejecting("*"), serving("a.test:http"))},
		"a port that is ignored":        {config: ignoringPort(config("c", serving("a.test:80")))},
		"a prefix domain":               {config: ignoringPort(config("c", serving("www.*")))},
	}, func(t *testing.T, c row) {
		p := newPart(c.config)
		if (p == nil) != (c.hosts == nil) {
			t.Fatalf("got the part %+v, want the hosts %q", p, c.hosts)
		}
		if p != nil {
			testenv.Equal(t, "result", describeHosts(p.hosts), c.hosts)
			testenv.Equal(t, "result", p.roots, c.roots)
		}
	})
}

func TestShardOmitsAPartWhoseResponsesWouldChange(t *testing.T) {
	t.Parallel()
	withHeader := virtualHost("*", edited(noOtherHosts.Routes[0], func(r *ir.Route) { r.ResponseHeaders.Remove = []string{"server"} }))
	type hosts = []*ir.VirtualHost
	type row struct {
		a, b             hosts
		sources, domains string
	}
	runRows(t, map[string]row{
		"different names":  {hosts{rejecting("*"), serving("a.test")}, hosts{rejecting("*"), serving("b.test")}, "a b", "* a.test b.test"},
		"the same name":    {hosts{rejecting("*"), serving("a.test")}, hosts{rejecting("*"), serving("a.test")}, "a", "* a.test"},
		"other 404s":       {hosts{serving("a.test")}, hosts{serving("b.test")}, "a", "a.test misdirected.invalid"},
		"another 421":      {hosts{rejecting("*"), serving("a.test")}, hosts{withHeader, serving("b.test")}, "a", "* a.test"},
		"a covered name":   {hosts{rejecting("*"), serving("*.test")}, hosts{rejecting("*"), serving("b.test")}, "b", "* b.test"},
		"a rejected name":  {hosts{rejecting("* b.test"), serving("*.test")}, hosts{rejecting("*"), serving("b.test")}, "a b", "* *.test b.test"},
		"its own wildcard": {hosts{rejecting("*"), serving("*.test a.test")}, hosts{rejecting("*")}, "a b", "* *.test a.test"},
	}, func(t *testing.T, c row) {
		parts := []*part{newPart(ignoringPort(config("a", c.a...))), newPart(ignoringPort(config("b", c.b...)))}
		got := newShard("shard", parts, nil).config
		var sources, domains []string
		for _, source := range got.Sources {
			sources = append(sources, source.Name)
		}
		for _, v := range got.VirtualHosts {
			domains = append(domains, v.Domains...)
		}
		slices.Sort(sources)
		testenv.Equal(t, "result", sources, strings.Fields(c.sources))
		testenv.Equal(t, "result", domains, strings.Fields(c.domains))
	})
}
