package targets

import (
	"slices"

	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// Messages of CodeStream, which follow the name of a policy.
const (
	UnusableStreamGuard = "has a guard that cannot be applied to this route, so the route closes its connections"
	NoStreamEffect      = "has no effect on connections that are forwarded whole"
)

// ClosesStream reports whether a guard limits access in a way that a TCP, TLS or UDP route cannot apply.
func ClosesStream(g ir.PolicyGuard) bool {
	return g.Feature.ControlsAccess() && g.Feature.Addresses == nil
}

// StreamSettings returns the traffic settings that a policy gives a TCPRoute or TLSRoute in its targetRefs. A policy with any other
// target gives none: its idle timeout is meant for requests, and a PROXY header breaks a server that does not expect it.
func StreamSettings(p *ir.RoutePolicy, route ir.Origin) ir.TrafficSettings {
	spec, ok := p.Origin.Spec.(*v1alpha1.RoutePolicySpec)
	if !ok || len(spec.TargetSelectors) > 0 {
		return ir.TrafficSettings{}
	}
	isOtherKind := func(ref v1alpha1.TargetRef) bool { return ref.Kind != "TCPRoute" && ref.Kind != "TLSRoute" }
	isRoute := func(ref v1alpha1.TargetRef) bool { return ref.Kind == route.Kind && ref.Name == route.Name }
	if slices.ContainsFunc(spec.TargetRefs, isOtherKind) || !slices.ContainsFunc(spec.TargetRefs, isRoute) {
		return ir.TrafficSettings{}
	}
	return ir.TrafficSettings{IdleTimeoutMillis: p.Settings.IdleTimeoutMillis, BackendSettings: ir.BackendSettings{ProxyProtocol: p.Settings.ProxyProtocol}}
}

var closedRequest = &ir.EndpointRequest{Name: ir.ClosedCluster}

// CloseStreams sends the connections of closed routes to a cluster without endpoints. Their filter chains stay, so that a chain
// for a wider server name does not get the connections. requests are the endpoint sets that the program needs, and also lists
// further chains to close.
func (r *Resolver) CloseStreams(p *ir.Program, requests []*ir.EndpointRequest, also []*ir.FilterChain) (*ir.Program, []*ir.EndpointRequest) {
	if len(r.closedStreams)+len(also) == 0 {
		r.rewriter = ir.Rewriter[struct{}]{}
		return p, requests
	}
	out := *r.rewriter.Listeners(p, func(l *ir.Listener) *ir.Listener { return r.closeChains(l, also) })
	out.Clusters = ir.WithClosedCluster(p.Clusters)
	return &out, ir.Insert(requests, closedRequest)
}

func (r *Resolver) closeChains(l *ir.Listener, also []*ir.FilterChain) *ir.Listener {
	chains := ir.Replace(l.Chains, func(c *ir.FilterChain) *ir.FilterChain {
		if slices.Contains(also, c) || c.TCP != nil && slices.ContainsFunc(c.RouteOrigins(l), func(ref ir.Origin) bool { return r.closedStreams[ref] }) {
			c = new(*c)
			c.TCP = ir.ClosedProxy()
		}
		return c
	})
	if !slices.Equal(chains, l.Chains) {
		l = new(*l)
		l.Chains = chains
	}
	return l
}
