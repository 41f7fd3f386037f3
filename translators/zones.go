package translators

import (
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/ir/sessions"
)

// With zone routing, endpoint sets carry the zone hints of their EndpointSlices. The sets are the same for all proxies, and the xDS
// server turns the hints into priorities for each; see envoy.PreferZone.

// zoneEjectionPercent is the default of MaxEjectionPercent. Envoy's default of 10 ejects one pod of a small Service, and the zone's
// other failing pods would keep its traffic.
const zoneEjectionPercent = 50

// withoutPartialHints removes the hints unless every endpoint has some, as kube-proxy does. It changes the slice in place.
func withoutPartialHints(endpoints []ir.Endpoint) []ir.Endpoint {
	if slices.ContainsFunc(endpoints, func(e ir.Endpoint) bool { return e.ForZones == "" }) {
		for i := range endpoints {
			endpoints[i].ForZones = ""
		}
	}
	return endpoints
}

// zoneCopies maps clusters and endpoint requests to their copies in the last compile, so that unchanged ones keep their pointers.
type zoneCopies struct {
	clusters map[*ir.Cluster]*ir.Cluster
	requests map[*ir.EndpointRequest]*ir.EndpointRequest
}

// adapt returns the program and its sorted endpoint requests for zone routing.
func (z *zoneCopies) adapt(p *ir.Program, requests []*ir.EndpointRequest) (*ir.Program, []*ir.EndpointRequest) {
	last := *z
	z.clusters, z.requests = map[*ir.Cluster]*ir.Cluster{}, map[*ir.EndpointRequest]*ir.EndpointRequest{}
	hashedSets := map[string]bool{}
	out := *p
	out.Clusters = ir.Replace(p.Clusters, func(c *ir.Cluster) *ir.Cluster {
		if hashesEndpoints(c) {
			hashedSets[c.EndpointSet] = true
		} else if !hasDefaultEjection(c) {
			return c
		}
		z.clusters[c] = last.clusters[c]
		if z.clusters[c] == nil {
			z.clusters[c] = clusterForZones(c)
		}
		return z.clusters[c]
	})
	if len(hashedSets) == 0 {
		return &out, requests
	}
	all := slices.Clone(requests)
	for _, r := range requests {
		if !hashedSets[r.Name] {
			continue
		}
		copied := last.requests[r]
		if copied == nil {
			copied = new(*r)
			copied.Name, copied.AllZones = r.Name+sessions.AllZonesSuffix, true
		}
		z.requests[r], all = copied, append(all, copied)
	}
	slices.SortFunc(all, func(a, b *ir.EndpointRequest) int { return strings.Compare(a.Name, b.Name) })
	return &out, all
}

// hashesEndpoints reports whether the cluster must ignore zones, so that a key reaches the same endpoint through every proxy.
func hashesEndpoints(c *ir.Cluster) bool {
	usesHash := c.LoadBalancer == "ring_hash" || c.LoadBalancer == "maglev"
	return usesHash && c.Discovery == ir.DiscoveryEDS && c.Service != ""
}

func hasDefaultEjection(c *ir.Cluster) bool {
	return c.OutlierDetection != nil && c.OutlierDetection.MaxEjectionPercent == 0
}

func clusterForZones(c *ir.Cluster) *ir.Cluster {
	out := *c
	if hashesEndpoints(c) {
		out.EndpointSet += sessions.AllZonesSuffix
	}
	if hasDefaultEjection(c) {
		out.OutlierDetection = new(*c.OutlierDetection)
		out.OutlierDetection.MaxEjectionPercent = zoneEjectionPercent
	}
	return &out
}
