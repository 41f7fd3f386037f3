package modules

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/wasm/abi"
)

// Source delivers snapshots.
type Source interface {
	Run(ctx context.Context, deliver func(*snapshot.Snapshot)) error
	Resolve([]snapshot.Diagnostic)
}

// Watcher is a Source that can watch additional kinds on request, such as the Kubernetes source.
type Watcher interface {
	// Also replaces the additional kinds to watch. Once they have been listed, a snapshot is delivered even if it equals the
	// previous one.
	Also([]snapshot.GroupKind)
	// Listed reports whether the kinds have been listed, or cannot be.
	Listed() bool
}

const (
	// firstWait bounds the first snapshot's wait for modules that it can do without: optional ones, and new versions of
	// restored ones. The wait for a required module has no bound.
	firstWait = 30 * time.Second
	// loadWait is how long a snapshot that adds a required module waits for it, so that routes applied together with the
	// module do not fail closed in between.
	loadWait = 5 * time.Second
)

// Extend returns a source that applies the Translators of each snapshot, and delivers the last snapshot again when the live modules
// change. If s is a Watcher, it also watches the kinds that the modules read.
//
// The first snapshot is withheld, which keeps the process unready, until every required module is live.
// The exception is a module that the previous process served without.
func (m *Modules) Extend(s Source) Source {
	watcher, _ := s.(Watcher)
	if watcher != nil {
		m.listedKinds.Store(new([]snapshot.GroupKind))
	}
	return &extendedSource{Source: s, modules: m, watcher: watcher}
}

type extendedSource struct {
	Source
	modules *Modules
	watcher Watcher // nil for a source that has every kind anyway

	// regoWaits counts the snapshots that wait for new Rego translators.
	regoWaits atomic.Int32

	// mu guards the fields below, and serializes the deliveries of the source's goroutine and of Run's.
	mu sync.Mutex
	// last is the source's newest snapshot, and delivered the last one that was passed on.
	last, delivered *snapshot.Snapshot
	watchedKinds    []snapshot.GroupKind
	// lacksKinds is set while last predates the listing of a watched kind.
	lacksKinds bool
	// listDeadline bounds the wait of a running process for new kinds.
	listDeadline time.Time
	// waiting is the last logged reason for withholding the first snapshot.
	waiting string
}

// Run runs the source until ctx ends.
func (e *extendedSource) Run(ctx context.Context, deliver func(*snapshot.Snapshot)) error {
	ctx, cancel := context.WithCancel(ctx)
	defer e.modules.release()
	var group sync.WaitGroup
	defer group.Wait()
	defer cancel()
	group.Go(func() {
		for {
			select {
			case <-ctx.Done():
				return
			case <-e.modules.Changed():
				e.forward(ctx, nil, deliver)
			}
		}
	})
	return e.Source.Run(ctx, func(s *snapshot.Snapshot) { e.forward(ctx, s, deliver) })
}

// forward delivers s, or the last snapshot again if s is nil, unless the first delivery must still wait.
func (e *extendedSource) forward(ctx context.Context, s *snapshot.Snapshot, deliver func(*snapshot.Snapshot)) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if s != nil {
		e.applySnapshot(ctx, s)
	}
	if e.last == nil {
		return
	}
	awaitsRego := e.regoWaits.Load() > 0
	if !awaitsRego {
		e.modules.release()
	}
	more := e.updateWatchedKinds()
	// The source reports a kind as listed just before it delivers the objects, so only a new snapshot can end the wait.
	if s != nil || more {
		e.lacksKinds = len(e.watchedKinds) > 0 && (more || !e.watcher.Listed())
	}
	if e.watcher != nil && !e.lacksKinds {
		e.modules.listedKinds.Store(new(e.watchedKinds))
	}
	isStarting := !e.modules.started.Load()
	if isStarting {
		if missing := e.modules.missing(); len(missing) > 0 && !e.modules.resumeWithout(missing) {
			e.logWaiting(missing)
			return
		}
	}
	// A new version that reads another kind would otherwise close the routes that refer to it until it is listed.
	if more {
		e.listDeadline = time.Now().Add(loadWait)
		time.AfterFunc(loadWait, e.modules.wake)
	}
	if awaitsRego {
		if next, changed := withEndpoints(e.delivered, e.last); changed {
			e.delivered = next
			deliver(next)
		}
		return
	}
	mayWait := isStarting || time.Now().Before(e.listDeadline)
	if mayWait && len(e.watchedKinds) > 0 && e.lacksKinds {
		e.modules.options.Log.Info("waiting for the objects that Wasm modules read", "kinds", e.watchedKinds)
		return
	}
	e.modules.started.Store(true)
	e.delivered = e.last
	deliver(e.last)
}

// applySnapshot applies the snapshot's Translators and gives new modules time to load. A running process waits for Rego
// translators in the background, so that it still receives endpoints.
func (e *extendedSource) applySnapshot(ctx context.Context, s *snapshot.Snapshot) {
	m := e.modules
	isFirst := e.last == nil
	missingBefore := len(m.missing())
	e.last = s
	m.hold()
	changed := m.Take(s)
	switch {
	case !changed && !isFirst:
	case e.delivered != nil && m.isLoadingRego(ctx):
		e.regoWaits.Add(1)
		go func() {
			m.awaitNew(ctx, missingBefore, false)
			e.regoWaits.Add(-1)
			m.wake()
		}()
	default:
		m.awaitNew(ctx, missingBefore, isFirst)
	}
}

// awaitNew waits for the new Rego translators. For the first snapshot, or if more required modules are missing than before, it then
// waits for all modules.
func (m *Modules) awaitNew(ctx context.Context, missingBefore int, isFirst bool) {
	regoCtx, cancel := context.WithTimeout(ctx, regoWait)
	defer cancel()
	if errors.Is(m.host.SettleNewRego(regoCtx), context.DeadlineExceeded) {
		m.options.Log.Warn("a new Rego translator is still loading", "waited", regoWait)
	}
	wait := loadWait
	if isFirst {
		wait = firstWait
	} else if len(m.missing()) <= missingBefore {
		return
	}
	ctx, cancel = context.WithTimeout(ctx, wait)
	defer cancel()
	if errors.Is(m.Settle(ctx), context.DeadlineExceeded) {
		m.options.Log.Warn("Wasm modules are still loading", "waited", wait)
	}
}

func (e *extendedSource) logWaiting(missing []string) {
	var reasons []string
	level := slog.LevelInfo // Loading takes a while in every new pod.
	for _, name := range missing {
		s, _ := e.modules.host.Find(name)
		otherwise := errors.New("still loading")
		if s.Live != nil {
			otherwise = errors.New("cannot list a kind that it attaches by targetRefs; check the RBAC rules")
		}
		if s.Live != nil || s.SpecErr != nil || s.Candidate.Err != nil {
			level = slog.LevelError
		}
		reasons = append(reasons, fmt.Sprintf("%s: %v", name, cmp.Or(s.SpecErr, s.Candidate.Err, otherwise)))
	}
	if reason := strings.Join(reasons, "; "); reason != e.waiting {
		e.waiting = reason
		e.modules.options.Log.Log(context.Background(), level, "not ready: a required Wasm module has no usable version", "reason", reason)
	}
}

// updateWatchedKinds passes the kinds that the live modules read to the watcher. It reports whether any of them is new.
func (e *extendedSource) updateWatchedKinds() (more bool) {
	if e.watcher == nil || e.last == nil {
		return false
	}
	kinds := e.modules.Kinds()
	if slices.Equal(kinds, e.watchedKinds) {
		return false
	}
	more = slices.ContainsFunc(kinds, func(k snapshot.GroupKind) bool { return !slices.Contains(e.watchedKinds, k) })
	e.watchedKinds = kinds
	e.watcher.Also(kinds)
	return more
}

// Kinds returns the kinds of objects that the live modules read in the phases lower and attach.
func (m *Modules) Kinds() []snapshot.GroupKind {
	set := m.fixed
	if set == nil {
		set = m.host.Acquire()
		defer set.Release()
	}
	return append(phaseReads(set, abi.Lower).objects, phaseReads(set, abi.Attach).objects...)
}
