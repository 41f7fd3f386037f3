package attach

import (
	"fmt"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/translators/internal/targets"
	"github.com/chancery-gateway/chancery/translators/ir"
)

var codeOpenStream = snapshot.Notice.Code("CH-ATTACH-015", "A Gateway's guards do not cover a TCP, TLS or UDP route",
	"A RoutePolicy on a whole Gateway or ListenerSet applies only its ipAllow and ipDeny to TCP and TLS listeners, and only its ipAllow to UDP listeners. "+
		"The named route accepts clients without the other guards.",
	"Target the route or its listener with ipAllow, or for UDP with the policy that has ipDeny. "+
		"If the route is public, name the HTTP listeners in sectionName.")

// guardStreams adds the policies' IP lists and settings to the TCP chains of a listener, and records the chains whose guards cannot be applied.
func (p *pass) guardStreams(l *ir.Listener) *ir.Listener {
	chains := ir.Replace(l.Chains, func(c *ir.FilterChain) *ir.FilterChain {
		if c.TCP == nil {
			return c
		}
		return p.guardStream(l, c)
	})
	if !slices.Equal(chains, l.Chains) {
		l = new(*l)
		l.Chains = chains
	}
	return l
}

// listenerLayers returns the policies that name the Gateway listener of a TCP chain.
func (p *pass) listenerLayers(c *ir.FilterChain) []layer {
	if c.TCP.Listener == "" {
		return nil
	}
	return slices.Clip(p.appendLayers(nil, c.Origins[0], c.TCP.Listener, levelListener))
}

// gatewayLists returns the IP lists of each policy on the whole Gateway or ListenerSet of a TCP chain, without its other fields.
// A UDP listener gets no ipDeny, because each edit of that list would end all its sessions.
func (p *pass) gatewayLists(port *ir.Listener, c *ir.FilterChain) (layers []layer) {
	if c.TCP.Listener == "" {
		return nil
	}
	for _, l := range p.serverLayers(nil, c.Origins[0], "", ownLevels) {
		allows, denies := streamLists(l)
		appliesDenyList := denies && !port.UDP
		if !allows && !appliesDenyList {
			continue
		}
		guards := slices.Clone(l.Guards)
		// A policy that closes its HTTP routes, as for a missing Secret, still has its list. A withheld policy's list is not trusted.
		if !l.Origin.Withheld {
			guards = append(guards, l.Unapplied...)
		}
		lists := slices.DeleteFunc(guards, func(g ir.PolicyGuard) bool { return !isAddressList(g) })
		if port.UDP {
			lists = slices.DeleteFunc(lists, func(g ir.PolicyGuard) bool { return g.Name == "ipDeny" })
		}
		for i, g := range lists {
			if g.Name == "ipDeny" { // A program can edit a blocklist every minute.
				lists[i].Feature = new(*g.Feature)
				lists[i].Feature.KeepsConnections = true
			}
		}
		l.RoutePolicy = &ir.RoutePolicy{Origin: l.Origin, Guards: lists, Skip: l.Skip, Namespaces: l.Namespaces, Platform: l.Platform}
		l.Closed = len(lists) == 0 || l.HasUnusableGuard() // An error in another guard does not affect these connections.
		layers = append(layers, l)
	}
	return layers
}

func isAddressList(g ir.PolicyGuard) bool { return g.Name == "ipAllow" || g.Name == "ipDeny" }

// streamLists reports which IP lists a policy has, also if it is rejected and has no guards left. The translation of another
// gateway's policy names the listeners itself.
func streamLists(l layer) (allows, denies bool) {
	if api.IsForeignPolicy(l.Origin.Root().GroupKind()) {
		return false, false
	}
	spec, isPolicy := l.Origin.Spec.(*v1alpha1.RoutePolicySpec)
	if !isPolicy {
		return false, false
	}
	namedLists, _ := api.AllowListsOf(l.Origin)
	return spec.IPAllow != nil || namedLists != "", spec.IPDeny != nil
}

func (p *pass) guardStream(l *ir.Listener, c *ir.FilterChain) *ir.FilterChain {
	inherited := slices.Concat(p.parentAnnotations(c), p.gatewayLists(l, c), p.listenerLayers(c))
	var lists []*ir.Feature
	// Weighted TCPMappings share a chain, and a client can reconnect until it reaches any of them.
	for _, route := range c.RouteOrigins(l) {
		if route.Kind == "Ingress" {
			continue // A later stage ends the TLS passthrough of a guarded Ingress.
		}
		own, ok := p.addressLists(route, slices.Clip(inherited))
		if !ok {
			p.result.ClosedChains = append(p.result.ClosedChains, c)
			return c
		}
		p.reportOpenStream(c, route, own, l.UDP)
		lists = append(lists, own...)
	}
	c = p.withStreamSettings(l, c)
	if len(lists) == 0 {
		return c
	}
	c = new(*c)
	c.TCP = new(*c.TCP)
	c.TCP.Features = lists
	return c
}

// addressLists returns the IP lists of a stream route. It returns false if the route has a guard that cannot be applied.
func (p *pass) addressLists(route snapshot.Ref, inherited []layer) (lists []*ir.Feature, ok bool) {
	a := attachedRoute{layers: p.layers(&ir.Route{Origins: []ir.Origin{route}}, inherited)}
	if found := reportAnnotations(a.layers, "close their connections"); found != nil {
		p.result.Diagnostics = append(p.result.Diagnostics, found...)
		return nil, false
	}
	for _, l := range a.layers {
		if isForeign(l.RoutePolicy) {
			continue
		}
		if a.isClosedBy(l) {
			p.reportStream(route, l, snapshot.Error, "is rejected, so the route closes its connections")
			return nil, false
		}
		p.reportIgnoredSettings(route, l)
		for _, g := range l.Guards {
			a.reportIfRequired(l, g)
			switch {
			case a.skips(l, g):
			case targets.ClosesStream(g):
				p.reportStream(route, l, snapshot.Error, targets.UnusableStreamGuard)
				return nil, false
			case g.Feature.ControlsAccess():
				lists = withList(lists, g.Feature)
			}
		}
	}
	p.result.Diagnostics = append(p.result.Diagnostics, a.diagnostics...)
	return lists, true
}

// withList adds a list, or replaces its copy from a wider target. If a Gateway's policy also names the route or its listener, its
// ipDeny is thus part of the chain, and hides the backend's greeting too.
func withList(lists []*ir.Feature, list *ir.Feature) []*ir.Feature {
	i := slices.IndexFunc(lists, func(f *ir.Feature) bool { return f.Addresses == list.Addresses })
	if i < 0 {
		return append(lists, list)
	}
	lists[i] = list
	return lists
}

// reportStream reports the effect of a policy that refers to a route or its listener. The targets package reports the other bindings.
func (p *pass) reportStream(route snapshot.Ref, l layer, severity snapshot.Severity, effect string) {
	l.target = route
	exists := l.Origin.Spec != nil
	refers := slices.Contains(ownLevels[:], l.level) || l.inTargetRefs()
	if o := p.get(route); o != nil && exists && refers {
		policy := targets.ReportedRef(l.Origin)
		d := o.About(severity, targets.CodeStream, "", policy.String()+" "+effect, targets.CodeStream.Cure)
		d.Related = policy
		p.result.Diagnostics = append(p.result.Diagnostics, d)
	}
}

// reportOpenStream warns about each policy of the whole Gateway or ListenerSet with a guard that the route lacks, unless the route or
// its listener has an allow list, or that policy targets them too. An allow list does not replace an ipDeny.
func (p *pass) reportOpenStream(c *ir.FilterChain, route snapshot.Ref, lists []*ir.Feature, udp bool) {
	if c.TCP.Listener == "" {
		return
	}
	layers := p.serverLayers(nil, c.Origins[0], "", ownLevels)
	isInherited := func(f *ir.Feature) bool {
		return slices.ContainsFunc(layers, func(l layer) bool { return slices.Contains(f.Origins, l.Origin.Ref) })
	}
	isOtherGuard := func(g ir.PolicyGuard) bool { return !isAddressList(g) && g.Feature.ControlsAccess() }
	for _, l := range layers {
		covers := func(f *ir.Feature) bool {
			if len(f.Addresses.Allow) > 0 {
				return !isInherited(f)
			}
			return slices.Contains(f.Origins, l.Origin.Ref) && !f.KeepsConnections
		}
		if isForeign(l.RoutePolicy) || l.isAnnotation() || !targets.LimitsAccess(l.RoutePolicy) {
			continue
		}
		allows, denies := streamLists(l)
		isOwnDenyList := func(f *ir.Feature) bool { return len(f.Addresses.Deny) > 0 && slices.Contains(f.Origins, l.Origin.Ref) }
		// A translation names the listeners that get its lists. Where it does not, its source closes them.
		isTranslation := api.IsForeignPolicy(l.Origin.Root().GroupKind()) && !l.Closed
		hasOnlyLists := (allows || denies || isTranslation) && !slices.ContainsFunc(l.Guards, isOtherGuard)
		isCovered := hasOnlyLists || slices.ContainsFunc(lists, covers)
		lacksDenyList := udp && denies && !slices.ContainsFunc(lists, isOwnDenyList)
		if isCovered && !lacksDenyList {
			continue
		}
		if p.isClosedByForeignPolicy(c, route) {
			return
		}
		limit := "only ipAllow and ipDeny cover TCP and TLS listeners"
		if udp {
			limit = "only ipAllow covers UDP listeners"
		}
		message := fmt.Sprintf("%s, so %s lacks guards on listener %q of %s", limit, route, c.TCP.Listener, c.Origins[0])
		p.result.Diagnostics = append(p.result.Diagnostics, l.Origin.About(snapshot.Warning, codeOpenStream, "spec.targetRefs", message, codeOpenStream.Cure))
	}
}
