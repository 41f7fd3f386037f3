package confine

import (
	"maps"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// This file finds the results that stay valid when a namespace joins or leaves a tenant.

// kindOwner represents the owner of a namespace among the reads of a view. No object has this kind.
var kindOwner = snapshot.GroupKind{Group: "chancery.dev/tenancy", Kind: "Owner"}

// OwnerRef returns the read that a view records if its result depends on the owner of the namespace.
func OwnerRef(namespace string) snapshot.Ref {
	return snapshot.Ref{Group: kindOwner.Group, Kind: kindOwner.Kind, Name: namespace}
}

// readOwner returns the owner of a namespace, and records the read. Code that has a view must use it for every namespace other than
// that of its own object.
func readOwner(grants *tenancy.Grants, v *snapshot.View, namespace string) tenancy.Owner {
	if refs, _ := v.Reads(); !slices.Contains(refs, OwnerRef(namespace)) {
		v.Get(kindOwner, "", namespace)
	}
	return grants.Owner(namespace)
}

// Inherit gives a new stage the cached results that the move does not affect. None of them refers to a Tenant, whose pointer differs
// between the stages. The previous stage loses its caches.
func (s *Stage) Inherit(previous *Stage, move *tenancy.Move) {
	s.in, s.out, s.rejected, s.rescan = previous.in, previous.out, previous.rejected, true

	s.foreign = previous.foreign
	maps.DeleteFunc(s.foreign, func(ref snapshot.Ref, _ foreignFragments) bool { return move.Affected[ref.Namespace] })

	isMoved := func(read snapshot.Ref) bool { return read.GroupKind() == kindOwner && move.Moved[read.Name] }
	s.pins = pins{byCluster: previous.pins.byCluster, listed: previous.pins.listed}
	maps.DeleteFunc(s.pins.byCluster, func(_ *ir.Cluster, p pin) bool { return slices.ContainsFunc(p.reads, isMoved) })

	s.audit = previous.audit
	for service := range s.audit.addresses {
		if move.Affected[service.Namespace] {
			s.audit.remove(service) // Clusters adds it again if it is still a tenant's.
		}
	}
}

// rescanAll marks every kind as stale. It returns the objects whose listeners withForbiddenHosts must check again.
func (s *Stage) rescanAll(stale map[snapshot.GroupKind]bool) (withSockets []snapshot.Ref) {
	for k := range s.in.AllKinds() {
		stale[k] = true
	}
	for _, k := range socketKinds {
		stale[k] = true
		for o := range s.in.List(k) {
			withSockets = append(withSockets, o.Ref)
		}
	}
	return withSockets
}
