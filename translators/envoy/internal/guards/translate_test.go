package guards

import (
	"encoding/json"
	"maps"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/checks"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/wire"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// Parts of features. Every Secret has the entries of testSecret.
const (
	testKeys  = `"jwks": "{}"`
	testLogin = `"authorizationUrl": "https://id.test/auth", "token": {"url": "https://id.test/token", "cluster": "id"},
		"clientId": "shop", "clientSecret": {"name": "s", "key": "text"}`
	authServer = `"service": {"url": "http://auth.test/check", "cluster": "auth"}`
	grpcServer = `"service": {"url": "http://auth.test", "cluster": "auth", "grpc": true}`
	mixedUsers = `"basicAuth": {"users": {"name": "s", "key": "mixed"}}`
	luaFilter  = `"config": {"@type": "type.googleapis.com/envoy.extensions.filters.http.lua.v3.Lua"}`
	shaHash    = "{SHA}W6ph5Mm5Pz8GgiULbPgzG37mj9g="
)

var testSecret = map[string]string{
	"text": "secret", "plus": "a+b", "blank": " \n", "jwks": "{}",
	"mixed": "ann:" + shaHash + "\nbob:$2y$05$" + strings.Repeat("a", 53),
}

// translateIn translates a feature, which is a JSON object without its braces.
func translateIn(t *testing.T, env Environment, text string) *Feature {
	t.Helper()
	feature := &ir.Feature{}
	d := json.NewDecoder(strings.NewReader("{" + text + "}"))
	d.DisallowUnknownFields()
	if err := d.Decode(feature); err != nil {
		t.Fatal(text, err)
	}
	if env.Credentials == nil {
		env.Credentials = map[string]*ir.Secret{}
		for _, ref := range feature.Traits().Secrets {
			env.Credentials[ref.ID()] = &ir.Secret{Data: map[string][]byte{ref.Key: []byte(testSecret[ref.Key])}}
		}
	}
	if env.Submit == nil {
		env.Submit = func(ir.UnitKind, []byte, bool, *checks.Errors) {}
	}
	return new(Translate(feature, env))
}

// translate translates a feature that must be valid.
func translate(t *testing.T, text string) *Feature {
	t.Helper()
	x := translateIn(t, Environment{}, text)
	if len(x.Errs) > 0 {
		t.Fatal(text, x.Errs)
	}
	return x
}

func errorText(f checks.Errors) string {
	var lines []string
	for _, e := range f {
		lines = append(lines, strings.TrimPrefix(e.Path+": "+e.Message, ": "))
	}
	return strings.Join(lines, "\n")
}

func TestTranslateReportsTheInvalidField(t *testing.T) {
	t.Parallel()
	const (
		status     = "statusOnError: must be between 400 and 599"
		subrequest = "subrequest: requires a URL, and cannot be combined with grpc, body or allResponseHeaders"
		forward    = "forwardAuth: requires a URL, and cannot be combined with grpc or subrequest"
		oneSource  = "providers: exactly one source of keys is required"
		onePlace   = "from: exactly one valid header, query parameter or cookie name is required"
		condition  = "a condition must have a name, and values or suffixes"
		inSecret   = `"jwksSecret": {"name": "s", "key": "jwks"}`
		remote     = `"remoteJwks": {"url": "https://id.test/keys", "cluster": "id"}`
	)
	auth := func(fields ...string) string { return `"externalAuth": {` + strings.Join(fields, ", ") + `}` }
	jwt := func(fields ...string) string { return `"jwt": {"providers": [{` + strings.Join(fields, ", ") + `}]}` }
	login := func(fields string) string { return `"oidc": {` + testLogin + `, ` + fields + `}` }
	for name, tc := range map[string]struct{ feature, want string }{
		"lowest status":               {auth(authServer, `"statusOnError": 400`), ""},
		"status too low":              {auth(authServer, `"statusOnError": 200`), status},
		"status too high":             {auth(authServer, `"statusOnError": 600`), status},
		"subrequest":                  {auth(authServer, `"subrequest": true, "signInUrl": "https://$host/in?rd=$escaped_request_uri"`), ""},
		"subrequest without a URL":    {auth(`"service": {"cluster": "auth"}, "subrequest": true`), subrequest},
		"subrequest with gRPC":        {auth(grpcServer, `"subrequest": true`), subrequest},
		"subrequest with a body":      {auth(authServer, `"subrequest": true, "body": {"maxBytes": 1}`), subrequest},
		"subrequest with all headers": {auth(authServer, `"subrequest": true, "allResponseHeaders": true`), subrequest},
		"unknown variable":            {auth(authServer, `"subrequest": true, "signInUrl": "/$uri"`), `the variable "$uri" is not supported in URLs`},
		"forward auth with exact URL": {auth(authServer, `"forwardAuth": true, "exactUrl": true, "keepMethodAndHost": true, "require200": true`), ""},
		"forward auth with a prefix":  {auth(authServer, `"forwardAuth": true, "pathPrefix": "/a"`), ""},
		"forward auth without a URL":  {auth(`"service": {"cluster": "auth"}, "forwardAuth": true`), forward},
		"forward auth with gRPC":      {auth(grpcServer, `"forwardAuth": true`), forward},
		"forward auth as subrequest":  {auth(authServer, `"forwardAuth": true, "subrequest": true`), forward},
		"exactUrl alone":              {auth(authServer, `"exactUrl": true`), "exactUrl: requires forwardAuth"},
		"require200 alone":            {auth(authServer, `"require200": true`), "require200: requires forwardAuth"},
		"keepMethodAndHost alone":     {auth(authServer, `"keepMethodAndHost": true`), "keepMethodAndHost: requires exactUrl"},
		"pathPrefix alone":            {auth(authServer, `"pathPrefix": "/a"`), "pathPrefix: requires forwardAuth, and cannot be combined with exactUrl"},
		"context with gRPC":           {auth(grpcServer, `"context": {"a": "b"}`), ""},
		"context with HTTP":           {auth(authServer, `"context": {"a": "b"}`), "context: requires grpc"},
		"signInUrl alone":             {auth(authServer, `"signInUrl": "/in"`), "signInUrl: requires subrequest"},

		"no keys":                    {jwt(), oneSource},
		"inline keys and a Secret":   {jwt(testKeys, inSecret), oneSource},
		"inline and remote keys":     {jwt(testKeys, remote), oneSource},
		"a Secret and remote keys":   {jwt(inSecret, remote), oneSource},
		"keys that are not JSON":     {jwt(`"jwksSecret": {"name": "s", "key": "text"}`), `Secret /s: key "text" must be a JSON Web Key Set`},
		"invalid place of the token": {jwt(testKeys, `"from": [{"cookie": "a b"}]`), onePlace},
		"two places in one entry":    {jwt(testKeys, `"from": [{"header": "a", "query": "b"}]`), onePlace},

		"relative login page":   {login(`"authorizationUrl": "/auth"`), `authorizationUrl: "/auth" is not an absolute URL`},
		"relative callback":     {login(`"redirectPath": "back"`), `redirectPath: "back" must start with a slash`},
		"cookie domain":         {login(`"cookieDomain": "a.test"`), ""},
		"invalid cookie domain": {login(`"cookieDomain": "a;b"`), `cookieDomain: "a;b" is not a valid domain`},
		"blank cookie secret":   {login(`"cookieSecret": {"name": "s", "key": "blank"}`), `Secret /s: key "blank" is missing or empty`},

		"no rules":                 {`"authorization": {}`, "at least one rule is required"},
		"empty rule":               {`"authorization": {"allow": [{}]}`, "a rule must have a condition"},
		"condition without a name": {`"authorization": {"allow": [{"headers": [{"values": ["a"]}]}]}`, condition},
		"condition without values": {`"authorization": {"allow": [{"headers": [{"name": "a"}]}]}`, condition},

		"closed address list":       {`"addresses": {"allow": [{"prefix": "192.0.2.0", "bits": 24}], "closed": "the list is missing"}`, "the list is missing"},
		"no users":                  {`"basicAuth": {"users": {"name": "s", "key": "blank"}}`, "Secret /s: at least one user is required"},
		"no address range":          {`"addresses": {}`, "at least one address range is required"},
		"IPv4 prefix too long":      {`"addresses": {"deny": [{"prefix": "192.0.2.0", "bits": 33}]}`, "rules.policies.principals: 192.0.2.0/33 is not a valid CIDR range"},
		"no providers":              {`"jwt": {}`, "providers: at least one provider is required"},
		"invalid cookie name":       {`"sessionPersistence": {"cookie": "a b"}`, "exactly one valid cookie or header name is required"},
		"short interval":            {`"localRateLimit": {"requests": 1, "intervalMillis": 49}`, "intervalMillis: must be between 50 ms and one year"},
		"filter that is not linked": {`"custom": {"config": {"@type": "type.googleapis.com/example.Filter"}}`, ""},
		"router": {`"custom": {"config": {"@type": "type.googleapis.com/envoy.extensions.filters.http.router.v3.Router"}}`,
			"config: the router cannot be a route's filter, because it would skip the filters that follow"},
		"no prefixes":         {`"restrictedPaths": {}`, "prefixes: at least one prefix is required"},
		"relative prefix":     {`"restrictedPaths": {"prefixes": ["admin"]}`, `prefixes: "admin" is not a valid path prefix`},
		"cookie and header":   {`"sessionPersistence": {"cookie": "a", "header": "b"}`, "exactly one valid cookie or header name is required"},
		"null route settings": {`"custom": {` + luaFilter + `, "routeConfig": null}`, ""},
		"filter without type": {`"custom": {"config": {}}`, `config: must be a JSON object with "@type"`},
		"repeated member":     {`"custom": {"config": {"@type": "example.Filter", "a": 1, "a": 2}}`, `config: must be a JSON object with "@type"`},
		"interval of years":   {`"localRateLimit": {"requests": 1, "intervalMillis": 63072000000}`, "intervalMillis: must be between 50 ms and one year"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			// Envoy's protobuf rules can repeat the first error in their own terms.
			got, _, _ := strings.Cut(errorText(translateIn(t, Environment{}, tc.feature).Errs), "\n")
			if got != tc.want {
				t.Errorf("got %q, want %q", got, tc.want)
			}
		})
	}
}

func TestInvalidCredentialsAreSkipped(t *testing.T) {
	t.Parallel()
	const keys, users = `"apiKey": {"keys": {"name": "s"}}`, `"basicAuth": {"users": {"name": "s"}}`
	for name, tc := range map[string]struct{ feature, first, second, want string }{
		"two keys":       {keys, "1", "2", ""},
		"empty key":      {keys, "1", " ", `Secret /s: the key of client "b" must be text that is not empty`},
		"binary key":     {keys, "1", "\xff", `Secret /s: the key of client "b" must be text that is not empty`},
		"equal keys":     {keys, "1", "1\n", `Secret /s: clients "a" and "b" must have different keys`},
		"entry per user": {users, shaHash, shaHash + "\n", ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			secret := &ir.Secret{Data: map[string][]byte{"a": []byte(tc.first), "b": []byte(tc.second)}}
			x := translateIn(t, Environment{Credentials: map[string]*ir.Secret{ir.SecretRef{Name: "s"}.ID(): secret}}, tc.feature)
			if got := errorText(x.Skipped); len(x.Errs) > 0 || got != tc.want {
				t.Errorf("got %q and the errors %v, want %q", got, x.Errs, tc.want)
			}
		})
	}
}

func TestIdentityHeadersAreRemovedInEachSpelling(t *testing.T) {
	t.Parallel()
	for header, want := range map[string]string{
		"X-A-B":         "x-a-b x-a_b x_a-b x_a_b",
		"a-b_c-d-e-f":   "a-b_c-d-e-f a-b-c-d-e-f a_b_c_d_e_f",
		"Authorization": "",
		"Cookie":        "",
	} {
		x := translate(t, `"reservedHeaders": {"names": ["`+header+`"]}`)
		if got := strings.Join(x.identityHeaders, " "); got != want {
			t.Errorf("%s: got %q, want %q", header, got, want)
		}
	}
}

func TestAuthorizationReadsOnlyHeadersThatAGuardHasSet(t *testing.T) {
	t.Parallel()
	rules := func(header string, older bool, guard string) *Feature {
		identity := Identity{Headers: map[string][]*Feature{header: {translateIn(t, Environment{Older: older}, guard)}}}
		return translateIn(t, Environment{Identity: identity, Older: older}, `"authorization": {"deny": [{"headers": [{"name": "`+header+`", "values": ["a"]}]}]}`)
	}
	const headers = `, "responseHeaders": ["x-request-id", "x-user"]}`
	if x := rules("x-request-id", false, `"externalAuth": {`+authServer+headers); !x.Removes("x-request-id") {
		t.Error("the rule can read the client's x-request-id")
	}
	if x := rules("x-user", false, `"externalAuth": {`+grpcServer+headers); len(x.filters) != 2 || x.filters[0].order != orderOneIdentity {
		t.Error("a gRPC server can give the rule several values")
	}
	x := rules("x-user", true, `"jwt": {"providers": [{`+testKeys+`, "claimsToHeaders": [{"claim": "https://a.test/user", "header": "x-user"}]}]}`)
	if got, want := errorText(x.Errs), "the header x-user needs a claim with a dot in its name, which requires Envoy 1.40"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestForwardAuthPassesItsQueryAndRequiredStatus(t *testing.T) {
	t.Parallel()
	var got []string
	for _, h := range forwardAuthHeaders(&ir.ExternalAuth{Require200: true}, &url.URL{RawQuery: "a=%20"}) {
		if name, ok := strings.CutPrefix(h.Key, "x-chancery-"); ok {
			got = append(got, name+": "+h.Value)
		}
	}
	if want := []string{"query: a=%%20", "require-200: true"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestNormalURLHasOnlyPrintableASCII(t *testing.T) {
	t.Parallel()
	if got, want := normalURL("http://a.test:?q=a b&r=é~#part"), "http://a.test/?q=a%20b&r=%C3%A9~"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestPasswordFilesLeaveOutOtherSecrets(t *testing.T) {
	t.Parallel()
	set := ir.ResourceSet{ir.TypeSecret: {GenericSecret(LoginSecretPrefix+"a", []byte("key")), GenericSecret(PasswordFilePrefix+"users", []byte("ann:hash"))}}
	if got, want := PasswordFiles(set), map[string]string{"users": "ann:hash"}; !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestReplicaVersionIsTheFirstHashOfResourcesWithGuards(t *testing.T) {
	t.Parallel()
	first, both := wire.Version(1), wire.Version(1)+wire.Version(2)
	for kind, want := range map[string]string{ir.TypeListener: first, ir.TypeRouteConfig: first, ir.TypeExtension: first, ir.TypeCluster: both} {
		if got := ReplicaVersion(&ir.Resource{Type: kind, Version: both}); got != want {
			t.Errorf("%s: got %s, want %s", kind, got, want)
		}
	}
}
