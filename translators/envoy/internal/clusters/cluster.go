// Package clusters translates IR clusters to Envoy clusters.
package clusters

import (
	"cmp"
	"strconv"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	dnscommonv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/clusters/common/dns/v3"
	dnsv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/clusters/dns/v3"
	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/build"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/checks"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/ir/sessions"
)

var lbPolicies = map[string]clusterv3.Cluster_LbPolicy{
	"":              clusterv3.Cluster_ROUND_ROBIN,
	"round_robin":   clusterv3.Cluster_ROUND_ROBIN,
	"least_request": clusterv3.Cluster_LEAST_REQUEST,
	"ring_hash":     clusterv3.Cluster_RING_HASH,
	"maglev":        clusterv3.Cluster_MAGLEV,
}

// Message builds and validates one cluster.
func Message(c *ir.Cluster, f *checks.Errors) *clusterv3.Cluster {
	policy, known := lbPolicies[c.LoadBalancer]
	if !known {
		f.Add(checks.CodeValue, "lb_policy", "%q must be one of round_robin, least_request, ring_hash, maglev", c.LoadBalancer)
	}
	out := &clusterv3.Cluster{Name: c.Name, AltStatName: c.StatName, LbPolicy: policy, CommonLbConfig: panicThreshold(c)}
	if c.Discovery == ir.DiscoveryEDS {
		out.EdsClusterConfig = &clusterv3.Cluster_EdsClusterConfig{EdsConfig: build.ADS, ServiceName: c.EndpointSet}
		// By default, Envoy keeps a removed endpoint for as long as it passes its health checks.
		out.IgnoreHealthOnHostRemoval = len(c.HealthChecks) > 0
	} else {
		out.LoadAssignment = loadAssignment(c)
	}
	if sessions.IsDrainingSet(c.EndpointSet) {
		out.CommonLbConfig = cmp.Or(out.CommonLbConfig, &clusterv3.Cluster_CommonLbConfig{})
		// A session can select an endpoint in these states. All but the last are Envoy's default.
		out.CommonLbConfig.OverrideHostStatus = &corev3.HealthStatusSet{Statuses: []corev3.HealthStatus{
			corev3.HealthStatus_UNKNOWN, corev3.HealthStatus_HEALTHY, corev3.HealthStatus_DEGRADED, corev3.HealthStatus_DRAINING,
		}}
	}
	if c.ConnectTimeoutMillis != 0 {
		out.ConnectTimeout = build.Millis(c.ConnectTimeoutMillis)
	}
	for i := range c.HealthChecks {
		h := healthCheck(c, &c.HealthChecks[i], f)
		if len(c.HealthChecks) > 1 {
			h.Name = strconv.Itoa(i) // Envoy rejects several without names.
		}
		out.HealthChecks = append(out.HealthChecks, h)
	}
	if len(c.CircuitBreakers) > 0 {
		out.CircuitBreakers = circuitBreakers(c.CircuitBreakers, f)
	}
	if c.OutlierDetection != nil {
		out.OutlierDetection = outlierDetection(c.OutlierDetection)
	}
	if c.TLS != nil {
		out.TransportSocket = build.UpstreamTLS(c.TLS, f)
	}
	if c.ProxyProtocol != 0 {
		out.TransportSocket = withProxyHeader(out.TransportSocket, c.ProxyProtocol, f)
	}
	if c.SlowStartMillis != 0 {
		setSlowStart(out, c.SlowStartMillis)
	}
	if k := c.Keepalive; k != nil {
		out.UpstreamConnectionOptions = &clusterv3.UpstreamConnectionOptions{TcpKeepalive: &corev3.TcpKeepalive{
			KeepaliveProbes: optional(k.Probes), KeepaliveTime: optional(k.Time), KeepaliveInterval: optional(k.Interval),
		}}
	}
	if o := protocolOptions(c, f); o != nil {
		out.TypedExtensionProtocolOptions = map[string]*anypb.Any{"envoy.extensions.upstreams.http.v3.HttpProtocolOptions": o}
	}
	switch dns := c.Discovery == ir.DiscoveryStrictDNS || c.Discovery == ir.DiscoveryLogicalDNS; {
	case c.Discovery == ir.DiscoveryEDS:
		out.ClusterDiscoveryType = &clusterv3.Cluster_Type{Type: clusterv3.Cluster_EDS}
	case c.Discovery == ir.DiscoveryStatic, dns && c.ClusterIP != "":
		out.ClusterDiscoveryType = &clusterv3.Cluster_Type{Type: clusterv3.Cluster_STATIC}
	case dns:
		out.ClusterDiscoveryType = &clusterv3.Cluster_ClusterType{ClusterType: dnsCluster(c, f)}
	default:
		f.Add(checks.CodeValue, "type", "discovery %q must be one of strict_dns, logical_dns, static, eds", c.Discovery)
	}
	f.Check("", out)
	return out
}

// setSlowStart does nothing for the load balancers that use a hash.
func setSlowStart(c *clusterv3.Cluster, windowMillis int64) {
	config := &clusterv3.Cluster_SlowStartConfig{SlowStartWindow: build.Millis(windowMillis)}
	switch c.LbPolicy {
	case clusterv3.Cluster_ROUND_ROBIN:
		c.LbConfig = &clusterv3.Cluster_RoundRobinLbConfig_{RoundRobinLbConfig: &clusterv3.Cluster_RoundRobinLbConfig{SlowStartConfig: config}}
	case clusterv3.Cluster_LEAST_REQUEST:
		c.LbConfig = &clusterv3.Cluster_LeastRequestLbConfig_{LeastRequestLbConfig: &clusterv3.Cluster_LeastRequestLbConfig{SlowStartConfig: config}}
	}
}

func optional(n *uint32) *wrapperspb.UInt32Value {
	if n == nil {
		return nil
	}
	return wrapperspb.UInt32(*n)
}

// loadAssignment lists the targets of a cluster that does not use EDS.
func loadAssignment(c *ir.Cluster) *endpointv3.ClusterLoadAssignment {
	targets := []*endpointv3.LbEndpoint{Endpoint(cmp.Or(c.ClusterIP, c.DNSName, c.Host), c.Port)}
	if c.ClusterIP != "" || c.DNSName != "" {
		targets[0].GetEndpoint().Hostname = c.Host // for auto_host_rewrite
	}
	for _, t := range c.More {
		targets = append(targets, Endpoint(t.Host, t.Port))
	}
	return &endpointv3.ClusterLoadAssignment{ClusterName: c.Name, Endpoints: []*endpointv3.LocalityLbEndpoints{{LbEndpoints: targets}}}
}

var dnsFamilies = map[string]dnscommonv3.DnsLookupFamily{
	"":     dnscommonv3.DnsLookupFamily_V4_ONLY,
	"v4":   dnscommonv3.DnsLookupFamily_V4_ONLY,
	"v6":   dnscommonv3.DnsLookupFamily_V6_ONLY,
	"auto": dnscommonv3.DnsLookupFamily_AUTO,

	"v4_preferred": dnscommonv3.DnsLookupFamily_V4_PREFERRED,
}

// dnsCluster builds the cluster extension that replaces the deprecated fields dns_lookup_family and respect_dns_ttl.
func dnsCluster(c *ir.Cluster, f *checks.Errors) *clusterv3.Cluster_CustomClusterType {
	family, known := dnsFamilies[c.DNSFamily]
	if !known {
		f.Add(checks.CodeValue, "cluster_type.dns_lookup_family", "%q must be one of v4, v6, auto, v4_preferred", c.DNSFamily)
	}
	return &clusterv3.Cluster_CustomClusterType{Name: "envoy.cluster.dns", TypedConfig: f.Pack("cluster_type", &dnsv3.DnsCluster{
		RespectDnsTtl: c.RespectDNSTTL, DnsLookupFamily: family, AllAddressesInSingleEndpoint: c.Discovery == ir.DiscoveryLogicalDNS,
	})}
}

func circuitBreakers(list []ir.CircuitBreaker, f *checks.Errors) *clusterv3.CircuitBreakers {
	out := &clusterv3.CircuitBreakers{}
	seen := map[corev3.RoutingPriority]bool{}
	for i := range list {
		b := &list[i]
		priority := corev3.RoutingPriority_DEFAULT
		switch b.Priority {
		case "", "default":
		case "high":
			priority = corev3.RoutingPriority_HIGH
		default:
			f.Add(checks.CodeValue, "circuit_breakers.thresholds.priority", "%q must be one of default, high", b.Priority)
		}
		if seen[priority] {
			f.Add(checks.CodeValue, "circuit_breakers.thresholds.priority", "priority %q appears twice", b.Priority)
		}
		seen[priority] = true
		out.Thresholds = append(out.Thresholds, &clusterv3.CircuitBreakers_Thresholds{
			Priority: priority, MaxConnections: optional(b.MaxConnections), MaxPendingRequests: optional(b.MaxPendingRequests),
			MaxRequests: optional(b.MaxRequests), MaxRetries: optional(b.MaxRetries),
		})
	}
	return out
}

// Unavailable builds the cluster without endpoints that replaces missing clusters.
func Unavailable() *clusterv3.Cluster {
	return &clusterv3.Cluster{
		Name:                 checks.UnavailableCluster,
		ClusterDiscoveryType: &clusterv3.Cluster_Type{Type: clusterv3.Cluster_STATIC},
		LoadAssignment:       &endpointv3.ClusterLoadAssignment{ClusterName: checks.UnavailableCluster},
	}
}

// Endpoint returns one endpoint of a load assignment.
func Endpoint(host string, port uint32) *endpointv3.LbEndpoint {
	return &endpointv3.LbEndpoint{HostIdentifier: &endpointv3.LbEndpoint_Endpoint{Endpoint: &endpointv3.Endpoint{Address: build.Address(host, port)}}}
}
