package confine

import (
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func program(domain string, clusters []*ir.Cluster, routes ...*ir.Route) *ir.Program {
	host := &ir.VirtualHost{Name: domain, Domains: []string{domain}, Routes: routes}
	return &ir.Program{Clusters: clusters, RouteConfigs: []*ir.RouteConfig{{Name: "r", VirtualHosts: []*ir.VirtualHost{host}}}}
}

func routesOf(p *ir.Program) []*ir.Route { return p.RouteConfigs[0].VirtualHosts[0].Routes }

// reachable returns the requests, as "host/path", that pass the regular expression conditions of some route.
func reachable(routes []*ir.Route, requests string) string {
	return strings.Join(slices.DeleteFunc(strings.Fields(requests), func(request string) bool {
		host, path, _ := strings.Cut(request, "/")
		fails := func(c ir.ValueMatch) bool {
			return c.Kind == ir.ValueRegex && !holds(c, map[string]string{":authority": host, ":path": "/" + path}[c.Name])
		}
		return !slices.ContainsFunc(routes, func(r *ir.Route) bool { return !slices.ContainsFunc(r.Match.Headers, fails) })
	}), " ")
}

func TestUnassignedRoutesLeaveReservedHosts(t *testing.T) {
	authority := func(kind ir.ValueKind, value string) []ir.ValueMatch {
		return []ir.ValueMatch{{Name: ":authority", Kind: kind, Value: value}}
	}
	for _, c := range []struct {
		namespace, domain string
		conditions        []ir.ValueMatch
		requests, want    string
	}{
		{"free", "*", nil, "a.test/ A.test.:80/ x.a.test/ api.test/ c.test/", "c.test/"},
		{"free", "*.test:80", nil, "b.test:80/ c.test:80/", "c.test:80/"},
		{"free", "a.test", nil, "a.test/", ""},
		{"free", "a.test:*", nil, "a.test:80/", ""},
		{"free", "c.test", nil, "c.test/", "c.test/"},
		{"free", "*", authority(ir.ValueExact, "A.test:80"), "a.test:80/", ""},
		{"free", "*", authority(ir.ValuePrefix, "a.test:"), "a.test:80/", ""},
		{"free", "*", authority(ir.ValuePrefix, "a.tes"), "a.test/ a.tesla/", "a.tesla/"},
		{"free", "*", authority(ir.ValueSuffix, "b.test"), "b.test/ web.test/", "web.test/"},
		{"free", "*", authority(ir.ValueSuffix, ".a.test"), "x.a.test/", ""},
		{"free", "*", authority(ir.ValueExact, "c.test"), "c.test/", "c.test/"},
		{"free", "*", []ir.ValueMatch{{Name: ":authority", Kind: ir.ValueExact, Value: "c.test", Invert: true}}, "a.test/ d.test/", "d.test/"},
		{"platform", "*", nil, "a.test/", "a.test/"},
	} {
		p := program(c.domain, nil, withConditions(forward(c.namespace, "c"), c.conditions...))
		out, _ := newStage(tenancy.Enforce).Program(p, p)
		if got := reachable(routesOf(out), c.requests); got != c.want {
			t.Errorf("%s on %s with %+v serves %q, want %q", c.namespace, c.domain, c.conditions, got, c.want)
		}
		if warned, _ := newStage(tenancy.Warn).Program(p, p); warned != p {
			t.Errorf("%s on %s: the warn-only mode changes the program", c.namespace, c.domain)
		}
	}
}

func TestRoutesThatWasmModulesAdd(t *testing.T) {
	for _, c := range []struct{ namespace, domain, requests, want, codes string }{
		{"b", "b.test", "b.test/", "b.test/", ""},
		{"b", "a.test", "a.test/", "", "001"},
		{"b", "api.test", "api.test/b/1 api.test/a/1", "api.test/b/1", "002"},
		{"b", "*", "b.test/ a.test/ c.test/ api.test/b api.test/", "b.test/ api.test/b", "002"},
		{"platform", "a.test", "a.test/", "a.test/", ""},
	} {
		out, found := newStage(tenancy.Enforce).Program(program(c.domain, nil), program(c.domain, nil, forward(c.namespace, "c")))
		if got := reachable(routesOf(out), c.requests); got != c.want || codes(found) != c.codes {
			t.Errorf("%s on %s serves %q with %q, want %q with %q", c.namespace, c.domain, got, codes(found), c.want, c.codes)
		}
	}
}

func TestMatchesThatWasmModulesChange(t *testing.T) {
	for path, want := range map[string]string{"/b/": "", "/b/1": "", "/": "002", "/a/": "001"} {
		before, after := forward("b", "c"), forward("b", "c")
		before.Match, after.Match = prefix("/b/"), prefix(path)
		if _, found := newStage(tenancy.Enforce).Program(program("api.test", nil, before), program("api.test", nil, after)); codes(found) != want {
			t.Errorf("%s: got %v, want %q", path, found, want)
		}
	}
}

// The platform installs Wasm modules, so they may route a tenant's requests to anything but another tenant.
func TestBackendsThatWasmModulesChoose(t *testing.T) {
	for host, allowed := range map[string]bool{"other.b": true, "admin.platform": true, "www.example.org": true, "web.a": false, "10.96.0.1": false, "alias.b": false} {
		objects := []*snapshot.Object{service("a/web", snapshot.Service{ClusterIP: "10.96.0.1"}), alias("b/alias", "web.a.svc")}
		own := &ir.Cluster{Name: "own", Host: "web.b", Origins: []ir.Origin{mappingIn("b").Ref}}
		linked := program("b.test", []*ir.Cluster{own}, forward("b", "own"))

		added := program("b.test", []*ir.Cluster{{Name: "added", Host: host}, own}, forward("b", "added"))
		out, found := newStage(tenancy.Enforce, objects...).Program(linked, added)
		if got := action(routesOf(out)[0]); (got == "forward") != allowed || (codes(found) == "006") == allowed {
			t.Errorf("new cluster for %s: got %s with %v", host, got, found)
		}

		changed := &ir.Program{RouteConfigs: linked.RouteConfigs, Clusters: []*ir.Cluster{{Name: "own", Host: host}}}
		out, found = newStage(tenancy.Enforce, objects...).Program(linked, changed)
		if got := out.Clusters[0].Host; (got == host) != allowed || (codes(found) == "006") == allowed || changed.Clusters[0].Host != host {
			t.Errorf("cluster changed to %s: got %s with %v", host, got, found)
		}
	}
}

func TestModuleFragments(t *testing.T) {
	o := mappingIn("b")
	for host, want := range map[string]int{"b.test": 1, "a.test": 0} {
		all := map[snapshot.Ref]*ir.Fragments{o.Ref: {Routes: []*ir.RouteFragment{onHost(host, forward("b", "c"))}}}
		if out, found := newStage(tenancy.Enforce, o).ModuleFragments(all); len(out[o.Ref].Routes) != want || len(found) != 1-want {
			t.Errorf("%s: got %+v with %v", host, out[o.Ref], found)
		}
		if out, _ := newStage(tenancy.Enforce).ModuleFragments(all); len(out) > 0 {
			t.Errorf("%s: an object that was not admitted keeps its routes", host)
		}
	}
}
