package attach

import (
	"fmt"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/translators/internal/targets"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/strength"
)

// This file decides which guards of RoutePolicies open a route that another gateway's policy closes.

var codeDoubtfulReplacement = snapshot.Notice.Code("CH-ATTACH-101", "Another gateway's guard may have no equivalent",
	"A RoutePolicy's guard replaces another gateway's policy, so the route is served. The guard may not have been meant as the replacement, "+
		"because the route only inherits it, or because it is an allow list and the other policy requires authentication.",
	"Give the route an equivalent guard. If the present one is enough, the warning ends when you delete the other gateway's policy.")

// replacement is a guard that takes the place of another gateway's policy.
type replacement struct {
	from  layer
	guard ir.PolicyGuard
	// isSkipped is set if the route is exempt from the guard.
	isSkipped bool
}

// isInherited reports whether the policy reaches the route through its Gateway, listener or Host, or through a selector.
func (l layer) isInherited() bool { return l.level < levelSplit }

func hasForeignLogin(p *ir.RoutePolicy) bool {
	return slices.ContainsFunc(p.Guards, func(g ir.PolicyGuard) bool { return g.ForeignLogin })
}

// isTranslated reports whether one of the layers is a Wasm module's translation of another gateway's policy, or the stand-in for
// a failed one. That layer then decides in place of the policy.
func isTranslated(foreign *ir.RoutePolicy, layers []layer) bool {
	return slices.ContainsFunc(layers, func(l layer) bool { return l.Origin.Parent != nil && l.Origin.Parent.Ref == foreign.Origin.Ref })
}

// withoutReplaced removes the policies and annotations of other gateways that their translation or a guard replaces.
func withoutReplaced(r *ir.Route, layers []layer) []layer {
	if !slices.ContainsFunc(layers, func(l layer) bool { return isForeign(l.RoutePolicy) || l.isAnnotation() }) {
		return layers
	}
	return slices.DeleteFunc(slices.Clone(layers), func(l layer) bool {
		if l.isAnnotation() {
			return !l.closesRoute(r, layers)
		}
		if !isForeign(l.RoutePolicy) {
			return false
		}
		if isClientPolicy(l.RoutePolicy) {
			return !needsClientPolicy(l, r.Features, layers)
		}
		return isTranslated(l.RoutePolicy, layers) || isOverridden(l, layers) || len(replacementsOf(l, layers)) > 0
	})
}

// replacementsOf returns the guards of the layers that replace another gateway's policy.
func replacementsOf(foreign layer, layers []layer) (found []replacement) {
	route := attachedRoute{layers: layers}
	for _, l := range layers {
		for _, g := range l.Guards {
			switch {
			case isForeign(l.RoutePolicy), api.IsForeignPolicy(l.Origin.Root().GroupKind()):
				// The Gateway's translated login must not replace a route's "admins only".
			case l.isInherited() && targets.IsStandIn(foreign.Origin):
				// With a Wasm module, the other gateway's policies are in use, so an inherited guard was not written to replace them.
			case strength.Declared(g.Feature) == ir.NoGuard:
				// A rate limit, an optional JWT or a check of the request's origin leaves the route open to every client.
			case strength.Declared(g.Feature) == ir.DenyList && hasForeignLogin(foreign.RoutePolicy) && !targets.IsStandIn(foreign.Origin):
				// A deny list admits every stranger. For a stand-in, it may replace the rules in addition to a login.
			case foreign.level > levelListener && route.skips(l, g):
				// A skipped guard still replaces a policy of the route's parent, because the exemption is deliberate.
			default:
				found = append(found, replacement{l, g, route.skips(l, g)})
			}
		}
	}
	if targets.IsStandIn(foreign.Origin) && !replacesEveryGuard(foreign, found) {
		return nil
	}
	return found
}

func (p *pass) reportReplacements(a *attachedRoute) {
	for _, l := range a.allLayers {
		isReplaceable := isForeign(l.RoutePolicy) && !isClientPolicy(l.RoutePolicy)
		if isReplaceable && len(a.route.Origins) > 0 && !isTranslated(l.RoutePolicy, a.allLayers) {
			found := replacementsOf(l, a.allLayers)
			a.diagnostics = append(a.diagnostics, p.reportReplacement(l.RoutePolicy, found, a.route.Origins[0])...)
		}
	}
}

// reportReplacement warns unless one of the replacements is the route's own guard and as strong in kind as the other gateway's.
func (p *pass) reportReplacement(foreign *ir.RoutePolicy, found []replacement, route snapshot.Ref) []snapshot.Diagnostic {
	dropsLogin := func(r replacement) bool {
		return strength.Declared(r.guard.Feature) < ir.Login && hasForeignLogin(foreign)
	}
	isDeliberate := func(r replacement) bool { return !r.from.isInherited() && !dropsLogin(r) }
	o := p.get(route)
	if o == nil || len(found) == 0 || slices.ContainsFunc(found, isDeliberate) {
		return nil
	}
	best, doubt := found[0], "is served without authentication"
	if i := slices.IndexFunc(found, func(r replacement) bool { return !dropsLogin(r) && !r.isSkipped }); i >= 0 {
		best, doubt = found[i], "is served with an inherited guard"
	} else if best.isSkipped {
		doubt = "skips its inherited guard"
	}
	message := fmt.Sprintf("%s %s: spec.%s of %s replaces %s", route, doubt, best.guard.Name, best.from.Origin.Ref, targets.ReportedRef(foreign.Origin))
	return []snapshot.Diagnostic{o.About(snapshot.Warning, codeDoubtfulReplacement, "", message,
		"check that the guard is enough for this route, or give the route an equivalent one")}
}
