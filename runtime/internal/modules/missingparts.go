package modules

import (
	"fmt"
	"slices"

	"github.com/chancery-gateway/chancery/runtime/internal/evaluate/object"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
)

// This file fails the objects whose call succeeded, although a guard is missing from its input or a route from its output.

// unreadableObjects returns the custom objects that a source could not decode, and that no previous version replaces.
func (l *lowering) unreadableObjects() queryIndex {
	unreadable := queryIndex{}
	for _, d := range l.snapshot.Findings() {
		isCustom := d.Object.Name != "" && !isBuiltIn(l.inputs.known, d.Object.GroupKind())
		if isError(d) && isCustom && object.Get(l.snapshot, d.Object) == nil {
			unreadable.add(d.Object)
		}
	}
	return unreadable
}

// failSeekers fails the objects that looked for an unreadable one. A Wasm module takes an optional guard that it cannot find as absent.
func (l *lowering) failSeekers(k *loweredUnit, unreadable queryIndex) {
	kind := k.input.id.GroupKind()
	if len(unreadable) == 0 || api.IsForeignPolicy(kind) { // An unreadable policy of another gateway closes its own targets.
		return
	}
	causes := slices.DeleteFunc(unreadable.selectedBy(k.queries), func(ref snapshot.Ref) bool { return ref.GroupKind() == kind })
	for _, s := range k.sources {
		if len(causes) > 0 && s.mayGuard && s.failure == noFailure {
			l.fail(s, unresolved, readerError(s.Object, causes))
		}
	}
}

// takenRoute returns an error if the output has a policy, and a route whose name is in use. The compiler would drop that route,
// and its requests could reach a wider one.
func (l *lowering) takenRoute(s *sourceObject) *snapshot.Diagnostic {
	isPolicy := func(o *snapshot.Object) bool { return object.IsRoutePolicy(o.Ref) }
	if !s.mayGuard || !slices.ContainsFunc(s.decoded.objects, isPolicy) {
		return nil
	}
	for _, o := range s.decoded.objects {
		if o.IsRoute() && l.isTaken(o.Ref, s) {
			message := fmt.Sprintf("a Wasm module generates %s from this object, but another object with that name takes precedence", o.Ref)
			return new(s.About(snapshot.Error, codeInvalid, "", message, "rename one of the two"))
		}
	}
	return nil
}

// isTaken reports whether the input, or the output so far, has a name that a source object needs.
func (l *lowering) isTaken(ref snapshot.Ref, s *sourceObject) bool {
	existing := object.Get(l.snapshot, ref) // The input of a preview has the object's own output.
	isOthers := existing != nil && existing.Root().Ref != s.Ref
	return isOthers || l.generated[ref]
}

func (l *lowering) fail(s *sourceObject, f failure, d snapshot.Diagnostic) {
	s.loadHistory(l.modules) // A settled unit has that of an earlier compile.
	s.failure, s.diagnostics = f, append(s.diagnostics, d)
}
