// Package gateway runs the control plane: a source, the pipeline, the xDS server, a supervised Envoy and the health server. It
// starts them together and stops them in order.
package gateway

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/certnames"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/coverage"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/recent"
	"github.com/chancery-gateway/chancery/runtime/internal/cluster/replicas"
	"github.com/chancery-gateway/chancery/runtime/internal/evaluate"
	"github.com/chancery-gateway/chancery/runtime/internal/evaluate/salvage"
	"github.com/chancery-gateway/chancery/runtime/internal/modules"
	"github.com/chancery-gateway/chancery/runtime/internal/proxy/fence"
	"github.com/chancery-gateway/chancery/runtime/internal/proxy/jwks"
	"github.com/chancery-gateway/chancery/runtime/internal/proxy/passwords"
	"github.com/chancery-gateway/chancery/runtime/internal/proxy/responses"
	"github.com/chancery-gateway/chancery/runtime/internal/proxy/supervisor"
	"github.com/chancery-gateway/chancery/runtime/internal/server/health"
	"github.com/chancery-gateway/chancery/runtime/internal/server/metrics"
	"github.com/chancery-gateway/chancery/runtime/internal/server/pipeline"
	"github.com/chancery-gateway/chancery/runtime/internal/settings"
	"github.com/chancery-gateway/chancery/runtime/internal/system/memory"
	"github.com/chancery-gateway/chancery/runtime/internal/system/wakeup"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/envoy"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/xds"
)

// Source delivers snapshots until ctx ends, and resolves diagnostics to current file positions. *files.Source implements it.
type Source interface {
	Run(ctx context.Context, deliver func(*snapshot.Snapshot)) error
	Resolve([]snapshot.Diagnostic)
}

// Options configure Run.
type Options struct {
	Settings *settings.Settings
	Version  string
	Source   Source
	// ClusterStale, if set, returns for how long errors from the API server have kept Source from following the cluster, and
	// diagnostics for them. See kube.Source.Stale.
	ClusterStale func() (time.Duration, []snapshot.Diagnostic)
	// ClusterBehind, if set, reports whether Source may have missed edits that other replicas have. See kube.Source.Behind.
	ClusterBehind func() bool
	// Webhook is nil unless the process serves the admission webhook.
	Webhook Webhook
	// NewCompiler returns a compiler with empty caches.
	NewCompiler func() pipeline.Compiler
	// Envoy is the binary to run, "" for none.
	Envoy string
	// StateDir holds the last known good state. It must be specific to Source.
	StateDir string
	Log      *slog.Logger
	// Changed receives the diagnostics that appear and disappear. Ready, which may be nil, is called once, when the readiness
	// check first passes.
	Changed func(appeared, vanished []snapshot.Diagnostic)
	Ready   func(at Addresses)
	// Observe, which may be nil, receives the current state after each change. Calls do not overlap.
	Observe func(Observation)
	// Recorder, which may be nil, keeps the audit record.
	Recorder recent.Recorder
	// Coverage, which may be nil, receives the objects of each policy.
	Coverage *coverage.Live
	// Validating, which may be nil, receives the validator each time that one starts.
	Validating func(evaluate.Validator)
	// Collectors add metrics to /metrics. Policies, which may be nil, returns the policy status for /ambassador/v0/diag/.
	Collectors []prometheus.Collector
	Policies   func() any
	// PolicyActions, which may be nil, handles an operator's POST /ambassador/v0/policies/{action}.
	PolicyActions http.Handler
	// Modules, which may be nil, are the WebAssembly modules that extend the compiler.
	Modules *modules.Modules
	// Snapshots serves the source's snapshots on snapshot-address and snapshot-external-address. Posted, which may be nil, handles
	// the snapshots that local programs post.
	Snapshots bool
	Posted    http.Handler
	// EnvoyOutput receives Envoy's standard output (access logs); nil selects that of this process.
	EnvoyOutput io.Writer
	// Replica shares state with the other replicas in a cluster; it is nil elsewhere.
	Replica *replicas.Replica
	// Fallbacks passes previous versions to the compilers of NewCompiler and to Replica.
	Fallbacks *evaluate.Shared
	// FleetTLS, if set, replaces the certificate files of --fleet-address. The process is not ready while it returns an error.
	FleetTLS func() (*tls.Config, error)
}

// Observation has the latest compile result and all current diagnostics. Answered has the Gateway API statuses of the last
// configuration that Envoy has ACKed or NACKed.
type Observation struct {
	Result   *translators.Result
	Findings []snapshot.Diagnostic
	Answered []*ir.Status
	// ConnectedPools has the pools of which an Envoy is connected to some replica. The main pool is "".
	ConnectedPools map[string]bool
	// Newest returns the source's latest snapshot, or nil. A change of only endpoints causes no observation.
	Newest func() *snapshot.Snapshot
	// LostHosts returns the served hosts that their certificates no longer name. They expire without an observation.
	LostHosts func() []certnames.Loss
	// LostGuards returns the recent edits that have removed a guard.
	LostGuards func() []recent.LostGuards
}

// Addresses are the listen addresses of the gateway's own servers.
type Addresses struct {
	ADS, Health net.Addr
}

// Gateway is a running control plane.
type Gateway struct {
	options   Options
	binary    string // Envoy's path, also if it only validates; options.Envoy is then empty
	settings  *settings.Settings
	log       *slog.Logger
	booted    time.Time
	metrics   *metrics.Metrics
	server    *xds.Server
	pipeline  *pipeline.Pipeline
	history   *recent.History
	keys      *jwks.Cache
	addresses Addresses
	identity  tls.Certificate // authenticates the supervised Envoy
	fence     *fence.Fence    // nil without a supervised Envoy

	passwords      *passwords.Verifier
	passwordSocket net.Listener // nil without a supervised Envoy

	firstPublished chan struct{} // closed after the first publication
	firstOnce      sync.Once
	stopping       atomic.Bool
	acked          atomic.Bool
	stale          atomic.Bool  // the served configuration is from an earlier run
	updated        atomic.Int64 // time of the last publication, Unix nanoseconds
	acksChanged    chan struct{}
	saveDue        chan struct{}
	lastQueued     chan uint64
	newest         atomic.Pointer[snapshot.Snapshot]
	peers          atomic.Pointer[[]replicas.Status]
	responses      responses.Reader
	bootstrapDue   chan struct{}               // the bootstrap may have changed
	fleet          func(context.Context) error // serves remote Envoy proxies; nil without --fleet-address
	validation     *validation                 // also set without a validator; see validation.enabled
	statsd         *statsdSink                 // nil unless the StatsD host is a name to resolve

	// saved is the content of the last known good file, or nil. After loadLastGood, only saveLastGood uses it.
	saved ir.ResourceSet
	// endpointsDue is the earliest time at which a change of endpoints alone is saved. Only keepLastGood uses it.
	endpointsDue time.Time

	// bootstrapMu guards unsavedBootstrap, which is nil unless its last write has failed.
	bootstrapMu      sync.Mutex
	unsavedBootstrap []byte

	// Only checkRemoteBootstrap uses these.
	startupRuntime  map[string]any
	runtimeOutdated bool

	// observeMu serializes observe. Lock it before mu.
	observeMu sync.Mutex

	// mu guards the remaining fields. Server.Acknowledged is polled while it is held.
	mu               sync.Mutex
	supervisor       *supervisor.Supervisor
	envoyVersion     string // Envoy's
	programs         programHistory
	statuses         statusQueue
	connectedPools   map[string]bool
	runningBootstrap []byte // as Envoy was started with it, before secureBootstrap
}

// InUse is the error for an address on which the gateway cannot listen.
type InUse struct {
	What, Address, Setting string
	Err                    error
}

// Error names the address and the setting that changes it.
func (e *InUse) Error() string {
	if errors.Is(e.Err, syscall.EADDRINUSE) {
		return fmt.Sprintf("%s %s is in use by another program; stop it, or choose another address with --%s", e.What, e.Address, e.Setting)
	}
	return fmt.Sprintf("%s %s cannot be used: %v; choose another with --%s", e.What, e.Address, e.Err, e.Setting)
}

// Unwrap returns the system's error.
func (e *InUse) Unwrap() error { return e.Err }

// Run runs the gateway until ctx ends, then shuts it down in order and returns nil. It returns an *InUse if it cannot listen on an
// address, and another error if a component fails.
func Run(ctx context.Context, o Options) error {
	s, binary := o.Settings, o.Envoy
	if s.ControlPlaneOnly {
		o.Envoy = ""
	}
	g := &Gateway{
		binary: binary, options: o, settings: s, log: o.Log, booted: time.Now(), metrics: metrics.New(o.Version), passwords: passwords.New(),
		firstPublished: make(chan struct{}), acksChanged: make(chan struct{}, 1), saveDue: make(chan struct{}, 1), lastQueued: make(chan uint64, 1), bootstrapDue: make(chan struct{}, 1),
		connectedPools: map[string]bool{},
	}
	g.statsd = newStatsdSink(s.StatsdHost, s.Statsd && o.Envoy != "")
	if s.Statsd && binary == "" {
		o.Log.Warn("--statsd has no effect with --envoy none; configure the StatsD sink in each proxy's bootstrap")
	}
	history := recent.Options{PlatformNamespaces: s.PlatformNamespaces(), Recorder: o.Recorder, Log: o.Log, Unreadable: salvage.Unreadable}
	if o.Modules != nil {
		g.metrics.Register(o.Modules.Collector())
		history.Modules = o.Modules
	}
	g.history = recent.New(history)
	g.metrics.Register(g.Collector())
	for _, c := range o.Collectors {
		g.metrics.Register(c)
	}
	ads, err := listen("tcp", s.ADSAddress, "the xDS address", "ads-address")
	if err != nil {
		return err
	}
	defer ads.Close()
	probes, err := listenHealth(s)
	if err != nil {
		return err
	}
	defer probes.Close()
	fleet, err := g.listenFleet()
	if err != nil {
		return err
	}
	if fleet != nil {
		defer fleet.Close()
	}
	g.addresses = Addresses{ads.Addr(), probes.Addr()}
	if at, ok := probes.Addr().(*net.TCPAddr); ok {
		s.HealthPort = at.Port // resolves port 0
	}
	if g.hasOrphan(ctx) {
		defer g.stopOrphan(ctx)
	} else if o.Envoy != "" {
		if err := checkEnvoyPorts(s); err != nil {
			return err
		}
	}
	if err := g.restrictAccess(); err != nil {
		return err
	}
	defer g.listenPasswords()()
	g.server = g.newServer(xds.Options{
		Logger: o.Log, RemovalGrace: s.DrainTime, Warm: g.warmClusters,
		Fit: envoy.Fit, MergeExtension: envoy.MergeSlot, PruneExtension: envoy.PruneSlot,
		CurrentFilter: envoy.CurrentFilter,
		OnStatus:      func() { g.onACKChange(0) },
		OnSent:        g.onSent,
		OnACK:         func(a xds.ACK) { g.onACKChange(a.Took) },
		OnNACK: func(n xds.NACK) {
			g.metrics.Refused()
			g.log.Error("Envoy rejected a resource", "node", n.Node, "type", n.Type, "names", n.Names, "text", n.Text)
		},
	})
	if !s.ControlPlaneOnly { // A remote proxy may already have a newer configuration from another replica.
		g.loadLastGood()
	}
	g.validation = g.newValidation()
	defer g.validation.close()
	g.keys = g.newKeyCache()
	g.pipeline = pipeline.New(pipeline.Options{
		NewCompiler: g.newCompiler, Cold: !s.FastReconfigure, Publisher: g.server, Fallback: g.validation.fallback, Metrics: g.metrics, Log: o.Log,
		Resolve: o.Source.Resolve, Changed: g.onDiagnosticsChanged, Published: g.onPublished,
		Acknowledged: g.server.Acknowledged, MaxDelay: s.ReconfigMaxDelay, Coverage: o.Coverage, History: g.history,
	})
	if fleet != nil {
		g.fleet = func(ctx context.Context) error { return g.serveFleet(ctx, fleet) }
	}
	snapshots, err := g.listenForSnapshots()
	if err != nil {
		return err
	}
	return g.run(ctx, ads, probes, snapshots)
}

// run starts the components. At shutdown Envoy drains first, because it needs the other components until it exits.
func (g *Gateway) run(ctx context.Context, ads, probes net.Listener, snapshots []net.Listener) error {
	background, stopBackground := context.WithCancel(context.WithoutCancel(ctx))
	var components sync.WaitGroup
	failed := make(chan error, 8)
	start := func(name string, f func(context.Context) error) {
		components.Go(func() {
			if err := f(background); err != nil && background.Err() == nil {
				failed <- fmt.Errorf("%s: %w", name, err)
			}
		})
	}
	container := memory.NewMonitor(g.log)
	g.metrics.Register(container)
	components.Go(func() { container.Run(background) })
	start("xDS server", func(ctx context.Context) error { return g.serveADS(ctx, ads) })
	if g.fleet != nil {
		start("fleet xDS server", g.fleet)
	}
	if g.passwordSocket != nil {
		start("password verifier and rate limit counter", func(ctx context.Context) error { return serveGuards(ctx, g.passwordSocket, g.passwords) })
	}
	shutdown := health.NewShutdown(ctx, g.settings.ShutdownDelay)
	start("health server", func(ctx context.Context) error { return health.Serve(ctx, probes, g.handler(shutdown)) })
	start("pipeline", func(ctx context.Context) error { g.pipeline.Run(ctx); return nil })
	start("source", func(ctx context.Context) error {
		return g.options.Source.Run(ctx, func(s *snapshot.Snapshot) {
			if g.newest.Swap(s) == nil && g.options.Replica != nil {
				g.options.Replica.AwaitState(ctx)
			}
			g.followNodeZones(s)
			g.pipeline.Deliver(s)
		})
	})
	if g.options.ClusterStale != nil {
		start("API server monitor", g.reportClusterErrors)
	}
	if g.options.Replica != nil {
		start("shared state", g.shareState)
	}
	for _, s := range snapshots {
		start("snapshot server", func(ctx context.Context) error { return health.Serve(ctx, s, g.snapshotHandler()) })
	}
	start("xDS acknowledgements", g.followACKs)
	start("publications", g.followPublications)
	start("recent changes", g.history.Run)
	start("state directory", g.keepLastGood)
	start("validation results", g.validation.keepResults)
	start("bootstrap watcher", g.followBootstrap)
	start("Envoy version check", g.checkEnvoyVersion)
	start("port check", g.watchPortConflicts)
	start("JWT keys", g.keys.Run)
	if g.statsd != nil {
		start("StatsD lookup", g.followStatsdSink)
	}
	start("bootstrap validation", g.validateBootstrap)
	if m := g.options.Modules; m != nil {
		start("modules", func(ctx context.Context) error {
			return m.Run(ctx, func(found []snapshot.Diagnostic) { g.pipeline.Add("modules", found) })
		})
	}
	if g.options.Ready != nil {
		start("readiness", func(ctx context.Context) error { g.notifyReady(ctx); return nil })
	}
	envoyDone := make(chan error, 1)
	envoyCtx, stop := context.WithCancelCause(ctx)
	components.Go(func() { logReadiness(envoyCtx, g.log, g.isReady) })
	if g.options.Envoy != "" {
		go func() { envoyDone <- g.supervise(envoyCtx) }()
	} else {
		go func() { g.awaitShutdown(envoyCtx); envoyDone <- nil }()
	}
	var err error
	select {
	case err = <-failed:
		stop(supervisor.ErrHurry)
		<-envoyDone
	case err = <-envoyDone:
	case <-ctx.Done():
		g.stopping.Store(true)
		g.log.Info("shutting down; waiting for in-flight requests")
		stop(context.Cause(ctx))
		err = <-envoyDone
	}
	stop(nil)
	stopBackground()
	components.Wait()
	g.log.Info("shutdown complete")
	return err
}

// listen opens a listener, or returns an *InUse.
func listen(network, address, what, setting string) (net.Listener, error) {
	l, err := fence.Listen(network, address)
	if err != nil {
		return nil, &InUse{What: what, Address: address, Setting: setting, Err: err}
	}
	return l, nil
}

func listenHealth(s *settings.Settings) (net.Listener, error) {
	network := map[string]string{"ipv4_only": "tcp4", "ipv6_only": "tcp6"}[s.HealthFamily]
	if network == "" {
		network = "tcp"
	}
	return listen(network, net.JoinHostPort(s.HealthAddress, strconv.Itoa(s.HealthPort)), "the health address", "health-port")
}

func checkEnvoyPorts(s *settings.Settings) error {
	return cmp.Or(checkPortFree(s.AdminPort, "Envoy's admin address", "admin-port"), checkPortFree(s.ReadyPort, "Envoy's ready address", "ready-port"))
}

// checkPortFree checks that Envoy will be able to bind a loopback port.
func checkPortFree(port int, what, setting string) error {
	l, err := listen("tcp", loopback(port), what, setting)
	if err != nil {
		return err
	}
	return l.Close()
}

// onDiagnosticsChanged is the pipeline's callback for diagnostics that appeared or disappeared.
func (g *Gateway) onDiagnosticsChanged(appeared, vanished []snapshot.Diagnostic) {
	if g.options.Changed != nil {
		g.options.Changed(appeared, vanished)
	}
	g.observe()
}

// observe passes the current state to Options.Observe. The observer keeps only the last observation, so one that was read
// earlier must not arrive later: a Gateway would then stay without its Programmed condition until the next edit.
func (g *Gateway) observe() {
	g.observeMu.Lock()
	defer g.observeMu.Unlock()
	r := g.pipeline.Result()
	if g.options.Observe == nil || r == nil {
		return
	}
	g.mu.Lock()
	answered, pools := g.statuses.answered, g.connectedPools
	g.mu.Unlock()
	g.options.Observe(Observation{r, g.pipeline.Findings(), answered, pools, g.newest.Load, g.history.LostHosts, g.history.LostGuards})
}

// onPublished is the pipeline's callback for each publication. publication is 0 for an endpoint update.
func (g *Gateway) onPublished(r *translators.Result, publication uint64) {
	if publication > 0 {
		g.passwords.Update(envoy.PasswordFiles(r.Resources))
		g.recordPublished(r.Program, publication)
		g.keys.Follow(r)
		g.queueStatuses(r, publication)
		g.observe()
		g.checkBootstrapSoon()
		if g.settings.ControlPlaneOnly {
			g.checkRemoteBootstrap(r)
			g.onACKChange(0) // There may be no proxy to wait for.
		}
	}
	g.updated.Store(time.Now().UnixNano())
	g.firstOnce.Do(func() {
		g.stale.Store(false)
		close(g.firstPublished)
	})
	wakeup.Signal(g.saveDue)
}
