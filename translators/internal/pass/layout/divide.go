package layout

import (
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
	// representatives, in the order of their hosts, and routeUses.generation are the other inputs of the divisions.
	representatives []representative
	generation      int
}

// divideHosts returns the division of each virtual host that may be joined.
func (u *hostUses) divideHosts() (divisions []*division) {
	last := u.divided
	next := divisionCache{byHost: make(map[*ir.VirtualHost]*division, len(last.byHost)), generation: u.generation}
	byHash := map[uint64][]*ir.Route{}
	// While reusable is true, the same routes are frequent as in the last call, and the representatives so far are the same too.
	reusable := last.generation == u.generation
	for _, v := range u.hosts {
		d, earlier := last.byHost[v], len(next.representatives)
		if d == nil && !mayJoin(v) {
			continue
		}
		if d == nil || !reusable || d.earlier != earlier {
			d = u.divide(v, byHash)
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

// divide returns the division of v. byHash has the representatives from earlier hosts.
func (u *hostUses) divide(v *ir.VirtualHost, byHash map[uint64][]*ir.Route) *division {
	d := &division{host: v, hash: uint64(v.HTTP3Port), shared: make([]*ir.Route, 0, len(v.Routes))}
	for _, r := range v.Routes {
		hash := linkedHash(r)
		if u.byHash[hash] < u.sharing {
			d.addOwn(r)
			continue
		}
		hash = withPolicies(hash, r)
		candidates := byHash[hash]
		if len(candidates) == 0 {
			d.introduced = append(d.introduced, representative{hash, r})
			d.addShared(r, hash)
		} else if equal := findEqual(candidates, r); equal != nil {
			d.addShared(equal, hash)
		} else {
			d.addOwn(r) // It differs from the earlier hosts' routes in a field that the hash omits, such as the backend.
		}
	}
	return d
}

func (d *division) addOwn(r *ir.Route) {
	d.own = append(d.own, placedRoute{position: len(d.shared), route: r})
	d.ownWeight += weight(r)
}

func (d *division) addShared(r *ir.Route, hash uint64) {
	d.shared = append(d.shared, r)
	d.sharedWeight += weight(r)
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
