package installation

import (
	"context"
	"encoding/json"
	"maps"
	"slices"

	policy "github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/snapshot/source/join"
)

// ignores reports whether an object can be left out of the snapshot. A RoutePolicy without authority cannot, because it still
// guards the routes of its own namespace.
func (c Scope) ignores(o *snapshot.Object) bool {
	if o.Group != policy.Group || c.Owns(o) {
		return false
	}
	return c.optedOut(o) || o.GroupKind() != v1alpha1.KindRoutePolicy && !c.HasAuthority(o)
}

// dependsOnTenants reports whether the object is a Policy that applies only if its namespace has a Tenant.
func (c Scope) dependsOnTenants(o *snapshot.Object) bool {
	return o.GroupKind() == policy.KindPolicy && !slices.Contains(c.Platform, o.Root().Namespace)
}

// ignoresUnreadable is ignores for the document of an object that could not be decoded.
func (c Scope) ignoresUnreadable(d snapshot.Diagnostic) bool {
	if d.Object.Group != policy.Group || d.Document == "" {
		return false
	}
	var doc struct {
		Metadata struct {
			Annotations map[string]string `json:"annotations"`
		} `json:"metadata"`
	}
	if json.Unmarshal([]byte(d.Document), &doc) != nil {
		return false
	}
	return c.optedOut(&snapshot.Object{Ref: d.Object, Annotations: doc.Metadata.Annotations, Raw: []byte(d.Document)})
}

// filter removes other installations' objects from successive snapshots. Its work is proportional to their changes.
type filter struct {
	scope   Scope
	in, out *snapshot.Snapshot
	// ignored has a note for each removed object, and warned a warning for each that is applied although it names another installation.
	ignored, warned map[snapshot.Ref]snapshot.Diagnostic
}

func (c Scope) newFilter() *filter {
	empty := snapshot.Empty()
	return &filter{scope: c, in: empty, out: empty, ignored: map[snapshot.Ref]snapshot.Diagnostic{}, warned: map[snapshot.Ref]snapshot.Diagnostic{}}
}

// Select returns the snapshot without the chancery.dev objects that this installation ignores.
func (c Scope) Select(s *snapshot.Snapshot) *snapshot.Snapshot { return c.newFilter().apply(s) }

func (f *filter) apply(s *snapshot.Snapshot) *snapshot.Snapshot {
	changes, unfiltered := s.Changes(f.in), f.out == f.in
	f.in = s
	for _, c := range changes {
		if c.Ref().Group == policy.Group {
			f.classify(c)
		}
	}
	if unfiltered && len(f.ignored)+len(f.warned) == 0 && !slices.ContainsFunc(s.Findings(), f.scope.ignoresUnreadable) {
		f.out = s
		return s
	}
	var put []*snapshot.Object
	var remove []snapshot.Ref
	for _, c := range changes {
		if _, ignored := f.ignored[c.Ref()]; ignored || c.New == nil {
			remove = append(remove, c.Ref())
		} else {
			put = append(put, f.scope.appliedPart(c.New))
		}
	}
	found := slices.DeleteFunc(slices.Clone(s.Findings()), func(d snapshot.Diagnostic) bool {
		_, ignored := f.ignored[d.Object]
		return ignored || f.scope.ignoresUnreadable(d)
	})
	found = slices.AppendSeq(slices.AppendSeq(found, maps.Values(f.ignored)), maps.Values(f.warned))
	f.out, _ = f.out.Advance(put, remove, snapshot.SortDiagnostics(found))
	s.Forget()
	return f.out
}

func (f *filter) classify(c snapshot.Change) {
	delete(f.ignored, c.Ref())
	delete(f.warned, c.Ref())
	switch o := c.New; {
	case o == nil:
	case f.scope.ignores(o):
		f.ignored[o.Ref] = *f.scope.Ignored(o)
	case Annotated(o) && !f.scope.dependsOnTenants(o):
		if d := f.scope.Warning(o); d != nil {
			f.warned[o.Ref] = *d
		}
	}
}

// kindWatcher is a source that can watch further kinds, for Wasm modules.
type kindWatcher interface {
	Also([]snapshot.GroupKind)
	Listed() bool
}

// Filter returns a source that applies Select to each snapshot. It can watch further kinds if the given source can.
func (c Scope) Filter(s join.Source) join.Source {
	filtered := &filteredSource{s, c}
	if w, ok := s.(kindWatcher); ok {
		return struct {
			join.Source
			kindWatcher
		}{filtered, w}
	}
	return filtered
}

type filteredSource struct {
	join.Source
	scope Scope
}

// Run runs the source until ctx ends.
func (s *filteredSource) Run(ctx context.Context, deliver func(*snapshot.Snapshot)) error {
	f := s.scope.newFilter()
	return s.Source.Run(ctx, func(next *snapshot.Snapshot) { deliver(f.apply(next)) })
}
