package scope

import (
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/hostnames"
	"github.com/chancery-gateway/chancery/runtime/internal/evaluate/object"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// Scope is the part of a snapshot for one edit. It is valid until the next Update of its Index.
type Scope struct {
	index   *Index
	rules   *Rules
	edited  *snapshot.Object
	members sets.Set[snapshot.Ref]
	// followed are the ties whose objects are all members. backends are those of the members so far.
	followed sets.Set[tie]
	backends []tie
}

// Select returns the scope of an edit, or nil if its review needs the whole snapshot. compiled is the result of the edit in
// an earlier scope, or an empty program.
func (x *Index) Select(edited *snapshot.Object, isDeletion bool, rules *Rules, compiled *ir.Program) *Scope {
	// Another gateway's policy names and selects routes in its own way.
	if x.live == nil || rules.tiesAll || slices.ContainsFunc(x.live.Kinds(), api.IsForeignPolicy) {
		return nil
	}
	own := reachOf(edited)
	if own.isShared || x.shared.Has(edited.Ref) {
		return nil
	}
	if rules.readsHosts && x.changesHostsOfWildcard(edited, isDeletion) {
		return nil
	}
	s := &Scope{index: x, rules: rules, edited: edited, members: sets.New[snapshot.Ref](), followed: sets.New[tie]()}
	s.add(edited.Ref)
	s.followAll(own.ties)
	// A RoutePolicy can also name a route for all hosts.
	if !edited.IsRoute() && x.shared.HasAny(s.members.UnsortedList()...) {
		return nil
	}
	s.addWildcardsOf(slices.Concat(own.hosts, x.reaches[edited.Ref].hosts))
	// The edit can change takes_from of a wildcard route, which also lists routes outside the scope.
	if rules.readsTakesFrom && x.shared.HasAny(s.members.UnsortedList()...) {
		return nil
	}
	s.addBackendUsers(compiled)
	if !s.addLostTargets() {
		return nil
	}
	for ref := range x.shared {
		s.add(ref)
	}
	for _, group := range x.groups {
		for _, o := range group[:min(2, len(group))] { // The edit can delete one of them.
			s.add(o.Ref)
		}
	}
	if len(s.members) > maxObjects {
		return nil
	}
	return s
}

// changesHostsOfWildcard reports whether the edit can change input.route.hosts of a wildcard route, which also lists the hosts
// outside a scope.
func (x *Index) changesHostsOfWildcard(edited *snapshot.Object, isDeletion bool) bool {
	before, after := sets.New(x.reaches[edited.Ref].hosts...), sets.New[string]()
	if !isDeletion {
		after.Insert(reachOf(edited).hosts...)
	}
	changed := before.SymmetricDifference(after).UnsortedList()
	for ref := range x.shared {
		if ref.IsRoute() && len(changed) > 0 && hostnames.Overlap(x.reaches[ref].hosts, changed) {
			return true
		}
	}
	return false
}

// addWildcardsOf adds the routes to which the requests of the hosts can fall through.
func (s *Scope) addWildcardsOf(hosts []string) {
	for ref := range s.index.shared {
		if ref.IsRoute() && hostnames.Overlap(s.index.reaches[ref].hosts, hosts) {
			s.add(ref)
		}
	}
}

// addBackendUsers adds the other routes of the members' backends, because the warnings about access name their guards. The
// further backends of those routes do not matter.
func (s *Scope) addBackendUsers(compiled *ir.Program) {
	// An ExternalName Service or a Wasm module can lead to a backend that the route does not name.
	destinations := sets.New[tie]()
	for _, c := range compiled.Clusters {
		if s.members.HasAny(c.Origins...) {
			destinations.Insert(destinationsOf(c)...)
		}
	}
	for _, backend := range s.backends {
		s.follow(backend)
	}
	for _, c := range s.index.history.Clusters {
		if len(destinations) == 0 || !destinations.HasAny(destinationsOf(c)...) {
			continue
		}
		for _, user := range c.Origins {
			if mayBeLocal(user) {
				s.add(user)
			}
		}
	}
}

// addLostTargets adds those that close the hosts of the scope. It reports false if the edit can reopen other hosts too.
func (s *Scope) addLostTargets() bool {
	var relevant []snapshot.Ref
	for ref, hosts := range s.index.history.Lost {
		hasPattern := slices.ContainsFunc(hosts, isPattern)
		if hasPattern && s.members.Has(ref) {
			return false
		}
		if hasPattern || slices.ContainsFunc(hosts, func(host string) bool { return s.followed.Has(hostTie(host)) }) {
			relevant = append(relevant, ref)
		}
	}
	for _, ref := range relevant {
		s.add(ref)
	}
	return true
}

func (s *Scope) add(ref snapshot.Ref) {
	if s.members.Has(ref) || len(s.members) > maxObjects {
		return
	}
	s.members.Insert(ref)
	s.followAll(s.index.reaches[ref].ties)
	for _, host := range s.index.history.Lost[ref] {
		s.follow(hostTie(host))
	}
	tenant := s.rules.tenantOf(ref.Namespace)
	switch {
	case tenant == nil:
	case s.rules.tenantsWithPolicies.Has(tenant.Name): // All their decisions draw on one budget.
		for _, kind := range localKinds {
			s.addRivals(tenant, kind, 0)
		}
	case tenant.Limits[ref.Kind] > 0:
		s.addRivals(tenant, ref.GroupKind(), tenant.Limits[ref.Kind])
	}
}

func (s *Scope) followAll(ties []tie) {
	for _, t := range ties {
		if isBackend(t) {
			s.backends = append(s.backends, t)
		} else {
			s.follow(t)
		}
	}
}

func (s *Scope) follow(t tie) {
	if s.followed.Has(t) {
		return
	}
	s.followed.Insert(t)
	for ref := range s.index.byTie[t] {
		s.add(ref)
	}
}

// addRivals adds a tenant's objects of a kind, unless the limit allows a further one.
func (s *Scope) addRivals(tenant *tenancy.Tenant, kind snapshot.GroupKind, limit int) {
	budget := tie{Kind: kind.Kind, Name: tenant.Name}
	if s.followed.Has(budget) {
		return
	}
	s.followed.Insert(budget)
	var rivals []*snapshot.Object
	for _, namespace := range tenant.Namespaces {
		rivals = slices.AppendSeq(rivals, snapshot.NewView(s.index.live).ListIn(kind, namespace))
	}
	if len(rivals) < limit {
		return
	}
	for _, o := range rivals {
		s.add(o.Ref)
	}
}

// Snapshot returns the live objects in the scope.
func (s *Scope) Snapshot() *snapshot.Snapshot {
	var put []*snapshot.Object
	for ref := range s.members {
		if o := object.Get(s.index.live, ref); o != nil {
			put = append(put, o)
		}
	}
	return s.index.others.Derive(put, nil, s.index.live.Findings())
}

// Includes reports whether s has all objects of another result of Select.
func (s *Scope) Includes(other *Scope) bool {
	return other != nil && s.members.IsSuperset(other.members)
}

// Suffices reports whether the result of the edit in this scope holds for the whole snapshot. rules are those of the result, and
// added are its new diagnostics about other objects.
func (s *Scope) Suffices(r *translators.Result, rules *Rules, added []snapshot.Diagnostic) bool {
	if slices.ContainsFunc(added, s.dependsOnOutside) || s.mayExceedHeap(r, rules) {
		return false
	}
	if !rules.mutates {
		return true
	}
	// The index lacks the mutated versions of the edit and of the denied objects.
	compiler := r.Intermediate.Compiler
	own := reachOf(compiler.Mutate(s.edited))
	if own.isShared || slices.ContainsFunc(own.ties, s.leadsOutside) {
		return false
	}
	for ref := range s.index.unadmitted.Difference(s.members) {
		other := reachOf(compiler.Mutate(object.Get(s.index.live, ref)))
		if other.isShared || s.followed.HasAny(other.ties...) {
			return false
		}
	}
	return true
}

func (s *Scope) leadsOutside(t tie) bool { return !s.members.IsSuperset(s.index.byTie[t]) }

// dependsOnOutside reports whether routes outside the scope can change a diagnostic, such as those that a RoutePolicy selects.
func (s *Scope) dependsOnOutside(d snapshot.Diagnostic) bool {
	isLostWildcard := slices.ContainsFunc(s.index.history.Lost[d.Object], isPattern)
	return !mayBeLocal(d.Object) || s.index.shared.Has(d.Object) || isLostWildcard
}
