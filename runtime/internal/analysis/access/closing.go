package access

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"

	"github.com/chancery-gateway/chancery/snapshot/listutil"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// closedName names the routes that answer closed requests, and the cluster without endpoints that takes closed connections.
const closedName = ir.ClosedCluster

// closing locates the requests of a widening. It names either a route or, for whole connections, a chain. It is immutable.
type closing struct {
	// id is equal for equal closings.
	id         string
	table      tableName
	route      string
	conditions []condition
	// key is that of the conditions.
	key string
	// next, which may be nil, closes further requests of the same widening.
	next *closing

	listener, chain, serverName string
}

type tableName struct{ config, host string }

// matchID is equal for equal matches. It is short even if they have many conditions.
func matchID(m *ir.Match) string {
	id := key(conditions(m, ""))
	if len(id) > 256 {
		return fmt.Sprintf("%x", sha256.Sum256([]byte(id)))
	}
	return id
}

func routeID(r *ir.Route) string { return r.Name + "\x00" + matchID(&r.Match) }

// idOf returns the routeID of one of the rule's routes.
func (r *rule) idOf(route *ir.Route) string {
	if r.matchID == "" {
		r.matchID = matchID(&route.Match)
	}
	return route.Name + "\x00" + r.matchID
}

func closeRoute(config *ir.RouteConfig, host *ir.VirtualHost, routeID string, further []condition) *closing {
	return closeRouteIn(tableName{config.Name, host.Name}, routeID, further)
}

func closeRouteIn(table tableName, routeID string, further []condition) *closing {
	parts := []string{table.config, table.host, routeID, key(further), ""}
	return &closing{id: strings.Join(parts, "\x01"), table: table, route: parts[2], conditions: further, key: parts[3]}
}

func closeChain(listener, chain, serverName string) *closing {
	return &closing{id: strings.Join([]string{"", listener, chain, serverName}, "\x01"), listener: listener, chain: chain, serverName: serverName}
}

// Closer rejects the requests of a set of widenings. The routes that it adds keep their pointers for as long as their closing and
// the route that they precede are unchanged. The zero value closes nothing. It is not safe for concurrent use.
type Closer struct {
	closings map[string]activeClosing
	tables   map[tableName]map[string][]activeClosing // by route
	chains   []activeClosing
	// revised is set if the closings have changed since the last Apply.
	revised bool
	// added has the routes that the last Apply added, by virtual host. byKey has the same routes.
	added    [][]addedRoute
	byKey    map[addedKey]*ir.Route
	rewriter ir.Rewriter[[]addedRoute]
}

// activeClosing is a closing of a Closer.
type activeClosing struct {
	*closing
	cause ir.Origin
	// coarse means that the back end or Envoy rejected the exact match.
	coarse bool
}

// addedRoute is the route that closes some requests of the open route in one virtual host.
type addedRoute struct {
	activeClosing
	open, route *ir.Route
}

// addedKey determines the content of an added route. Virtual hosts share the route of a key.
type addedKey struct {
	open       *ir.Route
	conditions string
	cause      ir.Origin
	coarse     bool
}

func (a *addedRoute) cacheKey() addedKey { return addedKey{a.open, a.key, a.cause, a.coarse} }

// Set replaces the widenings to close. Omitted are the routes that could not be emitted from the last result of Apply; one that
// closes requests is tried again without regular expressions. Set reports whether Apply will now give a different result.
func (c *Closer) Set(widenings []Widening, omitted []*ir.Route) (changed bool) {
	if len(widenings) == 0 {
		changed = !c.Empty()
		*c = Closer{}
		return changed
	}
	closings, rejected := make(map[string]activeClosing, len(c.closings)), c.idsOf(omitted)
	for i := range widenings {
		w := &widenings[i]
		for x := w.closing; x != nil; x = x.next {
			id := x.id
			// Of several causes, the smallest is kept, so that the result does not depend on their order.
			if other, ok := closings[id]; !ok || w.Cause.Compare(other.cause) < 0 {
				// A closing stays coarse, because its exact match would be rejected again.
				coarse := rejected[id] || c.closings[id].coarse
				closings[id] = activeClosing{x, w.Cause, coarse}
			}
		}
	}
	if maps.EqualFunc(closings, c.closings, func(a, b activeClosing) bool { return a.cause == b.cause && a.coarse == b.coarse }) {
		return false
	}
	c.closings = closings
	c.tables = map[tableName]map[string][]activeClosing{}
	c.chains = nil
	c.revised = true
	for _, id := range slices.Sorted(maps.Keys(closings)) {
		x := closings[id]
		if x.listener != "" {
			c.chains = append(c.chains, x)
			continue
		}
		if c.tables[x.table] == nil {
			c.tables[x.table] = map[string][]activeClosing{}
		}
		c.tables[x.table][x.route] = append(c.tables[x.table][x.route], x)
	}
	return true
}

// idsOf returns the ids of the closings for which the last Apply added one of the routes.
func (c *Closer) idsOf(routes []*ir.Route) map[string]bool {
	if len(routes) == 0 {
		return nil
	}
	ids, given := map[string]bool{}, listutil.Membership(routes)
	for _, list := range c.added {
		for _, a := range list {
			if given(a.route) {
				ids[a.id] = true
			}
		}
	}
	return ids
}

// Empty reports whether there is nothing to close.
func (c *Closer) Empty() bool { return len(c.closings) == 0 }

// Apply returns p with a 503 route before each widening route, and with widening connections sent to a cluster without endpoints.
func (c *Closer) Apply(p *ir.Program) *ir.Program {
	if c.Empty() {
		return p
	}
	if c.byKey == nil {
		c.byKey = map[addedKey]*ir.Route{}
	}
	c.added = nil
	count := 0
	p = c.rewriter.Routes(p, func(t *ir.RouteTable[[]addedRoute]) {
		if t.Changed || c.revised {
			t.Routes, t.State = c.closeRoutes(t.Host.Routes, c.tables[tableName{t.Config.Name, t.Host.Name}])
		}
		if len(t.State) > 0 {
			c.added = append(c.added, t.State)
			count += len(t.State)
		}
	})
	c.revised = false
	if len(c.byKey) > 2*count {
		c.evict()
	}
	if len(c.chains) > 0 {
		p = c.rewriter.Listeners(new(*p), c.closeChains)
		p.Clusters = ir.WithClosedCluster(p.Clusters)
		p.EndpointSets = ir.Insert(p.EndpointSets, closedEndpoints)
	}
	return p
}

// evict removes the cached routes that are no longer in use.
func (c *Closer) evict() {
	c.byKey = map[addedKey]*ir.Route{}
	for _, list := range c.added {
		for _, a := range list {
			c.byKey[a.cacheKey()] = a.route
		}
	}
}

var closedEndpoints = &ir.EndpointSet{Name: closedName}

// ClosesConnections reports whether a Closer or a RoutePolicy put the filter chain in place of an open one.
func ClosesConnections(c *ir.FilterChain) bool {
	return c.TCP != nil && len(c.TCP.Clusters) == 1 && c.TCP.Clusters[0].Cluster == closedName
}

// closeChains replaces the open chains of a listener. Removing a TCP chain would let db.test fall through to the chain for *.test.
func (c *Closer) closeChains(l *ir.Listener) *ir.Listener {
	matchKey := func(m ir.ChainMatch) string { return m.Transport + " " + strings.Join(m.ServerNames, " ") }
	byName, byMatch := map[string]*ir.FilterChain{}, map[string]*ir.FilterChain{}
	for _, chain := range l.Chains {
		byName[chain.Name], byMatch[matchKey(chain.Match)] = chain, chain
	}
	out, changed := *l, false
	for _, x := range c.chains {
		open := byName[x.chain]
		if x.listener != l.Name || open == nil {
			continue
		}
		changed = true
		if l.UDP && !l.ProxiesDatagrams() {
			delete(byMatch, matchKey(open.Match)) // An HTTP/3 listener cannot have a TCP proxy.
			continue
		}
		listenerOrigins := open.Origins[:len(open.Origins)-len(open.RouteOrigins(l))]
		closed := &ir.FilterChain{Name: open.Name, Match: open.Match, Origins: listenerOrigins, TCP: ir.ClosedProxy()}
		matchesByWildcard := x.serverName != "" && !slices.Contains(open.Match.ServerNames, x.serverName)
		if matchesByWildcard {
			// Add a chain for this server name, so that the open chain keeps serving its other names.
			closed.Name = closedName + "/" + x.serverName
			closed.Match = ir.ChainMatch{ServerNames: []string{x.serverName}, Transport: "tls"}
			out.TLSInspector = true
		}
		byMatch[matchKey(closed.Match)] = closed
	}
	if !changed {
		return l
	}
	out.Chains = slices.SortedFunc(maps.Values(byMatch), func(a, b *ir.FilterChain) int { return strings.Compare(a.Name, b.Name) })
	return &out
}

// closeRoutes returns the routes of a virtual host with those of its closings.
func (c *Closer) closeRoutes(routes []*ir.Route, closings map[string][]activeClosing) (out []*ir.Route, added []addedRoute) {
	if len(closings) == 0 {
		return routes, nil
	}
	ids, unmatched := make([]string, len(routes)), maps.Clone(closings)
	for i, r := range routes {
		ids[i] = routeID(r)
		delete(unmatched, ids[i])
	}
	byName := map[string][]activeClosing{} // A Wasm module may have changed a route's match.
	for _, id := range slices.Sorted(maps.Keys(unmatched)) {
		name, _, _ := strings.Cut(id, "\x00")
		byName[name] = append(byName[name], unmatched[id]...)
	}
	for i, r := range routes {
		own := slices.Concat(closings[ids[i]], byName[r.Name])
		if len(own) > 0 && needsClosing(r) {
			first := len(out)
			exclusions := sync.OnceValue(func() *exclusionIndex { return indexExclusions(conditions(&r.Match, "")) })
			for _, x := range own {
				a := c.closingRoute(r, exclusions, x)
				added = append(added, a)
				isRedundant := len(out) > first && supersedes(out[len(out)-1], a.route)
				if !isRedundant {
					out = append(out, a.route)
				}
			}
		}
		out = append(out, r)
	}
	return out, added
}

// needsClosing reports whether a route gives its clients anything. A user's redirect or response does, because its target or body
// can be confidential. A rejection and Chancery's own redirect to HTTPS do not.
func needsClosing(r *ir.Route) bool {
	respondsForUser := !r.Own && !r.Rejects()
	return servesContent(r) || respondsForUser
}

// closingRoute returns the route that closes the requests of x that reach the open route.
func (c *Closer) closingRoute(open *ir.Route, exclusions func() *exclusionIndex, x activeClosing) addedRoute {
	a := addedRoute{activeClosing: x, open: open}
	a.route = c.byKey[a.cacheKey()]
	if a.route != nil {
		return a
	}
	match := open.Match
	// A route that closes only a.test need not repeat "not b.test". A coarse match must, because it may include other hosts.
	if host := requiredHost(x.conditions...); host != "" && !x.coarse {
		match.Headers = nil
		for _, i := range exclusions().positionsOn(host) {
			if i > 0 && i <= len(open.Match.Headers) { // conditions lists the path, the headers and the query parameters
				match.Headers = append(match.Headers, open.Match.Headers[i-1])
			}
		}
	}
	requests := ir.Route{Name: closedName, Role: ir.RoleRejection, Match: narrowed(match, x.conditions, x.coarse), Origins: []ir.Origin{}}
	a.route = requests.Closed(http.StatusServiceUnavailable, true).Because(ir.ReasonFailClosed)
	a.route.Direct.Replaces = open
	if x.cause != (ir.Origin{}) {
		a.route.Policies = []ir.Origin{x.cause}
	}
	c.byKey[a.cacheKey()] = a.route
	return a
}

// supersedes reports whether a closing route takes all requests of the next one, for the same cause. A route with a regular
// expression does not count, because Envoy may reject it.
func supersedes(r, next *ir.Route) bool {
	sameCause := slices.Equal(r.Policies, next.Policies)
	// If r covers next, next has all regular expressions of r.
	return sameCause && r.Match.Covers(&next.Match) && !hasRegex(&next.Match)
}

func hasRegex(m *ir.Match) bool {
	isRegex := func(v ir.ValueMatch) bool { return v.Kind == ir.ValueRegex }
	return m.PathKind == ir.PathRegex || slices.ContainsFunc(m.Headers, isRegex) || slices.ContainsFunc(m.Query, isRegex)
}
