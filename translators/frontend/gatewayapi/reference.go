package gatewayapi

import (
	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// Parent returns an object's parentRef with the defaults filled in. The default parent is a Gateway in the object's
// namespace.
func Parent(of *snapshot.Object, r *gw.ParentReference) ir.ParentRef {
	return ir.ParentRef{
		Group:       string(value(r.Group, gw.GroupName)),
		Kind:        string(value(r.Kind, "Gateway")),
		Namespace:   namespaceOf(r.Namespace, of),
		Name:        string(r.Name),
		SectionName: string(value(r.SectionName, "")),
		Port:        value(r.Port, 0),
	}
}

// namespaceOf returns the namespace of a reference, which defaults to that of the object that has the reference.
func namespaceOf(namespace *gw.Namespace, from *snapshot.Object) string {
	return string(value(namespace, gw.Namespace(from.Namespace)))
}

// ParentGateway returns the Gateway that a ListenerSet names.
func ParentGateway(set *snapshot.Object, spec *gw.ListenerSetSpec) snapshot.Ref {
	parent, _ := api.GatewayOf(&snapshot.Object{Ref: set.Ref, Spec: spec})
	return parent
}

// ParentRefs returns the parentRefs of a route's spec, or nil for any other spec.
func ParentRefs(spec any) []gw.ParentReference { return api.ParentRefs(spec) }
