// Package wasmtest builds Wasm modules for tests: the SDK's examples, and small modules from raw instructions.
package wasmtest

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/chancery-gateway/chancery/wasm/abi"
	"github.com/chancery-gateway/chancery/wasm/fuel"
)

var examples struct {
	sync.Mutex
	built map[string][]byte
}

// Example builds an example of the SDK that is written in Go, with the manifest's version set and the source changed by the
// replacements. A second call for the same answers from memory.
func Example(t testing.TB, name, version string, replacements ...string) []byte {
	t.Helper()
	examples.Lock()
	defer examples.Unlock()
	key := fmt.Sprint(name, version, replacements)
	if m := examples.built[key]; m != nil {
		return m
	}
	wasmDir := filepath.Join(moduleDir(t), "wasm")
	from := filepath.Join(wasmDir, "sdk", "examples", name)
	dependOnFiles(wasmDir)
	source, err := os.ReadFile(filepath.Join(from, "main.go"))
	if err != nil {
		t.Fatal(err)
	}
	manifest, err := os.ReadFile(filepath.Join(from, "manifest.json"))
	if err != nil {
		t.Fatal(err)
	}
	changed := string(source)
	for i := 0; i < len(replacements); i += 2 {
		if !strings.Contains(changed, replacements[i]) {
			t.Fatalf("the source of %s has no %q", name, replacements[i])
		}
		changed = strings.Replace(changed, replacements[i], replacements[i+1], 1)
	}
	// The source tree must stay unchanged, because the tests of other packages read it meanwhile.
	dir, unlock := lockBuildDir(t, fmt.Sprint(name, replacements))
	defer unlock()
	main, overlay, out := filepath.Join(dir, "main.go"), filepath.Join(dir, "overlay.json"), filepath.Join(dir, "module.wasm")
	replace := fmt.Appendf(nil, `{"Replace": {"main.go": %q}}`, main)
	if err := errors.Join(os.WriteFile(main, []byte(changed), 0o600), os.WriteFile(overlay, replace, 0o600)); err != nil {
		t.Fatal(err)
	}
	// A module records its revision and build settings. It would be compiled again after each commit, and for the race detector's
	// CGO_ENABLED=1, under which that compile exceeds its time limit.
	build := exec.Command("go", "build", "-buildvcs=false", "-overlay", overlay, "-buildmode=c-shared", "-trimpath", "-ldflags", "-s -w", "-o", out, ".")
	build.Dir, build.Env = from, append(os.Environ(), "GOOS=wasip1", "GOARCH=wasm", "CGO_ENABLED=0")
	if text, err := build.CombinedOutput(); err != nil {
		t.Fatalf("go build: %v\n%s", err, text)
	}
	module, err := os.ReadFile(out)
	if err != nil {
		t.Fatal(err)
	}
	module, err = fuel.DropSections(module, abi.ManifestSection)
	if err != nil {
		t.Fatal(err)
	}
	const was = `"version": "1.0.0"`
	if !strings.Contains(string(manifest), was) {
		t.Fatalf("the manifest of %s has no %s", name, was)
	}
	text := strings.Replace(string(manifest), was, `"version": "`+version+`"`, 1)
	module = fuel.AppendSection(module, fuel.Section{Name: abi.ManifestSection, Content: []byte(text)})
	if examples.built == nil {
		examples.built = map[string][]byte{}
	}
	examples.built[key] = module
	return module
}

// packageDir is read at startup, because tests change the working directory.
var packageDir, _ = os.Getwd()

// moduleDir returns the root of Chancery's source. runtime.Caller has no directory in a build with -trimpath.
func moduleDir(t testing.TB) string {
	t.Helper()
	list := exec.Command("go", "list", "-m", "-f", "{{.Dir}}", "github.com/chancery-gateway/chancery")
	list.Dir = packageDir
	dir, err := list.Output()
	if err != nil {
		t.Fatalf("go list: %v", err)
	}
	return strings.TrimSpace(string(dir))
}

// dependOnFiles makes the cached result of the test depend on a directory tree. Go records the size and time of each entry in a
// directory that the test reads, but not the files that a subprocess such as `go build` reads.
func dependOnFiles(dir string) {
	_ = filepath.WalkDir(dir, func(string, fs.DirEntry, error) error { return nil }) // The function returns no error.
}
