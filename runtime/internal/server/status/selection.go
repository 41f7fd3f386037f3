package status

import (
	"maps"
	"slices"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/serving"
	"github.com/chancery-gateway/chancery/runtime/internal/system/listdiff"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// selection is an observation whose Snapshot, Findings and Statuses have only the objects whose outcomes are being derived.
type selection struct {
	Observation
	// whole has all objects. An outcome that reads another object there must record that in inputs.
	whole Observation
}

func selectAll(o Observation) selection { return selection{o, o} }

func selectOnly(o Observation, refs map[snapshot.Ref]bool, diagnosticsOf func(snapshot.Ref) []snapshot.Diagnostic) selection {
	selected := selectAll(o)
	selected.Findings, selected.Statuses = nil, nil
	var objects []*snapshot.Object
	for _, ref := range slices.SortedFunc(maps.Keys(refs), snapshot.Ref.Compare) {
		if object := o.Snapshot.Get(ref.GroupKind(), ref.Namespace, ref.Name); object != nil {
			objects = append(objects, object)
		}
		if s := serving.FindStatus(o.Statuses, ref); s != nil {
			selected.Statuses = append(selected.Statuses, s)
		}
		selected.Findings = append(selected.Findings, diagnosticsOf(ref)...)
	}
	var fromSource []snapshot.Diagnostic
	for _, d := range o.Snapshot.Findings() {
		if refs[d.Object] {
			fromSource = append(fromSource, d)
		}
	}
	selected.Snapshot = snapshot.Empty().Derive(objects, nil, fromSource)
	return selected
}

// inputs records the other objects that each outcome was derived from, including absent ones.
type inputs struct {
	reads   map[snapshot.Ref][]snapshot.Ref
	readers map[snapshot.Ref]map[snapshot.Ref]bool
}

func newInputs() inputs {
	return inputs{reads: map[snapshot.Ref][]snapshot.Ref{}, readers: map[snapshot.Ref]map[snapshot.Ref]bool{}}
}

func (x inputs) add(reader snapshot.Ref, reads ...snapshot.Ref) {
	for _, ref := range reads {
		if ref == reader || x.readers[ref][reader] {
			continue
		}
		if x.readers[ref] == nil {
			x.readers[ref] = map[snapshot.Ref]bool{}
		}
		x.readers[ref][reader] = true
		x.reads[reader] = append(x.reads[reader], ref)
	}
}

func (x inputs) remove(reader snapshot.Ref) {
	for _, ref := range x.reads[reader] {
		delete(x.readers[ref], reader)
		if len(x.readers[ref]) == 0 {
			delete(x.readers, ref)
		}
	}
	delete(x.reads, reader)
}

// outdated returns the objects whose outcomes can differ between two observations, or all if a class has changed.
func (x inputs) outdated(before, now Observation, changes serving.Changes) (refs map[snapshot.Ref]bool, all bool) {
	refs, changed := changes.Routes, changes.Objects
	for _, c := range now.Snapshot.Changes(before.Snapshot) {
		changed[c.Ref()] = true
	}
	for _, d := range differences(before.Snapshot.Findings(), now.Snapshot.Findings(), snapshot.Diagnostic.Compare) {
		changed[d.Object] = true
	}
	for _, s := range differences(before.Answered, now.Answered, compareStatuses) {
		refs[s.Object] = true
	}
	for _, s := range differences(before.Statuses, now.Statuses, compareStatuses) {
		refs[s.Object] = true
		// A route depends only on whether its parent has a status. The content changes with every attached route.
		if serving.FindStatus(before.Statuses, s.Object) == nil || serving.FindStatus(now.Statuses, s.Object) == nil {
			changed[s.Object] = true
		}
	}
	for ref := range changed {
		if k := ref.GroupKind(); k == api.KindGatewayClass || k == ingress.KindClass {
			return nil, true
		}
		refs[ref] = true
		maps.Copy(refs, x.readers[ref])
	}
	return refs, false
}

func compareStatuses(a, b *ir.Status) int { return a.Object.Compare(b.Object) }

func differences[T comparable](before, after []T, compare func(a, b T) int) []T {
	removed, added := listdiff.Of(before, after, compare)
	return append(removed, added...)
}
