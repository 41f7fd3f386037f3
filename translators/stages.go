package translators

import (
	"iter"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/linker"
)

// Guardrails evaluates policies on the linked IR, after Wasm modules have changed it.
type Guardrails interface {
	// Merge receives the changed fragments before they are linked, and returns the changes to link after merge policies
	// have settled competing routes. all yields the current fragments of every object.
	Merge(changes []ir.Change, all iter.Seq2[snapshot.Ref, *ir.Fragments]) []ir.Change
	// Check returns the diagnostics for the whole program; s holds the admitted objects. Unchanged IR nodes keep their
	// pointers between calls. An error of class Denied rejects its object: the evaluator then compiles again with the
	// previous version or without the object, and keeps reporting the diagnostic.
	// In the returned program, denied routes that belong to no object are closed.
	Check(s *snapshot.Snapshot, p *ir.Program) (*ir.Program, []snapshot.Diagnostic)
}

// merge passes the edits through Guardrails.Merge.
func (c *Compiler) merge(edits []linker.Change) []linker.Change {
	if c.options.Guardrails == nil {
		return edits
	}
	changes := make([]ir.Change, len(edits))
	for i, e := range edits {
		changes[i] = ir.Change(e)
	}
	edits = edits[:0]
	for _, change := range c.options.Guardrails.Merge(changes, c.allFragments) {
		edits = append(edits, linker.Change(change))
	}
	return edits
}

func (c *Compiler) allFragments(yield func(snapshot.Ref, *ir.Fragments) bool) {
	for ref, e := range c.entries {
		if !yield(ref, e.fragments) {
			return
		}
	}
	for ref, f := range c.extended.fragments {
		if !yield(ref, f) {
			return
		}
	}
}

// CloseObjects returns the program with the routes, hosts and TCP chains of the objects closed.
func CloseObjects(p *ir.Program, objects map[snapshot.Ref]bool) *ir.Program {
	if len(objects) == 0 {
		return p
	}
	closed := func(origins []ir.Origin) bool {
		return slices.ContainsFunc(origins, func(ref ir.Origin) bool { return objects[ref] })
	}
	return p.Close(func(v *ir.VirtualHost, r *ir.Route) bool {
		return closed(r.Origins) || closed(v.Origins) || r.Forward != nil && slices.ContainsFunc(r.Forward.Mirrors, func(m ir.Mirror) bool { return closed(m.Origins) })
	}, func(_ *ir.Listener, chain *ir.FilterChain) bool { return chain.TCP != nil && closed(chain.Origins) })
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
