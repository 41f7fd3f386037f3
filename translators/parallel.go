package translators

import (
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/internal/parallel"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/linker"
)

// concurrentFrontEnd is implemented by front ends whose Lower may run for several objects at once.
type concurrentFrontEnd interface{ Concurrent() bool }

// lowerAll translates the targets, on all cores if there are many, and records the results in order.
func (c *Compiler) lowerAll(s *snapshot.Snapshot, targets []target) []linker.Change {
	edits := make([]linker.Change, 0, len(targets))
	record := func(targets []target) {
		for _, t := range targets {
			edits = append(edits, c.relower(s, t))
		}
	}
	if !parallel.Worthwhile(len(targets)) || c.extended.attacher != nil { // Wasm modules are called one object at a time
		record(targets)
		return edits
	}
	parallel.Chunks(targets, func(chunk []target) func() {
		for i := range chunk {
			t := &chunk[i]
			if front, ok := c.byKind[t.ref.GroupKind()].(concurrentFrontEnd); ok && front.Concurrent() && t.o != nil {
				c.translate(s, t)
			}
		}
		return func() { record(chunk) }
	})
	return edits
}

// translate runs the Attacher or the front end for a target.
func (c *Compiler) translate(s *snapshot.Snapshot, t *target) {
	var attached bool
	t.view = c.newView(s, t.o)
	if a := c.extended.attacher; a != nil {
		t.fragments, attached = a.Lower(t.o, t.view)
	}
	plain := func() *ir.Fragments { return c.byKind[t.o.GroupKind()].Lower(t.o, t.view) }
	if !attached {
		t.fragments, plain = plain(), nil
	}
	t.fragments = withDefaultTimeout(t.o, t.fragments, plain)
}
