package sdk

// These types mirror package translators/ir, which documents each field and is too large to link into a module.

// Origin names a source object. Modules cannot write origins.
type Origin struct {
	Group     string `json:"group,omitzero"`
	Kind      string `json:"kind,omitzero"`
	Namespace string `json:"namespace,omitzero"`
	Name      string `json:"name,omitzero"`
}

// VirtualHost holds the routes of some domains, in order of precedence.
type VirtualHost struct {
	Name    string   `json:"name,omitzero"`
	Domains []string `json:"domains,omitzero"`
	Routes  []*Route `json:"routes,omitzero"`
	Origins []Origin `json:"origins,omitzero"`
	Unknown `json:"-"`
}

// Route is one entry of a route table. Exactly one of Forward, Redirect and Direct is set.
type Route struct {
	Name            string          `json:"name,omitzero"`
	Match           Match           `json:"match,omitzero"`
	Forward         *Forward        `json:"forward,omitzero"`
	Redirect        *Redirect       `json:"redirect,omitzero"`
	Direct          *DirectResponse `json:"direct,omitzero"`
	RequestHeaders  HeaderChanges   `json:"requestHeaders,omitzero"`
	ResponseHeaders HeaderChanges   `json:"responseHeaders,omitzero"`
	CORS            *CORS           `json:"cors,omitzero"`
	Own             bool            `json:"own,omitzero"`
	Features        []*Feature      `json:"features,omitzero"`
	Origins         []Origin        `json:"origins,omitzero"`
	// LogLevel is "Errors" or "Off" to reduce the route's access log. It requires Target.RouteLogLevels.
	LogLevel string `json:"logLevel,omitzero"`
	// DropUnderscores removes the client's headers whose names have an underscore. It requires HostHas(abi.FeatureClientHeaders).
	DropUnderscores bool `json:"dropUnderscores,omitzero"`
	Unknown         `json:"-"`
}

// Match is the condition of a route. PathKind is "prefix", "exact", "segments" or "regex" (RE2, matching the whole path).
type Match struct {
	PathKind   string       `json:"pathKind,omitzero"`
	Path       string       `json:"path,omitzero"`
	IgnoreCase bool         `json:"ignoreCase,omitzero"`
	Headers    []ValueMatch `json:"headers,omitzero"`
	Query      []ValueMatch `json:"query,omitzero"`
	Fraction   *Fraction    `json:"fraction,omitzero"`
	Unknown    `json:"-"`
}

// Fraction is a share of requests. Denominator is 100 or 1,000,000.
type Fraction struct {
	Numerator   uint32 `json:"numerator,omitzero"`
	Denominator uint32 `json:"denominator,omitzero"`
	Unknown     `json:"-"`
}

// ValueMatch compares a header or query parameter. Kind is "exact", "regex", "prefix", "suffix" or "present".
type ValueMatch struct {
	Name       string `json:"name,omitzero"`
	Kind       string `json:"kind,omitzero"`
	Value      string `json:"value,omitzero"`
	Invert     bool   `json:"invert,omitzero"`
	IgnoreCase bool   `json:"ignoreCase,omitzero"`
	Unknown    `json:"-"`
}

// Forward sends a request to clusters. A TimeoutMillis of 0 disables the timeout.
type Forward struct {
	Clusters          []WeightedCluster `json:"clusters,omitzero"`
	PrefixRewrite     *string           `json:"prefixRewrite,omitzero"`
	RegexRewrite      *RegexRewrite     `json:"regexRewrite,omitzero"`
	HostRewrite       string            `json:"hostRewrite,omitzero"`
	AutoHostRewrite   bool              `json:"autoHostRewrite,omitzero"`
	TimeoutMillis     int64             `json:"timeoutMillis,omitzero"`
	IdleTimeoutMillis *int64            `json:"idleTimeoutMillis,omitzero"`
	Retry             *RetryPolicy      `json:"retry,omitzero"`
	Priority          string            `json:"priority,omitzero"`
	Upgrades          []string          `json:"upgrades,omitzero"`
	Hash              []HashPolicy      `json:"hash,omitzero"`
	Unknown           `json:"-"`
}

// WeightedCluster is one destination with its relative weight.
type WeightedCluster struct {
	Cluster         string        `json:"cluster,omitzero"`
	Weight          uint32        `json:"weight,omitzero"`
	RequestHeaders  HeaderChanges `json:"requestHeaders,omitzero"`
	ResponseHeaders HeaderChanges `json:"responseHeaders,omitzero"`
	Unknown         `json:"-"`
}

// RegexRewrite replaces the part of the path that Pattern matches. Substitution may use \1 to \9.
type RegexRewrite struct {
	Pattern      string `json:"pattern,omitzero"`
	Substitution string `json:"substitution,omitzero"`
	Unknown      `json:"-"`
}

// RetryPolicy retries requests. On is Envoy's retry_on list.
type RetryPolicy struct {
	On                  string   `json:"on,omitzero"`
	NumRetries          *uint32  `json:"numRetries,omitzero"`
	PerTryTimeoutMillis *int64   `json:"perTryTimeoutMillis,omitzero"`
	StatusCodes         []uint32 `json:"statusCodes,omitzero"`
	BackoffMillis       *int64   `json:"backoffMillis,omitzero"`
	Idempotent          bool     `json:"idempotent,omitzero"`
	MaxBodyBytes        uint32   `json:"maxBodyBytes,omitzero"`
	Unknown             `json:"-"`
}

// HashPolicy selects the input of a ring_hash or maglev load balancer.
type HashPolicy struct {
	Cookie   *HashCookie `json:"cookie,omitzero"`
	Header   string      `json:"header,omitzero"`
	SourceIP bool        `json:"sourceIp,omitzero"`
	// Query is the name of a query parameter. It requires HostHas(abi.FeatureQueryHash).
	Query   string `json:"query,omitzero"`
	Unknown `json:"-"`
}

// HashCookie hashes a cookie. Envoy creates the cookie if TTLSeconds is set.
type HashCookie struct {
	Name       string `json:"name,omitzero"`
	Path       string `json:"path,omitzero"`
	TTLSeconds *int64 `json:"ttlSeconds,omitzero"`
	Unknown    `json:"-"`
}

// Redirect answers with a redirect. Empty fields keep that part of the request's URL.
type Redirect struct {
	HTTPS         bool          `json:"https,omitzero"`
	Scheme        string        `json:"scheme,omitzero"`
	Host          string        `json:"host,omitzero"`
	Port          uint32        `json:"port,omitzero"`
	Path          string        `json:"path,omitzero"`
	PrefixRewrite *string       `json:"prefixRewrite,omitzero"`
	RegexRewrite  *RegexRewrite `json:"regexRewrite,omitzero"`
	Code          uint32        `json:"code,omitzero"`
	// StripQuery omits the query of the request. It requires HostHas(abi.FeatureStripQuery).
	StripQuery bool `json:"stripQuery,omitzero"`
	Unknown    `json:"-"`
}

// DirectResponse answers without a backend.
type DirectResponse struct {
	Status  uint32 `json:"status,omitzero"`
	Body    string `json:"body,omitzero"`
	Unknown `json:"-"`
}

// HeaderChanges adds and removes headers.
type HeaderChanges struct {
	Add     []HeaderValue `json:"add,omitzero"`
	Remove  []string      `json:"remove,omitzero"`
	Unknown `json:"-"`
}

// HeaderValue is a header to write. Value may contain Envoy's %COMMANDS%, so write a literal percent sign as "%%".
type HeaderValue struct {
	Name    string `json:"name,omitzero"`
	Value   string `json:"value,omitzero"`
	Append  bool   `json:"append,omitzero"`
	Unknown `json:"-"`
}

// CORS is a cross-origin policy.
type CORS struct {
	Origins        []string `json:"origins,omitzero"`
	OriginRegex    []string `json:"originRegex,omitzero"`
	Methods        string   `json:"methods,omitzero"`
	Headers        string   `json:"headers,omitzero"`
	ExposeHeaders  string   `json:"exposeHeaders,omitzero"`
	MaxAge         string   `json:"maxAge,omitzero"`
	Credentials    *bool    `json:"credentials,omitzero"`
	KeepPreflights bool     `json:"keepPreflights,omitzero"`
	Unknown        `json:"-"`
}

// Cluster is a backend with its connection settings.
type Cluster struct {
	Name                 string            `json:"name,omitzero"`
	StatName             string            `json:"statName,omitzero"`
	Discovery            string            `json:"discovery,omitzero"`
	Host                 string            `json:"host,omitzero"`
	Port                 uint32            `json:"port,omitzero"`
	EndpointSet          string            `json:"endpointSet,omitzero"`
	Service              string            `json:"service,omitzero"`
	Namespace            string            `json:"namespace,omitzero"`
	ConnectTimeoutMillis int64             `json:"connectTimeoutMillis,omitzero"`
	IdleTimeoutMillis    *int64            `json:"idleTimeoutMillis,omitzero"`
	MaxConnectionMillis  *int64            `json:"maxConnectionMillis,omitzero"`
	DNSFamily            string            `json:"dnsFamily,omitzero"`
	RespectDNSTTL        bool              `json:"respectDnsTtl,omitzero"`
	LoadBalancer         string            `json:"loadBalancer,omitzero"`
	HTTP2                bool              `json:"http2,omitzero"`
	CircuitBreakers      []CircuitBreaker  `json:"circuitBreakers,omitzero"`
	TLS                  *UpstreamTLS      `json:"tls,omitzero"`
	OutlierDetection     *OutlierDetection `json:"outlierDetection,omitzero"`
	MaxResponseHeadersKB uint32            `json:"maxResponseHeadersKb,omitzero"`
	Origins              []Origin          `json:"origins,omitzero"`
	// Backend replaces the address fields in phase attach, where a module cannot write them.
	Backend *Backend `json:"backend,omitzero"`
	Unknown `json:"-"`
}

// CircuitBreaker limits the load on a cluster. Priority is "default" or "high".
type CircuitBreaker struct {
	Priority           string  `json:"priority,omitzero"`
	MaxConnections     *uint32 `json:"maxConnections,omitzero"`
	MaxPendingRequests *uint32 `json:"maxPendingRequests,omitzero"`
	MaxRequests        *uint32 `json:"maxRequests,omitzero"`
	MaxRetries         *uint32 `json:"maxRetries,omitzero"`
	Unknown            `json:"-"`
}

// OutlierDetection ejects endpoints that keep failing.
type OutlierDetection struct {
	Consecutive5xx     uint32 `json:"consecutive5xx,omitzero"`
	IntervalMillis     int64  `json:"intervalMillis,omitzero"`
	BaseEjectionMillis int64  `json:"baseEjectionMillis,omitzero"`
	MaxEjectionPercent uint32 `json:"maxEjectionPercent,omitzero"`
	Unknown            `json:"-"`
}

// UpstreamTLS enables TLS to a backend. The zero value does not verify the server.
type UpstreamTLS struct {
	SNI         string    `json:"sni,omitzero"`
	Certificate string    `json:"certificate,omitzero"`
	Validation  string    `json:"validation,omitzero"`
	VerifySAN   []string  `json:"verifySan,omitzero"`
	Params      TLSParams `json:"params,omitzero"`
	Unknown     `json:"-"`
}

// TLSParams holds TLS versions, ciphers and ALPN protocols.
type TLSParams struct {
	MinVersion   string   `json:"minVersion,omitzero"`
	MaxVersion   string   `json:"maxVersion,omitzero"`
	CipherSuites []string `json:"cipherSuites,omitzero"`
	Curves       []string `json:"curves,omitzero"`
	ALPN         []string `json:"alpn,omitzero"`
	Unknown      `json:"-"`
}
