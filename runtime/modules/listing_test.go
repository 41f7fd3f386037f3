package modules

import (
	"os"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
)

type manualWatcher struct{ listed bool }

func (*manualWatcher) Also([]snapshot.GroupKind) {}
func (w *manualWatcher) Listed() bool            { return w.listed }

func TestNewProcessWaitsForTheSnapshotWithAModulesKinds(t *testing.T) {
	t.Parallel()
	dir, watcher := t.TempDir(), &manualWatcher{}
	must(t, os.WriteFile(dir+"/m.wasm", pageGuest("1.0.0").Bytes(), 0o600))
	p := startProcess(t, dir, t.TempDir())
	p.source.watcher = watcher
	if p.serve("") != nil {
		t.Fatal("a snapshot was delivered before the listing")
	}
	watcher.listed = true
	p.source.forward(t.Context(), nil, func(*snapshot.Snapshot) { t.Error("the snapshot from before the listing was delivered") })
	p.expectVersion("", "1.0.0")
}
