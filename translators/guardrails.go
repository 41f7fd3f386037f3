package translators

import (
	"iter"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/internal/pass/linker"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// Guardrails evaluates policies on the linked IR, after Wasm modules have changed it.
type Guardrails interface {
	// Merge receives the changed fragments before they are linked, and returns the changes to link after merge policies have resolved
	// competing routes. all yields the current fragments of every object.
	Merge(changes []ir.Change, all iter.Seq2[snapshot.Ref, *ir.Fragments]) []ir.Change
	// Check returns the diagnostics for the whole program; s holds the admitted objects. Unchanged IR nodes keep their
	// pointers between calls. An error of class Denied rejects its object: the evaluator then compiles again with the
	// previous version or without the object, and keeps reporting the diagnostic.
	// In the returned program, denied routes that belong to no object are closed.
	Check(s *snapshot.Snapshot, p *ir.Program) (*ir.Program, []snapshot.Diagnostic)
}

// LinkObserver is implemented by Guardrails that compare the program with its version before Wasm modules and tenancy changed it.
type LinkObserver interface {
	// SetLinked is called before each Check.
	SetLinked(*ir.Program)
}

// unservedReader is implemented by Guardrails that also evaluate the routes that no listener serves.
type unservedReader interface {
	// SetRoutePolicies is called before each Check. The function is valid during that Check.
	SetRoutePolicies(apply func(unserved *ir.Program) *ir.Program)
}

func (c *Compiler) merge(x *compilation) {
	changes := make([]ir.Change, len(x.edits))
	for i, e := range x.edits {
		changes[i] = ir.Change(e)
	}
	x.edits = x.edits[:0]
	for _, change := range c.guardrails.Merge(changes, c.allFragments) {
		x.edits = append(x.edits, linker.Change(change))
	}
}

func (c *Compiler) checkGuardrails(x *compilation) {
	if o, ok := c.guardrails.(LinkObserver); ok {
		o.SetLinked(x.linked.Program)
	}
	if reader, ok := c.guardrails.(unservedReader); ok {
		stage, objects := c.attachments, x.Admitted // The reader keeps the function, which must not keep the whole compilation.
		reader.SetRoutePolicies(func(unserved *ir.Program) *ir.Program { return stage.ApplyToUnserved(objects, unserved) })
	}
	x.Program, x.violations = c.guardrails.Check(x.Admitted, x.Program)
	x.report(x.violations)
	x.Intermediate.Guardrails = c.diagnostics.addPositions(x.Snapshot, slices.Clone(x.violations))
}

func (c *Compiler) objectFragments(yield func(snapshot.Ref, *ir.Fragments) bool) {
	for ref, e := range c.translations {
		if !yield(ref, e.fragments) {
			return
		}
	}
	for ref, f := range c.extensionState.fragments {
		if !yield(ref, f) {
			return
		}
	}
}

func deniedObjects(diagnostics []snapshot.Diagnostic) map[snapshot.Ref]bool {
	denied := map[snapshot.Ref]bool{}
	for _, d := range diagnostics {
		if d.Severity == snapshot.Error && d.Code.Class == snapshot.Denied && !d.KeepServing {
			denied[d.Object] = true
		}
	}
	return denied
}
