package attach

import (
	"slices"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// In clear text, a redirect keeps the place of a guarded HTTPS rule for /admin. An Ingress for / must still not forward /ADMIN or a
// forged identity header to that Service. The steps that compare routes therefore look at the withheld rule.

// attachWithheld returns the route with the guards on its withheld rule, or nil if no policy applies to that.
func (p *pass) attachWithheld(key routeKey, inherited []layer) *attachedRoute {
	layers := p.layers(key.route.Withheld, inherited)
	if len(layers) == 0 {
		return nil
	}
	if a := p.routes[key]; a != nil && slices.Equal(a.allLayers, layers) {
		return a
	}
	guarded := p.withGuards(key.route.Withheld, layers)
	guarded.useSettings(layers)
	guarded.applyResponses()
	a := &attachedRoute{allLayers: layers, route: new(*key.route)}
	a.route.Withheld = guarded.route
	p.routes[key] = a
	return a
}

// ruleAt returns the rule that has the route's place, which is usually the route itself.
func ruleAt(r *ir.Route) *ir.Route {
	if r.Withheld == nil {
		return r
	}
	if sameMatch(r, r.Withheld) {
		return r.Withheld
	}
	// The linker or a Tenant's grant has limited the route to some hosts.
	limited := *r.Withheld
	limited.Match = r.Match
	return &limited
}

// protectedAt is like ruleAt, but keeps a closed route, whose spellings are rejected even without guards.
func protectedAt(r *ir.Route) *ir.Route {
	if r.Withheld == nil || isBlocked(r) {
		return r
	}
	return ruleAt(r)
}
