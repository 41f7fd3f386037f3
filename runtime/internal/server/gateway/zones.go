package gateway

import (
	"cmp"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/envoy"
	"github.com/chancery-gateway/chancery/xds"
)

// newServer returns the xDS server, with zone routing if that is enabled.
func (g *Gateway) newServer(o xds.Options) *xds.Server {
	if g.settings.ZoneRouting {
		o.PreferZone, o.Location = envoy.PreferZone, envoy.Location
	}
	return xds.New(o)
}

// followNodeZones lets the xDS server find the zones of proxies in a new snapshot.
func (g *Gateway) followNodeZones(s *snapshot.Snapshot) {
	if g.settings.ZoneRouting {
		g.server.SetNodeZones(func(nodeName string) string { return zoneOfNode(s, g.settings.Namespace, nodeName) })
	}
}

// zoneOfNode returns the zone that an EndpointSlice has for an endpoint on the node, or "". A tenant can write any zone into a slice,
// so the slices of Chancery's namespace take precedence. Its Service has an endpoint for each proxy.
func zoneOfNode(s *snapshot.Snapshot, ownNamespace, nodeName string) (zone string) {
	for o := range s.List(snapshot.KindEndpointSlice) {
		slice, ok := o.Spec.(*snapshot.EndpointSlice)
		isOwn := o.Namespace == ownNamespace
		isNeeded := isOwn || zone == ""
		if !ok || !isNeeded {
			continue
		}
		for i := range slice.Endpoints {
			e := &slice.Endpoints[i]
			if e.NodeName != nodeName || e.Zone == "" {
				continue
			}
			if isOwn {
				return e.Zone
			}
			zone = cmp.Or(zone, e.Zone)
		}
	}
	return zone
}
