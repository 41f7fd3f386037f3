package layout

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// except returns the conditions that reject a Tenant's hosts.
func except(patterns ...string) (conditions []ir.ValueMatch) {
	for _, pattern := range patterns {
		name := strings.Replace(regexp.QuoteMeta(pattern), `\*`, ".+", 1)
		conditions = append(conditions, inverted(hostRegex("(?i)"+name+`\.?(:[0-9]*)?`)))
	}
	return conditions
}

// withExclusions returns the routes /a and /b with the conditions.
func withExclusions(conditions ...ir.ValueMatch) []*ir.Route {
	return []*ir.Route{route("/a", conditions...), route("/b", conditions...)}
}

func TestExcludedHostsMoveToAVirtualHostWithoutTheRoutes(t *testing.T) {
	t.Parallel()
	oneLabel, suffix := inverted(hostRegex(`(?i)[^.]+\.a\.test`)), inverted(hostSuffix(".a.test"))
	unchanged := fmt.Sprintf("*: /a(%s) /b(%[1]s)", except("*.a.test")[0].Value)
	all := route("/all")
	type row struct {
		config *ir.RouteConfig
		want   []string
	}
	runRows(t, map[string]row{
		"names with the same remaining routes": {
			ignoringPort(config("c", virtualHost("*", append(withExclusions(except("a.test", "b.test")...), all)...))),
			[]string{"*: /a /b /all", "a.test a.test. b.test b.test.: /all"}},
		"names with other remaining routes": {
			ignoringPort(config("c", virtualHost("*", route("/a", except("a.test")...), route("/b", except("b.test")...)))),
			[]string{"*: /a /b", "a.test a.test.: /b", "b.test b.test.: /a"}},
		"a name with a dot is outside a wildcard": {
			ignoringPort(config("c", virtualHost("*.test", withExclusions(except("a.test")...)...))),
			[]string{"*.test: /a /b", "a.test:"}},
		"another virtual host has the name": {
			ignoringPort(config("c", virtualHost("*.test", withExclusions(except("a.test")...)...), virtualHost("a.test", all))),
			[]string{"*.test: /a /b", "a.test: /all"}},
		"a host that inherits the routes": {
			ignoringPort(config("c", virtualHost("b.test", withExclusions(except("a.test", "*.a.test")...)...))),
			[]string{"b.test: /a /b"}},
		"one of the virtual host's own names": {
			ignoringPort(config("c", virtualHost("a.test b.test", append(withExclusions(except("a.test")...), all)...))),
			[]string{"a.test: /all", "b.test: /a /b /all"}},
		"a wildcard": {
			ignoringPort(config("c", virtualHost("*", withExclusions(except("*.a.test")...)...))),
			[]string{"*: /a /b", "*.a.test *.a.test.:"}},
		"the literal conditions of an Ingress": {
			ignoringPort(config("c", virtualHost("*", withExclusions(inverted(exactHost("a.test")), inverted(hostPrefix("a.test:")))...))),
			[]string{"*: /a /b", "a.test:"}},
		"ports are significant": {
			config("c", virtualHost("*", withExclusions(except("a.test")...)...)),
			[]string{"*: /a /b", "a.test a.test. a.test.:* a.test:*:"}},
		"a wildcard domain with a port": {
			config("c", virtualHost("*.test:80", withExclusions(except("a.test", "*.a.test")...)...)),
			[]string{"*.a.test:80 a.test:80:", "*.test:80: /a /b"}},
		"no domain has a wildcard and any port": {
			config("c", virtualHost("*", withExclusions(except("*.a.test")...)...)),
			[]string{unchanged, "*.a.test *.a.test.:"}},
		"a wildcard could take the requests of a prefix domain": {
			ignoringPort(config("c", virtualHost("*", withExclusions(except("*.a.test")...)...), virtualHost("www.*"))),
			[]string{unchanged, "www.*:"}},
		"no domain has a wildcard for one label, or for none": {
			ignoringPort(config("c", virtualHost("*", route("/a", oneLabel), route("/b", suffix)))),
			[]string{"*: /a(" + oneLabel.Value + ") /b(.a.test)"}},
		"the name is served with a port": {
			ignoringPort(config("c", virtualHost("*", withExclusions(inverted(exactHost("a.test")))...))),
			[]string{"*: /a(a.test) /b(a.test)"}},
		"the copies would cost more than the condition": {
			config("c", virtualHost("*.test", route("/a", inverted(exactHost("a.test"))), all)),
			[]string{"*.test: /a(a.test) /all"}},
		"a default backend has each condition only once": {
			config("c", virtualHost("*", route("/", inverted(exactHost("a.test"))))),
			[]string{"*: /(a.test)"}},
	}, func(t *testing.T, c row) {
		testenv.Equal(t, "result", describeHosts(new(Layout).Apply(programOf(c.config)).RouteConfigs[0].VirtualHosts), c.want)
	})
}

// In a shard, the back end finds each domain's certificate by the routes for that member.
func TestMovedMemberOfABucketTakesItsOwnRoutes(t *testing.T) {
	t.Parallel()
	var wide []*ir.Route
	for i := range 100 {
		wide = append(wide, route(fmt.Sprint("/all", i), except("*.0.test", "a.1.test", "a.2.test")...))
	}
	var hosts []*ir.VirtualHost
	for i := range 20 {
		hosts = append(hosts, virtualHost(fmt.Sprintf("*.%d.test", i), append([]*ir.Route{route(fmt.Sprint("/own", i))}, wide...)...))
	}
	slices.SortFunc(hosts, func(a, b *ir.VirtualHost) int { return strings.Compare(a.Name, b.Name) })
	got := describeHosts(arrangeHosts(new(Layout), hosts...))
	testenv.EqualLines(t, slices.Delete(slices.Clone(got), 1, 2), "*.0.test: /own0(.0.test)", "a.1.test: /own1(.1.test)", "a.2.test: /own2(.2.test)")
	if rest := got[1]; strings.Contains(rest, "/own0") || strings.Contains(rest, "(?i)") || !strings.Contains(rest, "/own1(") {
		t.Errorf("the bucket is %s", rest)
	}
}

func TestEditKeepsTheExclusionsOfOtherHosts(t *testing.T) {
	t.Parallel()
	var l Layout
	wide := virtualHost("*.test", withExclusions(except("a.test")...)...)
	before := arrangeHosts(&l, wide, virtualHost("z.test", route("/old")))
	cached := l.configs["c"].excluded.hosts[0]
	after := arrangeHosts(&l, wide, virtualHost("z.test", route("/new")))
	testenv.Same(t, "the cached parts", l.configs["c"].excluded.hosts[0], cached)
	testenv.Same(t, "the wildcard", after[0], before[0])

	// The routes keep their pointers, and with those their encoding.
	after = arrangeHosts(&l, wide, virtualHost("a.test", route("/own")))
	testenv.Equal(t, "virtual hosts", describeHosts(after), []string{"*.test: /a /b", "a.test: /own"})
	testenv.Same(t, "the wildcard", after[0], before[0])
}

// If Envoy rejects a route without its exclusions, the evaluator must close the route that has them.
func TestSourceRoutesListsTrimmedRoutesAfterManyEdits(t *testing.T) {
	t.Parallel()
	var l Layout
	source := route("/a", append(except("a.test"), exactHost("b.test"))...)
	wide := virtualHost("*", source)
	for i := range 300 {
		p := programOf(config("c", wide, virtualHost("z.test", route("/z", except(fmt.Sprint(i, ".test"))...))))
		hosts := l.Apply(p).RouteConfigs[0].VirtualHosts
		testenv.Equal(t, "virtual hosts", describeHosts(hosts), []string{"*:", "b.test: /a", "z.test: /z"})
		testenv.Equal(t, "sources", l.SourceRoutes(p, hosts[1].Routes), []*ir.Route{source})
	}
	if len(l.exclusions) > 100 {
		t.Errorf("two routes have %d sets of exclusions", len(l.exclusions))
	}
}
