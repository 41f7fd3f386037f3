package status

import (
	"cmp"
	"slices"

	"github.com/chancery-gateway/chancery/runtime/internal/evaluate/object"
	"github.com/chancery-gateway/chancery/runtime/internal/evaluate/salvage"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/translators/frontend/gatewayapi"
)

// generatedIndex connects the objects that Wasm modules generated with their sources.
type generatedIndex struct {
	bySource map[snapshot.Ref][]*snapshot.Object
	sources  map[snapshot.Ref]*snapshot.Object
}

func indexGenerated(o Observation) generatedIndex {
	x := generatedIndex{map[snapshot.Ref][]*snapshot.Object{}, map[snapshot.Ref]*snapshot.Object{}}
	for _, generated := range o.compiled().Intermediate.Generated {
		isInCluster := object.Get(o.Snapshot, generated.Ref) != nil
		if source := generated.Root(); !generated.Withheld && !isInCluster {
			x.bySource[source.Ref] = append(x.bySource[source.Ref], generated)
			x.sources[generated.Ref] = source
		}
	}
	return x
}

// addSources adds the source of each generated object in the set.
func (x generatedIndex) addSources(refs map[snapshot.Ref]bool) {
	for ref := range refs {
		if source := x.sources[ref]; source != nil {
			refs[source.Ref] = true
		}
	}
}

// belongsToOtherGateway reports whether the routes and targets of a custom object lead only to the classes of other controllers,
// even if this installation adopts them. The caller holds w.mu.
func (w *Writer) belongsToOtherGateway(o Observation, source *snapshot.Object) bool {
	objects := o.compiled().Admitted
	get := func(ref snapshot.Ref) *snapshot.Object {
		w.inputs.add(source.Ref, ref)
		return cmp.Or(object.Get(objects, ref), object.Get(o.Snapshot, ref))
	}
	// An object of another gateway's kind is that gateway's unless it reaches this one.
	isOthers := api.IsForeignPolicy(source.GroupKind()) || source.Group == api.KindSecurityPolicy.Group
	pending := append(slices.Clone(w.generated.bySource[source.Ref]), salvage.ApparentGuard(source, objects))
	for seen := map[*snapshot.Object]bool{nil: true}; len(pending) > 0; pending = pending[1:] {
		reached := pending[0]
		if seen[reached] {
			continue
		}
		seen[reached] = true
		switch {
		case api.HasListeners(reached.GroupKind()):
			if name, _ := controller(objects, reached, w.options.ID); name != "" {
				return false
			}
			isOthers = true
		case ofOtherInstallation(objects, reached, w.options.ID):
			isOthers = true
		case reached.IsRoute() && reached.Group != gatewayGroup:
			return false
		}
		for _, ref := range targetsAndParents(reached) {
			pending = append(pending, get(ref))
		}
	}
	return isOthers
}

func targetsAndParents(o *snapshot.Object) (refs []snapshot.Ref) {
	if policy, ok := o.Spec.(*v1alpha1.RoutePolicySpec); ok {
		for _, t := range policy.TargetRefs {
			refs = append(refs, snapshot.Ref{Group: cmp.Or(t.Group, gatewayGroup), Kind: t.Kind, Namespace: o.Namespace, Name: t.Name})
		}
	}
	for _, parent := range gatewayapi.ParentRefs(o.Spec) {
		refs = append(refs, gatewayapi.Parent(o, &parent).Ref())
	}
	return refs
}
