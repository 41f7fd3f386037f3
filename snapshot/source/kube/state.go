package kube

import (
	"cmp"
	"maps"
	"slices"
	"sync"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
)

// clusterState holds the objects of all queries, and decides between several definitions of the same object.
type clusterState struct {
	// mu guards all fields, and the mutable fields of the queries and their objects. The callers of replace, add, release and the
	// methods that these call must hold it.
	mu sync.Mutex
	// candidates has every definition of an object. The first one takes precedence.
	candidates map[snapshot.Ref][]*snapshot.Object
	// duplicates are the objects with more than one candidate.
	duplicates map[snapshot.Ref]bool
	// diagnosed are the objects that have diagnostics.
	diagnosed map[*decodedObject]struct{}
	// dirty are the objects whose candidates changed since the last snapshot. It may contain repetitions.
	dirty []snapshot.Ref
	// queries has the running queries, and the stopped ones whose objects are retained.
	queries map[*query]struct{}
	// bound has the query for the Secrets of each bound namespace.
	bound map[string]*query
	// kindDiagnostics report the kinds that the API server does not serve, or that RBAC hides from List.
	kindDiagnostics []snapshot.Diagnostic
	// lacksEmissary is set if the API server serves none of Emissary's kinds. annotated counts the objects that embed others.
	lacksEmissary bool
	annotated     int
	last          *snapshot.Snapshot
	// terminating has the namespaces that are being deleted, and ownNamespace is Options.OwnNamespace.
	terminating  map[string]bool
	ownNamespace string
	resumption   resumption
	mentions
}

func newClusterState() *clusterState {
	return &clusterState{
		candidates: map[snapshot.Ref][]*snapshot.Object{}, duplicates: map[snapshot.Ref]bool{}, diagnosed: map[*decodedObject]struct{}{},
		queries: map[*query]struct{}{}, last: snapshot.Empty(), mentions: newMentions(), terminating: map[string]bool{},
		bound: map[string]*query{},
	}
}

// comparePrecedence orders candidates: standalone objects first, then those from annotations, by the annotated object.
func comparePrecedence(a, b *snapshot.Object) int {
	switch {
	case a.Parent == nil && b.Parent == nil:
		return 0
	case a.Parent == nil:
		return -1
	case b.Parent == nil:
		return 1
	}
	if order := a.CompareAuthority(b); order != 0 {
		return order
	}
	return a.Parent.Ref.Compare(b.Parent.Ref)
}

// replace replaces before with after; either may be nil. An object that can no longer be decoded keeps its last known good
// version.
func (cs *clusterState) replace(before, after *decodedObject) {
	if before != nil && before.content != nil || after != nil && after.content != nil {
		cs.replaceSecret(before, after)
		return
	}
	if either := cmp.Or(after, before); either != nil && either.binding != nil {
		cs.replaceBinding(before, after)
		return
	}
	if after != nil {
		cs.countMentions(after.secretReferrers(), 1)
	}
	if before != nil {
		gone := before.secretReferrers()
		defer func() { cs.countMentions(gone, -1) }() // last, so that a Secret that both mention is not evicted
	}
	if before != nil {
		delete(cs.diagnosed, before)
		if after != nil && after.unreadable && len(before.objects) > 0 {
			after.objects = before.objects
			cs.countMentions(after.objects, 1)
			own := before.objects[0]
			after.diagnostics = append(after.diagnostics, own.About(snapshot.Info, codeKept, "", "the new version cannot be read, so the previous version stays active", ""))
		} else {
			for _, o := range before.objects {
				cs.release(o)
			}
			if after != nil {
				cs.add(after)
			}
		}
	} else if after != nil {
		cs.add(after)
	}
	if after != nil && len(after.diagnostics) > 0 {
		cs.diagnosed[after] = struct{}{}
	}
}

// secretReferrers returns the objects that can name Secrets. That includes unreadable ones, whose previous version may come from
// the state directory or from another replica.
func (u *decodedObject) secretReferrers() []*snapshot.Object {
	objects := slices.Clip(u.objects)
	for i, d := range u.diagnostics {
		if d.Document != "" && (i == 0 || d.Document != u.diagnostics[i-1].Document) {
			objects = append(objects, &snapshot.Object{Ref: d.Object, Raw: []byte(d.Document)})
		}
	}
	return objects
}

func (cs *clusterState) add(u *decodedObject) {
	for _, o := range u.objects {
		cs.candidates[o.Ref] = append(cs.candidates[o.Ref], o)
		cs.reindex(o.Ref)
		if o.Annotations[manifest.Annotation] != "" {
			cs.annotated++
		}
		if o.Parent == nil && o.GroupKind() == snapshot.KindNamespace {
			cs.trackNamespace(o.Name, u.deleting)
		}
	}
}

func (cs *clusterState) release(o *snapshot.Object) {
	if o.Annotations[manifest.Annotation] != "" {
		cs.annotated--
	}
	cs.candidates[o.Ref] = slices.DeleteFunc(cs.candidates[o.Ref], func(c *snapshot.Object) bool { return c == o })
	cs.reindex(o.Ref)
}

func (cs *clusterState) reindex(r snapshot.Ref) {
	cs.dirty = append(cs.dirty, r)
	delete(cs.duplicates, r)
	switch candidates := cs.candidates[r]; {
	case len(candidates) == 0:
		delete(cs.candidates, r)
	case len(candidates) > 1:
		slices.SortStableFunc(candidates, comparePrecedence)
		cs.duplicates[r] = true
	}
}

// endpointsOnly reports whether nothing but endpoints has changed since the last snapshot.
func (cs *clusterState) endpointsOnly() bool {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	return len(cs.dirty) > 0 && !slices.ContainsFunc(cs.dirty, func(r snapshot.Ref) bool { return !isEndpointKind(r.GroupKind()) })
}

// snapshot derives the snapshot of the current state. changed is false if it equals the previous one.
func (cs *clusterState) snapshot() (s *snapshot.Snapshot, changed bool) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	return cs.advance()
}

// advance is snapshot for a caller that holds the lock.
func (cs *clusterState) advance() (s *snapshot.Snapshot, changed bool) {
	put := make([]*snapshot.Object, 0, len(cs.dirty))
	var remove, postponed []snapshot.Ref
	cs.pruneTerminating()
	mayLackGuards := cs.mayLackGuards()
	waiting := map[snapshot.Ref]*snapshot.Object{}
	for _, r := range cs.dirty {
		previous, current := cs.last.Get(r.GroupKind(), r.Namespace, r.Name), cs.activeCandidate(r)
		switch {
		case current != nil && previous != nil && previous.SameVersion(current):
		case current != nil && mayLackGuards && cs.mayAddRequests(previous, current):
			waiting[r] = current
		case current != nil:
			put = append(put, current)
		case previous == nil:
		case cs.leavesLate(previous):
			postponed = append(postponed, r)
		default:
			remove = append(remove, r)
		}
	}
	cs.dirty = slices.AppendSeq(postponed, maps.Keys(waiting))
	next, changed := cs.last.Advance(put, remove, cs.diagnostics(waiting))
	cs.last = next
	return next, changed
}

// diagnostics returns the diagnostics of all objects and kinds, sorted.
func (cs *clusterState) diagnostics(waiting map[snapshot.Ref]*snapshot.Object) []snapshot.Diagnostic {
	out := slices.Clone(cs.kindDiagnostics)
	for _, o := range waiting {
		out = append(out, waitingWarning(o))
	}
	if cs.lacksEmissary && cs.annotated > 0 {
		const message = "the cluster has no CRDs of Emissary, so an ignored guard in an annotation closes no routes of other teams"
		out = append(out, snapshot.Diagnostic{Severity: snapshot.Info, Code: tenancy.CodeNoEmissaryCRDs, Message: message})
	}
	for u := range cs.diagnosed {
		out = append(out, u.diagnostics...)
	}
	seen := map[snapshot.Diagnostic]bool{}
	for q := range cs.queries {
		if q.kind == roleBindings || q.kind == boundSecrets {
			continue // Their errors concern only the objects that need a Secret of a bound namespace, which report that.
		}
		if d := q.problem; d != nil && !seen[*d] {
			seen[*d] = true // the queries of one kind report the same problem
			out = append(out, *d)
		}
	}
	for _, r := range slices.SortedFunc(maps.Keys(cs.duplicates), snapshot.Ref.Compare) {
		candidates := cs.candidates[r]
		if !api.Known(r.GroupKind()) {
			continue
		}
		for _, c := range candidates[1:] {
			if c.Parent == nil {
				continue // the object is briefly in two watches while it moves between their field selectors
			}
			out = append(out, c.About(snapshot.Error, codeDuplicate, "", "the annotation of "+c.Parent.Ref.String()+" also defines this object; "+describeOrigin(candidates[0])+" takes precedence", "remove or rename one of the two"))
		}
	}
	return snapshot.SortDiagnostics(cs.reportTerminating(out))
}

func describeOrigin(o *snapshot.Object) string {
	if o.Parent == nil {
		return "the standalone object"
	}
	return "the annotation of " + o.Parent.Ref.String()
}
