package translators

import (
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/internal/confine"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// confineObjects removes the objects that exceed their tenant's grant from the admitted ones, and confines the fragments of Wasm
// modules. It adds its diagnostics to low.
func (c *Compiler) confineObjects(admitted *snapshot.Snapshot, low *Lowered) *snapshot.Snapshot {
	if c.options.Grants == nil {
		return admitted
	}
	if grants := c.options.Grants(); grants != c.tenancy.Grants() {
		c.tenancy, c.grantsChanged = confine.New(grants, c.serves), true
		c.linker.SetGrants(grants)
	}
	if c.tenancy == nil {
		return admitted
	}
	out, rejected := c.tenancy.Objects(c.extended.snapshot, admitted)
	fragments, confined := c.tenancy.ModuleFragments(low.Fragments)
	low.Fragments, low.Diagnostics = fragments, slices.Concat(low.Diagnostics, rejected, confined)
	return out
}

// confineBackends keeps the linked clusters of tenants within their grants, and returns warnings about their Services and
// endpoints. It adds to stale the Services whose endpoint sets must be rebuilt for that.
func (c *Compiler) confineBackends(changes []snapshot.Change, stale map[service]bool) []snapshot.Diagnostic {
	if grants := c.tenancy.Grants(); grants != c.endpoints.grants {
		c.endpoints.grants = grants
		for k := range c.endpoints.wanted {
			stale[k] = true
		}
	}
	if c.tenancy == nil {
		return nil
	}
	c.linked.Program, c.linked.Requests = c.tenancy.Clusters(c.linked.Program, c.linked.Requests, changes)
	c.tenancy.Endpoints(changes, stale)
	return c.tenancy.BackendWarnings()
}

// serves reports whether the object is meant for this installation, and not for another ambassador_id or GatewayClass.
func (c *Compiler) serves(s *snapshot.Snapshot, o *snapshot.Object) bool {
	switch front := c.byKind[o.GroupKind()].(type) {
	case nil:
		return false
	case interface{ Owns(*snapshot.Object) bool }:
		return front.Owns(o)
	default:
		f := front.Lower(o, snapshot.NewView(s))
		return f != nil && f.Status != nil
	}
}

// confined runs a front end for the object, which is nil for global configuration, within the grant of the object's owner.
func (c *Compiler) confined(o *snapshot.Object, v *snapshot.View, translate func() *ir.Fragments) *ir.Fragments {
	if c.tenancy == nil {
		return translate()
	}
	c.tenancy.Restrict(v, o)
	return c.tenancy.Fragments(o, translate(), v)
}

// Impersonates reports whether tenancy rejects an object that is embedded in namespace parent and names this namespace.
func (c *Compiler) Impersonates(parent, namespace string) bool {
	g := c.tenancy.Grants()
	return g.Enforced() && g.Impersonates(parent, namespace)
}
