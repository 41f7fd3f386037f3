// Package pipeline is the main loop of the server. It compiles, validates and publishes the newest snapshot, publishes
// endpoint changes without a compile, and reports diagnostics when they appear or disappear.
package pipeline

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/coverage"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/recent"
	"github.com/chancery-gateway/chancery/runtime/internal/evaluate"
	"github.com/chancery-gateway/chancery/runtime/internal/input/references"
	"github.com/chancery-gateway/chancery/runtime/internal/server/metrics"
	"github.com/chancery-gateway/chancery/runtime/internal/system/wakeup"
	"github.com/chancery-gateway/chancery/runtime/report"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/source/files"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/envoy"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// Compiler compiles snapshots. *translators.Compiler implements it.
type Compiler interface {
	Compile(*snapshot.Snapshot) *translators.Result
	// Endpoints is the fast path. ok is true only if nothing but endpoints changed since the previous snapshot.
	Endpoints(*snapshot.Snapshot) (changed []*ir.Resource, ok bool)
	// Refuse excludes units of earlier results from later compiles. texts holds Envoy's error message for each.
	Refuse(texts map[*ir.Unit]string)
}

// Publisher sends resources to Envoy. *xds.Server implements it.
type Publisher interface {
	// EndpointMark is called before a compile. PublishSince keeps the endpoint changes that were published after that mark,
	// and returns the number of the publication.
	EndpointMark() uint64
	PublishSince(set ir.ResourceSet, mark uint64) uint64
	PublishEndpoints(changed []*ir.Resource, removed []string)
}

// Options configure a Pipeline.
type Options struct {
	// NewCompiler returns a compiler with empty caches. With Cold, every compile uses a new one and there is no fast path.
	NewCompiler func() Compiler
	Cold        bool
	Publisher   Publisher
	// Fallback is the evaluator's validation and fallback decision. Without it, every result is published.
	Fallback evaluate.Decider
	Metrics  *metrics.Metrics
	Log      *slog.Logger
	// Resolve, if set, updates the source positions of diagnostics in place.
	Resolve func([]snapshot.Diagnostic)
	// Changed, if set, is called with the diagnostics that appeared and disappeared. Calls do not overlap.
	Changed func(appeared, vanished []snapshot.Diagnostic)
	// Published, if set, is called after each publication with its number, or with 0 after an endpoint-only update.
	Published func(r *translators.Result, publication uint64)
	// Acknowledged, if set, waits until an Envoy has answered a publication and all earlier ones. It returns nil if they
	// were ACKed.
	Acknowledged func(ctx context.Context, publication uint64) error
	// MaxDelay is the longest time after a publication for which changes are coalesced; 0 compiles each snapshot at once.
	MaxDelay time.Duration
	// StallAfter is the duration after which a step is logged as stalled; 0 means 30 seconds.
	StallAfter time.Duration
	// Coverage, if set, is updated on request between two compiles.
	Coverage *coverage.Live
	// History, if set, receives each published result.
	History *recent.History
}

// Pipeline turns snapshots into publications. Its methods are safe for concurrent use, but only one Run may be active.
//
// The goroutine of Run owns all mutable fields except the channels, pacer and those that mu guards. It lends the compiler to
// another goroutine during a compile, so that it can keep publishing endpoints.
type Pipeline struct {
	credentials       envoy.Credentials
	options           Options
	next              chan delivery
	awaitingACK       chan batch // publications that await an ACK
	pacer             pacer
	compiler          Compiler
	defaults          evaluate.CRDDefaults
	sourceDiagnostics []snapshot.Diagnostic // the source's diagnostics at the last compile
	last              *snapshot.Snapshot    // the last snapshot that was processed, without fallbacks
	retry             <-chan time.Time      // fires when validation is to be retried; nil if no retry is planned
	expiry            time.Time             // when the last result expires; zero for never
	renew             chan struct{}         // signals a call to Renew

	pending   *delivery // the snapshot that waits for a compile
	coalesced int       // batch.changes of pending
	// earlyEndpoints names the endpoint sets that were published ahead of the compiler. endpointSource has the compiler's
	// versions of them.
	earlyEndpoints map[string]bool
	endpointSource *translators.Compiler
	reevaluate     chan struct{}

	// mu guards result, typos, added, diagnostics and busySince.
	mu          sync.Mutex
	typos       references.TypoFinder
	result      *translators.Result
	added       map[string][]snapshot.Diagnostic // diagnostics from outside the compiler, by reporter
	diagnostics []snapshot.Diagnostic
	busySince   time.Time // start of the current step; zero when idle

	// reportMu serializes reportDiagnostics, so that Options.Changed sees the transitions in order. Lock it before mu.
	reportMu sync.Mutex
}

// delivery is a snapshot and the arrival time of its oldest unprocessed change.
type delivery struct {
	snapshot *snapshot.Snapshot
	since    time.Time
}

// New returns a pipeline. Call Run to start it.
func New(o Options) *Pipeline {
	if o.Coverage == nil {
		o.Coverage = coverage.NewLive()
	}
	return &Pipeline{
		options: o, next: make(chan delivery, 1), awaitingACK: make(chan batch, 16), renew: make(chan struct{}, 1),
		reevaluate: make(chan struct{}, 1),
		pacer:      pacer{maxDelay: o.MaxDelay, wake: make(chan struct{}, 1)}, earlyEndpoints: map[string]bool{}, added: map[string][]snapshot.Diagnostic{},
	}
}

// Deliver queues a snapshot without blocking. It replaces a snapshot that is still queued.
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

// Run processes snapshots until ctx ends.
func (p *Pipeline) Run(ctx context.Context) {
	var background sync.WaitGroup
	defer background.Wait()
	background.Go(func() { p.watchStalls(ctx, cmp.Or(p.options.StallAfter, defaultStallAfter)) })
	if p.options.Acknowledged != nil {
		background.Go(func() { p.followACKs(ctx) })
	}
	for ctx.Err() == nil {
		// During a stream of edits, the loop may never reach its second select.
		select {
		case <-p.options.Coverage.Requests():
			p.options.Coverage.Update(p.Result(), p.Findings())
		default:
		}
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
		case <-p.options.Coverage.Requests():
			p.options.Coverage.Update(p.Result(), p.Findings())
		case d := <-p.next:
			if p.pending == nil && p.pacer.delay() <= 0 {
				p.step(ctx, d)
			} else {
				p.receive(d)
			}
		case <-p.retry:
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

// Renew schedules a compile and validation of the newest snapshot with a new compiler, and returns at once. Call it when the
// validation rules have changed.
func (p *Pipeline) Renew() {
	wakeup.Signal(p.renew)
}

// step publishes a snapshot, on the fast path if possible.
func (p *Pipeline) step(ctx context.Context, d delivery) {
	p.setBusy(time.Now())
	defer p.setBusy(time.Time{})
	p.options.Metrics.Stage("wait", time.Since(d.since))
	if p.tryFastPath(d.snapshot) {
		p.coalesced = 0
		return
	}
	if p.coalesced == 0 { // otherwise postpone has done this
		p.publishEndpointsEarly(d.snapshot, p.last)
	}
	p.compileStep(ctx, d)
}

// compileStep compiles, validates and publishes a snapshot.
func (p *Pipeline) compileStep(ctx context.Context, d delivery) {
	start := time.Now()
	p.setBusy(start)
	defer p.setBusy(time.Time{})
	o := p.options
	p.last, p.retry, p.expiry = d.snapshot, nil, time.Time{}
	b := batch{changes: p.coalesced, received: d.since, started: start}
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
		p.retry = time.After(decision.Retry)
	}
	if o.Fallback != nil {
		p.mu.Lock()
		p.added["proof of units"] = decision.Findings
		p.mu.Unlock()
	}
	if decision.Hold {
		o.Log.Warn("the configuration is not published: the validator is unavailable", "retry", decision.Retry)
		p.reportDiagnostics()
		return
	}
	o.Coverage.Invalidate(r)
	at := time.Now()
	publication := o.Publisher.PublishSince(p.credentials.Inline(r.Resources), mark)
	o.Metrics.Stage("publish", time.Since(at))
	o.Metrics.Compiled(r.Counts.Objects)
	o.History.Add(p.last, r)
	p.mu.Lock()
	p.result = r
	p.mu.Unlock()
	b.publication, b.published = publication, time.Now()
	p.pacer.published(b)
	select {
	case p.awaitingACK <- b:
	default: // Envoy is far behind, so this publication's ACK is not timed
	}
	p.reportDiagnostics()
	n := 0
	for _, rs := range r.Resources {
		n += len(rs)
	}
	o.Log.Info("configuration published", "resources", n, "objects", r.Counts.Objects, "lowered", r.Counts.Lowered,
		"emitted", r.Counts.Emitted, "proven", r.Counts.Shown, "took", time.Since(start).Round(10*time.Microsecond))
	if o.Published != nil {
		o.Published(r, publication)
	}
	if p.pending != nil {
		p.publishEndpointsEarly(p.pending.snapshot, p.last) // for the clusters that r added
	} else {
		clear(p.earlyEndpoints)
	}
}

// Add reports diagnostics in addition to the compiler's. They replace those that were last added under the same name.
func (p *Pipeline) Add(name string, ds []snapshot.Diagnostic) {
	p.mu.Lock()
	changed := !slices.Equal(p.added[name], ds) // every ACK reports its diagnostics again
	p.added[name] = slices.Clone(ds)
	p.mu.Unlock()
	if changed {
		p.reportDiagnostics()
	}
}

// reportDiagnostics collects the current diagnostics and reports how they differ from the previous ones.
func (p *Pipeline) reportDiagnostics() {
	p.reportMu.Lock()
	defer p.reportMu.Unlock()
	p.mu.Lock()
	var current []snapshot.Diagnostic
	if p.result != nil {
		current = files.Summarize(slices.Clone(p.result.Diagnostics))
		p.typos.Mark(p.result.Snapshot, current)
	}
	for _, ds := range p.added {
		current = append(current, ds...)
	}
	if p.options.Resolve != nil {
		p.options.Resolve(current)
	}
	current = snapshot.SortDiagnostics(current)
	previous := p.diagnostics
	p.diagnostics = current
	p.mu.Unlock()
	p.options.Metrics.Diagnostics(current)
	if slices.Equal(previous, current) {
		return
	}
	appeared, vanished := report.Transitions(previous, current)
	if p.options.Changed != nil && len(appeared)+len(vanished) > 0 {
		p.options.Changed(appeared, vanished)
	}
}

// Result returns the last published result, or nil if there is none.
func (p *Pipeline) Result() *translators.Result {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.result
}

// Findings returns the current diagnostics of all stages, sorted.
func (p *Pipeline) Findings() []snapshot.Diagnostic {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.diagnostics
}

// Busy returns how long the current step has been running, or 0 if the pipeline is idle.
func (p *Pipeline) Busy() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.busySince.IsZero() {
		return 0
	}
	return time.Since(p.busySince)
}

func (p *Pipeline) setBusy(t time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.busySince = t
}
