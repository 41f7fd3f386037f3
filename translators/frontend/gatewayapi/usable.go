package gatewayapi

import (
	"slices"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
)

// UsableListeners returns the listeners of a Gateway that accept a tenant's route within the tenant's grants. A route without a
// kind stands for all routes of its namespace. The Gateway must be the platform's or the tenant's, and its class must belong to the
// installation id. The tenant may read the result: any other listener or Gateway could name another team.
func UsableListeners(v *snapshot.View, grants *tenancy.Grants, id string, route snapshot.Ref, gateway *snapshot.Object) (usable []gw.Listener) {
	spec, isGateway := gateway.Spec.(*gw.GatewaySpec)
	tenant := grants.Owner(route.Namespace).Tenant
	if !isGateway || tenant == nil || !isGranted(grants, tenant, gateway) {
		return nil
	}
	if OwnershipOf(gateway, &emissary.Options{AmbassadorID: id}, v) != Owned {
		return nil
	}
	for _, l := range spec.Listeners {
		takesKind := route.Kind == "" || allowsKind(&l, route.GroupKind())
		if takesKind && servesTenant(grants, tenant, &l) && allowsNamespace(v, &l, gateway, route.Namespace) {
			usable = append(usable, l)
		}
	}
	return usable
}

func isGranted(grants *tenancy.Grants, t *tenancy.Tenant, gateway *snapshot.Object) bool {
	if owner := grants.Owner(gateway.Namespace); !owner.Platform && owner.Tenant != t {
		return false
	}
	prefix := gateway.Namespace + "/"
	return t.Gateways == nil || slices.Contains(t.Gateways, prefix+gateway.Name) || slices.Contains(t.Gateways, prefix+"*")
}

// servesTenant reports whether a listener gets requests for one of the tenant's hosts, or for its TCP or UDP port.
func servesTenant(grants *tenancy.Grants, t *tenancy.Tenant, l *gw.Listener) bool {
	if !hasHostnames(l) {
		return grants.Port(int(l.Port)) == t
	}
	name := hostnameOf(l)
	if owner, _ := grants.Host(name); owner != nil {
		return owner == t
	}
	overlaps := func(host string) bool { return hostname.Overlaps(name, host) }
	// A TLSRoute takes a whole host, so a granted path is of no use there.
	sharesHost := func(p tenancy.Path) bool { return l.Protocol != gw.TLSProtocolType && overlaps(p.Host) }
	// An exact name without an owner is shared, so the same holds for the rest of a host that has an exception.
	isSharedPassthrough := l.Protocol == gw.TLSProtocolType && !hostname.IsWildcard(name)
	hasHost := slices.ContainsFunc(t.Hosts, overlaps) && !t.Excepts(tenancy.Path{Host: name}) && !isSharedPassthrough
	return hasHost || slices.ContainsFunc(t.Paths, sharesHost)
}
