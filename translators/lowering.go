package translators

import (
	"cmp"
	"maps"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/linker"
)

// entry is the memo of one lowering: what came out, and everything that was read for it.
type entry struct {
	ref       snapshot.Ref
	fragments *ir.Fragments
	refs      []snapshot.Ref
	kinds     []snapshot.GroupKind
}

// ambientGroup is the group of the references that stand for what a front end makes of the input as a whole.
const ambientGroup = "chancery.dev/ambient"

func (c *Compiler) translateObjects(x *compilation) {
	if a, ok := x.extension.(AttachingExtension); ok {
		c.extended.attacher, c.extended.stale = a.Attach(x.Admitted, c.options.FrontEnds, c.extended.attacher)
	}
	x.changes = x.Admitted.Changes(c.last)
	x.stale = touched(x.changes)
	x.edits = append(c.lower(x.Admitted, x.changes), c.foreign(x.generated.Fragments)...)
	for _, e := range x.edits {
		c.attachments.Update(e.Old, e.New)
	}
	x.Counts.Lowered, x.Counts.Objects = len(x.edits), len(c.entries)-len(c.options.FrontEnds) // each has its ambient entry
	x.Intermediate.Closures = append(c.listClosures(), x.generated.Closures...)
}

// lower lowers what the changes concern and returns the edits for the linker, in the order of the references.
func (c *Compiler) lower(s *snapshot.Snapshot, changes []snapshot.Change) []linker.Change {
	lowered := 0 // objects that some front end lowers
	for k := range c.byKind {
		lowered += s.Len(k)
	}
	targets := make([]target, 0, min(lowered+len(c.options.FrontEnds), len(changes)))
	if len(c.entries) == 0 {
		c.entries = make(map[snapshot.Ref]*entry, cap(targets))
	}
	dirty := map[snapshot.Ref]bool{} // those that did not change themselves, but read something that did
	mark := func(ref snapshot.Ref) { dirty[ref] = true }
	kinds := map[snapshot.GroupKind]bool{}
	var last snapshot.GroupKind
	var front FrontEnd
	for _, ch := range changes {
		ref := ch.Ref()
		if k := ref.GroupKind(); k != last {
			last, front = k, c.byKind[k]
		}
		if front != nil {
			targets = append(targets, target{ref: ref, o: ch.New, fresh: ch.Old == nil && c.withheld[ref] == nil})
		}
		for e := range c.readers[ref].all() {
			mark(e.ref)
		}
		if len(c.readers) > 0 {
			for _, lookup := range ch.Lookups() {
				for e := range c.readers[lookup].all() {
					mark(e.ref)
				}
			}
		}
		if k := ref.GroupKind(); c.listed[k] > 0 {
			kinds[k] = true
		}
	}
	for ref, reads := range c.shared {
		if slices.ContainsFunc(changes, reads.AffectedBy) {
			for e := range c.readers[ref].all() {
				mark(e.ref)
			}
			delete(c.shared, ref)
		}
	}
	if c.listed[snapshot.KindFinding] > 0 && !slices.Equal(s.Findings(), c.last.Findings()) {
		kinds[snapshot.KindFinding] = true
	}
	if len(kinds) > 0 {
		for _, e := range c.entries {
			if slices.ContainsFunc(e.kinds, func(k snapshot.GroupKind) bool { return kinds[k] }) {
				mark(e.ref)
			}
		}
	}
	for _, f := range c.options.FrontEnds {
		if ref := ambientRef(f); c.entries[ref] == nil {
			mark(ref)
		}
	}
	for _, ref := range c.extended.stale {
		mark(ref)
	}
	c.withholdPolicies(s, mark)
	c.markExpired(mark)
	if c.grantsChanged {
		c.grantsChanged = false
		for ref := range c.entries {
			mark(ref)
		}
	}
	if len(dirty) > 0 {
		for ref := range dirty {
			targets = append(targets, target{ref: ref, o: s.Get(ref.GroupKind(), ref.Namespace, ref.Name)})
		}
		slices.SortFunc(targets, func(a, b target) int { return a.ref.Compare(b.ref) })
		targets = slices.CompactFunc(targets, func(a, b target) bool { return a.ref == b.ref })
	}
	return c.lowerAll(s, targets)
}

// target is what is to be lowered: an object, nil for one that is gone or for what a front end makes of the input as a whole.
type target struct {
	ref   snapshot.Ref
	o     *snapshot.Object
	fresh bool // there was no such object before
	// view and fragments are set by translate.
	view      *snapshot.View
	fragments *ir.Fragments
}

func ambientRef(f FrontEnd) snapshot.Ref {
	return snapshot.Ref{Group: ambientGroup, Kind: "Ambient", Name: f.Name()}
}

// relower lowers one object, or forgets it when it is gone.
func (c *Compiler) relower(s *snapshot.Snapshot, t target) linker.Change {
	t.o = cmp.Or(t.o, c.withheld[t.ref])
	ref, o := t.ref, t.o
	edit := linker.Change{Ref: ref}
	if !t.fresh {
		if old := c.entries[ref]; old != nil {
			edit.Old = old.fragments
			c.forget(old)
		}
	}
	switch {
	case ref.Group == ambientGroup:
		i := slices.IndexFunc(c.options.FrontEnds, func(f FrontEnd) bool { return f.Name() == ref.Name })
		t.view = c.newView(s, nil)
		edit.New = c.confined(nil, c.options.FrontEnds[i].Ambient(t.view), t.view)
	case o != nil:
		if t.view == nil {
			c.translate(s, &t)
		}
		edit.New = c.confined(o, c.adjust(o, t.fragments), t.view)
	}
	if t.view != nil {
		c.remember(&entry{ref: ref, fragments: edit.New}, t.view)
	}
	f := cmp.Or(edit.New, &noFragments)
	c.findings.put(s, ref, f.Diagnostics)
	c.statuses.put(ref, f.Status)
	return edit
}

var noFragments ir.Fragments

func (c *Compiler) remember(e *entry, v *snapshot.View) {
	c.entries[e.ref] = e
	e.refs, e.kinds = v.Reads()
	for _, reads := range v.SharedReads() {
		c.shared[reads.Ref] = reads
	}
	if expiry := v.Expiry(); !expiry.IsZero() {
		c.expiries[e.ref] = expiry
	}
	if e.fragments != nil && len(e.fragments.Closures) > 0 {
		c.closures[e.ref] = e.fragments.Closures
	}
	for _, r := range e.refs {
		if there := c.readers[r]; there != nil {
			there.add(e)
		} else {
			c.readers[r] = &readers{one: e}
		}
	}
	for _, k := range e.kinds {
		c.listed[k]++
	}
}

func (c *Compiler) forget(e *entry) {
	delete(c.entries, e.ref)
	delete(c.closures, e.ref)
	delete(c.expiries, e.ref)
	for _, r := range e.refs {
		if there := c.readers[r]; there != nil && there.drop(e) {
			delete(c.readers, r)
		}
	}
	for _, k := range e.kinds {
		c.listed[k]--
	}
}

func (c *Compiler) listClosures() (out []ir.Closure) {
	for _, ref := range slices.SortedFunc(maps.Keys(c.closures), snapshot.Ref.Compare) {
		out = append(out, c.closures[ref]...)
	}
	return out
}
