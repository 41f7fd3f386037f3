// Package effective derives input.route and input.host from the linked IR, and tracks which source objects a change of
// the IR affects. The JSON form of the types in this file is a published contract; their tags generate its schema.
package effective

// Version identifies the schema. Fields may be added within a version.
const Version = "chancery.dev/guardrails/v1"

// Origin identifies the source object.
type Origin struct {
	Group           string            `json:"group"`
	Kind            string            `json:"kind"`
	Namespace       string            `json:"namespace"`
	Name            string            `json:"name"`
	Labels          map[string]string `json:"labels"`
	Annotations     map[string]string `json:"annotations"`
	AuthorNamespace string            `json:"author_namespace" doc:"Namespace of the annotated object, or of the input of a Wasm module, that defines the source object; otherwise equal to namespace"`
	Platform        bool              `json:"platform,omitzero" doc:"True if author_namespace is a platform namespace"`

	Source SourceObject `json:"source" doc:"The custom object from which a Wasm module generated the object; otherwise the object itself"`
}

// SourceObject is input.origin.source.
type SourceObject struct {
	Group       string            `json:"group"`
	Kind        string            `json:"kind"`
	Namespace   string            `json:"namespace"`
	Name        string            `json:"name"`
	Labels      map[string]string `json:"labels"`
	Annotations map[string]string `json:"annotations"`
}

// Route is input.route.
type Route struct {
	Protocol         string   `json:"protocol" oneof:"http grpc tcp tls udp" doc:"tls is a TCP route that is selected by SNI"`
	Action           string   `json:"action" oneof:"forward redirect respond mirror" doc:"forward sends requests to backends; respond returns a fixed response"`
	Served           bool     `json:"served" doc:"False if no listener serves the route"`
	Hosts            []string `json:"hosts" doc:"Host names and wildcards on which the route is served; requested_hosts if it is not served"`
	RequestedHosts   []string `json:"requested_hosts" doc:"Host names and wildcards that the route asks for"`
	Ports            []uint32 `json:"ports"`
	Cleartext        bool     `json:"cleartext" doc:"True if a client can use the route without TLS"`
	Challenge        bool     `json:"challenge" doc:"True if the route serves only ACME HTTP-01 challenges, without rewriting the path. It inherits only the timeouts of RoutePolicies"`
	BypassesRedirect bool     `json:"bypasses_redirect,omitzero" doc:"True if a Wasm module makes the route cleartext although its host redirects or rejects clear text"`

	Parents []Parent `json:"parents" doc:"Listeners that serve the route, or the closed listeners of Gateways and ListenerSets on which it waits"`

	Match    *Match    `json:"match,omitzero" doc:"Absent for tcp, tls and udp"`
	Rewrite  *Rewrite  `json:"rewrite,omitzero" doc:"Absent unless the route rewrites the path or host"`
	Redirect *Redirect `json:"redirect,omitzero" doc:"Absent unless the route redirects. Absent parts come from the request"`
	Status   uint32    `json:"status,omitzero" doc:"Status code of a redirect or direct response"`
	Regexes  []Regex   `json:"regexes" doc:"Every regular expression in the match, rewrite and redirect"`
	Backends []Backend `json:"backends" doc:"Every destination, including mirrors"`
	Weight   *int      `json:"weight,omitzero" doc:"Percentage that the source object asks for in a split with other routes"`

	Timeout        *int64   `json:"timeout_ms,omitzero" doc:"Request timeout, or the perTryTimeout that replaces the default of an Ingress; 0 means unlimited. Absent unless the route forwards HTTP"`
	TimeoutOmitted bool     `json:"timeout_omitted" doc:"True if timeout_ms is a default because neither a Mapping or Gateway API route nor a RoutePolicy sets one. For an Ingress, only if it has no timeout"`
	ConnectTimeout int64    `json:"connect_timeout_ms,omitzero" doc:"Longest connect timeout of the backends"`
	IdleTimeout    *int64   `json:"idle_timeout_ms,omitzero" doc:"Absent if Envoy's default applies; 0 means unlimited"`
	IdleImplied    bool     `json:"idle_timeout_implied,omitzero" doc:"True if idle_timeout_ms is 0 only because a request timeout of 0 turned it off"`
	Retries        *Retries `json:"retries,omitzero" doc:"Absent without a retry policy"`
	Defaults       []string `json:"module_defaults,omitzero" oneof:"timeout_ms idle_timeout_ms connect_timeout_ms retries" doc:"Fields whose value is the default of a Wasm module, which the author did not ask for"`

	Response   *Response   `json:"response,omitzero" doc:"Fixed response of a RoutePolicy"`
	ErrorPages []ErrorPage `json:"error_pages" doc:"One entry for each replaced status, from errorPages or error_response_overrides"`
	AccessLog  string      `json:"access_log,omitzero" oneof:"Errors Off" doc:"Level to which a RoutePolicy reduces the access log. Absent if the route has the installation's level"`
	GRPCWeb    bool        `json:"grpc_web" doc:"True if gRPC-Web requests are translated to gRPC"`

	CORS           *CORS           `json:"cors,omitzero" doc:"Absent without a CORS policy"`
	Compression    []string        `json:"compression" oneof:"br gzip zstd" doc:"Encodings with which responses are compressed"`
	BodyLimit      int64           `json:"body_limit_bytes,omitzero" doc:"Largest request body; absent without a limit"`
	BodyBuffered   bool            `json:"body_buffered" doc:"True if the route or the Module resource buffers each request body"`
	Upgrades       []string        `json:"upgrades" doc:"Allowed protocol upgrades in lower case, such as websocket"`
	CircuitBreaker *CircuitBreaker `json:"circuit_breaker,omitzero" doc:"Highest limits of the backends, without mirrors. Absent unless the route forwards"`
	LoadBalancer   *LoadBalancer   `json:"load_balancer,omitzero" doc:"Load balancer of the first backend. Absent unless the route forwards"`

	HeaderChanges []HeaderChange `json:"header_changes" doc:"Changes of the route and of its backends"`
	Auth          Auth           `json:"auth"`
	IPRules       IPRules        `json:"ip_rules"`
	RateLimit     RateLimit      `json:"rate_limit"`
	Guards        []Guard        `json:"guards" doc:"Guards from RoutePolicies, Gateway API filters and Wasm modules; a request must pass all of them"`

	RestrictedPaths []RestrictedPaths `json:"restricted_paths" doc:"Guards that cover only some paths. They do not count for guards or ip_rules"`

	TakesFrom []OtherRoute `json:"takes_from,omitzero" doc:"Routes of other owners that would get some of this route's requests without its object. An owner is a tenant, or else a namespace. Absent in a tenant's policy"`
}

// OtherRoute is a route of another owner.
type OtherRoute struct {
	Kind        string            `json:"kind"`
	Namespace   string            `json:"namespace"`
	Name        string            `json:"name"`
	Tenant      string            `json:"tenant" doc:"Empty without a Tenant"`
	Platform    bool              `json:"platform" doc:"True in a platform namespace"`
	Annotations map[string]string `json:"annotations" doc:"For a generated object, also those of its custom object"`
	Host        string            `json:"host" doc:"Host name or wildcard that the other route asks for"`
	Path        string            `json:"path" doc:"Its match.path; empty for tcp, tls and udp"`
}

// RestrictedPaths is one restrictedPaths guard.
type RestrictedPaths struct {
	Prefixes []string      `json:"prefixes" doc:"Without a trailing slash"`
	Allow    []string      `json:"ip_allow" doc:"CIDR ranges; empty allows no client"`
	Sources  []GuardSource `json:"sources" doc:"Objects that configure the guard"`
}

// Parent is a listener that serves a route or host.
type Parent struct {
	Kind      string `json:"kind" oneof:"Gateway ListenerSet Listener" doc:"Kind of the object that declares the listener"`
	Namespace string `json:"namespace"`
	Name      string `json:"name"`
	Listener  string `json:"listener" doc:"Name of the listener; equal to name for a Listener resource"`
	Port      uint32 `json:"port"`
	Gateway   string `json:"gateway" doc:"The Gateway as namespace/name, also for a ListenerSet; empty for a Listener resource"`
}

// Response is a fixed response.
type Response struct {
	Status      uint32 `json:"status"`
	Body        string `json:"body"`
	ContentType string `json:"content_type" doc:"Empty for the default, text/plain"`
}

// ErrorPage replaces the error responses with one status.
type ErrorPage struct {
	Status      uint32 `json:"status"`
	From        string `json:"from" oneof:"Gateway Backend Any"`
	Body        string `json:"body" doc:"Empty for a JSON format or a file"`
	ContentType string `json:"content_type" doc:"Empty for the default"`
}

// CORS is the cross-origin policy.
type CORS struct {
	Origins       []string `json:"origins" doc:"Exact origins, or *"`
	OriginRegexes []string `json:"origin_regexes" doc:"Regular expressions, including those generated from wildcard origins"`
	AnyOrigin     bool     `json:"any_origin" doc:"True if every host is allowed, as with * or https://*"`
	Credentials   bool     `json:"credentials"`
	Methods       []string `json:"methods"`
	Headers       []string `json:"headers" doc:"In lower case"`
	ExposeHeaders []string `json:"expose_headers" doc:"In lower case"`
	MaxAge        *int64   `json:"max_age_seconds,omitzero"`
}

// CircuitBreaker holds the limits for the route's priority, with Envoy's defaults.
type CircuitBreaker struct {
	Configured         bool   `json:"configured" doc:"False if a backend has only Envoy's defaults"`
	MaxConnections     uint32 `json:"max_connections"`
	MaxPendingRequests uint32 `json:"max_pending_requests"`
	MaxRequests        uint32 `json:"max_requests"`
	MaxRetries         uint32 `json:"max_retries"`
}

// LoadBalancer describes how an endpoint is selected.
type LoadBalancer struct {
	Policy             string        `json:"policy" oneof:"round_robin least_request ring_hash maglev"`
	Hash               []AffinityKey `json:"hash" doc:"Keys of ring_hash and maglev"`
	SessionPersistence *AffinityKey  `json:"session_persistence,omitzero"`
}

// AffinityKey is the part of a request that selects its endpoint.
type AffinityKey struct {
	Type string `json:"type" oneof:"cookie header client_address query"`
	Name string `json:"name" doc:"Name of the cookie, or of the header in lower case"`
}

// Guard is one guard of a single route.
type Guard struct {
	Type        string        `json:"type" oneof:"addresses localRateLimit jwt oidc apiKey basicAuth externalAuth authorization custom"`
	Description string        `json:"description" doc:"For messages; the wording may change"`
	FailOpen    bool          `json:"fail_open"`
	Sources     []GuardSource `json:"sources" doc:"Objects that configure the guard"`
	Services    []Backend     `json:"services" doc:"JWKS, token and authorization servers that Envoy calls"`
	Providers   []JWTProvider `json:"providers" doc:"Accepted issuers of a jwt guard, or of the ID token of an oidc guard"`

	Anonymous            bool              `json:"anonymous,omitzero" doc:"True for an optional JWT, which admits requests without a token. Only in auth.optional"`
	SkipFrom             []string          `json:"skip_from,omitzero" doc:"CIDR ranges of the clients that skip the guard. Only in auth.optional, and for a rate limit"`
	Context              map[string]string `json:"context_extensions,omitzero" doc:"Context that an externalAuth guard sends"`
	ClientAuthentication string            `json:"client_authentication,omitzero" oneof:"Basic Post" doc:"How an oidc guard sends its client secret"`

	PathPrefix        string `json:"path_prefix,omitzero" doc:"pathPrefix of an externalAuth guard"`
	KeepMethodAndHost bool   `json:"keep_method_and_host,omitzero" doc:"True if an externalAuth guard calls an exact URL with the request's method and host"`
	Require200        bool   `json:"require_200,omitzero" doc:"True if an externalAuth guard sets require200"`
	StatusOnError     uint32 `json:"status_on_error,omitzero" doc:"Status while the server of an externalAuth guard is unavailable. Absent for the default, 403"`
	SignInURL         string `json:"sign_in_url,omitzero" doc:"URL to which an externalAuth guard redirects after a 401"`

	Allow []AuthorizationRule `json:"allow,omitzero" doc:"Rules of an authorization guard, of which a request must match one. Absent if it needs none"`
	Deny  []AuthorizationRule `json:"deny,omitzero" doc:"Rules of an authorization guard that reject a request"`
}

// AuthorizationRule matches a request that meets all of its conditions.
type AuthorizationRule struct {
	Claims    []IdentityCondition `json:"claims"`
	Headers   []IdentityCondition `json:"headers" doc:"Identity headers, with names in lower case"`
	Addresses []string            `json:"addresses" doc:"CIDR ranges; empty matches every client"`
}

// IdentityCondition matches a claim or header that has one of the values or suffixes.
type IdentityCondition struct {
	Name     string   `json:"name"`
	Values   []string `json:"values"`
	Suffixes []string `json:"suffixes"`
}

// GuardSource identifies the object that configures a guard.
type GuardSource struct {
	Kind      string `json:"kind"`
	Namespace string `json:"namespace"`
	Name      string `json:"name"`
}

// JWTProvider is one accepted issuer of tokens.
type JWTProvider struct {
	Issuer    string              `json:"issuer" doc:"Empty if the issuer is not checked"`
	Audiences []string            `json:"audiences"`
	Claims    map[string][]string `json:"required_claims"`
}

// Match is the request condition, apart from the host.
type Match struct {
	Type       string       `json:"type" oneof:"prefix segments exact regex" doc:"segments is a prefix of whole path segments"`
	Path       string       `json:"path" doc:"The path, prefix or regular expression"`
	IgnoreCase bool         `json:"ignore_case"`
	Headers    []ValueMatch `json:"headers" doc:"The method is the header :method"`
	Query      []ValueMatch `json:"query"`
}

// ValueMatch is a condition on a header or query parameter.
type ValueMatch struct {
	Name   string `json:"name"`
	Type   string `json:"type" oneof:"exact prefix suffix regex present"`
	Value  string `json:"value"`
	Invert bool   `json:"invert"`
}

// Rewrite describes changes to the request target.
type Rewrite struct {
	Prefix       *string `json:"prefix,omitzero"`
	Pattern      string  `json:"pattern,omitzero"`
	Substitution string  `json:"substitution,omitzero"`
	Host         string  `json:"host,omitzero"`
	AutoHost     bool    `json:"auto_host,omitzero"`
}

// Redirect is the redirect target. Absent parts come from the request.
type Redirect struct {
	Scheme string `json:"scheme,omitzero"`
	Host   string `json:"host,omitzero"`
	Port   uint32 `json:"port,omitzero"`
	Path   string `json:"path,omitzero"`
}

// Regex is one regular expression.
type Regex struct {
	Pattern string `json:"pattern"`
	Field   string `json:"field" doc:"Field of the source object, for the path of a result"`
}

// Backend is one resolved destination.
type Backend struct {
	Namespace   string  `json:"namespace" doc:"Empty if the destination is not in a known namespace"`
	Service     string  `json:"service" doc:"Empty if the destination is not a Kubernetes Service"`
	Address     string  `json:"address" doc:"DNS name or IP address, after following ExternalName Services"`
	Port        uint32  `json:"port"`
	External    bool    `json:"external" doc:"True unless the destination is a Service of this cluster"`
	Loopback    bool    `json:"loopback" doc:"True if the address names the proxy itself"`
	TLS         bool    `json:"tls" doc:"True if the connection uses TLS, including passthrough"`
	TLSVerified bool    `json:"tls_verified" doc:"True if Envoy verifies the backend's certificate"`
	Share       float64 `json:"share" doc:"Percentage of the matching requests"`
	Primary     bool    `json:"primary" doc:"True for the first backend of a rule that lists several"`
	Mirror      bool    `json:"mirror"`
	Standby     bool    `json:"standby,omitzero" doc:"True if it gets requests only while another backend has no ready endpoints. Its share is 0"`
	Field       string  `json:"field" doc:"Field of the source object, for the path of a result"`

	HTTPVersion   string `json:"http_version,omitzero" oneof:"http2 client negotiated" doc:"Absent for HTTP/1.1"`
	IdleTimeout   *int64 `json:"idle_timeout_ms,omitzero" doc:"Idle timeout of connections. Absent if Envoy's default applies; 0 means unlimited"`
	TCPKeepalive  bool   `json:"tcp_keepalive,omitzero"`
	SlowStart     int64  `json:"slow_start_ms,omitzero"`
	ProxyProtocol uint32 `json:"proxy_protocol,omitzero" doc:"Version of the PROXY header; absent without one"`
	HealthCheck   string `json:"health_check,omitzero" oneof:"http grpc tcp" doc:"Protocol of the first health check"`
}

// Retries is the retry policy, including the request headers with which the route changes it.
type Retries struct {
	Attempts      uint32   `json:"attempts" doc:"Number of retries after the first try; 4294967295 if each request can set it"`
	On            []string `json:"on" doc:"Envoy retry_on conditions"`
	PerTryTimeout *int64   `json:"per_try_timeout_ms,omitzero"`
	MaxBodyBytes  uint32   `json:"max_body_bytes,omitzero" doc:"Bytes of each request body that Envoy keeps in memory for retries; absent if not set"`
}

// HeaderChange is one change to a header.
type HeaderChange struct {
	Direction string `json:"direction" oneof:"request response"`
	Action    string `json:"action" oneof:"set add remove"`
	Name      string `json:"name" case:"lower" doc:"In lower case"`
	Value     string `json:"value"`
	Secret    string `json:"secret,omitzero" doc:"Name of the Secret of requestHeaders.fromSecret. The value is then empty."`
	Field     string `json:"field" doc:"Field of the source object, for the path of a result"`
}

// Auth describes how clients are authenticated.
type Auth struct {
	Required          bool              `json:"required" doc:"True if external or client_certificate is true, or methods is not empty"`
	Methods           []string          `json:"methods" oneof:"jwt oidc apiKey basicAuth externalAuth" doc:"Types of the guards that authenticate"`
	External          bool              `json:"external" doc:"True if the AuthService checks requests"`
	FailOpen          bool              `json:"fail_open" doc:"True if requests pass unauthenticated while the authorization services are unavailable"`
	Bypassed          bool              `json:"bypassed" doc:"True if the route turns the AuthService off"`
	ClientCertificate bool              `json:"client_certificate" doc:"True if a verified client certificate is required"`
	Context           map[string]string `json:"context"`
	Optional          []Guard           `json:"optional" doc:"Optional JWTs, and logins that some clients skip. They do not count for required, methods or guards"`
}

// IPRules are client address ranges in CIDR notation.
type IPRules struct {
	Allow []string `json:"allow" doc:"CIDR ranges; empty allows every client"`
	Deny  []string `json:"deny"`
}

// RateLimit describes global and local rate limiting.
type RateLimit struct {
	Enabled     bool             `json:"enabled" doc:"True if a rate limit service checks requests"`
	Domain      string           `json:"domain"`
	Descriptors [][]string       `json:"descriptors" doc:"The entry keys of each descriptor"`
	Unused      []string         `json:"unused_domains" doc:"Domains for which the route has labels but no rate limit service"`
	Local       []LocalRateLimit `json:"local" doc:"Limits that each Envoy enforces by itself"`
}

// LocalRateLimit is one token bucket.
type LocalRateLimit struct {
	Requests         uint32   `json:"requests"`
	Interval         int64    `json:"interval_ms"`
	Burst            uint32   `json:"burst"`
	PerClientAddress bool     `json:"per_client_address"`
	PerHeader        string   `json:"per_header"`
	SkipFrom         []string `json:"skip_from,omitzero" doc:"CIDR ranges of the clients that skip the limit"`
}

// Host is input.host.
type Host struct {
	Name      string   `json:"name" doc:"Host name or wildcard, without a port"`
	Protocol  string   `json:"protocol" oneof:"http tls"`
	Served    bool     `json:"served" doc:"False if no listener serves the host"`
	Ports     []uint32 `json:"ports"`
	Parents   []Parent `json:"parents" doc:"The Gateway or ListenerSet listener that is the host, or the Listener resources that serve it"`
	TLS       *HostTLS `json:"tls,omitzero" doc:"Absent unless the gateway terminates TLS"`
	Cleartext string   `json:"cleartext" oneof:"route redirect reject" doc:"Action for requests that the listener considers insecure; also redirect if all of the host's clear-text listeners have httpsRedirect"`
	Challenge bool     `json:"challenge" doc:"True for the host that an Ingress with only ACME challenges gets if no other host has its name"`

	MergeSlashes           bool   `json:"merge_slashes,omitzero" doc:"Absent unless every port of the host merges repeated slashes"`
	EscapedSlashes         string `json:"escaped_slashes,omitzero" oneof:"redirect reject" doc:"Absent if a port of the host keeps %2F in paths"`
	HeadersWithUnderscores string `json:"headers_with_underscores,omitzero" oneof:"drop reject" doc:"Absent if a port of the host allows such headers"`
}

// HostTLS holds the TLS settings of a host.
type HostTLS struct {
	MinVersion        string   `json:"min_version,omitzero" oneof:"1.0 1.1 1.2 1.3" doc:"May be absent while the host fails closed"`
	MaxVersion        string   `json:"max_version,omitzero" oneof:"1.0 1.1 1.2 1.3"`
	CipherSuites      []string `json:"cipher_suites" doc:"Empty for Envoy's defaults"`
	ALPN              []string `json:"alpn"`
	Certificates      []string `json:"certificates" doc:"Secrets as namespace/name"`
	ClientCertificate bool     `json:"client_certificate" doc:"True if a verified client certificate is required"`

	Details []Certificate `json:"certificate_details" doc:"The leaf certificate of each Secret. Certificates that Envoy reads from files are not listed"`
}

// Certificate holds public fields of a server certificate.
type Certificate struct {
	Secret       string   `json:"secret" doc:"As namespace/name"`
	Subject      string   `json:"subject" doc:"Distinguished name, such as CN=shop.example.com"`
	Issuer       string   `json:"issuer" doc:"Distinguished name, such as CN=Example CA,O=Example"`
	Names        []string `json:"names" doc:"DNS names in lower case, and IP addresses"`
	KeyType      string   `json:"key_type" oneof:"RSA ECDSA Ed25519"`
	KeyBits      int      `json:"key_bits,omitzero" doc:"Size of an RSA or ECDSA key"`
	NotBefore    string   `json:"not_before" doc:"RFC 3339, in UTC"`
	NotAfter     string   `json:"not_after" doc:"RFC 3339, in UTC"`
	ValidityDays int64    `json:"validity_days" doc:"From not_before to not_after, rounded up"`
}
