package attach

import (
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// passWith returns a pass whose snapshot also has the objects.
func passWith(objects ...*snapshot.Object) *pass {
	p := newPass()
	for _, o := range objects {
		// Derive would keep an older version, because these objects have no hash.
		p.snapshot = p.snapshot.Derive(nil, []snapshot.Ref{o.Ref}, nil).Derive([]*snapshot.Object{o}, nil, nil)
	}
	return p
}

func policyRef(name string) snapshot.Ref { return refTo(v1alpha1.KindRoutePolicy, name) }

// guardOf returns the feature as a field of a RoutePolicy.
func guardOf(policy, field string, f ir.Feature) *ir.Feature {
	f.Origins = []ir.Origin{policyRef(policy)}
	f.At = "spec." + field
	return &f
}

// layerWith returns a policy on one level. Each feature must come from guardOf.
func layerWith(at level, name string, features ...*ir.Feature) layer {
	p := policy(name)
	for _, f := range features {
		p.Guards = append(p.Guards, ir.PolicyGuard{Name: strings.TrimPrefix(f.At, "spec."), Feature: f})
	}
	return layer{RoutePolicy: p, level: at}
}

func settingsLayer(at level, name string, s ir.TrafficSettings) layer {
	l := layerWith(at, name)
	l.Settings = s
	return l
}

// changed returns a layer with a changed copy of its policy.
func changed(l layer, change func(*ir.RoutePolicy)) layer {
	l.RoutePolicy = new(*l.RoutePolicy)
	change(l.RoutePolicy)
	return l
}

func skippingLayer(l layer, names ...string) layer {
	return changed(l, func(p *ir.RoutePolicy) { p.Skip = names })
}

func optionalLayer(l layer) layer {
	return changed(l, func(p *ir.RoutePolicy) {
		p.Guards = slices.Clone(p.Guards)
		for i := range p.Guards {
			p.Guards[i].Optional = true
		}
	})
}

var (
	officeRanges = []ir.AddressRange{{Prefix: "192.0.2.0", Bits: 24}}
	adminRule    = []ir.AuthorizationRule{{Claims: []ir.IdentityCondition{{Name: "groups", Values: []string{"admins"}}}}}
	officeRule   = []ir.AuthorizationRule{{Addresses: officeRanges}}

	allowGuard    = guardOf("p", "ipAllow", ir.Feature{Addresses: &ir.AddressRules{Allow: officeRanges}})
	denyGuard     = guardOf("p", "ipDeny", ir.Feature{Addresses: &ir.AddressRules{Deny: officeRanges}})
	passwordGuard = guardOf("p", "basicAuth", ir.Feature{BasicAuth: &ir.BasicAuth{UserHeader: "x-user"}})
	tokenGuard    = guardOf("p", "jwt", ir.Feature{JWT: &ir.JWT{Providers: []ir.JWTProvider{{}}}})
	optionalToken = guardOf("p", "jwt", ir.Feature{JWT: &ir.JWT{Providers: []ir.JWTProvider{{}}, Optional: true}})
	limitGuard    = guardOf("p", "localRateLimit", ir.Feature{LocalRateLimit: &ir.LocalRateLimit{Requests: 1}})
	adminsGuard   = guardOf("p", "authorization", ir.Feature{Authorization: &ir.Authorization{Allow: adminRule}})
	// originGuard stands for a guard of another class, such as a CSRF check, which every client can pass.
	originGuard = guardOf("p", "csrf", ir.Feature{Custom: &ir.CustomFilter{Name: "csrf", Guard: true}})
	bodyLimit   = guardOf("p", "bodyLimit", ir.Feature{BodyLimit: &ir.BodyLimit{MaxBytes: 1}})
)

func exactly(name, value string) ir.ValueMatch {
	return ir.ValueMatch{Name: name, Kind: ir.ValueExact, Value: value}
}

func inverted(m ir.ValueMatch) ir.ValueMatch {
	m.Invert = true
	return m
}

// responding returns a copy of the route with a fixed response.
func responding(r *ir.Route, d ir.DirectResponse) *ir.Route {
	r = new(*r)
	r.Forward = nil
	r.Direct = &d
	return r
}

func programOf(routes ...*ir.Route) *ir.Program {
	return &ir.Program{RouteConfigs: []*ir.RouteConfig{{Name: "routes", VirtualHosts: []*ir.VirtualHost{{Name: "host", Routes: routes}}}}}
}

func firstHost(p *ir.Program) *ir.VirtualHost { return p.RouteConfigs[0].VirtualHosts[0] }

// wantMessages compares the messages of the diagnostics, in order. An empty text stands for no diagnostic.
func wantMessages(t *testing.T, diagnostics []snapshot.Diagnostic, want ...string) {
	t.Helper()
	var got []string
	for _, d := range diagnostics {
		got = append(got, d.Message)
	}
	if strings.Join(got, "\n") != strings.Join(want, "\n") {
		t.Errorf("got the diagnostics %q, want %q", got, want)
	}
}
