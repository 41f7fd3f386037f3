package layout

import (
	"cmp"
	"math/bits"
	"slices"
	"strings"

	"github.com/cespare/xxhash/v2"

	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/routeheap"
)

// routeList is the ordered routes that several hosts select from.
type routeList struct {
	routes []*ir.Route
	infos  []*routeInfo
}

// newRouteList also returns the list's positions.
func (l *Layout) newRouteList(routes []*ir.Route) (list routeList, all []int) {
	list, all = routeList{routes, make([]*routeInfo, len(routes))}, make([]int, len(routes))
	for i, r := range routes {
		list.infos[i], all[i] = l.inspect(r), i
	}
	return list, all
}

// member is one host name or wildcard that needs a virtual host, alone or together with others.
type member struct {
	name    string
	domains []string
	ports   ir.PortSet
	// selector limits the own routes to this host if it shares a virtual host.
	selector selector
	// own routes are for this host only. Those of shared select their hosts themselves, so any host may have them.
	own    []placedRoute
	shared []*routeGroup
	// host caches the virtual host for this member alone, and weight the weight of its routes.
	host   *ir.VirtualHost
	weight int
}

// placedRoute is a route that goes to a position of a routeList, before the shared route there.
type placedRoute struct {
	position int
	route    *ir.Route
	// stripped removes the route's condition on the host.
	stripped bool
}

// weightUnit is the heap of an ordinary route with a regular expression and a guard. A route has the weight 1 up to twice that.
const weightUnit = 3 * routeheap.Plain

// weightOf returns the size of a route, in ordinary routes. routeInfo.weight caches it.
func weightOf(r *ir.Route) int { return max(1, routeheap.Of(r)/weightUnit) }

func (l *Layout) totalWeight(routes []*ir.Route) (sum int) {
	for _, r := range routes {
		sum += l.inspect(r).weight
	}
	return sum
}

func (list routeList) weight() (sum int) {
	for _, info := range list.infos {
		sum += info.weight
	}
	return sum
}

// maxWeight bounds the routes of all virtual hosts that are made from distinct routes of the given weight. It always allows for
// the three probes and a default backend on each host.
func maxWeight(distinct, hosts int) int { return 2*distinct + 4*hosts }

// freeWeight is the weight that a route table may have in addition to maxWeight, so that small ones need no buckets.
const freeWeight = 1024

// separate returns a virtual host for each member, or false if that exceeds maxWeight.
func (l *Layout) separate(parent *ir.VirtualHost, list routeList, members []*member) ([]*ir.VirtualHost, bool) {
	budget, hosts := maxWeight(list.weight(), len(members))+freeWeight, make([]*ir.VirtualHost, 0, len(members))
	for i := 0; i < len(members) && budget >= 0; i++ {
		m := members[i]
		if m.host == nil {
			m.host = l.virtualHost(parent, list, members[i:i+1])
			m.weight = l.totalWeight(m.host.Routes)
		}
		hosts, budget = append(hosts, m.host), budget-m.weight
	}
	return hosts, budget >= 0
}

// packBuckets returns as many virtual hosts as stay within maxWeight. It returns false if most routes are shared, because more
// virtual hosts would not make requests cheaper.
func (l *Layout) packBuckets(parent *ir.VirtualHost, list routeList, members []*member) ([]*ir.VirtualHost, bool) {
	distinct, shared := list.weight(), 0
	uses := map[*routeGroup]int{}
	for _, m := range members {
		for _, g := range m.shared {
			uses[g]++
			if uses[g] == 2 {
				for _, at := range g.positions {
					shared += list.infos[at].weight
				}
			}
		}
	}
	if 2*shared > distinct {
		return nil, false
	}
	return l.buckets(parent, list, members, distinct-shared, shared), true
}

// buckets spreads the members over virtual hosts that each have about as many own routes as shared ones. That at most doubles both
// the number of routes and the cost of trying the shared ones.
func (l *Layout) buckets(parent *ir.VirtualHost, list routeList, members []*member, own, shared int) (hosts []*ir.VirtualHost) {
	// With a hash and a power of two, few edits move other hosts.
	count := uint64(1) << (bits.Len(uint(max(1, own/max(1, shared)))) - 1)
	// No request may meet the selectors of two members of a bucket. That holds for exact names with the same number of other names
	// as prefixes, and for wildcards with the same number of labels.
	type bucket struct {
		hash             uint64
		prefixes, labels int
	}
	byBucket := map[bucket][]*member{}
	var prefixes []string
	slices.SortStableFunc(members, func(a, b *member) int { return strings.Compare(a.name, b.name) })
	for _, m := range members {
		for len(prefixes) > 0 && !strings.HasPrefix(m.name, prefixes[len(prefixes)-1]) {
			prefixes = prefixes[:len(prefixes)-1]
		}
		b := bucket{hash: xxhash.Sum64String(m.name) % count, prefixes: len(prefixes)}
		if hostname.IsWildcard(m.name) {
			b.prefixes, b.labels = 0, strings.Count(m.name, ".")+1
		}
		byBucket[b], prefixes = append(byBucket[b], m), append(prefixes, m.name)
	}
	for _, members := range byBucket {
		hosts = append(hosts, l.virtualHost(parent, list, members))
	}
	slices.SortFunc(hosts, func(a, b *ir.VirtualHost) int { return strings.Compare(a.Name, b.Name) })
	return hosts
}

func (l *Layout) virtualHost(parent *ir.VirtualHost, list routeList, members []*member) *ir.VirtualHost {
	v := new(*parent)
	v.Domains, v.Routes = nil, l.routesOf(list, members)
	for _, m := range members {
		v.Domains = append(v.Domains, m.domains...)
	}
	slices.Sort(v.Domains)
	v.Name = v.Domains[0]
	return v
}

// routesOf returns the routes of a virtual host for the members, in the order of the list.
func (l *Layout) routesOf(list routeList, members []*member) []*ir.Route {
	var own []placedRoute
	var shared []int
	seen := map[*routeGroup]bool{}
	for _, m := range members {
		var s selector
		if len(members) > 1 {
			s = m.selector
		}
		own = slices.Grow(own, len(m.own))
		for _, p := range m.own {
			own = append(own, placedRoute{position: p.position, route: l.variant(p.route, p.stripped, s)})
		}
		for _, g := range m.shared {
			if !seen[g] {
				seen[g], shared = true, append(shared, g.positions...)
			}
		}
	}
	slices.SortStableFunc(own, func(a, b placedRoute) int { return cmp.Compare(a.position, b.position) })
	slices.Sort(shared)
	routes := make([]*ir.Route, 0, len(own)+len(shared))
	for _, at := range slices.Compact(shared) {
		for ; len(own) > 0 && own[0].position <= at; own = own[1:] {
			routes = append(routes, own[0].route)
		}
		needs := func(m *member) bool { return hostname.IsWildcard(m.name) || list.infos[at].mayMatch(m.name, m.ports) }
		if slices.ContainsFunc(members, needs) {
			routes = append(routes, list.routes[at])
		}
	}
	for _, p := range own {
		routes = append(routes, p.route)
	}
	return routes
}
