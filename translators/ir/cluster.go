package ir

import "cmp"

// DefaultConnectTimeout is that of every front end, in milliseconds. The value comes from Emissary.
const DefaultConnectTimeout = 3000

// Discovery selects how Envoy finds the endpoints of a cluster.
type Discovery string

// The service discovery types.
const (
	// DiscoveryStrictDNS and DiscoveryLogicalDNS resolve the host names in Cluster.Host and Cluster.More.
	DiscoveryStrictDNS  Discovery = "strict_dns"
	DiscoveryLogicalDNS Discovery = "logical_dns"
	// DiscoveryStatic uses Cluster.Host and Cluster.More as IP addresses.
	DiscoveryStatic Discovery = "static"
	// DiscoveryEDS uses the EndpointSet named by Cluster.EndpointSet.
	DiscoveryEDS Discovery = "eds"
)

// Cluster is an upstream service with its connection settings. Routes share a cluster if all fields except Origins are
// equal.
type Cluster struct {
	// Name is a readable prefix followed by a hash of the cluster's settings. It does not depend on other clusters.
	Name string `json:"name"`
	// StatName is Envoy's alt_stat_name. It is the full service name unless the user set another name.
	StatName  string    `json:"statName,omitempty"`
	Discovery Discovery `json:"discovery"`
	// Host and Port are the target for DNS and static discovery. Host may be an IP literal (without brackets).
	// With EDS, they are empty or hold the address that the endpoint set replaces.
	Host string `json:"host,omitempty"`
	Port uint32 `json:"port,omitempty"`
	// More lists additional targets for DNS and static discovery, sorted. Envoy balances the load across all targets.
	More []Target `json:"more,omitempty"`
	// EndpointSet names an EndpointSet of the Program for EDS.
	EndpointSet string `json:"endpointSet,omitempty"`

	// Service and Namespace identify the cluster's Kubernetes Service, if it is known. They appear in clustermap.json and
	// diagnostics.
	Service   string `json:"service,omitempty"`
	Namespace string `json:"namespace,omitempty"`

	ConnectTimeoutMillis int64  `json:"connectTimeoutMillis"`
	IdleTimeoutMillis    *int64 `json:"idleTimeoutMillis,omitempty"`
	MaxConnectionMillis  *int64 `json:"maxConnectionMillis,omitempty"`
	// DNSFamily is "v4", "v6", "auto", which prefers IPv6, or "v4_preferred" (DNS discovery only).
	DNSFamily     string `json:"dnsFamily,omitempty"`
	RespectDNSTTL bool   `json:"respectDnsTtl,omitempty"`
	// LoadBalancer is "round_robin", "least_request", "ring_hash" or "maglev".
	LoadBalancer    string           `json:"loadBalancer"`
	HTTP2           bool             `json:"http2,omitempty"`
	CircuitBreakers []CircuitBreaker `json:"circuitBreakers,omitempty"`
	Keepalive       *Keepalive       `json:"keepalive,omitempty"`
	HealthChecks    []HealthCheck    `json:"healthChecks,omitempty"`
	TLS             *UpstreamTLS     `json:"tls,omitempty"`
	// OutlierDetection ejects endpoints that keep failing; nil disables it.
	OutlierDetection *OutlierDetection `json:"outlierDetection,omitempty"`
	// ClusterIP is the address of the Service that Host names. If it is set, Envoy does not resolve Host.
	ClusterIP string `json:"clusterIp,omitempty"`
	// DNSName is the name that Envoy resolves in place of Host, unless ClusterIP is set.
	DNSName string `json:"dnsName,omitempty"`
	// ForwardAuth is set for the server of an ExternalAuth with ForwardAuth. Any 2xx response of it allows the request.
	ForwardAuth bool `json:"forwardAuth,omitempty"`
	// SecretHeaders are set in each request to the cluster, after all filters and header changes. Each has a SecretRef.
	SecretHeaders []HeaderValue `json:"secretHeaders,omitempty"`
	// MaxResponseHeadersKB limits the headers of a response; 0 means Envoy's default.
	MaxResponseHeadersKB uint32 `json:"maxResponseHeadersKb,omitempty"`
	// HTTPVersion selects between HTTP/1.1 and HTTP/2 at run time. It has no effect with HTTP2.
	HTTPVersion HTTPVersion `json:"httpVersion,omitempty"`
	// ProxyProtocol is the version of the PROXY header that starts each connection: 1, 2, or 0 for none.
	ProxyProtocol uint32 `json:"proxyProtocol,omitempty"`
	// SlowStartMillis is the time over which a new endpoint reaches its full weight ("round_robin" and "least_request" only).
	SlowStartMillis int64 `json:"slowStartMillis,omitempty"`
	// TrafficDefaults makes the back end add a short idle timeout and higher circuit breakers. It is not part of the name, and a
	// shared cluster has it if any of its users does.
	TrafficDefaults bool `json:"-"`
	// HeaderCase lists header names with the capitalization that HTTP/1 upstreams receive (header_case_overrides in the
	// Module resource).
	HeaderCase []string `json:"headerCase,omitempty"`
	Origins    []Origin `json:"origins,omitempty"`
	// Sources has the settings that belong to the backend, such as a BackendTLSPolicy's. It is not part of the name.
	Sources *Sources `json:"-"`
}

// ObservedName returns the name of the cluster in Envoy's statistics and access logs.
func (c *Cluster) ObservedName() string { return cmp.Or(c.StatName, c.Name) }

// HTTPVersion is a way to select the HTTP version of a cluster's connections. The empty value means a fixed version.
type HTTPVersion string

// HTTPVersionOfClient uses the version of each request, and HTTPVersionNegotiated the one that the backend selects by ALPN.
const (
	HTTPVersionOfClient   HTTPVersion = "client"
	HTTPVersionNegotiated HTTPVersion = "negotiated"
)

// OutlierDetection configures passive health checking. Zero values select Envoy's defaults.
type OutlierDetection struct {
	Consecutive5xx     uint32 `json:"consecutive5xx,omitempty"`
	IntervalMillis     int64  `json:"intervalMillis,omitempty"`
	BaseEjectionMillis int64  `json:"baseEjectionMillis,omitempty"`
	MaxEjectionPercent uint32 `json:"maxEjectionPercent,omitempty"`
}

// Target is an additional host and port of a Cluster.
type Target struct {
	Host string `json:"host"`
	Port uint32 `json:"port"`
}

// CircuitBreaker holds the thresholds for the priority "default" or "high", where an absent threshold keeps Envoy's
// default.
type CircuitBreaker struct {
	Priority           string  `json:"priority"`
	MaxConnections     *uint32 `json:"maxConnections,omitempty"`
	MaxPendingRequests *uint32 `json:"maxPendingRequests,omitempty"`
	MaxRequests        *uint32 `json:"maxRequests,omitempty"`
	MaxRetries         *uint32 `json:"maxRetries,omitempty"`
}

// Keepalive configures TCP keepalive, with times in seconds.
type Keepalive struct {
	Probes   *uint32 `json:"probes,omitempty"`
	Time     *uint32 `json:"time,omitempty"`
	Interval *uint32 `json:"interval,omitempty"`
}

// HealthCheck is an active health check: exactly one of HTTP, GRPC and TCP.
type HealthCheck struct {
	TimeoutMillis      int64            `json:"timeoutMillis"`
	IntervalMillis     int64            `json:"intervalMillis"`
	HealthyThreshold   uint32           `json:"healthyThreshold"`
	UnhealthyThreshold uint32           `json:"unhealthyThreshold"`
	HTTP               *HTTPHealthCheck `json:"http,omitempty"`
	GRPC               *GRPCHealthCheck `json:"grpc,omitempty"`
	TCP                bool             `json:"tcp,omitempty"`
	// PanicThreshold is the percentage of healthy endpoints below which Envoy uses all endpoints; nil is Envoy's default of 50.
	PanicThreshold *uint32 `json:"panicThreshold,omitempty"`
}

// Protocol returns "http", "grpc" or "tcp".
func (h *HealthCheck) Protocol() string {
	switch {
	case h.HTTP != nil:
		return "http"
	case h.GRPC != nil:
		return "grpc"
	}
	return "tcp"
}

// HTTPHealthCheck checks an endpoint with an HTTP request for Path.
type HTTPHealthCheck struct {
	Path             string        `json:"path"`
	Host             string        `json:"host,omitempty"`
	RequestHeaders   HeaderChanges `json:"requestHeaders,omitzero"`
	ExpectedStatuses []StatusRange `json:"expectedStatuses,omitempty"`
	// CountStatuses makes an unexpected status count towards UnhealthyThreshold. Otherwise the first one marks the endpoint unhealthy.
	CountStatuses bool `json:"countStatuses,omitempty"`
}

// StatusRange is the half-open range [From, To).
type StatusRange struct {
	From int64 `json:"from"`
	To   int64 `json:"to"`
}

// GRPCHealthCheck checks an endpoint with the grpc.health.v1 protocol.
type GRPCHealthCheck struct {
	Service   string `json:"service,omitempty"`
	Authority string `json:"authority,omitempty"`
}

// UpstreamTLS originates TLS.
type UpstreamTLS struct {
	SNI string `json:"sni,omitempty"`
	// Certificate names the Program's Secret that holds the client certificate; "" for none.
	Certificate string `json:"certificate,omitempty"`
	// Validation names the Program's Secret that holds the trusted CA certificates. If it is empty, the server's
	// certificate is not verified, as for a Mapping with https:// and no TLSContext.
	Validation string `json:"validation,omitempty"`
	// VerifySAN lists exact subject alternative names. The server's certificate must contain at least one. It requires
	// Validation.
	VerifySAN []string  `json:"verifySan,omitempty"`
	Params    TLSParams `json:"params,omitzero"`
}

// EndpointSet is one EDS resource.
type EndpointSet struct {
	// Name is "k8s/namespace/service/port" for Kubernetes Services.
	Name string `json:"name"`
	// Endpoints are the ready endpoints, sorted by address and port and without duplicates. If no endpoint is ready, they
	// are the terminating endpoints that still serve.
	Endpoints []Endpoint `json:"endpoints,omitempty"`
	// Draining are terminating endpoints that serve only their sticky sessions. Only a set for sessionPersistence.drain has them.
	Draining []Endpoint `json:"draining,omitempty"`
	// FromStandby is set while Endpoints are those of the standby Service.
	FromStandby bool `json:"fromStandby,omitempty"`
	// Hostname is the name of every endpoint, for automatic host rewrites; "" for none.
	Hostname string   `json:"hostname,omitempty"`
	Origins  []Origin `json:"origins,omitempty"`
}

// Endpoint is one address.
type Endpoint struct {
	Address string `json:"address"`
	Port    uint32 `json:"port"`
	Zone    string `json:"zone,omitempty"`
	// ForZones lists the zones whose proxies prefer the endpoint, separated by commas. It is set only with zone routing.
	ForZones string `json:"forZones,omitempty"`
}

// Secret is one SDS resource: a certificate with its private key, or trusted CA certificates. The JSON form omits its
// content.
type Secret struct {
	// Name is "namespace/name" for a certificate, and "namespace/name/ca" for CA certificates. If a revocation list is
	// used, "+namespace/name" of its Kubernetes Secret is appended.
	Name string `json:"name"`
	// Certificate and Key are the PEM certificate chain and private key. They are set together.
	Certificate []byte `json:"-"`
	Key         []byte `json:"-"`
	// CA holds trusted CA certificates, and CRL an optional revocation list. Both are PEM.
	CA  []byte `json:"-"`
	CRL []byte `json:"-"`
	// Data holds the entries that a SecretRef selects, in place of the PEM fields. It has no Fingerprint, which would let readers
	// test guesses of a password.
	Data map[string][]byte `json:"-"`
	// CertificateFile, KeyFile, CAFile are paths on Envoy's machine, in place of the PEM fields.
	CertificateFile string `json:"certificateFile,omitempty"`
	KeyFile         string `json:"keyFile,omitempty"`
	CAFile          string `json:"caFile,omitempty"`
	// Fingerprint is a hash of the PEM fields, so that a change to them is visible in the JSON form.
	Fingerprint string   `json:"fingerprint,omitempty"`
	Origins     []Origin `json:"origins,omitempty"`
	// Sources are the Kubernetes Secrets and ConfigMaps that hold the PEM fields. In a Program, Origins are the objects that use them.
	Sources []Origin `json:"-"`
}
