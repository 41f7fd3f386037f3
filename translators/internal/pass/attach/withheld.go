package attach

import (
	"slices"
)

// attachWithheld returns the route with the guards on its withheld rule, or nil if no policy applies to that.
// The package bypass reads them.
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
