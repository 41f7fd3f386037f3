package gateway

import (
	"maps"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/cluster/replicas"
	"github.com/chancery-gateway/chancery/xds"
)

// poolFeature is the prefix of the client feature with which a proxy states its pool.
const poolFeature = "chancery.dev/pool="

// countProxies returns a status with only Proxies and Pools.
func countProxies(nodes []xds.NodeStatus) replicas.Status {
	s := replicas.Status{Pools: map[string]int{}}
	for _, node := range nodes {
		if node.ID == "" {
			continue // Its pool is unknown until its first request.
		}
		s.Proxies++
		for _, feature := range node.Features {
			if pool, ok := strings.CutPrefix(feature, poolFeature); ok {
				s.Pools[pool]++
			}
		}
	}
	return s
}

// updateConnectedPools notifies the observer if a pool has got its first proxy or lost its last, at any replica.
func (g *Gateway) updateConnectedPools(nodes []xds.NodeStatus) {
	peers, _ := g.knownPeers()
	pools := replicas.ConnectedPools(countProxies(nodes), peers)
	g.mu.Lock()
	changed := !maps.Equal(pools, g.connectedPools)
	g.connectedPools = pools
	g.mu.Unlock()
	if changed {
		g.observe()
	}
}
