package envoy

import (
	"maps"
	"slices"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/encode"
	"github.com/chancery-gateway/chancery/translators/internal/parallel"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// The first emission encodes clusters, routes and filter chains on all cores. The serial pass then finds them in the caches.

// inParallel is parallel.Chunks with a copy of the Emitter for each chunk. work must not write to the maps that the copies share.
func inParallel[T any](e *Emitter, nodes []T, work func(worker *Emitter, chunk []T) (commit func())) {
	template := *e
	template.units, template.validation.pending, template.encoding = Units{}, nil, encode.Writer{}
	e.validation.pending = slices.Grow(e.validation.pending, len(nodes))
	parallel.Chunks(nodes, func(chunk []T) func() {
		worker := template
		worker.validation.pending = make([]*ir.Unit, 0, len(chunk))
		commit := work(&worker, chunk)
		return func() {
			e.units.Clusters += worker.units.Clusters
			e.units.Routes += worker.units.Routes
			e.units.Chains += worker.units.Chains
			e.validation.pending = append(e.validation.pending, worker.validation.pending...)
			e.sawErrorResponses = e.sawErrorResponses || worker.sawErrorResponses
			commit()
		}
	})
}

// prebuildClusters returns the function that builds the units of the clusters.
func (e *Emitter) prebuildClusters(clusters []*ir.Cluster) func(*ir.Cluster, *cachedResource[ir.Cluster]) *cachedResource[ir.Cluster] {
	if len(e.clusters.entries) > 0 || !parallel.Worthwhile(len(clusters)) {
		return e.cluster
	}
	built := make(map[*ir.Cluster]*cachedResource[ir.Cluster], len(clusters))
	inParallel(e, clusters, func(worker *Emitter, chunk []*ir.Cluster) func() {
		units := make([]*cachedResource[ir.Cluster], len(chunk))
		for i, c := range chunk {
			units[i] = worker.cluster(c, nil)
		}
		return func() {
			for i, c := range chunk {
				built[c] = units[i]
			}
		}
	})
	return func(c *ir.Cluster, _ *cachedResource[ir.Cluster]) *cachedResource[ir.Cluster] { return built[c] }
}

// prebuildRoutes fills an empty route cache. It skips routes with features, which write to the feature cache.
func (e *Emitter) prebuildRoutes(configs []*ir.RouteConfig) {
	if len(e.routeCache.routes) > 0 {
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
	e.routeCache.routes = make(map[*ir.Route]*cachedRoute, expected)
	units := make([]*cachedRoute, 0, expected)
	for _, routes := range lists {
		for _, r := range routes {
			if e.routeCache.routes[r] == nil {
				units = append(units, e.routeCache.route(r))
			}
		}
	}
	inParallel(e, units, func(worker *Emitter, chunk []*cachedRoute) func() {
		for _, u := range chunk {
			if len(u.src.Features) == 0 {
				worker.encodeRoute(u)
			}
		}
		return func() {}
	})
}

// prebuildChains caches the filter chains of a new listener.
func (e *Emitter) prebuildChains(l *ir.Listener) {
	if e.chains.listeners[l.Name] != nil || len(e.validation.rejections) > 0 || !parallel.Worthwhile(len(l.Chains)) {
		return
	}
	for _, c := range l.Chains {
		e.withoutInvalidOptional(c) // fills the cache of parts, which is then read-only because nothing is rejected
	}
	uncached := slices.DeleteFunc(slices.Clone(l.Chains), func(c *ir.FilterChain) bool { return e.chains.chains[c] != nil })
	inParallel(e, uncached, func(worker *Emitter, chunk []*ir.FilterChain) func() {
		worker.chains.chains = make(map[*ir.FilterChain]*cachedChain, len(chunk))
		worker.chains.bodies = map[string]*chainBody{}
		for _, c := range chunk {
			worker.chain(c, l.UDP)
		}
		return func() {
			maps.Copy(e.chains.chains, worker.chains.chains)
			maps.Copy(e.chains.bodies, worker.chains.bodies)
		}
	})
}
