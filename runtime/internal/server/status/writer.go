package status

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"iter"
	"log/slog"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/metadata"
	"k8s.io/client-go/rest"

	policy "github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/certnames"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/coverage"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/recent"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/serving"
	"github.com/chancery-gateway/chancery/runtime/internal/cluster/podinput"
	"github.com/chancery-gateway/chancery/runtime/internal/system/wakeup"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/delay"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// Options configure a Writer.
type Options struct {
	// Config is the client configuration for the API server.
	Config *rest.Config
	// ID is the installation's ambassador_id. Each ID has its own leader.
	ID string
	// Namespace is Chancery's own namespace, which holds the Lease.
	Namespace string
	// Identity identifies the replica; default is the host name and process ID.
	Identity string
	// Lease is the maximum time until an unresponsive leader is replaced; default 25 s.
	Lease time.Duration
	// Rate limits the requests per second; default 400.
	Rate float32
	// PublishAddresses are the IP addresses and host names for the status of Ingresses. Without any, they come from a Service:
	// PublishService ("namespace/name", or a name in Namespace), or else one in Namespace with the label
	// app.kubernetes.io/component: ambassador-service.
	PublishAddresses []string
	PublishService   string
	// ServiceTemplate names the Service in Namespace on which the Services of Gateways are modeled; "" provisions none.
	// LabelSelector is the selector that those Services must match to be read.
	ServiceTemplate, LabelSelector string
	// ServiceAnnotations are further annotations that those Services inherit. A key may end in "*".
	ServiceAnnotations []string
	// WatchesServices reports whether snapshots have all Services of a namespace; nil means that they have those of every namespace.
	WatchesServices func(namespace string) bool
	// Statuses, if set, returns the objects of a kind of route with their UID, generation and status, so that a new leader need
	// not list them. It returns nil if it cannot. Later changes must reach StatusChanged.
	Statuses func(snapshot.GroupKind) iter.Seq[*unstructured.Unstructured]
	// Knative means that Knative's Ingresses are served.
	Knative bool
	// ClusterDomain completes the Service name in their status; "" means "cluster.local".
	ClusterDomain string
	// PlatformNamespaces are the platform's namespaces in addition to Namespace. SingleNamespace means that no other one is read.
	PlatformNamespaces []string
	SingleNamespace    bool
	// Settings and HasPolicySources are published in TenantReports.
	Settings         map[string]string
	HasPolicySources bool
	// PodTranslators, if set, returns the translators that the cluster lacks, which the reports name too.
	PodTranslators func() []podinput.Translator
	Log            *slog.Logger
	// Coverage, which may be nil, supplies the counts of Policies.
	Coverage *coverage.Live
}

// Writer writes statuses while it is the leader.
type Writer struct {
	options  Options
	client   dynamic.Interface
	core     coreclient.ServicesGetter
	metadata metadata.Interface
	leading  atomic.Bool
	writes   atomic.Int64
	// incidentClient has its own rate limit, so that the Events of a thousand routes delay no status.
	incidentClient dynamic.Interface

	changed, gatewaysChanged chan struct{}

	// latest is outside mu, so that publishing a change does not wait for a pass over all objects.
	latest atomic.Pointer[Observation]
	// statusChanges has the last resourceVersion that StatusChanged got for each snapshot.Ref, until queueRepairs has handled it.
	statusChanges sync.Map

	// mu guards the remaining fields, except deferred.
	mu        sync.Mutex
	observed  *Observation // the observation from which wanted was derived
	routes    serving.Tracker
	generated generatedIndex
	// wanted is derived from the observation. If stale is set, another input has changed, and all of it must be derived again.
	// waiting holds the longest delay of the statuses that wait for Envoy's ACK or report a new problem, and held the time at which
	// a round first delayed each.
	wanted  map[snapshot.Ref]Outcome
	waiting map[snapshot.Ref]time.Duration
	held    map[snapshot.Ref]time.Time
	stale   bool
	inputs  inputs
	// secretWarnings and knativeDomain are the results of previousSecrets and serviceDomain for the observation.
	secretWarnings map[snapshot.Ref]string
	knativeDomain  string
	// policyCounts follow the observations with a delay.
	policyCounts map[snapshot.Ref]countedPolicy
	// pending are the objects whose wanted outcome may differ from the stored one.
	pending map[snapshot.Ref]bool
	// derived counts the derived outcomes, for tests.
	derived int
	// deferred are the objects that the last round left unwritten because it ended early. Only the goroutine of lead uses it.
	deferred map[snapshot.Ref]bool
	// stored has the outcomes that objects are known to report, because this replica read or wrote their status. It is reset on
	// becoming the leader. stray are the Foreign objects that still have entries of ours.
	stored map[snapshot.Ref]Outcome
	stray  map[snapshot.Ref]bool
	// announced has the outcome that the last Events of each custom object describe. It is reset together with stored.
	announced map[snapshot.Ref]Outcome
	// repairs is reset together with stored.
	repairs map[snapshot.Ref]repairState
	// noSubresource has the resources whose CRD lacked a status subresource, with the time of the last attempt.
	noSubresource map[schema.GroupVersionResource]time.Time
	// addresses is the JSON of the addresses for Ingresses; "" while they are unknown.
	addresses string
	// serviceStates holds the state of each Gateway's Service, once it has been reconciled.
	serviceStates map[types.NamespacedName]serviceState
	// unsupportedVersion is the result of checkBundleVersion.
	unsupportedVersion ir.Condition
}

// Observation is the gateway's current state.
type Observation struct {
	Snapshot *snapshot.Snapshot
	Findings []snapshot.Diagnostic
	// Statuses are the translator's statuses for Gateway API objects. Answered are those of the last configuration that Envoy has
	// fully ACKed or NACKed. Both are sorted, and equal statuses have the same pointer.
	Statuses, Answered []*ir.Status
	// ConnectedPools has the pools of which an Envoy is connected to some replica. The main pool is "". With nil, no status waits
	// for a pool.
	ConnectedPools map[string]bool
	// seenPools has the pools that were connected in this or an earlier observation.
	seenPools map[string]bool
	// Program is the linked IR. An Ingress without a route in it is not served.
	Program *ir.Program
	// Result is the compile that the fields above come from. Without it, routes report only their own diagnostics.
	Result *translators.Result
	// Newest, which may be nil, returns the latest snapshot or nil. Its endpoints can be newer than those of Result.
	Newest func() *snapshot.Snapshot
	// LostHosts, which may be nil, returns the served hosts that their certificates no longer name.
	LostHosts func() []certnames.Loss
	// LostGuards, which may be nil, returns the recent edits that have removed a guard.
	LostGuards func() []recent.LostGuards
	// Policies are the active policies, or nil.
	Policies *engine.Set
	// Exceptions are the valid PolicyExceptions, including those of the policy sources.
	Exceptions []*policy.Exception
	// LiveDigests are the digests of the live Wasm modules, by Translator.
	LiveDigests map[snapshot.Ref]string
	// Outdated are the Translators whose live Wasm module was loaded for an earlier spec.
	Outdated []snapshot.Ref
	// CustomKinds are the kinds that the live Wasm modules translate.
	CustomKinds []CustomKind
}

// New returns a writer that does nothing until Run.
func New(o Options) (*Writer, error) {
	if o.Identity == "" {
		host, err := os.Hostname()
		if err != nil {
			return nil, fmt.Errorf("reading the host name: %w", err)
		}
		o.Identity = fmt.Sprintf("%s-%d", host, os.Getpid())
	}
	if o.Lease <= 0 {
		o.Lease = 25 * time.Second
	}
	if o.Rate <= 0 {
		o.Rate = 400
	}
	config := rest.CopyConfig(o.Config)
	config.QPS, config.Burst = o.Rate, int(o.Rate)
	client, err := dynamic.NewForConfig(config)
	core, coreErr := coreclient.NewForConfig(config)
	meta, metaErr := metadata.NewForConfig(config)
	config.QPS, config.Burst = incidentRate, incidentRate
	incidentClient, incidentErr := dynamic.NewForConfig(config)
	if err := cmp.Or(err, coreErr, metaErr, incidentErr); err != nil {
		return nil, fmt.Errorf("creating the API server client: %w", err)
	}
	return &Writer{options: o, client: client, core: core, metadata: meta, incidentClient: incidentClient,
		changed: make(chan struct{}, 1), gatewaysChanged: make(chan struct{}, 1),
		noSubresource: map[schema.GroupVersionResource]time.Time{}, routes: serving.Tracker{Watched: o.WatchesServices}}, nil
}

// Leading reports whether this replica is the leader.
func (w *Writer) Leading() bool { return w.leading.Load() }

// Observe replaces the previous observation. It does not block.
func (w *Writer) Observe(o Observation) {
	o.rememberPools(w.latest.Load())
	w.latest.Store(&o)
	w.wake()
	wakeup.Signal(w.gatewaysChanged)
}

func (w *Writer) wake() { wakeup.Signal(w.changed) }

const (
	// batchDelay lets one round cover changes that arrive together.
	batchDelay = 100 * time.Millisecond
	// retryDelay is the time after which a failed request is retried.
	retryDelay = 2 * time.Second
	// writeWorkers is the number of objects that are written concurrently.
	writeWorkers = 4
	// roundBudget is how long a round continues although a change is pending. The next round starts with the new outcomes.
	roundBudget = 500 * time.Millisecond
)

// lead writes until ctx ends. There must be an observation.
func (w *Writer) lead(ctx context.Context) {
	w.mu.Lock()
	w.stored, w.stray, w.held = map[snapshot.Ref]Outcome{}, map[snapshot.Ref]bool{}, map[snapshot.Ref]time.Time{}
	w.serviceStates, w.stale, w.repairs = nil, true, map[snapshot.Ref]repairState{}
	w.announced = map[snapshot.Ref]Outcome{}
	w.mu.Unlock()
	w.leading.Store(true)
	defer w.leading.Store(false)
	var tasks sync.WaitGroup
	defer tasks.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	tasks.Go(func() { w.followAddresses(ctx) })
	tasks.Go(func() { w.followBundleVersion(ctx) })
	tasks.Go(func() { w.writePolicyReports(ctx) })
	tasks.Go(func() { w.writeTenantReports(ctx) })
	tasks.Go(func() { w.announceOutages(ctx) })
	tasks.Go(func() { w.announceIncidents(ctx) })
	if w.options.ServiceTemplate != "" {
		changed := make(chan struct{}, 1)
		tasks.Go(func() { w.watchServices(ctx, changed) })
		tasks.Go(func() { w.provisionServices(ctx, changed) })
	}
	// Without the counts, the first round would remove those of the previous leader.
	counts := w.options.Coverage.Report()
	w.setPolicyCounts(counts, time.Now())
	tasks.Go(func() { w.followPolicyCounts(ctx, counts) })
	w.loadStored(ctx)
	retry := time.NewTimer(0)
	defer retry.Stop()
	renewal := time.NewTicker(eventRenewal)
	defer renewal.Stop()
	repair := time.NewTicker(repairInterval)
	defer repair.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-w.changed:
		case <-retry.C:
		case <-renewal.C:
			w.renewWarnings()
		case <-repair.C:
			if !w.queueRepairs(time.Now()) {
				continue
			}
		}
		if !delay.Sleep(ctx, batchDelay) {
			return
		}
		if next := w.round(ctx); next > 0 {
			retry.Reset(next)
		}
	}
}

// round writes the outdated statuses: failures first, then new changes, those that an earlier round deferred, and repairs. That keeps a
// new object from waiting behind a backlog of thousands. It returns the time until the next round, or 0 to wait for a change.
func (w *Writer) round(ctx context.Context) time.Duration {
	w.mu.Lock()
	w.refreshWanted()
	todo, next := w.dueWrites()
	w.mu.Unlock()
	var failures atomic.Int64
	refs := make(chan snapshot.Ref)
	var working sync.WaitGroup
	for range min(writeWorkers, len(todo)) {
		working.Go(func() {
			for r := range refs {
				if err := w.write(ctx, r); err != nil && ctx.Err() == nil {
					failures.Add(1)
					w.options.Log.Warn("status cannot be written; retrying", "object", r.String(), "error", err)
				}
			}
		})
	}
	started := time.Now()
	w.deferred = nil
	for i, r := range todo {
		if ctx.Err() != nil {
			break
		}
		if len(w.changed) > 0 && time.Since(started) > roundBudget {
			w.deferred = make(map[snapshot.Ref]bool, len(todo)-i)
			for _, left := range todo[i:] {
				w.deferred[left] = true
			}
			break
		}
		refs <- r
	}
	close(refs)
	working.Wait()
	if failures.Load() > 0 && (next == 0 || next > retryDelay) {
		return retryDelay
	}
	return next
}

// dueWrites returns the objects to write now, in the order of round, and the time until a delayed one is due, or 0. The caller holds w.mu.
func (w *Writer) dueWrites() (todo []snapshot.Ref, next time.Duration) {
	ranks, pending := map[snapshot.Ref]int{}, map[snapshot.Ref]bool{} // a map that was large once is slow to iterate
	for r := range w.pending {
		if w.settle(r) {
			continue
		}
		pending[r] = true
		if left := w.remainingDelay(r); left == 0 {
			todo, ranks[r] = append(todo, r), w.rank(r)
		} else if next == 0 || left < next {
			next = left
		}
	}
	w.pending = pending
	slices.SortFunc(todo, func(a, b snapshot.Ref) int { return cmp.Or(cmp.Compare(ranks[a], ranks[b]), a.Compare(b)) })
	return todo, next
}

// settle reports whether an object needs no write, and then updates what is recorded about it.
func (w *Writer) settle(r snapshot.Ref) bool {
	want, exists := w.wanted[r]
	stored, known := w.stored[r]
	// The status of a Gateway API route does not report Envoy's ACK. A new leader would get every route when the first one arrives.
	if isGatewayRoute := r.Group == gatewayGroup && r.IsRoute(); isGatewayRoute && known {
		stored.Programmed = want.Programmed
		w.stored[r] = stored
	}
	switch {
	case !exists:
		delete(w.announced, r)
		delete(w.repairs, r)
		delete(w.stored, r)
		delete(w.stray, r)
		delete(w.held, r)
	case w.isStored(r, want):
		delete(w.held, r)
	case !known && want.Foreign && !w.stray[r] && !needsWarning(r, want):
		w.stored[r] = want // it has no entries of ours
	default:
		return false
	}
	return true
}

func (w *Writer) rank(r snapshot.Ref) int {
	switch want := w.wanted[r]; {
	case w.repairs[r].due && w.stored[r] == want:
		return 3 // another writer must not delay new outcomes
	case want.Fault != "" || want.problem.Reason != "":
		return 0
	case !w.deferred[r]:
		return 1
	}
	return 2
}

// compose returns the merge patch that makes an object's status report want.
func (w *Writer) compose(o *unstructured.Unstructured, r snapshot.Ref, want Outcome, s *snapshot.Snapshot) (patch map[string]any, transitioned, needed bool) {
	if want.withdrawn() {
		patch, needed = w.composeWithdrawal(o, r, s)
		return patch, false, needed
	}
	if want.isCustom() {
		patch, needed = composeCustom(o, want, time.Now())
		return patch, false, needed
	}
	if r.GroupKind() == ingress.Kind {
		patch, needed = composeIngress(o, want)
		return patch, false, needed
	}
	if r.GroupKind() == snapshot.KindKnativeIngress {
		patch, needed = composeKnative(o, want, time.Now())
		return patch, false, needed
	}
	if hasGatewayStatus(r.GroupKind()) {
		return composeGateway(o, composer{want: want, now: time.Now(), snapshot: s, id: w.options.ID, namespace: o.GetNamespace()})
	}
	return w.composeOwned(o, r, want)
}

// write updates one object's status. It changes only our fields, and uses the resourceVersion to detect concurrent writes.
func (w *Writer) write(ctx context.Context, r snapshot.Ref) error {
	for range 5 {
		w.mu.Lock()
		w.refreshWanted()
		want, exists := w.wanted[r]
		stored, known := w.stored[r]
		s := w.observed.Snapshot
		left, isStored := w.remainingDelay(r), w.isStored(r, want)
		w.mu.Unlock()
		if !exists || isStored || left > 0 { // the next round handles what has changed
			return nil
		}
		resource := byKind[r.GroupKind()].resource()
		if want.isCustom() {
			w.announce(ctx, r, want)
			if !want.custom.hasStatus {
				return nil
			}
			resource = schema.GroupVersionResource{Group: r.Group, Resource: want.custom.resource}
		}
		if version, err := schema.ParseGroupVersion(want.APIVersion); err == nil && version.Group == r.Group { // ignores a legacy name of the group
			resource.Version = version.Version
		}
		if w.lacksSubresource(resource) {
			return nil
		}
		client := w.client.Resource(resource).Namespace(r.Namespace)
		o, err := client.Get(ctx, r.Name, metav1.GetOptions{})
		if apierrors.IsNotFound(err) || err == nil && want.UID != "" && string(o.GetUID()) != want.UID {
			return nil // deleted; the next observation reflects that
		}
		if err != nil {
			return err
		}
		patch, transitioned, needed := w.compose(o, r, want, s)
		version, isRepair := o.GetResourceVersion(), known && stored == want
		if needed {
			text, err := json.Marshal(patch)
			if err != nil {
				return err
			}
			w.writes.Add(1)
			patched, err := client.Patch(ctx, r.Name, types.MergePatchType, text, metav1.PatchOptions{FieldManager: "chancery"}, "status")
			switch {
			case apierrors.IsConflict(err):
				continue
			case apierrors.IsNotFound(err):
				if _, err := client.Get(ctx, r.Name, metav1.GetOptions{}); err == nil {
					w.markNoSubresource(resource)
				}
				return nil
			case err != nil:
				return err
			}
			version = patched.GetResourceVersion()
			if isRepair && version != o.GetResourceVersion() { // a patch changes nothing if the CRD prunes its fields
				w.recordRepair(ctx, r, o)
			}
			if transitioned && !isRepair && !want.Foreign { // no Events for other controllers' objects
				w.event(ctx, o, statusNotice(r, patch, want))
			}
		}
		wasApplied := needed || known && !stored.withdrawn() // another installation may have written the status
		if want.withdrawn() && wasApplied {
			w.event(ctx, o, notice{reasonIgnored, want.ownership.ignored})
		}
		if !want.isCustom() {
			w.announceChange(ctx, o, stored, want)
		}
		w.mu.Lock()
		w.recordStored(r, want, version)
		w.mu.Unlock()
		return nil
	}
	return fmt.Errorf("too many conflicting updates")
}
