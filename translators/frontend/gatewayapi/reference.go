package gatewayapi

import (
	"slices"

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

// NamesListener reports whether the object of a route, in its version in objects, names the host's listener or its port.
func NamesListener(objects *snapshot.Snapshot, r *ir.Route, host *ir.VirtualHost, port uint32) bool {
	o := objects.Get(r.Origins[0].GroupKind(), r.Origins[0].Namespace, r.Origins[0].Name)
	if o == nil || host.Listener == "" {
		return false
	}
	return slices.ContainsFunc(ParentRefs(o.Spec), func(ref gw.ParentReference) bool {
		if !slices.Contains(host.Origins, Parent(o, &ref).Ref()) {
			return false
		}
		if ref.SectionName != nil {
			return string(*ref.SectionName) == host.Listener
		}
		return ref.Port != nil && uint32(*ref.Port) == port
	})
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
