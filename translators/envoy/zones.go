package envoy

import (
	"bytes"
	"slices"
	"strings"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	"google.golang.org/protobuf/proto"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/build"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/wire"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// The zone hints of an endpoint are in its metadata, under these names. They are not its locality, because Envoy reconnects to an
// endpoint whose locality changes.
const hintNamespace, hintKey = "chancery.hints", "zones"

// These keys of a node's metadata locate a proxy. With a zone in its locality, Envoy would keep statistics for each pair of zones
// in every cluster.
const zoneKey, nodeNameKey = "zone", "node_name"

// zoneHint returns the metadata of an endpoint, or nil if it has no hints.
func zoneHint(e *ir.Endpoint) *corev3.Metadata {
	if e.ForZones == "" {
		return nil
	}
	return build.RouteMetadata(hintNamespace, map[string]string{hintKey: e.ForZones})
}

// PreferZone returns an endpoint set for a proxy in the zone: the endpoints that the hints give to the zone have priority 0, and
// the others priority 1. It returns the set itself if the zone has no endpoints.
func PreferZone(set *ir.Resource, zone string) *ir.Resource {
	var m endpointv3.ClusterLoadAssignment
	if !bytes.Contains(set.Value, []byte(hintNamespace)) || proto.Unmarshal(set.Value, &m) != nil {
		return set
	}
	var preferred, others []*endpointv3.LocalityLbEndpoints
	for _, group := range m.Endpoints {
		near := &endpointv3.LocalityLbEndpoints{Locality: group.Locality}
		far := &endpointv3.LocalityLbEndpoints{Locality: group.Locality, Priority: 1}
		for _, e := range group.LbEndpoints {
			hints := e.GetMetadata().GetFilterMetadata()[hintNamespace].GetFields()[hintKey].GetStringValue()
			if slices.Contains(strings.Split(hints, ","), zone) {
				near.LbEndpoints = append(near.LbEndpoints, e)
			} else {
				far.LbEndpoints = append(far.LbEndpoints, e)
			}
		}
		if len(near.LbEndpoints) > 0 {
			preferred = append(preferred, near)
		}
		if len(far.LbEndpoints) > 0 {
			others = append(others, far)
		}
	}
	if len(preferred) == 0 {
		return set
	}
	m.Endpoints = slices.Concat(preferred, others)
	return wire.WithMessage(set, &m)
}

// setLocation records a proxy's zone or, without one, the name of its Kubernetes node.
func setLocation(n *corev3.Node, o BootstrapOptions) {
	switch {
	case o.Zone != "":
		n.Metadata = build.StringStruct(map[string]string{zoneKey: o.Zone})
	case o.NodeName != "":
		n.Metadata = build.StringStruct(map[string]string{nodeNameKey: o.NodeName})
	}
}

// Location returns the zone and the Kubernetes node that a proxy states. Either may be empty. An Envoy with a bootstrap of its own
// can state the zone with --service-zone.
func Location(n *corev3.Node) (zone, nodeName string) {
	fields := n.GetMetadata().GetFields()
	return or(fields[zoneKey].GetStringValue(), n.GetLocality().GetZone()), fields[nodeNameKey].GetStringValue()
}
