package access

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/simulator"
)

// Area is the set of requests that some routes of one virtual host handled. It is a baseline that stays meaningful without
// its program, and its JSON form is stored.
type Area struct {
	// Sockets are the schemes and ports that served the routes. On OtherSockets, other virtual hosts served the same names. On any further
	// socket, the area covers only the objects of its rules.
	Sockets      []string `json:"sockets"`
	OtherSockets []string `json:"otherSockets,omitempty"`
	// Hosts are domains without a port. OtherHosts took precedence over the wildcards among them.
	Hosts      []string `json:"hosts"`
	OtherHosts []string `json:"otherHosts,omitempty"`
	// StrippedPort was removed from a request's host before routing.
	StrippedPort string `json:"strippedPort,omitempty"`
	// Rules are in order of precedence.
	Rules []AreaRule `json:"rules"`
}

// AreaRule is the match of one route.
type AreaRule struct {
	// Object defined the route. It is zero for a route that took these requests out of the area.
	Object ir.Origin `json:"object,omitzero"`
	Match  ir.Match  `json:"match"`
}

// Keep returns the area with only the rules of the objects that keep accepts, and whether any remain.
func (a Area) Keep(keep func(ir.Origin) bool) (Area, bool) {
	remains := false
	a.Rules = slices.DeleteFunc(slices.Clone(a.Rules), func(r AreaRule) bool {
		kept := r.Object != ir.Origin{} && keep(r.Object)
		remains = remains || kept
		return !kept && r.Object != ir.Origin{}
	})
	return a, remains
}

// Tables indexes the virtual hosts of a program. It is not safe for concurrent use.
type Tables struct {
	configs map[string]*indexedConfig
	byName  map[string][]*table
	names   *hostname.Index[string] // the keys of byName
	// irregular are those that can match a request without covering its hostKey, such as a wildcard that matches a port.
	irregular []string
	sources   map[tableName]*areaSource
	solver    solver
	// cache has the results that these tables have used, and inherited those of the previous tables.
	cache, inherited searchCache
}

type indexedConfig struct {
	side    // of the first chain that uses it
	sockets []string
	byName  map[string]*table
}

type table struct {
	*indexedConfig
	host  *ir.VirtualHost
	names []string
	rules *versionedRules // nil until needed
	// weaker caches lacksGuards.
	weaker map[guardedRoute]bool
}

type guardedRoute struct {
	route  *ir.Route
	policy *ir.RoutePolicy
}

// NewTables indexes a program.
func NewTables(p *ir.Program) *Tables {
	x := &Tables{configs: map[string]*indexedConfig{}, byName: map[string][]*table{}, sources: map[tableName]*areaSource{}, cache: newSearchCache(0)}
	for _, l := range p.Listeners {
		for _, chain := range l.Chains {
			if chain.HTTP == nil {
				continue
			}
			c := x.configs[chain.HTTP.RouteConfig]
			if c == nil {
				c = x.add(side{program: p, listener: l}.with(chain))
				x.configs[chain.HTTP.RouteConfig] = c
			}
			if socket := schemeOf(chain) + "://" + l.Service + ":" + strconv.Itoa(int(l.Port)); !slices.Contains(c.sockets, socket) {
				c.sockets = append(c.sockets, socket)
			}
		}
	}
	names := slices.Sorted(maps.Keys(x.byName))
	x.names = hostname.NewIndex(names, func(name string) string { return name })
	for _, name := range names {
		if isWildcard(name) && strings.TrimRight(name, "*0123456789") != name || strings.ToLower(name) != name {
			x.irregular = append(x.irregular, name)
		}
	}
	return x
}

func (x *Tables) add(s side) *indexedConfig {
	c := &indexedConfig{side: s, byName: map[string]*table{}}
	for _, v := range s.config.VirtualHosts {
		t := &table{indexedConfig: c, host: v, names: namesOf(v)}
		for _, name := range t.names {
			c.byName[name], x.byName[name] = t, append(x.byName[name], t)
		}
	}
	return c
}

func schemeOf(chain *ir.FilterChain) string {
	if chain.TLS != nil {
		return "https"
	}
	return "http"
}

func (c *indexedConfig) isOn(sockets []string) bool {
	return slices.ContainsFunc(c.sockets, func(s string) bool { return slices.Contains(sockets, s) })
}

func namesOf(v *ir.VirtualHost) (names []string) {
	for _, d := range v.Domains {
		names = append(names, hostname.WithoutPort(d))
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func isWildcard(name string) bool { return strings.Contains(name, "*") }

// serving calls visit for each table that takes requests for a host pattern, with the name by which it does. Below a wildcard,
// it tries only the given names, unless they are nil.
func (x *Tables) serving(pattern string, names []string, visit func(t *table, name string)) {
	covered := map[*indexedConfig]string{}
	for name := range hostname.Covering(pattern) {
		for _, t := range x.byName[name] {
			if first := covered[t.indexedConfig]; first == "" || first == name {
				covered[t.indexedConfig] = name
				visit(t, name)
			}
		}
	}
	if !isWildcard(pattern) {
		return
	}
	if names == nil {
		names = x.names.Overlapping(pattern)
	}
	for _, name := range names {
		if hostname.Overlaps(name, pattern) && !hostname.Covers(name, pattern) {
			for _, t := range x.byName[name] {
				visit(t, name)
			}
		}
	}
}

// areaSource is what the areas of one virtual host have in common.
type areaSource struct {
	Area      // without rules
	rules     *ruleTable
	positions map[*ir.Route][]int
}

func (x *Tables) areaSource(config *ir.RouteConfig, host *ir.VirtualHost) *areaSource {
	key := tableName{config.Name, host.Name}
	if s := x.sources[key]; s != nil {
		return s
	}
	c := cmp.Or(x.configs[config.Name], &indexedConfig{})
	a := Area{Sockets: c.sockets, Hosts: namesOf(host), StrippedPort: c.strippedPort()}
	for _, pattern := range a.Hosts {
		x.serving(pattern, nil, func(t *table, name string) {
			switch {
			case t.host == host:
			case t.isOn(c.sockets) && rank(name) > rank(pattern):
				a.OtherHosts = append(a.OtherHosts, name)
			case slices.ContainsFunc(t.host.Routes, func(r *ir.Route) bool { return r.Forward != nil }):
				a.OtherSockets = append(a.OtherSockets, t.sockets...)
			}
		})
	}
	slices.Sort(a.OtherHosts)
	slices.Sort(a.OtherSockets)
	a.OtherHosts, a.OtherSockets = slices.Compact(a.OtherHosts), slices.Compact(a.OtherSockets)
	s := &areaSource{a, routeRules(host, a.StrippedPort), make(map[*ir.Route][]int, len(host.Routes))}
	for i, r := range host.Routes {
		s.positions[r] = append(s.positions[r], i)
	}
	x.sources[key] = s
	return s
}

// Area returns the requests of some routes of a virtual host. objects has the object of each of these routes.
func (x *Tables) Area(config *ir.RouteConfig, host *ir.VirtualHost, objects map[*ir.Route]ir.Origin) Area {
	source, included := x.areaSource(config, host), map[int]bool{}
	var inside []*rule
	for route := range objects {
		for _, n := range source.positions[route] {
			own := source.rules.rules[n]
			inside, included[n] = append(inside, own), true
			for _, i := range source.rules.forPath(own.host, own.prefix) {
				// A redirect to HTTPS takes no request out of the area, because the client repeats it.
				earlier := host.Routes[i]
				takesRequests := i < n && !earlier.Own && earlier.Match.Fraction == nil
				if takesRequests && earlier.Match.MayOverlap(&route.Match) && own.mayOverlap(source.rules.rules[i]) {
					included[i] = true
				}
			}
		}
	}
	a := source.Area
	for _, i := range slices.Sorted(maps.Keys(included)) {
		m := host.Routes[i].Match
		m.Fraction = nil
		a.Rules = append(a.Rules, AreaRule{objects[host.Routes[i]], m})
	}
	if names := x.namesFor(inside); names != nil {
		a.OtherHosts = nil
		for _, name := range names {
			if _, listed := slices.BinarySearch(source.OtherHosts, name); listed {
				a.OtherHosts = append(a.OtherHosts, name)
			}
		}
	}
	return a
}

// namesFor returns the sorted names of the tables that can receive requests of the rules, or nil if a rule names no host.
// It skips total rules.
func (x *Tables) namesFor(rules []*rule) []string {
	names := append([]string{}, x.irregular...)
	for _, r := range rules {
		if r.total {
			continue
		}
		if r.host == "" || strings.HasPrefix(r.host, "[") { // hostKey shortens an IPv6 address
			return nil
		}
		names = append(names, x.names.Covering(r.host)...)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func hostCondition(name string, invert bool) condition {
	return condition{field: hostField, kind: domain, value: name, fold: true, port: anyPort, invert: invert}
}

// hostScope selects some of the hosts of a table.
type hostScope struct {
	name       string
	conditions []condition
}

// scopes returns the tables that serve hosts of the area, each with the conditions that single those hosts out.
func (x *Tables) scopes(a *Area, names []string) (tables []*table, scopes map[*table][]hostScope) {
	scopes = map[*table][]hostScope{}
	whole := map[*table]int{} // counts the names that lie inside the area
	for _, pattern := range a.Hosts {
		precedes := func(name string) bool {
			_, listed := slices.BinarySearch(a.OtherHosts, name)
			return listed && rank(name) > rank(pattern)
		}
		x.serving(pattern, names, func(t *table, name string) {
			inside := hostname.Covers(pattern, name)
			if !inside {
				name = pattern
			}
			if slices.ContainsFunc(slices.Collect(hostname.Covering(name)), precedes) || slices.ContainsFunc(scopes[t], func(s hostScope) bool { return s.name == name }) {
				return
			}
			s := hostScope{name, []condition{hostCondition(name, false)}}
			for _, other := range a.OtherHosts {
				hasOwnTable := t.byName[other] != nil && t.byName[other] != t
				if isWildcard(name) && !hasOwnTable && precedes(other) && hostname.Overlaps(other, name) {
					s.conditions, inside = append(s.conditions, hostCondition(other, true)), false
				}
			}
			if inside {
				whole[t]++
			}
			if scopes[t] = append(scopes[t], s); len(scopes[t]) == 1 {
				tables = append(tables, t)
			}
		})
	}
	for t, n := range whole {
		if n == len(t.names) {
			scopes[t] = []hostScope{{name: t.names[0]}}
		}
	}
	return tables, scopes
}

// Unguarded returns the requests of the area that reach a backend with weaker guards than the policy has.
func (x *Tables) Unguarded(a *Area, policy *ir.RoutePolicy) (out []Widening) {
	wanted, objects := make([]*rule, len(a.Rules)), map[ir.Origin]bool{}
	for i := range a.Rules {
		wanted[i], objects[a.Rules[i].Object] = newRule(&a.Rules[i].Match, a.StrippedPort), true
		wanted[i].total = a.Rules[i].Object == ir.Origin{} // only those can take requests from later rules
	}
	tables, scopes := x.scopes(a, x.namesFor(wanted))
	area := x.areaTable(wanted)
	for _, t := range tables {
		sameSocket := t.isOn(a.Sockets)
		if !sameSocket && subset(t.sockets, a.OtherSockets) {
			continue
		}
		isOpen := func(r *ir.Route) bool {
			return r.Forward != nil && (sameSocket || slices.ContainsFunc(r.Origins, func(o ir.Origin) bool { return objects[o] })) && t.isWeaker(r, policy)
		}
		for _, scope := range scopes[t] {
			out = x.search(out, t, scope, area, isOpen)
		}
	}
	return out
}

// search appends the requests of the wanted rules that reach an open route of the table.
func (x *Tables) search(out []Widening, t *table, scope hostScope, wanted *ruleTable, isOpen func(*ir.Route) bool) []Widening {
	if t.rules == nil {
		t.rules = x.rulesOf(t)
	}
	host, prefix, scopeKey := "", "", key(scope.conditions)
	if scope.conditions != nil {
		if prefix = scope.conditions[0].literalPrefix(); !isWildcard(scope.name) {
			host = hostKey(scope.name)
		}
	}
	for _, i := range wanted.forHost(host) {
		w := wanted.rules[i]
		for _, n := range t.rules.forPath(cmp.Or(host, w.host), w.prefix) {
			r := t.rules.rules[n]
			if w.total || !mayOverlap(r.hostPrefix, prefix) || !w.mayOverlap(r) {
				continue
			}
			for _, route := range r.routes {
				if !isOpen(route) {
					continue
				}
				found := x.cached(searchKey{w, scopeKey, route, t.rules.version(cmp.Or(r.host, host, w.host))}, func() searchResult {
					q, result := x.solver.solve(onPath(slices.Concat(r.on(cmp.Or(host, w.host)), w.on(cmp.Or(host, r.host)), scope.conditions)), func(q request) []condition {
						if earlier := t.rules.intercepted(&x.solver, q, n); earlier != nil {
							return earlier
						}
						return wanted.intercepted(&x.solver, q, i)
					})
					if result == impossible {
						return searchResult{}
					}
					return searchResult{closeRoute(t.config, t.host, r.idOf(route), slices.Concat(w.on(r.host), scope.conditions)),
						cmp.Or(q[methodField], "GET"), cmp.Or(q[hostField], unlistedHost), cmp.Or(q[pathField], "/")}
				})
				if found.closing == nil {
					continue
				}
				example := simulator.Request{Method: found.method, Scheme: schemeOf(t.chain), Host: found.host, Path: found.path, Port: t.listener.Port}
				if !isWildcard(scope.name) {
					example.Host = scope.name
				}
				out = append(out, Widening{Kind: Weakened, Request: example, Route: route, Origins: route.Origins, closing: found.closing})
			}
		}
	}
	return out
}

// isWeaker is lacksGuards with a cache, because one policy can have many areas.
func (t *table) isWeaker(r *ir.Route, policy *ir.RoutePolicy) bool {
	weaker, known := t.weaker[guardedRoute{r, policy}]
	if !known {
		if t.weaker == nil {
			t.weaker = map[guardedRoute]bool{}
		}
		weaker = t.lacksGuards(r, policy)
		t.weaker[guardedRoute{r, policy}] = weaker
	}
	return weaker
}

// lacksGuards reports whether the route may admit a request that the policy rejects.
func (t *table) lacksGuards(r *ir.Route, policy *ir.RoutePolicy) bool {
	now := ir.GuardsOf(t.chain, r)
	if now.Closed() || slices.Contains(r.Policies, policy.Origin.Ref) {
		return false
	}
	var was ir.Guards
	for _, g := range ir.CombineGuards(policy.Guards) {
		if g.Feature.ControlsAccess() {
			was.Features = append(was.Features, g.Feature)
		}
	}
	c := connection{base: t.side, next: t.side}
	return policy.Closed || policy.Blocks() || len(c.featureWeakenings(was, now)) > 0
}
