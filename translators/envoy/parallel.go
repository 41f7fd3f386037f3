package envoy

import (
	"maps"
	"slices"

	"github.com/chancery-gateway/chancery/translators/internal/parallel"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// The first emission encodes clusters, routes and filter chains on all cores. The serial pass then finds them in the caches.

// inParallel is parallel.Chunks with a copy of the Emitter for each chunk. work must not write to the maps that the copies share.
func inParallel[T any](e *Emitter, nodes []T, work func(worker *Emitter, chunk []T) (commit func())) {
	template := *e
	template.units, template.refused.shown, template.encoding = Units{}, nil, encoding{}
	e.refused.shown = slices.Grow(e.refused.shown, len(nodes))
	parallel.Chunks(nodes, func(chunk []T) func() {
		worker := template
		worker.refused.shown = make([]*ir.Unit, 0, len(chunk))
		commit := work(&worker, chunk)
		return func() {
			e.units.Clusters += worker.units.Clusters
			e.units.Routes += worker.units.Routes
			e.units.Chains += worker.units.Chains
			e.refused.shown = append(e.refused.shown, worker.refused.shown...)
			e.sawErrorResponses = e.sawErrorResponses || worker.sawErrorResponses
			commit()
		}
	})
}

// clustersAhead returns the function that builds the units of the clusters.
func (e *Emitter) clustersAhead(clusters []*ir.Cluster) func(*ir.Cluster, *unit[ir.Cluster]) *unit[ir.Cluster] {
	if len(e.clusters.units) > 0 || !parallel.Worthwhile(len(clusters)) {
		return e.cluster
	}
	built := make(map[*ir.Cluster]*unit[ir.Cluster], len(clusters))
	inParallel(e, clusters, func(worker *Emitter, chunk []*ir.Cluster) func() {
		units := make([]*unit[ir.Cluster], len(chunk))
		for i, c := range chunk {
			units[i] = worker.cluster(c, nil)
		}
		return func() {
			for i, c := range chunk {
				built[c] = units[i]
			}
		}
	})
	return func(c *ir.Cluster, _ *unit[ir.Cluster]) *unit[ir.Cluster] { return built[c] }
}

// routesAhead fills an empty route cache. It skips routes with features, which write to the feature cache.
func (e *Emitter) routesAhead(configs []*ir.RouteConfig) {
	if len(e.memo.routes) > 0 {
		return
	}
	var lists [][]*ir.Route
	seen, total := map[listKey]bool{}, 0
	for _, c := range configs {
		for _, v := range c.VirtualHosts {
			if key := keyOf(v.Routes); !seen[key] {
				seen[key], lists, total = true, append(lists, v.Routes), total+len(v.Routes)
			}
		}
	}
	if !parallel.Worthwhile(total) {
		return
	}
	expected := min(total, 1<<18) // lists can have most of their routes in common
	e.memo.routes = make(map[*ir.Route]*routeUnit, expected)
	units := make([]*routeUnit, 0, expected)
	for _, routes := range lists {
		for _, r := range routes {
			if e.memo.routes[r] == nil {
				units = append(units, e.memo.route(r))
			}
		}
	}
	inParallel(e, units, func(worker *Emitter, chunk []*routeUnit) func() {
		for _, u := range chunk {
			if len(u.src.Features) == 0 {
				worker.routePart(u)
			}
		}
		return func() {}
	})
}

// chainsAhead caches the filter chains of a new listener.
func (e *Emitter) chainsAhead(l *ir.Listener) {
	if e.chains.listeners[l.Name] != nil || len(e.refused.texts) > 0 || !parallel.Worthwhile(len(l.Chains)) {
		return
	}
	for _, c := range l.Chains {
		e.withoutFaulty(c) // fills the cache of parts, which is then read-only because nothing is rejected
	}
	uncached := slices.DeleteFunc(slices.Clone(l.Chains), func(c *ir.FilterChain) bool { return e.chains.chains[c] != nil })
	inParallel(e, uncached, func(worker *Emitter, chunk []*ir.FilterChain) func() {
		worker.chains.chains = make(map[*ir.FilterChain]*chainUnit, len(chunk))
		for _, c := range chunk {
			worker.chain(c, l.UDP)
		}
		return func() { maps.Copy(e.chains.chains, worker.chains.chains) }
	})
}
