package supervisor

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

func TestOnlyTheBootstrapsOfEndedProcessesAreRemoved(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	remains := map[string]bool{
		fmt.Sprintf("bootstrap-%d-1.json", os.Getppid()): true, "last-bootstrap.json": true,
		fmt.Sprintf("bootstrap-%d-1.json", os.Getpid()): false, "bootstrap-2000000000.json": false,
	}
	for name := range remains {
		if err := os.WriteFile(filepath.Join(dir, name), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	removeLeftBootstraps(dir)
	for name, want := range remains {
		_, err := os.Stat(filepath.Join(dir, name))
		testenv.Same(t, name+" remains", err == nil, want)
	}
}

func TestBootstrapIsWrittenAlthoughItsDirectoryIsUnusable(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	path, err := New(Options{Dir: os.DevNull}).writeBootstrap([]byte("{}"))
	if err != nil || filepath.Dir(path) != os.TempDir() {
		t.Errorf("got %q, %v", path, err)
	}
}
