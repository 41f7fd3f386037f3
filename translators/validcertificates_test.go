package translators_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
	"github.com/chancery-gateway/chancery/translators/frontend/gatewayapi"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
)

// presentedCertificates returns the Secrets of the TLS filter chains.
func presentedCertificates(r *translators.Result) string {
	var names []string
	for _, l := range r.Program.Listeners {
		for _, c := range l.Chains {
			if c.TLS != nil {
				names = append(names, c.TLS.Certificates...)
			}
		}
	}
	return strings.Join(names, " ")
}

func TestValidCertificatesTakePrecedence(t *testing.T) {
	t.Parallel()
	start := time.Now()
	secret := func(namespace, name string, lifetime time.Duration, names ...string) string {
		cert, key := testenv.Certificate{Names: names, NotAfter: start.Add(lifetime)}.Issue()
		return fmt.Sprintf("---\n{apiVersion: v1, kind: Secret, metadata: {name: %s, namespace: %s}, stringData: {tls.crt: %q, tls.key: %q}}\n", name, namespace, cert, key)
	}
	const short, long = 10 * time.Minute, 24 * time.Hour
	base := ingressBase + manifestOf("GatewayClass", "c", "controllerName: chancery.dev/gateway-controller") +
		secret("app", "short", short, "a.test") + secret("app", "long", long, "a.test") + secret("app", "foreign", long, "b.test") +
		secret("other", "short", short, "a.test") + secret("other", "wildcard", long, "*.test") + secret("app", "wildcard", long, "*.test") +
		secret("app", "nameless", short)
	listener := func(binding string) string {
		return manifestOf("Listener", "https", "port: 8443, protocol: HTTPS, securityModel: XFP, hostBinding: {namespace: {from: "+binding+"}}")
	}
	all := listener("ALL")
	secured := func(id, class, listed string, secrets ...string) string {
		var entries []string
		for _, name := range secrets {
			entries = append(entries, "{hosts: ["+listed+"], secretName: "+name+"}")
		}
		return manifestOf("Ingress", id, ingressRule(class, "a.test", "/"+id, "web")+", tls: ["+strings.Join(entries, ", ")+"]")
	}
	claim := func(id string, secrets ...string) string { return secured(id, "chancery", "a.test", secrets...) }
	gateway := func(first, second string) string {
		return manifestOf("Gateway", "g", "gatewayClassName: c, listeners: [{name: l, port: 9443, protocol: HTTPS, "+
			"tls: {certificateRefs: [{name: "+first+"}, {name: "+second+"}]}}]")
	}
	// Claims without a creation time are ordered by name.
	for _, c := range []struct{ name, input, before, after string }{
		{"two namespaces", all + claim("a", "short") + claim("other/b", "wildcard"), "app/short", "other/wildcard"},
		{"another name", all + claim("a", "foreign") + claim("b", "long") + claim("other/c", "wildcard"), "app/long", "app/long"},
		{"a listed wildcard", all + claim("a", "short") + secured("other/b", "chancery", "'*.test'", "wildcard"), "other/wildcard app/short", "other/wildcard other/wildcard"},
		{"none is valid", all + claim("a", "short") + claim("other/b", "short"), "app/short", "app/short"},
		{"the listener does not select the valid one", listener("SELF") + claim("a", "short") + claim("other/b", "wildcard"), "app/short", "app/short"},
		{"one Ingress", all + claim("a", "short", "long"), "app/short", "app/long"},
		{"a host that tls does not list", all + secured("a", "nginx", "'?'", "short", "long"), "app/short", "app/long"},
		{"no host, and no DNS name", all + secured("a", "chancery", "", "nameless") + secured("other/b", "chancery", "", "wildcard"), "app/nameless", "other/wildcard"},
		{"a Host", all + manifestOf("Host", "a", "hostname: a.test, tlsSecret: {name: short}") + claim("other/b", "wildcard"), "app/short", "app/short"},
		{"a listener", gateway("short", "wildcard"), "app/short app/wildcard", "app/wildcard"},
		{"a listener with other names", gateway("short", "foreign"), "app/short app/foreign", "app/short app/foreign"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			now := start
			clock := func() time.Time { return now }
			f := emissary.New(emissary.Options{Now: clock, AdoptIngressClasses: []string{"nginx"}})
			compiler := translators.New(translators.Options{FrontEnds: []translators.FrontEnd{f, ingress.New(f), gatewayapi.New(f, gatewayapi.Options{})}, Now: clock})
			s := load(t, "in.yaml", base+c.input)
			testenv.Equal(t, "before the expiry", presentedCertificates(compiler.Compile(s)), c.before)
			now = start.Add(2 * short)
			r := compiler.Compile(s)
			testenv.Equal(t, "after the expiry", presentedCertificates(r), c.after)
			isConflict := func(d snapshot.Diagnostic) bool { return d.Code.ID == "CH-LINK-002" && d.Severity == snapshot.Error }
			testenv.Equal(t, "conflict", slices.ContainsFunc(r.Diagnostics, isConflict), c.name == "a Host")
		})
	}
}
