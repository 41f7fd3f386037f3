package translators_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
)

const (
	traefikPrefix     = "traefik.ingress.kubernetes.io/"
	albPrefix         = "alb.ingress.kubernetes.io/"
	traefikController = "traefik.io/ingress-controller"
	kongController    = "ingress-controllers.konghq.com/kong"
	f5Controller      = "nginx.org/ingress-controller"
	ignoring          = "chancery.dev/ignore-annotations: "
)

// compileAdoptedClass adopts the class "old", which also serves all of a.test.
func compileAdoptedClass(t *testing.T, controller, input string) *translators.Result {
	input += ingressBase + manifestOf("IngressClass", "old", "controller: "+controller) + manifestOf("Ingress", "wide", ingressRule("old", "a.test", "/", "next"))
	f := emissary.New(emissary.Options{AdoptIngressClasses: []string{"old"}})
	return translators.New(translators.Options{FrontEnds: []translators.FrontEnd{f, ingress.New(f)}}).Compile(load(t, "in.yaml", input))
}

func annotatedIngress(annotations, path, service string) string {
	return manifestOf("Ingress", "admin, annotations: {"+annotations+"}", ingressRule("old", "a.test", path, service))
}

func TestForeignAnnotationsCloseUnlessHarmlessOrIgnored(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ controller, key, guard, harmless string }{
		{traefikController, traefikPrefix + "router.middlewares", "auth@file", " "},
		{traefikController, traefikPrefix + "router.entryPoints", "vpn", "web"},
		{traefikController, traefikPrefix + "router.entrypoints", "vpn", "vpn, websecure"},
		{"haproxy.org/ingress-controller", "haproxy.com/allow-list", "192.0.2.0/24", "0.0.0.0/0"},
		{"haproxy.org/ingress-controller", "ingress.kubernetes.io/deny-list", "0.0.0.0/0", ""},
		{"haproxy-ingress.github.io/controller", "haproxy-ingress.github.io/oauth", "oauth2_proxy", ""},
		{kongController, "konghq.com/headers.x-key", "a", ""},
		{"example.com/renamed", "konghq.com/plugins", "keys", ""},
		{f5Controller, "appprotect.f5.com/app-protect-enable", "True", "False"},
		{"example.com/alb-fork", albPrefix + "auth-type", "oidc", "none"},
		{"example.com/alb-fork", albPrefix + "scheme", "internal", "internet-facing"},
		{"example.com/alb-fork", albPrefix + "mutual-authentication", `[{"mode": "off"}, {"mode": "verify"}]`, `[{"port": 443, "mode": "off"}]`},
		{"k8s.io/ingress-nginx", nginx + "configuration-snippet", "deny all;", ""},
	} {
		t.Run(c.key, func(t *testing.T) {
			guard := fmt.Sprintf("%s: %q", c.key, c.guard)
			r := compileAdoptedClass(t, c.controller, annotatedIngress(guard, "/admin", "web"))
			expectRoutes(t, r, "a.test/admin => 503", "a.test/ => next.app:80")
			expectDiagnostics(t, r, "error CH-INGRESS-010 admin metadata.annotations."+c.key)

			r = compileAdoptedClass(t, c.controller, annotatedIngress(fmt.Sprintf("%s: %q", c.key, c.harmless), "/admin", "web"))
			expectRoutes(t, r, "a.test/admin => web.app:80")
			expectDiagnostics(t, r, "warning CH-INGRESS-011 admin metadata.annotations."+c.key)

			r = compileAdoptedClass(t, c.controller, annotatedIngress(guard+", "+ignoring+"'a/b, "+c.key+"'", "/admin", "web"))
			expectRoutes(t, r, "a.test/admin => web.app:80")
			expectDiagnostics(t, r)

			r = compileAdoptedClass(t, c.controller, annotatedIngress(guard, challengePath, "cm-acme-http-solver-x"))
			expectRoutes(t, r, "a.test"+challengePath+" => cm-acme-http-solver-x.app:80")
		})
	}
}

func TestForeignAnnotationsCloseOnlyTheirScope(t *testing.T) {
	t.Parallel()
	const plugins, options = "konghq.com/plugins", traefikPrefix + "router.tls.options"
	const web, next = "web.app:80", "next.app:80"
	onIngress := func(annotations string) string { return annotatedIngress(annotations, "/admin", "web") }
	onService := func(annotations string) string {
		return servicesNamed("api, annotations: {"+annotations+"}") + annotatedIngress("", "/admin", "api")
	}
	for name, c := range map[string]struct{ controller, input, admin, rest string }{
		"Service":             {kongController, onService(plugins + ": keys"), "503", next},
		"Service, ignored":    {kongController, onService(plugins + ": gzip, " + ignoring + plugins), "api.app:80", next},
		"Service, setting":    {kongController, onService("konghq.com/retries: '1'"), "api.app:80", next},
		"another key ignored": {kongController, onIngress(plugins + ": keys, " + ignoring + "konghq.com/methods"), "503", next},
		"regular expression":  {kongController, annotatedIngress(plugins+": keys", "/~/(admin|root)", "web"), "503", next},
		"host":                {traefikController, onIngress(options + ": mtls"), "503", "503"},
		"host, ignored":       {traefikController, onIngress(options + ": modern, " + ignoring + options), web, next},
		"master":              {f5Controller, onIngress("nginx.org/mergeable-ingress-type: master, nginx.com/jwt-key: k"), "503", "503"},
		"master, setting":     {f5Controller, onIngress("nginx.org/mergeable-ingress-type: master"), web, next},
		"another controller":  {"k8s.io/ingress-nginx", onIngress(options + ": mtls, nginx.com/jwt-key: k"), web, next},
		"own class":           {kongController, manifestOf("Ingress", "admin, annotations: {"+plugins+": keys}", ingressRule("chancery", "a.test", "/admin", "web")), "503", next},
	} {
		t.Run(name, func(t *testing.T) {
			expectRoutes(t, compileAdoptedClass(t, c.controller, c.input), "a.test/admin => "+c.admin, "a.test/ => "+c.rest)
		})
	}
}

func TestAWSIngressWithoutSchemeIsClosed(t *testing.T) {
	t.Parallel()
	r := compileAdoptedClass(t, "ingress.k8s.aws/alb", annotatedIngress(ignoring+albPrefix+"scheme", "/admin", "web"))
	expectRoutes(t, r, "a.test/admin => web.app:80", "a.test/ => 503")
	expectDiagnostics(t, r, "error CH-ATTACH-750 wide metadata.annotations")

	r = compileAdoptedClass(t, "ingress.k8s.aws/alb", annotatedIngress(albPrefix+"scheme: internal", "/admin", "web"))
	expectRoutes(t, r, "a.test/admin => 503")
}

func TestGuardThatTheControllerNeverReadOnlyWarns(t *testing.T) {
	t.Parallel()
	const openShift, apisix = "haproxy.router.openshift.io/", "k8s.apisix.apache.org/"
	for _, c := range []struct {
		key, value string
		warns      bool
	}{
		{openShift + "ip_allowlist", "10.0.0.0/8 192.0.2.1", true},
		{openShift + "ip_whitelist", "10.0.0.0/8", true},
		{openShift + "ip_allowlist", "'0.0.0.0/0 ::/0'", false},
		{openShift + "timeout", "5s", false},
		{apisix + "allowlist-source-range", "10.0.0.0/8", true},
		{apisix + "blocklist-source-range", "0.0.0.0/0", true},
		{apisix + "auth-type", "keyAuth", true},
		{apisix + "auth-type", "''", false},
		{apisix + "auth-type", "keyAuth, " + ignoring + apisix + "auth-type", false},
		{"example.com/auth-team", "shop", false},
	} {
		t.Run(c.key+"="+c.value, func(t *testing.T) {
			annotation := c.key + ": " + c.value
			annotated := func(name string) string { return name + ", annotations: {" + annotation + "}" }
			var warnings, objects []string
			if c.warns {
				warnings = []string{"warning CH-ATTACH-023 api metadata.annotations." + c.key, "warning CH-ATTACH-023 admin metadata.annotations." + c.key}
				objects = []string{"api"} // No controller reads it from a Service.
			}
			services := servicesNamed(annotated("api")) + servicesNamed(annotated("unused"))
			r := compileAdoptedClass(t, "example.com/old", services+annotatedIngress(annotation, "/admin", "api"))
			expectRoutes(t, r, "a.test/admin => api.app:80", "a.test/ => next.app:80")
			expectDiagnostics(t, r, warnings...)

			input := gatewayBase + gatewayWith("{name: http, port: 8081, protocol: HTTP}", "") + services +
				routeOf("HTTPRoute", "route", "rules: [{backendRefs: [{name: api, port: 80}]}]")
			if got := migrationFindings(t, emissary.Options{}, input, "CH-ATTACH-023"); !slices.Equal(got, objects) {
				t.Errorf("Gateway API: got warnings about %v, want %v", got, objects)
			}
		})
	}
}
