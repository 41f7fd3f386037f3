package supply

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/chancery-gateway/chancery/policies"
	"github.com/chancery-gateway/chancery/snapshot"
)

// Watcher keeps the newest good revision of the rules of some paths, and those before it.
type Watcher struct {
	sources []*source
	log     *slog.Logger
	store   store
	current atomic.Pointer[policies.Supply]
	woken   chan struct{}
	review  Reviewer
	prepare func(*policies.Supply)
	// background is Options.Background, and patience is defaultPatience except in tests.
	background bool
	patience   time.Duration
	// rejections are the errors of the revision with the digest checked.
	checked    string
	rejections []snapshot.Diagnostic
	// keyUnreadable is set while Key.File cannot be read, so that this is logged once.
	keyUnreadable bool

	mu       sync.Mutex
	accepted *policies.Supply // the last revision that loaded, or nil
	newest   *policies.Supply // accepted, with the current diagnostics of the sources
	held     *heldRevision
	record   *record
	sharing  sharing
}

// Options say what a watcher works with.
type Options struct {
	// Key is what rules must be signed with; nil takes unsigned ones too.
	Key *Key
	Log *slog.Logger
	// Dir keeps revisions, and the highest ones, between runs; "" keeps them in memory.
	Dir string
	// Wait makes New return a watcher that is not Ready, in place of an error, if the paths do not load.
	Wait bool
	// Background implies Wait, and keeps New from waiting for remote sources: if there are any, Current is the stored revision.
	// Run then reads the sources, waits until they are read or silent for three seconds, and calls changed whatever the result.
	Background bool
	// Remote applies to registries and HTTP servers.
	Remote Remote
	// Shared is the state of other replicas at startup; see Watcher.Exchange.
	Shared SharedState
	// Review, if set, must accept each revision except the first. The accepted revision is then always part of the shared state.
	Review Reviewer
	// Prepare may be nil. It is an interface, because Options must stay comparable.
	Prepare Preparer
}

// Preparer receives a revision before it is reviewed or becomes current, possibly several times. It may block briefly, and must
// not call the Watcher. A stored revision can become current at startup without it.
type Preparer interface {
	Prepare(*policies.Supply)
}

// Interval is the time between two looks at files; web addresses are asked every tenth time.
const Interval = 250 * time.Millisecond

// New reads the paths and returns their watcher. If they do not load, it uses the last accepted revision in Options.Dir. Without
// one, it returns an *Unusable error unless Options.Wait is set.
func New(ctx context.Context, paths []string, o Options) (*Watcher, error) {
	if err := o.Remote.checkToken(paths); err != nil {
		return nil, err
	}
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	w := &Watcher{sources: newSources(paths, o.Key, o.Remote), log: o.Log, store: store{dir: o.Dir, log: o.Log}, woken: make(chan struct{}, 1), review: o.Review}
	w.background, w.patience = o.Background, defaultPatience
	w.prepare = func(*policies.Supply) {}
	if o.Prepare != nil {
		w.prepare = o.Prepare.Prepare
	}
	w.record = w.store.load()
	for _, s := range w.sources {
		s.order.highest = w.record.Highest[s.name()]
	}
	w.resume(o.Key)
	w.receive(o.Shared)
	w.resumeShared()
	if o.Background && slices.ContainsFunc(w.sources, (*source).remote) {
		w.startUnread()
	} else {
		w.readAll(ctx, math.MaxInt64) // Each request has its own timeout.
	}
	w.followRollback()
	if d := w.Current().Incomplete; d != nil && !o.Wait && !o.Background {
		return nil, &Unusable{Path: d.Position.File, Finding: *d}
	}
	return w, nil
}

// Current returns the revision in force. It never waits.
func (w *Watcher) Current() *policies.Supply { return w.current.Load() }

// Run looks at the paths until ctx ends, and calls changed after each switch to another revision.
func (w *Watcher) Run(ctx context.Context, changed func()) {
	if w.background {
		w.readAll(ctx, w.patience)
		w.followRollback()
		changed()
	}
	tick := time.NewTicker(Interval)
	defer tick.Stop()
	for n := 1; ; n++ {
		select {
		case <-ctx.Done():
			return
		case <-w.woken:
			changed()
			continue
		case <-tick.C:
		}
		retry := n%10 == 0
		updated := w.look(ctx, retry) || w.reviewAgain(ctx)
		followed := w.followRollback()
		if updated || followed {
			changed()
		}
		if retry {
			w.repeatFailedSave()
		}
	}
}

// chosen returns the supply of the revision that an operator chose, with what there is to say about that and about the paths.
func (w *Watcher) chosen(s *policies.Supply) *policies.Supply {
	out := *s
	out.Findings = append(slices.Clone(w.newest.Findings), snapshot.Diagnostic{Severity: snapshot.Warning, Code: codeChosen,
		Message: fmt.Sprintf("policies are rolled back to revision %s; the sources have revision %s", called(s), called(w.newest)),
		Help:    "to end the rollback, run `chancery policy rollback " + w.newest.Digest[:12] + "` or change the policies"})
	return &out
}

func called(s *policies.Supply) string {
	if s.Revision != "" {
		return s.Revision + " (" + s.Digest[:12] + ")"
	}
	return s.Digest[:12]
}

// Revisions returns the revisions that are kept, the newest last.
func (w *Watcher) Revisions() []Revision {
	w.mu.Lock()
	defer w.mu.Unlock()
	var out []Revision
	for _, r := range w.record.Revisions {
		one := *r
		one.InForce = r.Digest == w.current.Load().Digest
		one.RolledBack = one.InForce && w.record.Chosen != ""
		out = append(out, one)
	}
	return out
}

// Rollback puts a kept revision back in force, until the paths hold something else than now. It is named by its digest, the
// begin of that, or its bundle's revision; "" is the last one before the active one that no rollback has undone.
func (w *Watcher) Rollback(which string) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.Ready() {
		return errors.New("the policy sources have not loaded yet")
	}
	if err := w.rollback(which); err != nil {
		return err
	}
	w.store.save(w.record)
	// The decision must be the newest even if another replica's clock is ahead.
	w.sharing.decided = slices.MaxFunc([]time.Time{time.Now().Round(0), w.sharing.decided.Add(1)}, time.Time.Compare)
	select {
	case w.woken <- struct{}{}:
	default:
	}
	return nil
}

func (w *Watcher) rollback(which string) error {
	r, err := w.find(which)
	if err != nil {
		return err
	}
	if r.supply == nil {
		sources, err := r.restore(w.sources[0].key)
		if err != nil {
			return fmt.Errorf("revision %s cannot be activated: %w", r.Digest, err)
		}
		s, _ := join(sources) // restored sources are readable
		if s.Digest != r.Digest {
			return fmt.Errorf("the stored content of revision %s has another digest", r.Digest)
		}
		if found := s.Check(); len(found) > 0 {
			return fmt.Errorf("revision %s does not load: %s", r.Digest, found[0])
		}
		r.supply = s
	}
	w.prepare(r.supply)
	r.Undone = false
	for _, later := range w.record.Revisions[slices.Index(w.record.Revisions, r)+1:] {
		later.Undone = !later.Rejected
	}
	if r.Digest == w.newest.Digest {
		w.record.Chosen, w.record.Instead = "", ""
		w.current.Store(w.newest)
	} else {
		w.record.Chosen, w.record.Instead = r.Digest, w.newest.Digest
		w.current.Store(w.chosen(r.supply))
	}
	w.log.Warn("policies rolled back", "revision", r.Bundle, "digest", r.Digest)
	return nil
}

func (w *Watcher) find(which string) (*Revision, error) {
	all := slices.DeleteFunc(slices.Clone(w.record.Revisions), func(r *Revision) bool { return r.Rejected })
	if which == "" {
		at := slices.IndexFunc(all, func(r *Revision) bool { return r.Digest == w.current.Load().Digest })
		if at <= 0 {
			return nil, errors.New("no revision before the active one is stored, and a rollback never unloads the first. " +
				"Correct the rule in the policy source, or delete it there, which also removes its guards")
		}
		for _, r := range slices.Backward(all[:at]) {
			if !r.Undone {
				return r, nil
			}
		}
		return nil, errors.New("rollbacks have undone all earlier revisions; to activate one again, name it as `chancery status` does")
	}
	var found []*Revision
	for _, r := range all {
		if r.Bundle == which || strings.HasPrefix(r.Digest, which) {
			found = append(found, r)
		}
	}
	switch len(found) {
	case 0:
		return nil, fmt.Errorf("no stored revision matches %q; `chancery status` lists them", which)
	case 1:
		return found[0], nil
	}
	return nil, fmt.Errorf("%d stored revisions match %q; use a longer digest prefix", len(found), which)
}
