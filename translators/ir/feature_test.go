package ir

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

// holding returns the names of the predicates that are true, sorted and separated by spaces.
func holding(predicates map[string]bool) string {
	maps.DeleteFunc(predicates, func(_ string, holds bool) bool { return !holds })
	return strings.Join(slices.Sorted(maps.Keys(predicates)), " ")
}

var office = []AddressRange{{Prefix: "192.0.2.0", Bits: 24}}

func TestFeatureDescription(t *testing.T) {
	t.Parallel()
	group := []IdentityCondition{{Name: "group", Values: []string{"ops"}}}
	one, two := AuthorizationRule{Claims: group}, AuthorizationRule{Claims: group, Addresses: office}
	issuer := []JWTProvider{{Issuer: "i"}}
	for want, f := range map[string]Feature{
		"invalid feature":                      {JWT: &JWT{}, GRPCWeb: &GRPCWeb{}},
		"client addresses: allow 192.0.2.0/24": {Addresses: &AddressRules{Allow: office}},
		"JWT from i":                           {JWT: &JWT{Providers: issuer}},
		"JWT from i, or no token (optional)":   {JWT: &JWT{Providers: issuer, Optional: true}},
		"OIDC login at u as client c":          {OIDC: &OIDC{AuthorizationURL: "u", ClientID: "c"}},
		"OIDC login at u as client c (client_secret_basic) with a JWT from i, or a bearer JWT from i": {
			OIDC: &OIDC{AuthorizationURL: "u", ClientID: "c", ClientSecretBasic: true, IDToken: issuer, Bearer: issuer}},
		"external auth by c, requiring status 200": {ExternalAuth: &ExternalAuth{Service: Service{Cluster: "c"}, Require200: true}},
		"local rate limit of 5 requests in 1s":     {LocalRateLimit: &LocalRateLimit{Requests: 5, IntervalMillis: 1000}},
		"local rate limit of 5 requests in 1s per client address per x-user for all routes of its policy": {
			LocalRateLimit: &LocalRateLimit{Requests: 5, IntervalMillis: 1000, PerClientAddress: true, PerHeader: "x-user", PerTarget: true}},
		"request body limit of 5 bytes":                 {BodyLimit: &BodyLimit{MaxBytes: 5}},
		"request body limit of 5 bytes, with buffering": {BodyLimit: &BodyLimit{MaxBytes: 5, Buffer: true}},
		"session persistence by header h":               {SessionPersistence: &SessionPersistence{Header: "h"}},
		"session persistence by cookie c":               {SessionPersistence: &SessionPersistence{Cookie: "c"}},

		"authorization: deny claim group=ops and address in 192.0.2.0/24":                       {Authorization: &Authorization{Deny: []AuthorizationRule{two}}},
		"authorization: allow claim group=ops or (claim group=ops and address in 192.0.2.0/24)": {Authorization: &Authorization{Allow: []AuthorizationRule{one, two}}},
	} {
		testenv.Equal(t, "description", f.String(), want)
	}
}

func TestFeatureClassification(t *testing.T) {
	t.Parallel()
	byAddress, byClaim := []AuthorizationRule{{Addresses: office}}, []AuthorizationRule{{Claims: []IdentityCondition{{Name: "sub"}}}}
	for name, c := range map[string]struct {
		feature *Feature
		want    string
	}{
		"nil":                {nil, ""},
		"body limit":         {&Feature{BodyLimit: &BodyLimit{}}, ""},
		"skipped rate limit": {&Feature{LocalRateLimit: &LocalRateLimit{}, SkipFrom: office}, ""},
		"JWT":                {&Feature{JWT: &JWT{}}, "controls"},
		"optional JWT":       {&Feature{JWT: &JWT{Optional: true}}, "controls"},
		"skipped JWT":        {&Feature{JWT: &JWT{}, SkipFrom: office}, "byAddress controls"},
		"allow list":         {&Feature{Addresses: &AddressRules{Allow: office}}, "byAddress controls"},
		"deny list":          {&Feature{Addresses: &AddressRules{Deny: office}}, "byAddress controls"},
		"closed lists":       {&Feature{Addresses: &AddressRules{Closed: "why"}}, "byAddress controls"},
		"allowed addresses":  {&Feature{Authorization: &Authorization{Allow: byAddress}}, "byAddress controls"},
		"denied claims":      {&Feature{Authorization: &Authorization{Deny: byClaim}}, "controls"},
		"restricted paths":   {&Feature{RestrictedPaths: &RestrictedPaths{}}, ""},
		"custom filter":      {&Feature{Custom: &CustomFilter{}}, ""},
		"custom guard":       {&Feature{Custom: &CustomFilter{Guard: true}}, "controls"},
	} {
		f := c.feature
		testenv.Equal(t, name, holding(map[string]bool{
			"byAddress": f.GuardsByAddress(), "controls": f.ControlsAccess(),
		}), c.want)
	}
	for name, c := range map[string]struct {
		rules *Authorization
		want  bool
	}{"nil": {nil, false}, "claims": {&Authorization{Allow: byClaim}, false}, "addresses": {&Authorization{Deny: byAddress}, true}} {
		testenv.Equal(t, name+" reads the address", c.rules.ReadsAddress(), c.want)
	}
}

func TestRouteListsTheClustersAndSecretsOfItsGuards(t *testing.T) {
	t.Parallel()
	providers := []JWTProvider{
		{RemoteJWKS: &Service{Cluster: "keys"}}, {Discovery: &OIDCDiscovery{Issuer: Service{Cluster: "issuer"}}}, {JWKSSecret: &SecretRef{Name: "jwks"}},
	}
	plain := &OIDC{Token: Service{Cluster: "token"}, ClientSecret: SecretRef{Name: "client"}}
	full := *plain
	full.Discovery = &OIDCDiscovery{Issuer: Service{Cluster: "issuer"}}
	full.CookieSecret = &SecretRef{Name: "cookie"}
	for name, c := range map[string]struct {
		feature           Feature
		clusters, secrets []string
	}{
		"JWT":              {Feature{JWT: &JWT{Providers: providers}}, []string{"keys", "issuer"}, []string{"jwks"}},
		"login":            {Feature{OIDC: plain}, []string{"token"}, []string{"client"}},
		"discovered login": {Feature{OIDC: &full}, []string{"token", "issuer"}, []string{"client", "cookie"}},
	} {
		testenv.Equal(t, name, (&Route{Features: []*Feature{&c.feature}}).Clusters(), c.clusters)
		var secrets []string
		for _, s := range c.feature.Traits().Secrets {
			secrets = append(secrets, s.Name)
		}
		testenv.Equal(t, name, secrets, c.secrets)
	}
	forward := &Forward{Clusters: []WeightedCluster{{Cluster: "web"}}, Mirrors: []Mirror{{Cluster: "copy"}}}
	testenv.Equal(t, "backends", (&Route{Forward: forward}).Clusters(), []string{"web", "copy"})
}

func TestLoginCallbackIsBelowThePrefix(t *testing.T) {
	t.Parallel()
	for kind, want := range map[PathKind]string{PathPrefix: "/a/oauth2/callback", PathSegments: "/a/oauth2/callback", PathRegex: "/oauth2/callback"} {
		got, _ := new(OIDC).Paths(&Match{PathKind: kind, Path: "/a/"})
		testenv.Equal(t, string(kind), got, want)
	}
}

func TestOnlyExternalAuthKeepsTheHeadersOfEnvoy(t *testing.T) {
	t.Parallel()
	testenv.Equal(t, "guard", new(ExternalAuth).KeepsHeader("X-Request-ID"), true)
	testenv.Equal(t, "no guard", (*ExternalAuth)(nil).KeepsHeader("X-Request-ID"), false)
}

func TestAuthorizationReadsOnlyTrustedIdentities(t *testing.T) {
	t.Parallel()
	own, foreign := []Origin{{Kind: "RoutePolicy", Namespace: "shop", Name: "p"}}, []Origin{{Kind: "RoutePolicy", Namespace: "other", Name: "p"}}
	trusted := []Origin{{Kind: "RoutePolicy", Namespace: "platform", Name: "p"}}
	login := func(from []Origin, header string) *Feature {
		return &Feature{BasicAuth: &BasicAuth{UserHeader: header}, Origins: from}
	}
	user, tokens := login(own, "X-User"), &JWT{Providers: []JWTProvider{{}}}
	const unset = "the header x-user, but no guard of the route sets it as an identity header "
	distrusts := func(owner string) string {
		return "the header x-user, but does not trust " + owner + ", which can set it"
	}
	for name, c := range map[string]struct {
		// header is "" for a rule on a claim.
		header string
		guards []*Feature
		want   string
	}{
		"own guard":              {"x-user", []*Feature{user}, ""},
		"trusted guard":          {"x-user", []*Feature{login(trusted, "x-user")}, ""},
		"harmless foreign guard": {"x-user", []*Feature{user, login(foreign, "x-other"), nil}, ""},
		"foreign removal":        {"x-user", []*Feature{user, {ReservedHeaders: &ReservedHeaders{Names: []string{"x-user"}}, Origins: foreign}}, ""},
		"other header":           {"x-user", []*Feature{login(own, "x-other")}, unset + "(the guards set x-other)"},
		"custom filter":          {"x-user", []*Feature{{Custom: &CustomFilter{IdentityHeaders: []string{"x-user"}}, Origins: own}}, unset + "(the guards set none)"},
		"foreign guard":          {"x-user", []*Feature{login(foreign, "x_user")}, distrusts("basicAuth of RoutePolicy/other/p")},
		"guard without origin":   {"x-user", []*Feature{login(nil, "x-user")}, distrusts("the basicAuth guard")},
		"foreign server":         {"x-user", []*Feature{user, {ExternalAuth: &ExternalAuth{}, Origins: foreign}}, distrusts("externalAuth of RoutePolicy/other/p")},
		"foreign custom guard":   {"x-user", []*Feature{user, {Custom: &CustomFilter{Guard: true}, Origins: foreign}}, distrusts("custom of RoutePolicy/other/p")},
		"foreign API key":        {"x-user", []*Feature{user, {APIKey: &APIKey{From: []CredentialSource{{Header: "x-user"}}}, Origins: foreign}}, distrusts("apiKey of RoutePolicy/other/p")},
		"authorization":          {"authorization", nil, "the header authorization, which is not an identity header, because the client's value is not removed"},
		"cookie":                 {"cookie", nil, "the header cookie, which is not an identity header, because the client's value is not removed"},
		"own token":              {"", []*Feature{{JWT: tokens, Origins: own}}, ""},
		"no token":               {"", []*Feature{user, nil}, "claims, but the route has no jwt guard and no oidc guard that verifies a token"},
		"foreign token":          {"", []*Feature{{JWT: tokens, Origins: foreign}}, "claims, but does not trust the tokens that jwt of RoutePolicy/other/p verifies"},
	} {
		rule := AuthorizationRule{Headers: []IdentityCondition{{Name: c.header}}}
		if c.header == "" {
			rule = AuthorizationRule{Claims: []IdentityCondition{{Name: "sub"}}}
		}
		f := &Feature{Authorization: &Authorization{Allow: []AuthorizationRule{rule}, Trusts: trusted}, Origins: own}
		sources, err := f.IdentitySources(c.guards)
		if c.want != "" {
			testenv.Equal(t, name, fmt.Sprint(err), "authorization of RoutePolicy/shop/p reads "+c.want)
			continue
		}
		testenv.Equal(t, name, err, nil)
		testenv.Equal(t, name, append(sources.Tokens, sources.Headers[c.header]...), c.guards[:1])
	}
}
