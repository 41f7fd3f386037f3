package gateway

import (
	"context"
	"net/netip"

	"github.com/chancery-gateway/chancery/runtime/internal/proxy/supervisor"
	"github.com/chancery-gateway/chancery/translators/envoy"
	"github.com/chancery-gateway/chancery/xds"
)

// warmClusters asks the supervised Envoy which clusters are warm. It returns nil for other proxies, whose admin interface is not
// reachable. It does the same while two proxies have the node ID, as in a hot restart, because either could respond.
func (g *Gateway) warmClusters(ctx context.Context, node xds.NodeStatus, clusters []string) []string {
	status, _, ok := g.envoyProcess()
	r := g.pipeline.Result()
	if !ok || status.State != supervisor.Running || r == nil || node.ID != envoy.NodeID(r.Program.Bootstrap) {
		return nil
	}
	if at, err := netip.ParseAddrPort(node.Address); err != nil || !at.Addr().Unmap().IsLoopback() {
		return nil
	}
	sameID := 0
	for _, n := range g.server.Status() {
		if n.ID == node.ID {
			sameID++
		}
	}
	if sameID != 1 {
		return nil
	}
	return xds.WarmAt(ctx, g.adminAddress(), clusters)
}
