package ir

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// JWT requires a valid JSON Web Token from one of the providers. Other requests get 401, or 403 for a wrong audience or claim.
type JWT struct {
	Providers []JWTProvider `json:"providers"`
	// Optional admits requests without a token.
	Optional bool `json:"optional,omitempty"`
}

// JWTProvider is one issuer of tokens. Exactly one of JWKS, JWKSSecret, RemoteJWKS and Discovery is set.
type JWTProvider struct {
	// Issuer must equal the iss claim, and one of Audiences must be in the aud claim. Empty values are not checked.
	Issuer    string   `json:"issuer,omitempty"`
	Audiences []string `json:"audiences,omitempty"`
	// JWKS is a JSON Web Key Set of public keys.
	JWKS       string     `json:"jwks,omitempty"`
	JWKSSecret *SecretRef `json:"jwksSecret,omitempty"`
	RemoteJWKS *Service   `json:"remoteJwks,omitempty"`
	// CacheMillis is the time between two fetches of the keys; 0 selects the default.
	CacheMillis int64 `json:"cacheMillis,omitempty"`
	// From lists the locations of the token. The default is a bearer token in the Authorization header.
	From []CredentialSource `json:"from,omitempty"`
	// RequiredClaims must all match.
	RequiredClaims  []RequiredClaim `json:"requiredClaims,omitempty"`
	ClaimsToHeaders []ClaimHeader   `json:"claimsToHeaders,omitempty"`
	// Discovery supplies the URL of the keys. Until it has that URL, the provider accepts no token.
	Discovery *OIDCDiscovery `json:"discovery,omitempty"`
}

// CredentialSource is the location of a token or key in a request. Exactly one of Header, Query and Cookie is set.
type CredentialSource struct {
	Header string `json:"header,omitempty"`
	// Prefix precedes a JWT in Header, such as "Bearer ".
	Prefix string `json:"prefix,omitempty"`
	Query  string `json:"query,omitempty"`
	Cookie string `json:"cookie,omitempty"`
}

// RequiredClaim matches a claim that equals one of Values, or is a list that contains one. Without values, the claim must be present.
type RequiredClaim struct {
	// Name separates nested claims with dots. A backslash escapes a dot that is part of a name.
	Name   string   `json:"name"`
	Values []string `json:"values,omitempty"`
}

// ClaimHeader copies a claim to a request header.
type ClaimHeader struct {
	Claim  string `json:"claim"`
	Header string `json:"header"`
}

// String implements FeatureConfig.
func (c *JWT) String() string {
	var providers []string
	for _, p := range c.Providers {
		text := "from " + cmp.Or(p.Issuer, "any issuer")
		for _, claim := range p.RequiredClaims {
			text += strings.TrimSuffix(", claim "+claim.Name+"="+strings.Join(claim.Values, "|"), "=")
		}
		providers = append(providers, text)
	}
	text := "JWT " + strings.Join(providers, " or ")
	if c.Optional {
		text += ", or no token (optional)"
	}
	return text
}

func (c *JWT) traits() Traits {
	t := Traits{Guard: GuardAuthentication, Anonymous: c.Optional}
	for _, p := range c.Providers {
		if p.RemoteJWKS != nil {
			t.Services = append(t.Services, p.RemoteJWKS)
		}
		if p.Discovery != nil {
			t.Services = append(t.Services, &p.Discovery.Issuer)
		}
		if p.JWKSSecret != nil {
			t.Secrets = append(t.Secrets, p.JWKSSecret)
		}
		for _, h := range p.ClaimsToHeaders {
			t.IdentityHeaders = append(t.IdentityHeaders, h.Header)
		}
	}
	return t
}

// OIDC redirects clients without a session to an OpenID Connect provider (authorization code flow).
type OIDC struct {
	AuthorizationURL string    `json:"authorizationUrl"`
	Token            Service   `json:"token"`
	EndSessionURL    string    `json:"endSessionUrl,omitempty"`
	ClientID         string    `json:"clientId"`
	ClientSecret     SecretRef `json:"clientSecret"`
	// CookieSecret signs session cookies. The default is ClientSecret.
	CookieSecret *SecretRef `json:"cookieSecret,omitempty"`
	// Scopes are requested in addition to "openid".
	Scopes []string `json:"scopes,omitempty"`
	// RedirectPath and LogoutPath must match a route that has this feature. The defaults are "oauth2/callback" and "oauth2/logout"
	// below the route's path prefix.
	RedirectPath string `json:"redirectPath,omitempty"`
	LogoutPath   string `json:"logoutPath,omitempty"`
	// ForwardAccessToken sends the access token to the backend as a bearer token.
	ForwardAccessToken bool `json:"forwardAccessToken,omitempty"`
	// CookieDomain is the Domain attribute of the cookies; "" limits them to the request's host.
	CookieDomain string `json:"cookieDomain,omitempty"`
	// IDToken requires that one of these providers accepts the ID token of the session. Their From is not used.
	IDToken []JWTProvider `json:"idToken,omitempty"`
	// Bearer replaces the login for a request with a bearer token: one of these providers must accept the token. Without IDToken,
	// one of them must also accept the forwarded access token of a session.
	Bearer []JWTProvider `json:"bearer,omitempty"`
	// ClientSecretBasic sends the client secret to the token endpoint with HTTP basic auth, instead of in the body.
	ClientSecretBasic bool `json:"clientSecretBasic,omitempty"`
	// Discovery supplies those of AuthorizationURL, Token.URL and EndSessionURL that are empty.
	Discovery *OIDCDiscovery `json:"discovery,omitempty"`
	// PostLogoutRedirectURL is the browser's address after a logout: a URL, or a path on the request's host. The default is "/".
	PostLogoutRedirectURL string `json:"postLogoutRedirectUrl,omitempty"`
}

// Tokens returns the providers of IDToken and then those of Bearer.
func (c *OIDC) Tokens() *JWT { return &JWT{Providers: slices.Concat(c.IDToken, c.Bearer)} }

// AllScopes returns "openid" and then the other scopes, sorted and without duplicates.
func (c *OIDC) AllScopes() []string {
	scopes := slices.Compact(slices.Sorted(slices.Values(c.Scopes)))
	return append([]string{"openid"}, slices.DeleteFunc(scopes, func(s string) bool { return s == "openid" })...)
}

// Paths returns the callback and logout paths for a route with the match.
func (c *OIDC) Paths(m *Match) (redirect, logout string) {
	prefix := ""
	if m.PathKind == PathPrefix || m.PathKind == PathSegments {
		prefix = strings.TrimSuffix(m.Path, "/")
	}
	return cmp.Or(c.RedirectPath, prefix+"/oauth2/callback"), cmp.Or(c.LogoutPath, prefix+"/oauth2/logout")
}

// String implements FeatureConfig.
func (c *OIDC) String() string {
	text := "OIDC login at " + cmp.Or(c.Discovery.IssuerURL(), c.AuthorizationURL) + " as client " + c.ClientID
	if c.ClientSecretBasic {
		text += " (client_secret_basic)"
	}
	if len(c.IDToken) > 0 {
		text += " with a " + (&JWT{Providers: c.IDToken}).String()
	}
	if len(c.Bearer) > 0 {
		text += ", or a bearer " + (&JWT{Providers: c.Bearer}).String()
	}
	return text
}

func (c *OIDC) traits() Traits {
	t := c.Tokens().traits()
	t.Services, t.Secrets = slices.Insert(t.Services, 0, &c.Token), append(t.Secrets, &c.ClientSecret)
	if c.Discovery != nil {
		t.Services = append(t.Services, &c.Discovery.Issuer)
	}
	if c.CookieSecret != nil {
		t.Secrets = append(t.Secrets, c.CookieSecret)
	}
	return t
}

// APIKey requires one of the keys in a Secret. Other requests get 401.
type APIKey struct {
	// Keys names an entry with "client:key" lines; the default is "api-keys". The Program's Secret maps client names to their keys.
	Keys SecretRef `json:"keys"`
	// From lists the locations of the key. The default is the x-api-key header.
	From []CredentialSource `json:"from,omitempty"`
	// ClientHeader receives the client's name.
	ClientHeader string `json:"clientHeader,omitempty"`
}

// String implements FeatureConfig.
func (c *APIKey) String() string {
	return "API key from Secret " + c.Keys.Namespace + "/" + c.Keys.Name
}

func (c *APIKey) traits() Traits {
	return Traits{Guard: GuardAuthentication, Secrets: []*SecretRef{&c.Keys}, IdentityHeaders: strings.Fields(c.ClientHeader)}
}

// BasicAuth requires a user name and password. Other requests get 401. The backend does not receive the Authorization header.
type BasicAuth struct {
	// Users with a Key is an htpasswd file. The default is "htpasswd". A Secret without that entry maps user names to hashes.
	Users SecretRef `json:"users"`
	Realm string    `json:"realm,omitempty"`
	// UserHeader receives the user name.
	UserHeader string `json:"userHeader,omitempty"`
}

// String implements FeatureConfig.
func (c *BasicAuth) String() string {
	return "basic auth from Secret " + c.Users.Namespace + "/" + c.Users.Name
}

func (c *BasicAuth) traits() Traits {
	return Traits{Guard: GuardAuthentication, Secrets: []*SecretRef{&c.Users}, IdentityHeaders: strings.Fields(c.UserHeader)}
}

// ExternalAuth asks a service to authorize each request. It applies in addition to the chain's ExtAuthz.
type ExternalAuth struct {
	// Service is called with the request's method and Host. The path of its URL is prepended to the request's path (HTTP only).
	Service Service `json:"service"`
	// ForwardAuth adds X-Forwarded headers and the query of Service.URL to the call, and sends Set-Cookie to the client on success.
	// The service's cluster must have ForwardAuth too.
	ForwardAuth bool `json:"forwardAuth,omitempty"`
	// ExactURL calls Service.URL with its own host and path, and with GET unless Body is set (ForwardAuth only).
	ExactURL bool `json:"exactUrl,omitempty"`
	// KeepMethodAndHost limits ExactURL to the path and query.
	KeepMethodAndHost bool `json:"keepMethodAndHost,omitempty"`
	// PathPrefix replaces the path of Service.URL, and is prepended as written (ForwardAuth without ExactURL only).
	PathPrefix string `json:"pathPrefix,omitempty"`
	// Require200 makes every other 2xx status a rejection (ForwardAuth only).
	Require200 bool `json:"require200,omitempty"`
	// Subrequest selects the protocol of nginx's auth_request instead: a GET of exactly Service.URL, with X-Original-URL and
	// X-Original-Method. Any 2xx status allows the request, 401 and 403 reject it, and other statuses are errors.
	Subrequest bool `json:"subrequest,omitempty"`
	// SignInURL turns a 401 into a redirect (Subrequest only). The original URL is added as the parameter "rd" unless that is present.
	// SignInURL, and the path and query of Service.URL, may contain $scheme, $host, $http_host, $request_method, $request_uri and $escaped_request_uri.
	SignInURL string `json:"signInUrl,omitempty"`
	// RequestHeaders are sent in addition to Host and Authorization. If the list is empty, gRPC and Subrequest send all headers.
	RequestHeaders []string `json:"requestHeaders,omitempty"`
	// ResponseHeaders are copied from the service's response to the request. For gRPC, they are the headers that the service sets.
	ResponseHeaders []string `json:"responseHeaders,omitempty"`
	// AllResponseHeaders copies every header except Host and those that describe the response's body (HTTP only).
	AllResponseHeaders bool          `json:"allResponseHeaders,omitempty"`
	Body               *ExtAuthzBody `json:"body,omitempty"`
	// FailOpen allows requests while the service is unavailable. Otherwise they get StatusOnError; 0 means 403.
	FailOpen      bool   `json:"failOpen,omitempty"`
	StatusOnError uint32 `json:"statusOnError,omitempty"`
	// Context is sent as the context extensions of each call (gRPC only).
	Context map[string]string `json:"context,omitempty"`
}

// String implements FeatureConfig.
func (c *ExternalAuth) String() string {
	text := "external auth by " + cmp.Or(c.Service.URL, c.Service.Cluster)
	for _, key := range slices.Sorted(maps.Keys(c.Context)) { // A value can be a token.
		text += ", context " + key + "=xxxxx"
	}
	add := func(isSet bool, setting string) {
		if isSet {
			text += ", " + setting
		}
	}
	add(c.PathPrefix != "", "path prefix "+c.PathPrefix)
	add(c.KeepMethodAndHost, "with the request's method and host")
	add(c.Require200, "requiring status 200")
	add(c.StatusOnError != 0, fmt.Sprintf("status %d on error", c.StatusOnError))
	add(c.SignInURL != "", "sign-in at "+c.SignInURL)
	return text
}

func (c *ExternalAuth) traits() Traits {
	return Traits{Guard: GuardAuthentication, FailOpen: c.FailOpen, Services: []*Service{&c.Service}, IdentityHeaders: c.ResponseHeaders}
}

// KeepsHeader reports whether a header in ResponseHeaders keeps the request's value unless the service sets it. Envoy maintains
// these headers, and auth servers and backends rely on them. An Authorization that reads one removes it. c may be nil.
func (c *ExternalAuth) KeepsHeader(name string) bool {
	return c != nil && slices.Contains([]string{"x-forwarded-for", "x-forwarded-proto", "x-request-id"}, strings.ToLower(name))
}

// FramingHeaders returns the request headers that describe the body or the connection. An ExternalAuth cannot change them.
func FramingHeaders() []string {
	return []string{"content-length", "content-type", "content-encoding", "transfer-encoding", "connection", "upgrade"}
}

// ReservedHeaders removes the client's values of identity headers on a route without the guard that sets them.
type ReservedHeaders struct {
	Names []string `json:"names"`
}

// String implements FeatureConfig.
func (c *ReservedHeaders) String() string {
	return "removal of the client's " + strings.Join(c.Names, ", ")
}

func (c *ReservedHeaders) traits() Traits { return Traits{IdentityHeaders: c.Names} }
