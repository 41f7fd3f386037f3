package losttarget

import (
	"maps"
	"slices"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/access"
	"github.com/chancery-gateway/chancery/runtime/internal/evaluate/object"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/frontend/gatewayapi"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// placement records where the round serves its targets.
type placement struct {
	*Round
	// parents has the targets that have a virtual host. routes has the parents under which each wanted route or rule is served.
	parents map[target]bool
	routes  map[target]map[target]bool
}

// place looks up all parents, and the routes of the wanted objects.
func (in *Round) place(wanted map[snapshot.Ref]bool) *placement {
	p := &placement{in, map[target]bool{}, map[target]map[target]bool{}}
	isWanted := func(o ir.Origin) bool { return wanted[o] }
	var last *ir.VirtualHost
	var parents []target // those of last, which its neighbors usually share
	for _, config := range in.Result.Intermediate.Unrestricted.RouteConfigs {
		for _, v := range config.VirtualHosts {
			if last == nil || !haveSameParents(last, v) {
				last = v
				parents = append(hostTargets(in.Result.Admitted, v), parentOf(v))
				for _, t := range parents {
					p.parents[t] = true
				}
			}
			for _, r := range v.Routes {
				if !r.Own && slices.ContainsFunc(r.Origins, isWanted) {
					p.addRoute(r, parents)
				}
			}
		}
	}
	return p
}

func (p *placement) addRoute(r *ir.Route, parents []target) {
	for _, t := range routeTargets(p.Result.Admitted, r) {
		if p.routes[t] == nil {
			p.routes[t] = map[target]bool{}
		}
		for _, parent := range parents {
			p.routes[t][parent] = true
		}
	}
}

// remainingAreas returns the parts of the recorded areas that are still lost.
func (p *placement) remainingAreas(l *record) (areas []lostArea) {
	for _, a := range l.Areas {
		if a.IsStream() {
			if p.isUnselected(l) || p.isLostStream(l.Target) {
				areas = append(areas, a)
			}
			continue
		}
		if rest, ok := a.Keep(func(route ir.Origin) bool { return p.isLost(l, a.Parent, route) }); ok {
			areas = append(areas, lostArea{a.Parent, rest})
		}
	}
	return areas
}

// newAreas returns the requests of the changed routes that are lost in this round.
func (p *placement) newAreas(c *changedBinding, before func() *access.Tables) (areas []lostArea) {
	for _, t := range c.tables {
		parent := parentOf(t.host)
		maps.DeleteFunc(t.routes, func(_ *ir.Route, route ir.Origin) bool {
			return p.leftByOwnEdit(c.Target, route) || !p.isLost(c.record, parent, route)
		})
		if len(t.routes) > 0 {
			areas = append(areas, lostArea{parent, before().Area(t.config, t.host, t.routes)})
		}
	}
	return areas
}

// leftByOwnEdit reports whether the target is a parent that is still served, and the route itself changed. An author who moves
// /docs from the internal Gateway to the public one wants GET /docs to pass without the internal Gateway's guards.
func (p *placement) leftByOwnEdit(t target, route snapshot.Ref) bool {
	isServedParent := isParent(t.Object) && p.parents[t]
	return isServedParent && object.Hash(p.admitted(route)) != object.Hash(object.Get(p.Baseline.Admitted, route))
}

// isLost reports whether the requests that a route had under a parent have lost the policy, and have not just moved with it.
func (p *placement) isLost(l *record, parent target, route snapshot.Ref) bool {
	if p.isUnselected(l) {
		return true
	}
	if isParent(l.Target.Object) {
		return !p.parents[l.Target] || p.isLeftBehind(l, route)
	}
	return p.routes[l.Target] == nil || p.isDetached(l.Target, parent, route)
}

// isUnselected reports whether the policy has lost a target by accident, even if that is still served.
func (in *Round) isUnselected(l *record) bool { return l.Awaits != nil || in.awaitsTenant(l) }

// isLeftBehind reports whether an edit of a guarded parent cost it a route that still exists. If the Host admin.test becomes
// admni.test, GET admin.test/ reaches the same Mapping through the wildcard Host, which has no policy.
func (p *placement) isLeftBehind(l *record, route snapshot.Ref) bool {
	edited := object.Hash(p.admitted(l.Target.Object)).String() != l.Version
	stillAttached := p.routes[target{Object: route}][l.Target]
	return edited && !stillAttached && p.existing(route) != nil
}

// isDetached reports whether a guarded route that is still served elsewhere left a parent by accident. After a typo in one of two
// parentRefs, GET /admin on that Gateway would reach the route for /. Removing the entry is deliberate, and closes nothing.
func (p *placement) isDetached(t, parent target, route snapshot.Ref) bool {
	return !p.routes[t][parent] && p.hasUnattachedParent(route)
}

// hasUnattachedParent reports whether a Gateway API route names a parent that does not exist or does not accept it.
func (in *Round) hasUnattachedParent(route snapshot.Ref) bool {
	o := in.admitted(route)
	if o == nil {
		return false
	}
	var known []ir.ParentStatus
	if i, found := in.findStatus(route); found {
		known = in.Result.Statuses[i].Parents
	}
	return slices.ContainsFunc(gatewayapi.ParentRefs(o.Spec), func(ref gw.ParentReference) bool {
		parent := gatewayapi.Parent(o, &ref)
		if i := slices.IndexFunc(known, func(s ir.ParentStatus) bool { return s.Parent == parent }); i >= 0 {
			return len(known[i].Attached) == 0
		}
		return in.admitted(parent.Ref()) == nil // otherwise it belongs to another controller
	})
}

func (in *Round) findStatus(ref snapshot.Ref) (int, bool) {
	return slices.BinarySearchFunc(in.Result.Statuses, ref, func(s *ir.Status, ref snapshot.Ref) int { return s.Object.Compare(ref) })
}
