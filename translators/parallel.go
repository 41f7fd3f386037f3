package translators

import (
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/internal/parallel"
	"github.com/chancery-gateway/chancery/translators/internal/pass/linker"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// concurrentFrontEnd is implemented by front ends whose Lower may run for several objects at once.
type concurrentFrontEnd interface{ Concurrent() bool }

// translateAll runs the tasks, on all cores if there are many. Only translate runs concurrently. The results are recorded one at a
// time, in order.
func (c *Compiler) translateAll(s *snapshot.Snapshot, tasks []translationTask) []linker.Change {
	edits := make([]linker.Change, 0, len(tasks))
	record := func(tasks []translationTask) {
		for _, t := range tasks {
			edits = append(edits, c.retranslate(s, t))
		}
	}
	if !parallel.Worthwhile(len(tasks)) || c.extensionState.attacher != nil { // Wasm modules are called one object at a time
		record(tasks)
		return edits
	}
	parallel.Chunks(tasks, func(chunk []translationTask) func() {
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

// translate runs the Attacher or the front end for a task.
func (c *Compiler) translate(s *snapshot.Snapshot, t *translationTask) {
	var attached bool
	t.view = c.newView(s, t.o)
	if a := c.extensionState.attacher; a != nil {
		t.fragments, attached = a.Lower(t.o, t.view)
	}
	plain := func() *ir.Fragments { return c.byKind[t.o.GroupKind()].Lower(t.o, t.view) }
	if !attached {
		t.fragments, plain = plain(), nil
	}
	t.fragments = withDefaultTimeout(t.o, t.fragments, plain)
	t.fragments = checkIgnoredLists(t.o, t.fragments)
}
