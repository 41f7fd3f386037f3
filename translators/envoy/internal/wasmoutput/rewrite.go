// Package wasmoutput parses and checks the Envoy resources that Wasm modules write, and closes their rejected parts.
package wasmoutput

import (
	"encoding/json/jsontext"
	"fmt"
	"slices"
	"strings"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/checks"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/guards"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/wire"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// Rewritable has a constructor for each resource type that extensions may rewrite. It excludes secrets.
var Rewritable = map[string]func() checks.Validated{
	ir.TypeCluster:     func() checks.Validated { return &clusterv3.Cluster{} },
	ir.TypeRouteConfig: func() checks.Validated { return &routev3.RouteConfiguration{} },
	ir.TypeListener:    func() checks.Validated { return &listenerv3.Listener{} },
	ir.TypeEndpoint:    func() checks.Validated { return &endpointv3.ClusterLoadAssignment{} },
}

// Text returns a resource as deterministic, compact protobuf JSON. It returns an error for a type that extensions cannot rewrite.
// It leaves out the content of slots.
func Text(r *ir.Resource) ([]byte, error) {
	empty := Rewritable[r.Type]
	if empty == nil {
		return nil, fmt.Errorf("resources of type %s are not shown", r.Type)
	}
	m := empty()
	if err := proto.Unmarshal(guards.WithoutTableSlots(r).Value, m); err != nil {
		return nil, err
	}
	text, err := protojson.Marshal(m)
	if err != nil {
		return nil, err
	}
	// protojson's white space differs between builds on purpose. Its names are unique, so they need no check.
	return jsontext.AppendFormat(nil, text, jsontext.AllowDuplicateNames(true))
}

// Parse builds a resource from protobuf JSON, and takes its name from the message. It returns an error for unknown fields. If the
// message, or one that is packed in it, fails a check that needs no other resource, it returns that violation instead of a resource.
// The slots of the result are closed.
func Parse(url string, text []byte, origins []ir.Origin) (*ir.Resource, *checks.Error, error) {
	empty := Rewritable[url]
	if empty == nil {
		return nil, nil, fmt.Errorf("resources of type %s cannot be written", url)
	}
	m := empty()
	if err := unmarshal(text, m); err != nil {
		return nil, nil, err
	}
	var f checks.Errors
	f.CheckMessage(m)
	value := f.Marshal("", m)
	if len(f) > 0 {
		slices.SortStableFunc(f, func(a, b checks.Error) int { return strings.Compare(a.Path, b.Path) }) // fields are visited in random order
		return nil, &f[0], nil
	}
	r := &ir.Resource{Type: url, Version: wire.Version(wire.Hash(value)), Value: value, Origins: origins}
	switch m := m.(type) {
	case *clusterv3.Cluster:
		r.Name = m.Name
		if m.GetType() == clusterv3.Cluster_EDS {
			r.EndpointSet = m.GetEdsClusterConfig().GetServiceName()
			if r.EndpointSet == "" {
				r.EndpointSet = m.Name
			}
		}
	case *routev3.RouteConfiguration:
		r.Name = m.Name
	case *listenerv3.Listener:
		r.Name = m.Name
	case *endpointv3.ClusterLoadAssignment:
		r.Name = m.ClusterName
	}
	return guards.WithClosedTableSlots(r), nil, nil
}

// Pieces splits a resource into units that Envoy can validate separately. It returns nil if the resource cannot be decoded.
func Pieces(r *ir.Resource) []*ir.Unit {
	unit := func(kind ir.UnitKind, name string, m proto.Message, frame []byte) *ir.Unit {
		var f checks.Errors
		value := f.Marshal("", m)
		framed := uint64(0)
		if frame != nil {
			framed = wire.Hash(frame)
		}
		return &ir.Unit{Kind: kind, Name: name, Value: value, Frame: frame, Origins: r.Origins, ID: wire.UnitID(kind, wire.Hash(value), framed)}
	}
	var out []*ir.Unit
	switch r.Type {
	case ir.TypeCluster:
		return []*ir.Unit{{Kind: ir.UnitCluster, Name: r.Name, Value: r.Value, Origins: r.Origins, ID: wire.UnitID(ir.UnitCluster, wire.Hash(r.Value), 0)}}
	case ir.TypeEndpoint:
		return []*ir.Unit{{Kind: ir.UnitEndpoints, Name: r.Name, Value: r.Value, Origins: r.Origins, ID: wire.UnitID(ir.UnitEndpoints, wire.Hash(r.Value), 0)}}
	case ir.TypeRouteConfig:
		m := &routev3.RouteConfiguration{}
		if proto.Unmarshal(r.Value, m) != nil {
			return nil
		}
		hosts := m.VirtualHosts
		m.VirtualHosts, m.ValidateClusters = nil, nil // the validator does not have the clusters
		m.Name = ""
		if proto.Size(m) > 0 {
			out = append(out, unit(ir.UnitRouteConfig, r.Name, m, nil))
		}
		for _, v := range hosts {
			routes := v.Routes
			v.Routes = nil
			host := unit(ir.UnitHost, v.Name, v, []byte(r.Name))
			out = append(out, host)
			for _, route := range routes {
				out = append(out, unit(ir.UnitRoute, route.Name, route, nil))
			}
		}
	case ir.TypeListener:
		m := &listenerv3.Listener{}
		if proto.Unmarshal(r.Value, m) != nil {
			return nil
		}
		chains := m.FilterChains
		m.FilterChains = nil
		head := unit(ir.UnitListener, r.Name, m, nil)
		// A QUIC listener is invalid with the validator's placeholder chain, so it is validated only with its own chains.
		isQUIC := m.GetUdpListenerConfig().GetQuicOptions() != nil
		if !isQUIC || len(chains) == 0 {
			out = append(out, head)
		}
		for _, c := range chains {
			out = append(out, unit(ir.UnitChain, c.Name, c, head.Value))
		}
	}
	return out
}
