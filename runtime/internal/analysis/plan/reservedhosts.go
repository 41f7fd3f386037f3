package plan

import (
	"cmp"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/hostnames"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
)

// compareReservedHosts records the hosts that a Tenant takes from a wildcard route. compareReach cannot see those, because the
// route keeps its wildcard.
func (c *comparer) compareReservedHosts() {
	grants := c.now.result.Intermediate.Grants
	losses := hostnames.LostToTenants(c.old.program, c.old.result.Intermediate.Grants, grants)
	if len(losses) == 0 {
		return
	}
	type objectHost struct {
		object snapshot.Ref
		host   string
	}
	isServed := map[objectHost]bool{}
	for _, p := range c.placements {
		isServed[objectHost{p.object, p.host}] = true
	}
	sources := grantSources(grants)
	for _, loss := range losses {
		if !isUsers(loss.Route) {
			continue
		}
		object := loss.Route.Origins[0]
		for wildcard := range hostname.Covering(loss.Host) {
			if wildcard == loss.Host || !isServed[objectHost{object, wildcard}] {
				continue
			}
			var source Source
			if c.followsRequests {
				source = c.now.located(sources[loss.Host])
			}
			lost := difference{
				old:       &Setting{Field: "hostnames", Value: wildcard},
				now:       &Setting{Field: "hostnames", Value: wildcard + " except " + loss.Host},
				mayReject: true,
			}
			c.groupOf(lost, source, false).add(c.now.written(object), "")
			break
		}
	}
}

// grantSources returns a field of a Tenant for each host that is granted or excepted.
func grantSources(grants *tenancy.Grants) map[string]Source {
	sources := map[string]Source{}
	for _, t := range grants.Tenants {
		tenant := snapshot.Ref{Group: tenancy.Kind.Group, Kind: tenancy.Kind.Kind, Name: t.Name}
		for _, host := range t.Hosts {
			sources[host] = Source{Object: tenant, Field: "spec.hosts"}
		}
		for _, p := range t.Paths {
			sources[p.Host] = cmp.Or(sources[p.Host], Source{Object: tenant, Field: "spec.paths"})
		}
		for _, p := range t.Except {
			sources[p.Host] = cmp.Or(sources[p.Host], Source{Object: tenant, Field: "spec.except"})
		}
	}
	return sources
}
