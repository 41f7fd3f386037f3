package status

import (
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/serving"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/translators/frontend/gatewayapi"
)

// addOrphans adds outcomes for the objects that are not translated because their class or parent is missing or rejected.
func addOrphans(outcomes map[snapshot.Ref]Outcome, selected selection, id string) {
	whole := selected.whole
	s := whole.Snapshot
	for _, k := range []snapshot.GroupKind{api.KindGateway, api.KindListenerSet} {
		for o := range selected.Snapshot.List(k) {
			if _, known := outcomes[o.Ref]; known {
				continue
			}
			name, _ := controller(s, o, id)
			parent, exists := parentOf(s, o)
			if name != "" || !exists || whole.lacksClass(parent) {
				outcomes[o.Ref] = Outcome{APIVersion: o.APIVersion, UID: o.UID, Generation: o.Generation, Foreign: name == "", Fault: notServed(parent, exists)}
			}
		}
	}
	for ref, out := range outcomes {
		if !out.Foreign {
			continue
		}
		route := s.Get(ref.GroupKind(), ref.Namespace, ref.Name)
		for _, parentRef := range gatewayapi.ParentRefs(route.Spec) {
			if parent := gatewayapi.Parent(route, &parentRef).Ref(); whole.isRejected(parent, id) {
				out.Parents, _ = untranslated(s, route, id)
				out.Foreign, out.Fault = false, join(out.Fault, notServed(parent, true))
				outcomes[ref] = out
			}
		}
	}
}

// untranslatedParent returns the Gateway or ListenerSet if it exists and has no translation, or else nil.
func (o Observation) untranslatedParent(ref snapshot.Ref) *snapshot.Object {
	if !api.HasListeners(ref.GroupKind()) || serving.FindStatus(o.Statuses, ref) != nil {
		return nil
	}
	return o.Snapshot.Get(ref.GroupKind(), ref.Namespace, ref.Name)
}

// isRejected reports whether a Gateway or ListenerSet of the installation has no translation.
func (o Observation) isRejected(parent snapshot.Ref, id string) bool {
	name, _ := controller(o.Snapshot, o.untranslatedParent(parent), id)
	return name != ""
}

// lacksClass reports whether a Gateway has no translation because its GatewayClass does not exist.
func (o Observation) lacksClass(ref snapshot.Ref) bool {
	gateway := o.untranslatedParent(ref)
	if gateway == nil || ref.GroupKind() != api.KindGateway {
		return false
	}
	_, exists := parentOf(o.Snapshot, gateway)
	return !exists
}

// ancestorsOf returns the Gateways and ListenerSets that decide whether an object without a translation is ours.
func ancestorsOf(s *snapshot.Snapshot, o *snapshot.Object) (ancestors []snapshot.Ref) {
	if spec, ok := o.Spec.(*gw.ListenerSetSpec); ok {
		return []snapshot.Ref{gatewayapi.ParentGateway(o, spec)}
	}
	for _, parentRef := range gatewayapi.ParentRefs(o.Spec) {
		ref := gatewayapi.Parent(o, &parentRef).Ref()
		ancestors = append(ancestors, ref)
		if set := s.Get(ref.GroupKind(), ref.Namespace, ref.Name); set != nil && ref.GroupKind() == api.KindListenerSet {
			ancestors = append(ancestors, ancestorsOf(s, set)...)
		}
	}
	return ancestors
}

// parentOf returns the class of a Gateway, or the Gateway of a ListenerSet.
func parentOf(s *snapshot.Snapshot, o *snapshot.Object) (parent snapshot.Ref, exists bool) {
	switch spec := o.Spec.(type) {
	case *gw.GatewaySpec:
		parent = snapshot.Ref{Group: gatewayGroup, Kind: api.KindGatewayClass.Kind, Name: string(spec.GatewayClassName)}
	case *gw.ListenerSetSpec:
		parent = gatewayapi.ParentGateway(o, spec)
	}
	return parent, s.Get(parent.GroupKind(), parent.Namespace, parent.Name) != nil
}

func notServed(parent snapshot.Ref, exists bool) string {
	if !exists {
		return fmt.Sprintf("%s does not exist", parent)
	}
	return fmt.Sprintf("%s is not accepted; see its status", parent)
}

// wroteStatus reports whether Chancery has written the object's status. Without a class, nothing else identifies its controller.
func wroteStatus(o *unstructured.Unstructured) bool {
	return slices.ContainsFunc(o.GetManagedFields(), func(e metav1.ManagedFieldsEntry) bool { return e.Manager == "chancery" && e.Subresource == "status" })
}
