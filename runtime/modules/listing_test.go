package modules

import (
	"context"
	"errors"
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

func TestReviewThatOverlapsTheStartSeesTheListedKinds(t *testing.T) {
	t.Parallel()
	dir, watcher := t.TempDir(), &manualWatcher{}
	must(t, os.WriteFile(dir+"/m.wasm", pageGuest("1.0.0").Bytes(), 0o600))
	p := startProcess(t, dir, t.TempDir())
	p.source.watcher = watcher
	listed := snapshotOf(t, base+custom("Page", "red", "page")+custom("Page", "red", "listed"))
	p.options.Review = func(ctx context.Context, c Change) error {
		if c.Snapshot == listed {
			return errors.New("it opens a listed object")
		}
		if c.Replaces {
			watcher.listed = true
			p.source.forward(ctx, listed, func(*snapshot.Snapshot) {})
		}
		return nil
	}
	p.serve("")
	must(t, os.WriteFile(dir+"/m.wasm", pageGuest("1.1.0").Bytes(), 0o600))
	p.host.Look("m")
	must(t, p.Settle(t.Context()))
	if r := p.Reports()[0]; r.Live.Version != "1.0.0" || r.Candidate.Reason != "it opens a listed object" {
		t.Errorf("version %s is live, and the candidate has %+v", r.Live.Version, r.Candidate)
	}
}
