package main

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/chancery-gateway/chancery/wasm/sdk"
)

func (t *translation) oidc(f *sdk.Field) object {
	endpoints, issuer := t.endpoints(f.At("provider"))
	t.checkServerOf(cmp.Or(endpoints.Token, issuer), f.At("provider"))
	t.reportField(f.At("cookieNames")) // divideProviders reads the names, but they are not applied.
	if pass := f.At("passThroughAuthHeader"); pass.Bool() && !t.spec.At("jwt").IsSet() {
		t.unsupported(pass, "no JWT provider verifies the header", "add jwt to the policy, or remove the field")
	}
	return compact(object{
		"issuer":                issuer,
		"authorizationUrl":      endpoints.Authorization,
		"token":                 compact(object{"url": endpoints.Token, "timeout": serverTimeout}),
		"endSessionUrl":         endpoints.EndSession,
		"clientId":              t.clientID(f),
		"clientSecretRef":       t.secretRef(f.At("clientSecret")),
		"clientAuthentication":  "Basic",
		"scopes":                texts(f.At("scopes")),
		"redirectPath":          t.redirectPath(f.At("redirectURL")),
		"logoutPath":            cmp.Or(f.At("logoutPath").Text(), "/logout"),
		"postLogoutRedirectUrl": t.postLogoutRedirect(f.At("postLogoutRedirect", "uri")),
		"cookieDomain":          f.At("cookieDomain").Text(),
		"forwardAccessToken":    f.At("forwardAccessToken").Bool(),
	})
}

// endpoints uses the settings where Envoy Gateway uses discovery: if the policy lacks one of the two required endpoints.
// It returns an issuer only if the settings lack it too, because a login with discovery has other cookies.
func (t *translation) endpoints(provider *sdk.Field) (_ issuerEndpoints, toDiscover string) {
	issuer := t.required(provider.At("issuer"))
	own := issuerEndpoints{
		Authorization: provider.At("authorizationEndpoint").Text(),
		Token:         provider.At("tokenEndpoint").Text(),
		EndSession:    provider.At("endSessionEndpoint").Text(),
	}
	if own.Authorization != "" && own.Token != "" {
		return own, ""
	}
	known, ok := settings.Issuers[issuer]
	if !ok {
		return own, issuer
	}
	return issuerEndpoints{
		Authorization: cmp.Or(own.Authorization, known.Authorization),
		Token:         cmp.Or(own.Token, known.Token),
		EndSession:    cmp.Or(own.EndSession, known.EndSession),
	}, ""
}

// clientID returns "" if the RoutePolicy can read the ID from the Secret of the client secret.
func (t *translation) clientID(oidc *sdk.Field) string {
	id, ref := oidc.At("clientID"), oidc.At("clientIDRef")
	if id.IsSet() || !ref.IsSet() {
		markRead(ref) // After a merge, both can be set.
		return t.required(id)
	}
	name := t.localSecret(ref)
	known := settings.ClientIDs[t.Namespace+"/"+name]
	if known == "" && !sharesClientSecret(oidc) {
		t.unsupported(ref, "a login reads its ID only from the Secret of clientSecret", "use one Secret, or "+t.helpClientID(oidc))
	}
	return known
}

func sharesClientSecret(oidc *sdk.Field) bool {
	return oidc.At("clientIDRef", "name").Text() == oidc.At("clientSecret", "name").Text()
}

func (t *translation) helpClientID(oidc *sdk.Field) string {
	key := t.Namespace + "/" + oidc.At("clientIDRef", "name").Text()
	return fmt.Sprintf(`add {"clientIds": {%q: "ID"}} to the Wasm module's settings, with the Secret's client-id`, key)
}

// requestHost is Envoy's variable for the host of a request.
const requestHost = "%REQ(:authority)%"

// postLogoutRedirect returns a URL, or a path for an address on the request's host. Another variable in the URI leaves the default.
func (t *translation) postLogoutRedirect(uri *sdk.Field) string {
	address := uri.Text()
	if host, path := splitURL(address); host == requestHost {
		address = path
	}
	if hasEnvoyVariable(address) {
		t.warn(uri, "not applied: only the scheme and the whole host can come from the request", "write a fixed URL, or https://"+requestHost+"/PATH")
		return ""
	}
	return strings.ReplaceAll(address, "%%", "%")
}

func (t *translation) redirectPath(f *sdk.Field) string {
	if !f.IsSet() {
		return "/oauth2/callback"
	}
	host, path := splitURL(f.Text())
	switch {
	case path == "/":
		t.unsupported(f, "the URL has no path", "write a URL such as https://shop.example.com/oauth2/callback")
	case host != requestHost && host != t.commonHostname():
		t.warn(f, "the callback uses the host of each request instead of "+host, "register https://HOST"+path+" with the provider for each host of the routes")
	}
	return path
}
