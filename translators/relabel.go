package translators

import (
	"encoding/json"
	"maps"
	"reflect"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// A release often changes only labels. Equal routes then keep their pointers, so that they are not emitted and validated again.
// Any other edit gets new pointers, because later passes cache by route and also read the specs of routes and Services.

// onlyRelabels reports whether the routes of a compile may keep their pointers.
func (c *Compiler) onlyRelabels(x *compilation) bool {
	// Wasm modules and merge policies receive whole objects, so their results can depend on labels.
	hasMergePolicies := c.merger != nil && c.merger.DefaultsRevision() != nil
	if c.delta.untracked || c.extensionState.attacher != nil || hasMergePolicies {
		return false
	}
	return len(x.changes) > 0 && !slices.ContainsFunc(x.changes, changesMoreThanLabels)
}

func changesMoreThanLabels(ch snapshot.Change) bool {
	a, b := ch.Old, ch.New
	switch kind := ch.Ref().GroupKind(); {
	case kind == snapshot.KindEndpointSlice, kind == snapshot.KindEndpoints:
		return false // They change during the same release, and no cache of routes depends on them.
	case a == nil, b == nil, maps.Equal(a.Labels, b.Labels):
		return true
	}
	relabeled := *a
	relabeled.Labels, relabeled.Raw, relabeled.Hash, relabeled.Source.Text = b.Labels, b.Raw, b.Hash, b.Source.Text
	return !reflect.DeepEqual(&relabeled, b) || !reflect.DeepEqual(contentOf(a), contentOf(b))
}

// contentOf returns the fields of Raw other than metadata and status. Some kinds, such as Ingress, have no decoded Spec.
func contentOf(o *snapshot.Object) (fields map[string]json.RawMessage) {
	_ = json.Unmarshal(o.Raw, &fields) // Raw is a JSON object, or nil for a Secret.
	delete(fields, "metadata")
	delete(fields, "status")
	return fields
}

// keepEqualRoutes returns fragments that equal now, with the routes of old if those are all equal. Both may be nil.
func keepEqualRoutes(old, now *ir.Fragments) *ir.Fragments {
	if reflect.DeepEqual(old, now) {
		return old
	}
	if old == nil || now == nil || !reflect.DeepEqual(old.Clusters, now.Clusters) {
		return now
	}
	if !slices.EqualFunc(old.Routes, now.Routes, func(a, b *ir.RouteFragment) bool { return reflect.DeepEqual(a.Route, b.Route) }) {
		return now
	}
	kept := *now
	kept.Routes = slices.Clone(now.Routes)
	for i, f := range now.Routes {
		kept.Routes[i] = new(*f)
		kept.Routes[i].Route = old.Routes[i].Route
	}
	return &kept
}
