package confine

import (
	"fmt"
	"iter"
	"maps"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
)

type refSet map[snapshot.Ref]bool

// limit returns the maximum number of objects of this kind for the object's tenant.
func (s *Stage) limit(r snapshot.Ref) (limit int, ok bool) {
	k := r.GroupKind()
	if t := s.grants.Owner(r.Namespace).Tenant; t != nil && k != snapshot.KindEndpoints && k != snapshot.KindEndpointSlice {
		limit, ok = t.Limits[r.Kind]
	}
	return limit, ok
}

// findExcess returns the objects of one kind that exceed their tenants' limits.
func (s *Stage) findExcess(all iter.Seq[*snapshot.Object]) refSet {
	counted := map[*tenancy.Tenant][]*snapshot.Object{}
	for o := range all {
		if _, limited := s.limit(o.Ref); limited {
			t := s.grants.Owner(o.Namespace).Tenant
			counted[t] = append(counted[t], o)
		}
	}
	excess := refSet{}
	for t, objects := range counted {
		limit := max(t.Limits[objects[0].Kind], 0)
		if len(objects) <= limit {
			continue
		}
		for _, o := range s.byPrecedence(objects)[limit:] {
			excess[o.Ref] = true
		}
	}
	return excess
}

// byPrecedence sorts the objects that compete for a limit. The replicas in a cluster must agree, so only creation times count
// there. Files have no reliable times, so the objects that are served already come first.
func (s *Stage) byPrecedence(objects []*snapshot.Object) []*snapshot.Object {
	slices.SortFunc(objects, snapshot.OldestFirst)
	if s.WasServed == nil || slices.ContainsFunc(objects, fromCluster) {
		return objects
	}
	var served, added []*snapshot.Object
	for _, o := range objects {
		if s.WasServed(o.Ref) {
			served = append(served, o)
		} else {
			added = append(added, o)
		}
	}
	return append(served, added...)
}

func fromCluster(o *snapshot.Object) bool {
	root := o.Root()
	return root.UID != "" && root.Source.Position.File == ""
}

// OverLimit returns the objects of the last call of Objects that a limit keeps from being served, in no particular order.
func (s *Stage) OverLimit() (refs []snapshot.Ref) {
	if !s.grants.Enforced() {
		return nil
	}
	for _, excess := range s.excess {
		refs = slices.AppendSeq(refs, maps.Keys(excess))
	}
	return refs
}

// overLimit checks the limit for Hosts. Such a Host is closed and not removed, or a wider host would serve its routes.
func (c *confinement) overLimit() *violation {
	host := c.object.Ref
	if _, limited := c.limit(host); !limited || host.GroupKind() != v3alpha1.KindHost {
		return nil
	}
	if !snapshot.Shared(c.view, c.grants, "confine/hosts", c.excessHosts, func(excess refSet) bool { return excess[host] }) {
		return nil
	}
	return limitViolation(c.owner.Tenant, host.Kind)
}

func (s *Stage) excessHosts(v *snapshot.View) refSet { return s.findExcess(v.List(v3alpha1.KindHost)) }

func limitViolation(t *tenancy.Tenant, kind string) *violation {
	return &violation{codeLimit, "metadata", fmt.Sprintf("tenant %s has reached its limit of %d for kind %s", t.Name, t.Limits[kind], kind),
		fmt.Sprintf("delete an unused %s, or raise spec.limits.%[1]s of the Tenant", kind)}
}
