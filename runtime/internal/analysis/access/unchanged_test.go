package access

import (
	"fmt"
	"reflect"
	"slices"
	"testing"

	"github.com/chancery-gateway/chancery/translators/ir"
)

func hostRoute(object, host, path string) *ir.Route {
	r := &ir.Route{Match: ir.Match{PathKind: ir.PathPrefix, Path: path}, Origins: []ir.Origin{{Name: object}},
		Forward: &ir.Forward{Clusters: []ir.WeightedCluster{{Cluster: object}}}}
	if host != "" {
		r.Match.Headers = []ir.ValueMatch{{Name: hostField, Kind: ir.ValueExact, Value: host, IgnoreCase: true}}
	}
	return r
}

// wildcardProgram serves the routes in one virtual host, behind an AuthService with the cluster "auth".
func wildcardProgram(routes []*ir.Route, clusters ...*ir.Cluster) *ir.Program {
	http := &ir.HTTPChain{RouteConfig: "http", Filters: []*ir.Filter{{Name: ir.FilterExtAuthz, Config: &ir.ExtAuthz{Cluster: "auth"}}}}
	return &ir.Program{
		Listeners:    []*ir.Listener{{Port: 80, Chains: []*ir.FilterChain{{HTTP: http}}}},
		RouteConfigs: []*ir.RouteConfig{{Name: "http", VirtualHosts: []*ir.VirtualHost{{Domains: []string{"*"}, Routes: routes}}}},
		Clusters:     clusters,
	}
}

func TestEditComparesOnlyTheRoutesOfItsHost(t *testing.T) {
	t.Parallel()
	routes := []*ir.Route{hostRoute("all", "", "/health")}
	for i := range 50 {
		routes = append(routes, hostRoute(fmt.Sprint("r", i), fmt.Sprintf("h%d.test", i), "/a"))
	}
	edited := slices.Concat(routes, []*ir.Route{hostRoute("new", "h7.test", "/b")})
	found := (&Comparer{detailed: true}).Compare(wildcardProgram(routes), wildcardProgram(edited))
	if len(found) != 1 {
		t.Fatalf("got %d widenings, want 1", len(found))
	}
	if n := len(found[0].site.tables.next.rules); n != 3 {
		t.Errorf("%d routes are compared, want the two of h7.test and the one for all hosts", n)
	}
}

// TestUnchangedRoutesThatMatterAreCompared has the cases that random edits of manifests rarely produce.
func TestUnchangedRoutesThatMatterAreCompared(t *testing.T) {
	t.Parallel()
	type routes = []*ir.Route
	root, other, canary := hostRoute("web", "a.test", "/"), hostRoute("other", "b.test", "/"), hostRoute("canary", "a.test", "/")
	canary.Match.Fraction = &ir.Fraction{Numerator: 10, Denominator: 100}
	admin := hostRoute("admin", "a.test", "/admin")
	for name, c := range map[string]struct {
		before, after routes
		movedCluster  string
	}{
		"the backend moves":                    {routes{root, other}, routes{root, other}, "web"},
		"the AuthService moves":                {routes{root, other}, routes{root, other}, "auth"},
		"two routes swap":                      {routes{admin, root, other}, routes{root, admin, other}, ""},
		"another host divides a split":         {routes{canary, other, root}, routes{other, hostRoute("canary", "a.test", "/x")}, ""},
		"the path remains on an unedited host": {routes{hostRoute("other", "a.test", "/v2"), other}, routes{hostRoute("other", "a.test", "/v1"), other}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			compare := func(before routes) []Widening {
				base := wildcardProgram(before, &ir.Cluster{Name: c.movedCluster, Host: "old"})
				found := (&Comparer{detailed: true}).Compare(base, wildcardProgram(c.after, &ir.Cluster{Name: c.movedCluster, Host: "new"}))
				for i := range found {
					found[i].site = nil
				}
				return found
			}
			got, want := compare(c.before), compare(ir.Replace(c.before, func(r *ir.Route) *ir.Route { return new(*r) }))
			if len(want) == 0 || !reflect.DeepEqual(got, want) {
				t.Errorf("got %+v\nwant %+v", got, want)
			}
		})
	}
}

func TestEqualRoutesOfTwoCompilersAreSkippedIfNothingElseDiffers(t *testing.T) {
	t.Parallel()
	program := func() *ir.Program {
		p := wildcardProgram([]*ir.Route{hostRoute("web", "a.test", "/")}, &ir.Cluster{Name: "login", Host: "old"})
		p.Secrets = []*ir.Secret{{Name: "ca", CA: []byte("old")}}
		return p
	}
	for name, c := range map[string]struct {
		edit   func(*ir.Program)
		tables int
	}{
		"no edit":                 {func(*ir.Program) {}, 0},
		"another route's cluster": {func(p *ir.Program) { p.Clusters = append(p.Clusters, &ir.Cluster{Name: "new"}) }, 0},
		"route":                   {func(p *ir.Program) { p.RouteConfigs[0].VirtualHosts[0].Routes[0].Match.Path = "/a" }, 1},
		"Secret":                  {func(p *ir.Program) { p.Secrets[0].CA = []byte("new") }, 1},
		"cluster of a guard":      {func(p *ir.Program) { p.Clusters[0].Host = "new" }, 1},
		"listener":                {func(p *ir.Program) { p.Listeners[0].Origins = []ir.Origin{{Name: "new"}} }, 1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			comparer, next := &Comparer{Routes: new(ir.RouteComparer)}, program()
			c.edit(next)
			comparer.Compare(program(), next)
			if comparer.Tables != c.tables {
				t.Errorf("%d tables are compared, want %d", comparer.Tables, c.tables)
			}
		})
	}
}

func TestNewClientCAWeakensUnchangedRoutes(t *testing.T) {
	t.Parallel()
	base := wildcardProgram([]*ir.Route{hostRoute("web", "a.test", "/")})
	base.Listeners[0].Chains[0].TLS = &ir.DownstreamTLS{RequireClientCertificate: true, Validation: "ca"}
	next := *base
	base.Secrets, next.Secrets = []*ir.Secret{{Name: "ca", CA: []byte("old")}}, []*ir.Secret{{Name: "ca", CA: []byte("new")}}
	if found := new(Comparer).Compare(base, &next); len(found) != 1 || found[0].Kind != Weakened {
		t.Errorf("got %+v, want one weakened route", found)
	}
}
