package brake

import (
	"net/http"
	"slices"

	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	"google.golang.org/protobuf/proto"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/access"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/hostnames"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/trace"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/wasm/abi"
)

// withdrawal is the effect of a change on the served routes.
type withdrawal struct {
	served int
	// stopped holds the object of each stopped route, sorted.
	stopped []snapshot.Ref
}

// count returns the routes that before serves and that after removes or closes with an error status.
//
// A route is a Mapping, a path of an Ingress, a rule of an HTTPRoute or GRPCRoute, a route that a Wasm module makes, or a TCP, TLS
// or UDP route. A route with several hosts, listeners or matches counts once, and is stopped if it loses at least half of them,
// or a host that becomes shared by path.
func count(before, after *translators.Result) (w withdrawal) {
	was, now := newRouting(before), newRouting(after)
	grants := after.Intermediate.Grants
	// wildcard is set for a reserved host. A route that remains there only had the host because another route names it.
	type tablePair struct{ old, next, wildcard *routeTable }
	pairs := map[tablePair]int{}
	for at, tables := range was.tables {
		for host, table := range tables {
			pairs[tablePair{table, hostname.Lookup(now.tables[at], host), now.aroundReserved(at, host)}]++
		}
	}
	places, lost := map[routeID]int{}, map[routeID]int{}
	for pair, n := range pairs {
		for _, r := range pair.old.routes {
			places[r.id] += n
			keepsWildcard := pair.wildcard.serves(r) && grants.Owner(r.id.object.Namespace) == tenancy.Owner{}
			if !pair.next.serves(r) && !keepsWildcard {
				lost[r.id] += n
			}
		}
	}
	for _, id := range was.losingSharedHosts(grants) {
		lost[id] = places[id]
	}
	for id, n := range lost {
		if 2*n >= places[id] {
			w.stopped = append(w.stopped, id.object)
		}
	}
	slices.SortFunc(w.stopped, snapshot.Ref.Compare)
	w.served = len(places)
	return w
}

// Stopped returns the object of each route that a change stops, and the number of routes that were served before it.
func Stopped(before, after *translators.Result) (stopped []snapshot.Ref, served int) {
	w := count(before, after)
	return w.stopped, w.served
}

// routeID identifies a route within one result.
type routeID struct {
	object snapshot.Ref
	rule   uint32
	name   string
}

// routeKey recognizes a route in another result. source is the outermost object, because a Wasm module may rename its output.
type routeKey struct {
	source snapshot.Ref
	text   string
}

type servedRoute struct {
	id routeID
	// A policy may change the match of a route, and a Wasm module its name. Either key is enough to recognize it.
	byName, byMatch routeKey
}

// routeTable holds the served routes of a virtual host or a TCP filter chain.
type routeTable struct {
	routes []*servedRoute
	keys   map[routeKey]bool
}

func (t *routeTable) serves(r *servedRoute) bool {
	if t == nil {
		return false
	}
	if t.keys == nil {
		t.keys = make(map[routeKey]bool, 2*len(t.routes))
		for _, own := range t.routes {
			t.keys[own.byName], t.keys[own.byMatch] = true, true
		}
	}
	return t.keys[r.byName] || t.keys[r.byMatch]
}

// entrance is one kind of connection to a listener's socket.
type entrance struct {
	service, address string
	port             uint32
	udp, tls, http   bool
}

// routing holds the route tables of a result by entrance and host name.
type routing struct {
	result *translators.Result
	tables map[entrance]map[string]*routeTable
	routes map[*ir.Route]*servedRoute
	// rewritten means that a Wasm module changed Envoy resources, which the IR does not show.
	rewritten bool
}

func newRouting(r *translators.Result) *routing {
	x := &routing{result: r, tables: map[entrance]map[string]*routeTable{}, routes: map[*ir.Route]*servedRoute{}}
	for _, list := range r.Written {
		x.rewritten = x.rewritten || slices.ContainsFunc(list, func(w translators.Written) bool { return w.Phase == string(abi.XDS) })
	}
	p := r.Effective()
	entrances := map[string][]entrance{} // by route configuration
	for _, l := range p.Listeners {
		if x.rewritten && ir.Find(x.result.Resources[ir.TypeListener], l.Name) == nil {
			continue
		}
		for _, c := range l.Chains {
			at := entrance{l.Service, l.Address, l.Port, l.UDP, c.TLS != nil, c.HTTP != nil}
			if x.tables[at] == nil {
				x.tables[at] = map[string]*routeTable{}
			}
			if c.HTTP == nil {
				x.add(at, c.Match.ServerNames, x.chainTable(c))
			} else if name := c.HTTP.RouteConfig; !slices.Contains(entrances[name], at) {
				entrances[name] = append(entrances[name], at)
			}
		}
	}
	for _, config := range p.RouteConfigs {
		emitted := x.emitted(config.Name)
		for _, v := range config.VirtualHosts {
			table := x.hostTable(v, emitted)
			for _, at := range entrances[config.Name] {
				x.add(at, v.Domains, table)
			}
		}
	}
	return x
}

// aroundReserved returns the table of the narrowest unreserved wildcard that covers a reserved host, or else nil.
func (x *routing) aroundReserved(at entrance, host string) *routeTable {
	grants := x.result.Intermediate.Grants
	if !grants.Enforced() {
		return nil
	}
	name := hostname.WithoutPort(host)
	for pattern := range hostname.CoveringByLabel(name) {
		_, isReserved := grants.Host(pattern)
		switch {
		case isReserved:
		case pattern == name:
			return nil
		default:
			return hostname.Lookup(x.tables[at], pattern)
		}
	}
	return nil
}

// losingSharedHosts returns the routes without a Tenant that lose a host which appears in a tenant's paths. A new entry in hosts
// does not count, because below a catch-all route that is every new team.
func (x *routing) losingSharedHosts(next *tenancy.Grants) (ids []routeID) {
	previous := x.result.Intermediate.Grants
	for _, loss := range hostnames.LostToTenants(x.result.Effective(), previous, next) {
		served := x.routes[loss.Route]
		isNewlyShared := next.IsInPaths(loss.Host) && !previous.IsInPaths(loss.Host)
		if served != nil && isNewlyShared && next.Owner(loss.Route.Origins[0].Namespace).Tenant == nil {
			ids = append(ids, served.id)
		}
	}
	return ids
}

func (x *routing) add(at entrance, hosts []string, t *routeTable) {
	if len(hosts) == 0 {
		hosts = []string{"*"}
	}
	for _, host := range hosts {
		x.tables[at][host] = t
	}
}

func (x *routing) chainTable(c *ir.FilterChain) *routeTable {
	t := &routeTable{}
	if c.TCP == nil || access.ClosesConnections(c) {
		return t
	}
	for _, ref := range c.Origins {
		if source, ok := x.source(ref); ok && ref.IsRoute() {
			key := routeKey{source, ref.String()}
			t.routes = append(t.routes, &servedRoute{routeID{object: ref}, key, key})
		}
	}
	return t
}

func (x *routing) hostTable(v *ir.VirtualHost, emitted func(*ir.Route) bool) *routeTable {
	t := &routeTable{}
	routes := ir.Replace(v.Routes, func(r *ir.Route) *ir.Route { return onAllDomains(r, v.Domains) })
	rejections := ir.NewShadowSearch(&ir.VirtualHost{Domains: v.Domains, Routes: routes}, true, (*ir.Route).Rejects)
	for i, r := range routes {
		if r.Rejects() || r.Own || !emitted(r) {
			continue
		}
		if closedBy, _ := rejections.Find(i); closedBy != nil {
			continue
		}
		if served := x.identify(r); served != nil {
			t.routes = append(t.routes, served)
		}
	}
	return t
}

// onAllDomains widens an error response for one of the domains to all of them, because they share one routeTable.
func onAllDomains(r *ir.Route, domains []string) *ir.Route {
	if !r.Rejects() {
		return r
	}
	wide := *r
	wide.Match.Headers = slices.DeleteFunc(slices.Clone(r.Match.Headers), func(c ir.ValueMatch) bool {
		if c.Name != ir.HostHeader || c.Invert {
			return false
		}
		h := c.Host()
		return h.Exact() && h.Port != ir.AnyPort && slices.Contains(domains, h.Name+h.Port)
	})
	return &wide
}

// identify returns nil for a route that Chancery adds, such as a probe.
func (x *routing) identify(r *ir.Route) *servedRoute {
	served, known := x.routes[r]
	if known || len(r.Origins) == 0 {
		return served
	}
	ref := r.Origins[max(0, slices.IndexFunc(r.Origins, snapshot.Ref.IsRoute))]
	if source, ok := x.source(ref); ok && !r.IsBuiltIn() && !r.IsForSpellings() {
		match := r.Match
		match.Fraction = nil
		served = &servedRoute{routeID{object: ref, rule: r.Rule}, routeKey{source, r.Name}, routeKey{source, trace.Match(&match)}}
		if r.Rule == 0 {
			served.id.name = r.Name
		}
	}
	x.routes[r] = served
	return served
}

// source returns the outermost object that carries or generates ref. ok is false for a synthesized object.
func (x *routing) source(ref snapshot.Ref) (source snapshot.Ref, ok bool) {
	for _, s := range []*snapshot.Snapshot{x.result.Admitted, x.result.Snapshot} {
		if o := s.Get(ref.GroupKind(), ref.Namespace, ref.Name); o != nil {
			return o.Root().Ref, true
		}
	}
	return source, false
}

// emitted returns a function that reports whether Envoy's route configuration still has a route, without an error status.
func (x *routing) emitted(name string) func(*ir.Route) bool {
	var resource *ir.Resource
	if x.rewritten {
		resource = ir.Find(x.result.Resources[ir.TypeRouteConfig], name)
	}
	if resource == nil { // Either no Wasm module changed resources, or an equal route configuration is served in place of this one.
		return func(*ir.Route) bool { return true }
	}
	config := &routev3.RouteConfiguration{}
	_ = proto.Unmarshal(resource.Value, config) // The back end has validated it.
	open := map[string]bool{}
	for _, host := range config.VirtualHosts {
		for _, r := range host.Routes {
			open[r.Name] = open[r.Name] || r.GetDirectResponse().GetStatus() < http.StatusBadRequest
		}
	}
	return func(r *ir.Route) bool { return open[r.Name] }
}
