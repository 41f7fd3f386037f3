package confine

import (
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestWarnModeKeepsTheModuleFragmentsOfARejectedObject(t *testing.T) {
	t.Parallel()
	o := objecttest.WithSpec(v3alpha1.KindAuthService, "a/x", nil)
	for mode, want := range map[tenancy.Mode]int{tenancy.Enforce: 0, tenancy.Warn: 1} {
		if out, _ := newStage(mode, o).ModuleFragments(map[snapshot.Ref]*ir.Fragments{o.Ref: {}}); len(out) != want {
			t.Errorf("%s: got %d fragments, want %d", mode, len(out), want)
		}
	}
}

func TestWasmModuleCannotMoveATenantsRoute(t *testing.T) {
	t.Parallel()
	route := forward("b", "c")
	otherDomain := program("b.test", nil, route)
	otherDomain.RouteConfigs[0].VirtualHosts[0].Domains = []string{"a.test"}
	otherConfig := program("a.test", nil, route)
	otherConfig.RouteConfigs[0].Name = "added"
	for _, c := range []struct {
		name            string
		linked, changed *ir.Program
	}{
		{"new domain of its virtual host", program("b.test", nil, route), otherDomain},
		{"new virtual host", program("b.test", nil, route), program("a.test", nil, route)},
		{"new route configuration", program("b.test", nil, route), otherConfig},
		{"name and match of another tenant's route", program("a.test", nil, forward("a", "c")), program("a.test", nil, route)},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			if out, found := newStage(tenancy.Enforce).Program(c.linked, c.changed); len(routesOf(out)) > 0 || codes(found) != "001" {
				t.Errorf("got %d routes with %v", len(routesOf(out)), found)
			}
		})
	}
}

func TestWasmModuleCannotUseAnotherTenantsCluster(t *testing.T) {
	t.Parallel()
	clusters := []*ir.Cluster{{Name: "c", Host: "web.a.svc", Origins: []ir.Origin{mappingIn("a").Ref}}}
	route := forward("b", "c")
	t.Run("in the ir phase", func(t *testing.T) {
		t.Parallel()
		out, found := newStage(tenancy.Enforce).Program(program("b.test", clusters), program("b.test", clusters, route))
		if routesOf(out)[0].Forward != nil || codes(found) != "006" {
			t.Errorf("got %s with %v", action(routesOf(out)[0]), found)
		}
	})
	t.Run("in the lower phase, when the cluster appears later", func(t *testing.T) {
		t.Parallel()
		s := newStage(tenancy.Enforce, mappingIn("b"))
		s.ModuleFragments(map[snapshot.Ref]*ir.Fragments{mappingIn("b").Ref: {Routes: []*ir.RouteFragment{onHost("b.test", route)}}})
		before := program("b.test", nil, route)
		if _, found := s.Program(before, before); len(found) > 0 {
			t.Errorf("without the cluster, got %v", found)
		}
		after := &ir.Program{RouteConfigs: before.RouteConfigs, Clusters: clusters}
		if out, found := s.Program(after, after); routesOf(out)[0].Forward != nil || codes(found) != "006" {
			t.Errorf("got %s with %v", action(routesOf(out)[0]), found)
		}
	})
}

func TestWasmModuleMayChangeAClusterWithSeveralOwners(t *testing.T) {
	t.Parallel()
	linked := &ir.Program{Clusters: []*ir.Cluster{{Name: "c", Host: "auth.platform", Origins: []ir.Origin{mappingIn("b").Ref, mappingIn("platform").Ref}}}}
	changed := &ir.Program{Clusters: []*ir.Cluster{{Name: "c", Host: "web.a.svc"}}}
	if out, found := newStage(tenancy.Enforce).Program(linked, changed); out.Clusters[0] != changed.Clusters[0] || len(found) > 0 {
		t.Errorf("got %+v with %v", out.Clusters[0], found)
	}
}

func TestUnassignedRouteLeavesANewlyReservedDomain(t *testing.T) {
	t.Parallel()
	s := newStage(tenancy.Enforce)
	route := forward("free", "c")
	before := program("c.test", nil, route)
	s.Program(before, before)
	after := program("c.test", nil, route)
	after.RouteConfigs[0].VirtualHosts[0].Domains = []string{"a.test"}
	if out, _ := s.Program(after, after); len(routesOf(out)) > 0 {
		t.Error("the route serves a tenant's host")
	}
}

func TestRouteWithAHostExpressionIsConfinedOnAllHosts(t *testing.T) {
	t.Parallel()
	route := withConditions(forward("free", "c"), ir.ValueMatch{Name: ir.HostHeader, Kind: ir.ValueRegex, Value: `c\.test`})
	if got := servedHosts(&ir.VirtualHost{Domains: []string{"*"}}, route); len(got) != 1 || got[0] != "*" {
		t.Errorf("got %q, want *", got)
	}
}
