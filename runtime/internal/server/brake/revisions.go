package brake

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/chancery-gateway/chancery/policies"
	"github.com/chancery-gateway/chancery/runtime/internal/evaluate"
	"github.com/chancery-gateway/chancery/runtime/internal/modules"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/delay"
	"github.com/chancery-gateway/chancery/snapshot/statefile"
	"github.com/chancery-gateway/chancery/wasm"
	"github.com/chancery-gateway/chancery/wasm/fault"
)

// ReviewPolicies implements supply.Reviewer. It is cheap while the revision and the snapshot stay the same.
func (b *Brake) ReviewPolicies(ctx context.Context, active, next *policies.Supply) (rejections []snapshot.Diagnostic, decided bool) {
	s, id := b.served.Load(), changeID("policies", next.Digest)
	if s == nil {
		return nil, false
	}
	b.mu.Lock()
	m := b.policies
	b.mu.Unlock()
	if m == nil || m.id != id || m.outdated(s) {
		var err error
		if m, err = b.measurePolicies(ctx, id, s, active, next); err != nil {
			return nil, false
		}
	}
	if b.holds(m, s) {
		rejections = []snapshot.Diagnostic{{Severity: snapshot.Error, Code: codeHeld, Confirmation: id,
			Message: "the new revision of --policies is held: it " + b.describe(m) + "; " + reportAdvice + "; " + b.confirmation(id, b.platformResource())}}
	} else {
		m = nil
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.policies = m
	return rejections, true
}

func (b *Brake) measurePolicies(ctx context.Context, id string, s *snapshot.Snapshot, active, next *policies.Supply) (*measurement, error) {
	release, err := b.acquire(ctx)
	if err != nil {
		return nil, err
	}
	defer release()
	c := b.dryRunConfig()
	c.Policies = func() *policies.Supply { return active }
	return b.newEvaluation(c, nil).measure(ctx, id, s, func() *snapshot.Snapshot {
		active = next
		return s
	})
}

// ReviewModule implements modules.Options.Review. Its rejections are temporary, so the host tries the version again.
func (b *Brake) ReviewModule(ctx context.Context, c modules.Change) error {
	starting := b.served.Load() == nil
	wasHeld := slices.Contains(b.Unloaded(), c.Name)
	firstInstallation := starting && !c.Replaces && !wasHeld
	needsReview := b.HasLimit() || c.HoldWidening || c.HoldOpening
	if !needsReview || firstInstallation || c.AcceptedElsewhere {
		return nil
	}
	// Until the start, the snapshot may lack the kinds that modules read. The wait is bounded, because the start may need this version.
	if starting && c.Replaces && time.Since(b.created) < 2*firstWait {
		b.deferred.Store(true)
		return fault.Retry(codeDeferred, "it is compared with the accepted version after the start")
	}
	// A first version cannot wait for the start, which waits for every required module. It waits only for the others' routes.
	if wasHeld && c.Early {
		b.deferred.Store(true)
		return fault.Retry(codeDeferred, "it was held, and is checked again once the other translators have loaded and their kinds are listed")
	}
	m, err := b.measureModule(ctx, c, c.Snapshot, b.Envoy)
	if err != nil {
		return fault.Retry(fault.Host, "%w", err)
	}
	m.widening = c.Widening
	held := b.holds(m, c.Snapshot)
	b.mu.Lock()
	defer b.mu.Unlock()
	if delete(b.modules, c.Name); !held {
		return nil
	}
	b.modules[c.Name] = m
	if !c.Replaces && !slices.Contains(b.unloaded, c.Name) {
		b.unloaded = slices.Sorted(slices.Values(append(b.unloaded, c.Name)))
	}
	var reasons []string
	if b.exceedsLimit(m) {
		reasons = append(reasons, "it "+b.describe(m))
	}
	switch {
	case !c.Replaces:
		reasons = append(reasons, firstVersionAdvice)
	case m.widening == "":
	case c.HoldWidening:
		reasons = append(reasons, "shadow.holdWidening is set, and access "+m.widening)
	default:
		reasons = append(reasons, "access "+m.widening)
	}
	rejection := fault.Retry(codeHeld, "%s; %s", strings.Join(reasons, "; "), b.confirmation(m.id, b.platformResource()))
	rejection.Confirmation = m.id
	return rejection
}

func (b *Brake) measureModule(ctx context.Context, c modules.Change, s *snapshot.Snapshot, envoy string) (*measurement, error) {
	id := changeID("module", c.Name, c.Revision)
	if !b.HasLimit() { // There are no routes to count.
		return &measurement{id: id, snapshot: s, repeatAt: time.Now().Add(wideningPause)}, nil
	}
	release, err := b.acquire(ctx)
	if err != nil {
		return nil, err
	}
	defer release()
	offline := evaluate.NewOffline(ctx, b.dryRunConfig(), envoy)
	defer offline.Close()
	offline.Extender = c.Without
	if offline.Policies != nil { // Both evaluations need the same revision.
		active := offline.Policies()
		offline.Policies = func() *policies.Supply { return active }
	}
	e := b.newEvaluation(offline.Config, offline.OpenValidator)
	return e.measure(ctx, id, s, func() *snapshot.Snapshot {
		e.config.Extender = c.With
		e.Compiler = e.config.NewCompiler()
		return s
	})
}

// Unloaded returns the names of the Wasm modules whose first version is held. A process that starts with such a module must not
// take it for part of a first installation.
func (b *Brake) Unloaded() []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.unloaded)
}

var unloadedFormat = statefile.Format{Name: "held modules", Version: 1, Layout: statefile.JSONMember}

type storedNames struct {
	Modules []string `json:"modules"`
}

// Restore sets Unloaded to the names in the state directory and those of another replica. Call it before Wasm modules load.
func (b *Brake) Restore(stateDir string, shared []string, log *slog.Logger) {
	b.unloadedFile = filepath.Join(stateDir, "held-modules.json")
	stored, err := statefile.ReadJSON[storedNames](unloadedFormat, b.unloadedFile)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		log.Warn("cannot load the list of held Wasm modules", "error", err)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.unloaded = slices.Compact(slices.Sorted(slices.Values(append(stored.Modules, shared...))))
}

// Watch returns a source that passes each snapshot to the brake. The first snapshot waits while undecided reports true, so that
// a new process does not serve an outdated revision of the policies. While the source runs, held Wasm modules are retried.
func (b *Brake) Watch(s modules.Source, m *modules.Modules, undecided func() bool, log *slog.Logger) modules.Source {
	return &watched{s, b, m, undecided, log}
}

type watched struct {
	modules.Source
	brake     *Brake
	modules   *modules.Modules
	undecided func() bool
	log       *slog.Logger
}

const (
	pollInterval = 100 * time.Millisecond
	// idleInterval replaces pollInterval without a limit, because most such gateways never hold a version.
	idleInterval = time.Second
	// wideningPause is the least time between two comparisons of a held version that edits of objects cause.
	wideningPause = 30 * time.Second
	// firstWait bounds the wait of the first snapshot.
	firstWait = 30 * time.Second
)

// Run runs the source until ctx ends.
func (w *watched) Run(ctx context.Context, deliver func(*snapshot.Snapshot)) error {
	ctx, cancel := context.WithCancel(ctx)
	var group sync.WaitGroup
	defer group.Wait()
	defer cancel()
	group.Go(func() { w.followModules(ctx) })
	return w.Source.Run(ctx, func(s *snapshot.Snapshot) {
		isFirst := w.brake.served.Swap(s) == nil
		mayBeAwaited := w.brake.hasLimit || w.brake.deferred.Load()
		if isFirst && mayBeAwaited {
			w.modules.Host().Look()
			for end := time.Now().Add(firstWait); w.undecided() && ctx.Err() == nil && time.Now().Before(end); {
				time.Sleep(pollInterval)
			}
		}
		deliver(s)
	})
}

// followModules retries held Wasm modules and stores Unloaded, until ctx ends.
func (w *watched) followModules(ctx context.Context) {
	var stored []string
	failing := false
	interval := idleInterval
	if w.brake.hasLimit {
		interval = pollInterval
	}
	for ctx.Err() == nil {
		delay.Sleep(ctx, interval)
		s := w.modules.Snapshot()
		if s == nil {
			continue
		}
		if due := w.brake.dueModules(s, w.modules.Host()); len(due) > 0 {
			w.modules.Host().Look(due...)
		}
		if names := w.brake.Unloaded(); !slices.Equal(names, stored) {
			err := unloadedFormat.WriteJSON(w.brake.unloadedFile, storedNames{names})
			if err == nil {
				stored = names
			} else if !failing {
				w.log.Warn("cannot store the list of held Wasm modules; retrying", "error", err)
			}
			failing = err != nil
		}
	}
}

// dueModules returns the held Wasm modules that s may release, and removes their measurements. It also removes the modules that
// are live or deleted from Unloaded.
func (b *Brake) dueModules(s *snapshot.Snapshot, host *wasm.Host) (due []string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	maps.DeleteFunc(b.modules, func(name string, m *measurement) bool {
		// A confirmation need not wait for the pause, which can be long.
		if s != m.snapshot && !b.holds(m, s) || m.outdated(s) {
			due = append(due, name)
			return true
		}
		return false
	})
	b.unloaded = slices.DeleteFunc(b.unloaded, func(name string) bool {
		status, err := host.Find(name)
		return status.Live != nil || err != nil && b.served.Load() != nil
	})
	return due
}
