package validator

import (
	"maps"
	"slices"
	"strconv"
	"time"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	discovery "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/ir/protofield"
)

// batchSize is the maximum number of units in one response. The members of a rejected batch are sent again individually.
const batchSize = 32

// Field numbers for editing encoded messages. Appending to a protobuf encoding merges fields, and the last value of a scalar
// wins.
const (
	fieldName         protowire.Number = 1  // of every named resource
	fieldVirtualHosts protowire.Number = 2  // RouteConfiguration.virtual_hosts
	fieldRoutes       protowire.Number = 3  // VirtualHost.routes
	fieldChains       protowire.Number = 3  // Listener.filter_chains
	fieldMatch        protowire.Number = 1  // FilterChain.filter_chain_match
	fieldServerNames  protowire.Number = 11 // FilterChainMatch.server_names
	fieldBindToPort   protowire.Number = 26 // Listener.bind_to_port
)

// candidate is a value to validate, with all units that are equal to it after normalization.
type candidate struct {
	unit *ir.Unit // the first of the units
	// duplicates are the other units. unitKeys are the cache keys of the units, and key is that of the normalized value.
	duplicates []*ir.Unit
	unitKeys   []key
	key        key
	// done is set once the result is recorded.
	done bool
	inspection
}

// value returns the bytes that are sent to Envoy.
func (c *candidate) value() []byte {
	if c.normalized != nil {
		return c.normalized
	}
	return c.unit.Value
}

// probe is one response that carries candidates, and Envoy's answer to it.
type probe struct {
	candidates []*candidate
	nonce      string
	// answered is closed when Envoy has answered. errorText is then the message of the NACK, or empty for an ACK.
	answered  chan struct{}
	errorText string
	timeout   time.Duration
}

// timeout returns the time that Envoy has to answer a response with that many units.
func (o *Options) timeout(units int) time.Duration {
	return o.Deadline + time.Duration(units)*o.DeadlinePerUnit
}

// splitBatches splits candidates of one kind into batches for one response each. The members of a batch have the same Frame.
func splitBatches(cs []*candidate) [][]*candidate {
	size := batchSize
	switch cs[0].unit.Kind {
	case ir.UnitSecret, ir.UnitListener, ir.UnitExtension, ir.UnitRouteConfig, ir.UnitEndpoints:
		size = 1 // only one at a time can have the probe name
	}
	var out [][]*candidate
	for begin := 0; begin < len(cs); {
		end := begin + 1
		for end < len(cs) && end-begin < size && string(cs[end].unit.Frame) == string(cs[begin].unit.Frame) {
			end++
		}
		out = append(out, cs[begin:end])
		begin = end
	}
	return out
}

func withName(value []byte, name string) []byte {
	b := append(make([]byte, 0, len(value)+len(name)+4), value...)
	return protowire.AppendString(protowire.AppendTag(b, fieldName, protowire.BytesType), name)
}

func appendField(b []byte, number protowire.Number, value []byte) []byte {
	return protowire.AppendBytes(protowire.AppendTag(b, number, protowire.BytesType), value)
}

func resource(url, name string, value []byte) *discovery.Resource {
	return &discovery.Resource{Name: name, Version: "1", Resource: &anypb.Any{TypeUrl: url, Value: value}}
}

// buildResponses returns the response that carries the candidates, and an optional one that restores the placeholder
// afterwards. serial makes the content unique, because Envoy skips a resource that it already has. The clusters and the
// listener are recorded in c for later removal.
func (c *child) buildResponses(cs []*candidate, serial uint64) (response, reset *discovery.DeltaDiscoveryResponse) {
	unit := cs[0].unit
	one := func(url, name string, value []byte) *discovery.DeltaDiscoveryResponse {
		return &discovery.DeltaDiscoveryResponse{TypeUrl: url, Resources: []*discovery.Resource{resource(url, name, value)}}
	}
	switch unit.Kind {
	case ir.UnitRoute, ir.UnitHost, ir.UnitRouteConfig:
		return one(ir.TypeRouteConfig, probeRoutes, routeConfig(cs, serial)), nil
	case ir.UnitExtension:
		return one(ir.TypeExtension, probeExtension, withName(cs[0].value(), probeExtension)),
			one(ir.TypeExtension, probeExtension, withName(c.placeholders.extension, probeExtension))
	case ir.UnitEndpoints:
		return one(ir.TypeEndpoint, probeEndpoints, withName(cs[0].value(), probeEndpoints)),
			&discovery.DeltaDiscoveryResponse{TypeUrl: ir.TypeEndpoint, Resources: []*discovery.Resource{emptyEndpoints(probeEndpoints)}}
	case ir.UnitSecret:
		// Envoy keeps a secret even if it rejects it, so a valid one follows at once.
		name, placeholder := probeCertificate, c.placeholders.certificate
		if isValidationContext(unit) {
			name, placeholder = probeTrustedCA, c.placeholders.trustedCA
		}
		return one(ir.TypeSecret, name, withName(cs[0].value(), name)), one(ir.TypeSecret, name, withName(placeholder, name))
	case ir.UnitCluster:
		r := &discovery.DeltaDiscoveryResponse{TypeUrl: ir.TypeCluster, RemovedResources: c.clusters}
		c.clusters = make([]string, len(cs))
		for i, x := range cs {
			// Use a new name each time, because Envoy delays its ACK for a cluster that changes.
			c.clusters[i] = probeCluster + strconv.FormatUint(serial, 10) + "-" + strconv.Itoa(i)
			r.Resources = append(r.Resources, resource(ir.TypeCluster, c.clusters[i], withName(c.cluster(x.value()), c.clusters[i])))
		}
		return r, nil
	default: // listeners and chains
		name := probeListener + strconv.FormatUint(serial, 10)
		r := one(ir.TypeListener, name, withName(c.listener(cs), name))
		if c.listenerName != "" {
			r.RemovedResources = []string{c.listenerName} // it may have the same address
		}
		c.listenerName = name
		return r, nil
	}
}

// stubClustersFor returns a response with an empty cluster for each one that the candidates refer to and that is not loaded
// yet. It returns nil if there are none.
func (c *child) stubClustersFor(cs []*candidate) *discovery.DeltaDiscoveryResponse {
	var r *discovery.DeltaDiscoveryResponse
	for _, x := range cs {
		if !needsClusters(x.unit.Kind) {
			return nil
		}
		for _, name := range x.clusters {
			if name == "" || name == adsCluster || name == probeEndpoints || c.stubClusters[name] {
				continue
			}
			if r == nil {
				r = &discovery.DeltaDiscoveryResponse{TypeUrl: ir.TypeCluster}
			}
			if c.stubClusters == nil {
				c.stubClusters = map[string]bool{}
			}
			c.stubClusters[name] = true
			m := &clusterv3.Cluster{Name: name, ClusterDiscoveryType: &clusterv3.Cluster_Type{Type: clusterv3.Cluster_STATIC}}
			r.Resources = append(r.Resources, resource(ir.TypeCluster, name, mustMarshal(m)))
		}
	}
	return r
}

// cleanupResponses returns the responses that remove the resources of earlier probes, so that results are independent.
func (c *child) cleanupResponses() []*discovery.DeltaDiscoveryResponse {
	var out []*discovery.DeltaDiscoveryResponse
	if c.listenerName != "" {
		out = append(out, &discovery.DeltaDiscoveryResponse{TypeUrl: ir.TypeListener, RemovedResources: []string{c.listenerName}})
	}
	if gone := slices.AppendSeq(c.clusters, maps.Keys(c.stubClusters)); len(gone) > 0 { // after the listener that refers to them
		out = append(out, &discovery.DeltaDiscoveryResponse{TypeUrl: ir.TypeCluster, RemovedResources: gone})
	}
	c.clusters, c.stubClusters, c.listenerName = nil, nil, ""
	return out
}

// routeConfig wraps routes or virtual hosts in a route configuration. validate_clusters is off, because it would require
// every cluster to stay loaded. The compiler checks those references.
func routeConfig(cs []*candidate, serial uint64) []byte {
	b := mustMarshal(&routev3.RouteConfiguration{Name: probeRoutes, ValidateClusters: wrapperspb.Bool(false)})
	unique := "probe " + strconv.FormatUint(serial, 10)
	if kind := cs[0].unit.Kind; kind != ir.UnitRoute {
		for _, x := range cs {
			if kind == ir.UnitHost {
				b = appendField(b, fieldVirtualHosts, x.value())
			} else {
				b = append(b, x.value()...) // a route configuration is never batched
			}
		}
		return appendField(b, fieldVirtualHosts, mustMarshal(&routev3.VirtualHost{Name: unique, Domains: []string{"probe.invalid." + strconv.FormatUint(serial, 10)}}))
	}
	host := mustMarshal(&routev3.VirtualHost{Name: unique, Domains: []string{"*"}})
	for _, x := range cs {
		host = appendField(host, fieldRoutes, x.value())
	}
	return appendField(b, fieldVirtualHosts, host)
}

// isValidationContext reports whether a secret holds trusted CAs rather than a certificate and key.
func isValidationContext(u *ir.Unit) bool {
	const fieldValidationContext = 4 // Secret.validation_context
	return protofield.First(u.Value, fieldValidationContext) != nil
}

// listener returns the listener to send: either a listener unit with a placeholder filter chain, or filter chain units in
// their own listener.
func (c *child) listener(cs []*candidate) []byte {
	var b []byte
	if u := cs[0].unit; u.Kind == ir.UnitListener {
		if probe := c.datagramListener(cs[0].value()); probe != nil {
			return probe
		}
		b = appendField(append(b, cs[0].value()...), fieldChains, c.placeholders.chain)
	} else {
		b = append(b, u.Frame...)
		for i, x := range cs {
			value := x.value()
			if x.serverNamesRemoved {
				match := protowire.AppendString(protowire.AppendTag(nil, fieldServerNames, protowire.BytesType), "chain-"+strconv.Itoa(i)+".probe.invalid")
				value = appendField(append(make([]byte, 0, len(value)+len(match)+4), value...), fieldMatch, match)
			}
			b = appendField(b, fieldChains, value)
		}
	}
	if !c.confined {
		b = appendField(b, fieldBindToPort, nil) // BoolValue false
	}
	return b
}

// cluster returns the cluster to send. Without a network namespace it removes the health checks, which would reach real
// backends.
func (c *child) cluster(value []byte) []byte {
	if c.confined {
		return value
	}
	var m clusterv3.Cluster
	if proto.Unmarshal(value, &m) != nil || len(m.HealthChecks) == 0 {
		return value
	}
	m.HealthChecks = nil
	return mustMarshal(&m)
}

func emptyEndpoints(name string) *discovery.Resource {
	return resource(ir.TypeEndpoint, name, mustMarshal(&endpointv3.ClusterLoadAssignment{ClusterName: name}))
}
