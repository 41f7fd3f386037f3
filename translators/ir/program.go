// Package ir defines the intermediate representation (IR) between the route APIs and Envoy. The IR mirrors the structure
// of Envoy's configuration in plain Go types, and imports none of Envoy's. Its nodes record the source objects that they
// came from.
//
// A front end translates each source object, such as a Mapping or HTTPRoute, to [Fragments]. The linker joins all
// fragments into one [Program], from which the back end generates the xDS resources.
//
// A request passes through a [Listener], a [FilterChain], that chain's [RouteConfig], a [VirtualHost] and a [Route], which
// may forward it to a [Cluster]. A guard is a check that can reject the request, such as authentication. A node is closed
// if it fails closed: it rejects its traffic instead of letting it fall through to a wider match.
//
// Never modify a node after passing it to another stage. Stages recognize unchanged nodes by pointer; see [Rewriter].
//
// The JSON form of Program is a stable format for policies, Wasm modules and `compile --emit ir`. See [Version] and
// schema.json.
package ir

import "github.com/chancery-gateway/chancery/snapshot"

//go:generate go test -run TestSchema . -update

// Version names the JSON form of Program. It changes when a reader of the old form could misread the new one.
const Version = "chancery.dev/ir/v1"

// Origin is one source object that a node came from.
type Origin = snapshot.Ref

// Program is the complete, linked configuration for a set of Envoy proxies. Every list is sorted by name.
type Program struct {
	Version      string         `json:"version"`
	Listeners    []*Listener    `json:"listeners,omitempty"`
	RouteConfigs []*RouteConfig `json:"routeConfigs,omitempty"`
	Clusters     []*Cluster     `json:"clusters,omitempty"`
	EndpointSets []*EndpointSet `json:"endpointSets,omitempty"`
	Secrets      []*Secret      `json:"secrets,omitempty"`
	Bootstrap    *Bootstrap     `json:"bootstrap,omitempty"`
	// EnvoyVersion is the target of the compile, such as "1.36.4". "" means the newest known version.
	EnvoyVersion string `json:"-"`
}

// Bootstrap holds the settings that Envoy reads only at startup.
type Bootstrap struct {
	// AdminPort is the port of Envoy's admin interface on the loopback address (Emissary: 8001).
	AdminPort uint32 `json:"adminPort,omitempty"`
	// ReadyPort is the port of the ready listener on the loopback address (Emissary: 8006); 0 for none.
	ReadyPort uint32 `json:"readyPort,omitempty"`
	// NodeID and NodeCluster identify this Envoy to its control plane.
	NodeID      string `json:"nodeId,omitempty"`
	NodeCluster string `json:"nodeCluster,omitempty"`
	// RegexMaxSize is the RE2 program size above which Envoy rejects a regular expression (regex_max_size in the Module
	// resource). The default is 200.
	RegexMaxSize uint32 `json:"regexMaxSize,omitempty"`
	// LocalDiagnostics restricts the diagnostics page to local clients. It is set unless --publish-diagnostics or
	// the Module resource publishes the page.
	LocalDiagnostics bool `json:"localDiagnostics,omitempty"`
	// MaxConnections limits downstream connections across all listeners; 0 means no limit.
	MaxConnections int64 `json:"maxConnections,omitempty"`
	// MaxHeapBytes is the heap size near which Envoy sheds load; 0 means no limit.
	MaxHeapBytes uint64 `json:"maxHeapBytes,omitempty"`
	// KeepStalledStreams stops Envoy from ending connections and streams near MaxHeapBytes. It then only rejects new requests.
	KeepStalledStreams bool `json:"-"`
	// EnvoyVersion selects the runtime entries and overload actions that only some versions know. "" selects the entries of
	// the newest known version, and the actions of the oldest.
	EnvoyVersion string `json:"-"`
	// Runtime holds additional entries for Envoy's static runtime layer.
	Runtime map[string]any `json:"runtime,omitempty"`
	// Statsd is the StatsD sink for Envoy's statistics; nil for none.
	Statsd  *Statsd  `json:"statsd,omitempty"`
	Origins []Origin `json:"origins,omitempty"`
}

// MinRegexLimit is the lowest RE2 program size limit that Envoy is given, so that Chancery's own regular expressions fit.
const MinRegexLimit = 100

// DefaultRegexLimit is the default of regex_max_size in the Module resource.
const DefaultRegexLimit = 200

// RegexLimit returns RegexMaxSize or its default. b may be nil.
func (b *Bootstrap) RegexLimit() uint32 {
	if b == nil || b.RegexMaxSize == 0 {
		return DefaultRegexLimit
	}
	return b.RegexMaxSize
}

// Statsd is a StatsD sink that receives statistics over UDP.
type Statsd struct {
	// Address must be an IP address, because Envoy does not resolve a host name here.
	Address string `json:"address"`
	Port    uint32 `json:"port"`
	// FlushMillis is the flush interval; 0 means Envoy's default.
	FlushMillis int64 `json:"flushMillis,omitempty"`
	// Datadog selects the DogStatsD format, which sends tags separately from metric names.
	Datadog bool `json:"datadog,omitempty"`
	// EntityID is the value of the DogStatsD tag dd.internal.entity_id; "" omits the tag.
	EntityID string `json:"entityId,omitempty"`
}

// Listener is one address that Envoy listens on.
type Listener struct {
	// Name is unique. The same source object always gives the same name.
	Name    string `json:"name"`
	Address string `json:"address"`
	Port    uint32 `json:"port"`
	// Service names the Service of a Gateway that has its own. Port is then the public port, which that Service maps to BindPort.
	// See Socket.
	Service  string `json:"service,omitempty"`
	BindPort uint32 `json:"bindPort,omitempty"`
	// UDP listeners carry HTTP/3, or forward datagrams to the clusters of their only chain if that is a TCPChain.
	UDP bool `json:"udp,omitempty"`
	// ProxyProtocol expects a PROXY protocol header before any TLS handshake.
	ProxyProtocol bool `json:"proxyProtocol,omitempty"`
	// TLSInspector enables the listener filter that reads SNI. It is set on every TLS listener, even without TLS hosts,
	// because adding it with the first host would drain the listener.
	TLSInspector bool `json:"tlsInspector,omitempty"`
	// LogFailedHandshakes writes a line for each failed TLS handshake. It needs TLSInspector.
	LogFailedHandshakes bool `json:"logFailedHandshakes,omitempty"`
	// BufferLimit is per_connection_buffer_limit_bytes; 0 means Envoy's default.
	BufferLimit uint32 `json:"bufferLimit,omitempty"`
	// Chains are sorted by name; no two have an equal Match.
	Chains  []*FilterChain `json:"chains,omitempty"`
	Origins []Origin       `json:"origins"`
	// SharingGateways are served on a listener of Ingresses. Translators see them among the origins of the listener and its chains.
	// Origins lacks them, because a Gateway is not responsible for the certificates and errors of Ingresses.
	SharingGateways []Origin `json:"-"`
}

// FilterChain serves a subset of a listener's connections, such as those in clear text or those for one server name.
// Exactly one of HTTP and TCP is set.
type FilterChain struct {
	// Name is derived from the host. It must be stable, because renaming a filter chain drains its connections.
	Name  string         `json:"name"`
	Match ChainMatch     `json:"match"`
	TLS   *DownstreamTLS `json:"tls,omitempty"`
	HTTP  *HTTPChain     `json:"http,omitempty"`
	TCP   *TCPChain      `json:"tcp,omitempty"`
	// Origins are the objects that need the filter chain, such as Hosts or TCPMappings.
	Origins []Origin `json:"origins"`
	// PublicPort is the port at which clients reach a Gateway's listener. It is 0 for other chains.
	PublicPort uint32 `json:"-"`
	// Sources has the client settings of the chain and its listener, and a Host's TLS settings.
	Sources *Sources `json:"-"`
}

// ProxiesDatagrams reports whether the listener forwards UDP instead of serving HTTP/3.
func (l *Listener) ProxiesDatagrams() bool {
	return l.UDP && len(l.Chains) == 1 && l.Chains[0].TCP != nil
}

// RouteOrigins returns the routes of a TCP chain of the listener. They follow the object that opens the port, which may be a
// TCPMapping for another server name.
func (c *FilterChain) RouteOrigins(l *Listener) []Origin {
	return c.Origins[min(1, len(l.Origins), len(c.Origins)):]
}

// ServesHTTPS reports whether the clients of an HTTP chain use TLS, also if a load balancer ends it.
func (c *FilterChain) ServesHTTPS() bool { return c.TLS != nil || c.HTTP.TLSTerminated }

// ChainMatch selects connections. The zero value matches every connection.
type ChainMatch struct {
	// ServerNames are SNI names, exact or "*.suffix"; sorted.
	ServerNames []string `json:"serverNames,omitempty"`
	// Transport is "tls", "raw_buffer", "quic" or "" (any).
	Transport string `json:"transport,omitempty"`
}

// DownstreamTLS terminates TLS. It refers to certificates by the names of Secrets, and never contains them.
type DownstreamTLS struct {
	// Certificates names the Program's Secrets that hold the server certificates.
	Certificates []string `json:"certificates,omitempty"`
	// Validation names the Program's Secret with the CA certificates and optional revocation list that verify client
	// certificates; "" for none.
	Validation string `json:"validation,omitempty"`
	// RequireClientCertificate rejects clients without a certificate.
	RequireClientCertificate bool `json:"requireClientCertificate,omitempty"`
	// VerifySAN, if not empty, admits only the certificates with one of these DNS names, URIs or IP addresses; sorted.
	// It needs Validation, and excludes AcceptUntrusted.
	VerifySAN []string `json:"verifySan,omitempty"`
	// AcceptUntrusted also accepts clients whose certificate fails verification against Validation.
	AcceptUntrusted bool      `json:"acceptUntrusted,omitempty"`
	Params          TLSParams `json:"params,omitzero"`
}

// VerifiesClients reports whether every client needs a certificate of the CAs in Validation. t may be nil.
func (t *DownstreamTLS) VerifiesClients() bool {
	return t != nil && t.RequireClientCertificate && t.Validation != "" && !t.AcceptUntrusted
}

// TLSParams are the settings that apply to both downstream and upstream TLS.
type TLSParams struct {
	// MinVersion and MaxVersion are "1.0" to "1.3", "" for Envoy's default.
	MinVersion string `json:"minVersion,omitempty"`
	MaxVersion string `json:"maxVersion,omitempty"`
	// CipherSuites and Curves use Envoy's names, in the order that the user gave.
	CipherSuites []string `json:"cipherSuites,omitempty"`
	Curves       []string `json:"curves,omitempty"`
	// ALPN protocols in order of preference.
	ALPN []string `json:"alpn,omitempty"`
}

// HTTPChain configures the HTTP connection manager of a filter chain.
type HTTPChain struct {
	// RouteConfig names a RouteConfig of the Program.
	RouteConfig string `json:"routeConfig"`
	// Label is the chain's key in the Sources of its RouteConfig, or "". The chain sets LabelHeader to it before routing.
	Label string `json:"-"`
	// StatPrefix is the prefix of the chain's statistics. It must be stable, because a change drains the listener.
	StatPrefix string `json:"statPrefix"`
	// TrustedHops is xff_num_trusted_hops (Listener l7Depth).
	TrustedHops uint32 `json:"trustedHops,omitempty"`
	// TrustedProxies, if it has ranges, replaces TrustedHops and HTTPSettings.UseRemoteAddress.
	TrustedProxies TrustedProxies `json:"trustedProxies,omitzero"`
	// ProtectForwardingHeaders discards forwarded, x-real-ip and x-forwarded-for, -host, -port and -prefix unless the peer is in
	// TrustedProxies. It has no effect with TrustedHops, or without HTTPSettings.UseRemoteAddress.
	ProtectForwardingHeaders bool `json:"protectForwardingHeaders,omitempty"`
	// RemoveRequestHeaders are removed before routing. The names are in lower case, and separated by commas.
	RemoveRequestHeaders string `json:"removeRequestHeaders,omitempty"`
	// TLSTerminated gives every request the scheme https, because a load balancer has ended its TLS. The connection is still clear text.
	TLSTerminated bool `json:"tlsTerminated,omitempty"`
	// ForwardedPort, unless it is 0, replaces x-forwarded-port before routing. The request's host then replaces x-forwarded-host.
	// If a trusted proxy supplies the scheme, guards and backends get that proxy's port instead.
	ForwardedPort uint32 `json:"forwardedPort,omitempty"`
	// KeepsClaimedProto copies a request's x-forwarded-proto to ClaimedProtoHeader before Envoy overwrites it.
	KeepsClaimedProto bool `json:"-"`
	// HealthPath is a path that gets status 200 on every host before all filters, or 503 while Envoy drains; "" for none.
	HealthPath string `json:"healthPath,omitempty"`
	// StripTrailingHostDot routes "example.com." as "example.com".
	StripTrailingHostDot bool `json:"stripTrailingHostDot,omitempty"`
	// ResetInvalidStreams ends only the stream of an invalid HTTP/2 request, instead of its connection.
	ResetInvalidStreams bool `json:"resetInvalidStreams,omitempty"`
	// MaxConcurrentStreams of HTTP/2; 0 means Envoy's default.
	MaxConcurrentStreams uint32 `json:"maxConcurrentStreams,omitempty"`
	// Settings are shared by all chains that one object configures, such as the Module resource. They are never nil.
	Settings *HTTPSettings `json:"settings"`
	// Filters run in this order. The router filter is not listed, and always runs last.
	Filters []*Filter `json:"filters,omitempty"`
	// AccessLogs are used in addition to those in Settings, and are listed before them.
	AccessLogs []AccessLog `json:"accessLogs,omitempty"`
	// Tracing is nil if requests are not traced.
	Tracing *Tracing `json:"tracing,omitempty"`
}

// OverwritesForwardedProto reports whether Envoy sets x-forwarded-proto from the connection for every request. c may be nil.
// It does not consider TLSTerminated, which replaces the header afterwards.
func (c *HTTPChain) OverwritesForwardedProto() bool {
	return c != nil && c.TrustedHops == 0 && c.TrustedProxies.Ranges == "" && c.Settings != nil && c.Settings.UseRemoteAddress
}

// TrustedProxies are the peers that may report a client's address. For any other peer, the client address is the peer's own.
type TrustedProxies struct {
	// Ranges are sorted CIDR ranges, separated by commas.
	Ranges string `json:"ranges,omitempty"`
	// Header holds the client address; "" means x-forwarded-for.
	Header string `json:"header,omitempty"`
}

// HTTPSettings are the HTTP connection manager settings that the Module resource sets for all filter chains. Field names
// follow envoy.extensions.filters.network.http_connection_manager.v3. Zero values select Envoy's defaults unless noted.
type HTTPSettings struct {
	// UseRemoteAddress is Envoy's use_remote_address. The front end sets it by default, as Emissary does.
	UseRemoteAddress             bool        `json:"useRemoteAddress,omitempty"`
	ServerName                   string      `json:"serverName,omitempty"`
	StripMatchingHostPort        bool        `json:"stripMatchingHostPort,omitempty"`
	MergeSlashes                 bool        `json:"mergeSlashes,omitempty"`
	RejectEscapedSlashes         bool        `json:"rejectEscapedSlashes,omitempty"`
	AcceptHTTP10                 bool        `json:"acceptHttp10,omitempty"`
	AllowChunkedLength           bool        `json:"allowChunkedLength,omitempty"`
	PreserveExternalRequestID    bool        `json:"preserveExternalRequestId,omitempty"`
	ProperCase                   bool        `json:"properCase,omitempty"`
	HeaderCaseOverrides          []string    `json:"headerCaseOverrides,omitempty"`
	HeadersWithUnderscoresAction string      `json:"headersWithUnderscoresAction,omitempty"`
	MaxRequestHeadersKB          uint32      `json:"maxRequestHeadersKb,omitempty"`
	MaxRequestHeaders            uint32      `json:"maxRequestHeaders,omitempty"`
	IdleTimeoutMillis            *int64      `json:"idleTimeoutMillis,omitempty"`
	SuppressEnvoyHeaders         bool        `json:"suppressEnvoyHeaders,omitempty"`
	ForwardClientCertDetails     string      `json:"forwardClientCertDetails,omitempty"`
	SetCurrentClientCertDetails  []string    `json:"setCurrentClientCertDetails,omitempty"`
	AccessLogs                   []AccessLog `json:"accessLogs,omitempty"`
	Origins                      []Origin    `json:"origins,omitempty"`
	// Sources has the settings that the Module resource or defaults.yaml of the ConfigMap chancery-defaults supplies.
	Sources *Sources `json:"-"`
	// LenientHTTP1 makes AcceptHTTP10 also accept a request without a Host header.
	LenientHTTP1 bool `json:"lenientHttp1,omitempty"`
	// RedirectEscapedSlashes redirects a path with %2F or %5C to its unescaped form, unless RejectEscapedSlashes is set.
	RedirectEscapedSlashes bool `json:"redirectEscapedSlashes,omitempty"`
	// MaxConnectionMillis and MaxRequestsPerConnection are the age and the count at which Envoy asks a client to reconnect.
	MaxConnectionMillis      int64  `json:"maxConnectionMillis,omitempty"`
	MaxRequestsPerConnection uint32 `json:"maxRequestsPerConnection,omitempty"`
}

// AccessLog is one access log sink. Type is "file", "grpc_http" or "grpc_tcp" (envoy.service.accesslog.v3).
type AccessLog struct {
	Type string `json:"type"`
	Path string `json:"path,omitempty"`
	// Cluster names the access log service for the gRPC types, and LogName identifies this log to that service.
	// FlushMillis and FlushBytes limit how long and how much Envoy buffers before it sends entries; 0 selects Envoy's
	// default.
	Cluster     string `json:"cluster,omitempty"`
	LogName     string `json:"logName,omitempty"`
	FlushMillis int64  `json:"flushMillis,omitempty"`
	FlushBytes  uint32 `json:"flushBytes,omitempty"`
	// RequestHeaders, ResponseHeaders and Trailers are logged in addition to the standard fields (grpc_http only).
	RequestHeaders  []string `json:"requestHeaders,omitempty"`
	ResponseHeaders []string `json:"responseHeaders,omitempty"`
	Trailers        []string `json:"trailers,omitempty"`
	// Origins are set if a separate object, such as a LogService, defines the log.
	Origins []Origin `json:"origins,omitempty"`
	// Format is a text format that includes its final newline. JSON maps field names to formats. If both are empty, Envoy
	// uses its default format.
	Format string            `json:"format,omitempty"`
	JSON   map[string]string `json:"json,omitempty"`
	// NestedJSON holds further JSON fields whose values are not strings.
	NestedJSON map[string]any `json:"nestedJson,omitempty"`
	// TypedJSON logs numbers and booleans with their JSON types instead of as strings.
	TypedJSON bool `json:"typedJson,omitempty"`
	// Level is "Errors" to log only a status of 400 or more or a response flag, "Off" to log nothing, or "" to log everything.
	Level string `json:"level,omitempty"`
	// RouteLevels also omits the requests that the logLevel of their route excludes.
	RouteLevels bool `json:"routeLevels,omitempty"`
}

// TCPChain proxies a connection to weighted clusters.
type TCPChain struct {
	StatPrefix string `json:"statPrefix"`
	// Clusters has at least one member; weights are relative.
	Clusters []WeightedCluster `json:"clusters"`
	// IdleTimeoutMillis is the idle timeout of a connection. nil selects Envoy's default of one hour, and 0 disables the
	// timeout.
	IdleTimeoutMillis *int64      `json:"idleTimeoutMillis,omitempty"`
	AccessLogs        []AccessLog `json:"accessLogs,omitempty"`
	// Features are address rules that a connection must all pass. On a UDP listener, so must each datagram.
	Features []*Feature `json:"features,omitempty"`
	// Listener names the listener of the Gateway or ListenerSet that is the first origin of the chain.
	Listener string `json:"-"`
}

// RouteConfig is one RDS resource.
type RouteConfig struct {
	Name string `json:"name"`
	// VirtualHosts are sorted by name. No domain appears in more than one.
	VirtualHosts []*VirtualHost `json:"virtualHosts"`
	// IgnorePort ignores the port in the Host header when Envoy selects the virtual host.
	IgnorePort bool     `json:"ignorePort,omitempty"`
	Origins    []Origin `json:"origins,omitempty"`
	// Sources are the route configurations that were merged into this one, by label. Only the back end's input has them.
	Sources map[string]*RouteConfig `json:"-"`
	// Labels has the label of each host name and "*.suffix" that one of the Sources serves.
	Labels map[string]string `json:"-"`
}

const (
	// LabelHeader is the request header for HTTPChain.Label. Backends do not receive it.
	LabelHeader = "x-chancery-chain"
	// SharedConfigMark is in the name of a RouteConfig with Sources. Their names start with the text before it.
	SharedConfigMark = "#"
)

// VirtualHost holds the routes of the hosts in Domains; several hosts with the same routes share one.
type VirtualHost struct {
	Name string `json:"name"`
	// Domains are exact names, "*.suffix", "prefix.*" or "*", as in Envoy. They are sorted and in lower case.
	Domains []string `json:"domains"`
	// Routes are in order of precedence. The first matching route serves the request.
	Routes []*Route `json:"routes,omitempty"`
	// HTTP3Port is the HTTP/3 port that each response advertises in its Alt-Svc header; 0 for none.
	HTTP3Port uint32 `json:"http3Port,omitempty"`
	// Listener names the listener of the Gateway or ListenerSet in Origins.
	Listener string `json:"-"`
	// PortOwner is set for a tenant's host that inherits the guards of the port.
	PortOwner PortOwner `json:"-"`
	// Parents is set on the listeners that a Gateway shares with Ingresses. It has the Gateways, listener and Host whose policies
	// apply, from the widest to the narrowest.
	Parents []PortOwner `json:"-"`
	// Origins are the Host objects.
	Origins []Origin `json:"origins,omitempty"`
}
