package webhook

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/chancery-gateway/chancery/runtime/compare"
	"github.com/chancery-gateway/chancery/runtime/internal/access"
	"github.com/chancery-gateway/chancery/runtime/internal/evaluate"
	"github.com/chancery-gateway/chancery/runtime/pipeline"
	"github.com/chancery-gateway/chancery/runtime/quarantine"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// Trial compiles what there would be if an object were there, or gone. It has a compiler of its own, which it gives up
// when it has not been asked for a while.
type Trial struct {
	// NewCompiler returns a compiler that remembers nothing, and whose findings nobody else is told of.
	NewCompiler func() pipeline.Compiler
	// Mentioned, which may be nil, returns what the source has not read because only the object mentions it.
	Mentioned func(context.Context, *snapshot.Object) []*snapshot.Object
	// OpenValidator, which may be nil, starts a validator for a Trial that is given none through Prove.
	OpenValidator func(context.Context, *ir.Bootstrap) (quarantine.Judge, error)
	// Gateway, which may be nil, returns the gateway's previous versions. Without them, every stored object counts as served.
	Gateway func() *evaluate.Shared
	// Idle is the time after which the compiler is given up; default 10 minutes.
	Idle time.Duration

	compiles atomic.Int64

	mu       sync.Mutex
	live     *snapshot.Snapshot
	judge    evaluate.Validator
	replaced bool          // judge changed since the last review
	turn     chan struct{} // holds a token while a review is under way, who may use what follows

	evaluator *evaluate.Evaluator
	basis     *snapshot.Snapshot  // live at the last review
	base      *translators.Result // of basis
	known     map[finding]bool
	comparer  access.Comparer
	idle      *time.Timer
}

// finding is a diagnostic without what moves when others change.
type finding struct {
	code          *snapshot.Code
	object        snapshot.Ref
	path, message string
}

func identify(d *snapshot.Diagnostic) finding {
	return finding{d.Code, d.Object, d.Path, d.Message}
}

// Observe takes the snapshot that is in force. It is cheap.
func (t *Trial) Observe(s *snapshot.Snapshot) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.live = s
}

// Prove lets Envoy's verdict count, too.
func (t *Trial) Prove(j quarantine.Judge) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.judge, t.replaced = j, true
}

// Live returns the snapshot in force, nil before the first.
func (t *Trial) Live() *snapshot.Snapshot {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.live
}

// Compiles returns how many compiles reviews have taken.
func (t *Trial) Compiles() int64 { return t.compiles.Load() }

// Outcome is what a trial found.
type Outcome struct {
	// Own are the diagnostics about the object and those that it embeds. Others are the new diagnostics about other objects.
	Own, Others []snapshot.Diagnostic
	// Effects are what would change.
	Effects *compare.Effects
	// Access describes how access would widen, one line per change, for the first few. Every new route exposes requests, so only
	// DryRun reports that for a new object.
	Access []string
	// Removed describes what would answer the requests of removed routes, one line per answer, for the first few routes.
	Removed []string
}

var (
	// ErrEarly says that nothing has been compiled yet, so that there is nothing to compare with.
	ErrEarly = errors.New("nothing has been compiled yet")
	errBusy  = errors.New("timed out waiting for other reviews")
)

// Review returns what there would be with the object in place.
func (t *Trial) Review(ctx context.Context, o *snapshot.Object) (*Outcome, error) {
	return t.with(ctx, o.Ref, t.withMentioned(ctx, o), nil, false)
}

// DryRun is Review, or Without for a deletion, and also reports the requests that a new object exposes.
func (t *Trial) DryRun(ctx context.Context, o *snapshot.Object, deletion bool) (*Outcome, error) {
	if deletion {
		return t.with(ctx, o.Ref, nil, []snapshot.Ref{o.Ref}, true)
	}
	return t.with(ctx, o.Ref, t.withMentioned(ctx, o), nil, true)
}

func (t *Trial) withMentioned(ctx context.Context, o *snapshot.Object) []*snapshot.Object {
	put := []*snapshot.Object{o}
	if t.Mentioned != nil {
		put = append(put, t.Mentioned(ctx, o)...)
	}
	return put
}

// Without returns what there would be without the object.
func (t *Trial) Without(ctx context.Context, r snapshot.Ref) (*Outcome, error) {
	return t.with(ctx, r, nil, []snapshot.Ref{r}, false)
}

func (t *Trial) with(ctx context.Context, about snapshot.Ref, put []*snapshot.Object, gone []snapshot.Ref, dryRun bool) (*Outcome, error) {
	t.mu.Lock()
	if t.turn == nil {
		t.turn = make(chan struct{}, 1)
	}
	turn := t.turn
	t.mu.Unlock()
	select {
	case turn <- struct{}{}:
		defer func() { <-turn }()
	case <-ctx.Done():
		return nil, errBusy
	}
	if ctx.Err() != nil {
		return nil, errBusy
	}
	t.mu.Lock()
	live, judge := t.live, t.judge
	if t.replaced {
		t.evaluator, t.replaced = nil, false
	}
	t.mu.Unlock()
	if live == nil {
		return nil, ErrEarly
	}
	if err := t.prepare(ctx, live, judge); err != nil {
		return nil, err
	}
	// The object replaces its stored version, together with the embedded objects and the source's diagnostics.
	own := map[snapshot.Ref]bool{about: true}
	replaced, obsolete := embedded(live, live.Get(about.GroupKind(), about.Namespace, about.Name))
	for _, o := range replaced {
		gone, own[o.Ref] = append(gone, o.Ref), true
	}
	findings := slices.DeleteFunc(slices.Clone(live.Findings()), func(d snapshot.Diagnostic) bool { return own[d.Object] || slices.Contains(obsolete, d) })
	if len(put) > 0 {
		children, found := embedded(live, put[0])
		for _, o := range children {
			put, own[o.Ref] = append(put, o), true
		}
		for _, d := range found {
			own[d.Object] = own[d.Object] || live.Get(d.Object.GroupKind(), d.Object.Namespace, d.Object.Name) == nil
		}
		findings = append(findings, found...)
	}
	r, err := t.evaluate(ctx, live.Derive(put, gone, findings))
	if err != nil {
		return nil, err
	}
	out := &Outcome{Effects: compare.Of(t.base.Program, r.Program, about)}
	if len(put) > 0 {
		out.Own = evictions(t.base, r, put[0])
	}
	exists := live.Get(about.GroupKind(), about.Namespace, about.Name) != nil
	if exists || dryRun {
		out.Access = describeLostControl(t.base, r, about, len(put) == 0, out.Effects.Added)
	}
	out.Access = append(out.Access, t.describeAccess(r, exists || dryRun)...)
	for _, d := range r.Diagnostics {
		switch {
		case own[d.Object]:
			out.Own = append(out.Own, d)
		case !t.known[identify(&d)]:
			out.Others = append(out.Others, d)
		}
	}
	deferErrors(out.Own, func() bool { return access.Serving(r, about) < access.Serving(t.base, about) })
	if e := out.Effects; e.Removed+e.Changed+len(e.Drains) > 0 {
		out.Removed = describeRemoved(t.base, r)
	}
	return out, nil
}

// prepare brings the compiler to what is live.
func (t *Trial) prepare(ctx context.Context, live *snapshot.Snapshot, judge evaluate.Validator) error {
	if t.evaluator == nil {
		t.basis = nil
		t.evaluator = evaluate.DryRun(t.NewCompiler(), func(ctx context.Context, b *ir.Bootstrap) (evaluate.Validator, error) {
			if judge == nil && t.OpenValidator != nil {
				return t.OpenValidator(ctx, b)
			}
			return judge, nil
		})
	}
	idle := t.Idle
	if idle <= 0 {
		idle = 10 * time.Minute
	}
	if t.idle == nil {
		t.idle = time.AfterFunc(idle, t.rest)
	}
	t.idle.Reset(idle)
	if t.basis == live {
		return nil
	}
	var gateway *evaluate.Shared
	if t.Gateway != nil {
		gateway = t.Gateway()
	}
	t.evaluator.Fallback.Follow(gateway, live)
	base, err := t.evaluate(ctx, live)
	if err != nil {
		return err
	}
	t.basis, t.base = live, base
	t.known = make(map[finding]bool, len(t.base.Diagnostics))
	for i := range t.base.Diagnostics {
		t.known[identify(&t.base.Diagnostics[i])] = true
	}
	return nil
}

func (t *Trial) evaluate(ctx context.Context, s *snapshot.Snapshot) (*translators.Result, error) {
	defer func(before int64) { t.compiles.Add(t.evaluator.Rounds - before) }(t.evaluator.Rounds)
	return t.evaluator.Evaluate(ctx, s)
}

// rest gives the compiler up.
func (t *Trial) rest() {
	t.turn <- struct{}{}
	defer func() { <-t.turn }()
	t.evaluator, t.basis, t.base, t.known, t.comparer = nil, nil, nil, nil, access.Comparer{}
}

// Sentence renders a finding for whoever applies an object: which object and field, what is wrong, and what would be right.
func Sentence(d *snapshot.Diagnostic) string {
	var b strings.Builder
	if d.Object.Name != "" {
		b.WriteString(d.Object.String() + " ")
	}
	if d.Path != "" && !strings.HasPrefix(d.Message, d.Path) {
		b.WriteString(d.Path)
	}
	text := strings.TrimSpace(b.String())
	if text != "" {
		text += ": "
	}
	text += d.Message
	help := d.Help
	if help == "" && d.Policy == "" {
		help = strings.TrimSuffix(d.Code.Cure, ".")
	}
	if help != "" {
		text += " (" + help + ")"
	}
	if d.Policy != "" {
		text += " (policy " + d.Policy
		if at := d.Rule.String(); at != "" {
			text += ", " + at
		}
		text += ")"
	}
	return text + " [" + d.Code.ID + "]"
}

// OfOthers reports whether a change to another object can fix an error with this code.
//
// Deprecated: Use c.Class.DependsOnOthers.
func OfOthers(c *snapshot.Code) bool { return c.Class.DependsOnOthers() }
