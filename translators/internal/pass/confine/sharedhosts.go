package confine

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/abbreviate"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// maxNamedHosts keeps a message readable in an Event.
const maxNamedHosts = 10

// noteSharedHosts takes the reserved hosts that a route without a Tenant loses, and records those that are shared by path.
func (c *confinement) noteSharedHosts(f *ir.RouteFragment, field string, reserved []string) {
	var shared []region
	for _, host := range reserved {
		if c.grants.IsInPaths(host) {
			shared = append(shared, region{host: host})
		}
	}
	if f.Hosts.Kind == ir.HostRegex {
		shared = matching(shared, f.Hosts.Value)
	}
	for _, r := range shared {
		c.lostShared = append(c.lostShared, r.host)
		c.lostAt = cmp.Or(c.lostAt, field)
	}
}

// warnAboutSharedHosts replaces the note about a narrowed route. Such a route stays accepted, and its team has no TenantReport.
func (c *confinement) warnAboutSharedHosts() {
	if len(c.lostShared) == 0 || len(c.result.Routes) == 0 {
		return
	}
	c.result.Diagnostics = without(c.result.Diagnostics, func(d snapshot.Diagnostic) bool {
		return d.Code == codeNarrowed && d.Path == c.lostAt
	})
	slices.Sort(c.lostShared)
	hosts := abbreviate.List(slices.Compact(c.lostShared), ", ", maxNamedHosts)
	message := fmt.Sprintf("the route does not serve %s, which tenants share by path, because this namespace has no Tenant", hosts)
	help := "ask the platform team for a Tenant with the route's paths, or name only the intended hosts"
	c.report(c.object.About(snapshot.Warning, codeNarrowed, c.lostAt, message, help))
}
