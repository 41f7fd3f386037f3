package envoy

import (
	"maps"
	"net/netip"
	"slices"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/checks"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/clusters"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/wire"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// endpointMessage builds one EDS resource with a locality for each zone, sorted by zone.
func endpointMessage(s *ir.EndpointSet, f *checks.Errors) *endpointv3.ClusterLoadAssignment {
	byZone := map[string]*endpointv3.LocalityLbEndpoints{}
	all := append(slices.Clip(s.Endpoints), s.Draining...)
	for i := range all {
		e := &all[i]
		if _, err := netip.ParseAddr(e.Address); err != nil {
			f.Add(checks.CodeValue, "endpoints", "%q is not a valid IP address", e.Address)
		}
		group := byZone[e.Zone]
		if group == nil {
			group = &endpointv3.LocalityLbEndpoints{}
			if e.Zone != "" {
				group.Locality = &corev3.Locality{Zone: e.Zone}
			}
			byZone[e.Zone] = group
		}
		endpoint := clusters.Endpoint(e.Address, e.Port)
		endpoint.GetEndpoint().Hostname = s.Hostname
		endpoint.Metadata = zoneHint(e)
		if i >= len(s.Endpoints) {
			endpoint.HealthStatus = corev3.HealthStatus_DRAINING
		}
		group.LbEndpoints = append(group.LbEndpoints, endpoint)
	}
	out := &endpointv3.ClusterLoadAssignment{ClusterName: s.Name}
	for _, z := range slices.Sorted(maps.Keys(byZone)) {
		out.Endpoints = append(out.Endpoints, byZone[z])
	}
	return out
}

// EndpointResource marshals one endpoint set, for endpoint updates that bypass the compiler. If the set is invalid, it returns nil and
// diagnostics.
func EndpointResource(s *ir.EndpointSet) (*ir.Resource, []snapshot.Diagnostic) {
	var f checks.Errors
	m := endpointMessage(s, &f)
	f.Check("", m)
	value := f.Marshal("", m)
	if len(f) > 0 {
		return nil, f.Diagnostics(checks.UnitName("endpoint set", s.Name), checks.EffectOmitted, s.Origins)
	}
	return &ir.Resource{Type: ir.TypeEndpoint, Name: s.Name, Version: wire.Version(wire.Hash(value)), Value: value, Origins: s.Origins}, nil
}
