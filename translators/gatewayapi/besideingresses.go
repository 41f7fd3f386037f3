package gatewayapi

import (
	"slices"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/translators/emissary"
)

// RoutesBesideIngresses returns the HTTPRoutes that name such a Gateway or one of its ListenerSets, by namespace.
func RoutesBesideIngresses(v *snapshot.View, options emissary.Options) map[string][]*snapshot.Object {
	get := func(r snapshot.Ref) *snapshot.Object { return v.Get(r.GroupKind(), r.Namespace, r.Name) }
	routes := map[string][]*snapshot.Object{}
	for o := range v.List(api.KindHTTPRoute) {
		for _, ref := range ParentRefs(o.Spec) {
			parent := get(Parent(o, &ref).Ref())
			if parent != nil && parent.GroupKind() == api.KindListenerSet {
				gateway, _ := api.GatewayOf(parent)
				parent = get(gateway)
			}
			if parent != nil && ServesIngresses(parent, options) {
				routes[o.Namespace] = append(routes[o.Namespace], o)
			}
		}
	}
	return routes
}

// NamesHost reports whether one of an HTTPRoute's hostnames covers the name.
func NamesHost(route *snapshot.Object, name string) bool {
	spec, ok := route.Spec.(*gw.HTTPRouteSpec)
	return ok && slices.ContainsFunc(validHostnames(spec.Hostnames), func(h string) bool { return hostname.Covers(h, name) })
}
