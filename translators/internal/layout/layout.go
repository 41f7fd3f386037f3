// Package layout arranges route tables for Envoy without changing any response.
//
// The linker makes one virtual host per Host, and routes select their host names with conditions on :authority. Envoy finds a
// virtual host by a hash lookup but tries its routes one by one, and it rebuilds a whole route configuration for each change.
// This package therefore gives each host name its own virtual host, and keeps the number of routes low:
//
//   - split.go moves host names out of wildcard virtual hosts.
//   - pack.go and join.go bound the copies of routes that apply to many hosts.
//   - redirects.go removes redundant redirects to HTTPS.
//   - alias.go removes duplicate clear-text route configurations.
//
// The result depends on the content of the program only, not on which nodes share a pointer.
package layout

import (
	"reflect"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// Layout arranges successive programs. Unchanged nodes keep their pointers. The zero value is ready to use. It is not safe for
// concurrent use.
type Layout struct {
	configs map[string]arrangedConfig
	routes  map[*ir.Route]*routeInfo
	// live is the size of routes after the last sweep.
	live int
	// source and result are the route configurations of the last call.
	source, result []*ir.RouteConfig
	aliases        aliases
}

type arrangedConfig struct{ source, result *ir.RouteConfig }

// Apply returns the arranged program.
func (l *Layout) Apply(p *ir.Program) *ir.Program {
	if l.configs == nil {
		l.configs, l.routes = map[string]arrangedConfig{}, map[*ir.Route]*routeInfo{}
	}
	out := *l.aliases.apply(p)
	if !slices.Equal(out.RouteConfigs, l.source) {
		l.source, l.result = out.RouteConfigs, ir.Replace(out.RouteConfigs, l.config)
		l.sweep()
	}
	out.RouteConfigs = l.result
	return &out
}

func (l *Layout) config(c *ir.RouteConfig) *ir.RouteConfig {
	last := l.configs[c.Name]
	if last.source == c {
		return last.result
	}
	t := table{Layout: l, config: c}
	var hosts []*ir.VirtualHost
	joined, others := t.join(c.VirtualHosts)
	for _, v := range others {
		hosts = t.appendSplit(hosts, v)
	}
	hosts = shareRedirects(ir.Replace(append(hosts, joined...), withoutCoveredRedirects))
	result := c
	if !slices.Equal(hosts, c.VirtualHosts) && t.indexDomains() {
		slices.SortStableFunc(hosts, func(a, b *ir.VirtualHost) int { return strings.Compare(a.Name, b.Name) })
		result = new(*c)
		result.VirtualHosts = hosts
		result = reuse(last.result, result)
	}
	l.configs[c.Name] = arrangedConfig{c, result}
	return result
}

// reuse replaces the new configuration, or those of its virtual hosts that did not change, with the previous ones.
func reuse(last, c *ir.RouteConfig) *ir.RouteConfig {
	if last == nil {
		return c
	}
	before := last.VirtualHosts
	for i, v := range c.VirtualHosts {
		for len(before) > 1 && before[0].Name < v.Name {
			before = before[1:]
		}
		if len(before) > 0 && sameHost(before[0], v) {
			c.VirtualHosts[i] = before[0]
		}
	}
	if last.IgnorePort == c.IgnorePort && slices.Equal(last.VirtualHosts, c.VirtualHosts) && slices.Equal(last.Origins, c.Origins) {
		return last
	}
	return c
}

func sameHost(a, b *ir.VirtualHost) bool {
	return a == b || a.Name == b.Name && a.HTTP3Port == b.HTTP3Port &&
		slices.Equal(a.Domains, b.Domains) && slices.Equal(a.Routes, b.Routes) && slices.Equal(a.Origins, b.Origins)
}

// sweep evicts the cache entries of nodes that are gone.
func (l *Layout) sweep() {
	if len(l.configs) > len(l.source) {
		kept := make(map[string]arrangedConfig, len(l.source))
		for _, c := range l.source {
			kept[c.Name] = l.configs[c.Name]
		}
		l.configs = kept
	}
	if l.live == 0 {
		l.live = len(l.routes)
	}
	if len(l.routes) <= 2*l.live {
		return
	}
	kept := make(map[*ir.Route]*routeInfo, l.live)
	for r := range allRoutes(l.source) {
		if info := l.routes[r]; info != nil {
			kept[r] = info
		}
	}
	l.routes, l.live = kept, len(kept)
}

func allRoutes(configs []*ir.RouteConfig) func(func(*ir.Route) bool) {
	return func(yield func(*ir.Route) bool) {
		for _, c := range configs {
			for _, v := range c.VirtualHosts {
				for _, r := range v.Routes {
					if !yield(r) {
						return
					}
				}
			}
		}
	}
}

// SourceRoutes returns the routes of p that the given routes of Apply(p) represent.
func (l *Layout) SourceRoutes(p *ir.Program, arranged []*ir.Route) (sources []*ir.Route) {
	if len(arranged) == 0 {
		return nil
	}
	given, represented := map[*ir.Route]bool{}, map[routeKey][]*ir.Route{}
	add := func(r *ir.Route) {
		if r != nil {
			represented[keyOf(r)] = append(represented[keyOf(r)], r)
		}
	}
	for _, r := range arranged {
		if !given[r] {
			given[r] = true
			add(r)
		}
	}
	for r, info := range l.routes {
		if slices.ContainsFunc(info.variants, func(v variant) bool { return given[v.route] }) {
			add(r)
			add(info.twin)
		}
	}
	seen := map[*ir.Route]bool{}
	for r := range allRoutes(p.RouteConfigs) {
		if !seen[r] && slices.ContainsFunc(represented[keyOf(r)], func(other *ir.Route) bool { return sameRoute(r, other) }) {
			seen[r], sources = true, append(sources, r)
		}
	}
	return sources
}

// routeKey is equal for equal routes, and rarely for others.
type routeKey struct {
	name, path string
	origin     ir.Origin
}

func keyOf(r *ir.Route) routeKey {
	key := routeKey{name: r.Name, path: r.Match.Path}
	if len(r.Origins) > 0 {
		key.origin = r.Origins[0]
	}
	return key
}

func sameRoute(a, b *ir.Route) bool { return a == b || reflect.DeepEqual(a, b) }
