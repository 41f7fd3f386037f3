package confine

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
)

// listsDNSNames reports whether an annotation has the names for which external-dns creates records. A tenant's hosts grant them.
func listsDNSNames(key string) bool {
	return key == "external-dns.kubernetes.io/hostname" || key == "external-dns.alpha.kubernetes.io/hostname"
}

// checkLoadBalancer rejects a Gateway that would get its own Service without the grant that the strict mode requires.
func (s *Stage) checkLoadBalancer(owner tenancy.Owner, o *snapshot.Object) *violation {
	needsGrant := s.grants.Mode == tenancy.Strict && o.GroupKind() == api.KindGateway && !owner.Tenant.Infrastructure.LoadBalancer
	if !needsGrant || !s.OwnsService(s.in, o) {
		return nil
	}
	return &violation{codePort, "spec.listeners", fmt.Sprintf("the Gateway needs its own load balancer, which is not granted to %s", owner.Tenant),
		"attach the routes to a Gateway of the platform, or set spec.infrastructure.loadBalancer in the Tenant"}
}

// confineService removes the labels and annotations that are not granted from the Service of a tenant's Gateway. The Service is
// in the platform's namespace, where they could choose its network or claim any DNS name.
func (c *confinement) confineService() {
	status, t := c.result.Status, c.owner.Tenant
	if t == nil || status == nil || status.Service == nil {
		return
	}
	service := *status.Service
	service.Labels, _ = c.splitByGrant("labels", service.Labels, t.Infrastructure.Labels)
	service.Annotations, service.Ungranted = c.splitByGrant("annotations", service.Annotations, t.Infrastructure.Annotations)
	c.result.Status = new(*status)
	c.result.Status.Service = &service
}

func (c *confinement) splitByGrant(field string, entries map[string]string, grants []string) (granted, ungranted map[string]string) {
	granted, ungranted = map[string]string{}, map[string]string{}
	for _, key := range slices.Sorted(maps.Keys(entries)) {
		if c.maySet(grants, key, entries[key]) {
			granted[key] = entries[key]
			continue
		}
		ungranted[key] = entries[key]
		help := fmt.Sprintf("remove it, or add %q to spec.infrastructure.%s of the Tenant", key+"="+entries[key], field)
		if listsDNSNames(key) { // granting the value could hand over another tenant's DNS name
			help = "list only names that spec.hosts of the Tenant grants"
		}
		c.report(c.object.About(snapshot.Warning, codeInfrastructure, fmt.Sprintf("spec.infrastructure.%s[%s]", field, key),
			fmt.Sprintf("%q is not granted to %s, so it is not copied to the Gateway's Service", key, c.owner.Tenant), help))
	}
	return granted, ungranted
}

// mayClaimAll reports whether every name of a comma-separated list is the tenant's.
func (c *confinement) mayClaimAll(names string) bool {
	return !slices.ContainsFunc(strings.Split(strings.ToLower(names), ","), func(name string) bool {
		return !c.grants.MayClaim(c.owner, strings.TrimSpace(name))
	})
}

// maySet reports whether the tenant may set a label or annotation to this value.
func (c *confinement) maySet(grants []string, key, value string) bool {
	if tenancy.Lists(grants, key, value) {
		return true
	}
	return listsDNSNames(key) && c.mayClaimAll(value)
}
