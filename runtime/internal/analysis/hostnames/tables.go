package hostnames

import (
	"maps"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// Tables has the virtual hosts of a program by their domains without ports, and then by their route configurations.
type Tables map[string]map[string][]*ir.VirtualHost

// NewTables indexes a program.
func NewTables(p *ir.Program) Tables {
	t := Tables{}
	for _, config := range p.RouteConfigs {
		for _, v := range config.VirtualHosts {
			for _, domain := range v.Domains {
				name := hostname.WithoutPort(domain)
				// Each TLS chain can have such a virtual host for status 421, which every search would visit.
				if name == "*" && !slices.ContainsFunc(v.Routes, isFromRouteObject) {
					continue
				}
				if t[name] == nil {
					t[name] = map[string][]*ir.VirtualHost{}
				}
				t[name][config.Name] = append(t[name][config.Name], v)
			}
		}
	}
	return t
}

func isFromRouteObject(r *ir.Route) bool {
	return !r.Own || slices.ContainsFunc(r.Origins, ir.Origin.IsRoute)
}

// RoutesFor returns the routes that may match a host pattern, with one ordered list for each virtual host that gets its requests.
func (t Tables) RoutesFor(host string) (lists [][]*ir.Route) {
	chosen := map[string][]*ir.VirtualHost{}
	for pattern := range hostname.Covering(host) {
		for config, hosts := range t[pattern] {
			if chosen[config] == nil {
				chosen[config] = hosts
			}
		}
	}
	missesHost := func(r *ir.Route) bool { return len(Served(&r.Match, []string{host})) == 0 }
	for _, config := range slices.Sorted(maps.Keys(chosen)) {
		for _, v := range slices.Compact(slices.Clone(chosen[config])) { // It can list the name with and without a port.
			lists = append(lists, slices.DeleteFunc(slices.Clone(v.Routes), missesHost))
		}
	}
	return lists
}
