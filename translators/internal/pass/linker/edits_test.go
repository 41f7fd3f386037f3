package linker

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// linkEach links the inputs in order with one linker, and compares each result with that of a new linker.
func linkEach(t *testing.T, inputs ...input) *Linker {
	t.Helper()
	l := inputs[0].linker()
	var last input
	for _, now := range inputs {
		cold := now.linker()
		got, want := l.Link(now.changesSince(last)), cold.Link(now.changesSince(nil))
		if !reflect.DeepEqual(got.Program.RouteConfigs, want.Program.RouteConfigs) || !reflect.DeepEqual(got.Program.Listeners, want.Program.Listeners) {
			t.Errorf("the programs differ:\n%s", cmp.Diff(render(t, want), render(t, got)))
		}
		testenv.Equal(t, "result", reports(got), reports(want))
		if len(l.routes.sets) != len(cold.routes.sets) || len(l.routes.buckets) != len(cold.routes.buckets) {
			t.Error("the linker keeps sets or buckets that are gone")
		}
		last = now
	}
	return l
}

func TestEditsGiveTheResultOfANewLinker(t *testing.T) {
	t.Parallel()
	wide := input{httpListener(), host("gw/h", "*")}
	web, other := mapping("app/web", "a.test"), mapping("app/other", "a.test")
	secure := input{httpsListener(), host("gw/h", "a.test", secured("a"))}
	gateway, shop := section("gw/g", "*"), section("shop/g", "shop.test")
	tenants := input{enforced(), gateway, shop}
	grpc := mapping("app/grpc", "*", onSection("gw/g", "GRPCRoute"), onPath(ir.PathPrefix, "/"))
	yielding := mapping("app/any", "*", ingressRule, func(f *routeF) { f.Yields = ir.YieldToIngresses })
	rule := mapping("other/web", "a.test", ingressRule)
	limited := input{httpListener(), host("gw/default", "*", synthesized, ingressRulesOnly), web}
	closedHost := input{httpListener(), host("gw/h", "a.test", closedHost), web}
	red := host("gw/h", "a.test", selecting("team", "red"))
	either := with(red, func(h *hostF) { h.SelectAny = true })
	unnamed := mapping("app/unnamed", "*", hostKind(ir.HostNone), labeled("team", "red"))
	labeledElsewhere := mapping("app/elsewhere", "b.test", labeled("team", "red"))
	selected := input{httpListener(), web, unnamed, labeledElsewhere, mapping("app/solver", "a.test", challenge)}
	withPorts := input{httpListener(), host("gw/a", "a.test"), host("gw/b", "b.test:81"), host("gw/c", "c.test"), mapping("app/c", "c.test"), web}
	nextToClosed := closedHost.and(host("gw/b", "b.test"), mapping("app/first", "b.test"))
	byDefault := func(l *listenerF) { l.Default = true }
	solvers := input{httpListener(), with(either, func(h *hostF) { h.Closed = "no Secret" }), mapping("app/first", "a.test", challenge, sameMatch)}
	type row struct{ a, b input }
	runRows(t, map[string]row{
		"only the condition on the host": {wide.and(web), wide.and(with(web, func(f *routeF) { f.Authority = &ir.ValueMatch{Name: ir.HostHeader, Value: "a.test:81"} }))},
		"HTTP/3":                         {secure, secure.and(httpsListener(overQUIC))},
		"a certificate":                  {secure, input{httpsListener(), host("gw/h", "a.test", secured("b"))}},
		"the name of a listener":         {input{gateway}, input{with(gateway, func(s *sectionF) { s.Listener = "renamed" })}},
		"a policy of a Gateway":          {tenants, tenants.and(guard("Gateway", "gw/g"))},
		"a policy of a ListenerSet":      {input{enforced(), shop, section("gw/s", "*", inGateway("gw/g"))}, input{enforced(), shop, section("gw/s", "*", inGateway("gw/g")), guard("ListenerSet", "gw/s")}},
		"a rejected section":             {input{enforced(), shop, guard("Gateway", "gw/g")}, input{enforced(), shop, guard("Gateway", "gw/g"), rejected{gateway}}},
		"an HTTPRoute on a gRPC host":    {input{gateway, grpc}, input{gateway, grpc, mapping("app/web", "*", onSection("gw/g", "HTTPRoute"))}},
		"a host to yield to":             {wide.and(yielding), wide.and(yielding, rule)},
		"a route that yields":            {wide.and(rule), wide.and(yielding, rule)},
		"a challenge of a closed host":   {closedHost, closedHost.and(mapping("app/solver", "a.test", challenge))},
		"a hidden Mapping":               {limited, limited.and(other)},
		"a Host below a limited host":    {limited, limited.and(host("gw/h", "a.test"))},
		"a selector":                     {selected.and(host("gw/h", "a.test")), selected.and(red)},
		"a selector for any match":       {selected.and(red), selected.and(either)},
		"a route for any match":          {input{httpListener(), either}, selected.and(either)},
		"a route without a hostname":     {input{httpListener(), red}, input{httpListener(), red, unnamed}},
		"a route for any port":           {withPorts, withPorts.and(with(other, ingressRule, anyPort))},
		"the object of a host":           {wide, input{httpListener(), host("gw/renamed", "*")}},
		"a route next to a closed host":  {nextToClosed, nextToClosed.and(mapping("app/second", "b.test"))},
		"a default listener's port":      {input{httpListener(byDefault), host("gw/h", "*")}, input{httpListener(byDefault, func(l *listenerF) { l.Port = 81 }), host("gw/h", "*")}},
		"one of two challenges":          {solvers, solvers.and(mapping("app/second", "a.test", challenge, sameMatch, labeled("team", "red")))},
		"ports become ignored":           {input{httpListener(), host("gw/a", "a.test"), web}, input{httpListener(), host("gw/a", "a.test"), with(web, ingressRule, anyPort)}},
	}, func(t *testing.T, c row) {
		linkEach(t, c.a, c.b, c.a)
	})
}

func TestRebuildKeepsThePointersOfUnchangedNodes(t *testing.T) {
	t.Parallel()
	in := input{
		httpListener(func(l *listenerF) { l.Chain.TrustedHops = 1 }), host("gw/wide", "*"), host("gw/a", "*.a.test", redirecting), host("gw/port", "p.test:81"),
		mapping("app/web", "web.a.test", ingressRule, anyPort), mapping("app/solver", "web.a.test", challenge),
	}
	l := in.linker()
	before := l.Link(in.changesSince(nil)).Program
	after := l.Link(in.and(stream("gw/unserved", "")).changesSince(in)).Program
	if &before.Listeners[0] != &after.Listeners[0] {
		t.Error("the list of listeners is replaced")
	}
	if &before.RouteConfigs[0] != &after.RouteConfigs[0] {
		t.Error("the list of route configurations is replaced")
	}
}

func TestRemovedObjectsLeaveNoIndexEntries(t *testing.T) {
	t.Parallel()
	in := input{
		httpListener(), host("gw/h", "*", redirecting), host("gw/red", "a.test", selecting("team", "red"), func(h *hostF) { h.SelectAny = true }),
		mapping("app/web", "a.test", labeled("team", "red")), section("gw/g", "*"), mapping("app/route", "a.test", onSection("gw/g", "HTTPRoute")),
	}
	l := in.linker()
	l.Link(in.changesSince(nil))
	l.Link(input{}.changesSince(in))
	r := &l.routes
	testenv.Equal(t, "result", slices.Collect(maps.Keys(r.buckets)), []pattern{everyHost})
	for name, size := range map[string]int{
		"sections": len(r.sections), "labels": len(r.labels), "sets": len(r.sets), "selectors": len(r.bySelector),
		"attached routes": len(r.attached), "routes with a host": len(r.variants.authority), "redirects": len(r.variants.redirects),
	} {
		if size > 0 {
			t.Errorf("%d %s remain", size, name)
		}
	}
}

func TestManyNewNamesRebuildTheTopology(t *testing.T) {
	t.Parallel()
	for count, want := range map[int]int{maxNameChanges: 1, maxNameChanges + 1: 2} {
		before := input{section("gw/g", "*")}
		after := before
		for i := range count {
			after = after.and(mapping(fmt.Sprint("app/", i), fmt.Sprint(i, ".test"), onSection("gw/g", "HTTPRoute")))
		}
		l := before.linker()
		l.Link(before.changesSince(nil))
		testenv.Equal(t, "result", len(l.Link(after.changesSince(before)).Program.RouteConfigs[0].VirtualHosts), count+1)
		testenv.Equal(t, "result", l.rebuilds, want)
	}
}

func TestSharedNodeListsItsCurrentUsers(t *testing.T) {
	t.Parallel()
	user := func(i int) snapshot.Ref { return snapshot.Ref{Kind: "Mapping", Name: fmt.Sprintf("%02d", i)} }
	cluster := []*ir.Cluster{{Name: "web"}}
	nodes, users := newSharedNodes(clusterNode), map[snapshot.Ref]bool{}
	add := func(i int) {
		nodes.update(user(i), nil, cluster)
		users[user(i)] = true
	}
	remove := func(i int) {
		nodes.update(user(i), cluster, nil)
		delete(users, user(i))
	}
	check := func() {
		t.Helper()
		// One unused object makes list read the users.
		testenv.Equal(t, "result", nodes.list(map[snapshot.Ref]bool{user(99): true})[0].Origins, slices.SortedFunc(maps.Keys(users), snapshot.Ref.Compare))
	}
	for i := range 2 * maxFewUsers {
		add(i)
		check()
	}
	remove(3)
	check()
	// A user appears and disappears between two lists.
	add(20)
	remove(20)
	check()
	// A user is added twice between two lists.
	add(21)
	remove(21)
	add(21)
	check()
	testenv.Equal(t, "result", len(nodes.list(users)), 0)
}

func TestSharedNodeFollowsItsDefinitions(t *testing.T) {
	t.Parallel()
	user := snapshot.Ref{Kind: "Host", Name: "a"}
	unhashed := &ir.Secret{Name: "cert"}
	type row struct {
		before, after *ir.Secret
		kept          bool
	}
	runRows(t, map[string]row{
		"the same fingerprint": {&ir.Secret{Name: "cert", Fingerprint: "1"}, &ir.Secret{Name: "cert", Fingerprint: "1"}, true},
		"another fingerprint":  {&ir.Secret{Name: "cert", Fingerprint: "1"}, &ir.Secret{Name: "cert", Fingerprint: "2"}, false},
		"no fingerprint":       {unhashed, &ir.Secret{Name: "cert"}, false},
		"the same pointer":     {unhashed, unhashed, true},
	}, func(t *testing.T, c row) {
		nodes := newSharedNodes(secretNode)
		nodes.update(user, nil, []*ir.Secret{c.before})
		before := nodes.list(nil)[0]
		nodes.update(user, []*ir.Secret{c.before}, []*ir.Secret{c.after})
		testenv.Equal(t, "result", nodes.list(nil)[0] == before, c.kept)
		testenv.Equal(t, "result", nodes.list(nil)[0].Fingerprint, c.after.Fingerprint)
		// An object can list one node twice.
		nodes.update(user, []*ir.Secret{c.after, c.after}, nil)
		testenv.Equal(t, "result", len(nodes.list(nil)), 0)
	})
}

func TestOnlyNamesThatCanRegroupHostsRebuildTheTopology(t *testing.T) {
	t.Parallel()
	route := func(name string) *routeF { return mapping("app/"+name, name, labeled("team", "red")) }
	ofGateway := func(name string) *routeF { return with(route(name), onSection("gw/g", "HTTPRoute")) }
	gateway := input{section("gw/g", "*"), section("gw/n", "narrow.test"), ofGateway("a.test")}
	wide := input{httpListener(), host("gw/h", "*"), route("a.test")}
	nested := wide.and(host("gw/test", "*.test"))
	type row struct {
		before  input
		added   *routeF
		rebuilt bool
	}
	runRows(t, map[string]row{
		"a name on a Gateway":              {gateway, ofGateway("b.test"), false},
		"a name of a narrower section":     {gateway, ofGateway("narrow.test"), false},
		"a wildcard on a Gateway":          {gateway, ofGateway("*.test"), true},
		"the section's own name":           {input{section("gw/g", "a.test")}, ofGateway("a.test"), true},
		"a name below a wildcard Host":     {wide, route("b.test"), false},
		"a wildcard":                       {wide.and(host("gw/b", "b.test")), route("*.test"), true},
		"the name of a Host":               {wide.and(host("gw/b", "b.test"), host("gw/c", "c.test")), route("b.test"), true},
		"a name of a Host with a selector": {input{httpListener(), host("gw/h", "a.test", selecting("team", "red"))}, route("a.test"), false},
		"two wildcards start to differ":    {nested, route("a.example"), true},
		"two wildcards differ already":     {nested.and(route("a.example")), route("b.example"), false},
	}, func(t *testing.T, c row) {
		testenv.Equal(t, "result", linkEach(t, c.before, c.before.and(c.added), c.before).rebuilds > 1, c.rebuilt)
	})
	t.Run("a later Host does not get the routes of an added name", func(t *testing.T) {
		first := input{httpListener(), host("gw/h", "*"), route("x.a.test")}
		linkEach(t, first, first.and(route("b.test")), first.and(route("b.test"), host("gw/a", "*.a.test")))
	})
}

func TestEditOfARouteRelinksAndCachesOnlyItsNewVersion(t *testing.T) {
	t.Parallel()
	base := input{httpListener(), host("gw/h", "*"), mapping("app/any", "*", ingressRule, func(f *routeF) { f.Yields = ir.YieldToIngresses })}
	rule := mapping("app/web", "a.test", ingressRule)
	l := linkEach(t, base.and(rule))
	linked := l.Link(base.and(with(rule, onPath(ir.PathExact, "/new"))).changesSince(base.and(rule)))
	testenv.Equal(t, "result", linked.Groups, 1)
	testenv.Equal(t, "result", len(l.routes.variants.authority), 1)
}

func TestVirtualHostsShareThePointersOfEqualRoutes(t *testing.T) {
	t.Parallel()
	in := input{
		httpListener(func(l *listenerF) { l.Chain.TrustedHops = 1 }),
		host("gw/a", "*", redirecting), host("gw/b", "*.test", redirecting, selecting("team", "red")),
		mapping("app/solver", "a.test", labeled("team", "red"), challenge),
		mapping("app/main", "a.test", labeled("team", "red"), sameMatch),
		mapping("app/canary", "a.test", labeled("team", "red"), sameMatch, weighted(10)),
	}
	hosts := in.link().Program.RouteConfigs[0].VirtualHosts
	testenv.Equal(t, "result", len(hosts[0].Routes), 6)
	if !slices.Equal(hosts[0].Routes, hosts[1].Routes) {
		t.Error("the virtual hosts have their own copies")
	}
}

func TestBootstrapComesFromTheFirstObjectThatHasOne(t *testing.T) {
	t.Parallel()
	l, first := New(), &ir.Fragments{Bootstrap: &ir.Bootstrap{NodeID: "b"}}
	changes := []Change{{Ref: source("Module", "gw/a").Ref, New: &ir.Fragments{}}, {Ref: source("Module", "gw/b").Ref, New: first}}
	for i := range 30 { // With many objects, a linker that depends on map order fails this test.
		changes = append(changes, Change{Ref: source("Module", fmt.Sprint("gw/c", i)).Ref, New: &ir.Fragments{Bootstrap: &ir.Bootstrap{NodeID: "c"}}})
	}
	testenv.Equal(t, "result", l.Link(changes).Program.Bootstrap, first.Bootstrap)
}

func TestSharedClusterGetsTheTrafficDefaultsOfAnyRoute(t *testing.T) {
	t.Parallel()
	nodes := newSharedNodes(clusterNode)
	nodes.update(source("HTTPRoute", "app/a").Ref, nil, []*ir.Cluster{{Name: "web"}})
	nodes.update(source("HTTPRoute", "app/b").Ref, nil, []*ir.Cluster{{Name: "web", TrafficDefaults: true}})
	testenv.Equal(t, "result", nodes.list(nil)[0].TrafficDefaults, true)
}
