package server

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

func TestStateDirectoryThatIsNotWritableIsReplaced(t *testing.T) {
	t.Parallel()
	for dir, isKept := range map[string]bool{filepath.Join(t.TempDir(), "new"): true, filepath.Join(os.DevNull, "state"): false} {
		var log strings.Builder
		used, remove, err := writableStateDir(dir, slog.New(slog.NewTextHandler(&log, nil)))
		if err != nil {
			t.Fatal(err)
		}
		testenv.Same(t, dir+" is used", used == dir, isKept)
		testenv.Same(t, "the log has a warning", strings.Contains(log.String(), "is not writable"), !isKept)
		remove()
		_, err = os.Stat(used)
		testenv.Same(t, used+" remains", err == nil, isKept)
	}
}
