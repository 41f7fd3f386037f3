package effective

import (
	"maps"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// successorSearch finds successors in one program. When unsure, as with regular expressions, it includes a route.
type successorSearch struct {
	*Tracker
	tables map[*ir.VirtualHost]*routeTable
	// requested has the hosts of each object's routes, by route name.
	requested map[snapshot.Ref]map[string][]string
}

// routeTable indexes the users' routes of a virtual host.
type routeTable struct {
	routes []tableRoute
	// paths has a group for each exact host, in addition to wildcardRoutes and allRoutes.
	paths *ir.PathIndex[string]
}

// tableRoute is the zero value for a route of the gateway itself.
type tableRoute struct {
	*ir.Route
	hosts []string
	// yielded are the hosts that a wildcard route leaves to the routes that name them. There can be thousands.
	yielded []string
	// headers are the conditions on other headers than the host.
	headers []ir.ValueMatch
}

func newTableRoute(r *ir.Route, domains []string) tableRoute {
	out := tableRoute{Route: r, hosts: sortedSet(r.Match.HostsOn(domains))}
	for _, c := range r.Match.Headers {
		switch {
		case c.Name != ir.HostHeader:
			out.headers = append(out.headers, c)
		case c.Invert:
			out.yielded = append(out.yielded, c.Host().Name)
		}
	}
	slices.Sort(out.yielded)
	return out
}

func (r *tableRoute) yields(host string) bool {
	_, found := slices.BinarySearch(r.yielded, host)
	return found
}

const (
	wildcardRoutes = "*"
	allRoutes      = ""
)

func newSuccessorSearch(t *Tracker) *successorSearch {
	return &successorSearch{t, map[*ir.VirtualHost]*routeTable{}, map[snapshot.Ref]map[string][]string{}}
}

func (s *successorSearch) isUserRoute(r *ir.Route) bool {
	isOwnResponse := r.Own && r.Forward == nil
	return !isOwnResponse && len(r.Origins) > 0 && !r.IsBuiltIn()
}

func (s *successorSearch) table(v *ir.VirtualHost) *routeTable {
	if t := s.tables[v]; t != nil {
		return t
	}
	t := &routeTable{routes: make([]tableRoute, len(v.Routes))}
	groups := map[string][]int{}
	for i, r := range v.Routes {
		if !s.isUserRoute(r) {
			continue
		}
		t.routes[i] = newTableRoute(r, v.Domains)
		groups[allRoutes] = append(groups[allRoutes], i)
		for _, group := range t.routes[i].hosts {
			if hostname.IsWildcard(group) {
				group = wildcardRoutes
			}
			groups[group] = append(groups[group], i)
		}
	}
	t.paths = ir.NewPathIndex(groups, func(i int) string { return v.Routes[i].Match.CommonPrefix() })
	s.tables[v] = t
	return t
}

// overlapping returns the positions of other objects' routes that may match a request of r for the host, in order.
func (t *routeTable) overlapping(r *tableRoute, host string) (found []int) {
	groups := []string{host, wildcardRoutes}
	if hostname.IsWildcard(host) {
		groups = []string{allRoutes}
	}
	overlapsHost := func(name string) bool { return hostname.Overlaps(name, host) && !r.yields(name) }
	for _, group := range groups {
		for positions := range t.paths.Related(group, r.Match.CommonPrefix()) {
			for _, i := range positions {
				other := &t.routes[i]
				if other.Origins[0] != r.Origins[0] && slices.ContainsFunc(other.hosts, overlapsHost) && mayShareRequests(r, other) {
					found = append(found, i)
				}
			}
		}
	}
	return sortedSet(found)
}

func mayShareRequests(a, b *tableRoute) bool {
	return a.Match.MayOverlap(&b.Match) && !contradict(a.headers, b.headers) && !contradict(a.Match.Query, b.Match.Query)
}

// contradict reports whether the conditions require different values for one name, such as the methods GET and POST.
func contradict(these, those []ir.ValueMatch) bool {
	requiresValue := func(c ir.ValueMatch) bool { return c.Kind == ir.ValueExact && !c.Invert && !c.IgnoreCase }
	for _, a := range these {
		for _, b := range those {
			if requiresValue(a) && requiresValue(b) && a.Name == b.Name && a.Value != b.Value {
				return true
			}
		}
	}
	return false
}

// all returns the successors of the routes of hosts[0]. The other virtual hosts are its fallbacks.
func (s *successorSearch) all(hosts []*ir.VirtualHost, ignorePort bool) map[*ir.Route][]successor {
	own := s.table(hosts[0])
	shadows := ir.NewShadowSearch(hosts[0], ignorePort, s.isUserRoute)
	found := map[*ir.Route][]successor{}
	for position := range own.routes {
		r := &own.routes[position]
		if r.Route == nil {
			continue
		}
		if _, getsNoRequest := shadows.Find(position); getsNoRequest {
			continue
		}
		for _, host := range r.hosts {
			next := own.after(position, r, host, shadows)
			if slices.Contains(hosts[0].Origins, r.Origins[0]) { // An Ingress takes its virtual host with it.
				for _, fallback := range hosts[1:] {
					next = append(next, s.table(fallback).after(-1, r, host, shadows)...)
				}
			}
			for _, other := range next {
				found[r.Route] = s.appendSuccessor(found[r.Route], other, host)
			}
		}
	}
	return found
}

// after returns the routes after a position that overlap r on the host, up to the first that would get all its requests.
func (t *routeTable) after(position int, r *tableRoute, host string, shadows *ir.ShadowSearch) (found []*ir.Route) {
	for _, i := range t.overlapping(r, host) {
		other := &t.routes[i]
		switch {
		case other.yields(host): // Wherever it is, it gets the host back with the last route that names it.
			found = append(found, other.Route)
		case i > position:
			found = append(found, other.Route)
			if other.Match.Fraction == nil && shadows.Covers(other.Route, r.Route) {
				return found
			}
		}
	}
	return found
}

// appendSuccessor appends a route with the hosts that it asks for. The linker copies a wildcard route to many others.
func (s *successorSearch) appendSuccessor(list []successor, r *ir.Route, host string) []successor {
	ref := r.Origins[0]
	if s.requested[ref] == nil && s.fragments[ref] != nil {
		byName := map[string][]string{}
		for _, f := range s.fragments[ref].Routes {
			if f.Hosts.Kind == ir.HostGlob && !slices.Contains(byName[f.Route.Name], f.Hosts.Value) {
				byName[f.Route.Name] = append(byName[f.Route.Name], f.Hosts.Value)
			}
		}
		s.requested[ref] = byName
	}
	names := s.requested[ref][r.Name]
	if i := slices.IndexFunc(names, func(name string) bool { return hostname.Overlaps(name, host) }); i >= 0 {
		host = names[i]
	}
	return append(list, successor{ref, host, r.Match.Path})
}

// searchStreams returns the routes for the next wider server name of each TLS route.
func searchStreams(listeners []*ir.Listener) map[streamKey][]successor {
	found := map[streamKey][]successor{}
	for _, l := range listeners {
		byName := map[string]*ir.FilterChain{}
		for _, c := range l.Chains {
			for _, name := range serverNames(c.Match) {
				if c.TCP != nil {
					byName[name] = c
				}
			}
		}
		for _, name := range slices.Sorted(maps.Keys(byName)) {
			c := byName[name]
			for _, route := range c.RouteOrigins(l) {
				key := streamKey{Node{Service: l.Service, Port: l.Port, Chain: c.Name}, route}
				found[key] = append(found[key], nextStreamRoutes(l, byName, name, route)...)
			}
		}
	}
	return found
}

// nextStreamRoutes starts with the route's own chain, which TCPMappings can share by weight.
func nextStreamRoutes(l *ir.Listener, byName map[string]*ir.FilterChain, name string, route snapshot.Ref) (found []successor) {
	for wider := range hostname.CoveringByLabel(name) {
		if byName[wider] == nil || len(found) > 0 {
			continue
		}
		for _, other := range byName[wider].RouteOrigins(l) {
			if other != route {
				found = append(found, successor{object: other, host: wider})
			}
		}
	}
	return found
}
