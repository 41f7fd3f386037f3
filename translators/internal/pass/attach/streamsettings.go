package attach

import (
	"cmp"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/internal/targets"
	"github.com/chancery-gateway/chancery/translators/internal/traffic"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// withStreamSettings applies the idle timeout and the PROXY header to the chain of a TCPRoute or TLSRoute, which has no other route.
func (p *pass) withStreamSettings(l *ir.Listener, c *ir.FilterChain) *ir.FilterChain {
	route := cmp.Or(c.RouteOrigins(l)...)
	a := attachedRoute{route: &ir.Route{}} // A ceiling records its source in the route.
	var s ir.TrafficSettings
	for _, attachment := range p.byTarget[route] {
		if own := targets.StreamSettings(attachment.Policy, route); own != (ir.TrafficSettings{}) {
			s = traffic.Override(s, p.bound(&a, p.get(route), limits{}, attachment.Policy.Origin, own))
		}
	}
	source := p.get(route)
	if s == (ir.TrafficSettings{}) || source == nil {
		return c
	}
	p.result.Diagnostics = append(p.result.Diagnostics, a.diagnostics...)
	c = new(*c)
	c.TCP = new(*c.TCP)
	c.TCP.IdleTimeoutMillis = cmp.Or(s.IdleTimeoutMillis, c.TCP.IdleTimeoutMillis)
	if s.ProxyProtocol != nil {
		a.route = &ir.Route{Forward: &ir.Forward{Clusters: c.TCP.Clusters}}
		p.separateBackends(&a, &traffic.Route{Route: a.route, Source: source}, s)
		c.TCP.Clusters = a.route.Forward.Clusters
	}
	return c
}

// reportIgnoredSettings warns if a policy does nothing for a stream route, or if only some of its settings and limits apply.
func (p *pass) reportIgnoredSettings(route snapshot.Ref, l layer) {
	isLimit := func(g ir.PolicyGuard) bool { return !g.Feature.ControlsAccess() }
	switch applied := targets.StreamSettings(l.RoutePolicy, route); {
	case applied == ir.TrafficSettings{}:
		if !targets.LimitsAccess(l.RoutePolicy) && len(l.Skip) == 0 {
			p.reportStream(route, l, snapshot.Warning, targets.NoStreamEffect)
		}
	case applied != l.Settings || slices.ContainsFunc(l.Guards, isLimit):
		p.reportStream(route, l, snapshot.Warning, "has fields without effect: only IP lists, timeouts.idle and backend.proxyProtocol apply to this route")
	}
}
