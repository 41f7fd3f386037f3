// Package kube produces snapshots by watching a Kubernetes API server. Each object is decoded on arrival and kept only in decoded
// form. A watch that fails, expires or restarts never shrinks the snapshot: an object is removed only when the API server reports
// that it is gone.
package kube

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/go-logr/logr"
	"golang.org/x/time/rate"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/metadata"
	"k8s.io/client-go/rest"
	"k8s.io/klog/v2"

	"github.com/chancery-gateway/chancery/snapshot"
)

// Options configure a Source. Config is required.
type Options struct {
	// Config is the client configuration for the API server.
	Config *rest.Config
	// Namespace restricts all namespaced kinds to one namespace; "" means all. If it is set, Namespaces are not read, and the only
	// IngressClass is "chancery", without the annotations that apply it to Ingresses without a class.
	Namespace string
	// OwnNamespace is the namespace that Chancery runs in. While it terminates, snapshots keep its deleted objects. They omit the
	// objects of any other terminating namespace.
	OwnNamespace string
	// SecretNamespace restricts only Secrets.
	SecretNamespace string
	// SecretBinding is the name of a RoleBinding. In addition to those of SecretNamespace, the Secrets of each namespace that has
	// it are read. Snapshots record these namespaces; see package secretreach.
	SecretBinding string
	// LabelSelector and FieldSelector are added to queries, like Emissary's AMBASSADOR_LABEL_SELECTOR and
	// AMBASSADOR_FIELD_SELECTOR. The first does not apply to Namespaces and other gateways' policies, the second not to
	// cluster-scoped kinds, and neither to the addresses of Pods.
	LabelSelector, FieldSelector string
	// Knative watches Knative's Ingresses too.
	Knative bool
	// Pods adds the addresses of the cluster's Pods to the result of List. A Source has WatchPods instead.
	Pods bool
	// Fallback has the namespaces in which List reads a kind that it may not list in the whole cluster. They are separated by
	// spaces, because Options must stay comparable.
	Fallback string
	// AllSecrets reads the content of every Secret, because a name may be computed. See also Mentions.
	AllSecrets bool
	// Patience is how long a snapshot waits for a Secret that is mentioned in it for the first time; default 3 s. It waits at most
	// three times as long for all of them. The first snapshot must not close what an earlier run has served, so it waits
	// until they are read or RBAC denies that.
	Patience time.Duration
	// MinInterval, if set, is the minimum time between snapshots under continuous change. Endpoint changes and the first few other
	// changes do not wait for it. By default the consumer does the pacing.
	MinInterval time.Duration
	// Rescan is the interval of periodic discovery; default 30 s. CRD changes also trigger discovery.
	Rescan time.Duration
	// StateDir, if set, is where the source records which kinds it has listed, so that the next process waits for them.
	StateDir string
	// Logger receives errors about kinds that cannot be watched; default slog.Default.
	Logger *slog.Logger
}

// Source keeps a current snapshot of a cluster.
type Source struct {
	options   Options
	client    dynamic.Interface
	shallow   dynamic.Interface // for lists and watches; see shallowDecoder
	metadata  metadata.Interface
	discovery *discovery.DiscoveryClient
	log       *slog.Logger
	state     *clusterState

	wake         chan struct{} // there may be a new snapshot
	discoveryDue chan struct{} // the served kinds may have changed
	ping         chan struct{} // a request has failed, so the API server may be down
	getSlots     chan struct{} // semaphore for concurrent reads of Secrets

	// requestPods closes podsRequested.
	requestPods   func()
	podsRequested chan struct{}

	// listedBefore has the kinds, as "plural.group", that the previous process had listed.
	listedBefore []string
	// listedWarning limits the log of a failed write of those kinds, which every snapshot repeats.
	listedWarning sync.Once
	// servedElsewhere is the argument of RequireKinds, or nil.
	servedElsewhere func(ctx context.Context, kind string) bool
	// statusChanged is the argument of OnStatusChange, or nil.
	statusChanged func(snapshot.Ref, string)
	// awaitMentions is the argument of BeforeFirstSnapshot, or nil once Run has called it.
	awaitMentions func(context.Context)
	// started is set once a snapshot has been delivered, and delivering while one is derived and delivered.
	started, delivering atomic.Bool

	// mu guards the failures, caughtUpAt and extra. It is never held together with state.mu.
	mu sync.Mutex
	// outage, livenessFailure and discoveryFailure are set while /version, /livez and discovery fail.
	outage, livenessFailure, discoveryFailure *failure
	// caughtUpAt is the time by which the watches have resumed after the last outage.
	caughtUpAt time.Time

	extra   extraKinds
	running sync.WaitGroup
}

// New returns a source that does nothing until Run. It fails if the client configuration is invalid.
func New(o Options) (*Source, error) {
	config := rest.CopyConfig(o.Config)
	config.QPS = -1 // there are few requests, and throttling them at start-up would delay serving
	config.Wrap(func(next http.RoundTripper) http.RoundTripper { return retryFilter{next} })
	s := &Source{options: o, log: o.Logger, state: newClusterState(), wake: make(chan struct{}, 1), discoveryDue: make(chan struct{}, 1), getSlots: make(chan struct{}, 16)}
	s.podsRequested, s.ping = make(chan struct{}), make(chan struct{}, 1)
	s.requestPods = sync.OnceFunc(func() { close(s.podsRequested) })
	if s.options.Patience <= 0 {
		s.options.Patience = 3 * time.Second
	}
	if s.options.Rescan <= 0 {
		s.options.Rescan = 30 * time.Second
	}
	if s.log == nil {
		s.log = slog.Default()
	}
	s.state.ownNamespace = o.OwnNamespace
	s.listedBefore = s.readListed()
	client, err := rest.HTTPClientFor(config)
	if err != nil {
		return nil, fmt.Errorf("creating the Kubernetes client: %w", err)
	}
	if s.client, err = dynamic.NewForConfigAndClient(config, client); err != nil {
		return nil, fmt.Errorf("creating the Kubernetes client: %w", err)
	}
	if s.shallow, err = newShallowClient(config, client); err != nil {
		return nil, fmt.Errorf("creating the Kubernetes client: %w", err)
	}
	if s.metadata, err = metadata.NewForConfigAndClient(config, client); err != nil {
		return nil, fmt.Errorf("creating the Kubernetes client: %w", err)
	}
	if s.discovery, err = discovery.NewDiscoveryClientForConfigAndClient(config, client); err != nil {
		return nil, fmt.Errorf("creating the Kubernetes client: %w", err)
	}
	return s, nil
}

// Run delivers a first snapshot once every kind has been listed, and another after each change, until the context ends. It then
// returns nil. An error about a kind that has been listed does not cause a snapshot; see Stale. After an outage of the API server,
// the next snapshot waits for the interrupted watches, but at most 20 s after the first has resumed.
func (s *Source) Run(ctx context.Context, deliver func(*snapshot.Snapshot)) error {
	ctx, cancel := context.WithCancel(klog.NewContext(ctx, logr.FromSlogHandler(debugOnlyHandler{s.log.Handler()})))
	defer s.running.Wait()
	defer cancel()
	s.running.Go(func() { s.watchPodsOnRequest(ctx) })
	s.running.Go(func() { s.probe(ctx) })
	s.running.Go(func() { s.probeLiveness(ctx) })
	s.watchBindings(ctx)
	discovered := make(chan struct{})
	s.running.Go(func() { s.discover(ctx, func() { close(discovered) }) })
	select {
	case <-ctx.Done():
		return nil
	case <-discovered:
	}
	timer := time.NewTimer(0)
	defer timer.Stop()
	var notBefore time.Time // deriving snapshots blocks the watches, so it may take at most half of the time
	pace := rate.NewLimiter(rate.Every(s.options.MinInterval), burst)
	recorded := s.listedBefore
	var waitingSince time.Time // zero unless the next snapshot waits for Secrets
	for first := true; ; {
		select {
		case <-ctx.Done():
			return nil
		case <-s.wake:
		case <-timer.C:
		}
		wait, endpointsOnly := time.Until(notBefore), s.state.endpointsOnly()
		if short := 1 - pace.Tokens(); short > 0 && !endpointsOnly {
			wait = max(wait, time.Duration(short*float64(s.options.MinInterval)))
		}
		if wait > 0 {
			timer.Reset(wait)
			continue
		}
		if first && !s.prepareFirstSnapshot(ctx) {
			continue
		}
		if s.state.isResuming() {
			waitingSince = time.Time{} // The edits of an outage get the whole wait for their Secrets.
			s.prolongCatchUp()
			timer.Reset(resumePoll)
			continue
		}
		recorded = s.recordListed(recorded)
		due, started := s.takeDueDelivery(), time.Now()
		s.delivering.Store(true)
		waitingSince = cmp.Or(waitingSince, started)
		current, changed, wait := s.state.snapshotOrWait(s.options.Patience, waitingSince)
		if wait > 0 {
			s.restoreDueDelivery(due)
			s.delivering.Store(false)
			timer.Reset(wait)
			continue
		}
		waitingSince = time.Time{}
		if changed || first || due {
			if !endpointsOnly {
				pace.Allow()
			}
			notBefore, first = time.Now().Add(time.Since(started)), false
			s.started.Store(true)
			deliver(current)
		}
		s.delivering.Store(false)
	}
}

// prepareFirstSnapshot reports whether the kinds have been listed and the mentioned Secrets have been read.
func (s *Source) prepareFirstSnapshot(ctx context.Context) bool {
	if s.awaitMentions != nil && s.settled() {
		s.awaitMentions(ctx)
		s.awaitMentions = nil
	}
	return ctx.Err() == nil && s.awaitMentions == nil && s.settled() && s.state.secretsSettled()
}

// burst is the number of snapshots after an idle period that do not wait for MinInterval.
const burst = 5

// settled reports whether snapshots need not wait for any query.
func (s *Source) settled() bool {
	s.state.mu.Lock()
	defer s.state.mu.Unlock()
	for q := range s.state.queries {
		if !q.settled() || q.expired() && s.isFallbackPending(q.kind.GroupKind()) {
			return false
		}
	}
	return true
}

// isFallbackPending reports whether k has a fallback kind whose query has not started yet. The caller holds state.mu.
func (s *Source) isFallbackPending(k snapshot.GroupKind) bool {
	i := slices.IndexFunc(resources, func(r *Resource) bool { return r.fallbackFor == k })
	if i < 0 {
		return false
	}
	for q := range s.state.queries {
		if q.kind == resources[i] {
			return false
		}
	}
	return true
}

// Resolve does nothing, because objects from a cluster have no file position.
func (s *Source) Resolve([]snapshot.Diagnostic) {}

// namespaceOf returns the namespace that queries of a kind are restricted to, or "" for all.
func (s *Source) namespaceOf(r *Resource) string {
	switch {
	case r.Cluster, r == boundSecrets:
		return ""
	case s.options.Namespace == "" && r.GroupKind() == snapshot.KindSecret:
		return s.options.SecretNamespace
	}
	return s.options.Namespace
}

// notify makes Run check for a new snapshot.
func (s *Source) notify() { trySend(s.wake) }

// rediscover triggers discovery.
func (s *Source) rediscover() { trySend(s.discoveryDue) }

func trySend(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// debugOnlyHandler drops client-go's log records unless debug logging is enabled.
type debugOnlyHandler struct{ slog.Handler }

// Enabled implements slog.Handler. client-go logs every failed attempt, which Stale reports once.
func (q debugOnlyHandler) Enabled(ctx context.Context, _ slog.Level) bool {
	return q.Handler.Enabled(ctx, slog.LevelDebug)
}

// Handle implements slog.Handler. client-go logs errors without calling Enabled.
func (q debugOnlyHandler) Handle(ctx context.Context, r slog.Record) error {
	if !q.Enabled(ctx, r.Level) {
		return nil
	}
	return q.Handler.Handle(ctx, r)
}

// WithAttrs implements slog.Handler.
func (q debugOnlyHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return debugOnlyHandler{q.Handler.WithAttrs(attrs)}
}
