package policies

import (
	"maps"
	"slices"

	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/policies/internal/effective"
	"github.com/chancery-gateway/chancery/snapshot"
)

func readsTakesFrom(p *engine.Policy) bool { return p.Inputs.Routes && p.Mentions("takes_from") }

// routeOwners implements effective.Owners.
type routeOwners struct {
	*Admitter
	admitted *snapshot.Snapshot
}

func (r routeOwners) Confined(namespace string) bool {
	grants := r.Grants()
	return grants.Enforced() && grants.Owner(namespace).Tenant != nil
}

func (r routeOwners) Object(ref snapshot.Ref) *snapshot.Object {
	return r.admitted.Get(ref.GroupKind(), ref.Namespace, ref.Name)
}

// prepareTakesFrom marks the inputs whose takes_from depends on a change of the policies, the Tenants or another route's object.
func (a *Admitter) prepareTakesFrom(admitted *snapshot.Snapshot) {
	g := a.guardrails
	previous, hasPrevious := g.tracker.Owners.(routeOwners)
	g.tracker.Owners = routeOwners{a, admitted}
	isRead := slices.ContainsFunc(a.state.platform, readsTakesFrom)
	if g.tracker.TrackSuccessors(isRead) {
		for ref := range g.decisions {
			g.changed[ref] = true
		}
	}
	if !isRead || !hasPrevious {
		return
	}
	if g.state != a.state {
		maps.Copy(g.changed, g.sources[effective.OnTenants])
	}
	for _, c := range admitted.Changes(previous.admitted) {
		maps.Copy(g.changed, g.sources[effective.OnObject(c.Ref())])
	}
}
