package layout

import (
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// A route for *.test has a condition for each host that it must not serve, such as a Tenant's a.test. With 200 such hosts, 50 routes
// have 10,000 conditions. This file moves a.test to a virtual host that lacks those routes. No request for a.test then reaches
// *.test, whose routes can drop the condition.

// exclusionCache holds the results for one route configuration.
type exclusionCache struct {
	// domains indexes the input of the last call, and hosts has an element for each of its virtual hosts.
	domains domainIndex
	hosts   []*excludingHost
}

// excludingHost is one virtual host of the input, and the parts that replace it.
type excludingHost struct {
	source *ir.VirtualHost
	parts  []*ir.VirtualHost
	// readsOthers is set if the domains of other virtual hosts, which had this generation, affect the parts.
	readsOthers bool
	generation  int
}

// apply returns a new route configuration with fewer exclusions. c must have valid domains.
func (x *exclusionCache) apply(l *Layout, c *ir.RouteConfig) *ir.RouteConfig {
	last := x.hosts
	if last != nil && x.domains.indexed.IgnorePort != c.IgnorePort {
		last = nil
	}
	x.domains.indexDomains(c)
	x.hosts = make([]*excludingHost, len(c.VirtualHosts))
	hosts := make([]*ir.VirtualHost, 0, len(c.VirtualHosts)+1)
	for i, v := range c.VirtualHosts {
		for len(last) > 0 && last[0].source != v && last[0].source.Name < v.Name {
			last = last[1:]
		}
		var h *excludingHost
		if len(last) > 0 && last[0].source == v {
			h = last[0]
			last = last[1:]
		}
		isStale := h != nil && h.readsOthers && h.generation != x.domains.generation
		if h == nil || isStale {
			e := excluder{table: table{Layout: l, config: c, domainIndex: &x.domains}}
			parts := e.partsOf(v)
			h = &excludingHost{source: v, parts: parts, readsOthers: e.readsOthers, generation: x.domains.generation}
		}
		x.hosts[i] = h
		hosts = append(hosts, h.parts...)
	}
	return withSortedHosts(c, hosts)
}

// excluder finds the parts of one virtual host.
type excluder struct {
	table
	// moved has the domains of the new parts.
	moved       map[string]bool
	readsOthers bool
}

// overlap is the requests that reach a virtual host through one of its domains, and that an exclusion may rule out.
type overlap struct {
	exclusion
	// domain matches only those requests. It is through, or a narrower one.
	domain, through string
}

// movedDomains are domains that the same routes rule out.
type movedDomains struct {
	domains []string
	// through has the domains through which their requests reach the virtual host.
	through   []string
	rejecting []*exclusionSet
}

func (e *excluder) partsOf(v *ir.VirtualHost) (parts []*ir.VirtualHost) {
	// The split gives "*.test" the domain ".test" too.
	isUnusual := func(d string) bool { return !isPlainDomain(strings.TrimPrefix(d, "."), e.config.IgnorePort) }
	if !repeatsExclusions(v) || slices.ContainsFunc(v.Domains, isUnusual) {
		return []*ir.VirtualHost{v}
	}
	moved := map[string]bool{}
	for _, m := range e.findMoves(v) {
		routes := selectedRoutes(v, m.through)
		remaining := slices.DeleteFunc(slices.Clone(routes), func(r *ir.Route) bool {
			return slices.Contains(m.rejecting, e.inspect(r).excluded)
		})
		// The condition for one domain takes about as much memory as an ordinary route.
		if savedConditions := len(m.domains) * (len(routes) - len(remaining)); savedConditions <= e.totalWeight(remaining) {
			continue
		}
		parts = append(parts, withDomains(v, m.domains, remaining))
		for _, d := range m.domains {
			moved[d] = true
		}
	}
	e.moved = moved
	if rest := slices.DeleteFunc(slices.Clone(v.Domains), func(d string) bool { return moved[d] }); len(rest) == len(v.Domains) {
		parts = append(parts, v)
	} else if len(rest) > 0 {
		parts = append(parts, withDomains(v, rest, selectedRoutes(v, rest)))
	}
	return ir.Replace(parts, e.withNeededExclusions)
}

// repeatsExclusions reports whether v has exclusions that other routes or virtual hosts may have too. Only one virtual host has the
// domain "*", so a single route there, such as a default backend, already has each condition once.
func repeatsExclusions(v *ir.VirtualHost) bool {
	first := slices.IndexFunc(v.Routes, hasExclusion)
	if first < 0 {
		return false
	}
	return !slices.Contains(v.Domains, anyHost) || slices.ContainsFunc(v.Routes[first+1:], hasExclusion)
}

func withDomains(v *ir.VirtualHost, domains []string, routes []*ir.Route) *ir.VirtualHost {
	out := new(*v)
	out.Name = domains[0]
	out.Domains = domains
	out.Routes = routes
	return out
}

// selectedRoutes returns the routes of v without those that a bucket has for members with other domains.
func selectedRoutes(v *ir.VirtualHost, domains []string) []*ir.Route {
	names := map[string]bool{"": true}
	for _, d := range domains {
		names[hostname.WithoutPort(d)] = true
	}
	return slices.DeleteFunc(slices.Clone(v.Routes), func(r *ir.Route) bool { return !names[hostname.WithoutPort(r.Match.Domain)] })
}

// setsOf returns the distinct exclusions of the routes, in their order.
func (l *Layout) setsOf(routes []*ir.Route) (sets []*exclusionSet) {
	seen := map[*exclusionSet]bool{}
	for _, r := range routes {
		if !hasExclusion(r) {
			continue
		}
		if set := l.info(r).excluded; !seen[set] {
			seen[set] = true
			sets = append(sets, set)
		}
	}
	return sets
}

// findMoves groups the domains, within those of v, of which some routes rule out every request.
func (e *excluder) findMoves(v *ir.VirtualHost) (moves []*movedDomains) {
	sets := e.setsOf(v.Routes)
	rejecting, through := map[string][]int{}, map[string]string{}
	for i, set := range sets {
		// An Ingress excludes "a.test" and "a.test:80" with two conditions.
		certain := map[string]ir.PortSet{}
		for o := range e.overlaps(v, set) {
			certain[o.domain] |= o.certain
			through[o.domain] = o.through
		}
		for d, ports := range certain {
			if e.portsOfDomain(d)&^ports == 0 && e.canAdd(d) {
				rejecting[d] = append(rejecting[d], i)
			}
		}
	}
	byKey := map[string]*movedDomains{}
	for _, d := range slices.Sorted(maps.Keys(rejecting)) {
		key := fmt.Sprint(rejecting[d])
		if through[d] != d {
			key += through[d] // In a shard, the back end could not tell which certificate has a new domain.
		}
		m := byKey[key]
		if m == nil {
			m = &movedDomains{}
			for _, i := range rejecting[d] {
				m.rejecting = append(m.rejecting, sets[i])
			}
			byKey[key] = m
			moves = append(moves, m)
		}
		m.domains = append(m.domains, d)
		m.through = append(m.through, through[d])
	}
	return moves
}

// canAdd reports whether Envoy has such a domain, and whether it would take requests only from the domain that covers it.
func (e *excluder) canAdd(d string) bool {
	if !strings.HasPrefix(d, "*") {
		return true
	}
	return !strings.HasSuffix(d, ir.AnyPort) && !e.prefixDomains
}

// overlaps yields the requests to v that the conditions of the set may rule out.
func (e *excluder) overlaps(v *ir.VirtualHost, set *exclusionSet) iter.Seq[overlap] {
	return func(yield func(overlap) bool) {
		for _, d := range v.Domains {
			name := hostname.WithoutPort(d)
			ports := []string{d[len(name):]}
			if d == anyHost && !e.config.IgnorePort {
				ports = append(ports, ir.AnyPort)
			}
			for _, excluded := range set.names.Overlapping(name) {
				narrower := name
				if hostname.Covers(name, excluded.name) {
					narrower = excluded.name
				}
				for _, port := range ports {
					o := overlap{exclusion: excluded, domain: narrower + port, through: d}
					e.readsOthers = e.readsOthers || strings.HasPrefix(d, "*")
					isPossible := e.portsOfDomain(o.domain)&excluded.possible != 0
					if isPossible && e.selectedDomain(o.domain) == d && !yield(o) {
						return
					}
				}
			}
		}
	}
}

// selectedDomain returns the narrowest domain of the route configuration that covers the pattern.
func (e *excluder) selectedDomain(pattern string) string {
	covering := hostname.Covering(pattern)
	if !e.prefixDomains && !e.partialLabels && !strings.Contains(pattern, ":") {
		covering = hostname.CoveringByLabel(pattern) // This takes a tenth of the time.
	}
	for d := range covering {
		if e.owners[d] != nil || e.moved[d] {
			return d
		}
	}
	return ""
}

// withNeededExclusions drops the conditions that no request to v can meet.
func (e *excluder) withNeededExclusions(v *ir.VirtualHost) *ir.VirtualHost {
	needed := map[*exclusionSet][]int{}
	for _, set := range e.setsOf(v.Routes) {
		for o := range e.overlaps(v, set) {
			needed[set] = append(needed[set], o.position)
		}
		slices.Sort(needed[set])
		needed[set] = slices.Compact(needed[set])
	}
	return withRoutes(v, ir.Replace(v.Routes, func(r *ir.Route) *ir.Route {
		if !hasExclusion(r) {
			return r
		}
		info := e.info(r)
		return info.trim(r, needed[info.excluded])
	}))
}
