package confine

import (
	"slices"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// confineAttachments closes the targets of a RoutePolicy that calls a server that its owner may not use. A tenant's targets and
// Secrets are always in the policy's namespace. A tenant's host can also serve the platform's routes, which get only its guards.
func (c *confinement) confineAttachments() {
	hasPolicies := c.result.Policy != nil || len(c.result.Attachments) > 0
	if !hasPolicies {
		return
	}
	confined := map[*ir.RoutePolicy]*ir.RoutePolicy{}
	confine := func(p *ir.RoutePolicy) *ir.RoutePolicy {
		if p != nil && confined[p] == nil {
			confined[p] = c.confinePolicy(*p)
		}
		return confined[p]
	}
	c.result.Policy, c.result.Attachments = confine(c.result.Policy), slices.Clone(c.result.Attachments)
	for i, a := range c.result.Attachments {
		c.result.Attachments[i].Policy = confine(a.Policy)
	}
}

func (c *confinement) confinePolicy(policy ir.RoutePolicy) *ir.RoutePolicy {
	if t := c.owner.Tenant; t != nil {
		policy.Namespaces = t.Namespaces
	}
	for _, g := range policy.Guards {
		for _, s := range g.Feature.Traits().Services {
			if v := c.clusters[s.Cluster]; v != nil {
				c.reject(v, g.Feature.At)
				policy = ir.RoutePolicy{Origin: policy.Origin, Closed: true}
			}
		}
	}
	return &policy
}
