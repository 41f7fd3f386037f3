package command

import (
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

//test:race
func TestUnreadyUntilPoliciesLoad(t *testing.T) {
	testenv.Integration(t)
	port := backend(t, "one")
	s := start(t, map[string]string{"listeners.yaml": listeners,
		"open.yaml": mapping("open", "shop.localhost", "/open/", port), "closed.yaml": mapping("closed", "shop.localhost", "/closed/", port)})
	s.stop(nil)

	source, target := filepath.Join(t.TempDir(), "current"), t.TempDir()
	s.args = append(s.args, "--policies", source, "--state-dir", t.TempDir())
	s.launch()
	testenv.Eventually(t, "the health server", func() bool { return s.probe("check_ready") != 0 })
	if s.probe("check_ready") == http.StatusOK || !strings.Contains(s.errs.String(), "cannot load --policies") {
		t.Fatalf("ready without policies, or no reason in the log:\n%s", s.errs)
	}
	rule := "package chancery.admission.p\ndeny contains \"no\" if input.object.metadata.name == \"closed\"\n"
	if err := errors.Join(os.WriteFile(target+"/p.rego", []byte(rule), 0o600), os.Symlink(target, source)); err != nil {
		t.Fatal(err)
	}
	testenv.Eventually(t, "readiness", func() bool { return s.probe("check_ready") == http.StatusOK })
	testenv.Eventually(t, "the admitted route", s.responds("shop.localhost", "/open/", "one /"))
	if code, _ := s.get("shop.localhost", "/closed/"); code != http.StatusNotFound {
		t.Errorf("the denied route returns %d", code)
	}
}
