package plan

import (
	"maps"
	"slices"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/inventory"
	"github.com/chancery-gateway/chancery/snapshot"
)

// unservedRoutes has the last served version of the routes that are closed or denied, by their objects.
type unservedRoutes map[snapshot.Ref]*lastServed

type lastServed struct {
	// written is the object that a user wrote for the routes.
	written snapshot.Ref
	// versions has each placement under all of its versionKeys.
	versions map[pairKey]*placement
	// guardSources maps the origins of their guards to the objects that users wrote.
	guardSources map[snapshot.Ref]snapshot.Ref
}

// versionKeys identify a placement within its object, the most exact first. A route can return with another host or match.
func versionKeys(p *placement) []pairKey {
	keys := []pairKey{byPlace(p), {match: p.match}}
	if p.route != nil && p.route.Rule > 0 {
		keys = append(keys, pairKey{rule: p.route.Rule})
	}
	return keys
}

// lastVersionOf returns nil for a route that this process has not seen served.
func (u unservedRoutes) lastVersionOf(p *placement) (_ *placement, guardSources map[snapshot.Ref]snapshot.Ref) {
	last := u[p.object]
	if last == nil {
		return nil, nil
	}
	for _, key := range versionKeys(p) {
		if version := last.versions[key]; version != nil {
			return version, last.guardSources
		}
	}
	return nil, nil
}

// update records the routes that a step has stopped. It removes the objects that are served again as a whole, or no longer exist.
func (u unservedRoutes) update(c *comparer, exists func(snapshot.Ref) bool) {
	isPlaced, hasClosedRoute := map[snapshot.Ref]bool{}, map[snapshot.Ref]bool{}
	for _, p := range c.placements {
		isPlaced[p.object] = true
		hasClosedRoute[p.object] = hasClosedRoute[p.object] || p.rejectsAll()
	}
	// The first of several placements with one key must come last.
	for _, old := range slices.Backward(c.oldPlacements) {
		if old.rejectsAll() {
			continue
		}
		// A renamed route escapes its policy, and is closed under its new name.
		if old.partner != nil && old.partner.rejectsAll() {
			u.add(old.partner, c.now.written(old.partner.object), old).addGuardSources(c.old, old)
		}
		if !isPlaced[old.object] {
			u.add(old, c.old.written(old.object), old).addGuardSources(c.old, old)
		}
	}
	maps.DeleteFunc(u, func(object snapshot.Ref, last *lastServed) bool {
		isServed := isPlaced[object] && !hasClosedRoute[object]
		return isServed || !exists(last.written)
	})
}

// add records the last served version of a placement.
func (u unservedRoutes) add(p *placement, written snapshot.Ref, version *placement) *lastServed {
	if u[p.object] == nil {
		u[p.object] = &lastServed{written: written, versions: map[pairKey]*placement{}, guardSources: map[snapshot.Ref]snapshot.Ref{}}
	}
	// The partner and the listener would keep other routes and all filter chains in memory.
	kept := &placement{servedRoute: &servedRoute{route: version.route, chain: version.chain}}
	for _, key := range versionKeys(p) {
		u[p.object].versions[key] = kept
	}
	return u[p.object]
}

// addGuardSources records the objects behind the guards of a version, because they can be deleted before the route returns.
func (l *lastServed) addGuardSources(d *Describer, version *placement) {
	for _, guard := range inventory.Guards(version.chain, version.route) {
		for _, origin := range guard.Origins {
			if o := d.object(origin); o != nil && o.Root().Ref != l.written {
				l.guardSources[origin] = o.Root().Ref
			}
		}
	}
}
