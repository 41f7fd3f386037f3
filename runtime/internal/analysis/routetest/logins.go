package routetest

import (
	"cmp"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/chancery-gateway/chancery/translators/ir"
)

const noCredentials = "the client has no credentials"

// deniedByServer is the response of an auth server to a client without credentials.
func deniedByServer(guard string) *response {
	return &response{rejectedBy: guard, reason: noCredentials + ", and the auth server chooses the status", unknown: unknownStatus}
}

func (c *client) checkPassword(f *ir.Feature) *response {
	hasGuard := f.APIKey != nil || f.BasicAuth != nil
	if !hasGuard || c.identity != nil {
		return nil
	}
	guard, _ := f.Config()
	return &response{status: http.StatusUnauthorized, rejectedBy: guard, reason: noCredentials}
}

// checkSession applies the OIDC login of a route with the match.
func (c *client) checkSession(f *ir.Feature, m *ir.Match) *response {
	if f.OIDC == nil || c.replacesLogin(f.OIDC) {
		return nil
	}
	callback, logout := f.OIDC.Paths(m)
	switch {
	case c.path == logout && f.OIDC.Discovery != nil && f.OIDC.EndSessionURL == "":
		return &response{status: http.StatusFound, unknown: unknownLocation, reason: "the logout URL comes from OIDC discovery"}
	case c.path == logout:
		address := cmp.Or(f.OIDC.EndSessionURL, f.OIDC.PostLogoutRedirectURL, "/")
		if strings.HasPrefix(address, "/") {
			address = c.request.Scheme + "://" + c.request.Host + address
		}
		return &response{status: http.StatusFound, location: address, reason: "the login's logout path"}
	case c.path == callback:
		return &response{status: http.StatusUnauthorized, rejectedBy: "oidc", reason: "the login's callback needs a code from the provider"}
	case c.identity != nil:
		return nil
	case c.isScript(f.OIDC):
		return &response{status: http.StatusUnauthorized, rejectedBy: "oidc", reason: noCredentials}
	case f.OIDC.Discovery != nil && f.OIDC.AuthorizationURL == "":
		return &response{status: http.StatusFound, unknown: unknownLocation, rejectedBy: "oidc", reason: "the login URL comes from OIDC discovery"}
	}
	return &response{status: http.StatusFound, location: f.OIDC.AuthorizationURL, rejectedBy: "oidc", reason: noCredentials}
}

// replacesLogin reports whether the request has a bearer token that the login accepts in place of a session.
func (c *client) replacesLogin(login *ir.OIDC) bool {
	return len(login.Bearer) > 0 && c.headerStartsWith("authorization", "bearer ")
}

// isScript reports whether the request cannot follow a redirect to a login page.
func (c *client) isScript(login *ir.OIDC) bool {
	prefixes := map[string]string{
		"x-requested-with": "xmlhttprequest", "accept": "application/json", "authorization": "bearer ",
		"content-type": "application/grpc", "upgrade": "websocket",
	}
	if login.ForwardAccessToken {
		// Envoy removes the client's header before it chooses between 401 and the redirect.
		delete(prefixes, "authorization")
	}
	for name, prefix := range prefixes {
		if c.headerStartsWith(name, prefix) {
			return true
		}
	}
	return c.header("sec-fetch-mode") != "" && !c.headerStartsWith("sec-fetch-mode", "navigate")
}

// providersOf returns the providers of which one must accept the client's token. It returns nil if the guard verifies no token.
func (c *client) providersOf(f *ir.Feature) []ir.JWTProvider {
	if f.OIDC != nil && c.replacesLogin(f.OIDC) {
		return f.OIDC.Bearer
	}
	return f.TokenProviders()
}

// checkToken rejects a client without credentials. A token in its request counts as invalid.
func (c *client) checkToken(f *ir.Feature) *response {
	providers := c.providersOf(f)
	if len(providers) == 0 || c.identity != nil {
		return nil
	}
	guard, _ := f.Config()
	rejection := &response{status: http.StatusUnauthorized, rejectedBy: guard, reason: noCredentials}
	if slices.ContainsFunc(providers, c.sendsToken) {
		rejection.reason = `the token in the request counts as invalid, because only "as" gives valid credentials`
	} else if f.Traits().Anonymous {
		return nil
	}
	return rejection
}

// tokenSources returns the locations from which the providers read tokens.
func tokenSources(providers ...ir.JWTProvider) (sources []ir.CredentialSource) {
	for _, p := range providers {
		sources = append(sources, p.From...)
		if len(p.From) == 0 {
			sources = append(sources, ir.CredentialSource{Header: "authorization", Prefix: "Bearer "})
		}
	}
	return sources
}

// readsTokenOf reports whether a login reads every location in which the client can send its token for another login.
func (c *client) readsTokenOf(login, other *ir.Feature) bool {
	usesSession := func(f *ir.Feature) bool { return f.OIDC != nil && !c.replacesLogin(f.OIDC) }
	if usesSession(login) || usesSession(other) {
		return login == other
	}
	read := tokenSources(c.providersOf(login)...)
	isUnread := func(s ir.CredentialSource) bool { return !slices.Contains(read, s) }
	return !slices.ContainsFunc(tokenSources(c.providersOf(other)...), isUnread)
}

// sendsToken reports whether the request has a value where the provider reads its token.
func (c *client) sendsToken(p ir.JWTProvider) bool {
	return slices.ContainsFunc(tokenSources(p), func(s ir.CredentialSource) bool {
		switch {
		case s.Query != "":
			query, _ := url.ParseQuery(c.query)
			return query.Has(s.Query)
		case s.Cookie != "":
			cookies, _ := http.ParseCookie(c.header("cookie"))
			return slices.ContainsFunc(cookies, func(cookie *http.Cookie) bool { return cookie.Name == s.Cookie })
		}
		return c.header(s.Header) != "" && c.headerStartsWith(s.Header, strings.ToLower(s.Prefix))
	})
}

// checkClaims requires a provider whose required claims the client has.
func (c *client) checkClaims(f *ir.Feature) *response {
	if c.identity == nil {
		return nil
	}
	var rejection *response
	for _, p := range c.issuersOf(f) {
		claim := c.missingClaim(&p)
		if claim == nil {
			return nil
		}
		guard, _ := f.Config()
		reason := "the token lacks the required claim " + claim.Name
		if len(claim.Values) > 0 {
			reason += " with the value " + strings.Join(claim.Values, " or ")
		}
		rejection = cmp.Or(rejection, &response{status: http.StatusForbidden, rejectedBy: guard, reason: reason})
	}
	return rejection
}

// checkIssuer returns the step that checks the claims iss and aud. All logins that read one token must accept them. If none of those
// does, the claims may describe the client's token for another login of the route.
func (c *client) checkIssuer(features []*ir.Feature) func(*ir.Feature) *response {
	return func(f *ir.Feature) *response {
		providers := c.providersOf(f)
		if c.identity == nil || len(providers) == 0 {
			return nil
		}
		guard, _ := f.Config()
		var sameToken, otherTokens []ir.JWTProvider
		hasCommonIssuer := true
		for _, login := range features {
			switch theirs := c.providersOf(login); {
			case len(theirs) == 0:
			case c.readsTokenOf(f, login) || c.readsTokenOf(login, f):
				sameToken = append(sameToken, theirs...)
				hasCommonIssuer = hasCommonIssuer && shareIssuer(providers, theirs)
			default:
				otherTokens = append(otherTokens, theirs...)
			}
		}
		if !slices.ContainsFunc(sameToken, c.hasTokenFor) {
			providers = slices.Concat(providers, otherTokens)
		}
		switch {
		case !hasCommonIssuer && c.identity.Claims["iss"] == nil:
			return &response{status: http.StatusUnauthorized, rejectedBy: guard, reason: "two guards read the same token, and have no issuer in common"}
		case !slices.ContainsFunc(providers, c.hasIssuerOf):
			return &response{status: http.StatusUnauthorized, rejectedBy: guard, reason: "no provider accepts the token's issuer"}
		case !slices.ContainsFunc(providers, c.hasTokenFor):
			return &response{status: http.StatusForbidden, rejectedBy: guard, reason: "no provider accepts the token's audience"}
		}
		return nil
	}
}

func shareIssuer(a, b []ir.JWTProvider) bool {
	return slices.ContainsFunc(a, func(p ir.JWTProvider) bool {
		return slices.ContainsFunc(b, func(q ir.JWTProvider) bool { return p.Issuer == q.Issuer || p.Issuer == "" || q.Issuer == "" })
	})
}

func (c *client) hasIssuerOf(p ir.JWTProvider) bool {
	return p.Issuer == "" || claimText(c.claimValue(&p, "iss")) == p.Issuer
}

// hasTokenFor reports whether a provider accepts the issuer and the audience of the client's token.
func (c *client) hasTokenFor(p ir.JWTProvider) bool {
	audiences, _ := c.claim(&p, "aud")
	isAllowed := func(audience any) bool {
		return slices.ContainsFunc(p.Audiences, func(allowed string) bool { return bareAudience(allowed) == bareAudience(claimText(audience)) })
	}
	hasAudience := len(p.Audiences) == 0 || slices.ContainsFunc(audiences, isAllowed)
	return hasAudience && c.hasIssuerOf(p)
}

// bareAudience removes the scheme and the final slash, which Envoy ignores when it compares audiences.
func bareAudience(audience string) string {
	audience = strings.TrimPrefix(strings.TrimPrefix(audience, "http://"), "https://")
	return strings.TrimSuffix(audience, "/")
}

// issuersOf returns the providers of a guard that can have issued the client's token. The claims iss and aud select among them,
// unless they are meant for another login.
func (c *client) issuersOf(f *ir.Feature) []ir.JWTProvider {
	providers := c.providersOf(f)
	if !slices.ContainsFunc(providers, c.hasTokenFor) {
		return providers
	}
	return slices.DeleteFunc(slices.Clone(providers), func(p ir.JWTProvider) bool { return !c.hasTokenFor(p) })
}

// missingClaim returns the first of a provider's required claims that the client lacks, or nil.
func (c *client) missingClaim(p *ir.JWTProvider) *ir.RequiredClaim {
	for i, claim := range p.RequiredClaims {
		values, present := c.claim(p, claim.Name)
		hasValue := len(claim.Values) == 0 || meets(ir.IdentityCondition{Values: claim.Values}, values)
		if !present || !hasValue {
			return &p.RequiredClaims[i]
		}
	}
	return nil
}

// claim returns the value of a claim, or the elements of a list.
func (c *client) claim(p *ir.JWTProvider, name string) (values []any, present bool) {
	switch value := c.claimValue(p, name).(type) {
	case nil:
		return nil, false
	case []any:
		return value, true
	case string:
		if name == "scope" || name == "scp" {
			return anyList(strings.Fields(value)), true
		}
		return []any{value}, true
	default:
		return []any{value}, true
	}
}

// claimValue returns a claim of the client's token from a provider, or nil. A valid token has the provider's issuer and audience.
func (c *client) claimValue(p *ir.JWTProvider, name string) any {
	var value any = c.identity.Claims
	for _, key := range ir.ClaimPath(name) {
		object, _ := value.(map[string]any)
		value = object[key]
	}
	switch {
	case value == nil && name == "iss" && p.Issuer != "":
		return p.Issuer
	case value == nil && name == "aud" && p.Audiences != nil:
		return anyList(p.Audiences)
	}
	return value
}

func anyList(texts []string) (list []any) {
	for _, text := range texts {
		list = append(list, text)
	}
	return list
}

// claimText returns a string, boolean or integer as a policy writes it, and "" for other values.
func claimText(value any) string {
	switch value := value.(type) {
	case string, bool, int, int64:
		return fmt.Sprint(value)
	case float64:
		if value == float64(int64(value)) {
			return strconv.FormatInt(int64(value), 10)
		}
	}
	return ""
}
