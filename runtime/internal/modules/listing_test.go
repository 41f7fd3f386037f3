package modules

import (
	"context"
	"errors"
	"os"
	"sync/atomic"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/wasm/abi"
	"github.com/chancery-gateway/chancery/wasm/fault"
)

type manualWatcher struct{ listed bool }

func (*manualWatcher) Also([]snapshot.GroupKind) {}
func (w *manualWatcher) Listed() bool            { return w.listed }

type watchingSource struct {
	Source
	Watcher
}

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

func TestChangeIsEarlyUntilTheOtherModulesKindsAreListed(t *testing.T) {
	t.Parallel()
	dir, watcher := t.TempDir(), &manualWatcher{}
	must(t, os.WriteFile(dir+"/pages.wasm", pageGuest("1.0.0").Bytes(), 0o600))
	must(t, os.WriteFile(dir+"/held.wasm", fragileGuest(abi.XDS, operations()).Bytes(), 0o600))
	must(t, os.WriteFile(dir+"/broken.wasm", []byte("text"), 0o600))
	p := startProcess(t, dir, t.TempDir())
	p.source = p.Extend(watchingSource{Watcher: watcher}).(*extendedSource)
	var early atomic.Bool
	p.options.Review = func(_ context.Context, c Change) error {
		if c.Name == "pages" {
			return nil
		}
		early.Store(c.Early)
		return fault.Retry(fault.Host, "it is held")
	}
	expect := func(want bool, when string) {
		t.Helper()
		p.serve("")
		p.host.Look("held")
		must(t, p.Settle(t.Context()))
		if early.Load() != want {
			t.Errorf("Early is %t %s", !want, when)
		}
	}
	expect(true, "before the listing")
	watcher.listed = true
	expect(false, "after the listing, while the start waits for a held and a broken module")
}

func TestChangeIsEarlyWhileAnotherModuleLoads(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	must(t, os.WriteFile(dir+"/pages.wasm", pageGuest("1.0.0").Bytes(), 0o600))
	must(t, os.WriteFile(dir+"/held.wasm", fragileGuest(abi.XDS, operations()).Bytes(), 0o600))
	p := startProcess(t, dir, t.TempDir())
	early := make(chan bool)
	p.options.Review = func(_ context.Context, c Change) error {
		if c.Name == "held" {
			early <- c.Early
		} else if !<-early {
			t.Error("the change is not early")
		}
		return nil
	}
	p.serve("")
}
