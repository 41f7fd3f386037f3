package deploy_test

import (
	"context"
	"crypto/sha256"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/chancery-gateway/chancery/runtime/internal/modules"
	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/wasm/wasmtest"
)

// pages are the CRDs of the kinds that the SDK's example translates.
const pages = `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: maintenancepages.pages.example.com}
spec:
  group: pages.example.com
  scope: Namespaced
  names: {kind: MaintenancePage, plural: maintenancepages}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: redirectlists.pages.example.com}
spec:
  group: pages.example.com
  scope: Namespaced
  names: {kind: RedirectList, plural: redirectlists}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]
`

// TestTranslator covers the life cycle of a Wasm module in a cluster. A Translator names the module with its sha256, and the
// CRDs of its custom kinds are installed later. A valid version replaces it. A broken version is rejected with the reason in the
// Translator's status, while the valid one keeps serving. Reverting the Translator rolls the module back.
func TestTranslator(t *testing.T) {
	testenv.Slow(t)
	c, client, ns, port := newFixture(t)
	client.Apply(string(modules.Definition))
	dir := t.TempDir()
	sum := map[string]string{}
	for version, change := range map[string][]string{
		"1.0.0": nil,
		"1.1.0": {`"body": p.Spec.Body`, `"body": "second: " + p.Spec.Body`},
		"1.2.0": {"p := page{}", `panic("worse")`, `p.Spec.Hostname, p.Spec.Prefix`, "var p page\n\tp.Spec.Hostname, p.Spec.Prefix"},
	} {
		module := wasmtest.Example(t, "lower", version, change...)
		if err := os.WriteFile(filepath.Join(dir, version+".wasm"), module, 0o600); err != nil {
			t.Fatal(err)
		}
		sum[version] = fmt.Sprintf("%x", sha256.Sum256(module))
	}
	translator := func(version, digest string) string {
		return fmt.Sprintf(`
apiVersion: chancery.dev/v1alpha1
kind: Translator
metadata: {name: pages, namespace: %s}
spec:
  source: {file: %q}
  sha256: %q
  grant:
    phases: [lower]
    reads: ["*"]
    writes: [{kind: ir/RouteFragment}, {kind: Mapping.getambassador.io}]
    namespaces: ["*"]
    limits: {milliseconds: 60000}
`, ns, filepath.Join(dir, version+".wasm"), digest)
	}
	page := func(body string) string {
		return fmt.Sprintf(`{apiVersion: pages.example.com/v1, kind: MaintenancePage, metadata: {name: noon, namespace: %s}, spec: {hostname: "*", prefix: /closed/, body: %q}}`, ns, body)
	}
	live := "" // the version that the status must show, if set
	programmed := func(status, text string) {
		t.Helper()
		o := &unstructured.Unstructured{}
		o.SetAPIVersion("chancery.dev/v1alpha1")
		o.SetKind("Translator")
		o.SetNamespace(ns)
		var last any
		kubetest.Eventually(t, waitTimeout, "Programmed="+status+" with "+text, func(context.Context) bool {
			got, err := client.Of(o).Get(t.Context(), "pages", metav1.GetOptions{})
			if err != nil {
				return false
			}
			if digest, _, _ := unstructured.NestedString(got.Object, "status", "liveDigest"); live != "" && digest != "sha256:"+sum[live] {
				return false
			}
			conditions, _, _ := unstructured.NestedSlice(got.Object, "status", "conditions")
			last = conditions
			for _, c := range conditions {
				m := c.(map[string]any)
				message, _ := m["message"].(string)
				if m["type"] == "Programmed" && m["status"] == status && strings.Contains(message, text) {
					return true
				}
			}
			return false
		})
		if t.Failed() {
			t.Log(last)
		}
	}

	g := entrypoint(t, c.Config(), port, "--namespace", ns, "--single-namespace")
	g.ready()
	client.Apply(translator("1.0.0", sum["1.0.0"]))
	programmed("True", "")
	client.Apply(pages)
	client.Apply(page("Back at noon."))
	g.awaitResponse("/closed/x", 503, "Back at noon.")
	againstCluster(t, c.Config(), ns, "", "explain --cluster --envoy none -- GET http://a.test/closed/x", 0, "503", "MaintenancePage/"+ns+"/noon")
	client.Apply(page("Back at one."))
	g.awaitResponse("/closed/x", 503, "Back at one.")

	client.Apply(translator("1.1.0", sum["1.0.0"]))
	programmed("False", "the configuration requires")
	g.awaitResponse("/closed/x", 503, "Back at one.")
	client.Apply(translator("1.1.0", sum["1.1.0"]))
	g.awaitResponse("/closed/x", 503, "second: Back at one.")
	programmed("True", "")

	live = "1.1.0"
	client.Apply(translator("1.2.0", sum["1.2.0"]))
	programmed("False", "version 1.2.0")
	programmed("False", "version 1.1.0")
	programmed("False", "worse")
	g.awaitResponse("/closed/x", 503, "second: Back at one.")
	client.Apply(page("Back at two."))
	g.awaitResponse("/closed/x", 503, "second: Back at two.")

	client.Apply(translator("1.1.0", sum["1.1.0"]))
	programmed("True", "")
	g.awaitResponse("/closed/x", 503, "second: Back at two.")

	// After a restart, the page is served immediately, because the first configuration waits for the Wasm module's objects.
	g.restart()
	if status, body := g.get("/closed/x"); status != 503 || body != "second: Back at two." {
		t.Errorf("after a restart: %d %q", status, body)
	}

	// The revert fetches the old version with a token from a Secret.
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "Bearer test-token" {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		http.FileServer(http.Dir(dir)).ServeHTTP(w, r)
	}))
	defer server.Close()
	client.Apply(strings.Replace(translator("1.0.0", sum["1.0.0"]), `file: "`+dir, `tokenSecret: access, http: "`+server.URL, 1))
	programmed("False", "source.tokenSecret")
	client.Apply(fmt.Sprintf("{apiVersion: v1, kind: Secret, metadata: {name: access, namespace: %s}, stringData: {bearer-token: test-token}}", ns))
	live = "1.0.0"
	programmed("True", "")
	g.awaitResponse("/closed/x", 503, "Back at two.")

	client.Delete(translator("1.1.0", sum["1.1.0"]))
	g.awaitResponse("/closed/x", 404, "")
}
