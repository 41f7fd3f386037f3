package effective

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
	"github.com/chancery-gateway/chancery/translators/ir"
)

var mapping = objecttest.WithSpec(v3alpha1.KindMapping, "shop/m", &v3alpha1.MappingSpec{})

// forward returns a route of mapping.
func forward(path string, conditions ...ir.ValueMatch) *ir.Route {
	return &ir.Route{Name: "m", Match: ir.Match{PathKind: ir.PathPrefix, Path: path, Headers: conditions}, Origins: []ir.Origin{mapping.Ref},
		Forward: &ir.Forward{TimeoutMillis: 3000, Clusters: []ir.WeightedCluster{{Cluster: "web"}}}}
}

func virtualHostOf(domain string, routes ...*ir.Route) *ir.VirtualHost {
	return &ir.VirtualHost{Name: domain, Domains: []string{domain}, Routes: routes}
}

// program serves the virtual hosts, which must be sorted, in clear text on port 80.
func program(hosts ...*ir.VirtualHost) *ir.Program {
	return &ir.Program{
		Listeners:    []*ir.Listener{{Port: 80, Chains: []*ir.FilterChain{{HTTP: &ir.HTTPChain{RouteConfig: "r"}}}}},
		RouteConfigs: []*ir.RouteConfig{{Name: "r", VirtualHosts: hosts}},
		Clusters:     []*ir.Cluster{{Name: "copy", Host: "copy.shop.svc"}, {Name: "web", Host: "web.shop.svc"}},
	}
}

func servicesOf(objects ...*snapshot.Object) *Services {
	s := &Services{}
	s.Update(snapshot.Empty().Derive(objects, nil, nil), nil)
	return s
}

// inputsOf moves the tracker to the program, and returns the routes and hosts of the object as policies see them.
func inputsOf(t *testing.T, tracker *Tracker, p *ir.Program, o *snapshot.Object) (routes []*Route, hosts []*Host) {
	t.Helper()
	tracker.Update(p)
	inputs, _ := tracker.Inputs(o, servicesOf())
	for _, in := range inputs {
		var decoded struct {
			Route *Route
			Host  *Host
		}
		if err := json.Unmarshal(in.JSON, &decoded); err != nil {
			t.Fatal(err)
		}
		if in.IsHost {
			hosts = append(hosts, decoded.Host)
		} else {
			routes = append(routes, decoded.Route)
		}
	}
	return routes, hosts
}

// onlyRoute returns the single input of mapping.
func onlyRoute(t *testing.T, tracker *Tracker, p *ir.Program) *Route {
	t.Helper()
	routes, _ := inputsOf(t, tracker, p, mapping)
	if len(routes) != 1 {
		t.Fatalf("got %d routes, want 1", len(routes))
	}
	return routes[0]
}

func TestRouteWithoutListenerIsEvaluated(t *testing.T) {
	tracker := NewTracker()
	tracker.SetFragments(mapping.Ref, &ir.Fragments{Routes: []*ir.RouteFragment{{Route: forward("/"), Hosts: ir.HostPattern{Value: "shop.test"}}},
		Clusters: []*ir.Cluster{{Name: "web", Host: "example.com"}}})
	r := onlyRoute(t, tracker, &ir.Program{})
	if r.Served || !slices.Equal(r.Hosts, []string{"shop.test"}) || len(r.Backends) != 1 || !r.Backends[0].External || r.Auth.Required {
		t.Errorf("got %+v", r)
	}
}

func TestOnlyProbesAreExempt(t *testing.T) {
	probe := forward("/ready")
	probe.Own, probe.Role = true, ir.RoleProbe
	moved, nameless, redirect := forward("/admin"), forward("/ready"), &ir.Route{Own: true, Redirect: &ir.Redirect{}, Origins: probe.Origins}
	moved.Own, nameless.Origins = true, nil
	for _, c := range []struct {
		name  string
		route *ir.Route
		of    *snapshot.Object
		want  int
	}{
		{"probe", probe, mapping, 0},
		{"HTTPS redirect", redirect, mapping, 0},
		{"probe on another path", moved, mapping, 1},
		{"route without an origin", nameless, &snapshot.Object{}, 1},
	} {
		tracker := NewTracker()
		tracker.SetFragments(snapshot.Ref{Name: "global"}, &ir.Fragments{Routes: []*ir.RouteFragment{{Route: probe, Hosts: ir.HostPattern{Kind: ir.HostEvery}}}})
		if routes, _ := inputsOf(t, tracker, program(virtualHostOf("*", c.route)), c.of); len(routes) != c.want {
			t.Errorf("%s: got %d inputs, want %d", c.name, len(routes), c.want)
		}
	}
}

func TestMirrorBelongsToItsObject(t *testing.T) {
	shadow := objecttest.WithSpec(v3alpha1.KindMapping, "shop/shadow", &v3alpha1.MappingSpec{})
	for _, c := range []struct {
		name         string
		origin       ir.Origin
		live, copied string
	}{
		{"shadow Mapping", shadow.Ref, "web.shop.svc", "copy.shop.svc"},
		{"own mirror", mapping.Ref, "web.shop.svc copy.shop.svc", "web.shop.svc"},
		{"Wasm module", ir.Origin{Name: "module"}, "web.shop.svc copy.shop.svc", "web.shop.svc"},
	} {
		r, declared := forward("/"), forward("/")
		r.Forward.Mirrors, declared.Name = []ir.Mirror{{Cluster: "copy", Origins: []ir.Origin{c.origin}}}, "shadow"
		tracker := NewTracker()
		tracker.SetFragments(mapping.Ref, &ir.Fragments{Routes: []*ir.RouteFragment{{Route: forward("/")}}})
		tracker.SetFragments(shadow.Ref, &ir.Fragments{Routes: []*ir.RouteFragment{{Route: declared, Shadow: true}}})
		for o, want := range map[*snapshot.Object]string{mapping: c.live, shadow: c.copied} {
			routes, _ := inputsOf(t, tracker, program(virtualHostOf("*", r)), o)
			var got []string
			for _, b := range routes[0].Backends {
				got = append(got, b.Address)
			}
			if strings.Join(got, " ") != want {
				t.Errorf("%s: %s has the backends %v, want %s", c.name, o.Name, got, want)
			}
		}
	}
}

func TestCleartext(t *testing.T) {
	insecure := ir.ValueMatch{Name: "x-forwarded-proto", Kind: ir.ValueExact, Value: "https", Invert: true}
	redirect := &ir.Route{Name: "insecure-m", Own: true, Role: ir.RoleRedirect, Match: forward("/app/", insecure).Match, Redirect: &ir.Redirect{HTTPS: true}}
	partial := *redirect
	partial.Match.Fraction = &ir.Fraction{Numerator: 1, Denominator: 100}
	app, challenge := forward("/app/"), forward("/.well-known/acme-challenge/x", insecure)
	redirected := []*ir.Route{redirect, app}
	for _, c := range []struct {
		name                string
		linked, changed     []*ir.Route
		tls, offloaded      bool
		cleartext, bypasses bool
	}{
		{name: "no redirect", linked: []*ir.Route{app}, cleartext: true},
		{name: "TLS", linked: []*ir.Route{app}, tls: true},
		{name: "a load balancer terminates TLS", linked: []*ir.Route{app}, offloaded: true},
		{name: "redirect", linked: redirected},
		{name: "ACME challenge", linked: []*ir.Route{challenge, redirect}, cleartext: true},
		{name: "a Wasm module keeps the challenge", linked: []*ir.Route{challenge, redirect}, changed: []*ir.Route{challenge, redirect}, cleartext: true},
		{name: "a Wasm module narrows the match", linked: redirected, changed: []*ir.Route{redirect, forward("/app/x")}},
		{name: "a Wasm module widens the match", linked: redirected, changed: []*ir.Route{redirect, forward("/")}, cleartext: true, bypasses: true},
		{name: "a Wasm module removes the redirect", linked: redirected, changed: []*ir.Route{app}, cleartext: true, bypasses: true},
		{name: "a Wasm module moves the redirect", linked: redirected, changed: []*ir.Route{app, redirect}, cleartext: true, bypasses: true},
		{name: "a Wasm module redirects a fraction", linked: redirected, changed: []*ir.Route{&partial, app}, cleartext: true, bypasses: true},
	} {
		tracker, p := NewTracker(), program(virtualHostOf("*", c.linked...))
		if tracker.SetLinked(p); c.changed != nil {
			p = program(virtualHostOf("*", c.changed...))
		}
		if c.tls {
			p.Listeners[0].Chains[0].TLS = &ir.DownstreamTLS{}
		}
		if c.offloaded {
			p.Listeners[0].Origins = []ir.Origin{{Name: "listener"}}
			tracker.SetFragments(p.Listeners[0].Origins[0], &ir.Fragments{Listeners: []*ir.ListenerFragment{{Security: ir.SecuritySecure}}})
		}
		if r := onlyRoute(t, tracker, p); r.Cleartext != c.cleartext || r.BypassesRedirect != c.bypasses {
			t.Errorf("%s: got cleartext=%t, bypasses_redirect=%t", c.name, r.Cleartext, r.BypassesRedirect)
		}
	}
}

// A guard on one listener must not hide that another listener serves the route without it.
func TestOneInputForEachSetOfGuards(t *testing.T) {
	p := program(virtualHostOf("*", forward("/")))
	mutual := &ir.DownstreamTLS{RequireClientCertificate: true, Validation: "ca"}
	for i, tls := range []*ir.DownstreamTLS{{}, mutual} {
		p.Listeners = append(p.Listeners, &ir.Listener{Port: uint32(443 + i), Chains: []*ir.FilterChain{{TLS: tls, HTTP: &ir.HTTPChain{RouteConfig: "r"}}}})
	}
	routes, _ := inputsOf(t, NewTracker(), p, mapping)
	var got []string
	for _, r := range routes {
		got = append(got, fmt.Sprint(r.Ports, " auth=", r.Auth.Required, " cleartext=", r.Cleartext))
	}
	if slices.Sort(got); !slices.Equal(got, []string{"[444] auth=true cleartext=false", "[80 443] auth=false cleartext=true"}) {
		t.Errorf("got %q", got)
	}
}

func TestStreamRoutes(t *testing.T) {
	o := objecttest.WithSpec(v3alpha1.KindTCPMapping, "shop/x", nil)
	sni := ir.ChainMatch{ServerNames: []string{"db.test"}, Transport: "tls"}
	for want, chain := range map[string]*ir.FilterChain{
		"tcp [] cleartext=true upstream=false":         {},
		"tls [db.test] cleartext=false upstream=true":  {Match: sni},
		"tls [db.test] cleartext=false upstream=false": {Match: sni, TLS: &ir.DownstreamTLS{}},
		"tls [*] cleartext=false upstream=true":        {Match: ir.ChainMatch{Transport: "tls"}},
	} {
		p := program()
		chain.Origins, chain.TCP, p.Listeners[0].Chains[0] = []ir.Origin{o.Ref}, &ir.TCPChain{Clusters: []ir.WeightedCluster{{Cluster: "web"}}}, chain
		routes, _ := inputsOf(t, NewTracker(), p, o)
		if r := routes[0]; fmt.Sprint(r.Protocol, " ", r.Hosts, " cleartext=", r.Cleartext, " upstream=", r.Backends[0].TLS) != want {
			t.Errorf("got %+v, want %s", r, want)
		}
	}
}

func TestHostTLS(t *testing.T) {
	old, declared := &ir.DownstreamTLS{Params: ir.TLSParams{MinVersion: "1.0"}}, &ir.DownstreamTLS{}
	for _, c := range []struct {
		name     string
		spec     v3alpha1.HostSpec
		fragment ir.HostFragment
		served   []*ir.DownstreamTLS
		want     string
	}{
		{name: "clear text", want: "none"},
		{name: "Envoy's default", fragment: ir.HostFragment{TLS: declared}, want: "1.2"},
		{name: "a Wasm module lowers the version", fragment: ir.HostFragment{TLS: declared}, served: []*ir.DownstreamTLS{old}, want: "1.0"},
		{name: "two listeners", fragment: ir.HostFragment{TLS: declared}, served: []*ir.DownstreamTLS{declared, old, declared}, want: "1.0 1.2"},
		{name: "missing Secret", spec: v3alpha1.HostSpec{TLS: &v3alpha1.TLSConfig{MinTLSVersion: "v1.1"}}, fragment: ir.HostFragment{Closed: "no Secret"}, want: "1.1"},
	} {
		o, tracker, p := objecttest.WithSpec(v3alpha1.KindHost, "shop/h", &c.spec), NewTracker(), &ir.Program{}
		c.fragment.SNI = "shop.test"
		tracker.SetFragments(o.Ref, &ir.Fragments{Hosts: []*ir.HostFragment{&c.fragment}})
		for _, tls := range c.served {
			chain := &ir.FilterChain{Match: ir.ChainMatch{ServerNames: []string{"shop.test"}}, TLS: tls, HTTP: &ir.HTTPChain{}, Origins: []ir.Origin{o.Ref}}
			p.Listeners = append(p.Listeners, &ir.Listener{Chains: []*ir.FilterChain{chain}})
		}
		_, hosts := inputsOf(t, tracker, p, o)
		var got []string
		for _, h := range hosts {
			if h.TLS == nil {
				h.TLS = &HostTLS{MinVersion: "none"}
			}
			got = append(got, h.TLS.MinVersion)
		}
		if slices.Sort(got); strings.Join(got, " ") != c.want {
			t.Errorf("%s: got the minimum versions %q, want %s", c.name, got, c.want)
		}
	}
}

// A missed change would leave an outdated policy decision in place.
func TestUpdateReportsAffectedObjects(t *testing.T) {
	route, unrelated := forward("/"), &ir.Route{Origins: []ir.Origin{{Name: "other"}}}
	for _, c := range []struct {
		name     string
		edit     func(*ir.Program)
		affected bool
	}{
		{"nothing", func(*ir.Program) {}, false},
		{"another object's route", func(p *ir.Program) { p.RouteConfigs[0].VirtualHosts[0] = virtualHostOf("*", route, unrelated) }, false},
		{"another cluster", func(p *ir.Program) { p.Clusters[0].Host = "example.com" }, false},
		{"its cluster", func(p *ir.Program) { p.Clusters[1].Host = "example.com" }, true},
		{"its route", func(p *ir.Program) { p.RouteConfigs[0].VirtualHosts[0].Routes[0] = forward("/x") }, true},
		{"its domains", func(p *ir.Program) { p.RouteConfigs[0].VirtualHosts[0].Domains = []string{"shop.test"} }, true},
		{"its listener's filters", func(p *ir.Program) { p.Listeners[0].Chains[0].HTTP.Filters = []*ir.Filter{{Config: &ir.ExtAuthz{}}} }, true},
		{"its listener's TLS", func(p *ir.Program) { p.Listeners[0].Chains[0].TLS = &ir.DownstreamTLS{} }, true},
	} {
		tracker, next := NewTracker(), program(virtualHostOf("*", route))
		tracker.Update(program(virtualHostOf("*", route)))
		_, reads := tracker.Inputs(mapping, servicesOf())
		c.edit(next)
		objects, changed := tracker.Update(next)
		if got := objects[mapping.Ref] || slices.ContainsFunc(changed, func(d Dependency) bool { return slices.Contains(reads, d) }); got != c.affected {
			t.Errorf("%s changes: affected=%t", c.name, got)
		}
	}
}
