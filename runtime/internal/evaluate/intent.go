package evaluate

import (
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// intent compiles the intended configuration: the admitted objects, with a draft in place of each rejected one.
type intent struct {
	compiler *translators.Compiler
	// sealed are the objects that may ask for a guard in a part that cannot be read.
	sealed map[snapshot.Ref]bool
	// generators maps the objects that Wasm modules generate to their rejected source.
	generators map[snapshot.Ref]*rejection
}

// needsDraft reports whether what is served for the object can differ in access from what it asks for.
func (in *round) needsDraft(x *rejection) bool {
	if x.written == nil && x.document == nil || x.ref.GroupKind() == snapshot.KindSecret || configuresEvaluation(x.ref) {
		return false
	}
	if isRoutePolicy(x.ref) { // without a previous version, its front end fails closed
		return x.action == usePrevious || in.retained(x) != nil
	}
	// A front end that serves the valid parts of a host, listener or global setting fails closed by itself.
	return x.class != snapshot.Invalid || x.action != asWritten || x.ref.IsRoute() || x.written.Spec == nil || len(x.vetoed) > 0
}

// compile returns the intended result, repairing the drafts until the front ends accept them.
func (t *intent) compile(in *round, rejections []*rejection) *translators.Result {
	if t.compiler == nil {
		t.compiler = in.compiler.Preview(t.seal)
	}
	for _, x := range rejections {
		if x.drafts == nil || in.result.Intermediate.Reconfigured {
			previous := x.previous
			if previous == nil {
				previous = in.retained(x)
			}
			x.drafts = []*draft{newDraft(x.written, x.document, previous)}
			if isRoutePolicy(x.ref) {
				x.draftSelectors(x.drafts[0], previous)
				parts := x.policyParts()
				if x.drafts[0].object == nil || x.class != snapshot.Denied && parts.asksForNewGuard(previous) {
					x.drafts[0] = &draft{object: x.recoveredPolicy(parts), attempts: map[string][]any{}}
				}
			}
			for _, o := range x.generated {
				x.drafts = append(x.drafts, newDraft(o, nil, nil))
			}
			for _, e := range x.errors { // generated objects that were discarded
				for e.Document = range strings.SplitSeq(e.Document, "\n---\n") {
					if doc := readDocument(&e); doc != nil && doc.ref != x.ref && (in.admitted(doc.ref) == nil || in.admitted(doc.ref).Parent != nil) {
						x.drafts = append(x.drafts, newDraft(nil, doc, nil))
					}
				}
			}
		}
	}
	for pass := 1; ; pass++ {
		r := t.compiler.Compile(t.snapshot(in, rejections))
		if pass == maxRepairs {
			return r
		}
		errors, changed := indexErrors(r.Diagnostics), false
		for _, x := range rejections {
			for _, d := range x.drafts {
				if d.object == nil {
					continue
				}
				ref := d.object.Ref
				if d.object.Spec == nil {
					for _, generated := range t.compiler.Generated(ref) {
						t.generators[generated.Ref] = x
					}
				}
				repairable := slices.DeleteFunc(errors[ref], func(e snapshot.Diagnostic) bool {
					// The front end guards whatever an invalid target could mean.
					return isTargetError(e) || e.Code.Class != snapshot.Invalid && (e.Code.Class != snapshot.Unresolved || !isMapping(ref) || t.compiler.Contributes(ref))
				})
				switch {
				case len(repairable) == 0:
				case d.repair(repairable):
					changed = true
				case d.object.Spec == nil: // only the failed Wasm module could read it
					d.object, changed = nil, true
				}
			}
		}
		if !changed {
			return r
		}
	}
}

func (t *intent) snapshot(in *round, rejections []*rejection) *snapshot.Snapshot {
	put := in.compiler.WithheldPolicies()
	var remove []snapshot.Ref
	t.sealed, t.generators = map[snapshot.Ref]bool{}, map[snapshot.Ref]*rejection{}
	for _, x := range rejections {
		for _, d := range x.drafts {
			if d.object == nil {
				continue
			}
			if d.mutated == nil {
				d.mutated = in.compiler.Mutate(d.object)
			}
			o := d.mutated
			if o.Spec == nil {
				for _, generated := range in.compiler.Generated(o.Ref) {
					remove, t.generators[generated.Ref] = append(remove, generated.Ref), x
				}
			}
			if x.class == snapshot.Unreadable && d.lossy && !o.Ref.IsRoute() && in.admitted(o.Ref) == nil {
				t.sealed[o.Ref] = true
				sealed := *o // another pointer, so that the compiler translates it again
				o = &sealed
			}
			put, t.generators[o.Ref] = append(put, o), x
		}
	}
	s := in.result.Admitted.Derive(put, remove, in.given.Findings())
	s.Forget()
	return s
}

// seal closes everything that a sealed object covers.
func (t *intent) seal(o *snapshot.Object, f *ir.Fragments) *ir.Fragments {
	if f == nil || !t.sealed[o.Ref] {
		return f
	}
	const reason = "the object is unreadable"
	out := *f
	out.Hosts, out.Sections = nil, nil
	for _, h := range f.Hosts {
		closed := *h
		closed.Closed, closed.Demanding = reason, true
		out.Hosts = append(out.Hosts, &closed)
	}
	for _, s := range f.Sections {
		closed := *s
		if s.ReadTLS {
			closed.Closed = reason
		}
		out.Sections = append(out.Sections, &closed)
	}
	if f.Bootstrap != nil {
		out.Closures = append(slices.Clip(f.Closures), ir.CloseHost(o.Ref, "*"))
	}
	return &out
}
