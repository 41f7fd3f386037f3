package layout

import (
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/chancery-gateway/chancery/translators/ir"
)

const (
	// minSharing is the number of virtual hosts from which a route counts as shared. A route with a few host names does not.
	minSharing = 16
	// minRoutes is the number of routes below which a virtual host is never joined.
	minRoutes = 10
)

// sharingHosts are virtual hosts with exact names that have the same shared routes.
type sharingHosts struct {
	shared  []*ir.Route
	hosts   []*ir.VirtualHost
	members []*member
	own     int
}

// join puts hosts with exact names into buckets if the linker has given them too many copies of the same routes, such as
// HTTPRoutes without hostnames. It returns the buckets and the other virtual hosts.
func (t *table) join(hosts []*ir.VirtualHost) (joined, others []*ir.VirtualHost) {
	var candidates []*ir.VirtualHost
	total := 0
	for _, v := range hosts {
		if len(v.Routes) >= minRoutes && soleName(v.Domains) != "" {
			candidates, total = append(candidates, v), total+len(v.Routes)
		}
	}
	if len(candidates) < minSharing || total <= maxWeight(0, len(candidates)) {
		return nil, hosts
	}
	uses := map[uint64]int{}
	for _, v := range candidates {
		for _, r := range v.Routes {
			uses[shortHash(r)]++
		}
	}
	copies := 0
	for _, n := range uses {
		if n >= minSharing {
			copies += n
		}
	}
	if copies <= total-copies {
		return nil, hosts
	}
	var classes []*sharingHosts
	byHash := map[uint64]*sharingHosts{}
	for _, v := range candidates {
		m, hash := t.newMember(soleName(v.Domains), v.Domains), xxhash.New()
		var shared []*ir.Route
		own := 0
		for _, r := range v.Routes {
			if uses[shortHash(r)] < minSharing {
				m.own, own = append(m.own, placedRoute{position: len(shared), route: r}), own+weight(r)
				continue
			}
			shared = append(shared, r)
			_, _ = hash.WriteString(r.Name)
			_, _ = hash.WriteString(r.Match.Path)
		}
		c := byHash[hash.Sum64()]
		if c == nil {
			c = &sharingHosts{shared: shared}
			byHash[hash.Sum64()], classes = c, append(classes, c)
		} else if c.hosts[0].HTTP3Port != v.HTTP3Port || !slices.EqualFunc(c.shared, shared, sameRoute) {
			continue
		}
		c.hosts, c.members, c.own = append(c.hosts, v), append(c.members, m), c.own+own
	}
	replaced := map[*ir.VirtualHost]bool{}
	for _, c := range classes {
		shared := totalWeight(c.shared)
		if c.own+shared*len(c.hosts) <= maxWeight(c.own+shared, len(c.hosts)) {
			continue
		}
		list, all := routeList{routes: c.shared}, &routeGroup{}
		for i, r := range c.shared {
			list.infos, all.positions = append(list.infos, t.inspect(r)), append(all.positions, i)
		}
		for i, m := range c.members {
			m.shared, replaced[c.hosts[i]] = []*routeGroup{all}, true
		}
		joined = append(joined, t.buckets(c.hosts[0], list, c.members, c.own, shared)...)
	}
	return joined, slices.DeleteFunc(slices.Clone(hosts), func(v *ir.VirtualHost) bool { return replaced[v] })
}

// shortHash is equal for equal routes. A collision only makes a route look shared.
func shortHash(r *ir.Route) uint64 {
	key := keyOf(r)
	return (xxhash.Sum64String(key.name)*31+xxhash.Sum64String(key.path))*31 + xxhash.Sum64String(key.origin.Name)
}
