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
		objects = tenancy.Counted(s.byPrecedence(objects))
		for _, o := range objects[min(limit, len(objects)):] {
			excess[o.Ref] = true
		}
	}
	return excess
}

// updateExcessRoots updates excessRoots for the stale kinds, and reports whether it changed. It leaves out the generated objects, so
// that the result does not depend on the order of the kinds.
func (s *Stage) updateExcessRoots(given *snapshot.Snapshot, stale map[snapshot.GroupKind]bool, shared sharedSockets) (changed bool) {
	for k := range stale {
		var roots []*snapshot.Object
		for o := range s.in.List(k) {
			if _, limited := s.limit(o.Ref); limited && o.Parent == nil && s.checkObject(given, o, shared) == nil {
				roots = append(roots, o)
			}
		}
		excess := s.findExcess(slices.Values(roots))
		changed = changed || !maps.Equal(excess, s.excessRoots[k])
		s.excessRoots[k] = excess
	}
	return changed
}

// rejectExcess returns those objects of one kind that exceed a limit, or whose source object does. It adds their errors to rejected.
func (s *Stage) rejectExcess(objects []*snapshot.Object, rejected map[snapshot.Ref]snapshot.Diagnostic) refSet {
	hasExcessRoot := func(o *snapshot.Object) bool {
		root := o.Root()
		return root != o && s.excessRoots[root.GroupKind()][root.Ref]
	}
	reject := func(o, overLimit *snapshot.Object) {
		v := limitViolation(s.grants.Owner(overLimit.Namespace).Tenant, overLimit.Kind)
		rejected[o.Ref] = s.inMode(v.about(o))
	}
	// The output of a rejected App must not use up the limit for HTTPRoutes.
	counted := slices.DeleteFunc(slices.Clone(objects), hasExcessRoot)
	excess := s.findExcess(slices.Values(counted))
	for _, o := range objects {
		switch {
		case hasExcessRoot(o):
			excess[o.Ref] = true
			reject(o, o.Root())
		case excess[o.Ref] && o.GroupKind() != v3alpha1.KindHost: // see overLimit
			reject(o, o)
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
