package feature

import (
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestResolveAddsTheSecretsAndClustersOfAFeature(t *testing.T) {
	t.Parallel()
	secret := func(name string, entries ...string) *snapshot.Object {
		data := map[string][]byte{}
		for entry := range slices.Chunk(entries, 2) {
			data[entry[0]] = []byte(entry[1])
		}
		return objecttest.WithSpec(snapshot.KindSecret, name, &snapshot.Secret{Data: data})
	}
	objects := snapshot.Empty().Derive([]*snapshot.Object{
		secret("all", "api-keys", "a:key", "htpasswd", "a:hash", "jwks", "{}", "client-secret", "s"),
		secret("users", "anna", "hash"), secret("partly", "api-keys", "a:key\nb"), secret("invalid", "api-keys", "b"),
		objecttest.WithSpec(snapshot.KindSecret, "unreadable", nil),
	}, nil, nil)
	apiKey := func(name string) ir.Feature { return ir.Feature{APIKey: &ir.APIKey{Keys: ir.SecretRef{Name: name}}} }
	basicAuth := func(ref ir.SecretRef) ir.Feature { return ir.Feature{BasicAuth: &ir.BasicAuth{Users: ref}} }
	auth := func(s ir.Service) ir.Feature { return ir.Feature{ExternalAuth: &ir.ExternalAuth{Service: s}} }
	login := func(idToken ir.JWTProvider) ir.Feature {
		return ir.Feature{OIDC: &ir.OIDC{
			Token: ir.Service{Cluster: "known"}, ClientSecret: ir.SecretRef{Name: "all"}, CookieSecret: &ir.SecretRef{Name: "users"},
			IDToken: []ir.JWTProvider{idToken},
		}}
	}
	const badLine = `does not have the form "client:key", and is ignored`
	for _, c := range []struct {
		name    string
		feature ir.Feature
		// want has the Secrets with their entries, the clusters' hosts, the warnings and the error.
		want []string
	}{
		{"no configuration", ir.Feature{}, []string{"error: a feature must have exactly one configuration"}},
		{"API keys", apiKey("all"), []string{"app/all/data:api-keys a"}},
		{"an invalid API key", apiKey("partly"), []string{"app/partly/data:api-keys a", "warning: the Secret app/partly: API keys: line 2 " + badLine}},
		{"only invalid API keys", apiKey("invalid"), []string{"error: the Secret app/invalid: API keys: line 1 " + badLine}},
		{"htpasswd", basicAuth(ir.SecretRef{Name: "all"}), []string{"app/all/data:htpasswd htpasswd"}},
		{"an entry for each user", basicAuth(ir.SecretRef{Name: "users"}), []string{"app/users/data: anna"}},
		{"missing Secret", basicAuth(ir.SecretRef{Name: "missing"}), []string{"error: the Secret app/missing was not found"}},
		{"unreadable Secret", basicAuth(ir.SecretRef{Name: "unreadable"}), []string{"error: the Secret app/unreadable is empty"}},
		{"another namespace", basicAuth(ir.SecretRef{Namespace: "other", Name: "all"}), []string{"error: the Secret other/all must be in namespace app"}},
		{"JWT", ir.Feature{JWT: &ir.JWT{Providers: []ir.JWTProvider{{JWKSSecret: &ir.SecretRef{Name: "all"}}}}}, []string{"app/all/data:jwks jwks"}},
		{
			"login", login(ir.JWTProvider{JWKSSecret: &ir.SecretRef{Name: "all"}}),
			[]string{"app/all/data:client-secret client-secret", "app/all/data:jwks jwks", "app/users/data: anna"},
		},
		{
			"private key of a login", login(ir.JWTProvider{JWKS: `{"keys": [{"d": "x"}]}`}),
			[]string{"error: the inline JWKS contains a private or symmetric key; store it in a Secret"},
		},
		{"https server", auth(ir.Service{URL: "https://auth"}), []string{"cluster auth.app", "gateway/system/ca"}},
		{"IPv6 address", auth(ir.Service{URL: "http://[2001:db8:0::1]"}), []string{"cluster 2001:db8::1"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			var f ir.Fragments
			var got []string
			if err := Resolve(&c.feature, "app", snapshot.NewView(objects), &f); err != nil {
				got = append(got, "error: "+err.Error())
			}
			for _, s := range f.Secrets {
				words := []string{s.Name}
				for key := range s.Data {
					words = append(words, key)
				}
				got = append(got, strings.Join(words, " "))
			}
			for _, cluster := range f.Clusters {
				got = append(got, "cluster "+cluster.Host)
			}
			for _, d := range f.Diagnostics {
				got = append(got, "warning: "+d.Message)
			}
			if slices.Sort(got); !slices.Equal(got, c.want) {
				t.Errorf("got  %q\nwant %q", got, c.want)
			}
		})
	}
}

func TestDiscoveredEndSessionURLIsOptional(t *testing.T) {
	t.Parallel()
	for address, isValid := range map[string]bool{"": true, "https://other.test/logout": true, "/logout": false} {
		if err := CheckDiscoveredURL("https://id.test", ir.DiscoveredEndSession, address); (err == nil) != isValid {
			t.Errorf("%q: got %v", address, err)
		}
	}
}

func TestDiscoveredTokenURLMustBeOnTheIssuersServer(t *testing.T) {
	t.Parallel()
	for address, isValid := range map[string]bool{
		"https://ID.test:443/token": true, "http://id.test:443/token": false, "https://other.test/token": false,
		"https://id.test:8443/token": false, "https://anna@id.test/token": false, "": false,
	} {
		if err := CheckDiscoveredURL("https://id.test", ir.DiscoveredToken, address); (err == nil) != isValid {
			t.Errorf("%q: got %v", address, err)
		}
	}
}
