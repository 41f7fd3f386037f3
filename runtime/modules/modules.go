// Package modules joins the room of WebAssembly modules to the compiler: it makes units of objects, of the linked program and
// of Envoy's resources, puts them through the present set of modules, and reads the results back.
package modules

import (
	"context"
	"log/slog"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/chancery-gateway/chancery/runtime/internal/wakeup"
	"github.com/chancery-gateway/chancery/runtime/internal/wasmroutes"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/wasm"
	"github.com/chancery-gateway/chancery/wasm/abi"
	"github.com/chancery-gateway/chancery/wasm/trust"
)

// Options configure Modules.
type Options struct {
	// Folder is a folder of modules, "" for none. Namespaces are those whose Translator objects count.
	Folder     string
	Namespaces []string
	// Specs are further modules.
	Specs []wasm.Spec
	// Ask has modules that can say what is wrong with objects before they are compiled (validate) do so in every compile.
	Ask bool
	// Once says that one compile is all there is: nobody minds which versions were live before.
	Once bool
	// CacheDir keeps compiled code between runs, "" for not.
	CacheDir string
	// Durable keeps accepted versions and rejections in CacheDir too.
	Durable bool
	Trust   *trust.Root
	Log     *slog.Logger
	// CA holds PEM certificates to trust for remote sources that name no CA of their own.
	CA string
	// Poll is how often remote sources are looked at; 0 for only when something changed.
	Poll time.Duration
	// Review, if set, must accept each promotion that passes the dry run of ValidateWith.
	Review func(context.Context, Change) error
}

// Modules is a translators.Extender over a host of modules. One compiler uses it at a time.
type Modules struct {
	options Options
	host    *wasm.Host
	poke    chan struct{}
	stale   atomic.Bool
	looks   atomic.Bool // some module looks at endpoints

	kinds   kinds
	nodes   nodes
	results resources
	asked   map[askedUnit]asked
	aside   bool
	preview bool
	// placeholders and unguarded cache the results of prunePlaceholders and rejectUnguarded.
	placeholders, unguarded ir.Rewriter[struct{}]

	baseline *atomic.Pointer[baseline] // shared with forks
	taken    atomic.Pointer[snapshot.Snapshot]
	dryRun   func(context.Context, translators.Extender) ([]snapshot.Diagnostic, error)
	// During a review, fixed replaces the host's live modules, and outages collects reasons by module name.
	fixed   *wasm.Set
	outages map[string]string

	mu    sync.Mutex
	last  present
	specs specs
	retry *time.Timer
}

// present is what the last compile was made of, to try new modules on.
type present struct {
	snapshot *snapshot.Snapshot
	known    func(snapshot.GroupKind) bool
	fronts   []translators.FrontEnd
	program  *ir.Program
	set      ir.ResourceSet
}

// New returns modules without any. An error is returned for a cache folder that cannot be used.
func New(o Options) (*Modules, error) {
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	m := &Modules{options: o, poke: make(chan struct{}, 1), baseline: new(atomic.Pointer[baseline])}
	host, err := wasm.NewHost(wasm.Config{
		Logger: o.Log, Trust: o.Trust, CacheDir: o.CacheDir, Poll: o.Poll, Validate: validate, SampleFor: m.sample,
		Durable: o.Durable, Review: m.review, ShareLive: o.Review != nil,
		Changed: func() { m.stale.Store(true); m.wake() },
	})
	if err != nil {
		return nil, err
	}
	m.host = host
	return m, nil
}

// Host returns the host, for status and for rolling back.
func (m *Modules) Host() *wasm.Host { return m.host }

// Close ends all modules.
func (m *Modules) Close() {
	m.mu.Lock()
	if m.retry != nil {
		m.retry.Stop()
	}
	m.mu.Unlock()
	m.host.Close()
}

// Changed is sent on when a compile would come out differently: another set of modules, or one that is to be tried again.
func (m *Modules) Changed() <-chan struct{} { return m.poke }

func (m *Modules) wake() {
	wakeup.Signal(m.poke)
}

var (
	_ translators.DryRunExtender     = (*Modules)(nil)
	_ translators.PreviewExtender    = (*Modules)(nil)
	_ translators.AttachingExtension = (*run)(nil)
)

// Fresh implements translators.Extender.
func (m *Modules) Fresh() bool { return !m.stale.Load() && !m.looks.Load() }

// Begin implements translators.Extender.
func (m *Modules) Begin() translators.Extension {
	m.stale.Store(false)
	set := m.fixed
	if set == nil {
		set = m.host.Acquire()
	}
	r := &run{modules: m, set: set, on: set, required: set.Required()}
	if m.preview {
		r.on = set.Preview()
	} else if m.aside {
		r.on = set.Aside()
	}
	m.looks.Store(newReads(set, abi.XDS).has(kindPrefixXDS + endpointMessage))
	return r
}

// Aside returns an extender for compiles that are not published: the modules do in them what they do in all, but what they
// did is remembered apart and reported to nobody. Those that can are asked for what is wrong with objects (see Options.Ask).
func (m *Modules) Aside() translators.Extender {
	aside := m.fork()
	aside.options.Ask = true
	return aside
}

// Preview returns an extender for compiling the intended configuration. See wasm.Set.Preview.
func (m *Modules) Preview() translators.Extender {
	preview := m.fork()
	preview.preview = true
	return preview
}

// fork returns an extender for dry runs, with the same host and caches of its own.
func (m *Modules) fork() *Modules {
	return &Modules{options: m.options, host: m.host, poke: make(chan struct{}, 1), aside: true, baseline: m.baseline, fixed: m.fixed}
}

// run is one compile.
type run struct {
	modules  *Modules
	set      *wasm.Set // held until End
	on       *wasm.Set // what units are run on
	present  present
	writes   [][]translators.Written // one list per unit
	failed   bool
	reported map[failureKey]bool
	// required names the live modules whose failure policy is not skip.
	required []string
	// emitted are the units of phase xds.
	emitted []memoUnit[*ir.Resource]
	// attached is nil until a module of phase attach has been live.
	attached *wasmroutes.Stage
	// fragments are the routes made in phase lower.
	fragments map[snapshot.Ref]*ir.Fragments
}

// End implements translators.Extension.
func (r *run) End() [][]translators.Written {
	m := r.modules
	if m.fixed == nil {
		r.set.Release()
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.last = r.present
	if m.retry != nil {
		m.retry.Stop()
		m.retry = nil
	}
	if r.failed && !m.aside {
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

// sampled bounds the units that a new module is tried on.
const sampled = 64

// sample returns units of the last compile.
func (m *Modules) sample(h wasm.Handle, p abi.Phase) []wasm.Unit {
	m.mu.Lock()
	last := m.last
	m.mu.Unlock()
	if last.snapshot == nil {
		return nil
	}
	return last.unitsFor(h, p, sampled)
}

// unitsFor returns up to limit units that the module would receive.
func (last present) unitsFor(h wasm.Handle, p abi.Phase, limit int) []wasm.Unit {
	if p == abi.Attach {
		return wasmroutes.Units(last.snapshot, last.fronts, h, limit)
	}
	units := last.units(p, readsOf(h.Manifest.Reads))
	return units[:min(len(units), limit)]
}

// units returns all units of a phase.
func (last present) units(p abi.Phase, read reads) []wasm.Unit {
	switch {
	case p == abi.Lower:
		return kindUnits(last.snapshot, last.known, read)
	case p == abi.IR && last.program != nil:
		return plainUnits(new(nodes).units(last.snapshot, last.program, read))
	case p == abi.XDS:
		return plainUnits(new(resources).units(last.program, last.set, read))
	}
	return nil
}

// Units returns the units of a phase that modules would be given of a result.
func Units(r *translators.Result, known func(snapshot.GroupKind) bool, p abi.Phase) []wasm.Unit {
	return present{r.Admitted, known, nil, r.Program, r.Resources}.units(p, reads{all: true})
}

// UnitsFor returns the units of a phase that the compile of a result would give the module.
func UnitsFor(r *translators.Result, fronts []translators.FrontEnd, known func(snapshot.GroupKind) bool, h wasm.Handle, p abi.Phase) []wasm.Unit {
	return present{r.Admitted, known, fronts, r.Program, r.Resources}.unitsFor(h, p, math.MaxInt)
}

// runUnits puts units through a phase.
func (r *run) runUnits(p abi.Phase, units []wasm.Unit) []wasm.Outcome {
	out := r.on.Run(context.Background(), p, units)
	if p != abi.Lower {
		r.noteOutages(units, out)
	}
	if r.modules.options.Ask && r.on.Asks(p) {
		r.ask(p, units, out)
	}
	return out
}
