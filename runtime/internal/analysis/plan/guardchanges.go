package plan

import (
	"cmp"
	"maps"
	"slices"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/inventory"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// The values of GuardChange.Change.
const LostGuard, ChangedGuard, NewGuard = "lost", "changed", "new"

// GuardChange is a guard that differs on one rule and listener of a route.
type GuardChange struct {
	Route         snapshot.Ref
	Change, Guard string
	// BecomesPublic is set for a lost guard if the route was not public before, and is now.
	BecomesPublic bool
	// Causes are the objects whose edit can have removed a lost guard, the most specific first.
	Causes []snapshot.Ref
}

// compareGuards compares the partners that c has paired.
func (f *Follower) compareGuards(c *comparer) (changes []GuardChange) {
	keyOf := func(p *placement) pairKey {
		return pairKey{object: p.object, table: p.table, host: p.host, match: p.match}
	}
	closed := map[pairKey][]inventory.Guard{}
	isCompared := map[[2]*servedRoute]bool{} // Many hosts can share a route.
	openings := c.openings()
	for _, p := range c.placements {
		before := cmp.Or(p.partner, openings[p])
		if before == nil {
			continue
		}
		pair := [2]*servedRoute{before.servedRoute, p.servedRoute}
		isUnchanged := p.route == before.route && p.chain == before.chain
		isKnown := isUnchanged || isCompared[pair]
		if isKnown && !p.rejectsAll() {
			continue
		}
		isCompared[pair] = true
		old := f.beforeClosing[keyOf(before)]
		if !before.rejectsAll() {
			old = inventory.Guards(before.chain, before.route)
		}
		if p.rejectsAll() {
			closed[keyOf(p)] = old
			continue
		}
		for _, change := range guardChanges(old, inventory.Guards(p.chain, p.route)) {
			change.Route = c.now.written(p.object)
			if change.Change == LostGuard {
				change.BecomesPublic = change.BecomesPublic && p.isPublic()
				change.Causes = append(slices.Clip(change.Causes), change.Route)
			}
			changes = append(changes, change)
		}
	}
	for _, p := range c.oldPlacements {
		delete(f.beforeClosing, keyOf(p))
	}
	maps.Copy(f.beforeClosing, closed)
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
func guardChanges(old, now []inventory.Guard) (changes []GuardChange) {
	added := slices.DeleteFunc(slices.Clone(now), func(g inventory.Guard) bool { return slices.ContainsFunc(old, g.Equal) })
	for _, g := range old {
		switch i := slices.IndexFunc(added, g.IsContinuedBy); {
		case slices.ContainsFunc(now, g.Equal):
		case i >= 0:
			changes = append(changes, GuardChange{Change: ChangedGuard, Guard: added[i].Name})
			added = slices.Delete(added, i, i+1)
		default:
			changes = append(changes, GuardChange{Change: LostGuard, Guard: g.Name, BecomesPublic: g.IsPrivate, Causes: g.Origins})
		}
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
