package bypass

import (
	"cmp"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/internal/pass/attach"
	"github.com/chancery-gateway/chancery/translators/internal/routecache"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/strength"
)

// A Service that trusts x-user from admin.test also trusts it from api.test. On other hosts, only the routes to the same port that
// admit strangers remove it: behind a guard, the client can be a proxy or a service that the Service trusts.

// portIdentities has the identity headers that each port of a Service gets on any host.
type portIdentities struct {
	tables ir.Rewriter[[]portHeader]
	all    []portHeader
	byPort map[string][]trustedHeader
	// entries has the guards of each route configuration's filter chains, for these listeners.
	listeners []*ir.Listener
	entries   map[string]entryGuards
}

// portHeader is an identity header of a guard's field, which a port gets.
type portHeader struct {
	port, name, at string
	origin         ir.Origin
}

// entryGuards describes the filter chains of a route configuration. The zero value admits strangers.
type entryGuards struct {
	// rejectsAll is set if they keep strangers from every route, and rejectsByAuthService if from those that ask the AuthService.
	rejectsAll, rejectsByAuthService bool
}

// update reports whether the headers have changed.
func (x *portIdentities) update(objects *snapshot.Snapshot, p *ir.Program, clustersChanged bool) (changed bool) {
	x.updateEntries(p.Listeners)
	var all []portHeader
	isListed := map[portHeader]bool{}
	shared := map[routecache.List][]portHeader{}
	x.tables.Routes(p, func(t *ir.RouteTable[[]portHeader]) {
		switch routes := t.Host.Routes; {
		case len(routes) == 0:
			t.State = nil
		case t.Changed || (clustersChanged && t.State != nil):
			key := routecache.ListOf(routes)
			if _, ok := shared[key]; !ok {
				shared[key] = portHeadersOf(objects, p, routes)
			}
			t.State = shared[key]
		}
		for _, h := range t.State {
			if !isListed[h] {
				isListed[h] = true
				all = append(all, h)
			}
		}
	})
	if slices.Equal(all, x.all) {
		return false
	}
	x.all = all
	x.byPort = map[string][]trustedHeader{}
	isTrusted := map[portHeader]bool{}
	guards := map[portHeader]*ir.Feature{}
	for _, h := range all {
		// Many guards can set one header. The first of each namespace stands for the others.
		alike := portHeader{port: h.port, name: h.name, origin: ir.Origin{Namespace: h.origin.Namespace}}
		if isTrusted[alike] {
			continue
		}
		isTrusted[alike] = true
		// With one pointer for all headers of a guard, a route removes them in one feature.
		field := portHeader{at: h.at, origin: h.origin}
		if guards[field] == nil {
			guards[field] = &ir.Feature{Origins: []ir.Origin{h.origin}, At: h.at}
		}
		x.byPort[h.port] = append(x.byPort[h.port], trustedHeader{name: h.name, namespace: h.origin.Namespace, guard: guards[field]})
	}
	return true
}

// portHeadersOf leaves out translated guards, because the other gateway has forwarded those headers on other hosts.
func portHeadersOf(objects *snapshot.Snapshot, p *ir.Program, routes []*ir.Route) (headers []portHeader) {
	for _, r := range routes {
		r = withGuardsAndBackends(r)
		for _, guard := range r.Features {
			names := reservableHeaders(guard)
			if len(names) == 0 {
				continue
			}
			origin := cmp.Or(cmp.Or(guard.Origins...), cmp.Or(r.Origins...))
			if attach.IsTranslated(objects, origin) {
				continue
			}
			for _, port := range portsOf(p, r) {
				for _, name := range names {
					headers = append(headers, portHeader{port, name, guard.At, origin})
				}
			}
		}
	}
	return headers
}

func (x *portIdentities) updateEntries(listeners []*ir.Listener) {
	if slices.Equal(listeners, x.listeners) {
		return
	}
	x.listeners = listeners
	x.entries = map[string]entryGuards{}
	for _, l := range listeners {
		for _, c := range l.Chains {
			if c.HTTP == nil {
				continue
			}
			others, hasOthers := x.entries[c.HTTP.RouteConfig]
			rejects := func(r *ir.Route, onOthers bool) bool {
				return (onOthers || !hasOthers) && !strength.MayAdmitStrangers(ir.GuardsOf(c, r))
			}
			x.entries[c.HTTP.RouteConfig] = entryGuards{rejects(&ir.Route{Own: true}, others.rejectsAll), rejects(&ir.Route{}, others.rejectsByAuthService)}
		}
	}
}

// trustingPorts returns the route's backend ports that get identity headers from other hosts, unless strangers cannot use the route.
func (x *portIdentities) trustingPorts(p *ir.Program, r *ir.Route, entry entryGuards) []string {
	if len(x.byPort) == 0 {
		return nil
	}
	ports := slices.DeleteFunc(portsOf(p, r), func(port string) bool { return len(x.byPort[port]) == 0 })
	isGuardedByChain := entry.rejectsAll || (entry.rejectsByAuthService && needsAuthService(r))
	if len(ports) == 0 || isGuardedByChain || slices.ContainsFunc(r.Features, strength.CertainlyRejectsStrangers) {
		return nil
	}
	return ports
}
