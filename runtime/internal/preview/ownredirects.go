package preview

import (
	"cmp"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/frontend/gatewayapi"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// Chancery redirects clear text to HTTPS for a rule that has a password, a login or a guarded HTTPS listener. The controller of an
// adopted class serves such a rule on its HTTP listener, so the reports about access remove those redirects. The compile keeps them,
// because route tests and explanations predict Chancery.

// removeOwnRedirects prepares both sides for the comparison. The old side keeps the redirects of a route that newly names the HTTP
// listener, because that edit opens the route if Chancery serves the class.
func (c *Comparison) removeOwnRedirects() {
	edited := c.now.compared.Admitted
	for _, s := range c.sides() {
		s.compared = s.withoutOwnRedirects(s.compared, edited)
	}
}

// withoutOwnRedirects returns a result without Chancery's redirects on the Gateways of adopted classes. It keeps those of the routes
// that name the listener in edited.
func (r *Result) withoutOwnRedirects(compiled *translators.Result, edited *snapshot.Snapshot) *translators.Result {
	options := &r.coverage.options
	if len(options.AdoptGatewayClasses) == 0 {
		return compiled
	}
	view := snapshot.NewView(compiled.Admitted)
	isAdopted := func(host *ir.VirtualHost) bool {
		ref := cmp.Or(host.Origins...)
		owner := compiled.Admitted.Get(ref.GroupKind(), ref.Namespace, ref.Name)
		return owner != nil && gatewayapi.OwnershipOf(owner, options, view) == gatewayapi.Adopted
	}
	ports := routeConfigPorts(compiled.Program)
	result := new(*compiled)
	result.Program = new(ir.Rewriter[struct{}]).Routes(compiled.Program, func(t *ir.RouteTable[struct{}]) {
		if !isAdopted(t.Host) {
			return
		}
		t.Routes = ir.Replace(t.Routes, func(route *ir.Route) *ir.Route {
			if route.IsRuleRedirect() && !gatewayapi.NamesListener(edited, route, t.Host, ports[t.Config.Name]) {
				return nil
			}
			return route
		})
	})
	return result
}

// routeConfigPorts returns the port of a listener of each route configuration.
func routeConfigPorts(p *ir.Program) map[string]uint32 {
	ports := map[string]uint32{}
	for _, l := range p.Listeners {
		for _, chain := range l.Chains {
			if chain.HTTP != nil {
				ports[chain.HTTP.RouteConfig] = l.Port
			}
		}
	}
	return ports
}
