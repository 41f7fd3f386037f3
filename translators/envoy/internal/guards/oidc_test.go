package guards

import (
	"slices"
	"strings"
	"testing"

	luav3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/lua/v3"
	oauthv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/oauth2/v3"

	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestSignInCookiePathIsEmptyUnlessACookieCanHaveIt(t *testing.T) {
	t.Parallel()
	for callback, want := range map[string]string{"/a/back": "/a/back", "back": "", "/a b": "", "/é": "", "/a;b": ""} {
		if got := signInCookiePath(callback); got != want {
			t.Errorf("%q: got %q, want %q", callback, got, want)
		}
	}
}

func TestPlusInAClientSecretIsReportedUnlessEnvoyEncodesIt(t *testing.T) {
	t.Parallel()
	const warning = `key "plus" of Secret /s contains + or %, which Envoy does not encode; write them as %2B and %25`
	for basic, want := range map[string]string{"false": "", "true": warning} {
		x := translate(t, `"oidc": {`+testLogin+`, "clientSecret": {"name": "s", "key": "plus"}, "clientSecretBasic": `+basic+`}`)
		if got := errorText(x.Misread); got != want {
			t.Errorf("clientSecretBasic is %s: got %q, want %q", basic, got, want)
		}
	}
}

func TestLoginWithACookieDomainHasItsOwnSession(t *testing.T) {
	t.Parallel()
	host, domain := translate(t, `"oidc": {`+testLogin+`}`), translate(t, `"oidc": {`+testLogin+`, "cookieDomain": "a.test"}`)
	if host.Secrets[0].Name == domain.Secrets[0].Name {
		t.Error("the logins share a session")
	}
	for x, want := range map[*Feature]string{host: "", domain: "; domain=a.test"} {
		if got := x.filters[1].message.(*luav3.Lua).FilterContext.AsMap()["cookie_attributes"]; got != want {
			t.Errorf("the script has the cookie attributes %q, want %q", got, want)
		}
	}
}

func TestLogoutURLWithAQueryNeedsAnotherFilterOnlyOnTheNewestEnvoy(t *testing.T) {
	t.Parallel()
	for older, want := range map[bool][]filterOrder{true: {orderLogin, orderLogin}, false: {orderLogin, orderLogin, orderBeforeAuth}} {
		x := translateIn(t, Environment{Older: older}, `"oidc": {`+testLogin+`, "endSessionUrl": "https://id.test/out?a=b"}`)
		var got []filterOrder
		for _, filter := range x.filters {
			got = append(got, filter.order)
		}
		if !slices.Equal(got, want) {
			t.Errorf("older is %v: got filters in the positions %v, want %v", older, got, want)
		}
	}
}

func TestLoginRedirectsGetEachHarmlessResponseHeaderOnce(t *testing.T) {
	t.Parallel()
	got := loginHeaders([]ir.HeaderValue{
		{Name: "Cache-Control", Value: "max-age=60"},
		{Name: "X-A", Value: "1"}, {Name: "x-a", Value: "2", Append: true},
		{Name: "x-b", Value: "1"}, {Name: "x-b", Value: "2"},
	})
	if want := []ir.HeaderValue{{Name: "x-a", Value: "1, 2"}, {Name: "x-b", Value: "2"}}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestLoginRedirectsGetNoInvalidResponseHeader(t *testing.T) {
	t.Parallel()
	set, _ := setOf(t, false, `"oidc": {`+testLogin+`}`)
	for value, want := range map[string]bool{"100%%": true, "100%": false} {
		if got := set.OwnSettings([]ir.HeaderValue{{Name: "x-a", Value: value}})[identityFilter] != nil; got != want {
			t.Errorf("the header is added with the value %q: got %v, want %v", value, got, want)
		}
	}
}

func TestLoginUsesTheDiscoveredURLsAndKeys(t *testing.T) {
	t.Parallel()
	const discovery = `"discovery": {"issuer": {"url": "https://id.test", "cluster": "id"},
		"urls": {"authorization_endpoint": "https://id.test/a", "token_endpoint": "https://id.test/t", "jwks_uri": "https://id.test/k"}}`
	login := func(discovery string) *Feature {
		return translate(t, `"oidc": {"clientId": "shop", "clientSecret": {"name": "s", "key": "text"}, "token": {"cluster": "id"}, `+
			discovery+`, "bearer": [{`+discovery+`}]}`)
	}
	x := login(discovery)
	config := x.filters[0].message.(*oauthv3.OAuth2).Config
	got := []string{config.AuthorizationEndpoint, config.TokenEndpoint.Uri, x.RemoteProviders[0].GetRemoteJwks().HttpUri.Uri}
	if want := []string{"https://id.test/a", "https://id.test/t", "https://id.test/k"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if len(config.PassThroughMatcher) != 1 || config.PassThroughMatcher[0].Name != "authorization" {
		t.Errorf("bearer tokens pass the login with %v", config.PassThroughMatcher)
	}
	if login(strings.ReplaceAll(discovery, "id.test", "other.test")).Secrets[0].Name == x.Secrets[0].Name {
		t.Error("the logins of two issuers share a session")
	}
}
