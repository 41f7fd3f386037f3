package ir

// Names of HTTP filters, as Envoy registers them.
const (
	FilterCORS       = "envoy.filters.http.cors"
	FilterExtAuthz   = "envoy.filters.http.ext_authz"
	FilterRateLimit  = "envoy.filters.http.ratelimit"
	FilterRBAC       = "envoy.filters.http.rbac"
	FilterBuffer     = "envoy.filters.http.buffer"
	FilterCompressor = "envoy.filters.http.compressor"
	FilterLua        = "envoy.filters.http.lua"
	FilterGRPCWeb    = "envoy.filters.http.grpc_web"
	FilterGRPCBridge = "envoy.filters.http.grpc_http1_bridge"
	FilterGRPCStats  = "envoy.filters.http.grpc_stats"

	FilterCustomResponse = "envoy.filters.http.custom_response"
)

// Filter is one HTTP filter of a filter chain.
type Filter struct {
	// Name is Envoy's canonical filter name, such as "envoy.filters.http.cors".
	Name string `json:"name"`
	// Config points to the filter's configuration type, such as ExtAuthz. It is nil for a filter without settings.
	Config  any      `json:"config,omitempty"`
	Origins []Origin `json:"origins,omitempty"`
}

// ExtAuthz configures FilterExtAuthz, which calls an external authorization service for every request that matches a
// route.
type ExtAuthz struct {
	// Cluster names the service's Cluster. If that cluster is missing or invalid, requests are rejected.
	Cluster string `json:"cluster,omitempty"`
	// GRPC selects the envoy.service.auth.v3 protocol instead of plain HTTP.
	GRPC bool `json:"grpc,omitempty"`
	// URI names the service and includes the scheme. PathPrefix is prepended to the request's path. Both apply to HTTP
	// only.
	URI        string `json:"uri,omitempty"`
	PathPrefix string `json:"pathPrefix,omitempty"`
	// TimeoutMillis limits one call to the service. It must be greater than 0.
	TimeoutMillis int64 `json:"timeoutMillis,omitempty"`
	// RequestHeaders are sent to the service. AnswerHeaders are copied from its response to the upstream request, or to
	// the client if the service denies the request. Both are sorted, in lower case, and apply to HTTP only.
	RequestHeaders []string `json:"requestHeaders,omitempty"`
	AnswerHeaders  []string `json:"answerHeaders,omitempty"`
	// AddHeaders are added to the authorization request (HTTP only).
	AddHeaders []HeaderValue `json:"addHeaders,omitempty"`
	// Body, if set, includes the start of the request body in the authorization request.
	Body *ExtAuthzBody `json:"body,omitempty"`
	// FailureModeAllow allows requests while the service is unavailable. Otherwise they get StatusOnError; 0 means 403.
	FailureModeAllow bool   `json:"failureModeAllow,omitempty"`
	StatusOnError    uint32 `json:"statusOnError,omitempty"`
	// Closed, if not empty, is the reason why the service cannot be called. Requests that need authorization then get
	// status 500.
	Closed string `json:"closed,omitempty"`
}

// ExtAuthzBody sends up to MaxBytes of the request body to the authorization service.
type ExtAuthzBody struct {
	MaxBytes uint32 `json:"maxBytes"`
	// Partial sends only the start of a larger body. Otherwise such a request gets status 413.
	Partial bool `json:"partial,omitempty"`
}

// Limit returns the size above which a request gets status 413, or 0 for none. b may be nil.
func (b *ExtAuthzBody) Limit() uint32 {
	if b == nil || b.Partial {
		return 0
	}
	return b.MaxBytes
}

// ExtAuthzRoute configures FilterExtAuthz for one route. Disabled skips authorization. Context is sent to the service as
// context extensions (gRPC only).
type ExtAuthzRoute struct {
	Disabled bool              `json:"disabled,omitempty"`
	Context  map[string]string `json:"context,omitempty"`
}

// RateLimit configures FilterRateLimit, which calls a rate limit service for requests whose route has descriptors.
type RateLimit struct {
	// Cluster names the service's Cluster (envoy.service.ratelimit.v3 over HTTP/2).
	Cluster       string `json:"cluster,omitempty"`
	Domain        string `json:"domain"`
	TimeoutMillis int64  `json:"timeoutMillis"`
	// Authority is the :authority of calls; "" selects the name of the cluster.
	Authority string `json:"authority,omitempty"`
	// FailureModeDeny rejects requests while the service is unavailable.
	FailureModeDeny bool `json:"failureModeDeny,omitempty"`
	// ResourceExhausted gives rate-limited gRPC calls the status RESOURCE_EXHAUSTED instead of UNAVAILABLE.
	ResourceExhausted bool `json:"resourceExhausted,omitempty"`
}

// RateLimitRoute configures FilterRateLimit for one route.
type RateLimitRoute struct {
	Descriptors []RateLimitDescriptor `json:"descriptors"`
}

// RateLimitDescriptor builds one descriptor for the rate limit service. The descriptor is omitted if the request has no
// value for one of its entries.
type RateLimitDescriptor struct {
	Actions []RateLimitAction `json:"actions"`
}

// RateLimitKind selects the source of a descriptor entry's value.
type RateLimitKind string

// The kinds of descriptor entries.
const (
	RateLimitSourceCluster      RateLimitKind = "source_cluster"
	RateLimitDestinationCluster RateLimitKind = "destination_cluster"
	RateLimitRemoteAddress      RateLimitKind = "remote_address"
	// RateLimitGeneric has the fixed Value, under Key ("" for "generic_key").
	RateLimitGeneric RateLimitKind = "generic_key"
	// RateLimitHeader has the value of the request header Header, under Key.
	RateLimitHeader RateLimitKind = "request_header"
)

// RateLimitAction makes one entry of a descriptor.
type RateLimitAction struct {
	Kind   RateLimitKind `json:"kind"`
	Key    string        `json:"key,omitempty"`
	Value  string        `json:"value,omitempty"`
	Header string        `json:"header,omitempty"`
	// Optional omits only this entry if the request lacks the header. Otherwise the whole descriptor is omitted.
	Optional bool `json:"optional,omitempty"`
}

// AddressRules restricts requests by client IP address. It configures FilterRBAC or a Feature.
type AddressRules struct {
	// Allow, if not empty, must contain the client's address.
	Allow []AddressRange `json:"allow,omitempty"`
	// Deny must not contain the client's address.
	Deny []AddressRange `json:"deny,omitempty"`
	// Closed, if not empty, is the reason why the rules cannot be applied. Every request then gets status 403.
	Closed string `json:"closed,omitempty"`
}

// AddressRange is a CIDR range of IP addresses.
type AddressRange struct {
	Prefix string `json:"prefix"`
	Bits   uint32 `json:"bits"`
	// Peer compares the address of the direct peer. Otherwise the range is compared with the client address that trusted
	// proxies report through x-forwarded-for or the PROXY protocol.
	Peer bool `json:"peer,omitempty"`
}

// ErrorResponses configures FilterCustomResponse for a chain or a route. A route's rules replace those of its chain.
type ErrorResponses struct {
	Rules []ErrorResponse `json:"rules,omitempty"`
}

// ErrorResponse replaces the responses that have one status. The body is JSON if that is set, and Text otherwise.
// Both may contain Envoy's %COMMANDS%.
type ErrorResponse struct {
	Status uint32            `json:"status"`
	Text   string            `json:"text,omitempty"`
	JSON   map[string]string `json:"json,omitempty"`
	// File is a path on Envoy's machine that replaces Text.
	File        string `json:"file,omitempty"`
	ContentType string `json:"contentType,omitempty"`
	// From is the sender of the responses that a RoutePolicy's error page replaces: "Gateway", "Backend" or "Any". It is empty
	// for error_response_overrides, which apply to every sender.
	From string `json:"from,omitempty"`
	// NewStatus is the status that the client receives; 0 keeps Status.
	NewStatus uint32 `json:"newStatus,omitempty"`
}

// Buffer configures FilterBuffer, which reads the whole request before Envoy forwards it. A request that exceeds
// MaxRequestBytes gets status 413.
type Buffer struct {
	MaxRequestBytes uint32 `json:"maxRequestBytes"`
}

// Compressor configures FilterCompressor, which compresses responses with gzip. Zero values select Envoy's defaults.
type Compressor struct {
	MemoryLevel          uint32   `json:"memoryLevel,omitempty"`
	WindowBits           uint32   `json:"windowBits,omitempty"`
	MinContentLength     uint32   `json:"minContentLength,omitempty"`
	ContentTypes         []string `json:"contentTypes,omitempty"`
	DisableOnETag        bool     `json:"disableOnEtag,omitempty"`
	RemoveAcceptEncoding bool     `json:"removeAcceptEncoding,omitempty"`
	// Level and Strategy are names of Envoy's Gzip.CompressionLevel and CompressionStrategy.
	Level    string `json:"level,omitempty"`
	Strategy string `json:"strategy,omitempty"`
}

// CompressorRoute configures FilterCompressor for one route. It replaces the chain's Compressor.
type CompressorRoute struct {
	// Encodings are "br", "gzip" and "zstd". Without any, responses are not compressed.
	Encodings []string `json:"encodings,omitempty"`
}

// Lua configures FilterLua. Envoy runs the script when it loads the filter, and calls its handlers for every request.
type Lua struct {
	Script string `json:"script"`
}

// GRPCStats configures FilterGRPCStats, which counts the gRPC calls of all methods, or of the methods in Services.
type GRPCStats struct {
	AllMethods    bool          `json:"allMethods,omitempty"`
	Services      []GRPCService `json:"services,omitempty"`
	UpstreamStats bool          `json:"upstreamStats,omitempty"`
}

// GRPCService names methods of one service.
type GRPCService struct {
	Name    string   `json:"name"`
	Methods []string `json:"methods"`
}

// Tracing configures the tracing of a filter chain's requests.
type Tracing struct {
	// Driver is "zipkin", "datadog" or "opentelemetry".
	Driver string `json:"driver"`
	// Cluster names the collector's Cluster.
	Cluster string `json:"cluster"`
	// Endpoint, EndpointVersion ("HTTP_JSON" or "HTTP_PROTO") and Hostname configure the Zipkin collector. The other
	// drivers use Hostname too.
	Endpoint        string `json:"endpoint,omitempty"`
	EndpointVersion string `json:"endpointVersion,omitempty"`
	Hostname        string `json:"hostname,omitempty"`
	TraceID128Bit   bool   `json:"traceId128bit,omitempty"`
	SharedSpan      *bool  `json:"sharedSpanContext,omitempty"`
	// ServiceName is the service in spans (datadog, opentelemetry).
	ServiceName string `json:"serviceName,omitempty"`
	// NewTraces is the percentage of new traces to record. If it is set, a caller's decision is kept (opentelemetry).
	NewTraces *float64 `json:"newTraces,omitempty"`
	// RouteNames names each span after its route. It applies to all listeners.
	RouteNames bool `json:"routeNames,omitempty"`
	// Client, Random and Overall are Envoy's sampling percentages; nil means 100.
	Client  *float64     `json:"client,omitempty"`
	Random  *float64     `json:"random,omitempty"`
	Overall *float64     `json:"overall,omitempty"`
	Tags    []TracingTag `json:"tags,omitempty"`
	Origins []Origin     `json:"origins,omitempty"`
}

// TracingTag is a tag that Envoy adds to every span.
type TracingTag struct {
	Tag string `json:"tag"`
	// Kind is "literal", "environment" or "request_header".
	Kind string `json:"kind"`
	// Source names the environment variable or request header.
	Source string `json:"source,omitempty"`
	// Value is the literal, or the default if the source is absent.
	Value string `json:"value,omitempty"`
}
