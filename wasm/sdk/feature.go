package sdk

import "encoding/json"

// Feature is one filter of a route. Exactly one configuration field is set. A request must pass every feature.
type Feature struct {
	Addresses          *AddressRules       `json:"addresses,omitzero"`
	LocalRateLimit     *LocalRateLimit     `json:"localRateLimit,omitzero"`
	BodyLimit          *BodyLimit          `json:"bodyLimit,omitzero"`
	OIDC               *OIDC               `json:"oidc,omitzero"`
	JWT                *JWT                `json:"jwt,omitzero"`
	APIKey             *APIKey             `json:"apiKey,omitzero"`
	BasicAuth          *BasicAuth          `json:"basicAuth,omitzero"`
	ExternalAuth       *ExternalAuth       `json:"externalAuth,omitzero"`
	Authorization      *Authorization      `json:"authorization,omitzero"`
	SessionPersistence *SessionPersistence `json:"sessionPersistence,omitzero"`
	Custom             *CustomFilter       `json:"custom,omitzero"`
	Origins            []Origin            `json:"origins,omitzero"`
	At                 string              `json:"at,omitzero"`
	// SkipFrom lists the clients that skip this feature, which must be authentication or a rate limit.
	SkipFrom []AddressRange `json:"skipFrom,omitzero"`
	Unknown  `json:"-"`
}

// Service is a server that a feature calls: an absolute URL, or the name of a cluster.
type Service struct {
	URL           string `json:"url,omitzero"`
	Cluster       string `json:"cluster,omitzero"`
	GRPC          bool   `json:"grpc,omitzero"`
	TimeoutMillis int64  `json:"timeoutMillis,omitzero"`
	Unknown       `json:"-"`
}

// SecretRef names a Secret in the route's namespace. A module never sees its values.
type SecretRef struct {
	Namespace string `json:"namespace,omitzero"`
	Name      string `json:"name,omitzero"`
	Key       string `json:"key,omitzero"`
	Unknown   `json:"-"`
}

// AddressRules allows or denies client addresses.
type AddressRules struct {
	Allow   []AddressRange `json:"allow,omitzero"`
	Deny    []AddressRange `json:"deny,omitzero"`
	Unknown `json:"-"`
}

// AddressRange is a CIDR range.
type AddressRange struct {
	Prefix  string `json:"prefix,omitzero"`
	Bits    uint32 `json:"bits,omitzero"`
	Peer    bool   `json:"peer,omitzero"`
	Unknown `json:"-"`
}

// LocalRateLimit is a token bucket for each route in each Envoy.
type LocalRateLimit struct {
	Requests         uint32 `json:"requests,omitzero"`
	IntervalMillis   int64  `json:"intervalMillis,omitzero"`
	Burst            uint32 `json:"burst,omitzero"`
	PerClientAddress bool   `json:"perClientAddress,omitzero"`
	PerHeader        string `json:"perHeader,omitzero"`
	PerTarget        bool   `json:"perTarget,omitzero"`
	Target           string `json:"target,omitzero"`
	Status           uint32 `json:"status,omitzero"`
	Unknown          `json:"-"`
}

// BodyLimit rejects larger request bodies with 413.
type BodyLimit struct {
	MaxBytes int64 `json:"maxBytes,omitzero"`
	// Buffer holds the body in Envoy's memory, and sends it with its length. It requires HostHas(abi.FeatureBuffer).
	Buffer  bool `json:"buffer,omitzero"`
	Unknown `json:"-"`
}

// JWT requires a valid token from one of the providers.
type JWT struct {
	Providers []JWTProvider `json:"providers,omitzero"`
	Optional  bool          `json:"optional,omitzero"`
	Unknown   `json:"-"`
}

// JWTProvider is one issuer of tokens.
type JWTProvider struct {
	Issuer          string             `json:"issuer,omitzero"`
	Audiences       []string           `json:"audiences,omitzero"`
	JWKS            string             `json:"jwks,omitzero"`
	JWKSSecret      *SecretRef         `json:"jwksSecret,omitzero"`
	RemoteJWKS      *Service           `json:"remoteJwks,omitzero"`
	CacheMillis     int64              `json:"cacheMillis,omitzero"`
	From            []CredentialSource `json:"from,omitzero"`
	RequiredClaims  []RequiredClaim    `json:"requiredClaims,omitzero"`
	ClaimsToHeaders []ClaimHeader      `json:"claimsToHeaders,omitzero"`
	Unknown         `json:"-"`
}

// CredentialSource is the location of a token or key in a request.
type CredentialSource struct {
	Header  string `json:"header,omitzero"`
	Prefix  string `json:"prefix,omitzero"`
	Query   string `json:"query,omitzero"`
	Cookie  string `json:"cookie,omitzero"`
	Unknown `json:"-"`
}

// RequiredClaim requires a claim to have one of the values.
type RequiredClaim struct {
	Name    string   `json:"name,omitzero"`
	Values  []string `json:"values,omitzero"`
	Unknown `json:"-"`
}

// ClaimHeader copies a claim to a request header.
type ClaimHeader struct {
	Claim   string `json:"claim,omitzero"`
	Header  string `json:"header,omitzero"`
	Unknown `json:"-"`
}

// OIDC requires a login at an OpenID Connect provider.
type OIDC struct {
	AuthorizationURL   string     `json:"authorizationUrl,omitzero"`
	Token              Service    `json:"token,omitzero"`
	EndSessionURL      string     `json:"endSessionUrl,omitzero"`
	ClientID           string     `json:"clientId,omitzero"`
	ClientSecret       SecretRef  `json:"clientSecret,omitzero"`
	CookieSecret       *SecretRef `json:"cookieSecret,omitzero"`
	Scopes             []string   `json:"scopes,omitzero"`
	RedirectPath       string     `json:"redirectPath,omitzero"`
	LogoutPath         string     `json:"logoutPath,omitzero"`
	ForwardAccessToken bool       `json:"forwardAccessToken,omitzero"`
	Unknown            `json:"-"`
}

// APIKey requires one of the keys in a Secret's entry of "client:key" lines. The default entry is "api-keys".
type APIKey struct {
	Keys         SecretRef          `json:"keys,omitzero"`
	From         []CredentialSource `json:"from,omitzero"`
	ClientHeader string             `json:"clientHeader,omitzero"`
	Unknown      `json:"-"`
}

// BasicAuth requires a user name and password from an htpasswd file.
type BasicAuth struct {
	Users      SecretRef `json:"users,omitzero"`
	Realm      string    `json:"realm,omitzero"`
	UserHeader string    `json:"userHeader,omitzero"`
	Unknown    `json:"-"`
}

// ExternalAuth asks a service to authorize each request.
type ExternalAuth struct {
	Service            Service  `json:"service,omitzero"`
	Subrequest         bool     `json:"subrequest,omitzero"`
	SignInURL          string   `json:"signInUrl,omitzero"`
	RequestHeaders     []string `json:"requestHeaders,omitzero"`
	ResponseHeaders    []string `json:"responseHeaders,omitzero"`
	AllResponseHeaders bool     `json:"allResponseHeaders,omitzero"`
	FailOpen           bool     `json:"failOpen,omitzero"`
	StatusOnError      uint32   `json:"statusOnError,omitzero"`
	Unknown            `json:"-"`
}

// Authorization admits or rejects a request by the identity from the route's other guards. Deny is checked first. The route fails
// closed if a rule reads a claim or header that no trusted guard supplies.
type Authorization struct {
	Allow   []AuthorizationRule `json:"allow,omitzero"`
	Deny    []AuthorizationRule `json:"deny,omitzero"`
	Unknown `json:"-"`
}

// AuthorizationRule matches a request that meets all of its conditions.
type AuthorizationRule struct {
	Claims    []IdentityCondition `json:"claims,omitzero"`
	Headers   []IdentityCondition `json:"headers,omitzero"`
	Addresses []AddressRange      `json:"addresses,omitzero"`
	Unknown   `json:"-"`
}

// IdentityCondition matches a claim or an identity header that equals one of Values or ends with one of Suffixes.
type IdentityCondition struct {
	Name     string   `json:"name,omitzero"`
	Values   []string `json:"values,omitzero"`
	Suffixes []string `json:"suffixes,omitzero"`
	Unknown  `json:"-"`
}

// SessionPersistence sends the requests of a session to one endpoint. See Cluster.UseEndpoints.
type SessionPersistence struct {
	Cookie     string   `json:"cookie,omitzero"`
	Header     string   `json:"header,omitzero"`
	Path       string   `json:"path,omitzero"`
	TTLSeconds int64    `json:"ttlSeconds,omitzero"`
	Attributes []string `json:"attributes,omitzero"`
	Unknown    `json:"-"`
}

// CustomFilter is any HTTP filter of the running Envoy. Config and RouteConfig are protobuf JSON with "@type".
type CustomFilter struct {
	Name            string          `json:"name,omitzero"`
	Position        string          `json:"position,omitzero"`
	Config          json.RawMessage `json:"config,omitzero"`
	RouteConfig     json.RawMessage `json:"routeConfig,omitzero"`
	Guard           bool            `json:"guard,omitzero"`
	Services        []Service       `json:"services,omitzero"`
	IdentityHeaders []string        `json:"identityHeaders,omitzero"`
	// ResponseOnly declares that the filter never rejects, changes or routes a request. It requires the host feature "response-only".
	ResponseOnly bool `json:"responseOnly,omitzero"`
	Unknown      `json:"-"`
}
