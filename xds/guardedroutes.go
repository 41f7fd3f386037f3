package xds

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/cespare/xxhash/v2"

	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/ir/protofield"
)

// A request passes the guards of its filter chain, such as the AuthService, and those of its route. Envoy updates the two separately, and
// an open connection keeps its chain. If an edit moved a guard from one to the other, a request could pass neither version.
// A chain with guards therefore gets its routes under a name that contains a hash of those guards. When they change, the old name is no
// longer published: the old chain keeps its last routes, and the new chain serves only once it has its own.

// chanceryFilterPrefix starts the names of the filters that run the guards of routes.
const chanceryFilterPrefix = "chancery."

// rejectsNothing lists the other filters that cannot replace a route's guard. Any unknown filter, such as a Wasm module's, could.
var rejectsNothing = []string{
	ir.FilterCORS, ir.FilterCompressor, ir.FilterGRPCWeb, ir.FilterGRPCBridge, ir.FilterGRPCStats,
	ir.FilterCustomResponse, routeResponseFilter, "envoy.filters.http.router",
}

// isChainGuard reports whether an HTTP filter can reject the requests of a route that does not ask for it.
func isChainGuard(filter []byte) bool {
	name := string(protofield.First(filter, fieldName))
	return !isDisabled(filter) && !strings.HasPrefix(name, chanceryFilterPrefix) && !slices.Contains(rejectsNothing, name)
}

// guardsSuffix returns the end of the name of a chain's route configuration. It is "" for a chain without guards.
func guardsSuffix(chain []byte) string {
	var guards []byte
	if requiresClientCertificate(chain) {
		guards = append(guards, "client certificate"...)
	}
	for _, name := range certificateNames(chain) {
		guards = append(guards, name...)
	}
	for _, filter := range httpFiltersOf(chain) {
		if isChainGuard(filter) {
			guards = append(guards, filter...)
		}
	}
	if len(guards) == 0 {
		return ""
	}
	return fmt.Sprintf("%s%016x", ir.GuardsMark, xxhash.Sum64(guards))
}

// guardedListener is a listener whose chains use route configurations that are named after their guards.
type guardedListener struct {
	resource *ir.Resource
	// suffixes has the guardsSuffix values of the chains that use a route configuration, by its given name.
	suffixes map[string][]string
	// split computes the split form of resource when the first stream needs it.
	split func() *splitListener
}

func newGuardedListener(given *ir.Resource) guardedListener {
	l := guardedListener{suffixes: map[string][]string{}}
	l.resource = withRenamedRoutes(given, func(chain []byte, routes string) string {
		suffix := guardsSuffix(chain)
		if !slices.Contains(l.suffixes[routes], suffix) {
			l.suffixes[routes] = append(l.suffixes[routes], suffix)
		}
		return routes + suffix
	})
	l.split = sync.OnceValue(func() *splitListener { return newSplitListener(l.resource) })
	return l
}

// guardedRoutes identifies a route configuration under one of its names.
type guardedRoutes struct {
	given  *ir.Resource
	suffix string
}

// resource returns the route configuration under that name. Its encoding keeps the given name until reply.encode.
func (g guardedRoutes) resource() *ir.Resource {
	out := *g.given
	out.Name += g.suffix
	return &out
}

// nameRoutesAfterGuards derives set and allRoutes from given. Resources that previous has too keep their pointers.
func (p *publishedSet) nameRoutesAfterGuards(previous *publishedSet) {
	p.set, p.allRoutes = p.given, p.given[ir.TypeRouteConfig]
	p.listeners = map[*ir.Resource]guardedListener{}
	listeners := ir.Replace(p.given[ir.TypeListener], func(given *ir.Resource) *ir.Resource {
		l, known := previous.listeners[given]
		if !known {
			l = newGuardedListener(given)
		}
		p.listeners[given] = l
		return l.resource
	})
	if ir.SameNodes(listeners, p.given[ir.TypeListener]) {
		return
	}

	p.routes = map[guardedRoutes]*ir.Resource{}
	var unguarded, guarded []*ir.Resource
	for _, given := range p.given[ir.TypeRouteConfig] {
		for _, suffix := range p.suffixesOf(given.Name) {
			if suffix == "" {
				unguarded = append(unguarded, given)
				continue
			}
			key := guardedRoutes{given, suffix}
			renamed := previous.routes[key]
			if renamed == nil {
				renamed = key.resource()
			}
			p.routes[key] = renamed
			guarded = append(guarded, renamed)
		}
	}
	p.set = maps.Clone(p.given)
	p.set[ir.TypeListener] = listeners
	p.set[ir.TypeRouteConfig] = sortedByName(unguarded, guarded)
	p.allRoutes = sortedByName(p.given[ir.TypeRouteConfig], guarded)
}

// suffixesOf returns the suffixes under which the listeners use a route configuration. One that no listener uses keeps its name.
func (p *publishedSet) suffixesOf(routes string) (suffixes []string) {
	for _, l := range p.listeners {
		suffixes = append(suffixes, l.suffixes[routes]...)
	}
	if len(suffixes) == 0 {
		return []string{""}
	}
	slices.Sort(suffixes)
	return slices.Compact(suffixes)
}

func sortedByName(lists ...[]*ir.Resource) []*ir.Resource {
	all := slices.Concat(lists...)
	slices.SortFunc(all, byName)
	return all
}

// published returns the resources of a type that the client can subscribe to.
func (st *stream) published(typeURL string) []*ir.Resource {
	if typeURL == ir.TypeRouteConfig && st.hasOwnListeners {
		return st.goal.allRoutes
	}
	return st.goal.set[typeURL]
}

// wouldGetOutdatedRoutes reports whether a listener returns to guards that it had before, while a draining chain still has the routes
// from that time. Envoy would give the new chain those routes at once, so they must be replaced first.
func (st *stream) wouldGetOutdatedRoutes(want, have *ir.Resource) bool {
	routes := st.subs[ir.TypeRouteConfig]
	if routes == nil || have == nil || have.Value == nil {
		return false
	}
	outdated := map[string]struct{}{}
	for name := range routes.names {
		if st.lacksPublishedRoutes(routes, name) {
			outdated[name] = struct{}{}
		}
	}
	if len(outdated) == 0 {
		return false
	}
	// Routes that the listener already uses are updated after it.
	refers(have.Value, func(text []byte) bool {
		delete(outdated, string(text))
		return false
	})
	return refersToAny(want.Value, outdated)
}

// lacksPublishedRoutes reports whether a route configuration is published, and the client has not ACKed that version.
func (st *stream) lacksPublishedRoutes(routes *subscription, name string) bool {
	published := st.served(ir.TypeRouteConfig, name)
	if published == nil {
		return false
	}
	applied := routes.applied(name)
	return applied == nil || applied.Version != published.Version
}
