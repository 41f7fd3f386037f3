package layout

import (
	"slices"

	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/translators/ir"
)

const (
	// minSharing is the number of virtual hosts from which a route counts as shared. A route with a few host names does not.
	minSharing = 16
	// minRoutes is the number of routes below which a virtual host is never joined.
	minRoutes = 10
)

// sharingHosts are virtual hosts that have the same shared routes.
type sharingHosts struct {
	shared  []*ir.Route
	hosts   []*ir.VirtualHost
	members []*member
	own     int
}

// hostUses counts the routes of the virtual hosts that may be joined.
type hostUses struct {
	routeUses
	hosts []*ir.VirtualHost
	// sharing is the number of virtual hosts from which a route counts as shared.
	sharing int
	divided divisionCache
}

func mayJoin(v *ir.VirtualHost) bool {
	return len(v.Routes) >= minRoutes && len(v.Domains) > 0 && len(v.Domains) < len(v.Routes) &&
		!slices.ContainsFunc(v.Domains, func(d string) bool { return !isPlainPattern(hostname.WithoutPort(d)) })
}

// update reads only the virtual hosts that changed since the last call.
func (u *hostUses) update(hosts []*ir.VirtualHost, sharing int) {
	if sharing != u.sharing {
		*u = hostUses{sharing: sharing}
	}
	counted := func(v *ir.VirtualHost) []*ir.Route {
		if v == nil || !mayJoin(v) {
			return nil
		}
		return v.Routes
	}
	for old, now := range ir.Changes(u.hosts, hosts) {
		u.replace(counted(old), counted(now), sharing, linkedHash)
	}
	u.hosts = hosts
}

// join puts hosts into buckets if the linker has given them too many copies of the same routes, such as HTTPRoutes without
// hostnames. It returns the buckets and the other virtual hosts.
func (t *table) join(hosts []*ir.VirtualHost, uses *hostUses) (joined, others []*ir.VirtualHost) {
	sharing, free := minSharing, freeWeight
	if t.config.Sources != nil { // A shard may be one of many small ones, and its routes for all hosts are in most of its hosts.
		sharing, free = min(sharing, max(2, len(hosts)/2)), 0
	}
	if len(hosts) < sharing {
		*uses = hostUses{}
		return nil, hosts
	}
	uses.update(hosts, sharing)
	if uses.total <= maxWeight(0, uses.lists)+free || !uses.mostlyCopies() {
		uses.divided = divisionCache{}
		return nil, hosts
	}
	replaced := map[*ir.VirtualHost]bool{}
	for _, c := range t.groupByShared(uses.divideHosts()) {
		shared := totalWeight(c.shared)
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
