package salvage

import (
	"cmp"
	"crypto/sha256"
	"maps"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
)

// This file finds the routes that a custom object may guard when its Wasm module fails.

// ClosingPolicy returns a withheld policy for the JSON of a RoutePolicy that was generated from source. It returns nil if that has
// no guard or no target.
func ClosingPolicy(source *snapshot.Object, policy []byte) *snapshot.Object {
	kind := v1alpha1.KindRoutePolicy
	ref := snapshot.Ref{Group: kind.Group, Kind: kind.Kind, Namespace: source.Namespace, Name: source.Name}
	r := Rejected{Ref: ref, Document: &Document{json: policy}}
	o := r.withheldPolicy(r.policyParts())
	spec := o.Spec.(*v1alpha1.RoutePolicySpec)
	if !ClosesIfInvalid(o) || len(spec.TargetRefs)+len(spec.TargetSelectors) == 0 {
		return nil
	}
	o.Parent = source
	return o
}

// ApparentGuard returns a withheld policy for the targets that a custom object names, or nil if it names none.
func ApparentGuard(source *snapshot.Object, s *snapshot.Snapshot) *snapshot.Object {
	written := specOf(source)
	refs := appendTargets(nil, []any{written["targetRef"], written["targetRefs"]}, true)
	var selectors []any
	for _, entry := range asList(written["targetSelectors"]) {
		fields, ok := entry.(map[string]any)
		if !ok {
			continue
		}
		// The selectors of other gateways have these fields in addition to those of a RoutePolicy, and can select Gateways.
		maps.DeleteFunc(fields, func(name string, _ any) bool { return name == "group" || name == "sectionName" || name == "namespaces" })
		name, _ := fields["kind"].(string)
		kind := snapshot.GroupKind{Group: api.KindGateway.Group, Kind: name}
		if kind == api.KindGateway || kind == api.KindListenerSet {
			refs = append(refs, guessSelector(fields).resolve(s, kind, cmp.Or(source.Namespace, "default"))...)
		} else {
			selectors = append(selectors, fields)
		}
	}
	return GuardFor(source, refs, selectors)
}

// GuardFor returns a withheld policy that closes the targets on behalf of source, or nil if there are none.
func GuardFor(source *snapshot.Object, refs []v1alpha1.TargetRef, selectors []any) *snapshot.Object {
	if len(refs)+len(selectors) == 0 {
		return nil
	}
	spec := map[string]any{"targetRefs": refs, "targetSelectors": selectors, "ipDeny": []string{"0.0.0.0/0"}}
	return ClosingPolicy(source, encodeJSON(map[string]any{"spec": spec}))
}

// ForeignStandIns returns withheld copies of another gateway's policy, for its own targets and for those of its results of
// ClosingPolicy. Unlike those results, a copy does not close a route on which it is overridden or replaced by hand.
func ForeignStandIns(source *snapshot.Object, closing []*snapshot.Object) []*snapshot.Object {
	own := *source
	own.Parent, own.Withheld = source, true
	var refs []v1alpha1.TargetRef
	for _, o := range closing {
		refs = append(refs, o.Spec.(*v1alpha1.RoutePolicySpec).TargetRefs...)
	}
	if len(refs) == 0 {
		return []*snapshot.Object{&own}
	}
	spec := map[string]any{}
	maps.Copy(spec, specOf(source))
	for _, field := range []string{"targetRef", "targetSelectors", "selector"} {
		delete(spec, field)
	}
	spec["targetRefs"] = refs
	earlier := own
	earlier.Raw = encodeJSON(map[string]any{"spec": spec})
	sum := sha256.Sum256(earlier.Raw)
	copy(earlier.Hash[:], sum[:])
	return []*snapshot.Object{&own, &earlier}
}

// resolve returns a reference to each object that has the selector's labels. It ignores invalid expressions.
func (s guessedSelector) resolve(objects *snapshot.Snapshot, kind snapshot.GroupKind, namespace string) (refs []v1alpha1.TargetRef) {
	selector, err := metav1.LabelSelectorAsSelector(&metav1.LabelSelector{MatchLabels: s.MatchLabels, MatchExpressions: s.MatchExpressions})
	if err != nil {
		selector = labels.SelectorFromValidatedSet(s.MatchLabels)
	}
	for o := range snapshot.NewView(objects).ListIn(kind, namespace) {
		if selector.Matches(labels.Set(o.Labels)) {
			refs = append(refs, v1alpha1.TargetRef{Group: kind.Group, Kind: kind.Kind, Name: o.Name})
		}
	}
	return refs
}
