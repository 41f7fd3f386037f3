package serving

import (
	"maps"
	"slices"

	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/runtime/internal/system/listdiff"
	"github.com/chancery-gateway/chancery/runtime/internal/system/problem"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// Changes lists what an update has changed. The Problem of an object is as before unless All is set, the object is in Routes or
// Objects, one of its Reads is in Objects, or its translator's status has changed.
type Changes struct {
	// All is set by the first update, and by rare changes such as a closed host or other tenants.
	All bool
	// Routes are the objects whose routes were evaluated again.
	Routes map[snapshot.Ref]bool
	// Objects have another admitted version or other diagnostics.
	Objects map[snapshot.Ref]bool
}

// Update replaces the result. diagnostics are those of all stages, including Envoy's NACKs, sorted. They must not change afterwards.
func (t *Tracker) Update(r *translators.Result, diagnostics []snapshot.Diagnostic) Changes {
	t.reads = t.reads[:0] // An update reads objects too, and some callers never ask for a Problem.
	before, closedClusters, listeners := t.result, t.closedClusters, t.listeners
	changes := Changes{Routes: map[snapshot.Ref]bool{}, Objects: t.updateDiagnostics(diagnostics)}
	if r == before && len(changes.Objects) == 0 { // Envoy's ACK changes neither
		return changes
	}
	if r != before {
		t.result, t.program = r, r.Effective()
		t.closedClusters = t.closedResources(ir.TypeCluster)
	}
	t.listeners = t.indexListeners()
	if before == nil {
		t.tables.update(t.program, &t.listeners, nil)
		return Changes{All: true}
	}
	t.tables.update(t.program, &t.listeners, changes.Routes)
	t.listeners.addChangedStreams(&listeners, changes.Routes)
	for _, c := range r.Admitted.Changes(before.Admitted) {
		changes.Objects[c.Ref()] = true
	}
	sameGrants := r.Intermediate.Grants == before.Intermediate.Grants
	changes.All = !sameGrants || !maps.Equal(closedClusters, t.closedClusters) || !t.listeners.closesTheSame(&listeners)
	return changes
}

// Diagnostics returns those of an object, sorted.
func (t *Tracker) Diagnostics(ref snapshot.Ref) []snapshot.Diagnostic { return t.byObject[ref] }

// Reads returns the objects whose admitted version or diagnostics the last call of Problem has read. The next call reuses the slice.
func (t *Tracker) Reads() []snapshot.Ref { return t.reads }

func (t *Tracker) get(ref snapshot.Ref) *snapshot.Object {
	t.reads = append(t.reads, ref)
	return t.result.Admitted.Get(ref.GroupKind(), ref.Namespace, ref.Name)
}

// explanations returns the diagnostics of an object that can explain a failure, the most relevant first.
func (t *Tracker) explanations(ref snapshot.Ref) []*snapshot.Diagnostic {
	t.reads = append(t.reads, ref)
	var found []*snapshot.Diagnostic
	all := t.byObject[ref]
	for i := range all {
		if explainsFailure(&all[i]) {
			found = append(found, &all[i])
		}
	}
	slices.SortStableFunc(found, func(a, b *snapshot.Diagnostic) int { return relevance(b) - relevance(a) })
	return found
}

// denialsByHost returns the warnings that explain the failure if a policy has closed a wildcard route on other routes' host names.
func (t *Tracker) denialsByHost(ref snapshot.Ref, f failure) (found []*snapshot.Diagnostic) {
	if !f.denied {
		return nil
	}
	ref = t.sourceOf(ref)
	t.reads = append(t.reads, ref)
	for _, d := range t.byObject[ref] {
		if d.Code == engine.CodeDenied && d.Severity == snapshot.Warning && !d.KeepServing {
			found = append(found, &d)
		}
	}
	return found
}

// mergeNote returns the diagnostic with which a merge policy gave an object's requests to another object, or nil.
func (t *Tracker) mergeNote(ref snapshot.Ref) *snapshot.Diagnostic {
	all := t.byObject[ref]
	if i := slices.IndexFunc(all, func(d snapshot.Diagnostic) bool { return problem.IsMerged(d.Code) }); i >= 0 {
		return &all[i]
	}
	return nil
}

// updateDiagnostics indexes the diagnostics by object, and returns the objects whose diagnostics have changed.
func (t *Tracker) updateDiagnostics(diagnostics []snapshot.Diagnostic) map[snapshot.Ref]bool {
	if t.byObject == nil {
		t.byObject = map[snapshot.Ref][]snapshot.Diagnostic{}
	}
	removed, added := listdiff.Of(t.diagnostics, diagnostics, snapshot.Diagnostic.Compare)
	t.diagnostics = diagnostics
	changed := map[snapshot.Ref]bool{}
	for _, d := range removed {
		list := t.byObject[d.Object]
		i := slices.Index(list, d)
		t.byObject[d.Object], changed[d.Object] = slices.Delete(list, i, i+1), true
	}
	for _, d := range added {
		t.byObject[d.Object], changed[d.Object] = append(t.byObject[d.Object], d), true
	}
	for ref := range changed {
		slices.SortStableFunc(t.byObject[ref], snapshot.Diagnostic.Compare)
		if len(t.byObject[ref]) == 0 {
			delete(t.byObject, ref)
		}
	}
	return changed
}

func (x *listeners) closesTheSame(other *listeners) bool {
	return maps.Equal(x.closedHosts, other.closedHosts) && maps.Equal(x.closedParents, other.closedParents) && maps.Equal(x.closedPorts, other.closedPorts)
}

// addChangedStreams adds the objects whose connections are handled differently than before.
func (x *listeners) addChangedStreams(before *listeners, changed map[snapshot.Ref]bool) {
	for _, streams := range []map[snapshot.Ref]usage{before.streams, x.streams} {
		for ref := range streams {
			old, now := before.streams[ref], x.streams[ref]
			if old.served != now.served || !slices.Equal(old.failures, now.failures) || !slices.Equal(old.clusters, now.clusters) {
				changed[ref] = true
			}
		}
	}
}
