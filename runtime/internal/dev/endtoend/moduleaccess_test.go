package endtoend

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/command"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

func TestModuleUpgradeThatWidensAccessIsReportedOrHeld(t *testing.T) {
	t.Parallel()
	port, b := porttest.Free(t, 1)[0], newBackend(t, "b", nil)
	version := func(number string, bypass bool) []byte {
		guest := generatorModule("Mapping", fmt.Sprintf(`{"hostname":"*","prefix":"/admin/","service":"127.0.0.1:%d","bypass_auth":%t}`, b.port, bypass))
		guest.Manifest.Version = number
		return guest.Bytes()
	}
	// The AuthService is unreachable, so guarded requests get 403.
	auth := object("AuthService", "auth", fmt.Sprintf(`auth_service: "127.0.0.1:%d"`, porttest.Free(t, 1)[0]))
	file := tempFile(t, "m.wasm", string(version("1.0.0", false)))
	g := start(t, map[string]string{"site.yaml": join(plainSite(port, b.port), auth, homePage)}, "--modules", filepath.Dir(file))
	warning := func() string { return g.diagnosticMessage("CH-EXTEND-031", "/") }

	health := fmt.Sprint(g.health)
	status := func() string { return expectCommand(t, 0, "", "status", "--health-port", health) }
	confirmHeldVersion := func() {
		t.Helper()
		id := ""
		testenv.Eventually(t, "the wider version is held", func() bool {
			id = regexp.MustCompile(`change-\w+`).FindString(status())
			return id != ""
		})
		if got := plainStatus(port, "/admin/"); got != 403 {
			t.Errorf("got %d while the version is held", got)
		}
		g.write("confirm.yaml", "{apiVersion: v1, kind: Namespace, metadata: {name: default, annotations: {chancery.dev/confirm-withdrawal: "+id+"}}}")
	}

	put(t, file, version("1.1.0", true))
	confirmHeldVersion()
	testenv.Eventually(t, "the open route and its warning", func() bool { return plainStatus(port, "/admin/") == 200 && warning() != "" })
	for _, want := range []string{"version 1.1.0", "access weakened", "/admin/"} {
		if !strings.Contains(warning(), want) {
			t.Errorf("the warning lacks %q: %s", want, warning())
		}
	}
	put(t, file, version("1.2.0", false))
	testenv.Eventually(t, "a stricter version has no warning", func() bool { return plainStatus(port, "/admin/") == 403 && warning() == "" })
	g.remove("confirm.yaml")
	put(t, file, version("1.1.0", true))
	testenv.Eventually(t, "a return to the previous version is not held", func() bool { return plainStatus(port, "/admin/") == 200 })

	put(t, strings.TrimSuffix(file, "wasm")+"json", []byte(`{"shadow": {"holdWidening": true}}`))
	put(t, file, version("1.3.0", false))
	testenv.Eventually(t, "a stricter version is not held", func() bool { return strings.Contains(status(), "translator m 1.3.0") })
	put(t, file, version("1.4.0", true))
	confirmHeldVersion()
	testenv.Eventually(t, "the confirmed version", func() bool { return plainStatus(port, "/admin/") == 200 })
	g.remove("confirm.yaml")
	put(t, file, version("1.5.0", false))
	testenv.Eventually(t, "a stricter version is not held", func() bool { return plainStatus(port, "/admin/") == 403 })
	rollback := []string{"chancery", "module", "rollback", "m", "--health-port", health, "--state-dir", g.state}
	if code := command.Run(t.Context(), rollback, strings.NewReader(""), t.Output(), t.Output()); code != 0 {
		t.Fatalf("the rollback exits with %d", code)
	}
	testenv.Eventually(t, "a rollback is not held", func() bool { return plainStatus(port, "/admin/") == 200 })
}
