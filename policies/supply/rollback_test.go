package supply

import (
	"path/filepath"
	"strings"
	"testing"
)

// The stored revision lacks the policies of a source that was added later.
func TestRollbackIsRejectedUntilEverySourceHasLoaded(t *testing.T) {
	t.Parallel()
	dir, state := writeDir(t, map[string]string{"a.rego": rego}), t.TempDir()
	stored := run(t, dir, state, nil).Current().Digest
	w, err := New(t.Context(), []string{dir, filepath.Join(t.TempDir(), "missing")}, Options{Dir: state, Wait: true})
	must(t, err)

	if err := w.Rollback(stored); err == nil || !strings.Contains(err.Error(), "have not loaded yet") {
		t.Errorf("got %v, want an error about the sources", err)
	}
	if w.Ready() {
		t.Error("the watcher is ready without one of its sources")
	}
}
