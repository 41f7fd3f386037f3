package access

import (
	"iter"
	"maps"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/strength"
)

// This file compares the paths that backends receive. Envoy applies the guards of the route that matches before the rewrite, so an
// open /m/ that rewrites to / delivers GET /m/admin/ as /admin/, without the guards of the route for /admin/.

// maxGuardedRoutes bounds the guarded routes that one changed route is compared with.
const maxGuardedRoutes = 200

// forwarder is a route with one of its swaps.
type forwarder struct {
	servedRoute
	// path is the route's path condition, and position that of its rule in a ruleTable.
	path     condition
	position int
	swap     pathSwap
	// opaque means that the route may forward any path.
	opaque bool
	// key is the scope in a list, followed by the lower-case prefix of the forwarded paths.
	key string
}

// forwarders finds routes by the paths that their backends receive.
type forwarders []forwarder

// add appends a copy of f for each swap of its route.
func (l forwarders) add(scope string, f forwarder, swaps []pathSwap) forwarders {
	if swaps == nil {
		f.opaque, f.key = true, scope
		return append(l, f)
	}
	for _, f.swap = range swaps {
		f.key = scope + strings.ToLower(f.swap.image(f.path.literalPrefix()))
		l = append(l, f)
	}
	return l
}

func (l forwarders) sorted() forwarders {
	slices.SortStableFunc(l, func(a, b forwarder) int { return strings.Compare(a.key, b.key) })
	return l
}

// matching returns the routes of the scope that may forward the path. With below, it adds those for longer paths.
func (l forwarders) matching(scope, path string, below bool) iter.Seq[*forwarder] {
	return func(yield func(*forwarder) bool) {
		full := scope + strings.ToLower(path)
		for end := len(full); end >= len(scope) && len(l) > 0; end-- {
			key := full[:end]
			i, _ := slices.BinarySearchFunc(l, key, func(f forwarder, key string) int { return strings.Compare(f.key, key) })
			for ; i < len(l); i++ {
				isLongerPath := below && key == full && strings.HasPrefix(l[i].key, key)
				if l[i].key != key && !isLongerPath {
					break
				}
				if !yield(&l[i]) {
					return
				}
			}
		}
	}
}

// backendPath is a path that a backend receives, and that the same clients could not reach on the same host in the baseline.
type backendPath struct {
	// request and path are empty if the search found no example.
	request request
	path    string
	certain bool
	// guardedBy are the origins of another route that forwards the path, and lacking are its further guards.
	guardedBy []ir.Origin
	lacking   []strength.Weakening
	// alias is the backend of that route if it has another name. sharesPlace is set if it is known to lead to the same place.
	alias       string
	sharesPlace bool
}

// pathSearch compares the paths that backends receive.
type pathSearch struct {
	solver     *solver
	base, next backendIndex
	tables     map[tableHost]forwarders    // see baseline
	mayBeSame  func(a, b *ir.Cluster) bool // see Comparer.MayBeSameBackend
}

// newPath returns a path that the requests of the widening newly reach on one of the services, or nil.
func (x *pathSearch) newPath(w *Widening, services []string) (best *backendPath) {
	swaps := swapsOf(w.Route)
	for _, service := range services {
		// A rewrite by regular expression may produce any path, so it is safe only if every path was reachable.
		if swaps == nil && !x.reachedAllPaths(w, service) {
			return &backendPath{}
		}
		for _, swap := range swaps {
			p := x.search(w, service, swap, nil)
			if p == nil {
				continue
			}
			if p.certain {
				return p
			}
			best = p
		}
	}
	return best
}

// guardedPath is like newPath for the paths that a route of the index forwards behind further guards.
func (x *pathSearch) guardedPath(w *Widening, services []string, index *backendIndex) (best *backendPath) {
	// ownName has the route's own backend for each other name of it.
	ownName := map[string]string{}
	for _, own := range services {
		for _, other := range x.sharingPlaces(own, index) {
			if !slices.Contains(services, other) {
				ownName[other] = own
			}
		}
	}
	compared := 0
	for _, service := range slices.Concat(services, slices.Sorted(maps.Keys(ownName)), x.aliases(services, index)) {
		for _, own := range (forwarders{}).add("", forwarder{path: w.site.rule().conditions[0]}, swapsOf(w.Route)) {
			for other := range index.guardedRoutes(service).matching("", own.key, true) {
				compared++
				if compared > maxGuardedRoutes {
					return &backendPath{guardedBy: other.route.Origins, lacking: []strength.Weakening{{Guard: strength.Authentication, Replaced: true,
						Detail: "the backend has too many guarded routes to compare"}}}
				}
				lacking := w.served().lacks(other.servedRoute)
				isItself := index == &x.next && slices.Equal(other.route.Origins, w.Origins) // on another host or port
				if len(lacking) == 0 || isItself {
					continue
				}
				p := x.sharedPath(w, service, &own, other)
				if p == nil {
					continue
				}
				if ownName[service] != "" {
					// The clients may have reached the path under either name.
					p = x.sharedPath(w, ownName[service], &own, other)
					if p == nil {
						continue
					}
					p.alias = service
					p.sharesPlace = true
				} else if !slices.Contains(services, service) {
					p.alias, p.certain = service, false
				}
				p.guardedBy, p.lacking = other.route.Origins, lacking
				if p.certain {
					return p
				}
				best = p
			}
		}
	}
	return best
}

// aliases returns the other guarded backends of the index that can be the same as one of the services of the new program.
func (x *pathSearch) aliases(services []string, index *backendIndex) (aliases []string) {
	if x.mayBeSame == nil {
		return nil
	}
	for _, other := range index.guardedServices() {
		mayBeOther := func(own string) bool { return x.mayBeSame(x.next.clusterOf(own), index.clusterOf(other)) }
		if !slices.Contains(services, other) && slices.ContainsFunc(services, mayBeOther) {
			aliases = append(aliases, other)
		}
	}
	return aliases
}

// sharedPath returns a new path that both routes forward, or nil. It ignores the other route's conditions on other fields.
func (x *pathSearch) sharedPath(w *Widening, service string, own, other *forwarder) *backendPath {
	if own.opaque || other.opaque {
		if x.newPath(w, []string{service}) == nil {
			return nil
		}
		return &backendPath{}
	}
	required, ok := x.forwardsAlike(own, other)
	if !ok {
		return nil
	}
	return x.search(w, service, own.swap, required)
}

// forwardsAlike returns the conditions under which own forwards a path that other forwards too. It returns false if it never does.
func (x *pathSearch) forwardsAlike(own, other *forwarder) ([]condition, bool) {
	swap := other.swap
	if swap.whole {
		swap = swap.invertible()
	}
	toOther, ok := own.swap.undoneBy(swap)
	if !ok {
		return nil, false
	}
	required := swap.domain()
	if !other.swap.whole {
		required = append(slices.Clip(required), other.path)
	}
	return toOther.before(x.solver, required), true
}

// search looks for a request of the widening that meets the conditions, and whose path the swap turns into a new one.
func (x *pathSearch) search(w *Widening, service string, swap pathSwap, required []condition) *backendPath {
	r, result := w.site.confirm(x.solver, slices.Concat(swap.domain(), required), func(r request) []condition {
		return x.reachedBefore(w, service, swap, w.site.rule().prefix, r)
	})
	switch {
	case result == impossible:
		return nil
	case isUncertain(r, result):
		return &backendPath{}
	}
	return &backendPath{request: r, path: swap.apply(r[pathField]), certain: true}
}

// reachedAllPaths reports whether the clients of the widening could reach every path of the service in the baseline.
func (x *pathSearch) reachedAllPaths(w *Widening, service string) bool {
	at := w.site
	required := slices.DeleteFunc(slices.Clone(onPath(at.rule().conditions)), func(c condition) bool { return c.field == pathField })
	required = append(required, at.hosts.base.condition(at.domains.base), at.hosts.next.condition(at.domains.next), at.conn.forwardedProto())
	_, result := x.solver.solve(required, func(r request) []condition { return x.reachedBefore(w, service, pathSwap{}, "", r) })
	return result == impossible
}

// reachedBefore returns nil unless the baseline forwards the same path as the swap does for r, for a request that differs from r
// at most in its path, and behind no further guards. It then returns conditions that r meets, and under which this holds
// for all paths with the prefix.
func (x *pathSearch) reachedBefore(w *Widening, service string, swap pathSwap, prefix string, r request) []condition {
	conn, table := w.site.conn, w.site.tables.base
	for _, host := range []string{hostKey(r[hostField]), ""} {
		for f := range x.baseline(conn, table, host).matching(serviceScope(service), swap.apply(r[pathField]), false) {
			// Undo the old route's rewrite. If GET /m/a now delivers /a, the old route from /v1/ to / needed GET /v1/a for that.
			old := f.swap.invertible()
			toOld, ok := swap.undoneBy(old)
			if !ok || f.opaque {
				continue
			}
			oldRequest := maps.Clone(r)
			oldRequest[pathField] = toOld.apply(r[pathField])
			required := slices.Concat(onPath(table.rules[f.position].conditions), old.domain())
			matchedOldRoute := oldRequest[pathField] != "" && x.solver.matches(required, oldRequest)
			if !matchedOldRoute || conn.isWeaker(f.route, w.Route) {
				continue
			}
			if further, ok := x.bypassing(w, service, f, oldRequest, toOld.image(prefix)); ok {
				return toOld.before(x.solver, append(required, further...))
			}
		}
	}
	return nil
}

// bypassing returns conditions that r meets, and under which no earlier rule of the baseline takes a request with the path prefix
// from f. It returns false if one takes r. Rules that forward alike do not count, nor do the probes, which protect no backend.
func (x *pathSearch) bypassing(w *Widening, service string, f *forwarder, r request, prefix string) (out []condition, ok bool) {
	conn, table := w.site.conn, w.site.tables.base
	harmless := func(route *ir.Route) bool {
		if route.IsBuiltIn() {
			return true
		}
		forwardsAlike := route.Forward != nil && sameRewrite(route, f.route) && slices.Contains(conn.base.services(route), service)
		return forwardsAlike && !conn.isWeaker(route, w.Route)
	}
	fails := func(c condition) bool {
		value, present := r[c.field]
		return !x.solver.holds(c, value, present)
	}
	for _, i := range table.forPath(w.site.rule().host, prefix) {
		if i >= f.position {
			break
		}
		earlier := table.rules[i]
		mayIntercept := earlier.total && earlier.mayOverlap(table.rules[f.position])
		if !mayIntercept || slices.ContainsFunc(earlier.routes, harmless) {
			continue
		}
		conditions := onPath(earlier.conditions)
		failed := slices.IndexFunc(conditions, fails)
		if failed < 0 {
			return nil, false
		}
		// Every request that fails the same condition passes by this rule. An absent header also fails the inverted condition.
		c := conditions[failed]
		if _, present := r[c.field]; present {
			c.invert = !c.invert
		} else {
			c = condition{field: c.field, kind: ir.ValuePresent, invert: true}
		}
		out = append(out, c)
	}
	return out, true
}

func serviceScope(service string) string { return service + "\x00" }

// tableHost identifies the rules of a table that have one rule.host.
type tableHost struct {
	table *ruleTable
	host  string
}

// baseline returns the forwarding routes of a baseline table that name the host, scoped by service.
func (x *pathSearch) baseline(conn *connection, table *ruleTable, host string) forwarders {
	key := tableHost{table, host}
	list, cached := x.tables[key]
	if cached {
		return list
	}
	for _, i := range table.byHost[host] {
		rule := table.rules[i]
		for _, route := range rule.routes {
			f := forwarder{servedRoute: servedRoute{conn.base, route}, path: rule.conditions[0], position: i}
			for _, service := range conn.base.services(route) {
				list = list.add(serviceScope(service), f, swapsOf(route))
			}
		}
	}
	x.tables[key] = list.sorted()
	return list
}
