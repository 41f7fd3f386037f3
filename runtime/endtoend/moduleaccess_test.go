package endtoend

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/porttest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

func TestModuleUpgradeThatWidensAccessIsReported(t *testing.T) {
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

	put(t, file, version("1.1.0", true))
	testenv.Eventually(t, "the open route and its warning", func() bool { return plainStatus(port, "/admin/") == 200 && warning() != "" })
	for _, want := range []string{"version 1.1.0", "access weakened", "/admin/"} {
		if !strings.Contains(warning(), want) {
			t.Errorf("the warning lacks %q: %s", want, warning())
		}
	}
	put(t, file, version("1.2.0", false))
	testenv.Eventually(t, "a stricter version has no warning", func() bool { return plainStatus(port, "/admin/") == 403 && warning() == "" })
}
