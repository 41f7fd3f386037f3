// Package brake implements --max-withdrawn-percent. It evaluates one snapshot without and with a change of policies or Wasm modules,
// and holds the change if it would stop too many routes and is not confirmed. It holds a translator's version that
// widens access in the same way.
package brake

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	policy "github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/runtime/internal/evaluate"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
)

var codeHeld = snapshot.Notice.Code("CH-RUN-030", "A change waits for confirmation",
	"A revision of --policies or of a translator, or a change in the admission webhook, would remove or close "+
		"more routes than --max-withdrawn-percent allows, or the webhook has not counted the routes of a platform's Policy in time. "+
		"Or a new version of a translator would admit a request that a "+
		"guard rejects, or widen access at all with shadow.holdWidening, which needs no such limit. "+
		"If the first version of a required translator is held, there "+
		"is no version to keep, so it counts as a translator that cannot load. The confirming annotation works on a "+
		"platform namespace, and on a chancery.dev or getambassador.io resource in one. Use a resource with "+
		"--single-namespace, where Chancery does not read Namespaces. An object whose change or deletion the "+
		"webhook rejected can also carry the annotation itself.",
	"Fix the routes or the change. A policy with onDeny: report keeps serving the routes that it denies. If the change is deliberate, run the command in the message.")

var codeDeferred = snapshot.Notice.Code("CH-RUN-031", "A new translator version waits for the start",
	"A new process starts with the accepted version of a translator, and then compares the new one with it. "+
		"A held first version waits until the other translators have loaded, and the kinds that they read are listed.",
	"No action is needed.")

// Brake reviews changes. It is safe for concurrent use.
type Brake struct {
	// Envoy is the binary that validates the output of a new Wasm module version; "" for none. Set it before modules load.
	Envoy string

	config   func() evaluate.Config
	created  time.Time
	hasLimit bool
	// turn is a semaphore that allows one evaluation at a time, because each keeps a complete configuration in memory.
	turn chan struct{}
	// warm makes a series of webhook reviews incremental. It is guarded by turn.
	warm *evaluation
	// late has the *attempt of each review of a Policy that has recently timed out, by the ID of its change.
	late sync.Map

	// served is the gateway's newest snapshot; nil before the first.
	served atomic.Pointer[snapshot.Snapshot]
	// deferred is set once a Wasm module has had to wait for the first snapshot.
	deferred atomic.Bool

	mu       sync.Mutex
	policies *measurement
	modules  map[string]*measurement // of held revisions, by Wasm module name
	// unloaded names the Wasm modules whose first version was held, also by an earlier process or another replica.
	unloaded     []string
	unloadedFile string
}

// New returns a brake for the gateway with this configuration. Without a limit in its settings, it can only review Wasm modules.
func New(config func() evaluate.Config) *Brake {
	return &Brake{config: config, created: time.Now(), turn: make(chan struct{}, 1), modules: map[string]*measurement{},
		hasLimit: config().Settings.MaxWithdrawnPercent != nil}
}

// measurement is the effect of one change on one snapshot.
type measurement struct {
	withdrawal
	// widening is modules.Change.Widening.
	widening string
	// err is set if the change cannot be evaluated. It is then held.
	err      error
	id       string
	snapshot *snapshot.Snapshot
	// repeatAt is the earliest time to measure the change again.
	repeatAt time.Time
}

// A held change is measured again at most every minPause, and for at most a tenth of the time.
const minPause, pauseFactor = 2 * time.Second, 9

// outdated reports whether it is time to measure the change on the newer snapshot s.
func (m *measurement) outdated(s *snapshot.Snapshot) bool {
	if s == m.snapshot || time.Now().Before(m.repeatAt) {
		return false
	}
	return !slices.Equal(s.Findings(), m.snapshot.Findings()) || slices.ContainsFunc(s.Changes(m.snapshot), func(c snapshot.Change) bool {
		kind := c.Ref().GroupKind()
		return kind != snapshot.KindEndpoints && kind != snapshot.KindEndpointSlice
	})
}

// evaluation evaluates a snapshot like the gateway, but its results are never served.
type evaluation struct {
	evaluate.Evaluator
	config evaluate.Config
}

func (b *Brake) dryRunConfig() evaluate.Config {
	c := b.config().ForDryRun()
	c.Point = policy.PointCompile
	return c
}

// newEvaluation returns an evaluation that starts from the gateway's previous versions. open may be nil.
func (b *Brake) newEvaluation(c evaluate.Config, open func(context.Context, *ir.Bootstrap) (evaluate.Validator, error)) *evaluation {
	c, fallback := c.Fork(open)
	return &evaluation{evaluate.Evaluator{Compiler: c.NewCompiler(), Fallback: fallback}, c}
}

// measure evaluates s, calls change, and evaluates the snapshot that it returns. The second evaluation can fall back to the
// versions of the first, as the gateway would. It fails only if ctx ends.
func (e *evaluation) measure(ctx context.Context, id string, s *snapshot.Snapshot, change func() *snapshot.Snapshot) (*measurement, error) {
	start := time.Now()
	var after *translators.Result
	before, err := e.Evaluate(ctx, s)
	if err == nil {
		after, err = e.Evaluate(ctx, change())
	}
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	m := &measurement{err: err, id: id, snapshot: s, repeatAt: time.Now().Add(max(minPause, pauseFactor*time.Since(start)))}
	if err == nil {
		m.withdrawal = count(before, after)
	}
	return m, nil
}

func (b *Brake) acquire(ctx context.Context) (release func(), err error) {
	select {
	case b.turn <- struct{}{}:
		return func() { <-b.turn }, nil
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

func (b *Brake) limit() int { return *b.config().Settings.MaxWithdrawnPercent }

// HasLimit reports whether --max-withdrawn-percent is set. b may be nil.
func (b *Brake) HasLimit() bool { return b != nil && b.hasLimit }

func (b *Brake) exceedsLimit(m *measurement) bool {
	if !b.HasLimit() {
		return false
	}
	return m.err != nil || 100*len(m.stopped) > b.limit()*m.served
}

// holds reports whether the change needs a confirmation, and the platform does not give it in s.
func (b *Brake) holds(m *measurement, s *snapshot.Snapshot) bool {
	needsConfirmation := m.widening != "" || b.exceedsLimit(m)
	return needsConfirmation && !platformConfirms(s, b.config().Settings, m.id)
}

// IsHeld reports whether a code is that of a held revision.
func IsHeld(code string) bool { return code == codeHeld.ID }
