package snapshot

import (
	"cmp"
	"iter"
	"slices"
	"strings"
	"sync/atomic"
)

// Snapshot is an immutable view of the world. Deriving one from the last shares everything that did not change; objects
// are compared by pointer. The zero value is not usable; start from Empty.
type Snapshot struct {
	kinds    map[GroupKind]objectTree
	indexed  objectTree // the entries of every Index
	findings []Diagnostic
	refused  refusalIndex
	origin   atomic.Pointer[derivation] // nil after Forget
	shared   sharedValues
}

// derivation records how a snapshot differs from the one that it was derived from.
type derivation struct {
	base    *Snapshot
	changes []Change
}

// Change is one object that differs between two snapshots. Old is nil for an addition, New for a removal.
type Change struct {
	Old, New *Object
}

// Ref returns the reference of the object that changed.
func (c Change) Ref() Ref {
	if c.New != nil {
		return c.New.Ref
	}
	return c.Old.Ref
}

// Empty returns the snapshot of an empty world.
func Empty() *Snapshot {
	return &Snapshot{kinds: map[GroupKind]objectTree{}, indexed: noObjects}
}

// Derive returns the snapshot in which each object of put stands in place of the one of the same Ref, and no object of
// remove exists. An object of put that is the SameVersion as the present one keeps the present pointer, so it is no change.
// findings are the source's own diagnostics about the whole input (files that do not parse, objects that fail their
// schema); they replace those of the base. The receiver stays as it was.
func (s *Snapshot) Derive(put []*Object, remove []Ref, findings []Diagnostic) *Snapshot {
	n := &Snapshot{kinds: make(map[GroupKind]objectTree, len(s.kinds)), indexed: s.indexed, findings: findings}
	origin := &derivation{base: s}
	if len(s.kinds) > 0 {
		n.origin.Store(origin)
	}
	for k, t := range s.kinds {
		n.kinds[k] = t
	}
	owned := map[GroupKind]bool{}
	ownIndexed := false
	var last GroupKind
	var lastTree objectTree
	// tree returns the kind's tree to be written to; most objects are of the same kind as the one before.
	tree := func(k GroupKind) objectTree {
		if k == last && lastTree != nil {
			return lastTree
		}
		t := n.objects(k)
		if !owned[k] {
			t = t.clone()
			n.kinds[k], owned[k] = t, true
		}
		if !ownIndexed && len(indexes[k]) > 0 {
			n.indexed, ownIndexed = n.indexed.clone(), true
		}
		last, lastTree = k, t
		return t
	}
	first := map[Ref]int{}
	record := func(old, new *Object) {
		if len(s.kinds) == 0 {
			return // everything is new: Changes compares
		}
		r := Change{old, new}.Ref()
		if i, seen := first[r]; seen {
			origin.changes[i].New = new
			return
		}
		first[r] = len(origin.changes)
		origin.changes = append(origin.changes, Change{old, new})
	}
	for _, r := range remove {
		old := n.Get(r.GroupKind(), r.Namespace, r.Name)
		if old == nil {
			continue
		}
		tree(r.GroupKind()).Delete(key(r.Namespace, r.Name))
		for _, k := range indexEntries(old) {
			n.indexed.Delete(k)
		}
		record(old, nil)
	}
	for _, o := range put {
		k, name := o.GroupKind(), key(o.Namespace, o.Name)
		if there := s.kinds[k]; there != nil {
			if was := there.named(o.Namespace, o.Name); was != nil && was.SameVersion(o) {
				if o = was; n.kinds[k] == there {
					continue
				}
				// It may have been removed in this very step.
			}
		}
		t := tree(k)
		old, _ := t.Set(name, o)
		if old != nil && old.SameVersion(o) {
			t.Set(name, old)
			continue
		}
		if old != nil {
			for _, k := range indexEntries(old) {
				n.indexed.Delete(k)
			}
		}
		for _, k := range indexEntries(o) {
			n.indexed.Set(k, o)
		}
		record(old, o)
	}
	origin.changes = slices.DeleteFunc(origin.changes, func(c Change) bool {
		isRestored := c.Old != nil && c.New != nil && c.Old.SameVersion(c.New)
		return c.Old == c.New || isRestored
	})
	return n
}

// Advance is Derive for a source that watches: where there is nothing to put or remove and the findings are the present
// ones, it returns the receiver itself and false.
func (s *Snapshot) Advance(put []*Object, remove []Ref, findings []Diagnostic) (*Snapshot, bool) {
	if len(put) == 0 && len(remove) == 0 && slices.Equal(findings, s.findings) {
		return s, false
	}
	return s.Derive(put, remove, findings), true
}

// Forget drops the link to the base snapshot, so that the base can be collected. Changes(base) is a full comparison afterwards.
// It is safe for concurrent use.
func (s *Snapshot) Forget() { s.origin.Store(nil) }

// Get returns the object, or nil.
func (s *Snapshot) Get(k GroupKind, namespace, name string) *Object {
	return s.objects(k).named(namespace, name)
}

// List yields every object of the kind, sorted by namespace and name.
func (s *Snapshot) List(k GroupKind) iter.Seq[*Object] {
	return func(yield func(*Object) bool) {
		// If yield were passed through the interface, the variables of each caller's loop would be allocated on the heap.
		t := s.objects(k)
		for i := range t.Len() {
			if _, o, _ := t.GetAt(i); !yield(o) {
				return
			}
		}
	}
}

// Len returns the number of objects of the kind.
func (s *Snapshot) Len(k GroupKind) int {
	if t := s.kinds[k]; t != nil {
		return t.Len()
	}
	return 0
}

// Kinds returns the kinds that have objects, sorted.
func (s *Snapshot) Kinds() []GroupKind {
	var ks []GroupKind
	for k, t := range s.kinds {
		if t.Len() > 0 {
			ks = append(ks, k)
		}
	}
	slices.SortFunc(ks, func(a, b GroupKind) int { return strings.Compare(a.String(), b.String()) })
	return ks
}

// AllKinds yields the kinds that have objects, in no particular order.
func (s *Snapshot) AllKinds() iter.Seq[GroupKind] {
	return func(yield func(GroupKind) bool) {
		for k, t := range s.kinds {
			if t.Len() > 0 && !yield(k) {
				return
			}
		}
	}
}

// EndpointSlices yields the EndpointSlices and the Endpoints of one Service, sorted by kind and name (Endpoints first).
func (s *Snapshot) EndpointSlices(namespace, service string) iter.Seq[*Object] {
	return s.lookup(slicesByService, namespace+"/"+service)
}

// Findings returns the source's own diagnostics about this input.
func (s *Snapshot) Findings() []Diagnostic { return s.findings }

// Changes returns what differs from base, sorted by Ref. It is the recorded difference where both were derived from one
// snapshot (in any number of steps that are still linked; either may be that one itself), else a full comparison by pointer.
func (s *Snapshot) Changes(base *Snapshot) []Change {
	if s == base {
		return nil
	}
	steps := map[*Snapshot]int{} // from the snapshot to each that it was derived from
	var chain, back [][]Change
	for at := s; ; {
		steps[at] = len(chain)
		origin := at.origin.Load()
		if at == base || origin == nil {
			break
		}
		chain, at = append(chain, origin.changes), origin.base
	}
	for at := base; at != nil; {
		if n, common := steps[at]; common {
			return merge(back, chain[:n])
		}
		origin := at.origin.Load()
		if origin == nil {
			break
		}
		undone := make([]Change, len(origin.changes))
		for i, c := range origin.changes {
			undone[i] = Change{c.New, c.Old}
		}
		back, at = append(back, undone), origin.base
	}
	return compare(base, s)
}

// merge returns the changes of the steps back, then of those of the chain from its end, as one.
func merge(back, chain [][]Change) []Change {
	all := map[Ref]Change{}
	take := func(step []Change) {
		for _, c := range step {
			r := c.Ref()
			if before, seen := all[r]; seen {
				c.Old = before.Old
			}
			all[r] = c
		}
	}
	for _, step := range back {
		take(step)
	}
	for _, step := range slices.Backward(chain) {
		take(step)
	}
	out := make([]Change, 0, len(all))
	for _, c := range all {
		if c.Old != c.New {
			out = append(out, c)
		}
	}
	slices.SortFunc(out, func(a, b Change) int { return a.Ref().Compare(b.Ref()) })
	return out
}

// compare walks both snapshots kind by kind, past those that they share; the trees are sorted as references are, so that
// the outcome is too.
func compare(old, new *Snapshot) []Change {
	kinds := new.Kinds()
	for _, k := range old.Kinds() {
		if new.Len(k) == 0 {
			kinds = append(kinds, k)
		}
	}
	kinds = slices.DeleteFunc(kinds, func(k GroupKind) bool { return old.kinds[k] == new.kinds[k] })
	total := 0
	for _, k := range kinds {
		if old.Len(k) == 0 {
			total += new.Len(k)
		}
	}
	slices.SortFunc(kinds, func(a, b GroupKind) int {
		return cmp.Or(strings.Compare(a.Group, b.Group), strings.Compare(a.Kind, b.Kind))
	})
	out := make([]Change, 0, total)
	for _, k := range kinds {
		before := old.objects(k).Values()
		for o := range new.List(k) {
			for len(before) > 0 && before[0] != o && before[0].Ref.Compare(o.Ref) < 0 {
				out = append(out, Change{Old: before[0]})
				before = before[1:]
			}
			switch {
			case len(before) == 0 || before[0] != o && before[0].Ref.Compare(o.Ref) > 0:
				out = append(out, Change{New: o})
			default:
				if was := before[0]; was != o {
					out = append(out, Change{was, o})
				}
				before = before[1:]
			}
		}
		for _, was := range before {
			out = append(out, Change{Old: was})
		}
	}
	return out
}

// objects returns the tree of the kind.
func (s *Snapshot) objects(k GroupKind) objectTree {
	if t := s.kinds[k]; t != nil {
		return t
	}
	return noObjects
}
