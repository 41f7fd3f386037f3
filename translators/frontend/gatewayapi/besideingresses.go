package gatewayapi

import (
	"slices"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
)

// routesByHost finds HTTPRoutes and GRPCRoutes by "namespace/hostname".
var routesByHost = snapshot.NewIndex("gatewayapi/routes-by-host", func(o *snapshot.Object) (keys []string) {
	for _, name := range routeHostnames(o) {
		keys = append(keys, o.Namespace+"/"+name)
	}
	return keys
}, api.KindHTTPRoute, api.KindGRPCRoute)

// routeHostnames returns "*" for a route without hostnames.
func routeHostnames(o *snapshot.Object) []string {
	var names []gw.Hostname
	switch spec := o.Spec.(type) {
	case *gw.HTTPRouteSpec:
		names = spec.Hostnames
	case *gw.GRPCRouteSpec:
		names = spec.Hostnames
	}
	if len(names) == 0 {
		return []string{"*"}
	}
	return validHostnames(names)
}

// RouteWithoutAlias returns a route of the namespace that serves a host on the listeners of Ingresses, but not its alias, or nil.
func RouteWithoutAlias(namespace, host, alias string, options emissary.Options, v *snapshot.View) *snapshot.Object {
	var found []*snapshot.Object
	for pattern := range hostname.CoveringByLabel(host) {
		for route := range v.Lookup(routesByHost, namespace+"/"+pattern) {
			listeners := sharedListenerNames(route, options, v)
			servesAlias := coversName(listeners, alias) && coversName(routeHostnames(route), alias)
			if coversName(listeners, host) && !servesAlias {
				found = append(found, route)
			}
		}
	}
	if len(found) == 0 {
		return nil
	}
	return slices.MinFunc(found, snapshot.OldestFirst)
}

func coversName(patterns []string, name string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool { return hostname.Covers(pattern, name) })
}

// sharedListenerNames returns the hostnames of the listeners that a route names, if their Gateway serves Ingresses.
func sharedListenerNames(route *snapshot.Object, options emissary.Options, v *snapshot.View) (names []string) {
	get := func(r snapshot.Ref) *snapshot.Object { return v.Get(r.GroupKind(), r.Namespace, r.Name) }
	for _, written := range ParentRefs(route.Spec) {
		ref := Parent(route, &written)
		owner := get(ref.Ref())
		if owner == nil || !isOnSharedAddress(owner, options, v) {
			continue
		}
		for _, l := range api.Listeners(owner) {
			if selectsListener(&ref, &l, portNumbering{isShared: true}) {
				names = append(names, hostnameOf(&l))
			}
		}
	}
	return names
}
