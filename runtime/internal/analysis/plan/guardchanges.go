package plan

import (
	"cmp"
	"slices"
	"sync"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/inventory"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/strength"
)

// The values of GuardChange.Change.
const LostGuard, WeakenedGuard, ChangedGuard, NewGuard = "lost", "weakened", "changed", "new"

// GuardChange is a guard that differs on one rule and listener of a route.
type GuardChange struct {
	Route         snapshot.Ref
	Change, Guard string
	// BecomesPublic is set if the guard kept strangers out, and the route now admits them.
	BecomesPublic bool
	// WasAllowList is set if the guard asked for no credentials, so that `chancery routes` already called the route public.
	WasAllowList bool
	// Causes are the objects whose edit can have removed or weakened the guard, the most specific first.
	Causes []snapshot.Ref
	// Source is the object from which a lost or weakened guard came. It is set only if the route was closed or denied in between.
	Source snapshot.Ref
}

// Widens reports whether the guard is lost or weakened.
func (g GuardChange) Widens() bool { return g.Change == LostGuard || g.Change == WeakenedGuard }

// compareGuards compares each served placement with its last served version. A team often deletes a login's Secret first, and its
// RoutePolicy next. Only the second edit opens the route.
func (f *Follower) compareGuards(c *comparer) (changes []GuardChange) {
	isCompared := map[[2]*servedRoute]bool{} // Many hosts can share a route.
	openings := c.openings()
	for _, p := range c.placements {
		if p.rejectsAll() {
			continue
		}
		before := cmp.Or(p.partner, openings[p])
		var sources map[snapshot.Ref]snapshot.Ref
		if before == nil || before.rejectsAll() {
			before, sources = f.unserved.lastVersionOf(cmp.Or(before, p))
		}
		if before == nil {
			continue
		}
		pair := [2]*servedRoute{before.servedRoute, p.servedRoute}
		isUnchanged := p.route == before.route && p.chain == before.chain
		// Two copies with other paths need not be versions of each other. The rules that own their guards are compared anyway.
		isOtherCopy := p.route != nil && p.route.Role == ir.RoleCopy && p.match != before.match
		if isUnchanged || isOtherCopy || isCompared[pair] {
			continue
		}
		isCompared[pair] = true
		for _, change := range guardChanges(before, p) {
			change.Route = c.now.written(p.object)
			if change.Widens() {
				change.Source = sources[first(change.Causes)]
				change.Causes = append(slices.Clip(change.Causes), change.Route)
			}
			changes = append(changes, change)
		}
	}
	return changes
}

// openings returns an old placement for each added public one whose match was public nowhere. An example is a route that keeps its
// guarded Gateway, and also joins one without a login.
func (c *comparer) openings() map[*placement]*placement {
	byMatch := func(p *placement) pairKey { return pairKey{object: p.object, match: p.match} }
	added := map[pairKey][]*placement{}
	for _, p := range c.placements {
		if p.partner == nil && p.isPublic() {
			added[byMatch(p)] = append(added[byMatch(p)], p)
		}
	}
	guarded := map[pairKey]*placement{}
	for _, old := range c.oldPlacements {
		key := byMatch(old)
		switch {
		case added[key] == nil:
		case old.isPublic():
			delete(added, key)
		case guarded[key] == nil:
			guarded[key] = old
		}
	}
	openings := map[*placement]*placement{}
	for key, placements := range added {
		for _, p := range placements {
			openings[p] = guarded[key]
		}
	}
	return openings
}

// guardChanges ignores a guard that only moves to another object.
func guardChanges(before, p *placement) (changes []GuardChange) {
	old, now := inventory.Guards(before.chain, before.route), inventory.Guards(p.chain, p.route)
	widenings := sync.OnceValue(func() []strength.Weakening { return strength.CertainWidenings(before.guards(), p.guards(), p.paths()) })
	added := slices.DeleteFunc(slices.Clone(now), func(g inventory.Guard) bool { return slices.ContainsFunc(old, g.Equal) })
	for _, g := range old {
		if slices.ContainsFunc(now, g.Equal) {
			continue
		}
		change := GuardChange{Change: LostGuard, Guard: g.Name, Causes: g.Origins}
		if i := slices.IndexFunc(added, g.IsContinuedBy); i >= 0 {
			change = GuardChange{Change: ChangedGuard, Guard: added[i].Name}
			if slices.ContainsFunc(widenings(), g.IsWeakenedBy) {
				change = GuardChange{Change: WeakenedGuard, Guard: g.Name, Causes: slices.Concat(added[i].Origins, g.Origins)}
			}
			added = slices.Delete(added, i, i+1)
		}
		change.BecomesPublic = change.Widens() && g.Strength >= ir.AllowList && p.isPublic()
		change.WasAllowList = g.Strength == ir.AllowList
		changes = append(changes, change)
	}
	for _, g := range added {
		changes = append(changes, GuardChange{Change: NewGuard, Guard: g.Name})
	}
	return changes
}

// changesChainGuards reports whether a route can have other guards although it is the same node, as without its AuthService.
func (c *comparer) changesChainGuards() bool {
	// With a descriptor, the route also has the guard of a RateLimitService.
	limit := &ir.RateLimitRoute{Descriptors: make([]ir.RateLimitDescriptor, 1)}
	route := &ir.Route{Filters: map[string]any{ir.FilterRateLimit: limit}}
	for old, now := range ir.Changes(c.old.program.Listeners, c.now.program.Listeners) {
		if old == nil || now == nil {
			continue
		}
		oldChains := chainsByName(old)
		for _, chain := range now.Chains {
			before := oldChains[chain.Name]
			if before == nil || before == chain || chain.HTTP == nil {
				continue
			}
			if !slices.EqualFunc(inventory.Guards(before, route), inventory.Guards(chain, route), inventory.Guard.Equal) {
				return true
			}
		}
	}
	return false
}

func chainsByName(l *ir.Listener) map[string]*ir.FilterChain {
	chains := make(map[string]*ir.FilterChain, len(l.Chains))
	for _, chain := range l.Chains {
		chains[chain.Name] = chain
	}
	return chains
}
