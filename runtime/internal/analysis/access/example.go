package access

import (
	"slices"

	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// Example describes a request for a domain of a route configuration that passes by all of the routes but the last, which it matches.
// It hides the values that can be credentials. It returns "" if there is no such request.
func Example(p *ir.Program, config *ir.RouteConfig, domain string, routes []*ir.Route) string {
	host := &ir.VirtualHost{Domains: []string{domain}, Routes: routes}
	small := &ir.Program{RouteConfigs: []*ir.RouteConfig{{Name: config.Name, IgnorePort: config.IgnorePort, VirtualHosts: []*ir.VirtualHost{host}}}}
	leadsToDomain := func(c *ir.FilterChain) bool {
		overlaps := func(name string) bool { return hostname.Overlaps(name, hostname.WithoutPort(domain)) }
		acceptsName := len(c.Match.ServerNames) == 0 || slices.ContainsFunc(c.Match.ServerNames, overlaps)
		return c.HTTP != nil && c.HTTP.RouteConfig == config.Name && acceptsName
	}
	for _, l := range p.Listeners {
		if i := slices.IndexFunc(l.Chains, leadsToDomain); i >= 0 {
			listener := *l
			listener.Chains = l.Chains[i : i+1]
			small.Listeners = append(small.Listeners, &listener)
		}
	}
	last := map[*ir.Route]bool{routes[len(routes)-1]: true}
	c := Comparer{removal: &removalSearch{only: last, examined: map[routeKey]bool{}}}
	c.solver.maxWork = maxWarningWork
	// An empty program serves none of the route's requests, so the search returns any of them.
	found := c.Compare(&ir.Program{}, small)
	if len(found) == 0 {
		return ""
	}
	return Change{Request: new(withoutValues(found[0].Request))}.example()
}
