package deploy_test

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/chancery-gateway/chancery/runtime/deploy"
	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

func TestChartHasTheProtectionsOfTheManifest(t *testing.T) {
	t.Parallel()
	manifest, err := os.ReadFile("install.yaml")
	if err != nil {
		t.Fatal(err)
	}
	protections := map[string][]string{
		"ValidatingAdmissionPolicy":        {"spec"},
		"ValidatingAdmissionPolicyBinding": {"spec"},
		"ValidatingWebhookConfiguration":   {"webhooks"},
		"MutatingWebhookConfiguration":     {"webhooks"},
		"PodDisruptionBudget":              {"spec.minAvailable"},
		"Deployment":                       {"spec.template.spec.securityContext", "spec.template.spec.terminationGracePeriodSeconds"},
	}
	field := func(o *unstructured.Unstructured, path string) string {
		value, _, _ := unstructured.NestedFieldNoCopy(o.Object, strings.Split(path, ".")...)
		return asJSON(t, value)
	}
	chart := rendered(t, "chancery", "chancery", "{createNamespace: true}")
	renamed := strings.ReplaceAll(string(manifest), "chancery-keep", "chancery-keep-chancery")
	for _, want := range kubetest.Objects(t, []byte(renamed)) {
		got := find(t, chart, want.GetKind(), want.GetName())
		for _, path := range protections[want.GetKind()] {
			if field(got, path) != field(want, path) {
				t.Errorf("%s %s: the chart has %s, the manifest %s", want.GetKind(), path, field(got, path), field(want, path))
			}
		}
	}
	for _, flag := range []string{"--kube-version=1.29.4", "--set=deletionProtection=false"} {
		if out, err := helm(t, "template", "r", "chart", flag); err != nil || strings.Contains(out, "ValidatingAdmissionPolicy") {
			t.Errorf("%s: the chart has an admission policy, or fails: %v", flag, err)
		}
	}
}

// The test server has no namespace controller, so the test deletes the guard first, as that controller may.
func TestNamespaceDeletionOpensNoRoute(t *testing.T) {
	c, client, ns, port := newFixture(t)
	definitions, err := deploy.OwnDefinitions()
	if err != nil {
		t.Fatal(err)
	}
	client.Apply(string(definitions))
	const route = `{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: %[1]s, namespace: %[2]s, labels: {test: leaving}},
  spec: {hostname: "*", prefix: /%[1]s/, service: "127.0.0.1:%[3]d"}}`
	const team = `{apiVersion: v1, kind: Namespace, metadata: {name: leaving}}`
	const guard = `{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: office, namespace: leaving, labels: {test: leaving}},
  spec: {targetRefs: [{group: getambassador.io, kind: Mapping, name: admin}], ipAllow: [192.0.2.0/24]}}`
	client.Apply(fmt.Sprintf(`
{apiVersion: getambassador.io/v3alpha1, kind: Listener, metadata: {name: l, namespace: %[1]s, labels: {test: leaving}},
  spec: {port: %[2]d, protocol: HTTP, securityModel: INSECURE, hostBinding: {namespace: {from: SELF}}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Host, metadata: {name: h, namespace: %[1]s, labels: {test: leaving}},
  spec: {hostname: "*", requestPolicy: {insecure: {action: Route}}}}`, ns, port))
	web := emptyBackend(t)
	client.Apply(team)
	client.Apply(guard)
	client.Apply(fmt.Sprintf(route, "admin", "leaving", web))
	g := entrypoint(t, c.Config(), port, "--namespace", ns, "--label-selector", "test=leaving", "--update-status=false")
	g.ready()
	if status, _ := g.get("/admin/"); status != 403 {
		t.Fatalf("before the deletion: status %d", status)
	}

	client.Delete(team)
	defer func() { // Otherwise the gateways of later tests report the namespace.
		o := kubetest.Objects(t, []byte(team))[0]
		if _, err := client.Of(o).Update(t.Context(), o, metav1.UpdateOptions{}, "finalize"); err != nil {
			t.Error(err)
		}
	}()
	g.awaitResponse("/admin/", 404, "")
	client.Delete(guard)
	client.Apply(fmt.Sprintf(route, "other", ns, web))
	g.stop()
	if err := os.RemoveAll(g.state); err != nil {
		t.Fatal(err)
	}
	g.start()
	g.ready()
	g.awaitResponse("/other/", 200, "")
	if status, _ := g.get("/admin/"); status != 404 {
		t.Errorf("a new pod responds with %d", status)
	}
}

// emptyBackend returns the loopback port of a server that responds with 200.
func emptyBackend(t *testing.T) int {
	web := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(web.Close)
	return web.Listener.Addr().(*net.TCPAddr).Port
}

func TestNewReplicaWaitsForKindsThatOthersServe(t *testing.T) {
	c, client, ns, port := newFixture(t)
	client.Apply(fmt.Sprintf(`{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: m, namespace: %s},
  spec: {hostname: "*", prefix: /m/, service: "127.0.0.1:%d"}}`, ns, emptyBackend(t)))
	args := []string{"--namespace", ns, "--single-namespace", "--update-status=false", "--envoy", "none"}
	old := entrypoint(t, c.Config(), port, args...)
	old.ready()
	pair := replicaPair{t: t, client: client, ns: ns}
	pair.awaitText("coordination.k8s.io/v1", "Lease", "", `ready\":true`, true)

	startWithout := func(resource string) *gateway {
		user := ns + "-" + resource
		values := "{scope: {singleNamespace: true}, fullnameOverride: " + user + "}"
		for _, o := range rendered(t, "edge", ns, values) {
			if strings.Contains(o.GetKind(), "Role") {
				client.Apply(strings.ReplaceAll(asJSON(t, o.Object), `"`+resource+`",`, ""))
			}
		}
		config := c.Config()
		config.Impersonate.UserName = "system:serviceaccount:" + ns + ":" + user
		client.Allows(config.Impersonate.UserName, ns, "list", "coordination.k8s.io", "leases")
		return entrypoint(t, config, port, args...)
	}
	blocked := startWithout("mappings")
	testenv.Eventually(t, "the reason is logged", func() bool { return strings.Contains(blocked.log.String(), "a kind that other replicas serve") })
	// No replica has a TCPMapping. This start takes the whole wait for a denied kind.
	harmless := startWithout("tcpmappings")
	harmless.ready()
	if text := blocked.readiness(); !strings.Contains(text, "waiting for the first configuration") {
		t.Errorf("the replica without Mappings reports %q", text)
	}
	harmless.stop()
	old.stop()
	blocked.ready()
}
