package translators_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
)

const nginx = "nginx.ingress.kubernetes.io/"

var ingressBase = clearListener +
	manifestOf("IngressClass", "chancery", "controller: chancery.dev/ingress-controller") +
	manifestOf("IngressClass", "emissary", "controller: getambassador.io/ingress-controller") +
	servicesNamed("web", "next", "other/web", "cm-acme-http-solver-x")

func ingressRule(class, host, path, service string) string {
	return fmt.Sprintf("ingressClassName: %s, rules: [{host: %q, http: {paths: [{path: %q, pathType: Prefix, backend: {service: {name: %s, port: {number: 80}}}}]}}]", class, host, path, service)
}

func ingressRef(name string) snapshot.Ref {
	return snapshot.Ref{Group: ingress.Kind.Group, Kind: ingress.Kind.Kind, Namespace: "app", Name: name}
}

func TestNginxGuardsClose(t *testing.T) {
	wider := manifestOf("Ingress", "other/wide", ingressRule("chancery", "a.test", "/", "web")+", defaultBackend: {service: {name: web, port: {number: 80}}}")
	for key, value := range map[string]string{
		nginx + "auth-url": "http://user:hunter2@auth", nginx + "auth-type": "basic", nginx + "auth-secret": "users", nginx + "auth-signin": "/login",
		nginx + "whitelist-source-range": "10.0.0.0/8", nginx + "allowlist-source-range": "::/0", nginx + "denylist-source-range": "10.0.0.0/8",
		nginx + "auth-tls-secret": "app/ca", nginx + "auth-tls-verify-client": "on", nginx + "auth-tls-match-cn": "CN=a",
		nginx + "server-snippet": "deny all;", nginx + "configuration-snippet": "deny all;", nginx + "auth-snippet": "x", nginx + "modsecurity-snippet": "x",
		nginx + "enable-modsecurity": "yes", nginx + "enable-owasp-core-rules": "true", nginx + "enable-global-auth": "true", "ingress.kubernetes.io/auth-type": "basic",
	} {
		for _, class := range []string{"chancery", "emissary"} {
			t.Run(class+"/"+key, func(t *testing.T) {
				r := newScenario(t, ingressBase+wider+manifestOf("Ingress", fmt.Sprintf("admin, annotations: {%s: %q}", key, value), ingressRule(class, "a.test", "/admin", "web"))).last
				expectRoutes(t, r, "a.test/admin/x => 503", "A.test:8080/admin => 503", "a.test/shop => web.other:80", "b.test/admin => web.other:80")
				expectDiagnostics(t, r, "error CH-INGRESS-010 admin metadata.annotations."+key)
				for _, d := range r.Diagnostics {
					if d.Code.ID == "CH-INGRESS-010" && !strings.Contains(d.Code.Cure, "RoutePolicy") {
						t.Errorf("the help is %q", d.Code.Cure)
					}
					if d.Severity == snapshot.Error && d.Code.Class != snapshot.Closed || strings.Contains(d.Message, "hunter2") {
						t.Errorf("class %s: %s", d.Code.Class, d)
					}
				}
			})
		}
	}
}

func TestNginxGuardsCoverWhatNginxRoutes(t *testing.T) {
	const guarded = "admin, annotations: {" + nginx + "auth-type: basic, " + nginx + "use-regex: 'true'}"
	st := newScenario(t, ingressBase+manifestOf("Ingress", "wide", ingressRule("chancery", "a.test", "/", "web")))
	for _, path := range []string{"/admin", "/admin(/|$)(.*)", "/admins?/.*", "/(admin|root)", "/admin/(?!public)"} {
		_, r := st.edit(manifestOf("Ingress", guarded, ingressRule("chancery", "a.test", path, "web")))
		expectRoutes(t, r, "a.test/admin/x => 503", "a.test/ADMIN/x => 503", "a.test/shop => web.app:80")
	}
	_, r := st.edit(manifestOf("Ingress", guarded, ingressRule("chancery", "a.test", "/admin", "web")+", tls: 7, defaultBackend: {service: {name: web, port: {number: 80}}}"))
	expectRoutes(t, r, "a.test/admin => 503", "b.test/ => 503")

	_, r = st.edit(manifestOf("Ingress", "admin, annotations: {"+nginx+"auth-tls-secret: app/ca}", ingressRule("chancery", "a.test", "/admin", "web")) +
		manifestOf("Ingress", "solver", ingressRule("chancery", "a.test", challengePath, "cm-acme-http-solver-x")))
	expectRoutes(t, r, "a.test/shop => 503", "a.test"+challengePath+" => cm-acme-http-solver-x.app:80")
	expectDiagnostics(t, r, "error CH-INGRESS-010 admin metadata.annotations."+nginx+"auth-tls-secret", "error CH-INGRESS-010 wide spec.rules[0].host")
	_, r = st.edit("", ingressRef("admin"))
	expectRoutes(t, r, "a.test/shop => web.app:80")
}

func TestClosedPathFollowsRegexesOfItsHost(t *testing.T) {
	annotated := func(name, annotations, host, path string) string {
		return manifestOf("Ingress", name+", annotations: {"+nginx+annotations+"}", ingressRule("chancery", host, path, "web"))
	}
	const open, closed, otherSpelling = " => web.app:80", " => 503", " => 403"
	for _, pathType := range []string{"Prefix", "Exact", "ImplementationSpecific"} {
		base := ingressBase + manifestOf("Ingress", "wide", ingressRule("chancery", "a.test", "/", "web")) +
			manifestOf("Ingress", "longer", ingressRule("chancery", "a.test", "/admin/help", "web")) +
			strings.Replace(annotated("admin", "auth-type: basic", "a.test", "/admin"), "Prefix", pathType, 1)
		st := newScenario(t, base)
		expectRoutes(t, st.last, "a.test/ADMIN"+otherSpelling)
		for _, annotation := range []string{"use-regex: 'true'", "rewrite-target: /new"} {
			_, r := st.edit(annotated("peer", annotation, "a.test", "/old"))
			expectRoutes(t, r, "a.test/admin"+closed, "a.test/ADMIN"+closed, "a.test:80/Admins/x"+closed, "a.test/admin/help"+open, "a.test/x"+open)
			expectDiagnostics(t, r, "error CH-INGRESS-010 admin metadata.annotations."+nginx+"auth-type",
				"warning CH-INGRESS-011 peer metadata.annotations."+nginx+strings.Split(annotation, ":")[0])
		}
		for _, peer := range []string{
			annotated("peer", "use-regex: 'false'", "a.test", "/old"), annotated("peer", "rewrite-target: /old", "a.test", "/old"),
			annotated("peer", "use-regex: 'true'", "b.test", "/old"), annotated("peer", "use-regex: 'true', "+nginx+"canary: 'true'", "a.test", "/"),
		} {
			_, r := st.edit(peer)
			expectRoutes(t, r, "a.test/admin"+closed, "a.test/ADMIN"+otherSpelling)
		}
		_, r := st.edit(annotated("other/peer", "use-regex: 'true'", "a.test", "/old"))
		expectRoutes(t, r, "a.test/ADMIN"+closed)
		if pathType != "ImplementationSpecific" {
			expectRoutes(t, r, "a.test/admins"+open)
		}
	}
}

func TestClosedExactPathLeavesAnEqualPrefixOpen(t *testing.T) {
	for path, below := range map[string]string{"/app": "/app/x", "/": "/x"} {
		closed := manifestOf("Ingress", "closed, annotations: {"+nginx+"auth-type: basic}", ingressRule("chancery", "a.test", path, "web"))
		r := newScenario(t, ingressBase+strings.Replace(closed, "Prefix", "Exact", 1)+
			manifestOf("Ingress", "open", ingressRule("chancery", "a.test", path, "web"))+
			manifestOf("Ingress", "peer, annotations: {"+nginx+"use-regex: 'true'}", ingressRule("chancery", "a.test", "/old", "web"))).last
		expectRoutes(t, r, "a.test"+path+" => 503", "a.test"+below+" => web.app:80")
	}
}

func TestNginxAnnotationsWarn(t *testing.T) {
	for name, value := range map[string]string{"proxy-read-timeout": "300", "no-such-name": "x", "enable-modsecurity": "false", "auth-url": "", "auth-tls-verify-client": "off", "canary": "false"} {
		r := newScenario(t, ingressBase+manifestOf("Ingress", fmt.Sprintf("shop, annotations: {%s: %q}", nginx+name, value), ingressRule("chancery", "a.test", "/", "web"))).last
		expectRoutes(t, r, "a.test/ => web.app:80")
		expectDiagnostics(t, r, "warning CH-INGRESS-011 shop metadata.annotations."+nginx+name)
	}
	r := newScenario(t, ingressBase+manifestOf("Ingress", "shop", ingressRule("chancery", "a.test", "/api(/|$)(.*)", "web"))).last
	expectDiagnostics(t, r, "warning CH-INGRESS-004 shop spec.rules[0].http.paths[0].path")
}

func TestNginxCanaryNeverDisplacesMain(t *testing.T) {
	for _, host := range []string{"a.shop.test", "*.shop.test"} {
		r := newScenario(t, ingressBase+manifestOf("Ingress", "main", ingressRule("chancery", host, "/", "web"))+
			manifestOf("Ingress", "canary, annotations: {"+nginx+"canary: 'true'}", ingressRule("chancery", "a.shop.test", "/", "next"))).last
		expectRoutes(t, r, "a.shop.test/ => web.app:80")
		expectDiagnostics(t, r, "warning CH-INGRESS-011 canary metadata.annotations."+nginx+"canary")
	}
}

func TestIngressClassSelectsBehavior(t *testing.T) {
	input := func(class string) string {
		return ingressBase + manifestOf("Ingress", "exact", ingressRule(class, "a.shop.test", "/api", "web")) +
			manifestOf("Ingress", "wildcard", ingressRule(class, "*.shop.test", "/", "next"))
	}
	host := func(name, hostname string) string {
		return manifestOf("Host", name, fmt.Sprintf("hostname: %q, requestPolicy: {insecure: {action: Route}}", hostname))
	}
	for _, hosts := range []string{"", host("wide", "*.shop.test"), host("a", "a.shop.test") + host("b", "b.shop.test")} {
		expectRoutes(t, newScenario(t, input("chancery")+hosts).last, "a.shop.test/api/x => web.app:80 path /api/x", "a.shop.test:1234/api => web.app:80",
			"b.shop.test:1234/ => next.app:80", "a.shop.test:1234/x => 404", "a.shop.test.evil:1/api => 404")
	}
	expectRoutes(t, newScenario(t, input("chancery")+manifestOf("Host", "all", "hostname: '*'")).last, "a.shop.test:80/api => 301 https://a.shop.test/api")

	legacy := []string{"a.shop.test/api/x => web.app:80 path /x", "a.shop.test:1234/api => 404"}
	expectRoutes(t, newScenario(t, input("emissary")).last, legacy...)
	f := emissary.New(emissary.Options{EmissaryIngress: true})
	c := translators.New(translators.Options{FrontEnds: []translators.FrontEnd{f, ingress.New(f)}})
	expectRoutes(t, c.Compile(load(t, "in.yaml", input("chancery"))), legacy...)

	// A port does not reach the loser of a conflict.
	r := newScenario(t, input("chancery")+manifestOf("Ingress", "earlier", ingressRule("emissary", "a.shop.test", "/api", "next"))).last
	expectRoutes(t, r, "a.shop.test/api => next.app:80", "a.shop.test:1/api => 404")
}

const challengePath = "/.well-known/acme-challenge/token"

func TestChallengesAreRoutedWithoutCertificate(t *testing.T) {
	const solver, metadata = "cm-acme-http-solver-x", "solver, labels: {acme.cert-manager.io/http01-solver: 'true'}, annotations: {" + nginx + "whitelist-source-range: '0.0.0.0/0,::/0'"
	solvers := map[string]string{
		"Mapping":          manifestOf("Mapping", "solver, labels: {team: a}", "hostname: '*', prefix: /.well-known/acme-challenge/, rewrite: '', service: "+solver),
		"chancery class":   manifestOf("Ingress", metadata+"}", ingressRule("chancery", "a.test", challengePath, solver)),
		"emissary class":   manifestOf("Ingress", metadata+"}", strings.Replace(ingressRule("emissary", "a.test", challengePath, solver), "Prefix", "Exact", 1)),
		"class annotation": manifestOf("Ingress", metadata+", kubernetes.io/ingress.class: chancery}", ingressRule("null", "a.test", challengePath, solver)),
	}
	host := func(more string) string {
		return manifestOf("Host", "a", "hostname: a.test, tlsSecret: {name: tls}, "+more) + manifestOf("Mapping", "app, labels: {team: a}", "hostname: '*', prefix: /, service: web")
	}
	app := manifestOf("Ingress", "app", ingressRule("chancery", "a.test", "/", "web")+", tls: [{hosts: [a.test], secretName: tls}]")
	for site, c := range map[string]struct{ input, before, after string }{
		"Host":                   {host(""), "503", "301 https://a.test/"},
		"Host with selector":     {host("mappingSelector: {matchLabels: {team: a}}"), "503", "301 https://a.test/"},
		"Host that rejects":      {host("requestPolicy: {insecure: {action: Reject}}"), "503", "404"},
		"Ingress":                {app, "web.app:80", "web.app:80"},
		"Ingress and other Host": {app + manifestOf("Host", "b", "hostname: b.test"), "web.app:80", "web.app:80"},
	} {
		for name, input := range solvers {
			t.Run(site+"/"+name, func(t *testing.T) {
				routed := "a.test" + challengePath + " => " + solver + ".app:80 path " + challengePath
				st := newScenario(t, ingressBase+c.input)
				_, r := st.edit(input)
				expectRoutes(t, r, routed, "a.test/ => "+c.before)
				_, r = st.edit(tlsSecret) // renewals work too
				expectRoutes(t, r, routed, "a.test/ => "+c.after)
				expectDiagnostics(t, r)
				st.edit("", ingressRef("solver"), mappingRef("app", "solver"))
			})
		}
	}
}
