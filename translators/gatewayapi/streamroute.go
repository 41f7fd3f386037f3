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
func (l *translation) streamRoute(parents *gw.CommonRouteSpec, hostnames []gw.Hostname, rules [][]gw.BackendRef) bool {
	at, owned := l.parents(parents, hostnames)
	if !owned {
		return false
	}
	for i := 1; i < len(rules); i++ {
		l.warn(codeUnsupported, fmt.Sprintf("spec.rules[%d]", i), "has no effect: the first rule receives every connection", "keep one rule")
	}
	for _, a := range at {
		proto := protocolTCP
		if a.spec.Protocol == gw.TLSProtocolType && a.spec.TLS != nil && value(a.spec.TLS.Mode, gw.TLSModeTerminate) == gw.TLSModePassthrough {
			proto = protocolTLS
		} else if a.spec.Protocol == gw.UDPProtocolType {
			proto = protocolUDP
		}
		clusters := l.streamClusters(a.gateway, rules, proto)
		for _, name := range a.names {
			f := &ir.TCPRouteFragment{Origin: l.o, Section: a.section(), Order: orderKey(name, &rank{}, l.o), Clusters: clusters}
			if a.spec.Protocol == gw.TLSProtocolType {
				f.SNI = name
			}
			l.out.TCPRoutes = append(l.out.TCPRoutes, f)
		}
	}
	l.setRouteConditions(at, true)
	return true
}

// streamClusters returns the weighted clusters of the first rule. Unusable backends keep their share of the connections, which
// Envoy closes.
func (l *translation) streamClusters(g *snapshot.Object, rules [][]gw.BackendRef, proto protocol) []ir.WeightedCluster {
	var out []ir.WeightedCluster
	unusableWeight := uint64(0)
	if len(rules) > 0 {
		for i := range rules[0] {
			at := fmt.Sprintf("spec.rules[0].backendRefs[%d]", i)
			b := &rules[0][i]
			weight := value(b.Weight, 1)
			cluster := l.backend(g, at, &b.BackendObjectReference, proto)
			if weight < 0 || weight > 1_000_000 {
				l.fail(codeValue, at+".weight", fmt.Sprintf("%d is not a valid weight; the backend gets no connections", weight), "0 to 1000000")
				continue
			}
			if cluster == "" {
				unusableWeight += uint64(weight)
			} else if weight > 0 {
				out = append(out, ir.WeightedCluster{Cluster: cluster, Weight: uint32(weight)})
			}
		}
	}
	if unusableWeight > 0 || len(out) == 0 {
		out = append(out, ir.WeightedCluster{Cluster: l.closedCluster(), Weight: uint32(min(max(unusableWeight, 1), math.MaxUint32))})
	}
	return out
}
