package compare

import (
	"bytes"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// program returns a result with one listener, two filter chains and one route, after applying edit.
func program(edit func(*ir.Program)) *translators.Result {
	origin := []ir.Origin{{Kind: "Listener", Name: "l"}}
	p := &ir.Program{
		Listeners: []*ir.Listener{{Name: "l", Address: "0.0.0.0", Port: 8443, TLSInspector: true, Origins: origin, Chains: []*ir.FilterChain{
			{Name: "a", Match: ir.ChainMatch{ServerNames: []string{"a"}}, HTTP: &ir.HTTPChain{RouteConfig: "a", Settings: &ir.HTTPSettings{Origins: origin}}, Origins: origin},
			{Name: "b", Match: ir.ChainMatch{ServerNames: []string{"b"}}, HTTP: &ir.HTTPChain{RouteConfig: "b", Settings: &ir.HTTPSettings{}}},
		}}},
		RouteConfigs: []*ir.RouteConfig{{Name: "a", VirtualHosts: []*ir.VirtualHost{{Name: "a", Domains: []string{"a"}, Routes: []*ir.Route{
			{Name: "r", Match: ir.Match{PathKind: ir.PathPrefix, Path: "/"}, Forward: &ir.Forward{Clusters: []ir.WeightedCluster{{Cluster: "c"}}}, Origins: origin},
		}}}}},
	}
	edit(p)
	set := ir.ResourceSet{ir.TypeCluster: {{Name: "c", Version: "1"}}}
	return &translators.Result{Snapshot: snapshot.Empty(), Program: p, Resources: set}
}

func TestDrains(t *testing.T) {
	for _, c := range []struct {
		name string
		edit func(*ir.Program)
		want []Drain
	}{
		{"nothing", func(*ir.Program) {}, nil},
		{"origins alone", func(p *ir.Program) {
			p.Listeners[0].Origins, p.Listeners[0].Chains[0].Origins, p.Listeners[0].Chains[0].HTTP.Settings.Origins = nil, nil, nil
		}, nil},
		{"route", func(p *ir.Program) { p.RouteConfigs[0].VirtualHosts[0].Routes[0].Match.Path = "/x" }, nil},
		{"chain added", func(p *ir.Program) { p.Listeners[0].Chains = append(p.Listeners[0].Chains, &ir.FilterChain{Name: "c"}) }, nil},
		{"chains reordered", func(p *ir.Program) { c := p.Listeners[0].Chains; c[0], c[1] = c[1], c[0] }, nil},
		{"chain changed", func(p *ir.Program) { p.Listeners[0].Chains[0].HTTP.Settings.ServerName = "x" }, []Drain{{"l", "a", "the filter chain changes"}}},
		{"chain removed", func(p *ir.Program) { p.Listeners[0].Chains = p.Listeners[0].Chains[:1] }, []Drain{{"l", "b", "the filter chain is removed"}}},
		{"chain renamed", func(p *ir.Program) { p.Listeners[0].Chains[1].Name = "bb" }, []Drain{{"l", "b", "the filter chain is removed"}}},
		{"buffer limit", func(p *ir.Program) { p.Listeners[0].BufferLimit = 9 }, []Drain{{"l", "", "settings of the listener itself change"}}},
		{"listener filter", func(p *ir.Program) { p.Listeners[0].TLSInspector = false }, []Drain{{"l", "", "settings of the listener itself change"}}},
		{"listener removed", func(p *ir.Program) { p.Listeners = nil }, []Drain{{"l", "", "the listener is removed"}}},
	} {
		t.Run(c.name, func(t *testing.T) {
			got := Results(program(func(*ir.Program) {}), program(c.edit)).Drains
			if len(got) != len(c.want) || len(got) > 0 && got[0] != c.want[0] {
				t.Errorf("drains %v, want %v", got, c.want)
			}
		})
	}
}

func TestRemovingOneNameOfASecretDrainsNothing(t *testing.T) {
	withNames := func(n int) *translators.Result {
		return program(func(p *ir.Program) {
			for _, c := range p.Listeners[0].Chains {
				c.TLS, c.HTTP.RouteConfig = &ir.DownstreamTLS{Certificates: []string{"shared"}}, "a"
			}
			p.Listeners[0].Chains = p.Listeners[0].Chains[2-n:]
		})
	}
	if one, all := Results(withNames(2), withNames(1)).Drains, Results(withNames(2), withNames(0)).Drains; len(one) != 0 || len(all) != 2 {
		t.Errorf("removing one name drains %v, and removing both %v", one, all)
	}
}

func TestMovingOneNameOfASecretDrainsIt(t *testing.T) {
	withSecrets := func(secrets ...string) *translators.Result {
		return program(func(p *ir.Program) {
			for i, c := range p.Listeners[0].Chains {
				c.TLS, c.HTTP.RouteConfig = &ir.DownstreamTLS{Certificates: secrets[i : i+1]}, secrets[i]
			}
		})
	}
	got := Results(withSecrets("shared", "shared"), withSecrets("shared", "own")).Drains
	if len(got) != 1 || got[0].Chain != "b" || !strings.Contains(got[0].Reason, "moves") {
		t.Errorf("drains %v", got)
	}
}

func TestTextOmitsSlots(t *testing.T) {
	before, after := program(func(*ir.Program) {}), program(func(*ir.Program) {})
	after.Resources = ir.ResourceSet{ir.TypeExtension: {{Name: "chancery.slot/1/jwt00", Version: "1"}}}
	r := Results(before, after)
	var b bytes.Buffer
	if err := r.Write(&b); err != nil || b.String() != "Envoy resources\n  - 1 Cluster\nno connection would be drained\n" || len(r.Resources) != 2 {
		t.Errorf("%v: the resources are %v, and the text is\n%s", err, r.Resources, &b)
	}
}

func TestRoutes(t *testing.T) {
	before := program(func(*ir.Program) {})
	after := program(func(p *ir.Program) {
		v := p.RouteConfigs[0].VirtualHosts[0]
		canary := *v.Routes[0]
		canary.Match.Fraction = &ir.Fraction{Numerator: 20, Denominator: 100}
		canary.Forward = &ir.Forward{Clusters: []ir.WeightedCluster{{Cluster: "d"}}}
		redirect := &ir.Route{Match: ir.Match{PathKind: ir.PathExact, Path: "/old"}, Redirect: &ir.Redirect{Host: "x", Code: 301}}
		v.Routes = append([]*ir.Route{redirect, &canary}, v.Routes...)
	})
	r := Results(before, after)
	var b bytes.Buffer
	if err := r.Write(&b); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		"+ a: a exact /old\n      is  redirect 301 to host x",
		"~ a: a prefix /\n      was forward to c", "is  20 % forward to d",
		"+ a: a prefix / (2)\n      is  forward to c",
		"no connection would be drained",
	} {
		if !strings.Contains(b.String(), want) {
			t.Errorf("no %q in\n%s", want, b.String())
		}
	}
}

// edited returns a result whose route belongs to a Mapping.
func edited(edit func(*ir.Route)) *translators.Result {
	return program(func(p *ir.Program) {
		route := p.RouteConfigs[0].VirtualHosts[0].Routes[0]
		route.Origins = []ir.Origin{{Kind: "Mapping", Name: "m"}}
		edit(route)
	})
}

func TestDeletedDuplicateDoesNotListTheOtherRoute(t *testing.T) {
	before := edited(func(*ir.Route) {})
	host := before.Program.RouteConfigs[0].VirtualHosts[0]
	duplicate := *host.Routes[0]
	duplicate.Origins = []ir.Origin{{Kind: "Mapping", Name: "deleted"}}
	host.Routes = []*ir.Route{&duplicate, host.Routes[0]}
	var b bytes.Buffer
	if err := Results(before, edited(func(*ir.Route) {})).Write(&b); err != nil || strings.Contains(b.String(), "Mapping/m on") {
		t.Errorf("%v: the text lists the remaining route:\n%s", err, &b)
	}
}

func TestRoutesWithOneMatchArePairedByObject(t *testing.T) {
	withRoutes := func(names string) *translators.Result {
		return program(func(p *ir.Program) {
			host := p.RouteConfigs[0].VirtualHosts[0]
			host.Routes = nil
			for name := range strings.FieldsSeq(names) {
				host.Routes = append(host.Routes, prefix("/", name, ir.Origin{Kind: "Mapping", Name: name}))
			}
		})
	}
	const first, second = "a: a prefix /", "a: a prefix / (2)"
	for name, c := range map[string]struct {
		old, now string
		want     []Change
		// counts are the webhook's added, changed and removed routes.
		counts [3]int
	}{
		"added before":   {"x", "y x", []Change{{Added, first, "", "forward to y"}}, [3]int{1, 0, 0}},
		"removed before": {"y x", "x", []Change{{Removed, second, "forward to y", ""}}, [3]int{0, 0, 1}},
		"renamed":        {"x", "y", []Change{{Changed, first, "forward to x", "forward to y"}}, [3]int{0, 1, 0}},
		"same object":    {"x", "x x", []Change{{Added, second, "", "forward to x"}}, [3]int{0, 1, 0}},
		"swapped": {"x y", "y x",
			[]Change{{Changed, first, "forward to x", "forward to y"}, {Changed, second, "forward to y", "forward to x"}}, [3]int{0, 2, 0}},
	} {
		t.Run(name, func(t *testing.T) {
			old, now := withRoutes(c.old), withRoutes(c.now)
			testenv.Equal(t, "routes", Results(old, now).Routes, c.want)
			e := Of(old.Program, now.Program, mine)
			testenv.Equal(t, "counts", [3]int{e.Added, e.Changed, e.Removed}, c.counts)
		})
	}
}

func TestRemovedRouteIsListedOnItsOldGateway(t *testing.T) {
	on := func(gateway string, routes ...*ir.Route) *translators.Result {
		return program(func(p *ir.Program) {
			host := p.RouteConfigs[0].VirtualHosts[0]
			host.Origins = []ir.Origin{{Kind: "Gateway", Name: gateway}}
			host.Routes = routes
		})
	}
	var b bytes.Buffer
	if err := Results(on("old", prefix("/", "a", mine)), on("new")).Write(&b); err != nil || !strings.Contains(b.String(), "Mapping/mine on Gateway/old") {
		t.Errorf("%v: the text is\n%s", err, &b)
	}
}

func TestSettingsOfARoute(t *testing.T) {
	timeout := func(millis int64) *translators.Result {
		return edited(func(r *ir.Route) { r.Forward.TimeoutMillis = millis })
	}
	got := Results(timeout(4000), timeout(5000)).Routes
	want := Change{Changed, "a: a prefix /", "forward to c, timeouts.request 4s", "forward to c, timeouts.request 5s"}
	if len(got) != 1 || got[0] != want {
		t.Errorf("routes %+v, want %+v", got, want)
	}
}

func TestCORSOriginIsAChange(t *testing.T) {
	origin := func(url string) *translators.Result {
		return edited(func(r *ir.Route) { r.CORS = &ir.CORS{Origins: []string{url}} })
	}
	got := Results(origin("https://a.test"), origin("https://b.test")).Routes
	if len(got) != 1 || got[0].After != "forward to c, cors.allowOrigins https://b.test" {
		t.Errorf("routes %+v", got)
	}
}

func TestObjectsAndResources(t *testing.T) {
	before, after := program(func(*ir.Program) {}), program(func(*ir.Program) {})
	object := func(name string, hash byte) *snapshot.Object {
		return &snapshot.Object{Ref: snapshot.Ref{Kind: "Service", Namespace: "n", Name: name}, Hash: snapshot.Hash{hash}}
	}
	before.Snapshot = snapshot.Empty().Derive([]*snapshot.Object{object("same", 1), object("changed", 1), object("gone", 1)}, nil, nil)
	after.Snapshot = snapshot.Empty().Derive([]*snapshot.Object{object("same", 1), object("changed", 2), object("new", 1)}, nil, nil)
	after.Resources = ir.ResourceSet{ir.TypeCluster: {{Name: "c", Version: "2"}}, ir.TypeSecret: {{Name: "s", Version: "1"}}}
	r := Results(before, after)
	var got []string
	for _, c := range append(r.Objects, r.Resources...) {
		got = append(got, c.Change+" "+c.Name)
	}
	want := "changed Service/n/changed, removed Service/n/gone, added Service/n/new, changed Cluster c, added Secret s"
	if strings.Join(got, ", ") != want {
		t.Errorf("got  %s\nwant %s", strings.Join(got, ", "), want)
	}
}
