// Package passtest has the routes, guards and objects that the tests of the passes around RoutePolicies share.
package passtest

import (
	"strings"
	"testing"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// RefTo names an object in the namespace app.
func RefTo(kind snapshot.GroupKind, name string) snapshot.Ref {
	return snapshot.Ref{Group: kind.Group, Kind: kind.Kind, Namespace: "app", Name: name}
}

// The names of the objects.
var (
	HostRef, GatewayRef = RefTo(v3alpha1.KindHost, "h"), RefTo(api.KindGateway, "g")
	SetRef, HTTPRef     = RefTo(api.KindListenerSet, "s"), RefTo(api.KindHTTPRoute, "r")
	MappingRef          = RefTo(v3alpha1.KindMapping, "m")
	CanaryRef           = RefTo(v3alpha1.KindMapping, "canary")
)

// Objects returns a Host, a Gateway, a ListenerSet, an HTTPRoute and a Mapping, and further objects that can replace them.
func Objects(further ...*snapshot.Object) *snapshot.Snapshot {
	rules := []gw.HTTPRouteRule{{Name: new(gw.SectionName("first"))}, {Name: new(gw.SectionName("second"))}, {}}
	objects := snapshot.Empty().Derive([]*snapshot.Object{
		{Ref: HostRef, Spec: &v3alpha1.HostSpec{}},
		{Ref: GatewayRef, Spec: &gw.GatewaySpec{}},
		{Ref: SetRef, Spec: &gw.ListenerSetSpec{ParentRef: gw.ParentGatewayReference{Name: "g"}}},
		{Ref: HTTPRef, Spec: &gw.HTTPRouteSpec{Rules: rules}},
		{Ref: MappingRef, Spec: &v3alpha1.MappingSpec{}},
	}, nil, nil)
	for _, o := range further {
		// Derive would keep an older version, because these objects have no hash.
		objects = objects.Derive(nil, []snapshot.Ref{o.Ref}, nil).Derive([]*snapshot.Object{o}, nil, nil)
	}
	return objects
}

// Policy returns a policy with a guard for each name. A name that ends in "?" is optional.
func Policy(name string, guards ...string) *ir.RoutePolicy {
	p := &ir.RoutePolicy{Origin: &snapshot.Object{Ref: RefTo(v1alpha1.KindRoutePolicy, name)}}
	for _, g := range guards {
		g, optional := strings.CutSuffix(g, "?")
		f := &ir.Feature{BasicAuth: &ir.BasicAuth{Realm: name + "." + g, UserHeader: "x-" + g}, Origins: []ir.Origin{p.Origin.Ref}, At: "spec." + g}
		p.Guards = append(p.Guards, ir.PolicyGuard{Name: g, Optional: optional, Feature: f})
	}
	return p
}

// Forwarding returns a route that is named for its path.
func Forwarding(kind ir.PathKind, path string, origins ...ir.Origin) *ir.Route {
	return &ir.Route{Name: path, Match: ir.Match{PathKind: kind, Path: path}, Forward: &ir.Forward{}, Origins: origins}
}

// With returns a changed copy of a route.
func With(r *ir.Route, change func(*ir.Route)) *ir.Route {
	r = new(*r)
	change(r)
	return r
}

// PolicyRef names a RoutePolicy.
func PolicyRef(name string) snapshot.Ref { return RefTo(v1alpha1.KindRoutePolicy, name) }

// GuardOf returns the feature as a field of a RoutePolicy.
func GuardOf(policy, field string, f ir.Feature) *ir.Feature {
	f.Origins = []ir.Origin{PolicyRef(policy)}
	f.At = "spec." + field
	return &f
}

// One guard of each kind, and its parts.
var (
	OfficeRanges = []ir.AddressRange{{Prefix: "192.0.2.0", Bits: 24}}
	AdminRule    = []ir.AuthorizationRule{{Claims: []ir.IdentityCondition{{Name: "groups", Values: []string{"admins"}}}}}
	OfficeRule   = []ir.AuthorizationRule{{Addresses: OfficeRanges}}

	AllowGuard    = GuardOf("p", "ipAllow", ir.Feature{Addresses: &ir.AddressRules{Allow: OfficeRanges}})
	DenyGuard     = GuardOf("p", "ipDeny", ir.Feature{Addresses: &ir.AddressRules{Deny: OfficeRanges}})
	PasswordGuard = GuardOf("p", "basicAuth", ir.Feature{BasicAuth: &ir.BasicAuth{UserHeader: "x-user"}})
	TokenGuard    = GuardOf("p", "jwt", ir.Feature{JWT: &ir.JWT{Providers: []ir.JWTProvider{{}}}})
	OptionalToken = GuardOf("p", "jwt", ir.Feature{JWT: &ir.JWT{Providers: []ir.JWTProvider{{}}, Optional: true}})
	LimitGuard    = GuardOf("p", "localRateLimit", ir.Feature{LocalRateLimit: &ir.LocalRateLimit{Requests: 1}})
	AdminsGuard   = GuardOf("p", "authorization", ir.Feature{Authorization: &ir.Authorization{Allow: AdminRule}})
	// OriginGuard stands for a guard of another class, such as a CSRF check, which every client can pass.
	OriginGuard = GuardOf("p", "csrf", ir.Feature{Custom: &ir.CustomFilter{Name: "csrf", Guard: true}})
	BodyLimit   = GuardOf("p", "bodyLimit", ir.Feature{BodyLimit: &ir.BodyLimit{MaxBytes: 1}})
)

// Exactly returns a condition for a header or query parameter.
func Exactly(name, value string) ir.ValueMatch {
	return ir.ValueMatch{Name: name, Kind: ir.ValueExact, Value: value}
}

// Inverted returns the opposite condition.
func Inverted(m ir.ValueMatch) ir.ValueMatch {
	m.Invert = true
	return m
}

// Responding returns a copy of the route with a fixed response.
func Responding(r *ir.Route, d ir.DirectResponse) *ir.Route {
	r = new(*r)
	r.Forward = nil
	r.Direct = &d
	return r
}

// ProgramOf returns a program with one virtual host.
func ProgramOf(routes ...*ir.Route) *ir.Program {
	return &ir.Program{RouteConfigs: []*ir.RouteConfig{{Name: "routes", VirtualHosts: []*ir.VirtualHost{{Name: "host", Routes: routes}}}}}
}

// FirstHost returns the virtual host of ProgramOf.
func FirstHost(p *ir.Program) *ir.VirtualHost { return p.RouteConfigs[0].VirtualHosts[0] }

// WantMessages compares the messages of the diagnostics, in order. An empty text stands for no diagnostic.
func WantMessages(t *testing.T, diagnostics []snapshot.Diagnostic, want ...string) {
	t.Helper()
	var got []string
	for _, d := range diagnostics {
		got = append(got, d.Message)
	}
	if strings.Join(got, "\n") != strings.Join(want, "\n") {
		t.Errorf("got the diagnostics %q, want %q", got, want)
	}
}

// OnlyRoute returns its first route.
func OnlyRoute(p *ir.Program) *ir.Route { return p.RouteConfigs[0].VirtualHosts[0].Routes[0] }

// ServedBy returns a program in which the filter chains serve the route.
func ServedBy(r *ir.Route, chains ...*ir.FilterChain) *ir.Program {
	return &ir.Program{
		Listeners:    []*ir.Listener{{Chains: chains}},
		RouteConfigs: []*ir.RouteConfig{{Name: "routes", VirtualHosts: []*ir.VirtualHost{{Name: "host", Routes: []*ir.Route{r}}}}},
	}
}

// QueryRule returns a rule of the HTTPRoute with query conditions.
func QueryRule(name string, rule uint32, query ...ir.ValueMatch) *ir.Route {
	r := Forwarding(ir.PathPrefix, "/", HTTPRef)
	r.Name = name
	r.Rule = rule
	r.Match.Query = query
	return r
}
