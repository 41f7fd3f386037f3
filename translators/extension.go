package translators

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/translators/envoy"
	"github.com/chancery-gateway/chancery/translators/internal/pass/linker"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// Extender modifies the compiler's intermediate results between passes.
type Extender interface {
	// Begin returns the Extension for one compile, or nil if there is nothing to modify.
	Begin() Extension
	// Fresh reports whether the last results are still valid for a snapshot in which only endpoints have changed.
	Fresh() bool
}

// DryRunExtender is an Extender whose compiles have side effects, such as updating the status of Wasm modules.
type DryRunExtender interface {
	// Aside returns an Extender for dry runs, with the same results and no side effects.
	Aside() Extender
}

// PreviewExtender is an Extender that behaves differently in Compiler.Preview than in other dry runs.
type PreviewExtender interface {
	// Preview returns an Extender for compiling the intended configuration.
	Preview() Extender
}

// Extension is the state of an Extender during one compile. Its results depend on its arguments, and unchanged results keep their
// pointers. The compiler calls the methods in the order listed.
type Extension interface {
	// Lower translates objects of kinds that no front end handles, and the policies of other gateways, to core objects and fragments.
	Lower(s *snapshot.Snapshot, known func(snapshot.GroupKind) bool) Lowered
	// Link modifies the program that was linked from the objects in s. It returns p if it changes nothing.
	Link(s *snapshot.Snapshot, p *ir.Program) (*ir.Program, []snapshot.Diagnostic)
	// Emit modifies the Envoy resources. It returns set if it changes nothing.
	Emit(s *snapshot.Snapshot, set ir.ResourceSet) (ir.ResourceSet, []snapshot.Diagnostic)
	// Refused is called with the error message when a resource from Emit is rejected. The unmodified resource is served instead.
	Refused(r *ir.Resource, text string) []snapshot.Diagnostic
	// End finishes the compile and returns every field that was written, in one list for each unit or custom object.
	End() [][]Written
}

// GuardingExtension is an Extension whose changes may guard traffic. A rejected resource fails closed unless it is Optional.
type GuardingExtension interface {
	Extension
	// Optional reports whether the resource may be served without the extension's changes.
	Optional(r *ir.Resource) bool
	// Closed is called instead of Refused. parts holds the reasons by route or filter chain name if only those were closed.
	Closed(r *ir.Resource, parts map[string]string, text string) []snapshot.Diagnostic
}

// ResourceReader is an Extension that declares which Envoy resources its Emit reads. Any other Extension may read them all.
type ResourceReader interface {
	// ReadsResources reports whether Emit reads the resources of a type. Route configurations then have the virtual hosts of the IR,
	// and listeners its filter chains.
	ReadsResources(typeURL string) bool
}

// reads reports whether the extension reads the Envoy resources of a type.
func (x *compilation) reads(typeURL string) bool {
	reader, ok := x.extension.(ResourceReader)
	return !ok || reader.ReadsResources(typeURL)
}

// isPatched reports whether the extension may change the program or the resources depending on any object. It can rule that out
// with a method Patches.
func (x *compilation) isPatched() bool {
	e, ok := x.extension.(interface{ Patches() bool })
	return !ok || e.Patches()
}

// Lowered is the result of Extension.Lower.
type Lowered struct {
	// Objects are generated core objects, sorted by Ref. The Parent of each is its source object. They go through policies and front
	// ends like any other object. One that is marked as Withheld only closes its targets, in place of a guard that was lost.
	Objects []*snapshot.Object
	// Untranslated are the source objects whose Objects only claim requests, and must not serve them.
	Untranslated map[snapshot.Ref]bool
	// Fragments are keyed by source object.
	Fragments   map[snapshot.Ref]*ir.Fragments
	Diagnostics []snapshot.Diagnostic
	// Closures select the requests that a failed module may have guarded.
	Closures []ir.Closure
	// Answered reports whether a source's diagnostic, such as "unknown kind", no longer applies. It may be nil.
	Answered func(snapshot.Diagnostic) bool
}

// Written is one field that an extension wrote.
type Written struct {
	// Module and Digest identify the Wasm module, and Phase is the phase in which it wrote the field.
	Module string `json:"module"`
	Digest string `json:"digest"`
	Phase  string `json:"phase"`
	// Op is the operation, and Reason the Wasm module's explanation of it.
	Op     string `json:"op"`
	Reason string `json:"reason"`
	// Kind, Namespace and Name identify the modified node or resource, and Unit the module input that contained it.
	Kind      string `json:"kind"`
	Namespace string `json:"namespace,omitempty"`
	Name      string `json:"name"`
	Unit      string `json:"unit"`
	// Path is the field as a JSON pointer, or "" for the whole value.
	Path string `json:"path,omitempty"`
	// Old and New are the field's values, or nil if it is absent. Only the command "module run" records them.
	Old json.RawMessage `json:"old,omitempty"`
	New json.RawMessage `json:"new,omitempty"`
	// Objects are the source objects of the modified node or resource.
	Objects []snapshot.Ref `json:"objects"`
	// Settings is a digest of the Wasm module's settings and priority.
	Settings string `json:"-"`
	// Created lists the leaves of the value as JSON pointers, if it is an object that an Envoy resource lacked. A list is a leaf.
	Created []string `json:"-"`
	// NewParent is the outermost parent of the field that a Rego translator created for it, or "".
	NewParent string `json:"-"`
	// Before and After are the field's values in an Envoy resource, or nil if it is absent. They can hold credentials.
	Before, After json.RawMessage `json:"-"`
	// Landmarks identify the value at each segment of Path in such a resource, as it was before the write: an object with its name,
	// match, header and type, null for the end of a list, or nil.
	Landmarks []json.RawMessage `json:"-"`
}

// extensionState holds the results of extensions between compiles.
type extensionState struct {
	snapshot  *snapshot.Snapshot                  // the last input, with the generated objects
	objects   map[snapshot.Ref]*snapshot.Object   // the generated objects in snapshot
	fragments map[snapshot.Ref]*ir.Fragments      // the generated fragments, by source object
	rewritten map[*ir.Resource]*rewrittenResource // the validation state of modified resources
	configs   map[string]patchedConfig            // the modified route configurations, by name
	attacher  Attacher
	stale     []snapshot.Ref                // the objects that the attacher wants translated again
	needs     map[*ir.Resource]*cachedNeeds // the dependencies of resources
	// unguarded are the source objects whose generated RoutePolicy could not be added.
	unguarded map[snapshot.Ref]bool
	// standIns close the targets of lost guards. They are in no snapshot, so policies and tenants' limits do not apply to them.
	standIns map[snapshot.Ref]*snapshot.Object
}

type cachedNeeds struct {
	*envoy.Needs
	used bool
}

// needsOf is envoy.NeedsOf with a cache.
func (e *extensionState) needsOf(r *ir.Resource) *envoy.Needs {
	n := e.needs[r]
	if n == nil {
		n = &cachedNeeds{Needs: envoy.NeedsOf(r)}
		e.needs[r] = n
	}
	n.used = true
	return n.Needs
}

// sweep evicts the cache entries that were not used since the last sweep.
func (e *extensionState) sweep() {
	for r, w := range e.rewritten {
		if !w.used {
			delete(e.rewritten, r)
		}
		w.used = false
	}
	maps.DeleteFunc(e.configs, func(_ string, c patchedConfig) bool { return e.rewritten[c.changed] == nil })
	for r, n := range e.needs {
		if !n.used {
			delete(e.needs, r)
		}
		n.used = false
	}
}

// writableTypes are the resource types that an extension may write. Each precedes the types that refer to it.
var writableTypes = []string{ir.TypeEndpoint, ir.TypeCluster, ir.TypeRouteConfig, ir.TypeListener}

type rewrittenResource struct {
	units []*ir.Unit
	// fallback is the last replacement for the resource, kept so that an equal one has the same pointer.
	fallback *ir.Resource
	// submitted is set once the units were queued for validation. used protects the entry from the next sweep.
	submitted, used bool
}

// noExtension is the Extender of a compiler without one, and the Extension of a compile without one.
type noExtension struct{}

func (noExtension) Begin() Extension                                                { return nil }
func (noExtension) Fresh() bool                                                     { return true }
func (noExtension) Lower(*snapshot.Snapshot, func(snapshot.GroupKind) bool) Lowered { return Lowered{} }
func (noExtension) Refused(*ir.Resource, string) []snapshot.Diagnostic              { return nil }
func (noExtension) ReadsResources(string) bool                                      { return false }
func (noExtension) Patches() bool                                                   { return false }
func (noExtension) End() [][]Written                                                { return nil }

func (noExtension) Link(_ *snapshot.Snapshot, p *ir.Program) (*ir.Program, []snapshot.Diagnostic) {
	return p, nil
}

func (noExtension) Emit(_ *snapshot.Snapshot, set ir.ResourceSet) (ir.ResourceSet, []snapshot.Diagnostic) {
	return set, nil
}

func (c *Compiler) wasmLower(x *compilation) {
	x.extension = cmp.Or[Extension](c.extender.Begin(), noExtension{})
	x.Admitted, x.generated = c.addGenerated(x.extension, x.Snapshot)
	x.Intermediate.Generated = x.generated.Objects
	x.report(x.generated.Diagnostics)
	c.lastInput = x.Snapshot
}

func (c *Compiler) wasmIR(x *compilation) { x.update(x.extension.Link(x.Admitted, x.Program)) }

func (c *Compiler) wasmXDS(x *compilation) {
	emitted := x.output.Resources
	x.report(c.rewrite(x.extension, x.Admitted, &x.output))
	x.output.Resources = c.emitter.MergeChains(x.output.Resources)
	c.addKeys(x, emitted) // last, so that no Wasm module receives them
}

// addGenerated returns the snapshot with the objects that the extension generates from unknown kinds.
func (c *Compiler) addGenerated(x Extension, s *snapshot.Snapshot) (*snapshot.Snapshot, Lowered) {
	e := &c.extensionState
	e.unguarded = map[snapshot.Ref]bool{}
	lowered := x.Lower(s, func(k snapshot.GroupKind) bool { return c.byKind[k] != nil && !api.IsForeignPolicy(k) })
	if len(lowered.Objects) == 0 && len(e.objects)+len(e.standIns) == 0 {
		e.snapshot = s
		return s, lowered
	}
	now := make(map[snapshot.Ref]*snapshot.Object, len(lowered.Objects))
	var changed, lost []*snapshot.Object
	for _, o := range lowered.Objects {
		if o.Withheld {
			lost = append(lost, o)
			continue
		}
		if lowered.Untranslated[o.Root().Ref] && !c.standInReaches(o) {
			e.unguarded[o.Parent.Ref] = true
		}
		existing := s.Get(o.GroupKind(), o.Namespace, o.Name)
		if c.isPreview && existing != nil && existing.Root().Ref == o.Root().Ref {
			continue // The input of a preview has the generated objects, with their mutations.
		}
		taken := existing != nil || now[o.Ref] != nil
		if d := checkGenerated(o, taken); d != nil {
			if o.GroupKind() == v1alpha1.KindRoutePolicy && !api.HasOnlyTrafficSettings(o.Parent.GroupKind()) {
				lost = append(lost, o)
				e.unguarded[o.Parent.Ref] = true
				d.Message += "; the routes that this object generates or guards return 503"
			}
			lowered.Diagnostics = append(lowered.Diagnostics, *d)
			continue
		}
		if last := e.objects[o.Ref]; last != nil && last.Hash == o.Hash {
			now[o.Ref] = last
		} else {
			now[o.Ref], changed = o, append(changed, o)
		}
	}
	put := slices.Clone(changed)
	var removed []snapshot.Ref
	for ref := range e.objects {
		if now[ref] == nil && s.Get(ref.GroupKind(), ref.Namespace, ref.Name) == nil {
			removed = append(removed, ref)
		}
	}
	for _, ch := range s.Changes(c.lastInput) {
		if ch.New != nil {
			put = append(put, ch.New)
		} else if ref := ch.Ref(); now[ref] == nil {
			removed = append(removed, ref)
		}
	}
	slices.SortFunc(removed, snapshot.Ref.Compare)
	e.snapshot = e.snapshot.Derive(put, slices.Compact(removed), s.Findings())
	for _, o := range changed {
		now[o.Ref] = e.snapshot.Get(o.GroupKind(), o.Namespace, o.Name)
	}
	e.objects, e.standIns = now, c.standInsFor(lost)
	withStandIns := now
	if len(e.standIns) > 0 {
		withStandIns = maps.Clone(now)
		maps.Copy(withStandIns, e.standIns)
	}
	c.diagnostics.setGenerated(withStandIns)
	return e.snapshot, lowered
}

// extensionEdits returns the linker's changes for the fragments that an extension generated, sorted by reference.
func (c *Compiler) extensionEdits(now map[snapshot.Ref]*ir.Fragments) []linker.Change {
	prev := c.extensionState.fragments
	c.extensionState.fragments = now
	var edits []linker.Change
	for ref, f := range now {
		if prev[ref] != f {
			edits = append(edits, linker.Change{Ref: ref, Old: prev[ref], New: f})
		}
	}
	for ref, f := range prev {
		if now[ref] == nil {
			edits = append(edits, linker.Change{Ref: ref, Old: f})
		}
	}
	slices.SortFunc(edits, func(a, b linker.Change) int { return a.Ref.Compare(b.Ref) })
	return edits
}

// rewrite lets the extension modify the resources, replaces the rejected ones, and queues the new ones for validation.
func (c *Compiler) rewrite(x Extension, s *snapshot.Snapshot, out *envoy.Output) []snapshot.Diagnostic {
	e := &c.extensionState
	set, diagnostics := x.Emit(s, out.Resources)
	if sameSet(set, out.Resources) && len(e.rewritten) == 0 {
		return diagnostics
	}
	final := ir.ResourceSet{}
	for url, rs := range set {
		final[url] = slices.Clone(rs)
	}
	diagnostics = append(diagnostics, c.restoreReferenced(x, out.Resources, final)...)
	hasFallbacks := false
	for _, url := range writableTypes {
		if slices.Equal(final[url], out.Resources[url]) {
			continue // so that a patch of one type costs nothing for each resource of the others
		}
		isFullyClosed := map[*ir.Resource]bool{}
		unsubmitted := map[*ir.Resource]*rewrittenResource{}
		// An aggregate cluster refers to other clusters, so one rejection can cause more within the same type.
		for again := true; again; {
			again = false
			around := envoy.Around(final, e.needsOf)
			for i, r := range final[url] {
				original := ir.Find(out.Resources[url], r.Name)
				if r == original || isFullyClosed[r] {
					continue
				}
				changed := e.changedPart(r, original)
				w := e.rewritten[changed]
				if w == nil {
					w = &rewrittenResource{units: envoy.Pieces(changed)}
					e.rewritten[changed] = w
				}
				w.used = true
				if !w.submitted {
					unsubmitted[r] = w
				}
				text := c.rejection(changed, w.units, around)
				if text == "" {
					continue
				}
				fallback := original
				if g, ok := x.(GuardingExtension); ok && !g.Optional(r) {
					closed, parts := envoy.CloseParts(changed, func(part *ir.Resource) string { return c.rejection(part, envoy.Pieces(part), around) })
					if closed == nil || w.fallback == nil || w.fallback.Version != closed.Version {
						w.fallback = closed
					}
					fallback = w.fallback
					isFullyClosed[fallback] = parts == nil // a partly closed resource still needs validation
					diagnostics = append(diagnostics, g.Closed(r, parts, text)...)
				} else {
					diagnostics = append(diagnostics, x.Refused(r, text)...)
				}
				if fallback != nil {
					final[url][i] = fallback
				} else if final[url] = slices.Delete(final[url], i, i+1); len(final[url]) == 0 {
					delete(final, url)
				}
				hasFallbacks = true
				again = true
				break
			}
		}
		for _, r := range final[url] {
			if w := unsubmitted[r]; w != nil && !w.submitted {
				w.submitted = true
				out.Changed = append(out.Changed, w.units...)
			}
		}
	}
	if hasFallbacks { // A fallback may refer to a removed resource.
		diagnostics = append(diagnostics, c.restoreReferenced(x, out.Resources, final)...)
	}
	e.sweep()
	out.Resources = final
	return diagnostics
}

// rejection returns the reason why Envoy or the back end rejects a resource with these units, or "".
func (c *Compiler) rejection(r *ir.Resource, units []*ir.Unit, around *envoy.Surroundings) string {
	if text := c.emitter.Verdict(units); text != "" {
		return text
	}
	return c.emitter.Against(r, around)
}

// restoreReferenced restores the resources that the extension removed although they are still referenced.
func (c *Compiler) restoreReferenced(x Extension, before, now ir.ResourceSet) (diagnostics []snapshot.Diagnostic) {
	restorable := []string{ir.TypeEndpoint, ir.TypeCluster, ir.TypeRouteConfig}
	lacks := func(url string) bool { return !hasAllNames(now[url], before[url]) }
	if !slices.ContainsFunc(restorable, lacks) {
		return nil // without decoding every resource
	}
	var pending []*ir.Resource
	for _, url := range slices.Sorted(maps.Keys(now)) {
		pending = append(pending, now[url]...)
	}
	for ; len(pending) > 0; pending = pending[1:] {
		for url, name := range c.extensionState.needsOf(pending[0]).References() {
			removed := ir.Find(before[url], name)
			if removed == nil || !slices.Contains(restorable, url) || ir.Find(now[url], name) != nil {
				continue
			}
			const reason = "it is still referenced"
			if g, ok := x.(GuardingExtension); ok && !g.Optional(removed) {
				diagnostics = append(diagnostics, g.Closed(removed, nil, reason)...)
				removed = envoy.Closed(removed)
			} else {
				diagnostics = append(diagnostics, x.Refused(removed, reason)...)
			}
			now[url], pending = append(now[url], removed), append(pending, removed)
			slices.SortFunc(now[url], func(a, b *ir.Resource) int { return strings.Compare(a.Name, b.Name) })
		}
	}
	return diagnostics
}

// hasAllNames reports whether each of the wanted resources has a namesake in the list. Both are sorted by name.
func hasAllNames(list, wanted []*ir.Resource) bool {
	for _, r := range wanted {
		for len(list) > 0 && list[0].Name != r.Name {
			list = list[1:]
		}
		if len(list) == 0 {
			return false
		}
	}
	return true
}

// sameSet reports whether two sets have the same resources, by pointer.
func sameSet(a, b ir.ResourceSet) bool { return maps.EqualFunc(a, b, ir.SameNodes) }

var codeNameConflict = snapshot.Notice.Code("CH-EXTEND-001", "A Wasm module generates an object that already exists",
	"A Wasm module translates this object to an object whose name is already in use. If that is a generated RoutePolicy or its "+
		"route, the custom object's routes and the policy's targets respond with 503, so that they are not served unguarded.",
	"Rename one of the two. The existing object takes precedence.")
