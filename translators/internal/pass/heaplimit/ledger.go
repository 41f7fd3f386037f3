package heaplimit

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/translators/internal/routecache"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// plannedCopyBytes is about the least that a copy needs in addition to its rule.
const plannedCopyBytes = 6000

// ledger adds up the charges of successive programs. An edit reads only its own virtual hosts, and weighs only its own objects.
type ledger struct {
	charges *charger
	// tolerance multiplies the limit.
	tolerance float64
	// shards is the result of layout.ShardNames.
	shards   map[string]string
	configs  []*ir.RouteConfig
	lists    map[listKey]*routeList
	accounts map[*tenancy.Tenant]*account
	// unbuilt has the bytes of the copies that objects lack. stale has the objects to weigh again.
	unbuilt map[ir.Origin]int64
	stale   map[*routeObject]bool
}

// listKey identifies the routes of a virtual host. owner and table are set if its listener is a tenant's.
type listKey struct {
	routes routecache.List
	owner  *tenancy.Tenant
	table  string
}

// routeList has the items of a list of routes, and the number of virtual hosts that share it.
type routeList struct {
	items []item
	hosts int
}

// item is one occurrence of a charge.
type item struct {
	*charge
	// table names the route configuration of the tenant's own listener, or its shard. It is "" for all other listeners.
	table string
	// planned is the ID of a Copy of the charged rule, or 0.
	planned uint64
	// isSpelled is set if the rule gets its spellings.
	isSpelled bool
	// inherits is set if the route leaves its inheritable bytes to the virtual host.
	inherits bool
	// host is set if the item only records the use of that virtual host by the charge's object.
	host string
	use  hostUse
}

func (x item) weight() int64 {
	switch {
	case x.planned != 0:
		return x.bytes + plannedCopyBytes
	case x.isSpelled:
		return x.bytes * (1 + x.spellings)
	case x.inherits:
		return x.bytes - x.inheritable
	}
	return x.bytes
}

func newLedger(charges *charger, shards map[string]string, tolerance float64) *ledger {
	return &ledger{
		charges: charges, shards: shards, tolerance: tolerance,
		lists: map[listKey]*routeList{}, accounts: map[*tenancy.Tenant]*account{}, stale: map[*routeObject]bool{},
	}
}

// setUnbuilt takes effect with the next update.
func (l *ledger) setUnbuilt(unbuilt map[ir.Origin]int64) {
	if maps.Equal(unbuilt, l.unbuilt) {
		return
	}
	for _, objects := range []map[ir.Origin]int64{l.unbuilt, unbuilt} {
		for ref := range objects {
			l.stale[l.object(l.charges.grants.Owner(ref.Namespace).Tenant, ref)] = true
		}
	}
	l.unbuilt = unbuilt
}

// update moves to a program, and reports whether an account may have changed.
func (l *ledger) update(configs []*ir.RouteConfig, plan func(*ir.VirtualHost) []Copy) (changed bool) {
	none := &ir.RouteConfig{}
	for was, now := range ir.Changes(l.configs, configs) {
		name := cmp.Or(now, was).Name
		for oldHost, host := range ir.Changes(cmp.Or(was, none).VirtualHosts, cmp.Or(now, none).VirtualHosts) {
			added := l.acquire(name, host, plan)
			l.replace(l.release(name, oldHost), added)
		}
	}
	l.configs = configs
	accounts := map[*account]bool{}
	for o := range l.stale {
		accounts[o.account] = true
		o.weigh(l.unbuilt[o.ref])
		if len(o.items) == 0 {
			delete(o.account.objects, o.ref)
		}
	}
	l.stale = map[*routeObject]bool{}
	for a := range accounts {
		a.settle(l.tolerance, l.unbuilt)
		if len(a.objects) == 0 {
			delete(l.accounts, a.tenant)
		}
	}
	return len(accounts) > 0
}

func (l *ledger) keyOf(config string, host *ir.VirtualHost) listKey {
	key := listKey{routes: routecache.ListOf(host.Routes)}
	owner := l.charges.grants.Owner(cmp.Or(host.Origins...).Namespace).Tenant
	if owner != nil && host.Listener != "" {
		key.owner = owner
		key.table = cmp.Or(l.shards[config], config)
	}
	return key
}

// acquire returns the items of a virtual host, which may be nil, unless another one has added them.
func (l *ledger) acquire(config string, host *ir.VirtualHost, plan func(*ir.VirtualHost) []Copy) []item {
	if host == nil || len(host.Routes) == 0 {
		return nil
	}
	key := l.keyOf(config, host)
	if list := l.lists[key]; list != nil {
		list.hosts++
		return nil
	}
	items := l.itemsOf(host.Routes)
	markInheritance(items)
	if len(items) > 0 {
		for _, planned := range plan(host) {
			items = append(items, item{charge: l.charges.of(planned.Rule), planned: planned.ID})
		}
	}
	for i := range items {
		if items[i].tenant == key.owner {
			items[i].table = key.table
		}
	}
	items = append(items, l.hostItems(host, items)...)
	l.lists[key] = &routeList{items: items, hosts: 1}
	return items
}

// release returns the items of a virtual host, which may be nil, unless another one still has them.
func (l *ledger) release(config string, host *ir.VirtualHost) []item {
	if host == nil || len(host.Routes) == 0 {
		return nil
	}
	key := l.keyOf(config, host)
	list := l.lists[key]
	list.hosts--
	if list.hosts > 0 {
		return nil
	}
	delete(l.lists, key)
	return list.items
}

// itemsOf leaves out the copies that exist only for the platform's guards. The routes are in the order exception, guarded copy, rule.
func (l *ledger) itemsOf(routes []*ir.Route) (items []item) {
	var rule *charge
	hasOwnCopy := false
	later := map[place]*charge{}
	for _, r := range slices.Backward(routes) {
		c := l.charges.of(r)
		switch {
		case c == nil:
			continue
		case !c.isCopy:
			rule = c
			hasOwnCopy = false
			later[c.place] = c
		case c.policies != 0 && c.policies != rule.policies:
			hasOwnCopy = true
		case c.otherPolicies != rule.otherPolicies || !hasOwnCopy:
			continue
		}
		items = append(items, item{charge: c, isSpelled: c.spellings > 0 && c.hasWiderRule(later)})
	}
	return items
}

// markInheritance marks the routes that leave their inheritable bytes to the virtual host. The back end does that for the features of
// most routes. With such a threshold, deleting one route could raise the estimate. So the routes with equal features count once, and once
// more for each other route of the tenant: 100 guarded routes beside a public one count twice, and beside 99 public ones in full.
func markInheritance(items []item) {
	if !slices.ContainsFunc(items, func(x item) bool { return x.inheritable > 0 }) {
		return
	}
	type group struct {
		tenant   *tenancy.Tenant
		features uint64
	}
	// Without its Services, a rule has a route for each backend. Those are one variant, and must count as one route here too.
	type route struct {
		object ir.Origin
		variant
	}
	ofTenant := map[*tenancy.Tenant]int{}
	ofGroup := map[group]int{}
	ranks := map[route]int{}
	for _, x := range items {
		key := route{x.object, x.variant()}
		_, isRanked := ranks[key]
		isClosed := x.bytes == 0
		if isRanked || isClosed {
			continue
		}
		g := group{x.tenant, x.features}
		ranks[key] = ofGroup[g]
		ofGroup[g]++
		ofTenant[x.tenant]++
	}
	for i, x := range items {
		others := ofTenant[x.tenant] - ofGroup[group{x.tenant, x.features}]
		items[i].inherits = ranks[route{x.object, x.variant()}] > others
	}
}

// hasWiderRule reports whether a rule of the tenant for a parent path has the same backend and other policies.
func (c *charge) hasWiderRule(rules map[place]*charge) bool {
	for above := c.place; above.path != ""; {
		above.path = above.path[:max(0, strings.LastIndexByte(above.path, '/'))]
		if wider := rules[above]; wider != nil && wider.policies != c.policies {
			return true
		}
	}
	return false
}

// replace skips the common ends of both lists, because one virtual host can have all Mappings.
func (l *ledger) replace(removed, added []item) {
	for len(removed) > 0 && len(added) > 0 && removed[0] == added[0] {
		removed = removed[1:]
		added = added[1:]
	}
	for len(removed) > 0 && len(added) > 0 && removed[len(removed)-1] == added[len(added)-1] {
		removed = removed[:len(removed)-1]
		added = added[:len(added)-1]
	}
	for _, x := range added {
		o := l.object(x.tenant, x.object)
		o.items[x]++
		if o.items[x] == 1 {
			l.stale[o] = true
		}
	}
	for _, x := range removed {
		o := l.object(x.tenant, x.object)
		o.items[x]--
		if o.items[x] == 0 {
			delete(o.items, x)
			l.stale[o] = true
		}
	}
}

func (l *ledger) object(tenant *tenancy.Tenant, ref ir.Origin) *routeObject {
	a := l.accounts[tenant]
	if a == nil {
		a = &account{tenant: tenant, objects: map[ir.Origin]*routeObject{}, related: map[ir.Origin]*routeObject{}}
		l.accounts[tenant] = a
	}
	if a.objects[ref] == nil {
		a.objects[ref] = &routeObject{ref: ref, account: a, items: map[item]int{}}
	}
	return a.objects[ref]
}
