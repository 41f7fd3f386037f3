package translators_test

import (
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
)

func TestTeamsHostLeavesTheDefaultCertificateToIngressRules(t *testing.T) {
	t.Parallel()
	rule := func(name, host, path, more string) string {
		return manifestOf("Ingress", name, ingressRule("chancery", host, path, "web")+more)
	}
	base := certificateFor("default", "tls", "*.test") +
		manifestOf("Listener", "default/https", "port: 8443, protocol: HTTPS, securityModel: XFP, hostBinding: {namespace: {from: SELF}}") +
		rule("shop", "shop.test", "/", "") + rule("wide", "*.apps.test", "/", "") + rule("api", "api.test", "/v1", withDefaultBackend) +
		rule("any", "", "/any", "") + rule("pending", "", "/", ", tls: [{hosts: [pending.test], secretName: missing}]") +
		manifestOf("Mapping", "mapped, labels: {chancery.dev/ingress: rule}", "hostname: mapped.test, prefix: /, service: web") +
		manifestOf("Mapping", "admin", "hostname: shop.test, prefix: /admin, service: web") +
		manifestOf("Mapping", "debug", "hostname: '*', prefix: /debug, service: web") +
		manifestOf("Mapping", "acme", "hostname: '*', prefix: /.well-known/acme-challenge/, service: next.app:80")
	const web, next = " => web.app:80", " => next.app:80"
	// Port 8443 does not select the team's Host.
	for name, c := range map[string]struct{ hostname, clear, secure string }{
		"other name":                        {"lab.example", "shop.test/" + web + "; api.test/x" + next, "shop.test" + web + "; x.apps.test:1" + web},
		"no Mapping or rule without a host": {"lab.example", "mapped.test/ => 404; x.test/any => 404; x.test/ => 404; pending.test/ => 404", "mapped.test => 404"},
		"path of a hidden Mapping":          {"lab.example", "shop.test/admin => 404; shop.test/debug => 404; shop.test/cart" + web + "; x.apps.test/admin" + web, "shop.test" + web},
		"challenges":                        {"lab.example", "pending.test/.well-known/acme-challenge/x" + next + "; x.test/.well-known/acme-challenge/x => 404", "pending.test => 404"},
		"name of a rule":                    {"shop.test", "shop.test/ => 404; shop.test:1/ => 404", "shop.test => 404; x.apps.test" + web},
		"name with a port":                  {"shop.test:8080", "shop.test/ => 421; shop.test:1/ => 421", "shop.test:8443 => 404"},
		"wildcard":                          {"*.test", "shop.test:1/ => 404", "shop.test => 404; x.apps.test => 404"},
		"part of a wildcard rule":           {"x.apps.test", "x.apps.test:1/ => 404", "X.apps.test:1 => 404; x.apps.test => 404; y.apps.test" + web},
	} {
		t.Run(name, func(t *testing.T) {
			host := manifestOf("Host", "other/h", "hostname: '"+c.hostname+"', requestPolicy: {insecure: {action: Reject}}")
			r := compileAdoptedIngresses(t, emissary.Options{DefaultCertificate: "default/tls"}, base+host)
			expectRoutes(t, r, strings.Split(c.clear, "; ")...)
			expectWithoutSNI(t, r, strings.Split(c.secure, "; ")...)
			if got := chainCertificates(r.Program); got != "*=default/tls" || reportsCode(r, "CH-HOST-005") {
				t.Errorf("got the chains %q, and %v", got, r.Diagnostics)
			}
		})
	}
	for name, c := range map[string]struct{ setting, id, spec, want string }{
		"platform's Host":            {"default/tls", "default/h", "hostname: lab.example", web},
		"platform's unreadable Host": {"default/tls", "default/h", "hostname: []", " => 404"},
		"without the setting":        {"", "other/h", "hostname: lab.example", web},
	} {
		t.Run(name, func(t *testing.T) {
			r := compileAdoptedIngresses(t, emissary.Options{DefaultCertificate: c.setting}, base+manifestOf("Host", c.id, c.spec))
			expectRoutes(t, r, "shop.test/"+c.want, "shop.test/admin => 404", "mapped.test/ => 404")
		})
	}
}

func TestHostLeavesIngressesOfOtherNamesServed(t *testing.T) {
	t.Parallel()
	rule := func(name, class, host, path string) string {
		return manifestOf("Ingress", name, ingressRule(class, host, path, "web"))
	}
	const context = "---\n{apiVersion: getambassador.io/v3alpha1, kind: TLSContext, metadata: {name: c, namespace: app}, " +
		"spec: {hosts: [bank.test], secret: tls, ca_secret: tls, cert_required: true}}\n"
	st := newScenario(t, ingressBase+rule("shop", "chancery", "shop.test", "/")+rule("blog", "chancery", "blog.test", "/")+
		rule("old", "emissary", "old.test", "/")+rule("admin", "emissary", "shop.test", "/admin")+rule("bank", "chancery", "bank.test", "/"))
	_, r := st.edit(manifestOf("Host", "default/blog", "hostname: blog.test, requestPolicy: {insecure: {action: Reject}}") + context)
	expectRoutes(t, r, "shop.test/ => web.app:80", "shop.test:1/ => web.app:80", "blog.test/ => 404", "blog.test:1/ => 404",
		"old.test/ => 404", "shop.test/admin => 404", "bank.test/ => 404")
	_, r = st.edit(rule("old", "chancery", "old.test", "/"), ingressRef("admin"))
	expectRoutes(t, r, "old.test/ => web.app:80", "shop.test/admin => web.app:80")
}
