package access

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"sync"

	policy "github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/runtime/internal/system/problem"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/listutil"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// Edit describes how one object changed.
type Edit struct {
	Object snapshot.Ref `json:"object"`
	// Change is "added", "removed" or "changed".
	Change string `json:"change"`
	// Fields are those that differ in a changed object. Values are left out, because they can be credentials.
	Fields []string `json:"fields,omitempty"`
	// MoreFields counts the fields beyond maxEditedFields.
	MoreFields int `json:"moreFields,omitempty"`
}

// maxEditedFields bounds Edit.Fields. An Ingress with many renamed paths has a change for each, and each change repeats the edit.
const maxEditedFields = 100

// causes knows which objects differ between two results.
type causes struct {
	old, now *translators.Result
	changed  map[snapshot.Ref][]snapshot.Ref // to the objects that the user edits
	all      []snapshot.Ref
	edited   map[snapshot.Ref]Edit // see edits
}

func newCauses(old, now *translators.Result) causes {
	c := causes{old: old, now: now, changed: map[snapshot.Ref][]snapshot.Ref{}, edited: map[snapshot.Ref]Edit{}}
	written := sync.OnceValue(func() []snapshot.Change { return now.Snapshot.Changes(old.Snapshot) })
	mutators := sync.OnceValue(func() map[snapshot.Ref][]snapshot.Ref { return c.editedMutators(written()) })
	for _, change := range now.Admitted.Changes(old.Admitted) {
		if o := cmp.Or(change.New, change.Old); differs(change.Old, change.New) {
			c.changed[o.Ref] = c.sourcesOf(o, written)
			if c.isUnedited(o.Ref) && mutators()[o.Ref] != nil {
				c.changed[o.Ref] = mutators()[o.Ref]
			}
			c.all = append(c.all, c.changed[o.Ref]...)
		}
	}
	return c
}

// isUnedited reports whether both inputs have the same version of an object, before any mutation.
func (c causes) isUnedited(ref snapshot.Ref) bool {
	old := c.old.Snapshot.Get(ref.GroupKind(), ref.Namespace, ref.Name)
	now := c.now.Snapshot.Get(ref.GroupKind(), ref.Namespace, ref.Name)
	return old != nil && now != nil && !differs(old, now)
}

// editedMutators returns, by object, the edited Policies that set one of its fields in either result.
func (c causes) editedMutators(written []snapshot.Change) map[snapshot.Ref][]snapshot.Ref {
	edited := map[string][]snapshot.Ref{}
	for _, change := range written {
		if ref := change.Ref(); ref.GroupKind() == policy.KindPolicy && differs(change.Old, change.New) {
			edited[ref.Name] = append(edited[ref.Name], ref)
		}
	}
	mutators := map[snapshot.Ref][]snapshot.Ref{}
	for _, d := range slices.Concat(c.old.Diagnostics, c.now.Diagnostics) {
		if d.Code == nil || !problem.IsFieldSetByPolicy(d.Code) {
			continue
		}
		name := d.Policy[strings.LastIndex(d.Policy, "/")+1:] // The ID of a tenant's Policy is "TENANT/NAME".
		if refs := edited[name]; len(refs) > 0 {
			mutators[d.Object] = append(mutators[d.Object], refs...)
		}
	}
	for object, refs := range mutators {
		slices.SortFunc(refs, snapshot.Ref.Compare)
		mutators[object] = slices.Compact(refs)
	}
	return mutators
}

// sourcesOf returns the objects that the user has edited to change an object. If the source of a generated object is unchanged, those
// are the edited custom objects that the source names, as a route names a Middleware.
func (c causes) sourcesOf(o *snapshot.Object, written func() []snapshot.Change) (sources []snapshot.Ref) {
	root := o.Root()
	if o.Parent != nil && !differs(find(c.old, root.Ref), find(c.now, root.Ref)) {
		for _, change := range written() {
			ref := change.Ref()
			if ref.Group == root.Group && differs(change.Old, change.New) && bytes.Contains(root.Raw, []byte(`"`+ref.Name+`"`)) {
				sources = append(sources, ref)
			}
		}
	}
	if sources == nil {
		return []snapshot.Ref{root.Ref}
	}
	slices.SortFunc(sources, snapshot.Ref.Compare)
	return sources
}

// of returns the changed objects closest to the widening. services are the edited objects by which it reaches a further place.
func (c causes) of(w *Widening, services []snapshot.Ref) []snapshot.Ref {
	var guards []ir.Origin
	for _, x := range w.Weakenings {
		guards = append(guards, x.Origins...)
	}
	routes := slices.Concat(w.Origins, w.BaselineOrigins)
	if forwards(w.Route) {
		for _, m := range w.Route.Forward.Mirrors { // A shadow Mapping is an object of its own.
			routes = append(routes, m.Origins...)
		}
	}
	var policies []ir.Origin // They can change a route's rewrite or response.
	for _, r := range []*ir.Route{w.Route, w.Baseline} {
		if r != nil {
			policies = append(policies, r.Policies...)
		}
	}
	out := []snapshot.Ref{}
	for _, origins := range [][]ir.Origin{guards, routes, slices.Concat(w.Hosts, w.BaselineHosts), w.Listeners, policies} {
		for _, origin := range origins {
			for _, ref := range c.changed[origin] {
				if !slices.Contains(out, ref) {
					out = append(out, ref)
				}
			}
		}
		if len(out) > 0 {
			break
		}
	}
	if len(out)+len(services) > 0 {
		return append(slices.DeleteFunc(out, listutil.Membership(services)), services...)
	}
	// Objects that others refer to, such as a TLSContext or a Secret, are the origin of no route.
	const most = 10
	for _, ref := range c.all {
		isRoute := strings.HasSuffix(ref.Kind, "Mapping") || strings.HasSuffix(ref.Kind, "Route")
		isEndpoints := strings.HasPrefix(ref.Kind, "Endpoint")
		if !isRoute && !isEndpoints && len(out) < most && !slices.Contains(out, ref) {
			out = append(out, ref)
		}
	}
	if len(out) == 0 {
		return append(out, c.all[:min(most, len(c.all))]...)
	}
	return out
}

// edits describes the changes of the objects.
func (c causes) edits(refs []snapshot.Ref) (out []Edit) {
	for _, ref := range refs {
		if _, cached := c.edited[ref]; !cached {
			c.edited[ref] = c.edit(ref)
		}
		out = append(out, c.edited[ref])
	}
	return out
}

func (c causes) edit(ref snapshot.Ref) Edit {
	old, now := find(c.old, ref), find(c.now, ref)
	switch {
	case old == nil:
		return Edit{Object: ref, Change: "added"}
	case now == nil:
		return Edit{Object: ref, Change: "removed"}
	case ref.GroupKind() == snapshot.KindSecret:
		return Edit{Object: ref, Change: "changed", Fields: []string{"data"}}
	}
	fields := changedFields("", editableFields(old), editableFields(now))
	listed := min(len(fields), maxEditedFields)
	return Edit{Object: ref, Change: "changed", Fields: fields[:listed], MoreFields: len(fields) - listed}
}

// find returns the version of an object that was compiled, or else the one that a policy denied.
func find(r *translators.Result, ref snapshot.Ref) *snapshot.Object {
	return cmp.Or(r.Admitted.Get(ref.GroupKind(), ref.Namespace, ref.Name), r.Snapshot.Get(ref.GroupKind(), ref.Namespace, ref.Name))
}

// editableFields returns the object without the fields that the API server maintains.
func editableFields(o *snapshot.Object) map[string]any {
	fields := map[string]any{}
	_ = json.Unmarshal(o.Raw, &fields) // the source has decoded it before
	metadata, _ := fields["metadata"].(map[string]any)
	annotations, _ := metadata["annotations"].(map[string]any)
	if annotations == nil { // The first annotation is then a field of its own.
		annotations = map[string]any{}
	}
	delete(annotations, "kubectl.kubernetes.io/last-applied-configuration")
	delete(fields, "status")
	fields["metadata"] = map[string]any{"labels": metadata["labels"], "annotations": annotations}
	return fields
}

// changedFields returns the paths at which two JSON values differ.
func changedFields(path string, a, b any) (out []string) {
	mapA, isMapA := a.(map[string]any)
	mapB, isMapB := b.(map[string]any)
	listA, _ := a.([]any)
	listB, _ := b.([]any)
	switch {
	case isMapA && isMapB:
		keys := slices.AppendSeq(slices.Collect(maps.Keys(mapA)), maps.Keys(mapB))
		slices.Sort(keys)
		for _, key := range slices.Compact(keys) {
			out = append(out, changedFields(strings.TrimPrefix(path+"."+key, "."), mapA[key], mapB[key])...)
		}
	case len(listA) > 0 && len(listA) == len(listB):
		for i := range listA {
			out = append(out, changedFields(fmt.Sprintf("%s[%d]", path, i), listA[i], listB[i])...)
		}
	case !reflect.DeepEqual(a, b):
		out = []string{path}
	}
	return out
}

// gateways returns the sorted Gateways, ListenerSets or Listener resources that accept the requests of a widening.
func (c causes) gateways(w *Widening) (out []snapshot.Ref) {
	chain := w.site.conn.next.chain.Origins // the first opens the port
	for _, origins := range [][]ir.Origin{w.Hosts, chain[:min(1, len(chain))]} {
		for _, ref := range origins {
			switch {
			case ref.Kind == "Gateway" || ref.Kind == "Listener":
				out = append(out, ref)
			case ref.Kind == "ListenerSet":
				out = append(append(out, ref), c.parentOf(ref)...)
			}
		}
		if len(out) > 0 {
			break
		}
	}
	slices.SortFunc(out, snapshot.Ref.Compare)
	return slices.Compact(out)
}

// parentOf returns the Gateway of a ListenerSet, if it can be read.
func (c causes) parentOf(set snapshot.Ref) []snapshot.Ref {
	var fields struct {
		Spec struct {
			ParentRef struct{ Namespace, Name string }
		}
	}
	if o := find(c.now, set); o == nil || json.Unmarshal(o.Raw, &fields) != nil {
		return nil
	}
	parent := fields.Spec.ParentRef
	return []snapshot.Ref{{Group: set.Group, Kind: "Gateway", Namespace: cmp.Or(parent.Namespace, set.Namespace), Name: parent.Name}}
}
