package translators_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/envoy"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/simulator/simtest"
)

const (
	loginSecret = "{apiVersion: v1, kind: Secret, metadata: {name: s, namespace: app}, stringData: {client-id: shop, client-secret: x}}\n"
	issuerLogin = "issuer: 'https://id.test/', clientSecretRef: {name: s}"
)

func documentWithToken(url string) string {
	return fmt.Sprintf(`{"authorization_endpoint": "https://login.test/a", "token_endpoint": %q, "jwks_uri": "https://id.test/k"}`, url)
}

// discoveringCompiler has a document only for the issuer id.test.
func discoveringCompiler(document *string) *translators.Compiler {
	c := newCompiler()
	c.UseKeys(func(_ *ir.Program, s envoy.KeySource) []byte {
		if s.URL != "https://id.test/.well-known/openid-configuration" {
			return nil
		}
		return []byte(*document)
	})
	return c
}

func TestDiscoveryClosesOnlyRoutesThatLackAURL(t *testing.T) {
	t.Parallel()
	const login = "oidc: {" + issuerLogin + "}"
	good := documentWithToken("https://ID.test:443/t")
	for _, c := range []struct {
		name, guard, document, message string
		closed                         bool
	}{
		{name: "complete", guard: login, document: good},
		{name: "not fetched", guard: login, message: "has not been fetched", closed: true},
		{name: "other host", guard: login, document: documentWithToken("https://b.test/t"), message: `add token: {url: "https://b.test/t"}`, closed: true},
		{name: "other port", guard: login, document: documentWithToken("https://id.test:1/t"), message: "add token", closed: true},
		{name: "other scheme", guard: login, document: documentWithToken("http://id.test:443/t"), message: "add token", closed: true},
		{name: "user name", guard: login, document: documentWithToken("https://a@id.test/t"), message: "not a valid URL", closed: true},
		{name: "not HTTP", guard: login, document: strings.Replace(good, "https://login", "ftp://login", 1), message: "add authorizationUrl", closed: true},
		{name: "written URL", guard: "oidc: {" + issuerLogin + ", token: {url: 'https://b.test/t'}}", document: documentWithToken("https://b.test/t")},
		{name: "ID token without keys", guard: "oidc: {" + issuerLogin + ", idToken: {issuer: 'https://b.test'}}", document: good, message: "b.test", closed: true},
		{name: "only provider", guard: "jwt: {providers: [{issuer: 'https://b.test', audiences: [a]}]}", message: "b.test", closed: true},
		{name: "second provider", guard: "jwt: {providers: [{issuer: 'https://b.test', audiences: [a]}, {issuer: 'https://id.test', audiences: [a]}]}", document: good, message: "b.test"},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := load(t, "in.yaml", gatewayBase+guardedAndOpenRoute(c.guard)+loginSecret)
			if offline := newCompiler().Compile(s); offline.Errors() > 0 {
				t.Errorf("a dry run reports %v", offline.Diagnostics)
			}
			r := discoveringCompiler(&c.document).Compile(s)
			if (r.Errors() > 0) != (c.message != "") || !strings.Contains(fmt.Sprint(r.Diagnostics), c.message) {
				t.Errorf("want the error %q, got %v", c.message, r.Diagnostics)
			}
			if len(r.Intermediate.KeySources) == 0 {
				t.Error("the document is not requested")
			}
			want := simtest.Redirect(302, "http://www.test/")
			simtest.Expect(t, r.Program, "GET http://open.test/", want)
			if c.closed {
				want = simtest.Status(503)
			}
			simtest.Expect(t, r.Program, "GET http://guarded.test/", want)
		})
	}
}

func TestDiscoveryIsIncremental(t *testing.T) {
	t.Parallel()
	s := load(t, "in.yaml", gatewayBase+guardedAndOpenRoute("oidc: {"+issuerLogin+", idToken: {}}")+loginSecret)
	var document, last string
	warm := discoveringCompiler(&document)
	for _, document = range []string{"", documentWithToken("https://id.test/1"), documentWithToken("https://id.test/2"), ""} {
		version := envoy.Version(warm.Compile(s).Resources)
		if cold := envoy.Version(discoveringCompiler(&document).Compile(s).Resources); version != cold || version == last {
			t.Errorf("%s: version %s after %s, and %s from scratch", document, version, last, cold)
		}
		if r := warm.Compile(s); r.Counts.Emitted > 0 || len(r.Intermediate.KeySources) == 0 {
			t.Errorf("%s: a repeated compile emits %d resources, and requests %v", document, r.Counts.Emitted, r.Intermediate.KeySources)
		}
		last = version
	}
}
