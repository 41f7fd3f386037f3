package routepolicy

import (
	"cmp"
	"fmt"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/net/publicsuffix"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/translators/feature"
	"github.com/chancery-gateway/chancery/translators/internal/httptext"
	"github.com/chancery-gateway/chancery/translators/internal/policyfield"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// oidc must run after the policy's jwt guard has been added.
func (t *translation) oidc(path string, c *v1alpha1.OIDC) {
	login := &ir.OIDC{
		ClientID:           policyfield.Optional(t.Text, path+".clientId", c.ClientID),
		Scopes:             policyfield.Each(t.Checker, path+".scopes", c.Scopes, t.Text),
		RedirectPath:       policyfield.Optional(t.URLPath, path+".redirectPath", c.RedirectPath),
		LogoutPath:         policyfield.Optional(t.URLPath, path+".logoutPath", c.LogoutPath),
		ForwardAccessToken: c.ForwardAccessToken,
		CookieDomain:       policyfield.Optional(t.cookieDomain, path+".cookieDomain", c.CookieDomain),
	}
	ca := issuerCA{path + ".caSecretRef", c.CASecretRef}
	t.loginEndpoints(path, c, ca, login)
	hasSecret := t.valid(func() {
		login.ClientSecret = t.secret(path+".clientSecretRef", c.ClientSecretRef, v1alpha1.KeyClientSecret)
	})
	if hasSecret && c.ClientID == "" {
		login.ClientID = t.storedClientID(path+".clientSecretRef", login.ClientSecret)
	}
	if c.ClientAuthentication != "" {
		login.ClientSecretBasic = t.OneOf(path+".clientAuthentication", c.ClientAuthentication, "Basic", "Post") == "Basic"
	}
	if c.EndSessionURL != "" {
		login.EndSessionURL = t.browserURL(path+".endSessionUrl", c.EndSessionURL, endSessionParameters)
	}
	login.PostLogoutRedirectURL = policyfield.Optional(t.urlOrPath, path+".postLogoutRedirectUrl", c.PostLogoutRedirectURL)
	t.checkLoginPaths(path, login)
	usesCA := login.Discovery != nil
	if id := c.IDToken; id != nil {
		provider := t.tokenProvider(path+".idToken", v1alpha1.JWTProvider{
			Issuer: cmp.Or(id.Issuer, c.Issuer), JWKS: id.JWKS, JWKSSecretRef: id.JWKSSecretRef, RemoteJWKS: id.RemoteJWKS, CacheDuration: id.CacheDuration,
			RequiredClaims: id.RequiredClaims, ClaimsToHeaders: id.ClaimsToHeaders,
		}, ca)
		login.IDToken = forClient(login.ClientID, provider)
		usesCA = usesCA || provider.Discovery != nil
	}
	if !usesCA {
		t.warnUnusedCA(ca)
	}
	t.addGuard(path, ir.Feature{OIDC: login})

	guards := t.policy.Guards
	if i := slices.IndexFunc(guards, acceptsBearerTokens); i >= 0 {
		g := &guards[len(guards)-1]
		g.Combined, g.CombinesWith = new(*g.Feature), guards[i].Name
		g.Combined.OIDC = withBearerTokens(*login, guards[i].Feature.JWT.Providers)
	}
}

// storedClientID reads the client's ID from the Secret of its client secret. The ID is not confidential, because browsers receive it.
func (t *translation) storedClientID(path string, ref ir.SecretRef) string {
	ref.Key = v1alpha1.KeyClientID
	var id string
	if s, err := feature.ReadSecret(ref, t.view); err == nil {
		id = strings.TrimSpace(string(s.Data[ref.Key]))
	}
	if id == "" || !utf8.ValidString(id) || httptext.CheckHeaderText(id) != nil {
		message := fmt.Sprintf("the key %q of the Secret %s/%s is missing or is not one line of text", ref.Key, ref.Namespace, ref.Name)
		t.report(snapshot.Error, codeUnresolved, path, message, "store the client's ID under that key, or set clientId")
	}
	return id
}

// acceptsBearerTokens reports whether the guard is a JWT guard whose providers all read a bearer token. A JWT guard that reads
// another location is a further requirement, not an alternative to the login.
func acceptsBearerTokens(g ir.PolicyGuard) bool {
	return g.Feature != nil && g.Feature.JWT != nil && !slices.ContainsFunc(g.Feature.JWT.Providers, func(p ir.JWTProvider) bool {
		return len(p.From) > 0 && !slices.Contains(p.From, ir.CredentialSource{Header: "authorization", Prefix: "Bearer "})
	})
}

// withBearerTokens lets a token of the providers replace the login. Unless the login has its own rules for the ID token, a session
// must satisfy the providers too: with its access token if that is forwarded, and otherwise with its ID token.
func withBearerTokens(login ir.OIDC, providers []ir.JWTProvider) *ir.OIDC {
	login.Bearer = providers
	if login.IDToken == nil && !login.ForwardAccessToken {
		login.IDToken = forClient(login.ClientID, providers...)
	}
	return &login
}

// forClient returns copies of the providers that accept the ID tokens of a client.
func forClient(id string, providers ...ir.JWTProvider) (out []ir.JWTProvider) {
	for _, p := range providers {
		p.Audiences, p.From = []string{id}, nil
		out = append(out, p)
	}
	return out
}

// The query parameters that Envoy sets in the URLs of the provider.
var (
	authorizationParameters = []string{"client_id", "code_challenge", "code_challenge_method", "redirect_uri", "response_type", "scope", "state"}
	endSessionParameters    = []string{"client_id", "id_token_hint"}
)

// browserURL validates a URL to which the browser is redirected.
func (t *translation) browserURL(path, address string, reserved []string) string {
	if !t.valid(func() { t.AbsoluteURL(path, address) }) {
		return address
	}
	t.checkFragment(path, address)
	u, _ := url.Parse(address)
	for _, name := range reserved {
		if u.Query().Has(name) {
			t.noEffect(path, "Envoy sets the query parameter "+name, "remove the parameter from the URL")
		}
	}
	return address
}

// urlOrPath validates an absolute URL, or a path on the request's host.
func (t *translation) urlOrPath(path, address string) string {
	if strings.HasPrefix(address, "/") {
		return t.Text(path, address)
	}
	return t.AbsoluteURL(path, address)
}

// checkLoginPaths reports the paths that no request can match. Without its callback, a login never succeeds.
func (t *translation) checkLoginPaths(path string, c *ir.OIDC) {
	const help = `use a path without a query, "." or ".." segments, and with percent-encoding for characters outside ASCII`
	if !isRequestPath(c.RedirectPath) {
		t.invalid(path+".redirectPath", fmt.Sprintf("no request has the path %q", c.RedirectPath), help)
	}
	if !isRequestPath(c.LogoutPath) {
		t.noEffect(path+".logoutPath", fmt.Sprintf("no request has the path %q", c.LogoutPath), help)
	}
	if c.RedirectPath != "" && c.RedirectPath == c.LogoutPath {
		t.invalid(path+".logoutPath", "the path equals redirectPath, so every login would end the session", "use different paths")
	}
}

// isRequestPath reports whether a browser sends the path as it is.
func isRequestPath(path string) bool {
	return !strings.ContainsFunc(path, func(r rune) bool { return r == '?' || r > '~' }) &&
		!slices.ContainsFunc(strings.Split(path, "/"), func(segment string) bool { return segment == "." || segment == ".." })
}

func (t *translation) cookieDomain(path, value string) string {
	domain := strings.ToLower(strings.TrimPrefix(value, "."))
	_, notAddress := netip.ParseAddr(domain)
	if httptext.CheckHostname(domain) != nil || notAddress == nil || strings.HasSuffix(domain, ".") {
		t.invalid(path, fmt.Sprintf("%q is not a valid domain", value), "use a name such as example.com, without a wildcard or port")
	} else if suffix, _ := publicsuffix.PublicSuffix(domain); suffix == domain {
		t.invalid(path, fmt.Sprintf("browsers reject cookies for the public suffix %q", domain), "use a domain that you own")
	}
	return domain
}
