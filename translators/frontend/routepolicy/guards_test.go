package routepolicy

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/translators/ir"
)

const loginFields = "token: {url: 'https://id.test/t'}, clientId: c, clientSecretRef: {name: s}, "

var loginSecret = secret("app", "s", `stringData: {client-secret: x, jwks: "{}"}`)

func TestUnusablePartsAreReported(t *testing.T) {
	oidc := func(fields string) string {
		return "oidc: {authorizationUrl: 'https://id.test/a', " + loginFields + fields + "}"
	}
	at := func(url string) string { return "oidc: {" + loginFields + "authorizationUrl: '" + url + "'}" }
	jwt := func(fields string) string { return "jwt: {providers: [{" + fields + "}]}" }
	const keys = "jwksSecretRef: {name: s}"
	for spec, want := range map[string]string{
		jwt(keys):                                    "061 jwt.providers[0]",
		jwt(keys + ", issuer: a"):                    "",
		jwt(keys + ", audiences: [a]"):               "",
		jwt(keys + ", issuer: a, cacheDuration: 1m"): "060 jwt.providers[0].cacheDuration",
		jwt("issuer: a, audiences: [a], remoteJwks: {url: 'https://[2001:db8::1]:8443/k?p=1'}"):         "",
		jwt("issuer: a, audiences: [a], remoteJwks: {url: 'https://id.test/k#p'}"):                      "060 jwt.providers[0].remoteJwks.url",
		jwt("issuer: a, audiences: [a], remoteJwks: {url: 'https://id.test:99999/k?password=hunter2'}"): "001 jwt.providers[0].remoteJwks.url",

		at("https://id.test/a?prompt=login"):                   "",
		at("https://id.test/a?scope=email"):                    "060 oidc.authorizationUrl",
		at("https://id.test/#/a"):                              "060 oidc.authorizationUrl",
		at("https://id.test:99999/a"):                          "001 oidc.authorizationUrl",
		oidc("endSessionUrl: 'https://id.test/e?p=1'"):         "",
		oidc("endSessionUrl: 'https://id.test/e?client_id=d'"): "060 oidc.endSessionUrl",
		oidc("redirectPath: '/callback?a'"):                    "001 oidc.redirectPath",
		oidc("redirectPath: /a/../callback"):                   "001 oidc.redirectPath",
		oidc("postLogoutRedirectUrl: 'https://a.test/?b'"):     "",
		oidc("postLogoutRedirectUrl: '/bye?b'"):                "",
		oidc("postLogoutRedirectUrl: bye"):                     "001 oidc.postLogoutRedirectUrl",
		oidc("logoutPath: '/logout?a'"):                        "060 oidc.logoutPath",
		oidc("redirectPath: /a, logoutPath: /a"):               "001 oidc.logoutPath",
		oidc("cookieDomain: .Example.com"):                     "",
		oidc("cookieDomain: co.uk"):                            "001 oidc.cookieDomain",
		oidc("cookieDomain: '*.example.com'"):                  "001 oidc.cookieDomain",
		oidc("cookieDomain: 192.0.2.1"):                        "001 oidc.cookieDomain",
		oidc("idToken: {" + keys + "}"):                        "",
		oidc("idToken: {requiredClaims: [{name: groups}]}"):    "001 oidc.idToken",

		"externalAuth: {http: {url: 'http://a/check?g=1'}}":                        "",
		"externalAuth: {grpc: {url: 'http://a/'}}":                                 "",
		"externalAuth: {grpc: {url: 'http://a/check'}}":                            "060 externalAuth.grpc.url",
		"externalAuth: {grpc: {url: 'http://a?g=1'}}":                              "060 externalAuth.grpc.url",
		"externalAuth: {grpc: {url: 'http://a'}, exactUrl: true}":                  "060 externalAuth.exactUrl",
		"externalAuth: {http: {url: 'http://a'}, responseHeaders: [Content-Type]}": "060 externalAuth.responseHeaders[0]",
		"externalAuth: {http: {url: 'http://a/'}}":                                 "",
		"externalAuth: {http: {url: 'http://a/b/'}}":                               "060 externalAuth.http.url",
		"externalAuth: {http: {url: 'http://a/b/'}, exactUrl: true}":               "",
		"externalAuth: {grpc: {url: 'http://a'}, require200: true}":                "060 externalAuth.require200",
		office + ", optionalGuards: [ipAllow, jwt]":                                "060 optionalGuards[1]",
	} {
		f := translate(t, policyObject(t, onMapping+spec), loginSecret)
		var got []string
		for _, d := range f.Diagnostics {
			if d.Code != codeClosed {
				got = append(got, strings.TrimPrefix(d.Code.ID, "CH-ATTACH-")+" "+strings.TrimPrefix(d.Path, "spec."))
			}
		}
		if strings.Join(got, ", ") != want || f.Attachments[0].Policy.Closed != strings.HasPrefix(want, "001") || strings.Contains(fmt.Sprint(f.Diagnostics), "hunter2") {
			t.Errorf("%s: got %v, want %q", spec, f.Diagnostics, want)
		}
	}
}

func TestOnlyBearerTokensReplaceTheLogin(t *testing.T) {
	for from, want := range map[string]bool{
		"": true,
		", from: [{header: Authorization, prefix: 'Bearer '}, {query: token}]": true,
		", from: [{header: x-second-factor}]":                                  false,
		", from: [{cookie: token}]":                                            false,
	} {
		spec := "oidc: {" + loginFields + "authorizationUrl: 'https://id.test/a'}, jwt: {providers: [{issuer: a, jwksSecretRef: {name: s}" + from + "}]}"
		login := translate(t, policyObject(t, onMapping+spec), loginSecret).Attachments[0].Policy.Guards[1]
		if (login.Combined != nil) != want || len(login.Feature.OIDC.Bearer) > 0 {
			t.Errorf("%q: got %v and, combined, %v", from, login.Feature, login.Combined)
		}
	}
}

func TestServersHaveTheGlobalSettings(t *testing.T) {
	const module = "{apiVersion: getambassador.io/v3alpha1, kind: Module, metadata: {name: ambassador, namespace: platform}, spec: {config: " +
		"{resolver: endpoint, enable_ipv6: true, cluster_idle_timeout_ms: 7000, keepalive: {probes: 9}, circuit_breakers: [{max_requests: 5000}]}}}"
	const service = "{apiVersion: v1, kind: Service, metadata: {name: auth, namespace: app}, spec: {ports: [{port: 80}]}}"
	for url, want := range map[string]string{
		"http://auth":         "eds k8s/app/auth/80 ",
		"http://auth.app.svc": "eds k8s/app/auth/80 ",
		"http://auth:81":      "strict_dns auth.app auto",
		"https://example.com": "strict_dns example.com auto",
		"https://[0:0::0:2]":  "static ::2 ",
	} {
		for _, spec := range []string{
			"jwt: {providers: [{issuer: a, audiences: [a], remoteJwks: {url: '%s'}}]}", "externalAuth: {http: {url: '%s'}}", "externalAuth: {grpc: {url: '%s'}}",
			"oidc: {authorizationUrl: 'https://id.test/a', clientId: c, clientSecretRef: {name: s}, token: {url: '%s'}}",
		} {
			f := translate(t, policyObject(t, onMapping+fmt.Sprintf(spec, url)), module, service, loginSecret)
			c := f.Clusters[0]
			if got := fmt.Sprint(c.Discovery, " ", c.EndpointSet+c.Host, " ", c.DNSFamily); got != want || (len(f.EndpointSets) == 1) != (c.Discovery == ir.DiscoveryEDS) ||
				c.IdleTimeoutMillis == nil || c.Keepalive == nil || len(c.CircuitBreakers) != 1 {
				t.Errorf(spec+": got %q in %+v, want %q", url, got, c, want)
			}
		}
	}
}

func TestNamespacesDoNotShareAServer(t *testing.T) {
	name := func(namespace string) string {
		o := policyObject(t, onMapping+"externalAuth: {http: {url: 'http://auth.shared'}}")
		o.Namespace = namespace
		return translate(t, o).Clusters[0].Name
	}
	if name("a") == name("b") {
		t.Errorf("both namespaces use the cluster %s", name("a"))
	}
}

func TestFramingHeadersOfTheClientAreKept(t *testing.T) {
	f := translate(t, policyObject(t, onMapping+"externalAuth: {http: {url: 'http://auth'}, responseHeaders: [Content-Type, x-user]}"))
	if got := f.Attachments[0].Policy.Guards[0].Feature.Traits().IdentityHeaders; fmt.Sprint(got) != "[x-user]" {
		t.Errorf("removed headers = %q, want only x-user", got)
	}
}
