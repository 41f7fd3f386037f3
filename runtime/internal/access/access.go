// Package access compares two compiled programs and finds the requests that the second lets through more easily than the
// first. It can also close exactly those requests. The evaluator's fallback and `diff --access` both use it. Only the
// latter compares the paths that backends receive.
//
// The comparison covers requests with at most one value per header. It is exact unless a search reaches its limit, which
// takes complex regular expressions; the result is then marked as uncertain.
package access

import (
	"cmp"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/simulator"
)

// Kind says how access widens.
type Kind string

// The kinds of widening.
const (
	// Exposed requests reach a backend, and reached none in the baseline.
	Exposed Kind = "exposed"
	// Weakened requests pass weaker guards than in the baseline.
	Weakened Kind = "weakened"
	// Rerouted requests reach a different backend through guards that are no weaker. Within Diff, they may differ only in
	// the path that the backend receives.
	Rerouted Kind = "rerouted"
)

// Backend is the destination of a route.
type Backend struct {
	Target string `json:"target"`
	// Namespace is that of the Kubernetes Service, if the target is one.
	Namespace string `json:"namespace,omitempty"`
}

// Widening is a set of requests that one route serves more openly than the baseline does.
type Widening struct {
	Kind       Kind
	Weakenings []Weakening
	// Request is an example. If Uncertain is set, the set may be empty and the example is only approximate.
	Request   simulator.Request
	Uncertain bool

	// Route serves the requests, and Baseline handled them in the baseline. Both are nil for whole connections, and Baseline
	// is nil if no route matched.
	Route, Baseline *ir.Route
	// Origins and Backends belong to the route or TCP chain on each side.
	Origins, BaselineOrigins   []ir.Origin
	Backends, BaselineBackends []Backend
	// Hosts are the origins of the virtual host on each side, Listeners those of both filter chains, and Port those of the listener.
	Hosts, BaselineHosts, Listeners, Port []ir.Origin

	// NewRoute means that the baseline has no route of the same object with this match.
	NewRoute bool
	// PathMoved means that the baseline serves the same object under another path, with guards that are no stricter.
	PathMoved bool
	// SameDomain means that both sides choose the virtual host by the same domain.
	SameDomain bool
	// Authenticated means that Route requires authentication or a client certificate.
	Authenticated bool
	// Cause is the object on whose behalf a Closer closes the requests. The caller sets it.
	Cause ir.Origin

	closing *closing
	// site is where the widening was found. Only Diff sets it.
	site *site
	// refused means that the baseline does not accept the connection. Only Removed sets it.
	refused bool
}

// Comparer compares programs. It caches by node pointer, so that a comparison after a small change is cheap. The zero value is
// ready for use. It is not safe for concurrent use.
type Comparer struct {
	// IgnoreServerName leaves out requests that the baseline rejects only because their host belongs to another TLS server name.
	// A client can repeat those on the right connection, which is compared too.
	IgnoreServerName bool
	// PolicyChanges also compares the rewrites and request headers of routes with RoutePolicies. Set it before the first comparison.
	PolicyChanges bool
	// AllowNewRoutes makes Diff list a new route without counting it, if it has the guards of its host's other routes.
	AllowNewRoutes bool
	// Tables counts the pairs of route tables that were compared and not found in the cache.
	Tables int

	solver          solver
	cache, previous map[tableKey]*tablePair
	removal         *removalSearch           // set by Removed
	detailed        bool                     // set by Diff
	rules           map[hostRules]*ruleTable // during one comparison
}

// connection is a class of connections that both programs handle uniformly.
type connection struct {
	base, next side
	tls        bool
	serverName string // exact, "*.suffix", or "" for any other
	// serverNames are all names whose chains are like this one's.
	serverNames []string
	baseChains  chainIndex
	weakenings  []Weakening
	// newCredentials names the Secrets that accept more than in the baseline.
	newCredentials []string
	removal        *removalSearch
	detailed       bool
	policyChanges  bool
	chainOrigins   []ir.Origin // see origins
}

// Compare returns the widenings from base to next in a stable order.
func (c *Comparer) Compare(base, next *ir.Program) []Widening {
	c.previous, c.cache, c.solver = c.cache, make(map[tableKey]*tablePair, len(c.cache)), solver{earlier: c.solver.values, maxWork: c.solver.maxWork}
	c.rules = map[hostRules]*ruleTable{}
	var out []Widening
	credentials := newCredentials(base, next)
	for _, l := range next.Listeners {
		for _, conn := range connections(side{program: base, listener: counterpart(base, l)}, side{program: next, listener: l}) {
			first := len(out)
			conn.newCredentials, conn.removal, conn.detailed = credentials, c.removal, c.detailed
			conn.policyChanges = c.PolicyChanges
			if conn.next.chain.HTTP != nil {
				out = c.compareHosts(out, conn)
			} else if w, widens := conn.compareTCP(); widens && c.removal == nil || c.removal != nil && c.removal.removedChain(&w) {
				out = append(out, w)
			}
			for i := first; i < len(out); i++ {
				conn.complete(&out[i])
			}
		}
	}
	c.previous, c.rules = nil, nil
	return out
}

// connections lists the classes of connections that the next listener accepts.
func connections(base, next side) []*connection {
	was, now := indexChains(base.listener), indexChains(next.listener)
	names := slices.AppendSeq(slices.AppendSeq([]string{""}, maps.Keys(was)), maps.Keys(now))
	slices.Sort(names)
	var out []*connection
	byConfig := map[[2]*ir.RouteConfig]*connection{}
	add := func(tls bool, name string) {
		c := &connection{base: base.with(was.pick(tls, name)), next: next.with(now.pick(tls, name)), tls: tls, serverName: name, serverNames: []string{name}, baseChains: was}
		if c.next.chain == nil {
			return
		}
		if c.bothHTTP() { // chains of one certificate share their routes and guards
			configs := [2]*ir.RouteConfig{c.base.config, c.next.config}
			if other := byConfig[configs]; other != nil && sameGuards(other.base.chain, c.base.chain) && sameGuards(other.next.chain, c.next.chain) {
				other.serverNames = append(other.serverNames, name)
				return
			}
			byConfig[configs] = c
		}
		c.weakenings = c.chainWeakenings()
		out = append(out, c)
	}
	add(false, "")
	for _, name := range slices.Compact(names) {
		add(true, name)
	}
	return out
}

func sameGuards(a, b *ir.FilterChain) bool {
	return reflect.DeepEqual(a.TLS, b.TLS) && reflect.DeepEqual(a.HTTP, b.HTTP)
}

func (s side) with(chain *ir.FilterChain) side {
	if chain != nil && ClosesConnections(chain) {
		chain, s.closedRoutes = nil, chain.RouteOrigins(s.listener)
	}
	if s.chain = chain; chain != nil && chain.HTTP != nil {
		s.config = cmp.Or(ir.Find(s.program.RouteConfigs, chain.HTTP.RouteConfig), &ir.RouteConfig{})
	} else {
		s.config = &ir.RouteConfig{}
	}
	return s
}

func (c *connection) bothHTTP() bool {
	return c.base.chain != nil && c.base.chain.HTTP != nil && c.next.chain.HTTP != nil
}

func (c *connection) compareTCP() (Widening, bool) {
	was, now := c.base.chain, c.next.chain
	if now.TCP == nil {
		return Widening{}, false
	}
	w := Widening{Kind: Exposed, Origins: now.Origins, Backends: c.next.backends(now.TCP.Clusters), NewRoute: true}
	w.Request = c.example(request{hostField: cmp.Or(c.sni(), unlistedHost)})
	if was == nil {
		return w, true
	}
	if w.BaselineOrigins = was.Origins; was.TCP == nil {
		return w, true
	}
	w.BaselineBackends = c.base.backends(was.TCP.Clusters)
	w.NewRoute = slices.Equal(was.Match.ServerNames, now.Match.ServerNames) && !subset(now.Origins, was.Origins)
	routes := &ir.Route{Origins: c.origins()}
	w.Kind = Rerouted
	w.Weakenings = slices.Concat(c.weakenings, c.featureWeakenings(ir.GuardsOf(was, nil), ir.GuardsOf(now, nil), routes))
	if len(w.Weakenings) > 0 {
		w.Kind = Weakened
	}
	return w, w.Kind == Weakened || !subset(w.Backends, w.BaselineBackends)
}

// origins returns the origins of both filter chains. The widenings of the connection share the slice.
func (c *connection) origins() []ir.Origin {
	if c.chainOrigins == nil {
		c.chainOrigins = slices.Concat(c.next.chain.Origins, cmp.Or(c.base.chain, &ir.FilterChain{}).Origins)
	}
	return c.chainOrigins
}

// complete adds what all widenings of the connection have in common.
func (c *connection) complete(w *Widening) {
	w.Listeners, w.Port = c.origins(), c.next.listener.Origins
	if c.detailed && w.site == nil {
		w.site = &site{conn: c}
	}
	if c.base.chain == nil && len(c.base.closedRoutes) > 0 {
		w.BaselineOrigins = c.base.closedRoutes
	}
	w.Request.Client = exampleClient(w.Weakenings)
	// TLS chains share route configurations, so a difference that depends on the server name closes the connection.
	if c.next.chain.HTTP == nil || c.tls && !c.bothHTTP() {
		w.closing = closeChain(c.next.listener.Name, c.next.chain.Name, c.serverName)
	}
}

// exampleClient returns an address that only the weaker IP rules allow, or "".
func exampleClient(weakenings []Weakening) (address string) {
	for _, x := range weakenings {
		if x.client != "" {
			address, _, _ = strings.Cut(x.client, " ")
		}
	}
	return address
}

func (c *connection) sni() string { return strings.Replace(c.serverName, "*", wildcardLabel, 1) }

func (c *connection) scheme() string {
	if c.tls {
		return "https"
	}
	return "http"
}

// example turns the solver's answer into a request on this connection.
func (c *connection) example(r request) simulator.Request {
	out := simulator.Request{
		Method: cmp.Or(r[methodField], "GET"), Scheme: c.scheme(), Host: cmp.Or(r[hostField], unlistedHost), Path: cmp.Or(r[pathField], "/"),
		TLS: c.tls, SNI: c.sni(), Port: c.next.listener.Port, Listener: c.next.listener.Name,
	}
	if name := hostname.WithoutPort(out.Host); c.tls && slices.Contains(c.serverNames, name) {
		out.SNI = name
	}
	separator := "?"
	for _, field := range slices.Sorted(maps.Keys(r)) {
		if name, ok := strings.CutPrefix(field, queryMark); ok {
			out.Path, separator = out.Path+separator+name+"="+r[field], "&"
		} else if field != pathField && !strings.HasPrefix(field, ":") && (field != protoField || r[field] != c.scheme()) {
			out.Headers = append(out.Headers, simulator.Header{Name: field, Value: r[field]})
		}
	}
	return out
}
