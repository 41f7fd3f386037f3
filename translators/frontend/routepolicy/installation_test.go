package routepolicy

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
	"github.com/chancery-gateway/chancery/translators/internal/traffic"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestPolicyIsCheckedAgainstOtherObjects(t *testing.T) {
	t.Parallel()
	gatewayWide := func(kind, spec string) string {
		return "{apiVersion: getambassador.io/v3alpha1, kind: " + kind + ", metadata: {name: x, namespace: platform}, spec: {" + spec + "}}"
	}
	headerSecret := func(value string) string { return secret("app", "s", "stringData: {header-value: "+value+"}") }
	tags := func(list string) string {
		return gatewayWide("TracingService", "service: zipkin, driver: zipkin, custom_tags: ["+list+"]")
	}
	ca, _ := testenv.Certificate{}.Issue()
	const fromSecret = "requestHeaders: {fromSecret: [{name: x-token, secretRef: {name: s}}]}"
	const revealed = "the access log, a trace or an error page of the installation reveals the value of x-token"
	for _, c := range []struct {
		name, spec string
		others     []string
		want       string
	}{
		{
			"header value too long", fromSecret, []string{headerSecret(strings.Repeat("x", traffic.MaxHeaderBytes+1))},
			`the key "header-value" of the Secret app/s must be one line of up to 16384 bytes`,
		},
		{"header in a trace", fromSecret, []string{headerSecret("x"), tags("{tag: a, request_header: {name: X-Token}}")}, revealed},
		{
			"other tags", fromSecret,
			[]string{headerSecret("x"), tags("{tag: a, request_header: {name: x-other}}, {tag: b, environment: {name: x-token}}")}, "",
		},
		{
			"header in a LogService", fromSecret,
			[]string{headerSecret("x"), gatewayWide("LogService", "service: logs, driver: http, grpc: true, protocol_version: v3, driver_config: {additional_log_headers: [{header_name: x-token}]}")},
			revealed,
		},
		{
			"identity header of the AuthService", "requestHeaders: {set: {x-user: anna}}",
			[]string{gatewayWide("AuthService", "auth_service: auth, proto: http, allowed_authorization_headers: [x-user]")},
			"x-user holds the identity from a gateway-wide guard or the client certificate, and cannot be set\n" + closedMessage,
		},
		{
			"RateLimitService", "globalRateLimit: {descriptors: [{entries: [{clientAddress: true}]}]}",
			[]string{gatewayWide("RateLimitService", "service: limits, protocol_version: v3")}, "",
		},
		{
			"CA bundle with an invalid certificate", "externalAuth: {http: {url: 'https://auth', caSecretRef: {name: ca}}}",
			[]string{secret("app", "ca", fmt.Sprintf("stringData: {ca.crt: %q}", string(ca)+"-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n"))},
			"ca.crt of the Secret app/ca has an invalid certificate at position 2; only the valid certificates are trusted",
		},
		{"login at an http URL", "oidc: {" + loginFields + "authorizationUrl: 'http://id.test/a'}", []string{loginSecret}, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			if got := messages(translate(t, policyObject(t, onMapping+c.spec), c.others...)); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

func TestSingleNamespaceTranslatesOnlyItsOwnPolicies(t *testing.T) {
	t.Parallel()
	for namespace, want := range map[string]bool{"app": true, "platform": false} {
		f := lowerWith(t, emissary.Options{SingleNamespace: true, Namespace: namespace}, policyObject(t, office))
		if got := f != nil; got != want {
			t.Errorf("installation in %s: translated is %t, want %t", namespace, got, want)
		}
	}
}

func TestWithheldPolicyWithoutTargets(t *testing.T) {
	t.Parallel()
	for spec, want := range map[string]string{"timeouts: {request: 1s}": "", "requestHeaders: {remove: [x-user]}": "closed"} {
		policy := policyObject(t, spec)
		policy.Withheld = true
		f := lowerWith(t, emissary.Options{AmbassadorID: "blue"}, policy)
		if got := summary(f.Policy); got != want {
			t.Errorf("%s: got %q, want %q", spec, got, want)
		}
		if own := f.Status.Parents[0]; own.Parent.SectionName != "blue" || own.Conditions[0].Reason != "Invalid" {
			t.Errorf("%s: got the status %+v, want Invalid for the installation blue", spec, own)
		}
	}
}

func TestClosureOfAGeneratedPolicyNamesItsSource(t *testing.T) {
	t.Parallel()
	policy := policyObject(t, onMapping+office)
	policy.Withheld = true
	policy.Parent = decode(t, "{apiVersion: example.com/v1, kind: App, metadata: {name: web, namespace: app}}")
	if got, want := messages(translate(t, policy)), "the routes that this object guards fail closed (503 for HTTP)"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestSuppliedAddressListsGetNoWarning(t *testing.T) {
	t.Parallel()
	policy := policyObject(t, onMapping+office)
	policy.Annotations = map[string]string{strings.TrimPrefix(listsField, "metadata.annotations."): "office", listsAppliedAnnotation: "office"}
	if f := translate(t, policy); summary(f.Policy) != "ipAllow" || messages(f) != "" {
		t.Errorf("got %q with %q", summary(f.Policy), messages(f))
	}
}

func TestSessionOfALoginWithBearerTokens(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name  string
		login ir.OIDC
		want  string
	}{
		{"its ID token satisfies the JWT guard", ir.OIDC{}, "api"},
		{"own rules for the ID token", ir.OIDC{IDToken: []ir.JWTProvider{{Issuer: "own"}}}, "own"},
		{"forwarded access token", ir.OIDC{ForwardAccessToken: true}, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			var issuers string
			for _, p := range withBearerTokens(c.login, []ir.JWTProvider{{Issuer: "api"}}).IDToken {
				issuers += p.Issuer
			}
			if issuers != c.want {
				t.Errorf("the ID token must be from %q, want %q", issuers, c.want)
			}
		})
	}
}

func TestPolicyWithoutASpecIsNotTranslated(t *testing.T) {
	t.Parallel()
	policy := policyObject(t, office)
	policy.Spec = nil
	if f := translate(t, policy); f != nil {
		t.Errorf("got %+v", f)
	}
}

func TestLoginReadsItsClientIDFromTheSecret(t *testing.T) {
	t.Parallel()
	for entry, want := range map[string]string{`client-id: "shop\n"`: "oidc", "": "closed"} {
		policy := policyObject(t, onMapping+"oidc: {issuer: 'https://id.test', clientSecretRef: {name: s}}")
		f := translate(t, policy, secret("app", "s", "stringData: {client-secret: x, "+entry+"}"))
		if got := summary(f.Policy); got != want {
			t.Errorf("%q: got %q, want %q", entry, got, want)
		} else if got == "oidc" && f.Policy.Guards[0].Feature.OIDC.ClientID != "shop" {
			t.Errorf("got the client ID %q, want shop", f.Policy.Guards[0].Feature.OIDC.ClientID)
		}
	}
}
