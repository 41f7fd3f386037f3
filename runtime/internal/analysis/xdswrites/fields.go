package xdswrites

import (
	"slices"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// effect is the most that a write can change. Each includes the ones before it.
type effect uint8

const (
	// harmless writes cannot widen access. Every command ignores them.
	harmless effect = iota
	// unpredicted writes can widen access, but change nothing that `test` and `replay` predict.
	unpredicted
	// unlisted writes can change anything.
	unlisted
)

// row lists fields of one message, which is at each of the parents.
type row struct {
	effect  effect
	parents []parent
	// fields are paths below the parent, separated by spaces.
	fields string
	reason string
}

// parent is the position of a message in the resources of one type. In its path, "*" is any index or key.
type parent struct{ resourceType, path string }

const (
	networkFilter   = "/filterChains/*/filters/*/typedConfig"
	protocolOptions = "/typedExtensionProtocolOptions/*"
)

func in(resourceType string, paths ...string) (parents []parent) {
	for _, path := range paths {
		parents = append(parents, parent{resourceType, path})
	}
	return parents
}

var (
	listener = in(ir.TypeListener, "")
	// proxy is the HTTP connection manager or the TCP proxy.
	proxy       = in(ir.TypeListener, networkFilter)
	cluster     = in(ir.TypeCluster, "")
	route       = in(ir.TypeRouteConfig, "/virtualHosts/*/routes/*")
	hostOrRoute = in(ir.TypeRouteConfig, "/virtualHosts/*", "/virtualHosts/*/routes/*")
	withHeaders = in(ir.TypeRouteConfig, "", "/virtualHosts/*", "/virtualHosts/*/routes/*", "/virtualHosts/*/routes/*/route/weightedClusters/clusters/*")

	downstreamTLS = in(ir.TypeListener, "/filterChains/*/transportSocket/typedConfig")

	anyHTTP = []parent{
		{ir.TypeListener, networkFilter + "/commonHttpProtocolOptions"},
		{ir.TypeCluster, protocolOptions + "/commonHttpProtocolOptions"},
	}
	http1 = optionsOfVersion("httpProtocolOptions")
	http2 = optionsOfVersion("http2ProtocolOptions")
)

// optionsOfVersion returns the positions of the options of one HTTP version, toward clients and toward backends.
func optionsOfVersion(field string) []parent {
	return []parent{
		{ir.TypeListener, networkFilter + "/" + field},
		{ir.TypeCluster, protocolOptions + "/explicitHttpConfig/" + field},
		{ir.TypeCluster, protocolOptions + "/useDownstreamProtocolConfig/" + field},
		{ir.TypeCluster, protocolOptions + "/autoConfig/" + field},
	}
}

const (
	reasonBuffer    = "A buffer's size changes memory use and flow control, and no guard."
	reasonKeepalive = "Probes only detect dead connections."
	reasonTimeout   = "These timeouts end a request or a connection, and allow no further one."
	reasonStats     = "Statistics only count requests."
	reasonTelemetry = "A logger or tracer changes no response, but it can send any header anywhere, and can call a guarded backend."
)

// table lists the Envoy fields that commands may ignore. docs/reference/harmless-fields.md is generated from it.
//
// Early header changes, listener filters, the order of routes and CONNECT can open a route, so they must not be listed.
var table = []row{
	{harmless, listener, "perConnectionBufferLimitBytes", reasonBuffer},
	{harmless, cluster, "perConnectionBufferLimitBytes", reasonBuffer},
	{harmless, hostOrRoute, "perRequestBufferLimitBytes requestBodyBufferLimit", reasonBuffer},
	{harmless, listener, "tcpBacklogSize maxConnectionsToAcceptPerSocketEvent connectionBalanceConfig", "These only queue connections and assign them to threads."},

	{harmless, listener, "tcpKeepalive", reasonKeepalive},
	{harmless, cluster, "upstreamConnectionOptions/tcpKeepalive", reasonKeepalive},
	{harmless, http2, "connectionKeepalive", reasonKeepalive},
	{harmless, http2, "initialStreamWindowSize initialConnectionWindowSize maxConcurrentStreams hpackTableSize", "These change only the throughput of a connection."},
	{harmless, http1, "headerKeyFormat", "Envoy matches and removes headers without regard to case."},

	{harmless, anyHTTP, "idleTimeout maxConnectionDuration maxRequestsPerConnection", "The next request opens a connection with the same guards."},
	{harmless, proxy, "requestTimeout requestHeadersTimeout streamIdleTimeout drainTimeout delayedCloseTimeout idleTimeout", reasonTimeout},
	{harmless, route, "route/timeout route/idleTimeout", reasonTimeout},

	{harmless, in(ir.TypeCluster, "/clusterType/typedConfig", ""), "dnsRefreshRate dnsFailureRefreshRate dnsJitter respectDnsTtl",
		"Envoy asks the same resolver for the same name, only at other times."},

	{harmless, listener, "statPrefix", reasonStats},
	{harmless, proxy, "statPrefix", reasonStats},
	{harmless, cluster, "altStatName trackClusterStats", reasonStats},
	{harmless, in(ir.TypeRouteConfig, "/virtualHosts/*"), "virtualClusters", reasonStats},
	{harmless, route, "statPrefix", reasonStats},
	{harmless, proxy, "accessLogOptions", "These only decide when the existing loggers write."},
	{harmless, slices.Concat(proxy, route), "tracing/clientSampling tracing/randomSampling tracing/overallSampling", "Sampling only decides which requests the existing tracer records."},

	{harmless, proxy, "serverName serverHeaderTransformation alwaysSetRequestIdInResponse", "These only set response headers that no client relies on for its safety."},
	{harmless, downstreamTLS, "commonTlsContext/tlsParams/ecdhCurves", "A curve decides about no client's identity. A listener's own curves are not compared either."},

	{harmless, in(ir.TypeListener, networkFilter+"/httpFilters/*/typedConfig"), "responseDirectionConfig/commonConfig/minContentLength",
		"Compression changes only the encoding of a response."},

	{unpredicted, listener, "accessLog", reasonTelemetry},
	{unpredicted, proxy, "accessLog tracing", reasonTelemetry},
	{unpredicted, route, "tracing decorator", reasonTelemetry},
	{unpredicted, withHeaders, "requestHeadersToAdd requestHeadersToRemove responseHeadersToAdd responseHeadersToRemove",
		"Envoy applies these after routing and guards, but a backend or a browser can trust a header."},
	{unpredicted, proxy, "via generateRequestId preserveExternalRequestId", "These only set headers, which a backend can trust."},
	{unpredicted, http1, "enableTrailers", "Routing does not read trailers, but a backend can trust them."},
	{unpredicted, downstreamTLS, "commonTlsContext/tlsParams",
		"A test has no TLS version or cipher, but weaker ones allow more clients."},
	{unpredicted, listener, "socketOptions", "A test opens no socket, but an option can select a network interface."},
	{unpredicted, cluster, "connectTimeout circuitBreakers healthChecks outlierDetection",
		"A test assumes that servers are available, but a guard that fails open allows requests if its server is not."},
	{unpredicted, cluster, "lbPolicy loadBalancingPolicy commonLbConfig roundRobinLbConfig leastRequestLbConfig ringHashLbConfig maglevLbConfig " +
		"preconnectPolicy transportSocket upstreamBindConfig clusterType/typedConfig/dnsLookupFamily clusterType/typedConfig/typedDnsResolverConfig",
		"A test ends at the backend's name, but these decide which server Envoy reaches and trusts."},
	{unpredicted, in(ir.TypeEndpoint, ""), "endpoints policy", "A test ends at the backend's name, but an endpoint can be any server."},
}

// insertionRow rates the insertion of some elements into a list. An element is a header's name, or the type of a filter.
type insertionRow struct {
	row
	elements []string
}

// insertions continues table.
var insertions = []insertionRow{
	{row{harmless, in(ir.TypeListener, "/filterChains/*"), "filters", "The filter only closes connections."},
		[]string{"envoy.extensions.filters.network.connection_limit.v3.ConnectionLimit"}},
	// Without cache-control or a security header, a response can reach further readers.
	{row{harmless, withHeaders, "responseHeadersToRemove", "These headers only name the backend's software."},
		[]string{"server", "x-aspnet-version", "x-aspnetmvc-version", "x-generator", "x-powered-by", "x-runtime"}},
}
