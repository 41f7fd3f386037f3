package attach

import (
	"slices"

	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// Tools such as Argo Rollouts create a canary by copying a Mapping without its labels and annotations, so no policy selects the copy.

// settingLayers returns the layers that supply the route's traffic settings. For a canary Mapping without policies of its own,
// those are the layers of its main Mapping. Its guards still come from its own layers, so it does not inherit skipGuards.
func (p *pass) settingLayers(r *ir.Route, layers, inherited []layer) []layer {
	main, isCanary := p.mainMapping(r)
	if !isCanary {
		return layers
	}
	asMain := *r
	asMain.Origins = []ir.Origin{main}
	if p.hasOwnPolicy(r.Origins[0], main) {
		return withMainTLS(r, layers, p.layers(&asMain, inherited))
	}
	return p.layers(&asMain, inherited)
}

// withMainTLS adds the backend.tls of the main Mapping to a canary's layers, unless a policy of the canary alone sets one.
// Otherwise a policy that only changes a timeout would send a share of the requests in clear text.
func withMainTLS(r *ir.Route, layers, ofMain []layer) []layer {
	setsTLS := func(l layer) bool { return l.Settings.TLS != nil && l.hasSettingsFor(r) }
	setsOwnTLS := func(l layer) bool {
		return setsTLS(l) && !slices.ContainsFunc(ofMain, func(m layer) bool { return setsTLS(m) && m.RoutePolicy == l.RoutePolicy })
	}
	if slices.ContainsFunc(layers, setsOwnTLS) {
		return layers
	}
	for _, l := range slices.Backward(ofMain) {
		if setsTLS(l) {
			onlyTLS := &ir.RoutePolicy{Origin: l.Origin}
			onlyTLS.Settings.TLS = l.Settings.TLS
			return append(slices.Clip(layers), layer{RoutePolicy: onlyTLS, level: l.level})
		}
	}
	return layers
}

// mainMapping returns the only Mapping without a weight in the route's canary group, if the route is another Mapping of its
// namespace. Settings can hold credentials, such as a request header, so they do not pass to another namespace.
func (p *pass) mainMapping(r *ir.Route) (main ir.Origin, isCanary bool) {
	if len(r.Split) == 0 || len(r.Origins) == 0 || r.Origins[0].GroupKind() != v3alpha1.KindMapping {
		return main, false
	}
	unweighted := 0
	for _, member := range r.Split {
		if p.isUnweightedMapping(member) {
			main = member
			unweighted++
		}
	}
	own := r.Origins[0]
	return main, unweighted == 1 && main != own && main.Namespace == own.Namespace
}

func (p *pass) isUnweightedMapping(ref ir.Origin) bool {
	o := p.get(ref)
	if o == nil {
		return false
	}
	spec, isMapping := o.Spec.(*v3alpha1.MappingSpec)
	return isMapping && spec.Weight == nil && !spec.Shadow
}

// hasOwnPolicy reports whether a policy names the canary, or selects the canary but not the main Mapping.
func (p *pass) hasOwnPolicy(canary, main ir.Origin) bool {
	return slices.ContainsFunc(p.byTarget[canary], func(a ir.Attachment) bool {
		coversMain := slices.ContainsFunc(p.byTarget[main], func(other ir.Attachment) bool { return other.Policy == a.Policy })
		return a.Binding == ir.ByName || !coversMain
	})
}

// useSettings records the layers that supply the traffic settings, and lists their policies on the route.
func (a *attachedRoute) useSettings(settings []layer) {
	a.settings = settings
	isClosed := slices.ContainsFunc(a.layers, func(l layer) bool { return l.Closed })
	for _, l := range settings {
		if l.level == levelChallenge || l.level == levelSolver {
			continue // A listed policy counts as guarding the route, and can close it.
		}
		if !isClosed && l.hasSettingsFor(a.route) && !slices.Contains(a.route.Policies, l.Origin.Ref) {
			a.route.Policies = append(a.route.Policies, l.Origin.Ref)
		}
	}
}
