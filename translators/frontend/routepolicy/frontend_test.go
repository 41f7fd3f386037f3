package routepolicy

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
	"github.com/chancery-gateway/chancery/translators/internal/credentials"
	"github.com/chancery-gateway/chancery/translators/ir"
)

const (
	onMapping = "targetRefs: [{group: getambassador.io, kind: Mapping, name: m}], "
	office    = "ipAllow: [10.0.0.0/8]"
)

func decode(t *testing.T, text string) *snapshot.Object {
	t.Helper()
	d := manifest.Documents("input.yaml", []byte(text))[0]
	o, diagnostics := api.Decode(d.JSON, snapshot.Source{}, nil)
	if o == nil {
		t.Fatalf("%s: %v %v", text, d.Err, diagnostics)
	}
	return o
}

func policyObject(t *testing.T, spec string) *snapshot.Object {
	t.Helper()
	return decode(t, "{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: p, namespace: app}, spec: {"+spec+"}}")
}

// translate translates a policy of namespace app, in which the Mapping m exists. Port 8001 is a control plane port.
// An object named "denied" is withheld.
func translate(t *testing.T, policy *snapshot.Object, others ...string) *ir.Fragments {
	t.Helper()
	objects := []*snapshot.Object{policy}
	for _, text := range append(others, "{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: m, namespace: app}, spec: {prefix: /, service: web}}") {
		o := decode(t, text)
		o.Withheld = o.Name == "denied"
		objects = append(objects, o)
	}
	f := New(emissary.New(emissary.Options{Namespace: "platform", ControlPorts: []uint32{8001}}))
	return f.Lower(policy, snapshot.NewView(snapshot.Empty().Derive(objects, nil, nil)))
}

// summary returns "closed", or the guards and exemptions of a policy and whether it has settings.
func summary(p *ir.RoutePolicy) string {
	var parts []string
	if p.Closed {
		parts = append(parts, "closed")
	}
	for _, g := range p.Guards {
		if g.Optional {
			g.Name += "?"
		}
		parts = append(parts, g.Name)
	}
	for _, name := range p.Skip {
		parts = append(parts, "-"+name)
	}
	if p.Settings != (ir.TrafficSettings{}) {
		parts = append(parts, "settings")
	}
	return strings.Join(parts, " ")
}

func errorPaths(f *ir.Fragments) string {
	var paths []string
	for _, d := range f.Diagnostics {
		if d.Severity == snapshot.Error {
			paths = append(paths, strings.TrimPrefix(d.Path, "spec."))
		}
	}
	return strings.Join(paths, " ")
}

func secret(namespace, name, fields string) string {
	return fmt.Sprintf("{apiVersion: v1, kind: Secret, metadata: {name: %s, namespace: %s}, %s}", name, namespace, fields)
}

func TestErrorsCloseOnlyWhatTheyCouldGuard(t *testing.T) {
	ca, _ := testenv.Certificate{}.Issue()
	const data = `stringData: {htpasswd: "a:{SHA}x", api-keys: "a:hunter2", client-secret: hunter2, jwks: "{}"}`
	secrets := []string{
		secret("app", "s", data), secret("other", "foreign", data), secret("app", "token", "type: kubernetes.io/service-account-token, "+data),
		secret("app", "unrelated", "stringData: {password: hunter2}"), secret("app", "ca", fmt.Sprintf("stringData: {ca.crt: %q}", ca)),
	}
	jwt := func(fields string) string { return "jwt: {providers: [{" + fields + "}]}" }
	auth := func(fields string) string { return "externalAuth: {http: {" + fields + "}}" }
	const keys = "jwksSecretRef: {name: s}"
	const login = "oidc: {clientId: c, clientSecretRef: {name: s}, "
	const oidc = "oidc: {token: {url: 'https://id.test/t'}, clientId: c, clientSecretRef: {name: s}, authorizationUrl: "
	for _, c := range []struct{ spec, want, errors string }{
		{"ipAllow: [10.0.0.0/8, '2001:db8::1'], ipDeny: [10.0.0.7]", "ipAllow ipDeny", ""},
		{"ipAllow: [10.0.0.0/8, office]", "ipAllow", "ipAllow[1]"},
		{"ipAllow: [10.0.0.0/33]", "closed", "ipAllow[0]"},
		{"ipAllow: []", "closed", "ipAllow"},
		{"ipDeny: [10.0.0.7, office]", "closed", "ipDeny[1]"},
		{"ipDeny: ['::ffff:10.0.0.7']", "closed", "ipDeny[0]"},

		{jwt(keys + ", audiences: [a, '']"), "jwt", "jwt.providers[0].audiences[1]"},
		{jwt(keys + ", audiences: ['']"), "closed", "jwt.providers[0].audiences[0]"},
		{jwt(keys + ", audiences: []"), "closed", "jwt.providers[0].audiences"},
		{jwt(keys + ", requiredClaims: [{name: role, values: ['']}]"), "closed", "jwt.providers[0].requiredClaims[0].values[0]"},
		{jwt(keys + ", claimsToHeaders: [{claim: sub, header: host}]"), "closed", "jwt.providers[0].claimsToHeaders[0].header"},
		{jwt("issuer: a"), "closed", "jwt.providers[0]"},
		{"jwt: {}", "closed", "jwt.providers"},
		{"jwt: {providers: [{" + keys + "}, {issuer: b}]}", "jwt", "jwt.providers[1]"},
		{jwt(`jwks: '{"keys": [{"kty": "EC", "x": "a"}]}'`), "jwt", ""},
		{jwt(`jwks: '{"keys": [{"kty": "EC", "d": "hunter2"}]}'`), "closed", "jwt.providers[0].jwks"},
		{jwt(`jwks: '{"keys": [{"kty": "oct", "k": "hunter2"}]}'`), "closed", "jwt.providers[0].jwks"},

		{"basicAuth: {secretRef: {name: s}}, apiKey: {secretRef: {name: s}}", "apiKey basicAuth", ""},
		{"basicAuth: {secretRef: {name: foreign}}", "closed", "basicAuth.secretRef"},
		{"basicAuth: {secretRef: {name: other/foreign}}", "closed", "basicAuth.secretRef"},
		{"basicAuth: {secretRef: {name: token}}", "closed", "basicAuth.secretRef"},
		{"basicAuth: {secretRef: {name: unrelated}}", "closed", "basicAuth.secretRef"},
		{`basicAuth: {secretRef: {name: s}, realm: "a\r\nx-admin: 1"}`, "closed", "basicAuth.realm"},
		{"apiKey: {secretRef: {name: s}, from: [{header: a, query: b}]}", "closed", "apiKey.from[0]"},
		{oidc + "'https://id.test/a'}", "oidc", ""},
		{login + "issuer: 'https://id.test', caSecretRef: {name: ca}, idToken: {}}", "oidc", ""},
		{login + "}", "closed", "oidc.issuer"},
		{login + "issuer: id.test}", "closed", "oidc.issuer"},
		{login + "issuer: 'https://id.test?a'}", "closed", "oidc.issuer"},
		{login + "issuer: 'https://id.test/.well-known/openid-configuration'}", "closed", "oidc.issuer"},
		{login + "issuer: 'http://127.0.0.1:8001'}", "closed", "oidc.issuer"},
		{login + "issuer: 'http://id.test', caSecretRef: {name: ca}}", "closed", "oidc.caSecretRef"},
		{"oidc: {issuer: 'https://id.test', clientSecretRef: {name: s}}", "closed", "oidc.clientSecretRef"},
		{jwt("issuer: 'https://id.test', audiences: [a], caSecretRef: {name: ca}"), "jwt", ""},
		{oidc + "'https://me:hunter2@id.test/a'}", "closed", "oidc.authorizationUrl"},
		{oidc + "'https://id.test/a', redirectPath: callback}", "closed", "oidc.redirectPath"},

		{auth("url: 'http://auth:8001'"), "externalAuth", ""},
		{auth("url: 'http://127.0.0.1:8001'"), "closed", "externalAuth.http.url"},
		{auth("url: 'http://chancery.platform:8001'"), "closed", "externalAuth.http.url"},
		{auth("url: 'http://me:hunter2@auth'"), "closed", "externalAuth.http.url"},
		{auth("url: 'https://auth', caSecretRef: {name: ca}"), "externalAuth", ""},
		{auth("url: 'https://auth', caSecretRef: {name: s}"), "closed", "externalAuth.http.caSecretRef"},
		{auth("url: 'http://auth', caSecretRef: {name: ca}"), "closed", "externalAuth.http.caSecretRef"},
		{"externalAuth: {failOpen: true}", "closed", "externalAuth"},
		{"externalAuth: {http: {url: 'http://auth'}, maxBodyBytes: 1048577}", "closed", "externalAuth.maxBodyBytes"},

		{"localRateLimit: {requests: 1, unit: Second}", "localRateLimit", ""},
		{"localRateLimit: {requests: 4294967297, unit: Second}", "closed", "localRateLimit.requests"},
		{"localRateLimit: {requests: 1, unit: Day}", "closed", "localRateLimit.unit"},
		{"globalRateLimit: {descriptors: [{entries: [{clientAddress: true}]}]}", "closed", "globalRateLimit"},

		{office + ", optionalGuards: [ipAllow], skipGuards: [jwt]", "ipAllow? -jwt", ""},
		{office + ", optionalGuards: [ipallow], skipGuards: [JWT, oidc]", "ipAllow -oidc", "skipGuards[0] optionalGuards[0]"},
		{office + ", timeouts: {request: soon}", "ipAllow", "timeouts.request"},
		{office + ", timeouts: {request: soon, idle: 1s}", "ipAllow settings", "timeouts.request"},
		{"healthCheck: {http: {path: /}, interval: 100ms}", "settings", ""},
		{"healthCheck: {http: {path: /}, interval: 99ms}", "", "healthCheck.interval"},
		{"ipDeny: [x], skipGuards: [jwt], retry: {}, " + auth("url: 'http://auth'"), "closed", "ipDeny[0]"},
	} {
		f := translate(t, policyObject(t, onMapping+c.spec), secrets...)
		if got := summary(f.Attachments[0].Policy); got != c.want || errorPaths(f) != c.errors {
			t.Errorf("%s: got %q with errors at %q, want %q with errors at %q", c.spec, got, errorPaths(f), c.want, c.errors)
		}
		if c.want == "closed" && len(f.Clusters)+len(f.Secrets) > 0 {
			t.Errorf("%s: a closed policy emits clusters or Secrets", c.spec)
		}
		if strings.Contains(fmt.Sprint(f.Diagnostics), "hunter2") {
			t.Errorf("%s: a diagnostic reveals a credential: %v", c.spec, f.Diagnostics)
		}
	}
}

func TestOmittedProviderKeepsItsHeadersReserved(t *testing.T) {
	f := translate(t, policyObject(t, onMapping+"jwt: {providers: [{audiences: [a], remoteJwks: {url: 'http://a'}}, "+
		"{remoteJwks: {url: 'http://b'}, audiences: [], claimsToHeaders: [{claim: sub, header: X-User}]}]}"))
	var reserved []string
	for _, g := range f.Attachments[0].Policy.Guards {
		reserved = append(reserved, g.Feature.Traits().IdentityHeaders...)
	}
	if !slices.Equal(reserved, []string{"x-user"}) || len(f.Clusters) != 1 {
		t.Errorf("reserved headers = %q with %d clusters, want x-user and the valid provider's cluster", reserved, len(f.Clusters))
	}
}

func TestOnlyTheGuardsKeyIsReadFromASecret(t *testing.T) {
	f := translate(t, policyObject(t, onMapping+"basicAuth: {secretRef: {name: s}}"), secret("app", "s", "stringData: {htpasswd: users, password: x}"))
	if len(f.Secrets) != 1 || len(f.Secrets[0].Data) != 1 || string(f.Secrets[0].Data["htpasswd"]) != "users" {
		t.Errorf("Secrets = %+v", f.Secrets)
	}
}

func TestParseAPIKeys(t *testing.T) {
	for _, c := range []struct {
		text, want string
		invalid    bool
	}{
		{"# comment\r\n a : secret1 \r\n\nb:x:y", "map[a:secret1 b:x:y]", false},
		{"a:secret1\nsecret2", "map[a:secret1]", true},
		{"a:\n:secret1", "map[]", true},
		{"a:secret1\na:secret2", "map[a:secret1 a:2:secret2]", false},
		{"a:secret1\nb:secret1", "map[a:secret1]", true},
		{"a\x00b:secret1", "map[]", true},
		{"# a:secret1", "map[]", true},
	} {
		keys, err := credentials.ParseAPIKeys([]byte(c.text))
		if got := fmt.Sprintf("%s", keys); got != c.want || (err != nil) != c.invalid || strings.Contains(fmt.Sprint(err), "secret") {
			t.Errorf("%q: got %s, %v; want %s", c.text, got, err, c.want)
		}
	}
}

func TestWithheldPolicy(t *testing.T) {
	for spec, want := range map[string]string{
		office + ", retry: {}":         "closed",
		"ipDeny: [x]":                  "closed",
		"retry: {}, skipGuards: [jwt]": "",
	} {
		o := policyObject(t, onMapping+spec)
		o.Withheld = true
		if got := summary(translate(t, o).Attachments[0].Policy); got != want {
			t.Errorf("%s: got %q, want %q", spec, got, want)
		}
	}
}

func TestEmbeddedPolicyStaysInItsNamespace(t *testing.T) {
	for namespace, attachments := range map[string]int{"app": 1, "other": 0} {
		o := policyObject(t, onMapping+office)
		o.Parent = &snapshot.Object{Ref: snapshot.Ref{Kind: "Service", Namespace: namespace, Name: "web"}}
		if f := translate(t, o); len(f.Attachments) != attachments || (errorPaths(f) == "") != (attachments > 0) {
			t.Errorf("annotation in %s: %d attachments, %v", namespace, len(f.Attachments), f.Diagnostics)
		}
	}
}

func TestInvalidTargetGetsOnlyTheGuards(t *testing.T) {
	const whole, guards = "ipAllow -jwt settings", "ipAllow"
	for _, c := range []struct{ target, kinds, want string }{
		{"group: getambassador.io, kind: Mapping", "Mapping", whole},
		{"group: getambassador.io, kind: Host", "Host", whole},
		{"group: gateway.networking.k8s.io, kind: HTTPRoute, sectionName: a", "HTTPRoute/a", whole},
		{"group: getambassador.io, kind: Mapping, sectionName: a", "Mapping", guards},
		{"group: ambassador.io, kind: Mapping", "Mapping", guards},
		{"group: getambassador.io, kind: Maping", "Mapping", guards},
		{"group: '', kind: Service", "Mapping Ingress HTTPRoute GRPCRoute Host Gateway ListenerSet TCPMapping TCPRoute TLSRoute UDPRoute", guards},
	} {
		f := translate(t, policyObject(t, "targetRefs: [{name: m, "+c.target+"}], skipGuards: [jwt], retry: {}, "+office))
		var kinds []string
		for _, a := range f.Attachments {
			kinds = append(kinds, strings.TrimSuffix(a.Target.Kind+"/"+a.Section, "/"))
			if got := summary(a.Policy); got != c.want || a.Target.Namespace != "app" || a.Target.Name != "m" {
				t.Errorf("%s: %s gets %q, want %q", c.target, a.Target, got, c.want)
			}
		}
		if strings.Join(kinds, " ") != c.kinds || (errorPaths(f) == "") != (c.want == whole) {
			t.Errorf("%s: attached to %q with %v, want %s", c.target, kinds, f.Diagnostics, c.kinds)
		}
	}
}

func TestAcceptedCondition(t *testing.T) {
	older := func(fields string) string {
		return "{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: a, namespace: app}, spec: {" + onMapping + fields + "}}"
	}
	for _, c := range []struct{ spec, other, want string }{
		{onMapping + office, older(office), "Accepted"},
		{onMapping + "ipDeny: [x]", older(office), "Invalid"},
		{"targetRefs: [{group: getambassador.io, kind: Mapping, name: typo}], " + office, older(office), "TargetNotFound"},
		{onMapping + "retry: {}", older("retry: {}"), "Conflicted"},
		{onMapping + "retry: {}, " + office, older("retry: {}"), "Accepted"},
		{onMapping + "retry: {}", older("retry: {attempts: -1}"), "Accepted"},
		{onMapping + "retry: {}", strings.Replace(older("retry: {}"), "name: a", "name: denied", 1), "Accepted"},
		{onMapping + "timeouts: {idle: 1s}", older("timeouts: {request: 1s}"), "Accepted"},
	} {
		parents := translate(t, policyObject(t, c.spec), c.other).Status.Parents
		if len(parents) != 1 || parents[0].Conditions[0].Reason != c.want {
			t.Errorf("%s after %s: got %+v, want %s", c.spec, c.other, parents, c.want)
		}
	}
}
