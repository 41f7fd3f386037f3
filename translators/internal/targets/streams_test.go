package targets

import (
	"reflect"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestOnlyAccessGuardsCloseAStream(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		feature ir.Feature
		closes  bool
	}{
		"an IP list":   {ir.Feature{Addresses: &ir.AddressRules{}}, false},
		"a login":      {ir.Feature{BasicAuth: &ir.BasicAuth{}}, true},
		"a rate limit": {ir.Feature{LocalRateLimit: &ir.LocalRateLimit{}}, false},
	} {
		t.Run(name, func(t *testing.T) {
			g := ir.PolicyGuard{Feature: &c.feature}
			if got := ClosesStream(g); got != c.closes {
				t.Errorf("closes the stream: %t, want %t", got, c.closes)
			}
		})
	}
}

func TestStreamSettingsNeedAPolicyThatOnlyNamesItsRoutes(t *testing.T) {
	t.Parallel()
	for spec, want := range map[string]bool{
		"targetRefs: [{kind: TCPRoute, name: db}]":                              true,
		"targetRefs: [{kind: TLSRoute, name: db}]":                              false,
		"targetRefs: [{kind: TCPRoute, name: other}]":                           false,
		"targetRefs: [{kind: TCPRoute, name: db}, {kind: TLSRoute, name: db}]":  true,
		"targetRefs: [{kind: TCPRoute, name: db}, {kind: HTTPRoute, name: db}]": false,
		"{targetRefs: [{kind: TCPRoute, name: db}], targetSelectors: [{}]}":     false,
	} {
		t.Run(spec, func(t *testing.T) {
			p := routePolicy(t, "shop", "p", spec).fragments.Policy
			p.Settings.IdleTimeoutMillis = new(int64(5))
			if got := StreamSettings(p, refIn(api.KindTCPRoute, "shop", "db")).IdleTimeoutMillis != nil; got != want {
				t.Errorf("the route gets the timeout: %t, want %t", got, want)
			}
		})
	}
}

func TestStreamsThatTheirPoliciesClose(t *testing.T) {
	t.Parallel()
	const unusable = "RoutePolicy/shop/p " + UnusableStreamGuard
	login := []ir.PolicyGuard{{Feature: &ir.Feature{BasicAuth: &ir.BasicAuth{}}}}
	for name, c := range map[string]struct {
		kind    snapshot.GroupKind
		names   string
		change  func(*ir.RoutePolicy)
		closed  bool
		message string
	}{
		"an IP list":        {kind: api.KindTCPRoute, names: "p"},
		"an IP list on UDP": {kind: api.KindUDPRoute, names: "p"},
		"a login on UDP":    {api.KindUDPRoute, "p", func(p *ir.RoutePolicy) { p.Guards = login }, true, unusable},
		"a login":           {api.KindTCPRoute, "p", func(p *ir.RoutePolicy) { p.Guards = login }, true, unusable},
		"a missing policy":  {api.KindTCPRoute, "absent", nil, true, "RoutePolicy/shop/absent does not exist, so the route closes its connections"},
		"an idle timeout": {kind: api.KindTCPRoute, names: "p", change: func(p *ir.RoutePolicy) {
			p.Guards = nil
			p.Settings.IdleTimeoutMillis = new(int64(5))
		}},
	} {
		t.Run(name, func(t *testing.T) {
			db := translated{webRoute(nil, c.names).object, &ir.Fragments{TCPRoutes: []*ir.TCPRouteFragment{{}}}}
			db.object.Ref = refIn(c.kind, "shop", "db")
			p := routePolicy(t, "shop", "p", "targetRefs: [{kind: TCPRoute, name: db}]")
			if c.change != nil {
				c.change(p.fragments.Policy)
			}
			f := newFixture()
			f.apply(db, p)
			if got := closesOnly(t, f, db.object.Ref); got != c.closed || f.messages(db.object.Ref) != c.message {
				t.Errorf("closed: %t with %q, want %t with %q", got, f.messages(db.object.Ref), c.closed, c.message)
			}
		})
	}
}

func TestRejectedPolicyClosesTheStreamsThatItSelects(t *testing.T) {
	t.Parallel()
	db := translated{&snapshot.Object{Ref: refIn(api.KindTCPRoute, "shop", "db")}, &ir.Fragments{TCPRoutes: []*ir.TCPRouteFragment{{}}}}
	rejected := routePolicy(t, "shop", "p", "targetSelectors: [{}]")
	rejected.fragments.Policy.Closed = true
	f := newFixture()
	f.apply(db, rejected)
	if !closesOnly(t, f, db.object.Ref) {
		t.Error("the route is open")
	}
}

// closesOnly reports whether the TCP chain of the route is closed. Of the other chains, only a listed one may close.
func closesOnly(t *testing.T, f *fixture, route snapshot.Ref) bool {
	t.Helper()
	own := &ir.FilterChain{TCP: &ir.TCPChain{}, Origins: []ir.Origin{route}}
	listed, other := &ir.FilterChain{TCP: &ir.TCPChain{}}, &ir.FilterChain{TCP: &ir.TCPChain{}}
	http := &ir.FilterChain{HTTP: &ir.HTTPChain{}, Origins: own.Origins}
	p := &ir.Program{Listeners: []*ir.Listener{{Chains: []*ir.FilterChain{own, listed, other, http}}}}
	p, _ = f.resolver.CloseStreams(p, nil, []*ir.FilterChain{listed})
	got := p.Listeners[0].Chains
	if !reflect.DeepEqual(got[1].TCP, ir.ClosedProxy()) || got[2] != other || got[3] != http {
		t.Errorf("the other chains have the proxies %+v, %+v and %+v", got[1].TCP, got[2].TCP, got[3].TCP)
	}
	return reflect.DeepEqual(got[0].TCP, ir.ClosedProxy())
}
