package command

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// withoutTenants is the platform of the tenancy fixtures without its Tenants.
var withoutTenants = strings.Join(slices.DeleteFunc(strings.Split(tenantPlatform, "\n"), func(line string) bool { return strings.HasPrefix(line, "Tenant ") }), "\n")

func TestAnnotationHasOnlyItsAuthorsAuthority(t *testing.T) {
	quiet(t)
	const (
		holder   = "\nAnnotated free/holder "
		mapping  = holder + "apiVersion: getambassador.io/v3alpha1, kind: Mapping, name: x, hostname: f.test, prefix: /, "
		external = "Policy default/p library: no_external_backend, match: {namespaces: [free]}\nMapping free/x hostname: f.test, prefix: /, service: example.com, resolver: kubernetes-service"
	)
	for _, c := range []struct{ name, objects, errors string }{
		{"Namespace", external + holder + "apiVersion: v1, kind: Namespace, name: com", "holder CH-API-013, x CH-POLICY-040"},
		{"Service", external + holder + "apiVersion: v1, kind: Service, name: example, namespace: com", "holder CH-API-013, x CH-POLICY-040"},
		{"Endpoints", holder + "apiVersion: v1, kind: Endpoints, metadata: {name: web}, subsets: [{addresses: [{ip: 192.0.2.1}]}]", "holder CH-API-013"},
		{"ReferenceGrant", "HTTPRoute free/x $PARENT, rules: [{backendRefs: [{name: web, namespace: a, port: 80}]}]" + holder +
			"apiVersion: gateway.networking.k8s.io/v1, kind: ReferenceGrant, name: g, namespace: a, from: [{group: gateway.networking.k8s.io, kind: HTTPRoute, namespace: free}], to: [{group: '', kind: Service}]",
			"holder CH-API-013, x CH-GATEWAY-008"},
		{"route in the own namespace", holder + "apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, name: x, $PARENT, rules: [{$REFS}]", ""},
		{"Mapping in another namespace", mapping + "namespace: a, service: web", ""},
		{"policy for the author's namespace", "Policy default/p library: timeouts_bounded, match: {namespaces: [free]}" + mapping + "namespace: a, service: web, timeout_ms: 999999", "x CH-POLICY-040"},
		{"policy that excludes the named namespace", "Policy default/p library: ownership_labels, match: {kinds: [Mapping], excludedNamespaces: [a]}" + mapping + "namespace: a, service: web", "x CH-POLICY-040"},
		{"backend in the named namespace", "Policy default/p library: no_cross_namespace_backend" + mapping + "namespace: a, service: web", "x CH-POLICY-040"},
	} {
		_, out, errs := call(t, tenantManifests(withoutTenants+c.objects), "check", "--envoy", "none", "--format", "json", "-")
		var report struct {
			Diagnostics []struct {
				Severity, Code string
				Object         struct{ Name string }
			}
		}
		if err := json.Unmarshal([]byte(out), &report); err != nil {
			t.Fatal(err, errs)
		}
		var got []string
		for _, d := range report.Diagnostics {
			if d.Severity == "error" {
				got = append(got, d.Object.Name+" "+d.Code)
			}
		}
		if slices.Sort(got); strings.Join(got, ", ") != c.errors {
			t.Errorf("%s: got %q, want %q\n%s", c.name, got, c.errors, out)
		}
	}
}

func TestAdmissionReviewOfEmbeddedObjects(t *testing.T) {
	quiet(t)
	const holder = "Annotated b/holder apiVersion: getambassador.io/v3alpha1, kind: Mapping, prefix: /, service: web, "
	file := filepath.Join(t.TempDir(), "cluster.yaml")
	policy := `Policy default/p match: {kinds: [Mapping]}, rego: "package chancery.admission.p\ndeny contains \"no\" if input.object.metadata.name == \"denied\""`
	if err := os.WriteFile(file, []byte(tenantManifests(tenantPlatform+policy+"\n"+holder+"name: stored, hostname: a.test")), 0o600); err != nil {
		t.Fatal(err)
	}
	for fields, code := range map[string]string{
		"name: x, hostname: b.test":                "",
		"name: x, hostname: a.test":                "CH-TENANT-001",
		"name: denied, hostname: b.test":           "CH-POLICY-040",
		"name: x, hostname: b.test, timeout_ms: x": "CH-API-004",
	} {
		o := decodeTenantInput(t, tenantManifests(holder+fields)).objects[0]
		review := fmt.Sprintf(`{"apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview", "request": {"uid": "1", "operation": "CREATE", "object": %s}}`, o.Raw)
		exit, out, errs := call(t, review, "check", "--envoy", "none", "--admission-review", "-", file)
		if (exit == exitOK) != (code == "") || !strings.Contains(out, code) || strings.Contains(out, "b/stored") {
			t.Errorf("%s: exit code %d, want a rejection only with %q\n%s%s", fields, exit, code, out, errs)
		}
	}
}
