package translators_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
	"github.com/chancery-gateway/chancery/translators/ir"
)

const withDefaultBackend = ", defaultBackend: {service: {name: next, port: {number: 80}}}"

func compileAdoptedIngresses(t *testing.T, o emissary.Options, input string) *translators.Result {
	o.AdoptIngressClasses = append(o.AdoptIngressClasses, "nginx")
	f := emissary.New(o)
	c := translators.New(translators.Options{FrontEnds: []translators.FrontEnd{f, ingress.New(f)}})
	return c.Compile(load(t, "in.yaml", ingressBase+manifestOf("IngressClass", "traefik", "controller: traefik.io/ingress-controller")+input))
}

func TestDefaultBackendStaysOffOtherNamespacesHosts(t *testing.T) {
	host := func(name, hostname string) string {
		return manifestOf("Host", name, fmt.Sprintf("hostname: %q, requestPolicy: {insecure: {action: Route}}", hostname))
	}
	for _, hosts := range []string{"", host("all", "*") + host("bank", "bank.test") + host("wide", "*.bank.test")} {
		for _, shop := range []string{ingressRule("chancery", "shop.test", "/api", "web"), ingressRule("emissary", "shop.test", "/api", "web"), "ingressClassName: chancery"} {
			st := newScenario(t, ingressBase+hosts+manifestOf("Ingress", "shop", shop+withDefaultBackend)+
				manifestOf("Ingress", "sibling", ingressRule("chancery", "blog.test", "/api", "web")))
			expectRoutes(t, st.last, "bank.test/login => next.app:80")

			_, r := st.edit(manifestOf("Ingress", "other/bank", ingressRule("chancery", "bank.test", "/api", "web")) +
				manifestOf("Ingress", "other/wide", ingressRule("chancery", "*.bank.test", "/api", "web")) +
				manifestOf("Mapping", "other/mapped", "hostname: mapped.test, prefix: /api/, service: web"))
			expectRoutes(t, r, "bank.test/api => web.other:80", "bank.test/login => 404", "BANK.test:8080/login => 404", "bank.test./login => 404",
				"x.bank.test/login => 404", "mapped.test/login => 404",
				"shop.test/login => next.app:80", "blog.test/login => next.app:80", "unknown.test/ => next.app:80", "x.y.bank.test/ => next.app:80")
			expectDiagnostics(t, r)

			_, r = st.edit(manifestOf("Ingress", "shared", ingressRule("chancery", "mapped.test", "/shop", "web")),
				snapshot.Ref{Group: ingress.Kind.Group, Kind: ingress.Kind.Kind, Namespace: "other", Name: "wide"})
			expectRoutes(t, r, "mapped.test/login => next.app:80", "x.bank.test/login => next.app:80", "bank.test/login => 404")
		}
	}
}

func TestPlatformDefaultBackendServesEveryHost(t *testing.T) {
	r := newScenario(t, ingressBase+servicesNamed("default/next")+manifestOf("Ingress", "default/page", "ingressClassName: chancery"+withDefaultBackend)+
		manifestOf("Ingress", "other/bank", ingressRule("chancery", "bank.test", "/api", "web"))).last
	expectRoutes(t, r, "bank.test/login => next.default:80")
}

func TestNginxClassesScopeRoutesAsNginxDoes(t *testing.T) {
	input := func(class string) string {
		return manifestOf("Ingress", "shop", ingressRule(class, "shop.test", "/api", "web")+withDefaultBackend) +
			manifestOf("Ingress", "status", ingressRule(class, "", "/status", "web")) +
			manifestOf("Ingress", "other/www", ingressRule(class, "www.test", "/", "web")) +
			manifestOf("Ingress", "other/empty", "ingressClassName: "+class+", rules: [{host: empty.test}]") +
			manifestOf("Ingress", "other/also-empty", "ingressClassName: "+class+", rules: [{host: empty.test}]")
	}
	r := compileAdoptedIngresses(t, emissary.Options{}, input("nginx"))
	expectRoutes(t, r, "shop.test/status => next.app:80", "www.test/status => web.other:80", "empty.test/status => 404",
		"unknown.test/status => web.app:80", "unknown.test/ => 404")
	expectDiagnostics(t, r)
	expectRoutes(t, compileAdoptedIngresses(t, emissary.Options{AdoptIngressClasses: []string{"traefik"}}, input("traefik")), "www.test/status => web.app:80", "unknown.test/ => next.app:80")
}

func TestHostGuardClosesDefaultBackend(t *testing.T) {
	r := newScenario(t, ingressBase+manifestOf("Ingress", "shop", ingressRule("chancery", "a.test", "/api", "web")+withDefaultBackend)+
		manifestOf("Ingress", "admin, annotations: {"+nginx+"auth-tls-secret: app/ca}", ingressRule("chancery", "a.test", "/admin", "web"))).last
	expectRoutes(t, r, "a.test/other => 503", "b.test/other => next.app:80")
}

func certificateFor(namespace, name, host string) string {
	cert, key := testenv.Certificate{Names: []string{host}}.Issue()
	return fmt.Sprintf("---\n{apiVersion: v1, kind: Secret, metadata: {name: %s, namespace: %s}, stringData: {tls.crt: %q, tls.key: %q}}\n", name, namespace, cert, key)
}

// chainCertificates returns "server name=Secret" for each TLS filter chain.
func chainCertificates(p *ir.Program) string {
	var list []string
	for _, l := range p.Listeners {
		for _, c := range l.Chains {
			if c.TLS != nil {
				list = append(list, strings.TrimPrefix(c.Name, "tls/")+"="+c.TLS.Certificates[0])
			}
		}
	}
	return strings.Join(list, " ")
}

func TestCertificatesOfNginxClasses(t *testing.T) {
	base := manifestOf("Listener", "https", "port: 8443, protocol: HTTPS, securityModel: XFP, hostBinding: {namespace: {from: ALL}}") +
		certificateFor("app", "tls", "*.shop.test") + certificateFor("app", "copy", "*.shop.test") + certificateFor("other", "tls", "*.shop.test") +
		certificateFor("default", "tls", "default.test")
	secured := func(name, host, entry string) string {
		return manifestOf("Ingress", name, ingressRule("nginx", host, "/"+name, "web")+", tls: [{"+entry+"}]")
	}
	const wildcard, unlisted = "hosts: ['*.shop.test'], secretName: tls", "secretName: tls"
	for name, c := range map[string]struct {
		input, defaultCertificate, want string
		diagnostics                     []string
	}{
		"wildcard in two namespaces": {input: secured("a", "a.shop.test", wildcard) + secured("other/b", "b.shop.test", wildcard), want: "*.shop.test=app/tls"},
		"wildcard twice in a namespace": {input: secured("a", "a.shop.test", wildcard) + secured("b", "b.shop.test", "hosts: ['*.shop.test'], secretName: copy"),
			want: "*.shop.test=app/tls"},
		"no hosts": {input: secured("a", "a.shop.test", unlisted) + secured("other/b", "b.shop.test", unlisted),
			want: "*=app/tls a.shop.test=app/tls b.shop.test=other/tls"},
		"no hosts, with a default": {input: secured("a", "a.shop.test", unlisted), defaultCertificate: "default/tls", want: "*=default/tls a.shop.test=app/tls"},
		"a listed host takes precedence": {input: secured("a", "a.shop.test", unlisted) + secured("other/b", "a.shop.test", "hosts: [a.shop.test], secretName: tls"),
			want: "*=app/tls a.shop.test=other/tls"},
		"no valid certificate": {input: secured("a", "a.test", "hosts: [a.shop.test], secretName: tls"), want: "a.shop.test=app/tls",
			diagnostics: []string{"warning CH-INGRESS-020 a spec.rules[0].host"}},
		"no Secret":                 {input: secured("a", "a.test", "hosts: [a.test]"), diagnostics: []string{"warning CH-INGRESS-007 a spec.tls[0]"}},
		"no Secret, with a default": {input: secured("a", "a.test", "hosts: [a.test]"), defaultCertificate: "default/tls", want: "*=default/tls"},
	} {
		t.Run(name, func(t *testing.T) {
			r := compileAdoptedIngresses(t, emissary.Options{DefaultCertificate: c.defaultCertificate}, base+c.input)
			if got := chainCertificates(r.Program); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
			expectDiagnostics(t, r, c.diagnostics...)
		})
	}
	r := compileAdoptedIngresses(t, emissary.Options{DefaultCertificate: "default/missing"}, base+manifestOf("Ingress", "a", ingressRule("nginx", "a.test", "/", "web")))
	expectRoutes(t, r, "a.test/ => web.app:80")
	if !strings.Contains(fmt.Sprint(r.Diagnostics), "the default certificate is not served") {
		t.Errorf("no error about the missing Secret: %v", r.Diagnostics)
	}
}
