package snapshot

import (
	"reflect"
	"slices"
	"sync"
)

// SharedReads are the objects that a shared value was computed from. Views record them once, however many they are.
type SharedReads struct {
	// Ref represents all of them among the references that a view has read.
	Ref   Ref
	refs  map[Ref]bool
	kinds []GroupKind

	value   any
	owner   any
	compute func(*View) any
}

// AffectedBy reports whether the change concerns one of the objects.
func (r *SharedReads) AffectedBy(c Change) bool {
	return r.refs[c.Ref()] || r.Lists(c.Ref().GroupKind()) || slices.ContainsFunc(c.Lookups(), func(lookup Ref) bool { return r.refs[lookup] })
}

// Lists reports whether the value depends on the whole kind.
func (r *SharedReads) Lists(k GroupKind) bool { return slices.Contains(r.kinds, k) }

// In returns the reads of the same computation in another snapshot.
func (r *SharedReads) In(s *Snapshot) *SharedReads { return s.share(r.owner, r.Ref.Name, r.compute) }

type sharedKey struct {
	owner any
	name  string
}

// sharedValues holds the results of Shared. A sync.Map is generic inside, so each package that refers to Snapshot would compile it.
type sharedValues struct {
	mu    sync.Mutex
	byKey map[sharedKey]func() *SharedReads
}

// get calls compute only for a new key, and without the lock.
func (v *sharedValues) get(key sharedKey, compute func() *SharedReads) *SharedReads {
	v.mu.Lock()
	if v.byKey == nil {
		v.byKey = map[sharedKey]func() *SharedReads{}
	}
	once := v.byKey[key]
	if once == nil {
		once = sync.OnceValue(compute)
		v.byKey[key] = once
	}
	v.mu.Unlock()
	return once()
}

func (s *Snapshot) share(owner any, name string, compute func(*View) any) *SharedReads {
	return s.shared.get(sharedKey{owner, name}, func() *SharedReads {
		v := NewView(s)
		value := compute(v)
		reads := &SharedReads{Ref{Group: "chancery.dev/shared", Name: name}, make(map[Ref]bool, len(v.refs)), v.kinds, value, owner, compute}
		for _, r := range v.refs {
			reads.refs[r] = true
		}
		return reads
	})
}

// Shared returns one part of a value that is computed once per snapshot, owner and name. Use it when the translation of every object
// of a kind depends on all of them. The view then depends only on that part, which is compared with reflect.DeepEqual.
//
// compute gets a view that hides nothing, and must not depend on the clock or call Shared. Callers must not change the value. Both
// functions and the part are kept for later snapshots, so they must not refer to the view, nor the part to the whole value.
func Shared[T, P any](v *View, owner any, name string, compute func(*View) T, part func(T) P) P {
	reads := v.snapshot.share(owner, name, func(v *View) any { return compute(v) })
	if !slices.Contains(v.shared, reads) {
		v.shared, v.refs = append(v.shared, reads), append(v.refs, reads.Ref)
	}
	used := part(reads.value.(T))
	v.parts = append(v.parts, func(now *SharedReads) bool {
		return now.Ref.Name == name && !reflect.DeepEqual(part(now.value.(T)), used)
	})
	return used
}

// SharedParts are the parts of shared values that a view has used.
type SharedParts []func(*SharedReads) (differs bool)

// DifferFrom reports whether one of the parts is different in the value behind the reads.
func (parts SharedParts) DifferFrom(now *SharedReads) bool {
	return slices.ContainsFunc(parts, func(differs func(*SharedReads) bool) bool { return differs(now) })
}

// SharedReads returns the reads behind the shared values that the view has used, and its parts of those values.
func (v *View) SharedReads() ([]*SharedReads, SharedParts) { return v.shared, v.parts }
