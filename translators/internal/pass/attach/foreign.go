package attach

import (
	"fmt"
	"slices"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/translators/frontend/gatewayapi"
	"github.com/chancery-gateway/chancery/translators/internal/targets"
	"github.com/chancery-gateway/chancery/translators/ir"
)

var codeForeign = snapshot.Closed.Code("CH-ATTACH-020", "Another gateway's guard cannot be applied",
	"The route is the target of an Envoy Gateway SecurityPolicy, a kgateway TrafficPolicy or an Istio AuthorizationPolicy that limits "+
		"access. Chancery does not apply those, so the route responds with 503 until a RoutePolicy guards it. "+
		"A TCP, TLS or UDP route closes its connections if the other gateway applies the guard to them. "+
		"With the Wasm module envoy-gateway, an EnvoyExtensionPolicy, an EnvoyPatchPolicy or an unapplied guard of a ClientTrafficPolicy causes 503 too.",
	"Add a RoutePolicy with an equivalent guard to the route, or delete the other gateway's policy. A deny list does not replace authentication.")

func isForeign(p *ir.RoutePolicy) bool {
	kind := p.Origin.GroupKind()
	return api.IsForeignPolicy(kind) || api.IsEnvoyExtension(kind) || isClientPolicy(p)
}

// reportForeign returns an error for the policy and a warning for the route that it closes.
func (p *pass) reportForeign(policy *ir.RoutePolicy, route snapshot.Ref, effect, help string) []snapshot.Diagnostic {
	path := "spec." + policy.Guards[0].Name
	if targets.IsStandIn(policy.Origin) {
		path = "spec" // The Wasm module's error names the field.
		help = "fix the Wasm module's error for the policy, or give the route a RoutePolicy with a guard of its own for each guard of the policy, " +
			"of the same type; an inherited guard is not enough, and one that replaces a parent's authorization must also be in skipGuards"
	} else if policy.Origin.GroupKind() == api.KindSecurityPolicy {
		help = "The Wasm module envoy-gateway can apply this policy: set the chart value envoyGateway.enabled, and give commands " +
			"--modules modules/envoy-gateway, also with --cluster. Otherwise: " + help
	} else if api.IsEnvoyExtension(policy.Origin.GroupKind()) {
		help = fmt.Sprintf(`give the routes a RoutePolicy with an equivalent guard; if the extension limits no access, add {"harmlessExtensions": ["%s/%s"]} `+
			"to the Wasm module's settings, or to the chart value envoyGateway", targets.SourceNamespace(policy.Origin), policy.Origin.Name)
	} else if isClientPolicy(policy) {
		help = clientPolicyHelp(policy)
	}
	found := []snapshot.Diagnostic{policy.Origin.About(snapshot.Error, codeForeign, path, "Chancery cannot apply this guard, so its routes "+effect, help)}
	if o := p.get(route); o != nil {
		message := fmt.Sprintf("Chancery cannot apply %s of %s, so the targeted routes %s", path, targets.ReportedRef(policy.Origin), effect)
		found = append(found, o.About(snapshot.Warning, codeForeign, "", message, help))
	}
	return found
}

func (p *pass) reportForeignLayers(a *attachedRoute) {
	for _, l := range a.layers {
		if isForeign(l.RoutePolicy) && len(a.route.Origins) > 0 {
			effect := "respond with 503"
			if !isClientPolicy(l.RoutePolicy) {
				effect += " until a RoutePolicy guards them"
			}
			a.diagnostics = append(a.diagnostics, p.reportForeign(l.RoutePolicy, a.route.Origins[0], effect, codeForeign.Cure)...)
		}
	}
}

// findClosedChains records the TCP filter chains that another gateway's policy guards, unless an IP list replaces that policy.
func (p *pass) findClosedChains() {
	for _, l := range p.result.Program.Listeners {
		for _, c := range l.Chains {
			if c.TCP == nil {
				continue
			}
			p.closeWithoutClientPolicy(l, c)
			for _, route := range c.Origins {
				for _, policy := range p.foreignStreamPolicies(route, c) {
					p.closeUnlessReplaced(c, route, policy)
				}
			}
		}
	}
}

func (p *pass) closeUnlessReplaced(c *ir.FilterChain, route snapshot.Ref, policy *ir.RoutePolicy) {
	layers := p.allLayers(&ir.Route{Origins: []ir.Origin{route}}, p.listenerLayers(c))
	if isTranslated(policy, layers) {
		return
	}
	found := replacementsOf(streamLayer(policy), layers)
	if len(found) > 0 {
		p.result.Diagnostics = append(p.result.Diagnostics, p.reportReplacement(policy, found, route)...)
		return
	}
	p.result.ClosedChains = append(p.result.ClosedChains, c)
	p.result.Diagnostics = append(p.result.Diagnostics, p.reportForeign(policy, route, "close their connections",
		"target the route or its listener with a RoutePolicy that has ipAllow")...)
}

// isClosedByForeignPolicy reports whether findClosedChains will close the route's chain.
func (p *pass) isClosedByForeignPolicy(c *ir.FilterChain, route snapshot.Ref) bool {
	return slices.ContainsFunc(p.foreignStreamPolicies(route, c), func(policy *ir.RoutePolicy) bool {
		layers := p.allLayers(&ir.Route{Origins: []ir.Origin{route}}, p.listenerLayers(c))
		return !isTranslated(policy, layers) && len(replacementsOf(streamLayer(policy), layers)) == 0
	})
}

// foreignStreamPolicies returns the policies of other gateways for a TCP, TLS or UDP route and for the parents that serve the chain.
func (p *pass) foreignStreamPolicies(route snapshot.Ref, c *ir.FilterChain) (policies []*ir.RoutePolicy) {
	o := p.get(route)
	udp := route.GroupKind() == api.KindUDPRoute
	isStream := udp || route.GroupKind() == api.KindTCPRoute || route.GroupKind() == api.KindTLSRoute
	if o == nil || !isStream {
		return nil
	}
	var failed []*ir.RoutePolicy
	for _, a := range p.byTarget[route] {
		// The error of a SecurityPolicy for the route itself may hide its rules, as in "authorisation".
		if targets.IsStandIn(a.Policy.Origin) && a.Policy.Origin.GroupKind() == api.KindSecurityPolicy {
			failed = append(failed, a.Policy)
		} else {
			policies = append(policies, a.Policy)
		}
	}
	for _, ref := range gatewayapi.ParentRefs(o.Spec) {
		parent := gatewayapi.Parent(o, &ref)
		if !slices.Contains(c.Origins, parent.Ref()) {
			continue
		}
		host := p.get(parent.Ref())
		listeners := streamListeners(host, parent.SectionName)
		if udp {
			listeners = []string{c.TCP.Listener}
		}
		if gateway, ok := api.GatewayOf(host); ok {
			for _, l := range p.appendLayers(nil, gateway, "", levelGateway) {
				policies = append(policies, l.RoutePolicy)
			}
		}
		for _, a := range p.byTarget[parent.Ref()] {
			if a.Section == "" || slices.Contains(listeners, a.Section) {
				policies = append(policies, a.Policy)
			}
		}
	}
	policies = slices.DeleteFunc(policies, func(policy *ir.RoutePolicy) bool {
		if udp && policy.Origin.GroupKind() != api.KindSecurityPolicy {
			return true // Only Envoy Gateway guards UDP.
		}
		return !isForeign(policy) || !slices.ContainsFunc(policy.Guards, guardsConnections)
	})
	return append(failed, policies...)
}

// streamListeners returns the section, or without one the names of the parent's TCP and TLS listeners.
func streamListeners(parent *snapshot.Object, section string) (names []string) {
	if section != "" {
		return []string{section}
	}
	for _, l := range api.Listeners(parent) {
		if l.Protocol == gw.TCPProtocolType || l.Protocol == gw.TLSProtocolType {
			names = append(names, string(l.Name))
		}
	}
	return names
}

// guardsConnections reports whether the other gateway also applies the guard without HTTP. That holds for Envoy Gateway's
// authorization and Istio's rules.
func guardsConnections(g ir.PolicyGuard) bool { return g.Name == "authorization" || g.Name == "rules" }
