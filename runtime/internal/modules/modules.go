// Package modules runs Wasm modules as compiler stages. It builds units from source objects, the linked IR and Envoy resources,
// passes them through the current set of modules, and decodes the results.
package modules

import (
	"context"
	"log/slog"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/chancery-gateway/chancery/runtime/internal/evaluate/lastgood"
	"github.com/chancery-gateway/chancery/runtime/internal/modules/wasmroutes"
	"github.com/chancery-gateway/chancery/runtime/internal/system/wakeup"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/wasm"
	"github.com/chancery-gateway/chancery/wasm/abi"
	"github.com/chancery-gateway/chancery/wasm/trust"
)

// Options configure Modules.
type Options struct {
	// Folder is a directory of modules, or "". Namespaces are the platform namespaces, whose Translators are loaded.
	Folder     string
	Namespaces []string
	// Specs are additional modules.
	Specs []wasm.Spec
	// Ask makes every compile call the validate function of the modules that export one.
	Ask bool
	// Once is set for a single compile. It sets Spec.Force, so that earlier versions do not matter, and a file in Folder
	// replaces the source of the Translator with its name.
	Once bool
	// LocalCopies has the files that replace those in source.file of a Translator, by their paths. Folder takes precedence.
	LocalCopies map[string]string
	// CacheDir stores compiled code between runs. "" disables the cache.
	CacheDir string
	// Durable keeps accepted versions and rejections in CacheDir too.
	Durable bool
	Trust   *trust.Root
	Log     *slog.Logger
	// CA holds PEM certificates to trust for remote sources that name no CA of their own.
	CA string
	// CheckSecret, if set, returns an error for a Secret that a Translator cannot use.
	CheckSecret func(v *snapshot.View, namespace, name string) error
	// Poll is the interval at which sources are checked. With 0, they are checked only after a configuration change.
	Poll time.Duration
	// Review, if set, must accept each promotion that passes the dry run of ValidateWith.
	Review func(context.Context, Change) error
	// HoldsOnlyWidening means that Review counts no stopped routes. The replicas then share the live version of a local module
	// only with shadow.holdWidening, or while another version is held.
	HoldsOnlyWidening bool
	// Compare, if set, describes how an accepted replacement of a live version widens access, and finds the routes that it stops.
	Compare func(context.Context, Change) Comparison
	// Shared, if set, has the work of the other side of a comparison.
	Shared *wasm.Shared
}

// Modules implements translators.Extender with a wasm.Host. Only one compiler may use it at a time.
type Modules struct {
	options Options
	host    *wasm.Host
	changed chan struct{}
	// stale is set when the next compile could differ for the same snapshot. readsEndpoints is set while a module reads endpoints,
	// so that changes to them need a full compile.
	stale          atomic.Bool
	readsEndpoints atomic.Bool
	// started is set once the source of Extend has delivered a snapshot.
	started atomic.Bool
	// listedKinds are the kinds of Kinds that lastSnapshot includes. It is nil if the source has every kind anyway.
	listedKinds atomic.Pointer[[]snapshot.GroupKind]

	// The running compile owns this group of fields, so they need no lock.
	lowered     lowerCache
	nodes       nodeCache
	resources   resourceCache
	validations map[validationKey]validation
	isDryRun    bool
	preview     bool
	history     lastgood.History // nil without UseHistory
	// outputs, fragments and discarded are results of the last compile.
	outputs   lastgood.Outputs
	fragments map[snapshot.Ref]*ir.Fragments
	discarded map[snapshot.Ref]bool
	// placeholders and unguarded cache the results of prunePlaceholders and rejectUnguarded.
	placeholders, unguarded ir.Rewriter[struct{}]

	baseline     *atomic.Pointer[baseline] // shared with forks
	parsed       *parsedResources          // shared with forks, because their host is
	lastSnapshot atomic.Pointer[snapshot.Snapshot]
	dryRun       func(context.Context, translators.Extender) ([]snapshot.Diagnostic, error)
	// During a review, fixed replaces the host's live modules, and outages collects reasons by module name.
	fixed   *wasm.Set
	outages map[string]string

	// mu guards the fields below. It is acquired after extendedSource.mu and before the host's mutex.
	mu    sync.Mutex
	last  compileInputs
	specs specs
	retry *time.Timer
	// lastWrites belongs to the compile of last.
	lastWrites compileWrites
	// replacements holds the last accepted replacement of each module, by name.
	replacements map[string]replacement
	// held replaces the host's live modules while a new Rego translator loads.
	held *wasm.Set
}

// compileInputs holds the inputs of a compile's phases, for the shadow runs of new modules.
type compileInputs struct {
	snapshot  *snapshot.Snapshot
	known     func(snapshot.GroupKind) bool
	fronts    []translators.FrontEnd
	program   *ir.Program
	resources ir.ResourceSet
}

// New returns a Modules with no module loaded. It fails if the cache directory is unusable.
func New(o Options) (*Modules, error) {
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	m := &Modules{options: o, changed: make(chan struct{}, 1), baseline: new(atomic.Pointer[baseline]), replacements: map[string]replacement{}}
	m.parsed = new(parsedResources)
	host, err := wasm.NewHost(wasm.Config{
		Logger: o.Log, Trust: o.Trust, CacheDir: o.CacheDir, Poll: o.Poll, Validate: m.validateItems, SampleFor: m.sample,
		Durable: o.Durable, Review: m.review, ShareLive: o.Review != nil && !o.HoldsOnlyWidening,
		Rego: compileRego, Shared: o.Shared,
		Changed: func() { m.stale.Store(true); m.wake() },
	})
	if err != nil {
		return nil, err
	}
	m.host = host
	return m, nil
}

// Host returns the host, for status queries and rollbacks.
func (m *Modules) Host() *wasm.Host { return m.host }

// Close stores the baseline, stops the retry timer and closes the host.
func (m *Modules) Close() {
	if base := m.baseline.Load(); base != nil {
		m.storeBaseline(base.Used) // A required module may be added before the next start.
	}
	m.mu.Lock()
	if m.retry != nil {
		m.retry.Stop()
	}
	m.mu.Unlock()
	m.host.Close()
}

// Changed receives a value when a new compile is needed, because the set of modules changed or a failure is due for a retry.
func (m *Modules) Changed() <-chan struct{} { return m.changed }

func (m *Modules) wake() {
	wakeup.Signal(m.changed)
}

var (
	_ lastgood.Translator            = (*Modules)(nil)
	_ translators.DryRunExtender     = (*Modules)(nil)
	_ translators.PreviewExtender    = (*Modules)(nil)
	_ translators.AttachingExtension = (*run)(nil)
)

// Fresh implements translators.Extender.
func (m *Modules) Fresh() bool { return !m.stale.Load() && !m.readsEndpoints.Load() }

// Begin implements translators.Extender.
func (m *Modules) Begin() translators.Extension {
	m.stale.Store(false)
	set := m.fixed
	if set == nil {
		set = m.acquire()
	}
	r := &run{modules: m, set: set, runner: set, required: set.Required()}
	if m.preview {
		r.runner = set.Preview()
	} else if m.isDryRun {
		r.runner = set.Aside()
	}
	lowered := phaseReads(set, abi.Lower)
	readsObjects := lowered.has(snapshot.KindEndpointSlice.String()) || lowered.has(snapshot.KindEndpoints.String())
	m.readsEndpoints.Store(readsObjects || phaseReads(set, abi.XDS).has(kindPrefixXDS+endpointMessage))
	return r
}

// Aside returns an extender for dry runs. Modules behave as usual, but the extender has its own caches and does not affect their
// status. It also calls their validate functions; see Options.Ask.
func (m *Modules) Aside() translators.Extender {
	dryRun := m.fork()
	dryRun.options.Ask = true
	return dryRun
}

// Preview returns an extender for compiling the intended configuration. See wasm.Set.Preview.
func (m *Modules) Preview() translators.Extender {
	preview := m.fork()
	preview.preview, preview.history = true, m.history
	return preview
}

// fork returns an extender for dry runs, with the same host and caches of its own.
func (m *Modules) fork() *Modules {
	return &Modules{options: m.options, host: m.host, changed: make(chan struct{}, 1), isDryRun: true, baseline: m.baseline,
		parsed: m.parsed, fixed: m.fixed}
}

// run is the state of one compile. It implements translators.Extension.
type run struct {
	modules  *Modules
	set      *wasm.Set // held until End
	runner   *wasm.Set // runs the units: set itself, or its view for a dry run or preview
	inputs   compileInputs
	writes   [][]translators.Written // one list per unit
	failed   bool
	reported map[failureKey]bool
	// failedModules has the modules that failed on a unit or on a part of one, except in phase attach.
	failedModules map[string]bool
	// required names the live modules whose failure policy is not skip.
	required []string
	// emitted are the units of phase xds.
	emitted []cachedUnit[*ir.Resource]
	// attached is nil until a module of phase attach has been live.
	attached *wasmroutes.Stage
	// fragments are the routes made in phase lower.
	fragments map[snapshot.Ref]*ir.Fragments
	// discarded are the generated objects whose routes only keep requests from a wider route.
	discarded map[snapshot.Ref]bool
}

// End implements translators.Extension.
func (r *run) End() [][]translators.Written {
	m := r.modules
	if m.fixed == nil {
		r.set.Release()
	}
	if !m.isDryRun {
		r.dropDeleted()
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.last = r.inputs
	m.lastWrites = r.summarizeWrites()
	if m.retry != nil {
		m.retry.Stop()
		m.retry = nil
	}
	if r.failed && !m.isDryRun {
		wait := 5 * time.Second
		for _, s := range m.host.Status() {
			if left := time.Until(s.ProbeAt); s.Breaker != wasm.Closed && s.Breaker != "" && left > 0 {
				wait = min(wait, left+10*time.Millisecond)
			}
		}
		m.retry = time.AfterFunc(max(wait, 100*time.Millisecond), func() { m.stale.Store(true); m.wake() })
	}
	return r.writes
}

// maxSamples limits the number of units in a new module's shadow run.
const maxSamples = 64

// sample returns units of the last compile. Those of phase lower are whole kinds, which versions with and without look-ups can run.
func (m *Modules) sample(h wasm.Handle, p abi.Phase) []wasm.Unit {
	m.mu.Lock()
	last := m.last
	m.mu.Unlock()
	if last.snapshot == nil {
		return nil
	}
	return last.unitsFor(h, p, maxSamples)
}

// unitsFor returns up to limit units that the module would receive.
func (last compileInputs) unitsFor(h wasm.Handle, p abi.Phase, limit int) []wasm.Unit {
	if p == abi.Attach {
		return wasmroutes.Units(last.snapshot, last.fronts, h, limit)
	}
	units := last.units(p, readsOf(h.Manifest.Reads))
	return units[:min(len(units), limit)]
}

// units returns all units of a phase.
func (last compileInputs) units(p abi.Phase, read readSet) []wasm.Unit {
	switch {
	case p == abi.Lower:
		return lowerUnits(last.snapshot, kindInputs(last.snapshot, last.known, read))
	case p == abi.IR && last.program != nil:
		return plainUnits(new(nodeCache).units(last.snapshot, last.program, read))
	case p == abi.XDS:
		return plainUnits(new(resourceCache).units(last.program, last.resources, read))
	}
	return nil
}

// UnitsFor returns the units of a phase that the compile of a result would give the module.
func UnitsFor(r *translators.Result, fronts []translators.FrontEnd, known func(snapshot.GroupKind) bool, h wasm.Handle, p abi.Phase) []wasm.Unit {
	if p == abi.Lower && h.Manifest.UsesLookups() {
		getsNoCall := func(in unitInput) bool { return h.Manifest.Lower[in.id.GroupKind().String()].Unit == "" }
		return lowerUnits(r.Admitted, slices.DeleteFunc(unitInputs(r.Admitted, known, []wasm.Handle{h}), getsNoCall))
	}
	return compileInputs{r.Admitted, known, fronts, r.Program, r.Resources}.unitsFor(h, p, math.MaxInt)
}

// runUnits passes units through the modules of a phase.
func (r *run) runUnits(p abi.Phase, units []wasm.Unit) []wasm.Outcome {
	out := r.runner.Run(context.Background(), p, units)
	if p != abi.Lower {
		r.recordOutages(units, out)
		r.recordFailedModules(out)
	}
	if r.modules.options.Ask && r.runner.Asks(p) {
		r.addValidations(p, units, out)
	}
	return out
}
