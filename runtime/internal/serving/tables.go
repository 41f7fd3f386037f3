package serving

import (
	"cmp"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// tables counts, for each route, the route tables that have it and those in which it fails.
type tables struct {
	byName  map[tableName]*table
	byKey   map[tableKey]*table
	routes  map[*ir.Route]*routeCount
	objects map[snapshot.Ref]*objectRoutes
	// evaluated counts the evaluations of routes, for tests.
	evaluated int
}

type tableName struct{ config, host string }

// tableKey identifies a list of routes, which virtual hosts share, behind one entrance.
type tableKey struct {
	first  **ir.Route
	length int
	entrance
}

// table is an evaluated list of routes.
type table struct {
	entrance
	routes []*ir.Route
	// hosts are those for which the failures hold. An update collects the current ones in nextHosts.
	hosts, nextHosts tableHosts
	failures         []routeFailure
	// diversions has the result of tableHosts.diversion for each host name of the routes.
	diversions map[string]cause
}

type routeFailure struct {
	route *ir.Route
	cause
}

type routeCount struct {
	tables   int
	failures map[cause]int
}

// objectRoutes are the routes in which an object takes part. usage is nil after they change.
type objectRoutes struct {
	routes map[*ir.Route]*routeCount
	usage  *usage
}

// update evaluates the lists of routes that are new. Each starts from the list that its virtual host had before, if that is no
// longer in use.
func (x *tables) update(p *ir.Program, l *listeners) {
	if x.routes == nil {
		x.routes, x.objects = map[*ir.Route]*routeCount{}, map[snapshot.Ref]*objectRoutes{}
	}
	type change struct {
		now, before *table
	}
	var changes []change
	kept := make([]*table, 0, len(x.byKey))
	unused, previous := make(map[*table]bool, len(x.byKey)), x.byName
	for _, t := range x.byKey {
		unused[t] = true
	}
	byKey := make(map[tableKey]*table, len(x.byKey))
	x.byName = make(map[tableName]*table, len(previous))
	for _, c := range p.RouteConfigs {
		domains := &domainIndex{config: c, closed: l.closedDomains}
		for _, v := range c.VirtualHosts {
			if len(v.Routes) == 0 || len(v.Domains) == 0 {
				continue
			}
			name, key := tableName{c.Name, v.Name}, tableKey{&v.Routes[0], len(v.Routes), l.entrance(c, v)}
			t := byKey[key]
			if t == nil {
				t = x.byKey[key]
				if t != nil {
					t.nextHosts = tableHosts{}
					kept = append(kept, t)
					delete(unused, t)
				} else {
					t = &table{entrance: key.entrance, routes: v.Routes}
					changes = append(changes, change{t, previous[name]})
				}
				byKey[key] = t
			}
			t.nextHosts.add(domains, v)
			x.byName[name] = t
		}
	}
	x.byKey = byKey
	for _, t := range kept {
		if t.holdsFor(t) {
			t.hosts = t.nextHosts // releases the previous program
		} else { // a new domain can make a shadowed route reachable
			x.replace(t, &table{})
			t.failures = nil
			changes = append(changes, change{now: t})
		}
	}
	for _, c := range changes {
		c.now.hosts = c.now.nextHosts
		if !unused[c.before] || c.before.entrance != c.now.entrance || !c.before.holdsFor(c.now) {
			c.before = &table{}
		}
		delete(unused, c.before)
		x.replace(c.before, c.now)
	}
	for t := range unused {
		x.replace(t, &table{})
	}
}

// replace evaluates the routes of a new table that its differences from the old one can affect, and updates the counts.
func (x *tables) replace(old, now *table) {
	now.diversions = old.diversions
	scope := changedPaths(old.routes, now.routes)
	// Only the routes in the scope and those that may cover them take part in the search.
	host := &ir.VirtualHost{Domains: now.hosts.domains}
	closers := map[int]*ir.Route{}
	var closer *ir.Route
	for _, r := range now.routes {
		if scope.needs(pathKey(r)) {
			if closer != nil {
				closers[len(host.Routes)] = closer
			}
			host.Routes = append(host.Routes, r)
		}
		if isCloser(r) {
			closer = r
		} else if len(r.Origins) > 0 {
			closer = nil
		}
	}
	search := ir.NewShadowSearch(host, now.hosts.ignorePort, func(*ir.Route) bool { return true })
	search.Assume = isProbeExclusion
	search.RunRegexes = true
	for i, r := range host.Routes {
		if len(r.Origins) > 0 && scope.affects(pathKey(r)) {
			x.evaluated++
			x.count(r, 1)
			if c := now.evaluate(r, search, i, closers[i]); c.reason != "" {
				now.failures = append(now.failures, routeFailure{r, c})
				x.countFailure(routeFailure{r, c}, 1)
			}
		}
	}
	for _, f := range old.failures {
		if scope.affects(pathKey(f.route)) {
			x.countFailure(f, -1)
		} else {
			now.failures = append(now.failures, f)
		}
	}
	for _, r := range old.routes {
		if len(r.Origins) > 0 && scope.affects(pathKey(r)) {
			x.count(r, -1)
		}
	}
}

// evaluate returns the cause that keeps a route from serving. position is its place in the search. closer is a route that the
// evaluator inserted to close some of its requests, or nil.
func (t *table) evaluate(r *ir.Route, search *ir.ShadowSearch, position int, closer *ir.Route) cause {
	switch {
	case isHTTPSRedirect(r):
		return cause{}
	case t.blocked.reason != "":
		return t.blocked
	case search.Ports(r) == 0: // the linker puts a Mapping with host_regex on every Host
		return cause{reason: NotAttached}
	}
	if c := t.diversionOf(r); c.reason != "" {
		return c
	}
	covering, whole := search.Find(position)
	switch {
	case whole:
		return t.coveredBy(covering)
	case failsClosed(r):
		return closedCause(r)
	}
	c := brokenGuard(t.guarded, r)
	if takesSome := cmp.Or(covering, closer); c.reason == "" && takesSome != nil {
		c = t.coveredBy(takesSome)
		c.partial = true
	}
	return c
}

// coveredBy returns the cause for a route whose requests go to an earlier route.
func (t *table) coveredBy(earlier *ir.Route) cause {
	if len(earlier.Origins) == 0 && failsClosed(earlier) {
		return closedCause(earlier)
	}
	return cause{reason: Shadowed, by: cmp.Or(earlier.Origins...), domain: t.hosts.domains[0]}
}

func isHTTPSRedirect(r *ir.Route) bool { return r.Own && r.Redirect != nil }

// isCloser reports whether the evaluator inserted the route to close requests of the route that follows it.
func isCloser(r *ir.Route) bool { return r.Name == ir.ClosedCluster }

func failsClosed(r *ir.Route) bool { return r.Blocking() == ir.FailedClosed }

func closedCause(r *ir.Route) cause {
	return cause{reason: Closed, by: ClosedBy(r), status: r.Direct.Status}
}

// ClosedBy returns the other object whose error closes a route, or the zero Ref. A route with an error of its own still lists the
// valid policies that it inherits.
func ClosedBy(r *ir.Route) snapshot.Ref {
	if reason := r.Direct.Reason; reason != ir.ReasonInvalidPolicy && reason != ir.ReasonFailClosed {
		return snapshot.Ref{}
	}
	return cmp.Or(r.Policies...)
}

func (x *tables) count(r *ir.Route, delta int) {
	n := x.routes[r]
	if n == nil {
		n = &routeCount{}
		x.routes[r] = n
	}
	n.tables += delta
	if n.tables == 0 {
		delete(x.routes, r)
	}
	for _, ref := range participants(r) {
		o := x.objects[ref]
		if o == nil {
			o = &objectRoutes{routes: map[*ir.Route]*routeCount{}}
			x.objects[ref] = o
		}
		o.routes[r], o.usage = n, nil
		if n.tables == 0 {
			delete(o.routes, r)
		}
		if len(o.routes) == 0 {
			delete(x.objects, ref)
		}
	}
}

// countFailure must be called while the route is counted.
func (x *tables) countFailure(f routeFailure, delta int) {
	n := x.routes[f.route]
	if n.failures == nil {
		n.failures = map[cause]int{}
	}
	n.failures[f.cause] += delta
	if n.failures[f.cause] == 0 {
		delete(n.failures, f.cause)
	}
}

// participants returns the origins of a route, the other members of its canary group, and the objects that mirror it.
func participants(r *ir.Route) []ir.Origin {
	refs := append(slices.Clip(r.Origins), r.Split...)
	if r.Forward != nil {
		for _, m := range r.Forward.Mirrors {
			refs = append(refs, m.Origins...)
		}
	}
	return refs
}
