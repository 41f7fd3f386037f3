package evaluate

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// aligner replaces the routes of the intended configuration with equal routes of the served one. The access check skips the
// routes that have the same pointer on both sides, but two compilers share no pointers. The zero value is ready for use.
type aligner struct{ tables ir.Rewriter[alignedRoutes] }

// alignedRoutes holds the last inputs and the result for one virtual host. The result has the positions of intended.
type alignedRoutes struct{ intended, served, result []*ir.Route }

// align returns a program that equals intended.
func (a *aligner) align(intended, served *ir.Program) *ir.Program {
	var comparer ir.RouteComparer
	var config *ir.RouteConfig
	var hosts []*ir.VirtualHost // the served ones that are left; both sides are sorted by name
	return a.tables.Routes(intended, func(t *ir.RouteTable[alignedRoutes]) {
		if t.Config != config {
			config = t.Config
			hosts = cmp.Or(ir.Find(served.RouteConfigs, config.Name), &ir.RouteConfig{}).VirtualHosts
		}
		for len(hosts) > 0 && hosts[0].Name < t.Host.Name {
			hosts = hosts[1:]
		}
		if len(hosts) > 0 && hosts[0].Name == t.Host.Name {
			t.State.update(t.Host.Routes, hosts[0].Routes, &comparer)
			t.Routes = t.State.result
		}
	})
}

// routeKey has the headers, because the redirects of all names in a wildcard host differ only in their :authority.
type routeKey struct{ name, path, domain, headers string }

func keyOfRoute(r *ir.Route) routeKey {
	return routeKey{r.Name, r.Match.Path, r.Match.Domain, fmt.Sprint(r.Match.Headers)}
}

func (last *alignedRoutes) update(intended, served []*ir.Route, comparer *ir.RouteComparer) {
	if ir.SameNodes(intended, last.intended) && ir.SameNodes(served, last.served) {
		return
	}
	result, copied := make([]*ir.Route, 0, len(intended)), 0
	for change := range ir.DiffRoutes(last.intended, intended) {
		result, copied = append(result, last.result[copied:change.Old]...), change.Old
		if change.Added {
			result = append(result, change.Route)
		} else {
			copied++
		}
	}
	result = append(result, last.result[copied:]...)

	var unmatched []int
	candidates := map[routeKey][]*ir.Route{}
	for change := range ir.DiffRoutes(result, served) {
		if k := keyOfRoute(change.Route); change.Added {
			candidates[k] = append(candidates[k], change.Route)
		} else {
			unmatched = append(unmatched, change.Old)
		}
	}
	for _, i := range unmatched {
		k := keyOfRoute(result[i])
		// Several routes can have one key. They are in the same order on both sides, so the search continues after the last match.
		if j := slices.IndexFunc(candidates[k], func(r *ir.Route) bool { return comparer.Equal(r, result[i]) }); j >= 0 {
			result[i], candidates[k] = candidates[k][j], candidates[k][j+1:]
		}
	}
	*last = alignedRoutes{intended, served, result}
}
