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
	"sync"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"github.com/chancery-gateway/chancery/runtime/deploy"
	"github.com/chancery-gateway/chancery/runtime/internal/modules"
	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
	"github.com/chancery-gateway/chancery/wasm/wasmtest"
)

// TestRouteArrivesFirst stores routes through the webhook before their RoutePolicy and their Wasm module.
func TestRouteArrivesFirst(t *testing.T) {
	c, client, ns, port := newFixture(t)
	definitions, err := deploy.OwnDefinitions()
	if err != nil {
		t.Fatal(err)
	}
	client.Apply(string(definitions))
	client.Apply(string(modules.Definition))
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "backend") }))
	defer server.Close()
	own := func(kind, spec string) string {
		return fmt.Sprintf("{apiVersion: chancery.dev/v1alpha1, kind: %s, metadata: {name: x, namespace: %s}, spec: {%s}}", kind, ns, spec)
	}
	client.Apply(own("Policy", `rego: "package chancery.route.auth\ndeny contains \"needs authentication\" if {\nnot input.origin.labels.public\nnot input.route.auth.required\n}"`))
	client.Apply(fmt.Sprintf(`{apiVersion: v1, kind: Secret, metadata: {name: users, namespace: %s}, stringData: {htpasswd: "user:{SHA}W6ph5Mm5Pz8GgiULbPgzG37mj9g="}}`, ns))
	g, author := guarded(t, c, client, ns, port)
	mapping := func(name, prefix string, labels map[string]string) *unstructured.Unstructured {
		o := author.object("v3alpha1", "Mapping", name, fmt.Sprintf(`hostname: "*", prefix: %s, service: %q`, prefix, server.URL))
		o.SetLabels(labels)
		return o
	}
	store := func(o *unstructured.Unstructured, warning string) {
		t.Helper()
		author.warned.take()
		if _, err := author.TryApply(o); err != nil {
			t.Fatal(err)
		}
		if got := author.warned.take(); !strings.Contains(got, warning) {
			t.Fatalf("the warnings are %q, want %q", got, warning)
		}
	}
	public := map[string]string{"public": "yes"}
	site := mapping("site", "/", public)
	store(site, "")
	g.awaitResponse("/admin/", 200, "backend")

	store(mapping("admin", "/admin/", nil), "not served until a RoutePolicy")
	g.awaitResponse("/admin/", 503, "")
	client.Apply(own("RoutePolicy", `targetRefs: [{group: getambassador.io, kind: Mapping, name: admin}], basicAuth: {secretRef: {name: users}}`))
	g.awaitResponse("/admin/", 401, "")

	_, err = author.Of(site).Patch(t.Context(), "site", types.MergePatchType, []byte(`{"metadata": {"labels": null}}`), metav1.PatchOptions{})
	if err == nil || !strings.Contains(err.Error(), "would stop a served route") {
		t.Errorf("removing the label: %v", err)
	}

	module, loaded := wasmtest.Replying(wasmtest.Manifest()).Bytes(), make(chan struct{})
	load := sync.OnceFunc(func() { close(loaded) })
	registry := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		<-loaded
		w.Write(module)
	}))
	defer registry.Close()
	defer load()
	file := filepath.Join(t.TempDir(), "test.wasm")
	if err := os.WriteFile(file, module, 0o600); err != nil {
		t.Fatal(err)
	}
	translator := func(source string) string {
		return own("Translator", fmt.Sprintf(`source: {%s}, sha256: "%x", grant: {phases: [ir], reads: [ir/VirtualHost], writes: [{kind: ir/VirtualHost}], namespaces: ["*"]}`, source, sha256.Sum256(module)))
	}
	programmed := func(source, reason string) {
		t.Helper()
		client.Apply(translator(source))
		o := kubetest.Objects(t, []byte(translator(source)))[0]
		kubetest.Eventually(t, waitTimeout, "Programmed has the reason "+reason, func(ctx context.Context) bool {
			got, err := client.Of(o).Get(ctx, "x", metav1.GetOptions{})
			if err != nil {
				return false
			}
			conditions, _, _ := unstructured.NestedSlice(got.Object, "status", "conditions")
			for _, c := range conditions {
				if m := c.(map[string]any); m["type"] == "Programmed" {
					return m["reason"] == reason && m["observedGeneration"] == got.GetGeneration()
				}
			}
			return false
		})
	}
	programmed(fmt.Sprintf("file: %q", file+".absent"), "Invalid")
	fresh := mapping("fresh", "/fresh/", public)
	kubetest.Eventually(t, waitTimeout, "the webhook has the Translator", func(context.Context) bool {
		warnings, _ := author.try(fresh)
		return strings.Contains(warnings, "CH-EXTEND-008")
	})
	store(fresh, "not served until the translator is live")
	g.awaitResponse("/fresh/", 503, "")
	g.awaitResponse("/", 200, "backend")
	programmed(fmt.Sprintf("file: %q", file), "Programmed")
	g.awaitResponse("/fresh/", 200, "backend")

	// The earlier version stays live while the source of the next one does not respond.
	programmed(fmt.Sprintf("http: %q", registry.URL), "Pending")
	load()
	programmed(fmt.Sprintf("http: %q", registry.URL), "Programmed")
}
