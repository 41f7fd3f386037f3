package inventory

import (
	"cmp"
	"slices"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/xdswrites"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// patchedRoute is an HTTP route, or the object of a TCP route.
type patchedRoute struct {
	origin snapshot.Ref
	route  *ir.Route
}

// patchedRoutes returns a translator for each route whose requests pass a patch that can remove a guard.
func patchedRoutes(all *xdswrites.Index, p *ir.Program) map[patchedRoute]string {
	mayWiden := all.Select((*xdswrites.Patch).MayWiden)
	if mayWiden == nil {
		return nil
	}
	unlisted, translators := mayWiden.Select((*xdswrites.Patch).IsUnlisted), map[patchedRoute]string{}
	mark := func(origins []ir.Origin, chain *ir.FilterChain, r *ir.Route, onTheWay []*xdswrites.Patch) {
		// Even a connect timeout can turn off a guard that fails open.
		patches := slices.Concat(onTheWay, unlisted.OnClusters(xdswrites.Backends(chain, r)...), mayWiden.OnClusters(xdswrites.GuardServers(chain, r)...))
		for _, origin := range origins {
			if key := (patchedRoute{origin, r}); len(patches) > 0 {
				translators[key] = cmp.Or(translators[key], patches[0].Module)
			}
		}
	}
	for _, l := range p.Listeners {
		for _, chain := range l.Chains {
			shared := append(unlisted.Everywhere(), unlisted.OnConnection(l.Name, chain)...)
			if chain.HTTP == nil {
				mark(chain.Origins, chain, nil, shared)
				continue
			}
			config := cmp.Or(ir.Find(p.RouteConfigs, chain.HTTP.RouteConfig), &ir.RouteConfig{})
			for _, host := range config.VirtualHosts {
				for _, r := range host.Routes {
					mark(r.Origins, chain, r, slices.Concat(shared, unlisted.OnRoute(config.Name, host.Name, r)))
				}
			}
		}
	}
	return translators
}
