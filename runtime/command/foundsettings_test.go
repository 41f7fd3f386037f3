package command

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/input/find"
)

func TestSettingsOfARepositoryRunNoProgram(t *testing.T) {
	quiet(t)
	enterBranch(t, fileTexts{"base/site.yaml": wikiSite, "chancery.yaml": "namespace: edge\nenvoy: ./tool\n", "tool": "#!/bin/sh\ntouch ran\n"})
	t.Setenv("CHANCERY_ENVOY", "")
	t.Setenv("PATH", t.TempDir()+":/usr/bin:/bin")
	if err := os.Chmod("tool", 0o700); err != nil {
		t.Fatal(err)
	}
	const warning = "chancery.yaml:2: warning CH-RUN-070 envoy: the key is ignored"
	for _, line := range []string{"check base", "routes --discover .", "review --base main base", "settings"} {
		if _, _, errs := call(t, "", strings.Fields(line)...); !strings.Contains(errs, warning) || find.Exists("ran") {
			t.Errorf("%s runs the program, or has no warning:\n%s", line, errs)
		}
	}
	t.Chdir("base")
	if _, _, errs := call(t, "", "routes", "--discover", "."); !strings.Contains(errs, filepath.Join("..", warning)) {
		t.Errorf("discovery from a subdirectory has no warning:\n%s", errs)
	}
	t.Chdir("..")
	if call(t, "", "check", "base", "--config", "chancery.yaml"); !find.Exists("ran") {
		t.Error("a file that the user names cannot choose the program")
	}
}
