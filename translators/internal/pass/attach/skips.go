package attach

import (
	"fmt"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

var codeRequired = snapshot.Notice.Code("CH-ATTACH-007", "Inherited guard cannot be skipped",
	"A RoutePolicy lists a guard in skipGuards, but the policy that sets the guard does not allow that. The guard still applies. "+
		"A team's RoutePolicy can never skip a guard that was translated from the SecurityPolicy of the platform or of another team.",
	"Remove the guard from spec.skipGuards. Only the owner of the policy that sets it can list it in optionalGuards, which lets every route skip it.")

// asksToSkip reports whether the layer lists a guard of a wider layer in skipGuards.
func (l layer) asksToSkip(from layer, g ir.PolicyGuard) bool {
	return l.level > from.level && !l.isBorrowed() && slices.Contains(l.Skip, g.Name)
}

// mayOverride reports whether the layer's author may lift the optional guards of another layer. The guards of a translated
// SecurityPolicy are optional only so that a narrower SecurityPolicy can replace them. Their author has offered no exemption to
// the teams, whose role may allow RoutePolicies but no SecurityPolicies.
func (l layer) mayOverride(from layer) bool {
	if !from.isFromSecurityPolicy() || l.isFromSecurityPolicy() || l.Platform {
		return true
	}
	isSameTenant := slices.Contains(from.Namespaces, l.Origin.Namespace)
	return isSameTenant || l.Origin.Namespace == from.Origin.Namespace
}

// skips reports whether a narrower policy removes the guard.
func (a *attachedRoute) skips(from layer, g ir.PolicyGuard) bool {
	return g.Optional && slices.ContainsFunc(a.layers, func(l layer) bool { return l.asksToSkip(from, g) && l.mayOverride(from) })
}

// reportIfRequired warns each narrower policy that asks to skip a guard that still applies.
func (a *attachedRoute) reportIfRequired(from layer, g ir.PolicyGuard) {
	if a.skips(from, g) {
		return
	}
	for _, l := range a.layers {
		if l.asksToSkip(from, g) {
			path := fmt.Sprintf("spec.skipGuards[%d]", slices.Index(l.Skip, g.Name))
			message := fmt.Sprintf("%s of %s is not optional, so it still applies", g.Name, from.Origin.Ref)
			help := codeRequired.Cure
			if !l.mayOverride(from) {
				message = fmt.Sprintf("%s comes from %s, which a team's RoutePolicy cannot skip, so it still applies", g.Name, from.Origin.Root().Ref)
				help = "give the route its own SecurityPolicy, or ask the platform team for a RoutePolicy that selects the route and skips the guard"
			}
			a.diagnostics = append(a.diagnostics, l.Origin.About(snapshot.Warning, codeRequired, path, message, help))
		}
	}
}

// closingGuard returns the index of the layer's first unusable guard that the route does not skip, or -1.
func (a *attachedRoute) closingGuard(l layer) int {
	return slices.IndexFunc(l.Guards, func(g ir.PolicyGuard) bool { return g.Unusable && !a.skips(l, g) })
}

// isClosedBy reports whether the policy is closed as a whole, or has an unusable guard that the route does not skip.
func (a *attachedRoute) isClosedBy(l layer) bool {
	if !l.HasUnusableGuard() {
		return l.Closed
	}
	return a.closingGuard(l) >= 0
}

// reportRequiredClosures explains why skipGuards has not kept a closed route open.
func (a *attachedRoute) reportRequiredClosures() {
	for _, l := range a.layers {
		if i := a.closingGuard(l); i >= 0 {
			a.reportIfRequired(l, l.Guards[i])
		}
	}
}
