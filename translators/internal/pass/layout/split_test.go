package layout

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestSplitGivesEachNameItsOwnRoutes(t *testing.T) {
	t.Parallel()
	name, anyPort := exactHost("a.test"), hostPrefix("a.test:")
	otherResponse := edited(route("/a", anyPort), func(r *ir.Route) { r.Direct = &ir.DirectResponse{Status: 403} })
	type row struct {
		config *ir.RouteConfig
		want   []string
	}
	runRows(t, map[string]row{
		"a name": {
			config("c", virtualHost("*", route("/a", name), route("/all"))),
			[]string{"*: /all", "a.test: /a /all"}},
		"a name with an optional dot": {
			ignoringPort(config("c", virtualHost("*", route("/a", hostRegex(`(?i)a\.test\.?(?::[0-9]*)?`))))),
			[]string{"*:", "a.test a.test.: /a"}},
		"one port": {
			config("c", virtualHost("*", route("/a", exactHost("a.test:80")))),
			[]string{"*:", "a.test:80: /a(a.test:80)"}},
		"one port while ports are ignored": {
			ignoringPort(config("c", virtualHost("*", route("/a", exactHost("a.test:80"))))),
			[]string{"*:", "a.test: /a(a.test:80)"}},
		"any port": {
			config("c", virtualHost("*", route("/a", anyPort))),
			[]string{"*:", "a.test:*: /a"}},
		"twins are merged": {
			config("c", virtualHost("*", route("/a", name), route("/a", anyPort))),
			[]string{"*:", "a.test a.test:*: /a"}},
		"twins of two routes are merged": {
			config("c", virtualHost("*", route("/a", name), route("/b", name), route("/a", anyPort), route("/b", anyPort))),
			[]string{"*:", "a.test a.test:*: /a /b"}},
		"routes with different responses are not twins": {
			config("c", virtualHost("*", route("/a", name), otherResponse)),
			[]string{"*:", "a.test a.test:*: /a(a.test) /a(a.test:)"}},
		"a twin does not pass a route for all hosts": {
			config("c", virtualHost("*", route("/a", name), route("/all"), route("/a", anyPort))),
			[]string{"*: /all", "a.test a.test:*: /a(a.test) /all /a(a.test:)"}},
		"a twin does not pass another route for a port": {
			config("c", virtualHost("*", route("/a", name), route("/b", anyPort), route("/a", anyPort))),
			[]string{"*:", "a.test a.test:*: /a(a.test) /b(a.test:) /a(a.test:)"}},
		"an exact host drops the routes of other names": {
			config("c", virtualHost("a.test", route("/a", name), route("/b", exactHost("b.test")))),
			[]string{"a.test: /a"}},
		"a wildcard": {
			config("c", virtualHost("*", route("/w", hostSuffix(".test")))),
			[]string{"*:", "*.test .test: /w(.test)"}},
		"a wildcard could take the requests of a prefix domain": {
			config("c", virtualHost("*", route("/w", hostSuffix(".test"))), virtualHost("www.*")),
			[]string{"*: /w(.test)", "www.*:"}},
		"no domain has a wildcard and a port": {
			config("c", virtualHost("*", route("/w", hostSuffix(".test:80")))),
			[]string{"*: /w(.test:80)"}},
		"a wildcard and a port while ports are ignored": {
			ignoringPort(config("c", virtualHost("*", route("/w", hostSuffix(".test:80"))))),
			[]string{"*:", "*.test .test: /w(.test:80)"}},
		"a wildcard domain with a port precedes name:*": {
			config("c", virtualHost("* *.test:80 *.other:81", route("/a", anyPort))),
			[]string{"* *.test:80 *.other:81:", "a.test:* a.test:80: /a"}},
		"two routes need the same domain": {
			config("c", virtualHost("* *.test:80", route("/a", anyPort), route("/b", exactHost("a.test:80")))),
			[]string{"* *.test:80:", "a.test:* a.test:80: /a /b(a.test:80)"}},
		"a name without a port needs no domain with a port": {
			config("c", virtualHost("* *.test:80", route("/a", name))),
			[]string{"* *.test:80:", "a.test: /a"}},
		"the virtual host has the name with a port": {
			config("c", virtualHost("* a.test:80", route("/a", anyPort))),
			[]string{"* a.test:80: /a(a.test:)", "a.test:*: /a"}},
		"a suffix domain can match the end of a port": {
			config("c", virtualHost("* *0", route("/a", anyPort))),
			[]string{"* *0: /a(a.test:)", "a.test:*: /a"}},
		"an exact domain cannot match the end of a port": {
			config("c", virtualHost("* web0", route("/a", anyPort))),
			[]string{"* web0:", "a.test:*: /a"}},
		"the virtual host has the name": {
			config("c", virtualHost("* a.test", route("/a", name))),
			[]string{"* a.test: /a(a.test)"}},
		"the name belongs to another virtual host": {
			config("c", virtualHost("*", route("/a", name)), virtualHost("a.test")),
			[]string{"*:", "a.test:"}},
		"duplicate domains keep the table as it is": {
			config("c", virtualHost("a.test", route("/a", name)), virtualHost("b.test a.test")),
			[]string{"a.test: /a(a.test)", "b.test a.test:"}},
	}, func(t *testing.T, c row) {
		testenv.Equal(t, "result", describeHosts(new(Layout).Apply(programOf(c.config)).RouteConfigs[0].VirtualHosts), c.want)
	})
}

func TestSplitKeepsAVirtualHostWithDuplicateDomains(t *testing.T) {
	t.Parallel()
	v := virtualHost("*", route("/a", exactHost("a.test")))
	testenv.Equal(t, "result", describeHosts(newTable(config("c", virtualHost("*"), v)).split(v)), []string{"*: /a(a.test)"})
}

// routesOfNames returns one route for each of so many host names.
func routesOfNames(count int) (routes []*ir.Route) {
	for i := range count {
		routes = append(routes, route("/own", exactHost(fmt.Sprintf("h%03d.test", i))))
	}
	return routes
}

func TestSplitKeepsAVirtualHostWhoseRoutesAreMostlyForAllHosts(t *testing.T) {
	t.Parallel()
	c := config("c", virtualHost("*", slices.Concat(routesOfNames(30), numbered("/all", 100))...))
	if got := new(Layout).Apply(programOf(c)).RouteConfigs[0]; got != c {
		t.Errorf("got %d virtual hosts, want the source", len(got.VirtualHosts))
	}
}

func TestBucketsKeepWildcardsApartFromTheirNames(t *testing.T) {
	t.Parallel()
	table := newTable(config("c"))
	var members []*member
	for _, name := range []string{"*.a.test", "*.test", "a.test", "a.test.example", "b.test"} {
		m := table.newMember(name, []string{name})
		m.own = []placedRoute{{route: route("/")}}
		members = append(members, m)
	}
	testenv.Equal(t, "result", describeHosts(table.buckets(virtualHost("*"), routeList{}, members, 1, 1)),
		[]string{"*.a.test: /", "*.test: /", "a.test b.test: /(a.test) /(b.test)", "a.test.example: /"})
}

func TestSoleName(t *testing.T) {
	t.Parallel()
	for domains, want := range map[string]string{"": "", "a.test a.test:80": "a.test", "a.test b.test": "", "*.test": "", "[::1]": ""} {
		if got := soleName(strings.Fields(domains)); got != want {
			t.Errorf("soleName(%q) = %q, want %q", domains, got, want)
		}
	}
}

func TestSplitSizeCountsACopyForEachName(t *testing.T) {
	t.Parallel()
	type row struct {
		host *ir.VirtualHost
		want int
	}
	runRows(t, map[string]row{
		"few routes":      {virtualHost("*", routesOfNames(9)...), 9},
		"an exact domain": {virtualHost("a.test", routesOfNames(10)...), 10},
		"ten names":       {virtualHost("*", routesOfNames(10)...), 110},
		"above the bound": {virtualHost("*", routesOfNames(100)...), 2*100 + freeWeight},
	}, func(t *testing.T, c row) { testenv.Equal(t, "result", splitSize(c.host), c.want) })
}
