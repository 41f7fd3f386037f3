package linker

import (
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// linkRouteConfigs relinks the changed route sets and returns the route configurations. Unchanged virtual hosts and configurations
// keep their pointers.
func (l *Linker) linkRouteConfigs() []*ir.RouteConfig {
	for _, s := range l.topology.sets {
		l.relinkedGroups += s.relink(&l.routes.variants, l.tenantOf)
	}
	l.routes.variants.endPass()
	out := make([]*ir.RouteConfig, 0, len(l.topology.plans))
	for _, p := range l.topology.plans {
		if p.built == nil || p.resized || slices.ContainsFunc(p.hosts, (*hostPlan).changed) {
			p.built = l.buildRouteConfig(p, ir.Find(l.topology.configs, p.name))
		}
		out = append(out, p.built)
	}
	if x := l.topology.sharing; x != nil {
		x.merged = map[mergeKey]*mergedRoutes{}
	}
	if slices.Equal(out, l.topology.configs) {
		return l.topology.configs
	}
	l.topology.configs = out
	return out
}

func (h *hostPlan) changed() bool {
	if h.shared != nil && h.shared.changed() {
		return true
	}
	return h.set != nil && h.set.changed
}

// name returns the name of the virtual host. The domains must be sorted.
func (h *hostPlan) name() string {
	switch h.fixed {
	case nil:
		return h.domains[0]
	case closed:
		return "chancery/closed"
	}
	return "chancery/misdirected"
}

// buildRouteConfig builds the route configuration of a plan, and reuses the unchanged parts of last.
func (l *Linker) buildRouteConfig(p *configPlan, last *ir.RouteConfig) *ir.RouteConfig {
	if p.built == nil {
		for _, h := range p.hosts {
			slices.Sort(h.domains)
			slices.SortFunc(h.origins, ir.Origin.Compare)
		}
		slices.SortFunc(p.hosts, func(a, b *hostPlan) int { return strings.Compare(a.name(), b.name()) })
	}
	var previous []*ir.VirtualHost
	if last != nil {
		previous = last.VirtualHosts
	}
	allPorts := p.isolateHosts || p.isShared || l.grants.Enforced() || slices.ContainsFunc(p.hosts, func(h *hostPlan) bool { return h.set != nil && h.set.needsAllPorts })
	c := &ir.RouteConfig{Name: p.name, VirtualHosts: make([]*ir.VirtualHost, len(p.hosts)), IgnorePort: allPorts && !p.hasPortDomain}
	for i, h := range p.hosts {
		if h.built == nil || p.allPorts != allPorts || h.changed() {
			h.built = l.virtualHost(h, allPorts, ir.Find(previous, h.name()))
		}
		c.VirtualHosts[i] = h.built
	}
	p.allPorts, p.resized = allPorts, false
	if last != nil && last.IgnorePort == c.IgnorePort && slices.Equal(previous, c.VirtualHosts) {
		return last
	}
	return c
}

// virtualHost builds a virtual host. It returns prev if that has the same content.
func (l *Linker) virtualHost(h *hostPlan, allPorts bool, prev *ir.VirtualHost) *ir.VirtualHost {
	v := ir.VirtualHost{Name: h.name(), Domains: h.domains, HTTP3Port: h.http3, Listener: h.listener, PortOwner: h.portOwner, Origins: h.origins}
	set := h.set
	if h.shared != nil {
		set = l.mergedSet(h)
		v.Parents = h.parents
		if s := h.shared.section; s != nil { // The first origin has the listener.
			v.Origins = append(originsOf(s), h.origins...)
		}
	}
	switch {
	case h.fixed != nil:
		v.Routes = []*ir.Route{h.fixed}
	case h.redirect.port != 0:
		v.Routes = set.withRedirect(h.redirect, &l.routes.variants)
	default:
		v.Routes = set.withPrelude(h.prelude, &l.routes.variants)
	}
	if allPorts && len(h.portDomains) > 0 {
		v.Domains = slices.Concat(h.domains, h.portDomains)
		slices.Sort(v.Domains)
	}
	if len(h.exclusions) > 0 {
		v.Routes = slices.Concat(h.exclusions, v.Routes)
	}
	if prev != nil && prev.HTTP3Port == v.HTTP3Port && prev.Listener == v.Listener && prev.PortOwner == v.PortOwner && slices.Equal(prev.Parents, v.Parents) &&
		slices.Equal(prev.Domains, v.Domains) && slices.Equal(prev.Origins, v.Origins) && ir.SameNodes(prev.Routes, v.Routes) {
		return prev
	}
	return new(v)
}
