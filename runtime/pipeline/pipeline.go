// Package pipeline is the loop of a running Chancery: the newest snapshot is compiled and published, endpoint changes
// take the fast path, and findings are reported when they appear or vanish.
package pipeline

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/chancery-gateway/chancery/runtime/internal/evaluate"
	"github.com/chancery-gateway/chancery/runtime/internal/references"
	"github.com/chancery-gateway/chancery/runtime/internal/wakeup"
	"github.com/chancery-gateway/chancery/runtime/metrics"
	"github.com/chancery-gateway/chancery/runtime/report"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/files"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/envoy"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// Compiler compiles snapshots; *translators.Compiler is one.
type Compiler interface {
	Compile(*snapshot.Snapshot) *translators.Result
	// Endpoints is the fast path: ok only if nothing but endpoints changed since the last snapshot that it was given.
	Endpoints(*snapshot.Snapshot) (changed []*ir.Resource, ok bool)
	// Refuse makes the next compiles do without units of earlier results; texts holds Envoy's sentence for each.
	Refuse(texts map[*ir.Unit]string)
}

// Publisher hands resources to Envoys; *xds.Server is one.
type Publisher interface {
	// EndpointMark marks the moment before a compile. PublishSince returns the number of the publication; endpoint changes that
	// were published after the mark outlive it.
	EndpointMark() uint64
	PublishSince(set ir.ResourceSet, mark uint64) uint64
	PublishEndpoints(changed []*ir.Resource, removed []string)
}

// Options are what a pipeline works with.
type Options struct {
	// NewCompiler returns a compiler that remembers nothing. Cold asks for a new one for each compile.
	NewCompiler func() Compiler
	Cold        bool
	Publisher   Publisher
	// Fallback is the evaluator's validation and fallback decision. Without it, every result is published.
	Fallback evaluate.Decider
	// Prover is used if Fallback is nil.
	//
	// Deprecated: It remains for callers outside this module. Run a gateway.Gateway, which uses the evaluator.
	Prover  Prover
	Metrics *metrics.Metrics
	Log     *slog.Logger
	// Resolve, which may be nil, brings the positions of findings up to date, in place.
	Resolve func([]snapshot.Diagnostic)
	// Changed is told of findings that appeared and vanished; calls do not overlap.
	Changed func(appeared, vanished []snapshot.Diagnostic)
	// Published is called after each publication with its number; the number is 0 for the fast path, which has none.
	Published func(r *translators.Result, publication uint64)
	// Acknowledged, which may be nil, waits until an Envoy has taken a publication and everything before it; nil says that it has.
	Acknowledged func(ctx context.Context, publication uint64) error
	// MaxDelay is the longest time after a publication for which changes are coalesced; 0 compiles each snapshot at once.
	MaxDelay time.Duration
	// StallAfter is the duration after which a step is logged as stalled; 0 means 30 seconds.
	StallAfter time.Duration
}

// Pipeline is one loop.
type Pipeline struct {
	credentials envoy.Credentials
	options     Options
	next        chan delivery
	applying    chan batch // publications that await an ACK
	pacer       pacer
	compiler    Compiler
	heard       []snapshot.Diagnostic // the source's findings that the last compile took up
	last        *snapshot.Snapshot    // as it was delivered
	again       <-chan time.Time      // the last snapshot is to be proven once more then; nil for not
	expiry      time.Time             // when the clock outdates the last compile; zero for never
	renew       chan struct{}         // everything is to be compiled and proven anew

	pending   *delivery // the snapshot that waits for a compile
	coalesced int       // batch.changes of pending
	// ahead names the endpoint sets that overtook the compiler, and endpointSource has the compiler's versions of them.
	ahead          map[string]bool
	endpointSource *translators.Compiler
	reevaluate     chan struct{}

	mu       sync.Mutex
	result   *translators.Result
	added    map[string][]snapshot.Diagnostic // findings of others than the compiler, by who found them
	findings []snapshot.Diagnostic
	busy     time.Time // begin of the step that is under way; zero when idle

	telling sync.Mutex
}

// delivery is a snapshot and when the oldest change in it came that has not been taken up.
type delivery struct {
	snapshot *snapshot.Snapshot
	since    time.Time
}

// New returns a pipeline that has not begun.
func New(o Options) *Pipeline {
	if o.Fallback == nil && o.Prover != nil {
		o.Fallback = proverAdapter{o.Prover}
	}
	return &Pipeline{
		options: o, next: make(chan delivery, 1), applying: make(chan batch, 16), renew: make(chan struct{}, 1),
		reevaluate: make(chan struct{}, 1),
		pacer:      pacer{maxDelay: o.MaxDelay, wake: make(chan struct{}, 1)}, ahead: map[string]bool{}, added: map[string][]snapshot.Diagnostic{},
	}
}

// Deliver hands over a snapshot and returns at once. A snapshot that has not been taken up yet is replaced.
func (p *Pipeline) Deliver(s *snapshot.Snapshot) {
	d := delivery{s, time.Now()}
	for {
		select {
		case p.next <- d:
			return
		default:
		}
		select {
		case replaced := <-p.next:
			d.since = replaced.since
		default:
		}
	}
}

// Run takes up snapshots until ctx ends.
func (p *Pipeline) Run(ctx context.Context) {
	var timing sync.WaitGroup
	defer timing.Wait()
	timing.Go(func() { p.watchStalls(ctx, cmp.Or(p.options.StallAfter, defaultStallAfter)) })
	if p.options.Acknowledged != nil {
		timing.Go(func() { p.followACKs(ctx) })
	}
	for ctx.Err() == nil {
		var due <-chan time.Time
		if p.pending != nil {
			wait := p.pacer.delay()
			if wait <= 0 {
				p.step(ctx, p.newest())
				continue
			}
			due = time.After(wait)
		}
		select {
		case <-ctx.Done():
		case <-due:
		case <-p.pacer.wake:
		case d := <-p.next:
			if p.pending == nil && p.pacer.delay() <= 0 {
				p.step(ctx, d)
			} else {
				p.receive(d)
			}
		case <-p.again:
			p.compileStep(ctx, p.newest())
		case <-p.checkExpiry():
			if !time.Now().Before(p.expiry) {
				p.compileStep(ctx, p.newest())
			}
		case <-p.reevaluate:
			if p.last != nil {
				p.compileStep(ctx, delivery{p.last, time.Now()})
			}
		case <-p.renew:
			if p.last != nil {
				p.compiler = nil
				p.compileStep(ctx, p.newest())
			}
		}
	}
}

// checkExpiry returns a channel that fires when the last compile may have expired. Timers ignore steps of the wall clock and
// a suspended machine, so a distant expiry is checked every few seconds.
func (p *Pipeline) checkExpiry() <-chan time.Time {
	if p.expiry.IsZero() {
		return nil
	}
	return time.After(min(time.Until(p.expiry), 10*time.Second))
}

// newest takes the latest snapshot out of the queue. If there is none, it returns the last one again.
func (p *Pipeline) newest() delivery {
	select {
	case d := <-p.next:
		p.postpone(d)
	default:
	}
	d := cmp.Or(p.pending, &delivery{p.last, time.Now()})
	p.pending = nil
	return *d
}

// Reevaluate is like Renew, but keeps the compiler and its caches.
func (p *Pipeline) Reevaluate() {
	wakeup.Signal(p.reevaluate)
}

// Renew has the last snapshot compiled and proven from nothing: whoever proves judges by other rules from now on. It returns at once.
func (p *Pipeline) Renew() {
	wakeup.Signal(p.renew)
}

func (p *Pipeline) step(ctx context.Context, d delivery) {
	p.setBusy(time.Now())
	defer p.setBusy(time.Time{})
	p.options.Metrics.Stage("wait", time.Since(d.since))
	if p.fast(d.snapshot) {
		p.coalesced = 0
		return
	}
	if p.coalesced == 0 { // otherwise postpone has done this
		p.overtake(d.snapshot, p.last)
	}
	p.compileStep(ctx, d)
}

// compileStep compiles, proves and publishes a snapshot.
func (p *Pipeline) compileStep(ctx context.Context, d delivery) {
	begun := time.Now()
	p.setBusy(begun)
	defer p.setBusy(time.Time{})
	o := p.options
	p.last, p.again, p.expiry = d.snapshot, nil, time.Time{}
	b := batch{changes: p.coalesced, received: d.since, started: begun}
	p.coalesced = 0
	mark := o.Publisher.EndpointMark()
	r, decision, ok := p.evaluate(ctx)
	if !ok {
		return
	}
	if r != nil {
		p.expiry = r.Intermediate.Expiry
	}
	if decision.Retry > 0 {
		p.again = time.After(decision.Retry)
	}
	if o.Fallback != nil {
		p.mu.Lock()
		p.added["proof of units"] = decision.Findings
		p.mu.Unlock()
	}
	if decision.Hold {
		o.Log.Warn("the configuration is not published: the validator is unavailable", "retry", decision.Retry)
		p.tell()
		return
	}
	at := time.Now()
	publication := o.Publisher.PublishSince(p.credentials.Inline(r.Resources), mark)
	o.Metrics.Stage("publish", time.Since(at))
	o.Metrics.Compiled(r.Counts.Objects)
	p.mu.Lock()
	p.result = r
	p.mu.Unlock()
	b.publication, b.published = publication, time.Now()
	p.pacer.published(b)
	select {
	case p.applying <- b:
	default: // Envoy is far behind; some publications go untimed
	}
	p.tell()
	n := 0
	for _, rs := range r.Resources {
		n += len(rs)
	}
	o.Log.Info("configuration published", "resources", n, "objects", r.Counts.Objects, "lowered", r.Counts.Lowered,
		"emitted", r.Counts.Emitted, "proven", r.Counts.Shown, "took", time.Since(begun).Round(10*time.Microsecond))
	if o.Published != nil {
		o.Published(r, publication)
	}
	if p.pending != nil {
		p.overtake(p.pending.snapshot, p.last) // for the clusters that r added
	} else {
		clear(p.ahead)
	}
}

// Add puts the findings of another stage beside the compiler's; they replace the last ones under the same name.
func (p *Pipeline) Add(name string, ds []snapshot.Diagnostic) {
	p.mu.Lock()
	changed := !slices.Equal(p.added[name], ds) // every ACK reports its diagnostics again
	p.added[name] = slices.Clone(ds)
	p.mu.Unlock()
	if changed {
		p.tell()
	}
}

// tell works out the present findings and reports what is different from the last ones.
func (p *Pipeline) tell() {
	p.telling.Lock()
	defer p.telling.Unlock()
	p.mu.Lock()
	var now []snapshot.Diagnostic
	if p.result != nil {
		now = files.Summarize(slices.Clone(p.result.Diagnostics))
		references.Typos(p.result.Snapshot, now)
	}
	for _, ds := range p.added {
		now = append(now, ds...)
	}
	if p.options.Resolve != nil {
		p.options.Resolve(now)
	}
	now = snapshot.SortDiagnostics(now)
	before := p.findings
	p.findings = now
	p.mu.Unlock()
	p.options.Metrics.Diagnostics(now)
	if slices.Equal(before, now) {
		return
	}
	appeared, vanished := report.Transitions(before, now)
	if p.options.Changed != nil && len(appeared)+len(vanished) > 0 {
		p.options.Changed(appeared, vanished)
	}
}

// Result returns the last result, nil before the first.
func (p *Pipeline) Result() *translators.Result {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.result
}

// Findings returns the present findings of all stages, sorted.
func (p *Pipeline) Findings() []snapshot.Diagnostic {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.findings
}

// Busy returns how long the step that is under way has been running, 0 when none is.
func (p *Pipeline) Busy() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.busy.IsZero() {
		return 0
	}
	return time.Since(p.busy)
}

func (p *Pipeline) setBusy(t time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.busy = t
}
