package layout

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func arrangeHosts(l *Layout, hosts ...*ir.VirtualHost) []*ir.VirtualHost {
	return l.Apply(programOf(config("c", hosts...))).RouteConfigs[0].VirtualHosts
}

func forbidden(path string) *ir.Route {
	return edited(route(path), func(r *ir.Route) { r.Direct = &ir.DirectResponse{Status: 403} })
}

func TestHostsShareOnlyEqualRoutes(t *testing.T) {
	t.Parallel()
	plain := virtualHost("b.test", route("/a"), route("/b"))
	withLast := func(edit func(*ir.Route)) *ir.VirtualHost {
		return virtualHost("b.test", route("/a"), edited(route("/b"), edit))
	}
	grants := func(hosts ...string) *tenancy.Grants {
		return tenancy.New(tenancy.Enforce, nil, []*tenancy.Tenant{{Name: "shop", Hosts: hosts}})
	}
	shared, apart := []string{"a.test b.test: /a /b"}, []string{"a.test: /a /b", "b.test: /a /b"}
	type row struct {
		second  *ir.VirtualHost
		tenants *tenancy.Grants
		want    []string
	}
	runRows(t, map[string]row{
		"equal copies":        {plain, nil, shared},
		"one tenant":          {plain, grants("a.test", "b.test"), shared},
		"a tenant's host":     {plain, grants("b.test"), apart},
		"another HTTP/3 port": {edited(plain, func(v *ir.VirtualHost) { v.HTTP3Port = 443 }), nil, apart},
		"a guard":             {withLast(func(r *ir.Route) { r.Features = []*ir.Feature{{}} }), nil, apart},
		"another object":      {withLast(func(r *ir.Route) { r.Origins = []ir.Origin{{Name: "other"}} }), nil, apart},
		"another response":    {virtualHost("b.test", route("/a"), forbidden("/b")), nil, apart},
		"another order":       {virtualHost("b.test", route("/b"), route("/a")), nil, []string{"a.test: /a /b", "b.test: /b /a"}},
	}, func(t *testing.T, c row) {
		var l Layout
		l.SeparateTenants(c.tenants)
		got := arrangeHosts(&l, virtualHost("a.test", route("/a"), route("/b")), c.second)
		testenv.Equal(t, "virtual hosts", describeHosts(got), c.want)
	})
}

func TestPolicyOfTheFirstHostDoesNotSeparateTheOthers(t *testing.T) {
	t.Parallel()
	guarded := edited(route("/a"), func(r *ir.Route) { r.Policies = []ir.Origin{{Name: "office"}} })
	got := arrangeHosts(new(Layout), virtualHost("a.test", guarded), virtualHost("b.test", route("/a")), virtualHost("c.test", route("/a")))
	testenv.Equal(t, "virtual hosts", describeHosts(got), []string{"a.test: /a", "b.test c.test: /a"})
}

func TestMergedHostKeepsItsPointerWhileOthersChange(t *testing.T) {
	t.Parallel()
	var l Layout
	a, b := virtualHost("a.test", route("/a")), virtualHost("b.test", route("/a"))
	before := arrangeHosts(&l, a, b, virtualHost("c.test", route("/old")))
	after := arrangeHosts(&l, a, b, virtualHost("c.test", route("/new")))
	testenv.Equal(t, "virtual hosts", describeHosts(after), []string{"a.test b.test: /a", "c.test: /new"})
	testenv.Same(t, "the merged host", after[0], before[0])
}

// Routes are immutable. This test changes one in place, which shows whether it is read again.
func TestEditComparesOnlyTheChangedRoutes(t *testing.T) {
	t.Parallel()
	var l Layout
	a, b := numbered("/", 5), numbered("/", 5)
	arrangeHosts(&l, virtualHost("a.test", a...), virtualHost("b.test", b...))
	b[2].Direct.Status = 500
	moveFirstToEnd := func(routes []*ir.Route) []*ir.Route { return append(slices.Clone(routes[1:]), route("/moved")) }
	got := arrangeHosts(&l, virtualHost("a.test", moveFirstToEnd(a)...), virtualHost("b.test", moveFirstToEnd(b)...))
	testenv.Equal(t, "virtual hosts", describeHosts(got), []string{"a.test b.test: /1 /2 /3 /4 /moved"})
}

func TestHostsPartAndRejoinAsIfArrangedFromScratch(t *testing.T) {
	t.Parallel()
	var l Layout
	random, hosts, merges := rand.New(rand.NewPCG(1, 2)), make([]*ir.VirtualHost, 4), 0
	for i := range hosts {
		hosts[i] = virtualHost(fmt.Sprintf("%d.test", i), numbered("/", 2)...)
	}
	for step := range 500 {
		i, at := random.IntN(len(hosts)), random.IntN(2)
		routes := slices.Clone(hosts[i].Routes)
		routes[at] = []func(string) *ir.Route{forbidden, func(path string) *ir.Route { return route(path) }}[random.IntN(2)](routes[at].Name)
		hosts[i] = withRoutes(hosts[i], routes)
		present := slices.DeleteFunc(slices.Clone(hosts), func(*ir.VirtualHost) bool { return random.IntN(8) == 0 })

		got := arrangeHosts(&l, present...)
		testenv.Equal(t, fmt.Sprint("step ", step), got, arrangeHosts(new(Layout), present...))
		for _, source := range present {
			served := slices.IndexFunc(got, func(v *ir.VirtualHost) bool { return slices.Contains(v.Domains, source.Name) })
			testenv.Equal(t, "the routes of "+source.Name, got[served].Routes, source.Routes)
		}
		merges += len(present) - len(got)
	}
	if merges < 100 {
		t.Errorf("only %d hosts were merged", merges)
	}
}

// If Envoy rejects a route of a merged host, the evaluator must close it for each name.
func TestSourceRoutesListsTheRoutesOfAllMergedNames(t *testing.T) {
	t.Parallel()
	a, b, other := route("/a", exactHost("a.test")), route("/a", exactHost("b.test")), route("/c", exactHost("c.test"))
	p := programOf(config("c", virtualHost("*", a, b, other)))
	var l Layout
	hosts := l.Apply(p).RouteConfigs[0].VirtualHosts
	testenv.Equal(t, "virtual hosts", describeHosts(hosts), []string{"*:", "a.test b.test: /a", "c.test: /c"})
	testenv.Equal(t, "sources", l.SourceRoutes(p, hosts[1].Routes), []*ir.Route{a, b})
}
