package xdswrites

import (
	"slices"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// This file lists the patches on the way of a request. Each function accepts a nil Index.

func (x *Index) of(owners ...owner) (patches []*Patch) {
	if x == nil {
		return nil
	}
	for _, o := range owners {
		patches = append(patches, x.byOwner[o]...)
	}
	return patches
}

// Everywhere returns the patches of listeners and route configurations that have no known owner.
func (x *Index) Everywhere() []*Patch { return x.of(owner{kind: ofAllRequests}) }

// Ownerless adds the patches of added clusters to those of Everywhere.
func (x *Index) Ownerless() []*Patch {
	return x.of(owner{kind: ofAllRequests}, owner{kind: ofAddedCluster})
}

// OnListener returns the patches of a listener that are outside its filter chains, or that change which chain a connection gets.
func (x *Index) OnListener(listener string) []*Patch {
	return x.of(owner{kind: ofListener, resource: listener})
}

// OnChain returns the patches inside a filter chain.
func (x *Index) OnChain(listener string, chain *ir.FilterChain) []*Patch {
	return x.of(owner{kind: ofChain, resource: listener, part: chain.Name})
}

// OnConnection returns the patches of a listener, one of its filter chains, and that chain's route configuration.
func (x *Index) OnConnection(listener string, chain *ir.FilterChain) []*Patch {
	patches := append(x.OnListener(listener), x.OnChain(listener, chain)...)
	if chain.HTTP != nil {
		patches = append(patches, x.of(owner{kind: ofTable, resource: chain.HTTP.RouteConfig})...)
	}
	return patches
}

// OnRoute returns the patches of a virtual host and one of its routes, which may be nil.
func (x *Index) OnRoute(table, host string, r *ir.Route) []*Patch {
	return append(x.OnHost(table, host), x.InRoute(table, host, r)...)
}

// OnHost returns the patches that belong to a whole virtual host.
func (x *Index) OnHost(table, host string) []*Patch {
	return x.of(owner{kind: ofHost, resource: table, part: host})
}

// InRoute is OnRoute without the patches of the virtual host.
func (x *Index) InRoute(table, host string, r *ir.Route) []*Patch {
	if x == nil || r == nil {
		return nil
	}
	owners := ownersOfRoute(table, host, r)
	return x.of(owners[:]...)
}

// OnPort returns the patches of a listener that change its address, or replace it.
func (x *Index) OnPort(listener string) []*Patch {
	return slices.DeleteFunc(x.Everywhere(), func(p *Patch) bool { return resourceType(p.Written) != ir.TypeListener || p.Name != listener })
}

// OnClusters returns the patches of clusters and their endpoints.
func (x *Index) OnClusters(names ...string) (patches []*Patch) {
	if x == nil {
		return nil
	}
	for _, name := range names {
		patches = append(patches, x.of(owner{kind: ofCluster, resource: name})...)
		if c := ir.Find(x.program.Clusters, name); c != nil {
			patches = append(patches, x.of(owner{kind: ofEndpoints, resource: c.EndpointSet})...)
		}
	}
	return patches
}

// Backends returns the clusters to which a route forwards, or a TCP filter chain if the route is nil.
func Backends(chain *ir.FilterChain, r *ir.Route) (names []string) {
	var clusters []ir.WeightedCluster
	switch {
	case r != nil && r.Forward != nil:
		clusters = r.Forward.Clusters
	case r == nil && chain.TCP != nil:
		clusters = chain.TCP.Clusters
	}
	for _, c := range clusters {
		names = append(names, c.Cluster)
	}
	return names
}

// GuardServers returns the clusters that the guards of a route call.
func GuardServers(chain *ir.FilterChain, r *ir.Route) (names []string) {
	guards := ir.GuardsOf(chain, r)
	if guards.Auth != nil {
		names = append(names, guards.Auth.Cluster)
	}
	if guards.RateLimit != nil {
		names = append(names, guards.RateLimit.Cluster)
	}
	for _, f := range guards.Features {
		for _, service := range f.Traits().Services {
			names = append(names, service.Cluster)
		}
	}
	return slices.Compact(names)
}
