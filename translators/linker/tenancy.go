package linker

import (
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
)

// SetGrants sets the tenants, or nil for none. While they are isolated, no tenant's fragments change how another's are linked:
//
//   - Virtual hosts always ignore the port in a request's host.
//   - A real host does not remove the default hosts of other tenants.
//   - A wildcard host or section of a namespace without a Tenant does not receive a tenant's host.
//   - HTTPRoutes and GRPCRoutes compete for a host only within one tenant.
//
// A tenant's host or section also inherits the guards of the port that it shares with the platform.
func (l *Linker) SetGrants(g *tenancy.Grants) {
	l.grants, l.topologyDirty = g, true
}

func (l *Linker) tenantOf(o *snapshot.Object) *tenancy.Tenant {
	if o == nil || !l.grants.Enforced() {
		return nil
	}
	return l.grants.Owner(o.Namespace).Tenant
}
