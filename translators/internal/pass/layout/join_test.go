package layout

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestOnlyLongHostsWithPlainDomainsMayBeJoined(t *testing.T) {
	t.Parallel()
	long := numbered("/", minRoutes)
	type row struct {
		host *ir.VirtualHost
		want bool
	}
	runRows(t, map[string]row{
		"long":                      {virtualHost("a.test a.test:80 *.b.test", long...), true},
		"short":                     {virtualHost("a.test", long[1:]...), false},
		"no domain":                 {&ir.VirtualHost{Routes: long}, false},
		"as many domains as routes": {virtualHost("a b c d e f g h i j", long...), false},
		"a prefix domain":           {virtualHost("www.*", long...), false},
	}, func(t *testing.T, c row) {
		testenv.Equal(t, "result", newTable(nil).sizeOf(c.host) != unjoinable, c.want)
	})
}

func TestMembersOfAHost(t *testing.T) {
	t.Parallel()
	long := "*." + strings.Repeat("a", 90) + ".test"
	type row struct {
		domains    string
		ignorePort bool
		want       []string
	}
	runRows(t, map[string]row{
		"one member for the ports of a name":     {"a.test a.test:80 b.test", false, []string{"a.test a.test:80", "b.test"}},
		"one member for each port of a wildcard": {"*.test *.test:80", false, []string{"*.test", "*.test:80"}},
		"a long suffix":                          {long, false, []string{long}},
		"a regular expression above the limit":   {long, true, nil},
		"a wildcard with an ignored port":        {"a.test *.test:80", true, nil},
		"a wildcard with any port":               {"*.test:*", false, nil},
		"a wildcard with an empty port":          {"*.test:", false, nil},
	}, func(t *testing.T, c row) {
		var got []string
		for _, m := range newTable(&ir.RouteConfig{IgnorePort: c.ignorePort}).membersOf(virtualHost(c.domains), nil) {
			got = append(got, strings.Join(m.domains, " "))
		}
		testenv.Equal(t, "result", got, c.want)
	})
}

func TestHostsAreGroupedOnlyIfABucketServesThemAlike(t *testing.T) {
	t.Parallel()
	shared := numbered("/", 10)
	type row struct {
		// edit changes the division of b.test, whose hash equals that of a.test.
		edit func(*division)
		want int
	}
	runRows(t, map[string]row{
		"the same routes":           {func(*division) {}, 2},
		"equal routes":              {func(d *division) { d.shared = numbered("/", 10) }, 2},
		"other routes":              {func(d *division) { d.shared = numbered("/other", 10) }, 1},
		"mostly own routes":         {func(d *division) { d.ownWeight = 10 }, 1},
		"another HTTP/3 port":       {func(d *division) { d.host.HTTP3Port = 443 }, 1},
		"a domain with no selector": {func(d *division) { d.host = virtualHost("*.test:*") }, 1},
	}, func(t *testing.T, c row) {
		a := &division{host: virtualHost("a.test"), shared: shared, sharedWeight: 10}
		b := &division{host: virtualHost("b.test"), shared: shared, sharedWeight: 10}
		c.edit(b)
		classes := newTable(config("c")).groupByShared([]*division{a, b})
		testenv.Equal(t, "result", []int{len(classes), len(classes[0].hosts)}, []int{1, c.want})
	})
}

// hostsWith returns virtual hosts that have their own routes, followed by equal copies of the routes for all hosts.
func hostsWith(count, own, shared int) (hosts []*ir.VirtualHost) {
	for i := range count {
		name := fmt.Sprintf("h%03d.test", i)
		hosts = append(hosts, virtualHost(name, slices.Concat(numbered("/"+name, own), numbered("/all", shared))...))
	}
	return hosts
}

func TestHostsAreJoinedOnlyIfThatSavesManyCopies(t *testing.T) {
	t.Parallel()
	inShard := func(c *ir.RouteConfig) *ir.RouteConfig {
		c.Sources = map[string]*ir.RouteConfig{}
		return c
	}
	withOwnRoutes := virtualHost("own.test", numbered("/own", 1400)...)
	alone := virtualHost("alone.test", numbered("/all", 40)...)
	type row struct {
		config *ir.RouteConfig
		// want is the number of virtual hosts that are not joined.
		want int
	}
	runRows(t, map[string]row{
		"many copies":                  {config("c", hostsWith(16, 1, 80)...), 0},
		"a host with other routes":     {config("c", append(hostsWith(16, 1, 80), alone)...), 1},
		"a small table":                {config("c", hostsWith(16, 1, 20)...), 16},
		"a small shard":                {inShard(config("c", hostsWith(4, 1, 20)...)), 0},
		"most routes are not copies":   {config("c", append(hostsWith(16, 1, 80), withOwnRoutes)...), 17},
		"a prefix domain is left over": {config("c", append(hostsWith(16, 1, 80), virtualHost("www.*", numbered("/all", 80)...))...), 1},
	}, func(t *testing.T, c row) {
		table := newTable(c.config)
		_, others := table.join(c.config.VirtualHosts, &hostUses{}, light)
		_, others = table.join(others, &hostUses{}, heavy)
		testenv.Equal(t, "result", len(others), c.want)
	})
}

func TestMoreRepresentativesThanBeforeEqualAJoinFromScratch(t *testing.T) {
	t.Parallel()
	hosts := hostsWith(17, 1, 80)
	var l Layout
	l.Apply(programOfHosts(hosts))
	// The first host now introduces more representatives than all hosts did before.
	hosts[0] = withRoutes(hosts[0], append(slices.Clone(hosts[0].Routes), hosts[0].Routes[1:]...))
	if p := programOfHosts(hosts); !equalsColdLayout(l.Apply(p), p) {
		t.Error("the result depends on the earlier program")
	}
}

func TestRouteUsesCountsCopiesByHash(t *testing.T) {
	t.Parallel()
	a := route("/a")
	closed := edited(a, func(r *ir.Route) { r.Direct = &ir.DirectResponse{Status: 503} })
	var u routeUses
	totals := func() []int { return []int{u.total, u.frequent, u.copies, len(u.byHash)} }
	other := []*ir.Route{a, closed, route("/a", exactHost("a.test"))}
	for _, routes := range [][]*ir.Route{{a}, nil, {a}, other} {
		u.count(routes, 1, 2, linkedHash)
	}
	testenv.Equal(t, "result", totals(), []int{5, 1, 3, 3})
	u.count(other, -1, 2, linkedHash)
	testenv.Equal(t, "result", totals(), []int{2, 1, 2, 1})
}

// withOrigins returns a route that takes about 400 kB.
func withOrigins(path string) *ir.Route {
	origins := slices.Repeat([]string{`https://.+\.customer\.example\.net`}, 200)
	return edited(route(path), func(r *ir.Route) { r.CORS = &ir.CORS{OriginRegex: origins} })
}

func TestLargeWideRoutesHaveFewCopies(t *testing.T) {
	t.Parallel()
	heavyRoutes := []*ir.Route{withOrigins("/all0"), withOrigins("/all1"), withOrigins("/all2"), withOrigins("/all3")}
	type row struct {
		hosts int
		wide  []*ir.Route
		// names is the number of hosts that have the same further route.
		names int
	}
	runRows(t, map[string]row{
		"a few heavy routes":          {19, heavyRoutes, 1},
		"one heavy route":             {100, heavyRoutes[:1], 1},
		"a few hosts":                 {5, numbered("/all", 500), 1},
		"routes with 15 names":        {165, numbered("/all", 200), 15},
		"routes with 16 names":        {176, numbered("/all", 200), 16},
		"light routes and 16 names":   {176, numbered("/all", 50), 16},
		"two routes with 16 names":    {32, numbered("/all", 200), 16},
		"narrower wildcards of hosts": {170, numbered("/all", 200), 17},
	}, func(t *testing.T, c row) {
		var hosts []*ir.VirtualHost
		for i := range c.hosts {
			routes := append([]*ir.Route{route(fmt.Sprint("/own", i/c.names))}, c.wide...)
			hosts = append(hosts, virtualHost(fmt.Sprintf("h%03d.test", i), routes...))
		}
		if copies := len(arrangeHosts(new(Layout), hosts...)); copies > 2 {
			t.Errorf("%d hosts have %d copies of the wide routes", c.hosts, copies)
		}
	})
}

func TestEditOfARouteWithSeveralNamesDividesNoOtherHost(t *testing.T) {
	t.Parallel()
	var l Layout
	var hosts []*ir.VirtualHost
	for i := range 40 {
		hosts = append(hosts, virtualHost(fmt.Sprintf("h%03d.test", i), numbered(fmt.Sprint("/app", i/4, "/"), 100)...))
	}
	arrangeHosts(&l, slices.Clone(hosts)...)
	before := l.configs["c"].heavy.divided.byHost[hosts[39]]
	for i := range 4 {
		hosts[i] = withRoutes(hosts[i], append(slices.Clone(hosts[i].Routes), route("/new")))
	}
	got := arrangeHosts(&l, hosts...)
	testenv.Same(t, "virtual hosts", len(got), 10)
	testenv.Same(t, "the last division", l.configs["c"].heavy.divided.byHost[hosts[39]], before)
	testenv.Same(t, "the compared routes", len(before.shared), 0)
}
