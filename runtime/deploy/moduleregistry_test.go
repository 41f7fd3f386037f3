package deploy_test

import (
	"encoding/json"
	"fmt"
	"io"
	"log"
	"math/rand/v2"
	"net/http/httptest"
	"os"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-containerregistry/pkg/registry"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/chancery-gateway/chancery/runtime/internal/modules"
	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/wasm/abi"
	"github.com/chancery-gateway/chancery/wasm/fuel"
	"github.com/chancery-gateway/chancery/wasm/source"
	"github.com/chancery-gateway/chancery/wasm/wasmtest"
)

// siteModule generates the routes /public/ and /vVERSION/. Only version 1 has /admin/, with a guard.
func siteModule(ns, backend string, version int) []byte {
	const kind = "MaintenancePage.replicas.example.com"
	var reply wasmtest.Reply
	add := func(group, apiVersion, generated, name, spec string) {
		value := fmt.Sprintf(`{"apiVersion": "%s/%s", "kind": %q, "metadata": {"name": %q, "namespace": %q}, "spec": %s}`, group, apiVersion, generated, name, ns, spec)
		reply.Operations = append(reply.Operations, abi.Operation{Op: abi.Add, Kind: generated + "." + group, Namespace: ns, Name: name,
			Value: json.RawMessage(value), Origin: &abi.Origin{Kind: kind, Namespace: ns, Name: "site"}, Reason: "a test"})
	}
	addRoute := func(name string) {
		add("getambassador.io", "v3alpha1", "Mapping", name, fmt.Sprintf(`{"hostname": "*", "prefix": "/%s/", "service": %q, "timeout_ms": 60000}`, name, backend))
	}
	addRoute("public")
	addRoute(fmt.Sprint("v", version))
	if version == 1 {
		addRoute("admin")
		add("chancery.dev", "v1alpha1", "RoutePolicy", "admin",
			`{"targetRefs": [{"group": "getambassador.io", "kind": "Mapping", "name": "admin"}], "ipAllow": ["192.0.2.0/24"]}`)
	}
	manifest := abi.Manifest{ABI: "1.0", Name: "site", Version: fmt.Sprint(version, ".0.0"), Phases: []abi.Phase{abi.Lower}, Reads: []string{kind},
		Writes: []abi.Scope{{Kind: "Mapping.getambassador.io"}, {Kind: "RoutePolicy.chancery.dev"}}}
	padding := make([]byte, 1<<20) // Like a module in Go, it needs more than one Secret.
	_, _ = rand.NewChaCha8([32]byte{byte(version)}).Read(padding)
	return fuel.AppendSection(wasmtest.Replying(manifest, reply).Bytes(), fuel.Section{Name: "padding", Content: padding})
}

func TestRevertedTagSurvivesRegistryOutage(t *testing.T) {
	testenv.Slow(t)
	t.Setenv("DOCKER_CONFIG", t.TempDir())
	p := startReplicas(t, string(modules.Definition)+"\n---\n"+strings.ReplaceAll(pages, "pages.example.com", "replicas.example.com"))
	server := httptest.NewServer(registry.New(registry.Logger(log.New(io.Discard, "", 0))))
	defer server.Close()
	expect := func(version, adminStatus int) {
		t.Helper()
		p.awaitResponse(fmt.Sprintf("/v%d/", version), 200, "")
		p.awaitResponse("/admin/", adminStatus, "")
		p.awaitStored("modules", fmt.Sprintf("/v%d/", version))
	}
	apply := func(image string) {
		p.client.Apply(fmt.Sprintf(`{apiVersion: chancery.dev/v1alpha1, kind: Translator, metadata: {name: site, namespace: %s},
 spec: {source: {image: %q}, grant: {phases: [lower], reads: ["*"], writes: [{kind: "*"}], namespaces: ["*"]}}}`, p.ns, image))
	}
	use := func(version int) {
		image := &source.Registry{Reference: fmt.Sprintf("%s/site:%d", server.Listener.Addr(), version)}
		if _, err := image.Push(t.Context(), &source.Artifact{Module: siteModule(p.ns, p.web.URL, version)}); err != nil {
			t.Fatal(err)
		}
		apply(image.Reference)
	}
	p.client.Apply(`{apiVersion: replicas.example.com/v1, kind: MaintenancePage, metadata: {name: site, namespace: ` + p.ns + `}, spec: {}}`)
	use(1)
	expect(1, 403)
	leader, follower := p.pods[0], p.pods[1]
	wrong := sync.OnceValue(leader.traffic("/public/"))
	defer wrong()

	logged := []int{len(leader.log.String()), len(follower.log.String())}
	use(2)
	expect(2, 404)
	use(1)
	expect(1, 403)
	for i, g := range p.pods {
		if text := g.log.String()[logged[i]:]; strings.Contains(text, "ERROR") {
			t.Errorf("the upgrade or the revert logs an error:\n%s", text)
		}
	}

	t.Log("A rollback accepts the name without its namespace, and a revert ends it.")
	use(2)
	expect(2, 404)
	p.exec("module", "rollback", "site")
	expect(1, 403)
	use(1)
	p.awaitStored("modules", "/site:1")

	server.Close()
	follower.stop()
	if err := os.RemoveAll(follower.state); err != nil {
		t.Fatal(err)
	}
	follower.start()
	follower.ready()
	for path, want := range map[string]int{"/v1/": 200, "/admin/": 403} {
		if got, body := follower.get(path); got != want {
			t.Errorf("the new pod responds to %s with %d %q, want %d", path, got, body, want)
		}
	}
	if n := wrong(); n > 0 {
		t.Errorf("%d requests failed", n)
	}

	t.Log("The Translator stays valid, until it names a version that cannot be fetched.")
	leader.stop()
	translator := kubetest.Objects(t, []byte("{apiVersion: chancery.dev/v1alpha1, kind: Translator, metadata: {namespace: "+p.ns+"}}"))[0]
	var status string
	testenv.Eventually(t, "the Translator reports the outage", func() bool {
		o, err := p.client.Of(translator).Get(t.Context(), "site", metav1.GetOptions{})
		if err == nil {
			status = asJSON(t, o.Object["status"])
		}
		return strings.Contains(status, "cannot check for a new version")
	})
	expectText(t, status, "!False")
	apply(fmt.Sprint(server.Listener.Addr(), "/site:3"))
	awaitWarningEvent(t, p.client, "Translator", "site", "is rejected: ")
}
