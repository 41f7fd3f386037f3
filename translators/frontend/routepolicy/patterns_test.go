package routepolicy

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/feature"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestPatternsInGuardsAreErrors(t *testing.T) {
	t.Parallel()
	const auth, jwt = "externalAuth: {http: {url: 'http://auth'}, %s}", "jwt: {providers: [{remoteJwks: {url: 'http://id'}, %s}]}"
	for _, c := range []struct{ guard, fields, want, errors string }{
		{auth, "responseHeaders: [x-id, 'x-user-(.*)']", "closed", "externalAuth.responseHeaders[1]"},
		{auth, "responseHeaders: ['x-user-*']", "closed", "externalAuth.responseHeaders[0]"},
		{auth, "responseHeaders: ['x-a|x-b']", "closed", "externalAuth.responseHeaders[0]"},
		{auth, "responseHeaders: [x-user.id, x_id]", "externalAuth", ""},
		{auth, "responseHeaders: ['x-user ']", "externalAuth", "externalAuth.responseHeaders[0]"},
		{auth, "requestHeaders: ['x-*']", "externalAuth", "externalAuth.requestHeaders[0]"},
		{jwt, "audiences: [a], claimsToHeaders: [{claim: a, header: 'x-(.*)'}]}, {audiences: [a], remoteJwks: {url: 'http://b'}", "closed", "jwt.providers[0].claimsToHeaders[0].header"},
		{jwt, "audiences: ['*']", "jwt", "jwt.providers[0].audiences[0]"},
		{jwt, "audiences: [a], requiredClaims: [{name: a, values: ['^admin']}]", "jwt", "jwt.providers[0].requiredClaims[0].values[0]"},
		{jwt, `audiences: [a], requiredClaims: [{name: a, values: ['auth0|1', 'a+b@a.test', 'read:\*']}]`, "jwt", ""},
		{"localRateLimit: {requests: 1, unit: Second, %s}", "perHeader: 'x-*'", "closed", "localRateLimit.perHeader"},
	} {
		f := translate(t, policyObject(t, onMapping+fmt.Sprintf(c.guard, c.fields)))
		if got := summary(f.Policy); got != c.want || errorPaths(f) != c.errors {
			t.Errorf("%s: got %q with errors at %q, want %q with errors at %q", c.fields, got, errorPaths(f), c.want, c.errors)
		}
	}
	f := translate(t, policyObject(t, onMapping+fmt.Sprintf(jwt, `audiences: ['a:*', 'b:\*']`)))
	if got := f.Policy.Guards[0].Feature.JWT.Providers[0].Audiences; !slices.Equal(got, []string{"a:*", "b:*"}) {
		t.Errorf("audiences = %q", got)
	}
}

func TestWasmGuardsReadSecretsLikePolicies(t *testing.T) {
	t.Parallel()
	apiKey := func(key string) ir.Feature {
		return ir.Feature{APIKey: &ir.APIKey{Keys: ir.SecretRef{Name: "s", Key: key}}}
	}
	basicAuth := func() ir.Feature { return ir.Feature{BasicAuth: &ir.BasicAuth{Users: ir.SecretRef{Name: "s"}}} }
	for _, c := range []struct {
		guard      ir.Feature
		data, want string
		warnings   int
	}{
		{apiKey(""), "api-keys: 'a:hunter2', owner: shop", "map[a:hunter2]", 0},
		{apiKey("own"), "own: 'a:hunter2', api-keys: 'b:c'", "map[a:hunter2]", 0},
		{apiKey("api-keys"), `api-keys: "a:b\nhunter2"`, "map[a:b]", 1},
		{apiKey(""), "api-keys: hunter2", "closed", 0},
		{apiKey(""), "owner: shop", "closed", 0},
		{basicAuth(), "htpasswd: users, owner: shop", "map[htpasswd:users]", 0},
		{basicAuth(), "ann: hash", "map[ann:hash]", 0},
		{ir.Feature{JWT: &ir.JWT{Providers: []ir.JWTProvider{{JWKSSecret: &ir.SecretRef{Name: "s"}}}}}, "jwks: keys, owner: shop", "map[jwks:keys]", 0},
	} {
		objects := snapshot.Empty().Derive([]*snapshot.Object{decode(t, secret("app", "s", "stringData: {"+c.data+"}"))}, nil, nil)
		got, out := "closed", &ir.Fragments{}
		err := feature.Resolve(&c.guard, "app", snapshot.NewView(objects), out)
		if err == nil {
			got = fmt.Sprintf("%s", out.Secrets[0].Data)
		}
		if got != c.want || len(out.Diagnostics) != c.warnings || strings.Contains(fmt.Sprint(err, out.Diagnostics), "hunter2") {
			t.Errorf("%s: got %s, %v, %v; want %s", c.data, got, err, out.Diagnostics, c.want)
		}
	}
}
