package serving

import (
	"cmp"
	"slices"
	"strings"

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
	// domain is the first domain of the first virtual host with the list.
	domain   string
	routes   []*ir.Route
	failures []routeFailure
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
func (x *tables) update(p *ir.Program, entranceOf func(*ir.RouteConfig, *ir.VirtualHost) entrance) {
	if x.routes == nil {
		x.routes, x.objects = map[*ir.Route]*routeCount{}, map[snapshot.Ref]*objectRoutes{}
	}
	type change struct {
		now, before *table
	}
	var changes []change
	unused, previous := make(map[*table]bool, len(x.byKey)), x.byName
	for _, t := range x.byKey {
		unused[t] = true
	}
	byKey := make(map[tableKey]*table, len(x.byKey))
	x.byName = make(map[tableName]*table, len(previous))
	for _, c := range p.RouteConfigs {
		for _, v := range c.VirtualHosts {
			if len(v.Routes) == 0 || len(v.Domains) == 0 {
				continue
			}
			name, key := tableName{c.Name, v.Name}, tableKey{&v.Routes[0], len(v.Routes), entranceOf(c, v)}
			t := byKey[key]
			if t == nil {
				if t = x.byKey[key]; t != nil && t.domain == v.Domains[0] {
					delete(unused, t)
				} else {
					t = &table{entrance: key.entrance, domain: v.Domains[0], routes: v.Routes}
					changes = append(changes, change{t, previous[name]})
				}
				byKey[key] = t
			}
			x.byName[name] = t
		}
	}
	x.byKey = byKey
	for _, c := range changes {
		if !unused[c.before] || c.before.entrance != c.now.entrance || c.before.domain != c.now.domain {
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
	scope := changedPaths(old.routes, now.routes)
	var earlier matchIndex
	var closer *ir.Route
	for _, r := range now.routes {
		key := pathKey(r)
		if scope.affects(key) && len(r.Origins) > 0 {
			x.evaluated++
			x.count(r, 1)
			if c := now.evaluate(r, earlier.firstCovering(r, key), closer); c.reason != "" {
				now.failures = append(now.failures, routeFailure{r, c})
				x.countFailure(routeFailure{r, c}, 1)
			}
		}
		if scope.needs(key) {
			earlier.add(r, key)
		}
		if isCloser(r) {
			closer = r
		} else if len(r.Origins) > 0 {
			closer = nil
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

// evaluate returns the cause that keeps a route from serving. covering is the first earlier route that matches all its requests,
// and closer a route that the evaluator inserted to close some of them. Both may be nil.
func (t *table) evaluate(r, covering, closer *ir.Route) cause {
	switch {
	case isHTTPSRedirect(r):
		return cause{}
	case t.blocked.reason != "":
		return t.blocked
	case covering != nil && len(covering.Origins) == 0 && isClosed(covering):
		return closedCause(covering)
	case covering != nil:
		return cause{reason: Shadowed, by: cmp.Or(covering.Origins...), domain: t.domain}
	case isClosed(r):
		return closedCause(r)
	}
	if c := brokenGuard(t.guarded, r); c.reason != "" || closer == nil {
		return c
	}
	c := closedCause(closer)
	c.partial = true
	return c
}

func isHTTPSRedirect(r *ir.Route) bool { return r.Own && r.Redirect != nil }

// isCloser reports whether the evaluator inserted the route to close requests of the route that follows it.
func isCloser(r *ir.Route) bool { return r.Name == ir.ClosedCluster }

// isClosed distinguishes the responses of Chancery's stages from the fixed responses that users configure.
func isClosed(r *ir.Route) bool {
	d := r.Direct
	return d != nil && !d.FromPolicy && d.Body == "" && (d.Status == 500 || d.Status == 503 || d.Status == 403 && r.Own)
}

func closedCause(r *ir.Route) cause {
	return cause{reason: Closed, by: cmp.Or(r.Policies...), status: r.Direct.Status}
}

func (x *tables) count(r *ir.Route, delta int) {
	n := x.routes[r]
	if n == nil {
		n = &routeCount{}
		x.routes[r] = n
	}
	if n.tables += delta; n.tables == 0 {
		delete(x.routes, r)
	}
	for _, ref := range participants(r) {
		o := x.objects[ref]
		if o == nil {
			o = &objectRoutes{routes: map[*ir.Route]*routeCount{}}
			x.objects[ref] = o
		}
		if o.routes[r], o.usage = n, nil; n.tables == 0 {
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
	if n.failures[f.cause] += delta; n.failures[f.cause] == 0 {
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

func (x *tables) usage(o *snapshot.Object, p *ir.Program) usage {
	routes := x.objects[o.Ref]
	if routes == nil {
		return usage{}
	}
	if routes.usage == nil {
		routes.usage = summarize(o, routes.routes, p)
	}
	return *routes.usage
}

// summarize combines the routes of an object over all tables.
func summarize(o *snapshot.Object, routes map[*ir.Route]*routeCount, p *ir.Program) *usage {
	type rule struct{ name, path string }
	var u usage
	var hasOwnRoute, isPassive bool
	served, shadowed := map[rule]bool{}, map[failure][]rule{}
	for r, n := range routes {
		if isHTTPSRedirect(r) {
			continue
		}
		if !slices.Contains(r.Origins, o.Ref) { // a canary with weight 0, or a shadow Mapping
			isPassive = true
			continue
		}
		hasOwnRoute = true
		if u.hostnames == nil && !ir.IsChallengePath(r.Match.Path) {
			u.hostnames = hostnames(o)
		}
		serving := n.tables
		for c, tables := range n.failures {
			if !c.partial {
				serving -= tables
			}
			switch f := (failure{c, r.Match.Path}); {
			case c.reason != Shadowed:
				u.failures = append(u.failures, f)
			case c.by != o.Ref:
				shadowed[f] = append(shadowed[f], rule{r.Name, r.Match.Path})
			}
		}
		if serving > 0 {
			u.served, served[rule{r.Name, r.Match.Path}] = true, true
			if r.Forward != nil {
				u.clusters = appendClusters(u.clusters, p, r.Forward.Clusters)
			}
		}
	}
	u.served = u.served || isPassive && !hasOwnRoute
	// A route for a wildcard host is meant to yield to the routes of narrower hosts.
	for f, rules := range shadowed {
		everywhere := slices.ContainsFunc(rules, func(r rule) bool { return !served[r] })
		if everywhere || !strings.Contains(f.domain, "*") && slices.Contains(u.hostnames, f.domain) {
			u.failures = append(u.failures, f)
		}
	}
	slices.SortFunc(u.failures, compareFailures)
	slices.SortFunc(u.clusters, func(a, b *ir.Cluster) int { return strings.Compare(a.Name, b.Name) })
	u.failures, u.clusters = slices.Compact(u.failures), slices.Compact(u.clusters)
	return &u
}

func appendClusters(list []*ir.Cluster, p *ir.Program, targets []ir.WeightedCluster) []*ir.Cluster {
	for _, target := range targets {
		if c := ir.Find(p.Clusters, target.Cluster); c != nil {
			list = append(list, c)
		}
	}
	return list
}
