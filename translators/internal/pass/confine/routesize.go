package confine

import (
	"fmt"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// withinSizeLimit returns the object's routes, or none if they exceed the Tenant's maxRouteSize.
func (c *confinement) withinSizeLimit(routes []*ir.RouteFragment) []*ir.RouteFragment {
	tenant := c.owner.Tenant
	if tenant == nil || tenant.MaxRouteSize == nil || len(routes) == 0 || c.KeepExcess {
		return routes
	}
	size, limit := routeSize(c.object, routes), *tenant.MaxRouteSize
	if size <= limit || limit < 1 { // The Tenant has an error for such a limit.
		return routes
	}
	message := fmt.Sprintf("the route has %d combinations of a host and a match, but %s may have at most %d in one object", size, tenant, limit)
	c.reject(&violation{tenancy.CodeRouteSize, "spec.rules", message, "split the object, remove aliases of its hosts, or raise spec.maxRouteSize of the Tenant"}, "")
	return nil
}

// routeSize does not depend on listeners, so that an edit of a Gateway cannot take a route over the limit.
func routeSize(o *snapshot.Object, routes []*ir.RouteFragment) (size int) {
	switch spec := o.Spec.(type) {
	case *gw.HTTPRouteSpec:
		for _, rule := range spec.Rules {
			size += max(1, len(rule.Matches))
		}
		return max(1, size) * max(1, len(spec.Hostnames))
	case *gw.GRPCRouteSpec:
		for _, rule := range spec.Rules {
			size += max(1, len(rule.Matches))
		}
		return max(1, size) * max(1, len(spec.Hostnames))
	}
	// A path of an Ingress can have several fragments, such as a redirect to HTTPS. They have the same field.
	type place struct{ host, field string }
	places := map[place]bool{}
	for _, r := range routes {
		places[place{r.Hosts.Value, r.At}] = true
	}
	return len(places)
}
