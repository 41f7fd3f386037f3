package translators

import (
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
)

// Admitter filters and mutates objects before they are translated.
type Admitter interface {
	// Admit returns the snapshot to compile in place of s, and what there is to say about objects that were refused or
	// changed. Objects that it leaves alone keep their pointers.
	Admit(s *snapshot.Snapshot) (*snapshot.Snapshot, []snapshot.Diagnostic)
	// Fresh reports whether the last answer stands for a snapshot in which nothing but endpoints has changed.
	Fresh() bool
}

// RoundObserver is implemented by an Admitter whose budgets cover all compiles of one snapshot.
type RoundObserver interface {
	// BeginRound is called before each compile. repeated is set if the compile follows a call of Refuse.
	BeginRound(repeated bool)
}

// admitAll is the Admitter of a compiler without one.
type admitAll struct{}

func (admitAll) Admit(s *snapshot.Snapshot) (*snapshot.Snapshot, []snapshot.Diagnostic) {
	return s, nil
}
func (admitAll) Fresh() bool { return true }

func (c *Compiler) admit(x *compilation) {
	if o, ok := c.admitter.(RoundObserver); ok {
		o.BeginRound(c.repeated)
	}
	c.repeated = false
	x.Admitted, x.denials = c.admitter.Admit(x.Admitted)
	x.Admitted = c.admitted(x.Admitted, &x.generated)
}

// admitted drops what was made of objects that the policies refused.
func (c *Compiler) admitted(s *snapshot.Snapshot, low *Lowered) *snapshot.Snapshot {
	refused := func(o *snapshot.Object) bool { return s.Get(o.GroupKind(), o.Namespace, o.Name) == nil }
	var gone []snapshot.Ref
	for ref, o := range c.extended.objects {
		if o.Parent != nil && refused(o.Parent) {
			gone = append(gone, ref)
		}
	}
	for ref := range low.Fragments {
		if s.Get(ref.GroupKind(), ref.Namespace, ref.Name) == nil {
			delete(low.Fragments, ref)
		}
	}
	if len(gone) == 0 {
		return s
	}
	slices.SortFunc(gone, snapshot.Ref.Compare)
	return s.Derive(nil, gone, s.Findings())
}
