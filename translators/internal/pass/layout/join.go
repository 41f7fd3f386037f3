package layout

import (
	"math/bits"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/translators/ir"
)

const (
	// minRoutes is the weight below which a virtual host is never joined, and heavyHost the weight from which it is heavy.
	minRoutes, heavyHost = 10, 64
	// minSharing is the number of light virtual hosts from which a route can count as shared. A route with a few host names
	// does not. minHeavySharing is that number for heavy ones.
	minSharing, minHeavySharing = 16, 4
)

// hostSize selects the virtual hosts that are joined with each other.
type hostSize int

const (
	unjoinable hostSize = iota
	light
	heavy
)

// sharingHosts are virtual hosts that have the same shared routes.
type sharingHosts struct {
	shared  []*ir.Route
	hosts   []*ir.VirtualHost
	members []*member
	own     int
}

// hostUses counts the routes of the virtual hosts of one size.
type hostUses struct {
	routeUses
	// hosts are all virtual hosts of the last update. counted has those of the size.
	hosts   []*ir.VirtualHost
	counted map[*ir.VirtualHost]bool
	// sharing is the number of virtual hosts from which a route can count as shared.
	sharing int
	divided divisionCache
}

func (l *Layout) sizeOf(v *ir.VirtualHost) hostSize {
	weight := len(v.Routes)
	if weight < heavyHost { // A longer list is heavy in any case, and an edit must not read all of it.
		weight = l.totalWeight(v.Routes)
	}
	hasUnusualDomain := slices.ContainsFunc(v.Domains, func(d string) bool { return !isPlainPattern(hostname.WithoutPort(d)) })
	switch {
	case weight < minRoutes, len(v.Domains) == 0, len(v.Domains) >= weight, hasUnusualDomain:
		return unjoinable
	case weight < heavyHost:
		return light
	}
	return heavy
}

// measure returns the hash by which hostUses counts a route, and the route's weight.
func (l *Layout) measure(r *ir.Route) (hash uint64, weight int) {
	weight = l.inspect(r).weight
	return linkedHash(r)*31 + uint64(weight), weight
}

// level is 0 for a route that too few virtual hosts have. Otherwise, at most 1<<level of them have it. The rounding lets most
// divisions outlast a new host.
func (u *hostUses) level(count int) int {
	if count < u.sharing {
		return 0
	}
	return bits.Len(uint(count - 1))
}

// update reads only the routes that changed since the last call.
func (u *hostUses) update(l *Layout, hosts []*ir.VirtualHost, size hostSize, sharing int) {
	if sharing != u.sharing {
		*u = hostUses{sharing: sharing, counted: map[*ir.VirtualHost]bool{}}
	}
	before := map[uint64]int{}
	count := func(routes []*ir.Route, delta int) {
		for _, r := range routes {
			hash, weight := l.measure(r)
			if _, isKnown := before[hash]; !isKnown && u.divided.byHost != nil {
				before[hash] = u.byHash[hash]
			}
			u.add(hash, weight, delta, sharing)
		}
	}
	for old, now := range ir.Changes(u.hosts, hosts) {
		var removed, added []*ir.Route
		if u.counted[old] {
			removed = old.Routes
			delete(u.counted, old)
		}
		if now != nil && l.sizeOf(now) == size {
			added = now.Routes
			u.counted[now] = true
		}
		head, tail := ir.CommonEnds(removed, added)
		count(removed[head:len(removed)-tail], -1)
		count(added[head:len(added)-tail], 1)
	}
	u.hosts = hosts
	for hash, old := range before {
		// A route that is new or gone is in no unchanged host.
		if now := u.byHash[hash]; old > 0 && now > 0 && u.level(old) != u.level(now) {
			u.divided = divisionCache{}
		}
	}
}

// join puts hosts of one size into buckets if the linker has given them too many copies of the same routes, such as HTTPRoutes
// without hostnames. It returns the buckets and the other virtual hosts.
func (t *table) join(hosts []*ir.VirtualHost, uses *hostUses, size hostSize) (joined, others []*ir.VirtualHost) {
	sharing, free := minSharing, freeWeight
	if size == heavy {
		sharing = minHeavySharing
	}
	all := t.config.VirtualHosts
	if t.config.Sources != nil { // A shard may be one of many small ones, and its routes for all hosts are in most of its hosts.
		sharing, free = min(sharing, max(2, len(all)/2)), 0
	}
	if len(all) < sharing {
		*uses = hostUses{}
		return nil, hosts
	}
	uses.update(t.Layout, all, size, sharing)
	if uses.total <= maxWeight(0, len(uses.counted))+free || !uses.mostlyCopies() {
		uses.divided = divisionCache{}
		return nil, hosts
	}
	replaced := map[*ir.VirtualHost]bool{}
	for _, c := range t.groupByShared(uses.divideHosts(t.Layout)) {
		shared := t.totalWeight(c.shared)
		if c.own+shared*len(c.hosts) <= maxWeight(c.own+shared, len(c.hosts)) {
			continue
		}
		list, all := t.newRouteList(c.shared)
		groups := []*routeGroup{{positions: all}}
		for _, m := range c.members {
			m.shared = groups
		}
		for _, v := range c.hosts {
			replaced[v] = true
		}
		joined = append(joined, t.buckets(c.hosts[0], list, c.members, c.own, shared)...)
	}
	return joined, slices.DeleteFunc(slices.Clone(hosts), func(v *ir.VirtualHost) bool { return replaced[v] })
}

// groupByShared groups the hosts that have the same shared routes. It omits those that cannot be in a bucket.
func (t *table) groupByShared(divisions []*division) (classes []*sharingHosts) {
	byHash := map[uint64]*sharingHosts{}
	for _, d := range divisions {
		// Each member needs the own routes. If those outweigh the shared ones, a bucket saves nothing.
		if (d.ownWeight+1)*len(d.host.Domains) > d.sharedWeight {
			continue
		}
		members := t.membersOf(d.host, d.own)
		if len(members) == 0 {
			continue
		}
		c := byHash[d.hash]
		switch {
		case c == nil:
			c = &sharingHosts{shared: d.shared}
			byHash[d.hash] = c
			classes = append(classes, c)
		case c.hosts[0].HTTP3Port != d.host.HTTP3Port:
			continue
		case ir.SameNodes(c.shared, d.shared):
			d.shared = c.shared // This frees a copy, and the next comparison takes constant time.
		case !sameRoutes(c.shared, d.shared):
			continue
		}
		c.hosts = append(c.hosts, d.host)
		c.members = append(c.members, members...)
		c.own += d.ownWeight * len(members)
	}
	return classes
}

// membersOf returns a member for each exact name and each wildcard domain of v, or nil if one of them has no selector.
func (t *table) membersOf(v *ir.VirtualHost, own []placedRoute) (members []*member) {
	for _, d := range v.Domains {
		name := hostname.WithoutPort(d)
		hasName := func(other string) bool { return hostname.WithoutPort(other) == name }
		var m *member
		if hostname.IsWildcard(name) {
			m = t.newMember(name, []string{d})
			m.selector = selector{d, t.config.IgnorePort}
			// The program of the regular expression has fewer instructions than its text has bytes.
			tooLong := m.selector.anyPort && len(m.selector.condition().Value) > int(min(t.regexLimit, ir.MinRegexLimit))
			hasUnusablePort := d != name && (t.config.IgnorePort || !isNumber(d[len(name)+1:]))
			if tooLong || hasUnusablePort {
				return nil
			}
		} else if v.Domains[slices.IndexFunc(v.Domains, hasName)] == d {
			m = t.newMember(name, slices.DeleteFunc(slices.Clone(v.Domains), func(other string) bool { return !hasName(other) }))
		} else {
			continue
		}
		m.own, members = own, append(members, m)
	}
	return members
}
