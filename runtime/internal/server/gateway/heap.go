package gateway

import (
	"context"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/routetable"
	"github.com/chancery-gateway/chancery/runtime/internal/proxy/heap"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// readHeap returns nil if the local Envoy does not return its statistics.
func (g *Gateway) readHeap(ctx context.Context, r *translators.Result) *heap.Reading {
	reading, err := heap.Read(ctx, g.adminAddress())
	if err != nil {
		g.log.Debug("cannot read the statistics of Envoy's heap", "error", err)
		return nil
	}
	reading.LimitBytes = g.settings.LocalBootstrap(r.Program).MaxHeapBytes
	owners := map[string]heap.Backend{}
	for _, c := range r.Program.Clusters {
		owner := ownerOf(r, c)
		// Services such as a-b in namespace c and a in b-c share their statistics, so neither can be named.
		if other, isShared := owners[c.ObservedName()]; isShared && other != owner {
			owner.Name = c.ObservedName()
			if other.Tenant != owner.Tenant {
				owner.Tenant = ""
			}
		}
		owners[c.ObservedName()] = owner
	}
	reading.Attribute(owners)
	return reading
}

// ownerOf names a cluster's backend. Its tenant is that of the Service, or else the one that all of the cluster's routes have.
func ownerOf(r *translators.Result, c *ir.Cluster) heap.Backend {
	grants := r.Intermediate.Grants
	owner := heap.Backend{Name: routetable.BackendName(c)}
	if r.Admitted.Get(snapshot.KindService, c.Namespace, c.Service) != nil {
		owner.Name = c.Namespace + "/" + c.Service
		owner.Tenant = tenantOf(grants, c.Namespace)
		return owner
	}
	for i, origin := range c.Origins {
		tenant := tenantOf(grants, origin.Namespace)
		if i > 0 && tenant != owner.Tenant {
			return heap.Backend{Name: owner.Name}
		}
		owner.Tenant = tenant
	}
	return owner
}
