package layout

import (
	"math/bits"
	"slices"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// division is the routes of a virtual host, divided into those that other hosts have too and its own.
type division struct {
	host *ir.VirtualHost
	// shared has the representatives of the shared routes. hash is equal for hosts that can share a bucket.
	shared []*ir.Route
	hash   uint64
	own    []placedRoute

	sharedWeight, ownWeight int
	// earlier is the number of representatives from earlier hosts, and introduced are those from this host.
	earlier    int
	introduced []representative
}

// representative is a shared route of the first virtual host that has its hash. It replaces the equal routes of later hosts.
type representative struct {
	hash  uint64
	route *ir.Route
}

// divisionCache holds the divisions of one route configuration, so that an edit hashes only the routes of its own host.
type divisionCache struct {
	byHost map[*ir.VirtualHost]*division
	// representatives, in the order of their hosts, are an input of the divisions. A change of a route's level empties the cache.
	representatives []representative
}

// divideHosts returns the division of each virtual host that may be joined.
func (u *hostUses) divideHosts(l *Layout) (divisions []*division) {
	last := u.divided
	next := divisionCache{byHost: make(map[*ir.VirtualHost]*division, len(last.byHost))}
	byHash := map[uint64][]*ir.Route{}
	// While reusable is true, the representatives so far are the same as in the last call.
	reusable := true
	for _, v := range u.hosts {
		d, earlier := last.byHost[v], len(next.representatives)
		if d == nil && !u.counted[v] {
			continue
		}
		if d == nil || !reusable || d.earlier != earlier {
			d = u.divide(l, v, byHash)
			d.earlier = earlier
			reusable = reusable && startsWith(last.representatives[earlier:], d.introduced)
		}
		for _, x := range d.introduced {
			byHash[x.hash] = append(byHash[x.hash], x.route)
		}
		next.representatives = append(next.representatives, d.introduced...)
		next.byHost[v] = d
		divisions = append(divisions, d)
	}
	u.divided = next
	return divisions
}

func startsWith(list, prefix []representative) bool {
	return len(prefix) <= len(list) && slices.Equal(list[:len(prefix)], prefix)
}

// countedRoute has the results of measure for a route, and the level of its uses.
type countedRoute struct {
	hash          uint64
	weight, level int
}

// cheapestLevel returns the level from which a host's routes count as shared, or 0 if it needs no bucket. Only hosts with the same
// shared routes can be in one bucket, so a route for 16 of 200 hosts would make those copy the routes that all have.
func cheapestLevel(routes []countedRoute) (cheapest int) {
	var byLevel [bits.UintSize]int
	total := 0
	for _, r := range routes {
		byLevel[r.level] += r.weight
		total += r.weight
	}
	lowestCost, shared := total, 0
	for level := len(byLevel) - 1; level > 0; level-- {
		if byLevel[level] == 0 {
			continue
		}
		shared += byLevel[level]
		// The host has its own routes alone, and divides the cost of the shared ones with up to 1<<level hosts.
		if cost := total - shared + shared>>level; cost < lowestCost {
			cheapest = level
			lowestCost = cost
			if shared == total && 1<<level <= minSharing {
				return 0 // These are the names of one route, for which an edit costs less in shareHosts.
			}
		}
	}
	return cheapest
}

// divide returns the division of v, which is empty if v needs no bucket. byHash has the representatives from earlier hosts.
func (u *hostUses) divide(l *Layout, v *ir.VirtualHost, byHash map[uint64][]*ir.Route) *division {
	counted := make([]countedRoute, 0, heavyHost)
	for _, r := range v.Routes {
		hash, weight := l.measure(r)
		counted = append(counted, countedRoute{hash, weight, u.level(u.byHash[hash])})
	}
	sharedFrom := cheapestLevel(counted)
	if sharedFrom == 0 {
		return &division{host: v}
	}
	d := &division{host: v, hash: uint64(v.HTTP3Port), shared: make([]*ir.Route, 0, len(v.Routes))}
	for i, r := range v.Routes {
		weight := counted[i].weight
		if counted[i].level < sharedFrom {
			d.addOwn(r, weight)
			continue
		}
		hash := withPolicies(counted[i].hash, r)
		candidates := byHash[hash]
		if len(candidates) == 0 {
			d.introduced = append(d.introduced, representative{hash, r})
			d.addShared(r, hash, weight)
		} else if equal := findEqual(candidates, r); equal != nil {
			d.addShared(equal, hash, weight)
		} else {
			d.addOwn(r, weight) // It differs from the earlier hosts' routes in a field that the hash omits, such as the backend.
		}
	}
	return d
}

func (d *division) addOwn(r *ir.Route, weight int) {
	d.own = append(d.own, placedRoute{position: len(d.shared), route: r})
	d.ownWeight += weight
}

func (d *division) addShared(r *ir.Route, hash uint64, weight int) {
	d.shared = append(d.shared, r)
	d.sharedWeight += weight
	d.hash = d.hash*31 + hash
}

// findEqual returns the candidate that equals r, or nil.
func findEqual(candidates []*ir.Route, r *ir.Route) *ir.Route {
	if slices.Contains(candidates, r) {
		return r
	}
	for _, other := range candidates {
		if sameRoute(other, r) {
			return other
		}
	}
	return nil
}
