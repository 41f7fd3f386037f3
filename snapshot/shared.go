package snapshot

import (
	"slices"
	"sync"
)

// SharedReads are the objects that a shared value was computed from. Views record them once, however many they are.
type SharedReads struct {
	// Ref represents all of them among the references that a view has read.
	Ref   Ref
	refs  map[Ref]bool
	kinds []GroupKind
}

// AffectedBy reports whether the change concerns one of the objects.
func (r *SharedReads) AffectedBy(c Change) bool {
	return r.refs[c.Ref()] || slices.ContainsFunc(c.Lookups(), func(lookup Ref) bool { return r.refs[lookup] })
}

type sharedValue struct {
	value any
	reads *SharedReads
}

type sharedKey struct {
	owner any
	name  string
}

// Shared returns a value that is computed once per snapshot, owner and name. Use it when the translation of every object of a kind
// depends on all of them. compute gets a view that hides nothing, and must not depend on the clock or call Shared. All callers
// get the same value, so they must not change it.
func Shared[T any](v *View, owner any, name string, compute func(*View) T) T {
	s := v.snapshot
	once, _ := s.shared.LoadOrStore(sharedKey{owner, name}, sync.OnceValue(func() sharedValue {
		own := NewView(s)
		value := compute(own)
		reads := &SharedReads{Ref: Ref{Group: "chancery.dev/shared", Name: name}, refs: map[Ref]bool{}, kinds: own.kinds}
		for _, r := range own.refs {
			reads.refs[r] = true
		}
		return sharedValue{value, reads}
	}))
	result := once.(func() sharedValue)()
	if !slices.Contains(v.shared, result.reads) {
		v.shared, v.refs = append(v.shared, result.reads), append(v.refs, result.reads.Ref)
		for _, k := range result.reads.kinds {
			v.readKind(k)
		}
	}
	return result.value.(T)
}

// SharedReads returns the reads behind the shared values that the view has used.
func (v *View) SharedReads() []*SharedReads { return v.shared }
