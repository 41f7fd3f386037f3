package routepolicy

import (
	"fmt"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/frontend/gatewayapi"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/strength"
)

var codeUnguardedCopy = snapshot.Notice.Code("CH-ATTACH-104", "A route is guarded only on the adopted Gateway",
	"The route has two Gateways, as during a migration. A policy guards or closes it on the Gateway of the adopted class, but the Gateway of Chancery's class serves it without a guard.",
	"Add the new Gateway to the targetRefs of the RoutePolicy, or replace the other controller's policy with a RoutePolicy for both Gateways.")

// unguardedCopies warns about each route that would lose its guards when traffic moves from an adopted Gateway to its copy.
func (f *FrontEnd) unguardedCopies(p *ir.Program, v *snapshot.View) (warnings []snapshot.Diagnostic) {
	if len(f.options.AdoptGatewayClasses) == 0 {
		return nil
	}
	isAdopted := func(parent snapshot.Ref) bool {
		o := v.Get(parent.GroupKind(), parent.Namespace, parent.Name)
		return o != nil && gatewayapi.OwnershipOf(o, &f.options, v) == gatewayapi.Adopted
	}
	// A translator's guard may be a login, so its loss is reported. It may also admit strangers, so it replaces no login.
	mayRejectStrangers := func(f *ir.Feature) bool { return replacesForeignGuard(f) || f.Traits().Guard == ir.GuardCustom }
	losing := placesThatLose(p, strength.CertainlyRejectsStrangers, isAdopted)
	losing = append(losing, placesThatLose(p, mayRejectStrangers, isAdopted)...)
	reported := map[[2]snapshot.Ref]bool{}
	for _, place := range losing {
		pair := [2]snapshot.Ref{place.route, place.parent}
		if reported[pair] {
			continue
		}
		reported[pair] = true
		if route := v.Get(place.route.GroupKind(), place.route.Namespace, place.route.Name); route != nil {
			message := fmt.Sprintf("%s is guarded on its adopted Gateway, but %s serves it without a guard", place.route, place.parent)
			d := route.About(snapshot.Warning, codeUnguardedCopy, "spec.parentRefs", message, "give the new Gateway the same guards before you move traffic")
			d.Related = place.parent
			warnings = append(warnings, d)
		}
	}
	return warnings
}

// placesThatLose returns the places on other Gateways that lack such a guard, although their rule has one on an adopted Gateway.
func placesThatLose(p *ir.Program, isGuard func(*ir.Feature) bool, isAdopted func(parent snapshot.Ref) bool) (losing []routePlace) {
	guarded := map[routePlace]bool{}
	for _, config := range p.RouteConfigs {
		addHTTPPlaces(guarded, config, func(r *ir.Route) bool {
			closedByPolicy := r.Direct != nil && r.Direct.Reason == ir.ReasonInvalidPolicy
			return closedByPolicy || slices.ContainsFunc(r.Features, isGuard)
		})
	}
	guardedRules := map[routePlace]bool{}
	for place := range guarded {
		if isAdopted(place.parent) {
			guardedRules[routePlace{route: place.route, rule: place.rule}] = true
		}
	}
	for place := range placesWithout(p, isGuard) {
		if guardedRules[routePlace{route: place.route, rule: place.rule}] && !isAdopted(place.parent) {
			losing = append(losing, place)
		}
	}
	return losing
}
