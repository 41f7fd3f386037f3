package attach

import (
	"slices"
	"testing"

	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestRoutesOfWasmModulesThatNeedGuards(t *testing.T) {
	t.Parallel()
	added := forwarding(ir.PathPrefix, "/", gatewayRef)
	for name, c := range map[string]struct {
		route *ir.Route
		want  []*ir.Feature
	}{
		"a route of the Gateway":      {added, []*ir.Feature{passwordGuard}},
		"a route with its own policy": {forwarding(ir.PathPrefix, "/", httpRef), []*ir.Feature{passwordGuard, allowGuard}},
		"a 404":                       {responding(added, ir.DirectResponse{Status: 404}), []*ir.Feature{passwordGuard}},
		"a maintenance page":          {responding(added, ir.DirectResponse{Status: 503, FromPolicy: true}), []*ir.Feature{passwordGuard}},
		"a 403":                       {responding(added, ir.DirectResponse{Status: 403}), nil},
		"a 500":                       {responding(added, ir.DirectResponse{Status: 500}), nil},
	} {
		t.Run(name, func(t *testing.T) {
			p := newPass(ir.Attachment{Target: gatewayRef, Policy: layerWith(levelHost, "p", passwordGuard).RoutePolicy},
				ir.Attachment{Target: gatewayRef, Section: "other", Policy: layerWith(levelListener, "other", denyGuard).RoutePolicy},
				ir.Attachment{Target: httpRef, Policy: layerWith(levelRoute, "own", allowGuard).RoutePolicy})
			program := programOf(c.route)
			firstHost(program).Origins = []ir.Origin{gatewayRef}
			firstHost(program).Listener = "http"
			if got := onlyRoute(p.GuardModuleRoutes(p.snapshot, program)).Features; !slices.Equal(got, c.want) {
				t.Errorf("got the guards %v, want %v", got, c.want)
			}
		})
	}
}

func TestUnchangedRouteOfAWasmModuleFollowsItsPolicies(t *testing.T) {
	t.Parallel()
	var s Stage
	program := programOf(forwarding(ir.PathPrefix, "/", httpRef))
	var old *ir.Fragments
	apply := func(change func(*ir.RoutePolicy)) *ir.Route {
		p := policy("p")
		change(p)
		now := &ir.Fragments{Attachments: []ir.Attachment{{Target: httpRef, Policy: p}}}
		s.Update(old, now)
		old = now
		s.Apply(testObjects(), &ir.Program{}, nil)
		return onlyRoute(s.GuardModuleRoutes(testObjects(), program))
	}
	if got := apply(func(*ir.RoutePolicy) {}); got != onlyRoute(program) {
		t.Errorf("a policy without guards gives %+v", got)
	}
	limited := apply(func(p *ir.RoutePolicy) { p.Guards = []ir.PolicyGuard{{Descriptors: []ir.RateLimitDescriptor{{}}}} })
	if limited.Filters[ir.FilterRateLimit] == nil {
		t.Error("the route lacks the global rate limit")
	}
	if got := protection(apply(func(p *ir.RoutePolicy) { p.Closed = true })); got != "503" {
		t.Errorf("a rejected policy gives %q, want 503", got)
	}
}
