package linker

import (
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/translators/ir"
	"slices"
)

// SetGrants sets the tenants, or nil for none. While they are isolated, no tenant's fragments change how another's are linked:
//
//   - Virtual hosts always ignore the port in a request's host.
//   - A real host does not remove the default hosts of other tenants.
//   - A wildcard host or section of a namespace without a Tenant does not receive a tenant's host.
//   - Another owner's HTTPRoute for a wider host name does not limit a GRPCRoute to gRPC requests.
//
// A tenant's host or section also inherits the guards of the port that it shares with the platform.
func (l *Linker) SetGrants(g *tenancy.Grants) {
	move := g.MoveSince(l.grants)
	l.topologyDirty = l.topologyDirty || move == nil || l.hasHostsIn(move.Moved)
	l.grants = g
	for _, s := range l.routes.sets {
		for _, group := range s.groups {
			s.dirty = s.dirty || matchesAllGRPCMethods(group.fragments[0])
		}
	}
}

// hasHostsIn reports whether the topology depends on the owner of one of the namespaces. Those of HTTP routes do not shape it.
func (l *Linker) hasHostsIn(namespaces map[string]bool) bool {
	isIn := func(o *snapshot.Object) bool { return o != nil && namespaces[o.Namespace] }
	isHostIn := func(h *ir.HostFragment) bool { return isIn(h.Origin) }
	isSectionIn := func(s *ir.SectionFragment) bool { return isIn(s.Origin) || namespaces[s.Gateway.Namespace] }
	isStreamIn := func(r *ir.TCPRouteFragment) bool { return isIn(r.Origin) }
	for _, f := range l.structural {
		hasSection := slices.ContainsFunc(f.Sections, isSectionIn) || slices.ContainsFunc(f.RejectedSections, isSectionIn)
		if hasSection || slices.ContainsFunc(f.Hosts, isHostIn) || slices.ContainsFunc(f.TCPRoutes, isStreamIn) {
			return true
		}
	}
	return false
}

func (l *Linker) tenantOf(o *snapshot.Object) *tenancy.Tenant {
	if o == nil || !l.grants.Enforced() {
		return nil
	}
	return l.grants.Owner(o.Namespace).Tenant
}

// ofPlatform reports whether both the section and its Gateway are in platform namespaces.
func (l *Linker) ofPlatform(s *ir.SectionFragment) bool {
	return l.onPlatformGateway(s) && l.IsPlatform(s.Origin.Namespace)
}

// onPlatformGateway is also true for a team's ListenerSet, which has the client settings of its Gateway.
func (l *Linker) onPlatformGateway(s *ir.SectionFragment) bool {
	return l.IsPlatform != nil && s.Origin != nil && l.IsPlatform(s.Gateway.Namespace)
}
