package confine

import (
	"cmp"
	"slices"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// separateClusters gives a tenant its own cluster for each backend outside its namespaces. Envoy counts the limits of a circuit
// breaker by cluster, so another user of the backend could otherwise use them up. The names of statistics stay the same.
// The clusters of features already belong to one namespace.
func (c *confinement) separateClusters() {
	f := &c.result
	var used, called []string
	for _, r := range f.Routes {
		used = append(used, (&ir.Route{Forward: r.Route.Forward}).Clusters()...)
		called = append(called, (&ir.Route{Features: r.Route.Features}).Clusters()...)
	}
	for _, r := range f.TCPRoutes {
		used = append(used, r.Cluster)
		for _, w := range r.Clusters {
			used = append(used, w.Cluster)
		}
	}
	renamed := map[string]string{}
	alsoCalled := without(f.Clusters, func(x *ir.Cluster) bool { return !slices.Contains(called, x.Name) })
	f.Clusters = ir.Replace(f.Clusters, func(shared *ir.Cluster) *ir.Cluster {
		if !slices.Contains(used, shared.Name) || !c.mayBeShared(shared) {
			return shared
		}
		own := *shared
		own.Name, own.StatName = shared.Name+"-"+c.owner.Tenant.Name, shared.ObservedName()
		renamed[shared.Name] = own.Name
		return &own
	})
	if len(renamed) == 0 {
		return
	}
	for _, x := range alsoCalled {
		if renamed[x.Name] != "" { // a Wasm module can point a feature at a route's cluster
			f.Clusters = append(f.Clusters, x)
		}
	}
	name := func(cluster string) string { return cmp.Or(renamed[cluster], cluster) }
	targets := func(list []ir.WeightedCluster) []ir.WeightedCluster {
		list = slices.Clone(list)
		for i := range list {
			list[i].Cluster = name(list[i].Cluster)
		}
		return list
	}
	f.Routes = ir.Replace(f.Routes, func(r *ir.RouteFragment) *ir.RouteFragment {
		if r.Route.Forward == nil {
			return r
		}
		out, route, forward := *r, *r.Route, *r.Route.Forward
		forward.Clusters, forward.Mirrors = targets(forward.Clusters), slices.Clone(forward.Mirrors)
		for i := range forward.Mirrors {
			forward.Mirrors[i].Cluster = name(forward.Mirrors[i].Cluster)
		}
		out.Route, route.Forward = &route, &forward
		return &out
	})
	f.TCPRoutes = ir.Replace(f.TCPRoutes, func(r *ir.TCPRouteFragment) *ir.TCPRouteFragment {
		out := *r
		out.Cluster, out.Clusters = name(r.Cluster), targets(r.Clusters)
		return &out
	})
}

// mayBeShared reports whether the cluster has a backend that is not in the tenant's namespaces.
func (c *confinement) mayBeShared(cluster *ir.Cluster) bool {
	host := hostOf(cluster)
	if host == "" {
		return false
	}
	namespace := resolver{c.grants, c.view}.resolve(host).service.Namespace
	if i := slices.IndexFunc(c.result.EndpointSets, func(r ir.EndpointRequest) bool { return r.Name == cluster.EndpointSet }); i >= 0 {
		namespace = c.result.EndpointSets[i].Namespace // also that of a ConsulResolver
	}
	return readOwner(c.grants, c.view, namespace) != c.owner
}
