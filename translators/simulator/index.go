package simulator

import (
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// Index simulates many brief requests without reading all filter chains, virtual hosts and routes for each. It only
// omits those that cannot match, so its traces equal those of Simulate. The zero value is ready. It is not safe for
// concurrent use, and the programs must not change.
type Index struct {
	// Both have positions, grouped by hostGroup.
	hosts  map[*ir.RouteConfig]map[string][]int
	routes map[*ir.VirtualHost]*ir.PathIndex[string]
	// conditions has the routes' conditions on the host, grouped by hostGroup.
	conditions map[*ir.VirtualHost]map[string][]*ir.ValueMatch
	chains     map[*ir.Listener]map[string][]*ir.FilterChain
}

// anyHost is the group of the virtual hosts and routes that are not limited to one host name.
const anyHost = "*"

// hostGroup is equal for authorities that differ only in case or port.
func hostGroup(authority string) string {
	if strings.Contains(authority, "*") {
		return anyHost
	}
	name, _, _ := strings.Cut(authority, ":")
	return lowerASCII(name)
}

func isHostCondition(h *ir.ValueMatch) bool { return h.Name == ir.HostHeader && !h.Invert }

// hasWholeName reports whether a condition on the host matches only the authorities of one hostGroup.
func hasWholeName(h *ir.ValueMatch) bool {
	endsWithPort := h.Kind == ir.ValuePrefix && strings.Contains(h.Value, ":")
	return h.Kind == ir.ValueExact || endsWithPort
}

func hostGroupOf(m *ir.Match) string {
	for _, h := range m.Headers {
		if isHostCondition(&h) && hasWholeName(&h) {
			return hostGroup(h.Value)
		}
	}
	return anyHost
}

// Simulate is like the function Simulate. A request that is not Brief does not use the index, because its trace lists near misses.
func (index *Index) Simulate(p *ir.Program, r Request) Trace {
	if !r.Brief || strings.Contains(r.Host, "*") {
		return Simulate(p, r)
	}
	if index.hosts == nil {
		index.hosts = map[*ir.RouteConfig]map[string][]int{}
		index.routes = map[*ir.VirtualHost]*ir.PathIndex[string]{}
		index.conditions = map[*ir.VirtualHost]map[string][]*ir.ValueMatch{}
		index.chains = map[*ir.Listener]map[string][]*ir.FilterChain{}
	}
	return simulateWith(index, p, r)
}

// ChainsByServerName returns the chains of a listener for each name that MatchChain looks up.
func ChainsByServerName(l *ir.Listener) map[string][]*ir.FilterChain {
	byName := make(map[string][]*ir.FilterChain, len(l.Chains))
	for _, c := range l.Chains {
		if len(c.Match.ServerNames) == 0 {
			byName[""] = append(byName[""], c)
		}
		for _, name := range c.Match.ServerNames {
			byName[name] = append(byName[name], c)
		}
	}
	return byName
}

// chainsWithName returns the chains that have one of the keys of serverNames. index can be nil.
func (index *Index) chainsWithName(l *ir.Listener, name string) []*ir.FilterChain {
	if index == nil {
		lacksName := func(c *ir.FilterChain) bool { return !hasServerName(c, name) }
		return slices.DeleteFunc(slices.Clone(l.Chains), lacksName)
	}
	if index.chains[l] == nil {
		index.chains[l] = ChainsByServerName(l)
	}
	return index.chains[l][name]
}

// hostConditions returns the conditions of a virtual host's routes that the host may meet. index can be nil.
func (index *Index) hostConditions(v *ir.VirtualHost, host string) []*ir.ValueMatch {
	if index == nil {
		return hostConditionsOf(v)
	}
	groups := index.conditions[v]
	if groups == nil {
		groups = map[string][]*ir.ValueMatch{}
		for _, h := range hostConditionsOf(v) {
			group := anyHost
			if hasWholeName(h) {
				group = hostGroup(h.Value)
			}
			groups[group] = append(groups[group], h)
		}
		index.conditions[v] = groups
	}
	return slices.Concat(groups[hostGroup(host)], groups[anyHost])
}

func hostConditionsOf(v *ir.VirtualHost) (conditions []*ir.ValueMatch) {
	for _, route := range v.Routes {
		for i := range route.Match.Headers {
			if h := &route.Match.Headers[i]; isHostCondition(h) {
				conditions = append(conditions, h)
			}
		}
	}
	return conditions
}

// narrow returns the route configuration without the virtual hosts for other host names. index can be nil.
func (index *Index) narrow(rc *ir.RouteConfig, authority string) *ir.RouteConfig {
	if index == nil {
		return rc
	}
	groups := index.hosts[rc]
	if groups == nil {
		groups = map[string][]int{}
		for i, v := range rc.VirtualHosts {
			for _, domain := range v.Domains {
				groups[hostGroup(domain)] = append(groups[hostGroup(domain)], i)
			}
		}
		index.hosts[rc] = groups
	}
	narrowed := *rc
	narrowed.VirtualHosts = inOrder(rc.VirtualHosts, slices.Concat(groups[hostGroup(authority)], groups[anyHost]))
	return &narrowed
}

// candidates returns the routes of a virtual host that may have the request's host and path. index can be nil.
func (index *Index) candidates(v *ir.VirtualHost, x *normalizedRequest) []*ir.Route {
	if index == nil || !strings.HasPrefix(x.path, "/") { // CommonPrefix ignores targets such as that of OPTIONS *.
		return v.Routes
	}
	if index.routes[v] == nil {
		groups := map[string][]int{}
		for i, r := range v.Routes {
			group := hostGroupOf(&r.Match)
			groups[group] = append(groups[group], i)
		}
		index.routes[v] = ir.NewPathIndex(groups, func(i int) string { return v.Routes[i].Match.CommonPrefix() })
	}
	var positions []int
	for _, group := range []string{hostGroup(x.authority), anyHost} {
		for part := range index.routes[v].Above(group, lowerASCII(x.path)) {
			positions = append(positions, part...)
		}
	}
	return inOrder(v.Routes, positions)
}

// inOrder returns the items at the positions, each once.
func inOrder[T any](all []T, positions []int) (items []T) {
	slices.Sort(positions)
	for _, i := range slices.Compact(positions) {
		items = append(items, all[i])
	}
	return items
}
