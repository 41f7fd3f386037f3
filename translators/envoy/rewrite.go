package envoy

import (
	"fmt"
	"slices"
	"strings"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/envoy/wirejson"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// rewritable has a constructor for each resource type that extensions may rewrite. It excludes secrets.
var rewritable = map[string]func() validated{
	ir.TypeCluster:     func() validated { return &clusterv3.Cluster{} },
	ir.TypeRouteConfig: func() validated { return &routev3.RouteConfiguration{} },
	ir.TypeListener:    func() validated { return &listenerv3.Listener{} },
	ir.TypeEndpoint:    func() validated { return &endpointv3.ClusterLoadAssignment{} },
}

// Text returns a resource as deterministic, compact protobuf JSON. It returns an error for a type that extensions cannot rewrite.
// It leaves out the content of slots.
func Text(r *ir.Resource) ([]byte, error) {
	empty := rewritable[r.Type]
	if empty == nil {
		return nil, fmt.Errorf("resources of type %s are not shown", r.Type)
	}
	var e wirejson.Encoder
	return e.AppendMessage(make([]byte, 0, 4*len(r.Value)), empty().ProtoReflect().Descriptor(), withoutTableSlots(r).Value)
}

// Parse builds a resource from protobuf JSON, and takes its name from the message. It returns an error for unknown fields, and a
// *Violation if the message, or one that is packed in it, fails a check that needs no other resource. Guards in slots fail closed
// until Emitter.MergeChains restores them.
func Parse(url string, text []byte, origins []ir.Origin) (*ir.Resource, error) {
	empty := rewritable[url]
	if empty == nil {
		return nil, fmt.Errorf("resources of type %s cannot be written", url)
	}
	m := empty()
	if err := protojson.Unmarshal(text, m); err != nil {
		return nil, fmt.Errorf("%s", strings.TrimPrefix(strings.ReplaceAll(err.Error(), "\u00a0", " "), "proto: "))
	}
	var f fieldErrors
	f.checkMessage(m)
	value := f.marshal("", m)
	if len(f) > 0 {
		slices.SortStableFunc(f, func(a, b fieldError) int { return strings.Compare(a.path, b.path) }) // fields are visited in random order
		return nil, &Violation{Code: f[0].code, Path: f[0].path, Message: f[0].message}
	}
	r := &ir.Resource{Type: url, Version: version(contentHash(value)), Value: value, Origins: origins}
	switch m := m.(type) {
	case *clusterv3.Cluster:
		r.Name = m.Name
		if m.GetType() == clusterv3.Cluster_EDS {
			if r.EndpointSet = m.GetEdsClusterConfig().GetServiceName(); r.EndpointSet == "" {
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
	return withClosedTableSlots(r), nil
}

// Pieces splits a resource into units that Envoy can validate separately. It returns nil if the resource cannot be decoded.
func Pieces(r *ir.Resource) []*ir.Unit {
	unit := func(kind ir.UnitKind, name string, m proto.Message, frame []byte) *ir.Unit {
		var f fieldErrors
		value := f.marshal("", m)
		framed := uint64(0)
		if frame != nil {
			framed = contentHash(frame)
		}
		return &ir.Unit{Kind: kind, Name: name, Value: value, Frame: frame, Origins: r.Origins, ID: unitID(kind, contentHash(value), framed)}
	}
	var out []*ir.Unit
	switch r.Type {
	case ir.TypeCluster:
		return []*ir.Unit{{Kind: ir.UnitCluster, Name: r.Name, Value: r.Value, Origins: r.Origins, ID: unitID(ir.UnitCluster, contentHash(r.Value), 0)}}
	case ir.TypeEndpoint:
		return []*ir.Unit{{Kind: ir.UnitEndpoints, Name: r.Name, Value: r.Value, Origins: r.Origins, ID: unitID(ir.UnitEndpoints, contentHash(r.Value), 0)}}
	case ir.TypeRouteConfig:
		m := &routev3.RouteConfiguration{}
		if proto.Unmarshal(r.Value, m) != nil {
			return nil
		}
		hosts := m.VirtualHosts
		m.VirtualHosts, m.ValidateClusters = nil, nil // the validator does not have the clusters
		if m.Name = ""; proto.Size(m) > 0 {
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
		out = append(out, head)
		for _, c := range chains {
			out = append(out, unit(ir.UnitChain, c.Name, c, head.Value))
		}
	}
	return out
}

// Verdict returns Envoy's error message for the first rejected unit, or "" if none was rejected.
func (e *Emitter) Verdict(units []*ir.Unit) string {
	for _, u := range units {
		if text, rejected := e.validation.rejections[u.ID]; rejected {
			return text
		}
	}
	return ""
}

// Faults emits the program with a new Emitter and returns its errors, except for references to resources outside the program.
func Faults(p *ir.Program) []snapshot.Diagnostic {
	var out []snapshot.Diagnostic
	for _, d := range NewEmitter(Options{}).Emit(p).Diagnostics {
		if d.Severity == snapshot.Error && d.Code != codeMissing {
			out = append(out, d)
		}
	}
	return out
}
