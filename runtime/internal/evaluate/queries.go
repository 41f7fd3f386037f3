package evaluate

import (
	"maps"
	"slices"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// The compiler follows the route of an exact query match with a copy for the percent-encoded value, unless a guarded route must keep
// those requests. It does not see a rejected route, so the served configuration can have a copy that the intended one lacks.
// Closing that copy would also stop GET /?q=a%40b&x=1, which a later rule for x=1 serves. So it is removed before the comparison.

// unintendedCopies holds those copies. The zero value has none.
type unintendedCopies struct {
	routes map[placedRoute]bool
	tables ir.Rewriter[struct{}]
}

type placedRoute struct {
	config, host string
	route        *ir.Route
}

// update finds the copies in served, with which intended must be aligned. It reports whether they have changed.
func (u *unintendedCopies) update(intended, served *ir.Program) (changed bool) {
	found := map[placedRoute]bool{}
	for _, config := range served.RouteConfigs {
		for _, host := range config.VirtualHosts {
			for i, r := range host.Routes {
				written := writtenForm(r, host.Routes[:i])
				if written == nil {
					continue
				}
				wanted := routesOfHost(intended, config.Name, host.Name)
				if slices.Contains(wanted, written) && !slices.Contains(wanted, r) {
					found[placedRoute{config.Name, host.Name, r}] = true
				}
			}
		}
	}
	changed = !maps.Equal(found, u.routes)
	u.routes = found
	return changed
}

// writtenForm returns the earlier route of the same rule of which r is such a copy, or nil.
func writtenForm(r *ir.Route, earlier []*ir.Route) *ir.Route {
	if len(r.Match.Query) == 0 {
		return nil
	}
	for _, other := range slices.Backward(earlier) {
		if other.Rule != r.Rule || !slices.Equal(other.Origins, r.Origins) {
			break
		}
		if other.Name == r.Name && !slices.Equal(other.Match.Query, r.Match.Query) {
			return other
		}
	}
	return nil
}

func routesOfHost(p *ir.Program, configName, hostName string) []*ir.Route {
	config := ir.Find(p.RouteConfigs, configName)
	if config == nil {
		return nil
	}
	if host := ir.Find(config.VirtualHosts, hostName); host != nil {
		return host.Routes
	}
	return nil
}

// remove returns p without the copies.
func (u *unintendedCopies) remove(p *ir.Program) *ir.Program {
	if len(u.routes) == 0 {
		u.tables = ir.Rewriter[struct{}]{} // releases its cache
		return p
	}
	return u.tables.Routes(p, func(t *ir.RouteTable[struct{}]) {
		isCopy := func(r *ir.Route) bool { return u.routes[placedRoute{t.Config.Name, t.Host.Name, r}] }
		t.Routes = slices.DeleteFunc(slices.Clone(t.Host.Routes), isCopy)
	})
}
