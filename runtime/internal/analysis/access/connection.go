package access

import (
	"cmp"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/xdswrites"
	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/snapshot/listutil"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/simulator"
	"github.com/chancery-gateway/chancery/translators/strength"
)

// connection is a class of connections that both programs handle uniformly.
type connection struct {
	base, next side
	tls        bool
	serverName string // exact, "*.suffix", or "" for any other
	// serverNames are all names whose chains are like this one's.
	serverNames            []string
	baseChains, nextChains chainIndex
	// weakenings are those of the filter chain. They apply to all its routes.
	weakenings []strength.Weakening
	// newCredentials names the Secrets that accept more than in the baseline.
	newCredentials []string
	// changedBackends and sameChainGuards are the results of changedBackends and keepsChainGuards.
	changedBackends map[string]bool
	sameChainGuards bool
	// equalHosts is nil if routes are compared by their pointers.
	equalHosts *equalHosts
	// removal, detailed and policyChanges are the modes of the Comparer.
	removal       *removalSearch
	detailed      bool
	policyChanges bool
	// betweenRoutes is set if the two routes need not get the same requests. See lacks.
	betweenRoutes bool
	chainOrigins  []ir.Origin // see origins
}

// connections lists the classes of connections that the next listener accepts.
func connections(base, next side) []*connection {
	was, now := indexChains(base.listener), indexChains(next.listener)
	// The baseline's server names matter too. If its chain for admin.test is gone, that name may now match the chain for *.test.
	names := slices.AppendSeq(slices.AppendSeq([]string{""}, maps.Keys(was.byName)), maps.Keys(now.byName))
	slices.Sort(names)
	var out []*connection
	byConfig := map[[2]*ir.RouteConfig]*connection{}
	add := func(tls bool, name string) {
		c := &connection{
			base: base.with(was.pick(tls, name)),
			next: next.with(now.pick(tls, name)),
			tls:  tls, serverName: name, serverNames: []string{name}, baseChains: was, nextChains: now,
		}
		if c.next.chain == nil {
			return
		}
		if c.bothHTTP() { // chains of one certificate share their routes and guards
			configs := [2]*ir.RouteConfig{c.base.config, c.next.config}
			if other := byConfig[configs]; other != nil && other.base.isLike(c.base) && other.next.isLike(c.next) {
				other.serverNames = append(other.serverNames, name)
				return
			}
			byConfig[configs] = c
		}
		out = append(out, c)
	}
	add(false, "")
	for _, name := range slices.Compact(names) {
		add(true, name)
	}
	return out
}

// isLike reports whether two HTTP chains of one listener have the same guards and patches.
func (s side) isLike(other side) bool {
	return sameGuards(s.chain, other.chain) && xdswrites.Difference(s.connectionPatches(), other.connectionPatches()) == nil
}

func sameGuards(a, b *ir.FilterChain) bool {
	return reflect.DeepEqual(a.TLS, b.TLS) && reflect.DeepEqual(a.HTTP, b.HTTP)
}

func (c *connection) bothHTTP() bool {
	return c.base.chain != nil && c.base.chain.HTTP != nil && c.next.chain.HTTP != nil
}

// compareTCP describes a connection that the next program forwards as a whole, and reports whether it widens.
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
	w.BaselineOrigins = was.Origins
	if was.TCP == nil {
		return w, true // The baseline's HTTP routes and their guards no longer apply.
	}
	w.BaselineBackends = c.base.backends(was.TCP.Clusters)
	// If db.test only falls through to the chain for *.test, that chain is not a new route.
	sameMatch := slices.Equal(was.Match.ServerNames, now.Match.ServerNames)
	w.NewRoute = sameMatch && !listutil.Subset(now.Origins, was.Origins)
	routes := &ir.Route{Origins: c.origins()}
	w.Kind = Rerouted
	w.Weakenings = slices.Concat(c.weakenings, c.comparison().OfFeatures(ir.GuardsOf(was, nil), ir.GuardsOf(now, nil), routes))
	w.Weakenings = listutil.AppendFound(w.Weakenings, c.patchWeakening(nil, nil))
	if owner(was.Origins) == owner(now.Origins) { // as in routeWeakenings
		w.Weakenings = append(w.Weakenings, c.upstreamWeakenings(was.TCP.Clusters, now.TCP.Clusters, now.Origins)...)
	}
	if len(w.Weakenings) > 0 {
		w.Kind = Weakened
	}
	hasNewBackend := !listutil.Subset(w.Backends, w.BaselineBackends)
	return w, w.Kind == Weakened || hasNewBackend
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
	if c.closesAsAWhole() {
		w.closing = closeChain(c.next.listener.Name, c.next.chain.Name, c.serverName)
	}
}

// closesAsAWhole reports whether a 503 route cannot close the widenings of the connection.
func (c *connection) closesAsAWhole() bool {
	if c.next.chain.HTTP == nil {
		return true
	}
	// TLS chains share route configurations. If the baseline refuses only the server name old.test, a 503 route would also
	// stop the same requests on the other server names.
	return c.tls && !c.bothHTTP()
}

func (c *connection) sni() string { return strings.Replace(c.serverName, "*", wildcardLabel, 1) }

func isTLSTerminated(c *ir.FilterChain) bool { return c.HTTP != nil && c.HTTP.TLSTerminated }

// schemeWeakening reports a change of tlsTerminatedPorts on a port whose routes match the scheme, such as a redirect for
// "X-Forwarded-Proto: http". The solver cannot find those requests, because it gives both sides the same headers.
func (c *connection) schemeWeakening() *strength.Weakening {
	if isTLSTerminated(c.base.chain) == isTLSTerminated(c.next.chain) {
		return nil
	}
	for r := range ir.AllRoutes([]*ir.RouteConfig{c.base.config}) {
		if slices.ContainsFunc(r.Match.Headers, func(h ir.ValueMatch) bool { return h.Name == protoField }) {
			return &strength.Weakening{Guard: strength.TLS, Detail: "tlsTerminatedPorts changes the X-Forwarded-Proto that a route matches", Origins: c.origins()}
		}
	}
	return nil
}

// forwardedWeakening reports that a client setting no longer replaces or removes a client's header. trustedHops and trustedProxies
// count only for the guards that read the client's address.
func (c *connection) forwardedWeakening() *strength.Weakening {
	if !c.bothHTTP() {
		return nil
	}
	was, now := c.base.chain.HTTP, c.next.chain.HTTP
	weakening := func(detail string) *strength.Weakening {
		return &strength.Weakening{Guard: strength.RequestHeaders, Replaced: true, Detail: detail, Origins: c.origins()}
	}
	if was.ForwardedPort != 0 && now.ForwardedPort == 0 {
		return weakening("a client's X-Forwarded-Host and X-Forwarded-Port are no longer replaced")
	}
	if len(was.HeadersOnlyFromProxies()) > 0 && !now.ProtectForwardingHeaders {
		return weakening("a client's forwarding headers, such as X-Real-IP, are no longer removed")
	}
	for name := range strings.SplitSeq(was.RemoveRequestHeaders, ",") {
		if name != "" && !slices.Contains(now.HeadersRemovedEarly(), name) {
			return weakening("a client's header " + name + " is no longer removed")
		}
	}
	return nil
}

func (c *connection) scheme() string {
	if c.tls || isTLSTerminated(c.next.chain) {
		return "https"
	}
	return "http"
}

// hasServerName reports whether a TLS connection for a name belongs to the class, as one for a.test can to that of *.test.
func (c *connection) hasServerName(name string) bool {
	return slices.ContainsFunc(c.serverNames, func(member string) bool {
		hasSameBase := c.baseChains.pick(true, member) == c.baseChains.pick(true, name)
		return hasSameBase && c.nextChains.pick(true, member) == c.nextChains.pick(true, name)
	})
}

// example turns the solver's answer into a request on this connection.
func (c *connection) example(r request) simulator.Request {
	out := simulator.Request{
		Method: cmp.Or(r[methodField], "GET"), Scheme: c.scheme(), Host: cmp.Or(r[hostField], unlistedHost), Path: cmp.Or(r[pathField], "/"),
		TLS: c.tls, SNI: c.sni(), Port: c.next.listener.Port, Listener: c.next.listener.Name,
	}
	if name := hostname.WithoutPort(out.Host); c.tls && c.hasServerName(name) {
		out.SNI = name
	}
	separator := "?"
	for _, field := range slices.Sorted(maps.Keys(r)) {
		name, isQuery := strings.CutPrefix(field, queryMark)
		isHeader := field != pathField && !strings.HasPrefix(field, ":")
		addedByEnvoy := field == protoField && r[field] == c.scheme()
		switch {
		case isQuery:
			out.Path += separator + name + "=" + r[field]
			separator = "&"
		case field == ir.ClaimedProtoHeader: // Envoy copies this header from the one that a client sends.
			out.Headers = append(out.Headers, simulator.Header{Name: protoField, Value: cmp.Or(r[field], c.scheme())})
		case isHeader && !addedByEnvoy:
			out.Headers = append(out.Headers, simulator.Header{Name: field, Value: r[field]})
		}
	}
	return out
}
