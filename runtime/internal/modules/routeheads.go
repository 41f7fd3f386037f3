package modules

import (
	"maps"
	"slices"

	"github.com/chancery-gateway/chancery/translators/envoy"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/wasm/abi"
)

// If no module uses virtual hosts, the unit of a route configuration has only its other fields, the head. An edit of a route then
// leaves the unit unchanged, and costs neither a call nor a conversion to JSON.

// splitConfig is a route configuration whose unit is its head.
type splitConfig struct {
	whole, head *ir.Resource
	// served has the virtual hosts to serve. It is whole, unless a failure keeps the head of an earlier compile. Heads and virtual
	// hosts must match, because the head has the guards that most routes share.
	served *ir.Resource
	// joined is the last result of the modules, patched, with the virtual hosts of served.
	patched, joined *ir.Resource
}

// UsesOnlyHeads reports, also to the compiler, whether modules read route configurations, but none reads or writes virtual hosts.
func (r *run) UsesOnlyHeads() bool {
	return r.ReadsResources(ir.TypeRouteConfig) && !r.set.Uses(abi.XDS, resourceKind(ir.TypeRouteConfig), "virtualHosts", "virtual_hosts")
}

// split returns the input of the modules. If onlyHeads is set, it has heads in place of route configurations.
func (n *resourceCache) split(set ir.ResourceSet, onlyHeads bool) ir.ResourceSet {
	last := n.configs
	if hadOnlyHeads := last != nil; hadOnlyHeads != onlyHeads {
		// After a failure, a module's last output must not be taken for the other form.
		maps.DeleteFunc(n.caches, func(_ string, m *unitCache[*ir.Resource]) bool { return m.members[0].Type == ir.TypeRouteConfig })
	}
	if !onlyHeads {
		n.configs = nil
		return set
	}
	n.configs = make(map[string]*splitConfig, len(last))
	return replaceConfigs(set, func(whole *ir.Resource) *ir.Resource {
		c := last[whole.Name]
		if c == nil {
			c = &splitConfig{}
		}
		c.update(whole)
		n.configs[whole.Name] = c
		return c.head
	})
}

// update takes the back end's route configuration. An unchanged head keeps its pointer.
func (c *splitConfig) update(whole *ir.Resource) {
	if c.whole == whole {
		return
	}
	c.whole = whole
	head := envoy.WithoutHosts(whole)
	if c.head == nil || c.head.Version != head.Version || !slices.Equal(c.head.Origins, head.Origins) {
		c.head = head
	}
}

// advanceHosts serves the current virtual hosts with each head that has a current result.
func (n *resourceCache) advanceHosts(units []cachedUnit[*ir.Resource]) {
	for _, u := range units {
		head := u.cache.members[0]
		c := n.configs[head.Name]
		if c == nil || c.head != head || u.cache.outdated || c.served == c.whole {
			continue
		}
		c.served = c.whole
		c.patched = nil
	}
}

// withHosts is the inverse of split, for the output of the modules.
func (n *resourceCache) withHosts(set ir.ResourceSet) ir.ResourceSet {
	return replaceConfigs(set, func(patched *ir.Resource) *ir.Resource {
		c := n.configs[patched.Name]
		switch {
		case c == nil: // It was not split, or a module has added it.
			return patched
		case patched == c.head:
			return c.served
		case patched != c.patched:
			c.patched = patched
			c.joined = envoy.WithHostsOf(patched, c.served)
		}
		return c.joined
	})
}

// replaceConfigs returns a copy of the set with each route configuration replaced.
func replaceConfigs(set ir.ResourceSet, replace func(*ir.Resource) *ir.Resource) ir.ResourceSet {
	out := maps.Clone(set)
	if configs := set[ir.TypeRouteConfig]; len(configs) > 0 {
		out[ir.TypeRouteConfig] = ir.Replace(configs, replace)
	}
	return out
}
