package attach

import (
	"github.com/chancery-gateway/chancery/snapshot/acme"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
	"github.com/chancery-gateway/chancery/translators/internal/irname"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// challengeSettings returns the traffic settings that an ACME challenge keeps of the policies whose guards it skips: inherited
// timeouts, and all settings of a solver's Ingress. It returns nil for another route.
func (p *pass) challengeSettings(r *ir.Route, inherited []layer) (layers []layer) {
	if r.Own || !r.IsChallenge() {
		return nil
	}
	for _, l := range p.withSelected(inherited, r) {
		timeouts := ir.TrafficSettings{TimeoutMillis: l.Settings.TimeoutMillis, IdleTimeoutMillis: l.Settings.IdleTimeoutMillis}
		if l.hasSettingsFor(r) && timeouts != (ir.TrafficSettings{}) {
			layers = append(layers, layer{RoutePolicy: &ir.RoutePolicy{Origin: l.Origin, Settings: timeouts}, level: levelChallenge})
		}
	}
	if p.isSolverPath(r) {
		layers = p.appendLayers(layers, r.Origins[0], "", levelSolver)
	}
	return layers
}

// isSolverPath reports whether the route is a path of an Ingress that only sends challenges to cert-manager's solver.
func (p *pass) isSolverPath(r *ir.Route) bool {
	if !r.IsChallenge() || len(r.Origins) != 1 || len(r.Split) > 0 {
		return false
	}
	i, j, isPath := irname.ParseIngressPath(r)
	o := p.get(r.Origins[0])
	if !isPath || o == nil || o.GroupKind() != ingress.Kind {
		return false
	}
	// A Wasm module can give its route any name.
	rules := ingress.Spec(o).Rules
	if min(i, j) < 0 || i >= len(rules) || rules[i].HTTP == nil || j >= len(rules[i].HTTP.Paths) {
		return false
	}
	path := rules[i].HTTP.Paths[j]
	return path.Backend.Service != nil && acme.IsSolver(path.Path, path.Backend.Service.Name)
}

// sameLayer compares two layers. The inherited timeouts of challengeSettings have a new policy in each call.
func sameLayer(a, b layer) bool {
	// Each pass builds new copies of a policy for a challenge's timeouts and for a canary's backend.tls.
	isCopy := a.RoutePolicy != b.RoutePolicy && len(a.Guards)+len(b.Guards) == 0
	if isCopy && a.level == b.level {
		return a.Origin == b.Origin && a.Settings == b.Settings
	}
	return a == b
}
