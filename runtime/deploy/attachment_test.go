package deploy_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/modules"
	"github.com/chancery-gateway/chancery/wasm/wasmtest"
)

// The kinds of an attaching module are watched, and are listed before a restarted process serves.
func TestAttachedKindsInCluster(t *testing.T) {
	c, client, ns, port := newFixture(t)
	client.Apply(string(modules.Definition))
	client.Apply(strings.NewReplacer("maintenancepages", "accessfilters", "MaintenancePage", "AccessFilter",
		"redirectlists", "addresslists", "RedirectList", "AddressList", "pages.", "access.").Replace(pages))
	file := filepath.Join(t.TempDir(), "access.wasm")
	if err := os.WriteFile(file, wasmtest.Example(t, "access", "1.0.0"), 0o600); err != nil {
		t.Fatal(err)
	}
	apply := func(version, kind, spec string) {
		client.Apply(fmt.Sprintf("{apiVersion: %s, kind: %s, metadata: {name: x, namespace: %s}, spec: {%s}}", version, kind, ns, spec))
	}
	apply("chancery.dev/v1alpha1", "Translator", fmt.Sprintf(`source: {file: %q}, grant: {phases: [attach], reads: ["*"], writes: [{kind: ir/Target}], namespaces: [%s]}`, file, ns))
	apply("getambassador.io/v3alpha1", "Mapping", `hostname: "*", prefix: /x, service: none, resolver: endpoint`)
	apply("access.example.com/v1", "AccessFilter", "targetRefs: [{kind: Mapping, name: x}], allow: [{name: x}]")
	g := entrypoint(t, c.Config(), port, "--namespace", ns, "--single-namespace")
	g.ready()
	g.awaitResponse("/x", 503, "")
	apply("access.example.com/v1", "AddressList", "ranges: [192.0.2.0/24]")
	g.awaitResponse("/x", 403, "RBAC: access denied")
	g.restart()
	if status, _ := g.get("/x"); status != 403 {
		t.Errorf("after a restart: status %d, want 403", status)
	}
}
