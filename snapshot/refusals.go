package snapshot

import (
	"cmp"
	"sync"
)

// Refusals returns the sources' errors about objects of the kind that the snapshot lacks. An error without an object name
// is about the whole kind. The call is recorded as a read of KindFinding.
func (v *View) Refusals(k GroupKind) []Diagnostic {
	v.readKind(KindFinding)
	var out []Diagnostic
	for _, d := range v.snapshot.refusals().byKind[k] {
		if v.Visible(d.Object) {
			out = append(out, *d)
		}
	}
	return out
}

// refusalIndex holds the sources' errors about objects that the snapshot lacks.
type refusalIndex struct {
	once     sync.Once
	byKind   map[GroupKind][]*Diagnostic
	byObject map[Ref]*Diagnostic // the first
}

func (s *Snapshot) refusals() *refusalIndex {
	x := &s.refused
	x.once.Do(func() {
		x.byKind, x.byObject = map[GroupKind][]*Diagnostic{}, map[Ref]*Diagnostic{}
		for i := range s.findings {
			d := &s.findings[i]
			if k := d.Object.GroupKind(); d.Severity == Error && s.Get(k, d.Object.Namespace, d.Object.Name) == nil {
				x.byKind[k], x.byObject[d.Object] = append(x.byKind[k], d), cmp.Or(x.byObject[d.Object], d)
			}
		}
	})
	return x
}
