package gatewayapi

import (
	"fmt"
	"math"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// streamRules returns the backends of each rule of a TLSRoute, TCPRoute or UDPRoute.
func streamRules(route any) (rules [][]gw.BackendRef) {
	switch spec := route.(type) {
	case *gw.TLSRouteSpec:
		for _, r := range spec.Rules {
			rules = append(rules, r.BackendRefs)
		}
	case *gw.TCPRouteSpec:
		for _, r := range spec.Rules {
			rules = append(rules, r.BackendRefs)
		}
	case *gw.UDPRouteSpec:
		for _, r := range spec.Rules {
			rules = append(rules, r.BackendRefs)
		}
	}
	return rules
}

// streamRoute translates a TLSRoute, TCPRoute or UDPRoute. Its rules have no matches, so the first rule receives every
// connection.
func (t *translation) streamRoute(parents *gw.CommonRouteSpec, hostnames []gw.Hostname, rules [][]gw.BackendRef) bool {
	attachments, owned := t.parents(parents, hostnames)
	if !owned {
		return false
	}
	for i := 1; i < len(rules); i++ {
		t.warn(codeUnsupported, fmt.Sprintf("spec.rules[%d]", i), "has no effect: the first rule receives every connection", "keep one rule")
	}
	for _, a := range attachments {
		proto := protocolTCP
		if isTLSWithMode(a.spec, gw.TLSModePassthrough) {
			proto = protocolTLS
		} else if a.spec.Protocol == gw.UDPProtocolType {
			proto = protocolUDP
		}
		clusters := t.streamClusters(a.gateway, rules, proto)
		for _, name := range a.names {
			f := &ir.TCPRouteFragment{Origin: t.object, Section: a.section(), Order: orderKey(name, &rank{}, t.object), Clusters: clusters}
			if a.spec.Protocol == gw.TLSProtocolType {
				f.SNI = name
			}
			t.out.TCPRoutes = append(t.out.TCPRoutes, f)
		}
	}
	t.setRouteConditions(attachments, true)
	return true
}

// streamClusters returns the weighted clusters of the first rule. Unusable backends keep their share of the connections, which
// Envoy closes.
func (t *translation) streamClusters(gateway *snapshot.Object, rules [][]gw.BackendRef, proto protocol) []ir.WeightedCluster {
	var refs []gw.BackendRef
	if len(rules) > 0 {
		refs = rules[0]
	}
	var out []ir.WeightedCluster
	unusableWeight := uint64(0)
	for i := range refs {
		at := fmt.Sprintf("spec.rules[0].backendRefs[%d]", i)
		weight := value(refs[i].Weight, 1)
		cluster := t.backend(gateway, at, &refs[i].BackendObjectReference, proto)
		switch {
		case !isValidWeight(weight):
			t.fail(codeValue, at+".weight", fmt.Sprintf("%d is not a valid weight; the backend gets no connections", weight), "0 to 1000000")
		case cluster == "":
			unusableWeight += uint64(weight)
		case weight > 0:
			out = append(out, ir.WeightedCluster{Cluster: cluster, Weight: uint32(weight)})
		}
	}
	if unusableWeight > 0 || len(out) == 0 {
		weight := min(max(unusableWeight, 1), math.MaxUint32)
		out = append(out, ir.WeightedCluster{Cluster: t.closedCluster(), Weight: uint32(weight)})
	}
	return out
}
