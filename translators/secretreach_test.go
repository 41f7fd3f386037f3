package translators_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/secretreach"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
	"github.com/chancery-gateway/chancery/translators/frontend/gatewayapi"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
	"github.com/chancery-gateway/chancery/translators/frontend/routepolicy"
	"github.com/chancery-gateway/chancery/translators/simulator/simtest"
)

// compilerIn returns a compiler with certs-single-namespace in the given namespace.
func compilerIn(namespace string) *translators.Compiler {
	f := emissary.New(emissary.Options{Namespace: namespace, CertsSingleNamespace: true, DefaultListeners: true})
	fronts := []translators.FrontEnd{f, ingress.New(f), gatewayapi.New(f, gatewayapi.Options{}), routepolicy.New(f)}
	return translators.New(translators.Options{FrontEnds: fronts})
}

// withReach records the state of a namespace's RoleBinding.
func withReach(s *snapshot.Snapshot, namespace string, state secretreach.State) *snapshot.Snapshot {
	return s.Derive([]*snapshot.Object{secretreach.Record(namespace, "chancery-secrets", state)}, nil, s.Findings())
}

// compileWithSecretsOf compiles for a cluster without RoleBindings.
func compileWithSecretsOf(t *testing.T, namespace, input string) *translators.Result {
	return compilerIn(namespace).Compile(withReach(load(t, "in.yaml", gatewayBase+input), "", secretreach.Unbound))
}

// guardedAndOpenRoute returns routes for guarded.test and open.test, which both redirect to www.test.
func guardedAndOpenRoute(guard string) string {
	const rules = "rules: [{filters: [{type: RequestRedirect, requestRedirect: {hostname: www.test}}]}]"
	return gatewayNamed("public", port80) +
		routeOf("HTTPRoute", "guarded", "hostnames: [guarded.test], "+rules) + routeOf("HTTPRoute", "open", "hostnames: [open.test], "+rules) + `
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: p, namespace: app},
 spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: guarded}], ` + guard + "}}\n---\n"
}

func TestSecretOfAnotherNamespaceIsOutOfReach(t *testing.T) {
	t.Parallel()
	const https = "{name: tls, port: 443, protocol: HTTPS, tls: {certificateRefs: [{name: s}]}}"
	for name, input := range map[string]string{
		"Host": manifestOf("Host", "h", "hostname: a.test, tlsSecret: {name: s}"),
		"Ingress": manifestOf("IngressClass", adoptingName, "controller: chancery.dev/ingress-controller") +
			manifestOf("Ingress", "shop", "tls: [{hosts: [shop.test], secretName: s}], "+plainIngress),
		"listener": gatewayWith(https, ""),
		"backend CA": gatewayNamed("public", port80) + routeOf("HTTPRoute", "web", "rules: [{backendRefs: [{name: web, port: 80}]}]") +
			manifestOf("BackendTLSPolicy", "p", `targetRefs: [{group: "", kind: Service, name: web}], `+
				`validation: {hostname: web.test, caCertificateRefs: [{group: "", kind: Secret, name: s}]}`),
		"passwords":      guardedAndOpenRoute("basicAuth: {secretRef: {name: s}}"),
		"auth server CA": guardedAndOpenRoute("externalAuth: {http: {url: 'https://auth.test', caSecretRef: {name: s}}}"),
	} {
		t.Run(name, func(t *testing.T) {
			isOutOfReach := func(d snapshot.Diagnostic) bool { return strings.Contains(d.Message, "Secret app/s is out of reach") }
			for namespace, want := range map[string]bool{"edge": true, "app": false} {
				if found := compileWithSecretsOf(t, namespace, input).Diagnostics; slices.ContainsFunc(found, isOutOfReach) != want {
					t.Errorf("in namespace %s, want out of reach: %t, got %v", namespace, want, found)
				}
			}
			files := load(t, "in.yaml", gatewayBase+input)
			unbound := withReach(files, "", secretreach.Unbound)
			compiler := compilerIn("edge") // Each step must translate the object again.
			for _, step := range []struct {
				name  string
				input *snapshot.Snapshot
				want  bool
			}{
				{"unknown bindings", files, false},
				{"no binding", unbound, true},
				{"a binding", withReach(unbound, "app", secretreach.Bound), false},
				{"a wrong binding", withReach(unbound, "app", secretreach.Denied), true},
				{"another namespace's binding", withReach(unbound, "other", secretreach.Bound), true},
			} {
				if found := compiler.Compile(step.input).Diagnostics; slices.ContainsFunc(found, isOutOfReach) != step.want {
					t.Errorf("with %s, want out of reach: %t, got %v", step.name, step.want, found)
				}
			}
		})
	}
}

func TestSecretOutOfReachClosesOnlyItsRoutes(t *testing.T) {
	t.Parallel()
	input := guardedAndOpenRoute("basicAuth: {secretRef: {name: s}}") +
		`{apiVersion: v1, kind: Secret, metadata: {name: s, namespace: app}, stringData: {htpasswd: "a:{SHA}W6ph5Mm5Pz8GgiULbPgzG37mj9g="}}`
	if r := compileWithSecretsOf(t, "app", input); r.Errors() > 0 {
		t.Errorf("a Secret within reach gives %v", r.Diagnostics)
	}
	r := compileWithSecretsOf(t, "edge", input)
	simtest.Expect(t, r.Program, "GET http://guarded.test/", simtest.Status(503))
	simtest.Expect(t, r.Program, "GET http://open.test/", simtest.Redirect(302, "http://www.test/"))
}
