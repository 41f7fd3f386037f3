package routetest

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestOversizedTestFileIsRejected(t *testing.T) {
	name := filepath.Join(t.TempDir(), "tests.yaml")
	expect := func(setup error, want string) {
		t.Helper()
		if setup != nil {
			t.Fatal(setup)
		}
		if _, err := Read([]string{name}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	expect(os.WriteFile(name, []byte("tests: ["+strings.Repeat("1,", 2_000_001)+"]"), 0o600), "more than 2000000 list items")
	expect(os.Truncate(name, 64<<20+1), "is larger than 64 MiB")
}
