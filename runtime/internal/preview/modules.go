package preview

import (
	"slices"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/compare"
	"github.com/chancery-gateway/chancery/runtime/internal/input"
	"github.com/chancery-gateway/chancery/runtime/internal/input/classify"
	"github.com/chancery-gateway/chancery/snapshot"
)

// ModuleUsage describes the Wasm modules of one compile, with the results of the methods of modules.Modules.
type ModuleUsage struct {
	Replaced []snapshot.Ref
	LookedUp map[snapshot.Ref][]snapshot.Ref
}

// editedModuleSources returns the gaps for the edits of sources that a local file replaces. That file also runs without its
// Translator, so adding or deleting the Translator is such an edit.
func (c *Comparison) editedModuleSources() (gaps []input.Gap) {
	replaced := slices.Concat(c.old.moduleUsage.Replaced, c.now.moduleUsage.Replaced)
	for _, change := range c.changes {
		if !slices.Contains(replaced, change.Ref()) || c.changesFileToo(change) {
			continue
		}
		edits := slices.DeleteFunc(classify.Edits(change.Old, change.New), func(e classify.Edit) bool { return !e.Within("spec.source spec.sha256") })
		if len(edits) > 0 {
			gaps = append(gaps, classify.EditGaps(change.Old, change.New, edits, "both sides run the same local copy of the Wasm module")...)
		}
	}
	return gaps
}

func (c *Comparison) changesFileToo(translator snapshot.Change) bool {
	if c.scope.ModuleChanges == nil {
		return false
	}
	wanted := compare.Changed
	switch {
	case translator.Old == nil:
		wanted = compare.Added
	case translator.New == nil:
		wanted = compare.Removed
	}
	return slices.ContainsFunc(c.scope.ModuleChanges(translator.Ref().Name), func(file compare.Change) bool { return file.Change == wanted })
}

// includedObjects returns the custom objects that an object with compared routes looks up by name or names, also through others.
func (r *Result) includedObjects() map[snapshot.Ref]bool {
	unapplied, included := unappliedFields(r.compilerDiagnostics), map[snapshot.Ref]bool{}
	var visit func(user snapshot.Ref)
	visit = func(user snapshot.Ref) {
		if slices.Contains(unapplied[user], wholeObject) {
			return // Its routes are closed, so they show no edit.
		}
		for _, ref := range slices.Concat(r.moduleUsage.LookedUp[user], r.written().namedIn(user, unapplied[user])) {
			isRead := isCustom(ref.GroupKind()) && slices.Contains(r.moduleKinds, ref.GroupKind())
			if isRead && !included[ref] {
				included[ref] = true
				visit(ref)
			}
		}
	}
	for ref := range r.coverage.routed {
		o := r.Admitted.Get(ref.GroupKind(), ref.Namespace, ref.Name)
		if o != nil && isCustom(o.Root().GroupKind()) {
			visit(o.Root().Ref)
		}
	}
	return included
}

// namedIn returns the existing objects that an object names outside of some fields.
func (w *writtenRoutes) namedIn(user snapshot.Ref, except []string) (named []snapshot.Ref) {
	counts := func(n naming) bool { return n.by.Ref == user && !isWithinAny(n.field, except) }
	for _, key := range w.names[keyOf(user)] {
		if o := w.objects[key]; o != nil && slices.ContainsFunc(w.namedBy[key], counts) {
			named = append(named, o.Ref)
		}
	}
	return named
}
