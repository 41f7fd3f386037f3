package command

import (
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
)

func TestTenantGuardClosesOwnRoutes(t *testing.T) {
	const (
		routes = `
Mapping b/all hostname: '*', prefix: /, service: web
Mapping b/public hostname: b.test, prefix: /public/, service: web, bypass_auth: true
Ingress b/i ingressClassName: ours, rules: [{host: i.b.test, http: {paths: [{path: /i, pathType: Prefix, backend: $BACKEND}]}}]
HTTPRoute b/r $PARENT, rules: [{$REFS}]
Mapping default/p hostname: b.test, prefix: /platform/, service: web
Mapping free/f hostname: other.test, prefix: /, service: web
`
		others   = "7080 a.test/cart/ = a; 7081 api.test/a = a; 7080 b.test/platform/ = default; 7080 other.test/ = free"
		auth     = "AuthService b/x auth_service: web\n"
		allow    = "Module b/ambassador config: {ip_allow: [{peer: 10.0.0.0/8}]}\n"
		embedded = "Annotated b/holder apiVersion: getambassador.io/v3alpha1, name: x, kind: AuthService, auth_service: web"
	)
	base := decodeTenantInput(t, tenantManifests(tenantPlatform+tenantWildcardHost+routes)+tenantSecrets(t)).addTo(snapshot.Empty())
	reportsClosure := func(d snapshot.Diagnostic) bool { return d.Code.ID == "CH-TENANT-009" }
	running := withFallback(t)
	for _, c := range []struct{ name, objects, guarded, public string }{
		{"AuthService", auth, "503", "b"},
		{"unreadable AuthService", "AuthService b/x auth_service: [1]", "503", "b"},
		{"deleted", "", "b", "b"},
		{"denied AuthService", auth + `Policy default/p match: {kinds: [AuthService]}, rego: "package chancery.admission.p\ndeny contains \"no\""`, "503", "b"},
		{"annotation", embedded, "503", "b"},
		{"annotation for another tenant", embedded + ", namespace: a", "503", "b"},
		{"authentication Module", "Module b/authentication config: {auth_service: web}", "503", "b"},
		{"another installation", "AuthService b/x auth_service: web, ambassador_id: [other]", "b", "b"},
		{"platform's AuthService", auth + "AuthService default/auth auth_service: web", "b", "b"},
		{"ip_allow", allow, "503", "503"},
		{"misspelled ip_deny", "Module b/ambassador config: {ipDeny: [{peer: 10.0.0.0/8}]}", "503", "503"},
		{"platform's ip_allow", allow + "Module default/ambassador config: {resolver: endpoint, ip_allow: [{peer: 0.0.0.0/0}]}", "b", "b"},
		{"platform's other guards", allow + "AuthService default/auth auth_service: web\nModule default/ambassador config: {resolver: endpoint, ip_deny: [{peer: 10.9.0.0/16}]}", "503", "503"},
		{"client certificates", "Module b/tls config: {server: {secret: cert}, client: {secret: cert, cert_required: true}}", "503", "503"},
		{"no guard", "Module b/ambassador config: {server_name: b, ip_deny: []}", "b", "b"},
		{"unreadable Module", "Module b/ambassador config: 1", "503", "503"},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := decodeTenantInput(t, tenantManifests(c.objects)).addTo(base)
			want := others + "; 7080 b.test/public/ = " + c.public
			for _, request := range []string{"7080 b.test/", "7443 B.test:1/", "7080 api.test/b/", "7080 i.b.test/i", "7081 b.test/"} {
				want += "; " + request + " = " + c.guarded
			}
			r := withFallback(t)(s)
			expectDestinations(t, r, want)
			expectDestinations(t, running(s), want)
			warned := newTenantCompiler(tenancy.Warn, nil).Compile(s)
			for _, found := range [][]snapshot.Diagnostic{r.Diagnostics, warned.Diagnostics} {
				if slices.ContainsFunc(found, reportsClosure) != (c.guarded == "503") {
					t.Errorf("diagnostics: %v", found)
				}
			}
			if len(warned.Intermediate.Closures) > 0 {
				t.Error("the warn-only mode closes routes")
			}
		})
	}
}

func TestTenantDiagnosticsNameTheFix(t *testing.T) {
	quiet(t)
	for object, texts := range map[string][]string{
		"Mapping b/x hostname: '*', prefix: /, service: web": {"tenant b has no hosts or paths", "spec.hosts"},
		"AuthService b/x auth_service: [7":                   {"CH-TENANT-009", "platform namespace"},
		"Policy b/x library: timeouts_bounded":               {"cannot use spec.library", "match.tenants"},
	} {
		_, out, errs := call(t, tenantManifests("Tenant /b owner: b, namespaces: [b]\n"+object), "check", "--envoy", "none", "-")
		for _, want := range texts {
			if !strings.Contains(out+errs, want) {
				t.Errorf("%q is missing from:\n%s%s", want, out, errs)
			}
		}
	}
}

func TestInvalidHostOfATenantIsTheCause(t *testing.T) {
	quiet(t)
	tenant := yamlObject(chanceryV1alpha1, "Tenant", "name: wiki", "spec: {owner: anna, namespaces: [wiki], hosts: ['https://wiki.example.com']}")
	out := expectCommand(t, wikiSite+tenant, "check --namespace edge -", 1, "the hosts and paths of Tenant wiki have errors")
	if strings.Contains(out, "has no hosts") {
		t.Errorf("the Tenant has a host:\n%s", out)
	}
}
