package layout

import (
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// table is one route configuration while it is arranged.
type table struct {
	*Layout
	config *ir.RouteConfig
	*domainIndex
}

// routeGroup is the routes of a virtual host that are for one host name or wildcard.
type routeGroup struct {
	name      string
	positions []int
	// ports are the values of ir.HostMatch.Port, and "" if a route matches the name without a port.
	ports []string
	// domains are those that the group takes from the virtual host. remains means that the virtual host still needs the routes.
	domains []string
	remains bool
	// kept is the member of an exact name from the last split, if that is still valid. The group then has no other content.
	kept *member
	// isServedElsewhere is set instead of kept if the last split has found that another virtual host has the name.
	isServedElsewhere bool
}

// unsplit returns v without redundant conditions on :authority, or nil if its routes may be for several host names.
func (t *table) unsplit(v *ir.VirtualHost) *ir.VirtualHost {
	if !slices.ContainsFunc(v.Routes, hasHostCondition) {
		return v
	}
	name := soleName(v.Domains)
	if name == "" {
		return nil
	}
	list, all := t.newRouteList(v.Routes)
	m := t.newMember(name, v.Domains)
	m.own = t.ownRoutes(list, all, m)
	return withRoutes(v, t.routesOf(list, []*member{m}))
}

// split returns a virtual host for each name that the routes of v are for, and v with the routes for its other requests.
func (t *table) split(v *ir.VirtualHost) []*ir.VirtualHost {
	if !t.indexDomains(t.config) {
		return []*ir.VirtualHost{v}
	}
	if parts := t.unchangedSplit(v); parts != nil {
		return parts
	}
	list, kept := t.takeLastSplit(v)
	groups, byName := t.groupRoutes(list, kept)
	members := make([]*member, 0, len(groups))
	for _, g := range groups {
		if g.kept != nil {
			members = append(members, g.kept)
			continue
		}
		if g.isServedElsewhere {
			continue
		}
		t.assignDomains(g, v)
		if len(g.domains) > 0 {
			members = append(members, t.groupMember(list, g, byName))
		}
	}
	parts, isSeparate := t.separate(v, list, members)
	if !isSeparate {
		if len(kept) > 0 {
			return t.split(v) // packing needs the routes of all members
		}
		var ok bool
		if parts, ok = t.packBuckets(v, list, members); !ok {
			return []*ir.VirtualHost{v}
		}
	}
	rest := &member{name: anyHost, ports: ir.AllPorts, shared: slices.DeleteFunc(groups, func(g *routeGroup) bool { return !g.remains })}
	parts = append(parts, withRoutes(v, t.routesOf(list, []*member{rest})))
	if isSeparate {
		t.keepSplit(v, list, members, byName, kept, parts)
	}
	return parts
}

// splitSize estimates the number of routes in the result of split.
func splitSize(v *ir.VirtualHost) int {
	size, limit := len(v.Routes), maxWeight(len(v.Routes), 0)+freeWeight
	if size < minRoutes || soleName(v.Domains) != "" {
		return size
	}
	names := map[string]bool{}
	for _, r := range v.Routes {
		for _, h := range r.Match.RequiredHosts() {
			names[h.Name] = true
		}
		if size*(1+len(names)) > limit {
			return limit
		}
	}
	return size * (1 + len(names))
}

func withRoutes(v *ir.VirtualHost, routes []*ir.Route) *ir.VirtualHost {
	if slices.Equal(v.Routes, routes) {
		return v
	}
	out := new(*v)
	out.Routes = routes
	return out
}

// soleName returns the exact name that all the domains have, with or without a port, or "".
func soleName(domains []string) string {
	if len(domains) == 0 {
		return ""
	}
	name := hostname.WithoutPort(domains[0])
	if hostname.IsWildcard(name) || !isPlainPattern(name) || slices.ContainsFunc(domains, func(d string) bool { return hostname.WithoutPort(d) != name }) {
		return ""
	}
	return name
}

func (t *table) groupRoutes(list routeList, kept map[string]*routeGroup) (groups []*routeGroup, byName map[string]*routeGroup) {
	byName = make(map[string]*routeGroup, len(kept))
	add := func(name string, position int, h *ir.HostMatch) {
		g := byName[name]
		if g == nil {
			g = kept[name]
			if g == nil {
				g = &routeGroup{name: name}
			}
			byName[name], groups = g, append(groups, g)
		}
		if g.kept != nil || g.isServedElsewhere {
			return
		}
		g.positions = append(g.positions, position)
		if t.config.IgnorePort || h.Possible&ir.WithoutPort != 0 {
			g.addPort("")
		}
		if !t.config.IgnorePort && h.Port != "" {
			g.addPort(h.Port)
		}
	}
	for i, info := range list.infos {
		h := &info.host
		if hostname.IsWildcard(h.Name) && h.Port != "" && !t.config.IgnorePort { // no domain has a wildcard for both the name and the port
			h = &unknownHost
		}
		add(h.Name, i, h)
		if h.Dot {
			add(h.Name+".", i, h)
		}
	}
	return groups, byName
}

func (g *routeGroup) addPort(port string) {
	if at, found := slices.BinarySearch(g.ports, port); !found {
		g.ports = slices.Insert(g.ports, at, port)
	}
}

// assignDomains sets the group's domains and remains. A new domain must take requests from v only.
func (t *table) assignDomains(g *routeGroup, v *ir.VirtualHost) {
	take := func(d string) {
		if owner := t.owners[d]; owner != nil {
			g.remains = g.remains || owner == v
		} else if hostname.Lookup(t.owners, d) == v && !slices.Contains(g.domains, d) {
			g.domains = append(g.domains, d)
		}
	}
	hasDomain := func(test func(string) bool) bool { return slices.ContainsFunc(v.Domains, test) }
	if suffix, ok := strings.CutPrefix(g.name, "*"); ok {
		// Envoy prefers suffix domains, so a new one could take requests from a prefix domain.
		if suffix == "" || t.prefixDomains {
			g.remains = true
			return
		}
		take(g.name)
		take(suffix) // a domain's wildcard does not match the empty string, but the condition does
		g.remains = g.remains || hasDomain(func(d string) bool { return hostname.Covers(g.name, d) })
		return
	}
	for _, port := range g.ports {
		take(g.name + port)
		if port != ir.AnyPort {
			continue
		}
		// Envoy prefers all of these to "name:*".
		for _, d := range v.Domains {
			switch name := hostname.WithoutPort(d); {
			case name == g.name:
				g.remains = g.remains || name != d
			case !strings.HasPrefix(d, "*"):
			case name == d:
				g.remains = g.remains || isNumber(d[len(d)-1:])
			case hostname.Covers(name, g.name):
				take(g.name + d[len(name):])
			}
		}
	}
}

// groupMember returns the host that takes the group's domains. It also gets the routes of all wildcards that cover it.
func (t *table) groupMember(list routeList, g *routeGroup, byName map[string]*routeGroup) *member {
	m := t.newMember(g.name, g.domains)
	for name := range hostname.CoveringByLabel(g.name) {
		if wider := byName[name]; wider != nil && hostname.IsWildcard(name) {
			m.shared = append(m.shared, wider)
		}
	}
	if !hostname.IsWildcard(g.name) {
		m.own = t.ownRoutes(list, g.positions, m)
	}
	return m
}

func (t *table) newMember(name string, domains []string) *member {
	m := &member{name: name, domains: domains, selector: selector{domain: name}}
	for _, d := range domains {
		m.ports |= t.portsOfDomain(d)
	}
	return m
}

// portsOfDomain classifies the requests that reach a domain other than "*".
func (t *table) portsOfDomain(d string) ir.PortSet {
	switch {
	case t.config.IgnorePort:
		return ir.AllPorts
	case strings.Contains(d, ":"):
		return ir.WithPort
	}
	return ir.WithoutPort
}

// ownRoutes selects the routes at the positions that can match a host with an exact name. It marks the conditions that the host's
// domains imply, and merges a route for "name" with an equal one for "name:port".
func (l *Layout) ownRoutes(list routeList, positions []int, m *member) []placedRoute {
	own := make([]placedRoute, 0, len(positions))
	// The routes in own[pending:] match only requests without a port, so a later twin may move up to any of them.
	pending := 0
	for n, at := range positions {
		if n > 0 && positions[n-1] != at-1 {
			pending = len(own)
		}
		r, info := list.routes[at], list.infos[at]
		if !info.mayMatch(m.name, m.ports) {
			continue
		}
		var certain ir.PortSet
		if isForName(&info.host, m.name) {
			certain = info.host.Certain()
		}
		if certain == ir.WithPort {
			if i := slices.IndexFunc(own[pending:], func(p placedRoute) bool { return l.areTwins(p.route, r) }); i >= 0 {
				own[pending+i].stripped = true
				pending += i + 1
				continue
			}
		}
		own = append(own, placedRoute{position: at, route: r, stripped: m.ports&^certain == 0})
		if certain != ir.WithoutPort {
			pending = len(own)
		}
	}
	return own
}
