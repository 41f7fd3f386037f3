package routepolicy

import (
	"cmp"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// issuerCA is a caSecretRef next to an issuer. ref may be nil.
type issuerCA struct {
	path string
	ref  *v1alpha1.SecretRef
}

// discovery adds the cluster of an issuer to the fragments. A later pass adds the URLs from its document.
func (t *translation) discovery(path, issuer string, ca issuerCA) *ir.OIDCDiscovery {
	if strings.ContainsAny(issuer, "?#") {
		t.invalid(path, "an issuer cannot have a query or a fragment", "end the URL after the path")
	}
	if before, _, found := strings.Cut(issuer, "/.well-known/"); found {
		t.invalid(path, "this is the URL of the discovery document, not the issuer", "remove "+issuer[len(before):])
	}
	return &ir.OIDCDiscovery{Issuer: t.connect(path, ca.path, &v1alpha1.Server{URL: issuer, CASecretRef: ca.ref}, plainHTTP)}
}

// loginEndpoints sets the URLs that the policy has, and leaves the others to discovery.
func (t *translation) loginEndpoints(path string, c *v1alpha1.OIDC, ca issuerCA, login *ir.OIDC) {
	hasBoth := c.AuthorizationURL != "" && c.Token.URL != ""
	discovers := c.Issuer != "" && !hasBoth
	if c.Issuer == "" && c.AuthorizationURL == "" && c.Token.URL == "" {
		t.invalid(path+".issuer", "the field is required", "set issuer, or both authorizationUrl and token.url")
		return
	}
	if discovers && !t.valid(func() { login.Discovery = t.discovery(path+".issuer", c.Issuer, ca) }) {
		return
	}
	if !discovers || c.AuthorizationURL != "" {
		login.AuthorizationURL = t.browserURL(path+".authorizationUrl", c.AuthorizationURL, authorizationParameters)
	}
	if !discovers || c.Token.URL != "" {
		login.Token = t.server(path+".token", &c.Token, plainHTTP)
		return
	}
	// A discovered token endpoint is on the issuer's server, so its cluster is already known.
	server := v1alpha1.Server{URL: c.Issuer, CASecretRef: cmp.Or(c.Token.CASecretRef, c.CASecretRef), Timeout: c.Token.Timeout}
	login.Token = t.server(path+".token", &server, plainHTTP)
	login.Token.URL = ""
}

// discoversKeys reports whether a provider has no keys, and an issuer that is meant as a URL.
func discoversKeys(c v1alpha1.JWTProvider) bool {
	return c.JWKS == "" && c.JWKSSecretRef == nil && c.RemoteJWKS == nil && strings.Contains(c.Issuer, "://")
}

func (t *translation) warnUnusedCA(ca issuerCA) {
	if ca.ref != nil {
		t.noEffect(ca.path, "this CA applies only to discovery, which is not used", "move the field next to the url of the server")
	}
}
