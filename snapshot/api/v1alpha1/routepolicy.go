// Package v1alpha1 defines the RoutePolicy kind of chancery.dev. Durations are strings such as "500ms" or "1m30s".
// The reference is docs/reference/route-policy.md.
package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/chancery-gateway/chancery/snapshot"
)

// KindRoutePolicy is the kind whose Spec is a *RoutePolicySpec.
var KindRoutePolicy = snapshot.GroupKind{Group: "chancery.dev", Kind: "RoutePolicy"}

// AnnotationRoutePolicies is the annotation in which a route names RoutePolicies of its namespace, separated by commas.
const AnnotationRoutePolicies = "chancery.dev/route-policies"

// AnnotationAllowLists on a RoutePolicy names the lists that the library policy address_lists adds to its ipAllow. It is a guard:
// until a Policy supplies the lists, a RoutePolicy without ipAllow admits no client.
const AnnotationAllowLists = "chancery.dev/allow-lists"

// The keys that a RoutePolicy reads from Secrets. They are fixed, so that a policy cannot send other entries to a server.
const (
	KeyJWKS         = "jwks"
	KeyClientSecret = "client-secret"
	KeyClientID     = "client-id"
	KeyAPIKeys      = "api-keys"
	KeyHtpasswd     = "htpasswd"
	KeyHeaderValue  = "header-value"
)

// RoutePolicySpec attaches guards and traffic settings to routes, Hosts and Gateways.
type RoutePolicySpec struct {
	// The policy applies to these targets, and to the routes that name it in AnnotationRoutePolicies.
	TargetRefs      []TargetRef      `json:"targetRefs,omitzero"`
	TargetSelectors []TargetSelector `json:"targetSelectors,omitzero"`

	// Guards. A request must pass the guards of every attached policy.
	IPAllow         []string         `json:"ipAllow,omitempty"`
	IPDeny          []string         `json:"ipDeny,omitempty"`
	RestrictedPaths *RestrictedPaths `json:"restrictedPaths,omitempty"`
	JWT             *JWT             `json:"jwt,omitempty"`
	OIDC            *OIDC            `json:"oidc,omitempty"`
	APIKey          *APIKey          `json:"apiKey,omitempty"`
	BasicAuth       *BasicAuth       `json:"basicAuth,omitempty"`
	ExternalAuth    *ExternalAuth    `json:"externalAuth,omitempty"`
	Authorization   *Authorization   `json:"authorization,omitempty"`
	LocalRateLimit  *LocalRateLimit  `json:"localRateLimit,omitempty"`
	GlobalRateLimit *GlobalRateLimit `json:"globalRateLimit,omitempty"`

	// OptionalGuards names the guards of this policy that a policy on a narrower target may list in SkipGuards.
	OptionalGuards []string `json:"optionalGuards,omitempty"`
	SkipGuards     []string `json:"skipGuards,omitempty"`
	// SkipAuthenticationFrom lists the client address ranges that skip the authentication of this policy, and of no other.
	SkipAuthenticationFrom []string `json:"skipAuthenticationFrom,omitempty"`

	// Traffic settings that change requests and responses. An invalid Rewrite, Redirect, Response or RequestHeaders fails like a guard.
	Rewrite         *Rewrite       `json:"rewrite,omitempty"`
	Redirect        *Rewrite       `json:"redirect,omitempty"`
	Response        *Response      `json:"response,omitempty"`
	RequestHeaders  *HeaderChanges `json:"requestHeaders,omitempty"`
	ResponseHeaders *HeaderChanges `json:"responseHeaders,omitempty"`
	ErrorPages      []ErrorPage    `json:"errorPages,omitzero"`
	Upgrades        []string       `json:"upgrades,omitempty"`
	GRPCWeb         *bool          `json:"grpcWeb,omitempty"`

	// Traffic settings. The narrowest target takes precedence.
	Timeouts           *Timeouts           `json:"timeouts,omitempty"`
	Retry              *Retry              `json:"retry,omitempty"`
	LoadBalancer       *LoadBalancer       `json:"loadBalancer,omitempty"`
	SessionPersistence *SessionPersistence `json:"sessionPersistence,omitempty"`
	CircuitBreaker     *CircuitBreaker     `json:"circuitBreaker,omitempty"`
	HealthCheck        *HealthCheck        `json:"healthCheck,omitempty"`
	OutlierDetection   *OutlierDetection   `json:"outlierDetection,omitempty"`
	CORS               *CORS               `json:"cors,omitempty"`
	Compression        *Compression        `json:"compression,omitempty"`
	BodyLimit          *BodyLimit          `json:"bodyLimit,omitempty"`
	AccessLog          *AccessLog          `json:"accessLog,omitempty"`
	Backend            *Backend            `json:"backend,omitempty"`
}

// Fields describes each field of RoutePolicySpec. The failure rules, the admission webhook, help texts and the manual read it.
// A field whose parts supply different values has an entry for each part. Callers must not change the table.
var Fields = []Field{
	{Path: "targetRefs", Class: ClassTarget},
	{Path: "targetSelectors", Class: ClassTarget},

	{Path: "ipAllow", Class: ClassGuard, KeepsStrangersOut: true, Supplies: []string{"guards", "ip_rules"}},
	{Path: "ipDeny", Class: ClassGuard, Supplies: []string{"guards", "ip_rules"}},
	{Path: "restrictedPaths", Class: ClassGuard, KeepsStrangersOut: true, Supplies: []string{"restricted_paths"}, Conditions: []string{"prefixes"}, Scope: "prefixes"},
	{Path: "jwt", Class: ClassGuard, KeepsStrangersOut: true, Supplies: loginValues, Conditions: tokenConditions,
		Secrets: []string{"providers.jwksSecretRef", "providers.remoteJwks.caSecretRef", "providers.caSecretRef"}},
	{Path: "oidc", Class: ClassGuard, KeepsStrangersOut: true, Supplies: loginValues, Conditions: append([]string{"authorizationUrl", "token", "idToken"}, tokenConditions...),
		Secrets: []string{"clientSecretRef", "idToken.jwksSecretRef", "idToken.remoteJwks.caSecretRef", "token.caSecretRef", "caSecretRef"}},
	{Path: "apiKey", Class: ClassGuard, KeepsStrangersOut: true, Supplies: loginValues, Secrets: []string{"secretRef"}},
	{Path: "basicAuth", Class: ClassGuard, KeepsStrangersOut: true, Supplies: loginValues, Secrets: []string{"secretRef"}},
	{Path: "externalAuth", Class: ClassGuard, KeepsStrangersOut: true, Supplies: loginValues, Secrets: []string{"http.caSecretRef", "grpc.caSecretRef"}},
	{Path: "authorization", Class: ClassGuard, KeepsStrangersOut: true, Supplies: []string{"guards"}, Conditions: []string{"allow", "deny", "claims", "headers", "addresses"}},
	{Path: "localRateLimit", Class: ClassGuard, Supplies: []string{"guards", "rate_limit"}},
	{Path: "globalRateLimit", Class: ClassGuard, Supplies: []string{"rate_limit"}},

	{Path: "optionalGuards", Class: ClassExemption},
	{Path: "skipGuards", Class: ClassExemption},
	{Path: "skipAuthenticationFrom", Class: ClassExemption},

	{Path: "rewrite", Class: ClassStrictSetting, Supplies: []string{"rewrite"}},
	{Path: "redirect", Class: ClassStrictSetting},
	{Path: "response", Class: ClassStrictSetting, Supplies: []string{"response", "status"}},
	{Path: "requestHeaders", Class: ClassStrictSetting, Supplies: []string{"header_changes"}, FreeText: true,
		Secrets: []string{"fromSecret.secretRef"}},

	{Path: "responseHeaders", Class: ClassTrafficSetting, Supplies: []string{"header_changes"}, FreeText: true},
	{Path: "errorPages", Class: ClassTrafficSetting, Supplies: []string{"error_pages"}, FreeText: true},
	{Path: "upgrades", Class: ClassTrafficSetting, Supplies: []string{"upgrades"}},
	{Path: "grpcWeb", Class: ClassTrafficSetting, Supplies: []string{"grpc_web"}},
	{Path: "timeouts.request", Class: ClassTrafficSetting, Supplies: []string{"timeout_ms", "timeout_omitted"}},
	{Path: "timeouts.idle", Class: ClassTrafficSetting, Supplies: []string{"idle_timeout_ms"}},
	{Path: "retry", Class: ClassTrafficSetting, Supplies: []string{"retries"}},
	{Path: "loadBalancer", Class: ClassTrafficSetting, Supplies: []string{"load_balancer"}},
	{Path: "sessionPersistence", Class: ClassTrafficSetting, Supplies: []string{"load_balancer.session_persistence"}},
	{Path: "circuitBreaker", Class: ClassTrafficSetting, Supplies: []string{"circuit_breaker"}},
	{Path: "healthCheck", Class: ClassTrafficSetting, Supplies: []string{"backends.health_check"}},
	{Path: "outlierDetection", Class: ClassTrafficSetting},
	{Path: "cors", Class: ClassTrafficSetting, Supplies: []string{"cors"}},
	{Path: "compression", Class: ClassTrafficSetting, Supplies: []string{"compression"}},
	{Path: "bodyLimit", Class: ClassTrafficSetting, Supplies: []string{"body_limit_bytes"}},
	{Path: "accessLog", Class: ClassTrafficSetting, Supplies: []string{"access_log"}},
	{Path: "backend.connectTimeout", Class: ClassTrafficSetting, Supplies: []string{"connect_timeout_ms"}},
	{Path: "backend.idleTimeout", Class: ClassTrafficSetting, Supplies: []string{"backends.idle_timeout_ms"}},
	{Path: "backend.tcpKeepalive", Class: ClassTrafficSetting, Supplies: []string{"backends.tcp_keepalive"}},
	{Path: "backend.slowStart", Class: ClassTrafficSetting, Supplies: []string{"backends.slow_start_ms"}},
	{Path: "backend.proxyProtocol", Class: ClassTrafficSetting, Supplies: []string{"backends.proxy_protocol"}},
	{Path: "backend.httpVersion", Class: ClassTrafficSetting, Supplies: []string{"backends.http_version"}},
	{Path: "backend.tls", Class: ClassTrafficSetting, Supplies: []string{"backends.tls", "backends.tls_verified"}},
	{Path: "backend.routing", Class: ClassTrafficSetting},
	{Path: "backend.standby", Class: ClassTrafficSetting},
}

var (
	loginValues     = []string{"guards", "auth.required", "auth.methods", "auth.fail_open", "auth.optional"}
	tokenConditions = []string{"issuer", "audiences", "jwks", "jwksSecretRef", "remoteJwks", "requiredClaims", "claimsToHeaders", "claim"}
)

// TargetRef names an object in the policy's namespace. SectionName selects one rule or listener.
type TargetRef struct {
	Group       string `json:"group"`
	Kind        string `json:"kind"`
	Name        string `json:"name"`
	SectionName string `json:"sectionName,omitempty"`
}

// TargetSelector selects the routes that satisfy all of its fields.
type TargetSelector struct {
	MatchLabels      map[string]string                 `json:"matchLabels,omitzero"`
	MatchExpressions []metav1.LabelSelectorRequirement `json:"matchExpressions,omitzero"`
	// Kinds are names such as "HTTPRoute" or "Ingress.networking.k8s.io". Without the field, routes of every API are selected.
	Kinds []string `json:"kinds,omitzero"`
	// NamespaceSelector and Tenants replace the policy's own namespace. Only a policy in a platform namespace may set them.
	NamespaceSelector *metav1.LabelSelector `json:"namespaceSelector,omitzero"`
	Tenants           []string              `json:"tenants,omitzero"`
}

// SecretRef names a Secret in the policy's namespace.
type SecretRef struct {
	Name string `json:"name"`
}

// Server is a server that a guard calls.
type Server struct {
	URL string `json:"url"`
	// CASecretRef replaces the system CAs with the Secret's ca.crt.
	CASecretRef *SecretRef `json:"caSecretRef,omitempty"`
	Timeout     string     `json:"timeout,omitempty"`
}

// RestrictedPaths rejects the requests for some path prefixes, unless the client is in IPAllow.
type RestrictedPaths struct {
	Prefixes []string `json:"prefixes"`
	IPAllow  []string `json:"ipAllow,omitempty"`
}

// JWT requires a JSON Web Token from one of the providers.
type JWT struct {
	Providers []JWTProvider `json:"providers"`
	// Optional admits requests without a token. An invalid token is still rejected.
	Optional bool `json:"optional,omitempty"`
}

// JWTProvider is one issuer of tokens. At most one of JWKS, JWKSSecretRef and RemoteJWKS is set. Without any, the keys are
// discovered from Issuer.
type JWTProvider struct {
	Issuer          string             `json:"issuer,omitempty"`
	Audiences       []string           `json:"audiences,omitempty"`
	JWKS            string             `json:"jwks,omitempty"`
	JWKSSecretRef   *SecretRef         `json:"jwksSecretRef,omitempty"`
	RemoteJWKS      *Server            `json:"remoteJwks,omitempty"`
	CacheDuration   string             `json:"cacheDuration,omitempty"`
	From            []CredentialSource `json:"from,omitempty"`
	RequiredClaims  []RequiredClaim    `json:"requiredClaims,omitempty"`
	ClaimsToHeaders []ClaimHeader      `json:"claimsToHeaders,omitempty"`
	// CASecretRef verifies the server of Issuer for discovery.
	CASecretRef *SecretRef `json:"caSecretRef,omitempty"`
}

// CredentialSource is the location of a token or key. Exactly one of Header, Query and Cookie is set.
type CredentialSource struct {
	Header string `json:"header,omitempty"`
	Prefix string `json:"prefix,omitempty"`
	Query  string `json:"query,omitempty"`
	Cookie string `json:"cookie,omitempty"`
}

// RequiredClaim must be present and, if there are values, equal or contain one of them.
type RequiredClaim struct {
	Name   string   `json:"name"`
	Values []string `json:"values,omitempty"`
}

// ClaimHeader copies a claim to a request header.
type ClaimHeader struct {
	Claim  string `json:"claim"`
	Header string `json:"header"`
}

// OIDC requires a login at an OpenID Connect provider. A bearer token that the policy's JWT guard accepts replaces the login.
type OIDC struct {
	AuthorizationURL   string    `json:"authorizationUrl,omitempty"`
	Token              Server    `json:"token,omitzero"`
	EndSessionURL      string    `json:"endSessionUrl,omitempty"`
	ClientID           string    `json:"clientId,omitempty"`
	ClientSecretRef    SecretRef `json:"clientSecretRef"`
	Scopes             []string  `json:"scopes,omitempty"`
	RedirectPath       string    `json:"redirectPath,omitempty"`
	LogoutPath         string    `json:"logoutPath,omitempty"`
	ForwardAccessToken bool      `json:"forwardAccessToken,omitempty"`
	// CookieDomain shares the session with all hosts of the domain.
	CookieDomain string   `json:"cookieDomain,omitempty"`
	IDToken      *IDToken `json:"idToken,omitempty"`
	// ClientAuthentication is Basic (client_secret_basic) or Post (client_secret_post, the default).
	ClientAuthentication string `json:"clientAuthentication,omitempty"`
	// Issuer supplies the missing URLs by discovery, and is the default issuer of IDToken. CASecretRef verifies its server.
	Issuer      string     `json:"issuer,omitempty"`
	CASecretRef *SecretRef `json:"caSecretRef,omitempty"`
	// PostLogoutRedirectURL is a URL, or a path on the request's host.
	PostLogoutRedirectURL string `json:"postLogoutRedirectUrl,omitempty"`
}

// IDToken verifies the ID token of a session, whose audience must be the client. The fields are those of JWTProvider.
type IDToken struct {
	Issuer          string          `json:"issuer,omitempty"`
	JWKS            string          `json:"jwks,omitempty"`
	JWKSSecretRef   *SecretRef      `json:"jwksSecretRef,omitempty"`
	RemoteJWKS      *Server         `json:"remoteJwks,omitempty"`
	CacheDuration   string          `json:"cacheDuration,omitempty"`
	RequiredClaims  []RequiredClaim `json:"requiredClaims,omitempty"`
	ClaimsToHeaders []ClaimHeader   `json:"claimsToHeaders,omitempty"`
}

// APIKey requires one of the keys in a Secret.
type APIKey struct {
	SecretRef    SecretRef          `json:"secretRef"`
	From         []CredentialSource `json:"from,omitempty"`
	ClientHeader string             `json:"clientHeader,omitempty"`
}

// BasicAuth requires a user name and password from an htpasswd file in a Secret.
type BasicAuth struct {
	SecretRef  SecretRef `json:"secretRef"`
	Realm      string    `json:"realm,omitempty"`
	UserHeader string    `json:"userHeader,omitempty"`
}

// ExternalAuth asks a server to authorize each request. Exactly one of HTTP and GRPC is set.
type ExternalAuth struct {
	HTTP            *Server  `json:"http,omitempty"`
	GRPC            *Server  `json:"grpc,omitempty"`
	RequestHeaders  []string `json:"requestHeaders,omitempty"`
	ResponseHeaders []string `json:"responseHeaders,omitempty"`
	MaxBodyBytes    *int64   `json:"maxBodyBytes,omitempty"`
	FailOpen        bool     `json:"failOpen,omitempty"`
	// ExactURL requests the URL of HTTP as it is, instead of appending the request's path.
	ExactURL bool `json:"exactUrl,omitempty"`
	// ContextExtensions are sent to a GRPC server with each request.
	ContextExtensions map[string]string `json:"contextExtensions,omitempty"`
	// PathPrefix precedes the request's path as written, so it can end in a slash or a query.
	PathPrefix string `json:"pathPrefix,omitempty"`
	// KeepMethodAndHost calls an ExactURL with the request's method and Host header.
	KeepMethodAndHost bool `json:"keepMethodAndHost,omitempty"`
	// Require200 rejects a request if the HTTP server responds with another 2xx status.
	Require200    bool   `json:"require200,omitempty"`
	StatusOnError *int64 `json:"statusOnError,omitempty"`
	// SignInURL turns a 401 of an ExactURL into a redirect.
	SignInURL string `json:"signInUrl,omitempty"`
}

// LocalRateLimit limits requests for each route in each Envoy. Unit is Second, Minute or Hour.
type LocalRateLimit struct {
	Requests         int64  `json:"requests"`
	Unit             string `json:"unit"`
	Burst            *int64 `json:"burst,omitempty"`
	PerClientAddress bool   `json:"perClientAddress,omitempty"`
	PerHeader        string `json:"perHeader,omitempty"`
	PerTarget        bool   `json:"perTarget,omitempty"`
	// SkipFrom lists the client address ranges that skip this limit, and no other. A pointer keeps the released type comparable.
	SkipFrom *[]string `json:"skipFrom,omitempty"`
}

// GlobalRateLimit sends descriptors to the RateLimitService.
type GlobalRateLimit struct {
	Descriptors []Descriptor `json:"descriptors"`
}

// Descriptor identifies one counter of the RateLimitService.
type Descriptor struct {
	Entries []DescriptorEntry `json:"entries"`
}

// DescriptorEntry is Key with a fixed Value or with the value of a Header, or else the client address.
type DescriptorEntry struct {
	Key           string `json:"key,omitempty"`
	Value         string `json:"value,omitempty"`
	Header        string `json:"header,omitempty"`
	ClientAddress bool   `json:"clientAddress,omitempty"`
}

// Rewrite replaces each match of an RE2 pattern in the path. The substitution can refer to groups as \1 to \9.
type Rewrite struct {
	Pattern      string `json:"pattern"`
	Substitution string `json:"substitution"`
}

// Response replaces the backend with a fixed response.
type Response struct {
	Status      int64  `json:"status"`
	Body        string `json:"body,omitempty"`
	ContentType string `json:"contentType,omitempty"`
}

// HeaderChanges removes, sets and adds headers, in that order.
type HeaderChanges struct {
	Set    map[string]string `json:"set,omitempty"`
	Add    map[string]string `json:"add,omitempty"`
	Remove []string          `json:"remove,omitempty"`
	// FromSecret is valid only for requests, and applies only to routes of the policy's namespace.
	FromSecret []SecretHeader `json:"fromSecret,omitempty"`
}

// SecretHeader sets a header to the entry KeyHeaderValue of a Secret.
type SecretHeader struct {
	Name      string    `json:"name"`
	SecretRef SecretRef `json:"secretRef"`
}

// ErrorPage replaces the error responses with one of the codes. From is Gateway (the default), Backend or Any.
type ErrorPage struct {
	Codes       []int64 `json:"codes"`
	Body        string  `json:"body"`
	ContentType string  `json:"contentType,omitempty"`
	From        string  `json:"from,omitempty"`
	// Status replaces the status of the response.
	Status *int64 `json:"status,omitempty"`
}

// Timeouts limit a request. "0s" disables a timeout.
type Timeouts struct {
	Request string `json:"request,omitempty"`
	Idle    string `json:"idle,omitempty"`
}

// Retry repeats failed requests. Conditions are those of Envoy's retry_on.
type Retry struct {
	Attempts      *int64   `json:"attempts,omitempty"`
	Conditions    []string `json:"conditions,omitempty"`
	Codes         []int64  `json:"codes,omitempty"`
	PerTryTimeout string   `json:"perTryTimeout,omitempty"`
	Backoff       string   `json:"backoff,omitempty"`
	MaxBodyBytes  *int64   `json:"maxBodyBytes,omitempty"`
}

// LoadBalancer selects endpoints. Type is RoundRobin, LeastRequest, RingHash or Maglev. The last two need one hash key.
type LoadBalancer struct {
	Type          string `json:"type"`
	Header        string `json:"header,omitempty"`
	Cookie        string `json:"cookie,omitempty"`
	ClientAddress bool   `json:"clientAddress,omitempty"`
}

// SessionPersistence keeps a session on one endpoint. Exactly one of Cookie and Header is set.
type SessionPersistence struct {
	Cookie string `json:"cookie,omitempty"`
	Header string `json:"header,omitempty"`
	Path   string `json:"path,omitempty"`
	TTL    string `json:"ttl,omitempty"`
	// SameSite is Lax, Strict or None. The default is Lax on HTTPS.
	SameSite string `json:"sameSite,omitempty"`
	// Drain keeps the sessions of a terminating pod on that pod while it serves.
	Drain bool `json:"drain,omitempty"`
}

// CircuitBreaker limits the load that each Envoy puts on a backend.
type CircuitBreaker struct {
	MaxConnections     *int64 `json:"maxConnections,omitempty"`
	MaxPendingRequests *int64 `json:"maxPendingRequests,omitempty"`
	MaxRequests        *int64 `json:"maxRequests,omitempty"`
	MaxRetries         *int64 `json:"maxRetries,omitempty"`
}

// HealthCheck probes each endpoint. Exactly one of HTTP, GRPC and TCP is set.
type HealthCheck struct {
	HTTP               *HTTPHealthCheck `json:"http,omitempty"`
	GRPC               *GRPCHealthCheck `json:"grpc,omitempty"`
	TCP                *TCPHealthCheck  `json:"tcp,omitempty"`
	Interval           string           `json:"interval,omitempty"`
	Timeout            string           `json:"timeout,omitempty"`
	HealthyThreshold   *int64           `json:"healthyThreshold,omitempty"`
	UnhealthyThreshold *int64           `json:"unhealthyThreshold,omitempty"`
	// PanicThreshold is the percentage of healthy endpoints below which Envoy uses all endpoints. The default is 1.
	PanicThreshold *int64 `json:"panicThreshold,omitempty"`
}

// HTTPHealthCheck sends a GET request.
type HTTPHealthCheck struct {
	Path             string  `json:"path"`
	Host             string  `json:"host,omitempty"`
	ExpectedStatuses []int64 `json:"expectedStatuses,omitempty"`
}

// GRPCHealthCheck calls grpc.health.v1.
type GRPCHealthCheck struct {
	Service string `json:"service,omitempty"`
}

// TCPHealthCheck only opens a connection.
type TCPHealthCheck struct{}

// OutlierDetection ejects endpoints that keep failing.
type OutlierDetection struct {
	Consecutive5xx     *int64 `json:"consecutive5xx,omitempty"`
	Interval           string `json:"interval,omitempty"`
	BaseEjectionTime   string `json:"baseEjectionTime,omitempty"`
	MaxEjectionPercent *int64 `json:"maxEjectionPercent,omitempty"`
}

// CORS answers preflight requests before authentication, and adds CORS headers to responses.
type CORS struct {
	AllowOrigins     []string `json:"allowOrigins"`
	AllowMethods     []string `json:"allowMethods,omitempty"`
	AllowHeaders     []string `json:"allowHeaders,omitempty"`
	ExposeHeaders    []string `json:"exposeHeaders,omitempty"`
	AllowCredentials bool     `json:"allowCredentials,omitempty"`
	MaxAge           string   `json:"maxAge,omitempty"`
}

// Compression compresses responses. Algorithms are Brotli, Gzip and Zstd; the default is the first two.
// Disabled turns off inherited compression.
type Compression struct {
	Algorithms []string `json:"algorithms,omitempty"`
	Disabled   bool     `json:"disabled,omitempty"`
}

// BodyLimit rejects larger request bodies with 413.
type BodyLimit struct {
	MaxBytes int64 `json:"maxBytes"`
	// Buffer holds the request until its body has ended, so that a chunked body gets a Content-Length.
	Buffer bool `json:"buffer,omitempty"`
}
