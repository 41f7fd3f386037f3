// Package replicas lets the replicas of an installation serve the same configuration. They share last known good versions, JWT keys and
// rollback decisions through Secrets, and each publishes its status in a Lease.
package replicas

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"
	coordination "k8s.io/client-go/kubernetes/typed/coordination/v1"
	"k8s.io/client-go/metadata"
	"k8s.io/client-go/rest"

	"github.com/chancery-gateway/chancery/runtime/internal/cluster/podinput"
	"github.com/chancery-gateway/chancery/runtime/internal/cluster/secretdata"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/delay"
)

var codeNotShared = snapshot.Notice.Code("CH-RUN-010", "Last known good versions are not shared between replicas",
	"The Secrets that hold them are inaccessible, damaged or full. A new pod responds with 404 or 503 where older pods serve a previous "+
		"version. Without the shared JWT keys, it rejects tokens until it reaches their issuer. When the Secrets for objects or keys "+
		"are full, the namespaces that use the most space lose entries first. When those for translators are full, the largest are "+
		"left out, and a new pod needs their sources.",
	"Apply the Role from the current chart or install manifest, and fix the rejected objects. The leader replaces damaged content.")

// The Secrets of each section. Their names are fixed, so that a Role can list them.
var (
	objectSecrets = secretNames("objects", 1)
	policySecrets = secretNames("policies", 2)
	moduleSecrets = secretNames("modules", 8)
	keySecrets    = secretNames("keys", 2)
)

func secretNames(section string, n int) (names []string) {
	for i := range n {
		names = append(names, fmt.Sprintf("chancery-last-good-%s-%d", section, i))
	}
	return names
}

// SecretNames returns the Secrets that a replica must be able to update and delete.
func SecretNames() []string {
	return slices.Concat(objectSecrets, policySecrets, moduleSecrets, keySecrets)
}

// Replica is this process's part in an installation.
type Replica struct {
	Objects, Policies, Modules, Keys *Section
	// Kinds returns the value for Member.Kinds. Replace it before Run.
	Kinds func() []string
	// Input returns the value for Member.Input, which is never nil. Replace it before Run.
	Input func() *podinput.Input

	self     Member
	leases   coordination.LeaseInterface
	secrets  metadata.ResourceInterface
	leaseErr error
	// pruned is when the Leases of killed replicas were last deleted.
	pruned time.Time
	// loaded is closed when the components have received the stored state.
	loaded chan struct{}
	// awaited is set by AwaitState.
	awaited atomic.Bool
}

// New returns the replica that self describes. instance distinguishes processes with the same name.
func New(config *rest.Config, self Member, instance string) (*Replica, error) {
	config = rest.CopyConfig(config)
	config.QPS, config.Burst = 20, 50
	client, dynamicErr := dynamic.NewForConfig(config)
	names, metadataErr := metadata.NewForConfig(config)
	leases, leaseErr := coordination.NewForConfig(config)
	if err := cmp.Or(dynamicErr, metadataErr, leaseErr); err != nil {
		return nil, err
	}
	section := func(names []string) *Section {
		s := &Section{store: store{key: shortHash(self.AmbassadorID) + ".tar.gz"}}
		for _, name := range names {
			s.store.secrets = append(s.store.secrets, secretdata.Secret{Client: client, Namespace: self.Namespace, Name: name})
		}
		return s
	}
	keys := section(keySecrets)
	keys.store.needsUpdates = true // A new pod would otherwise accept keys that the issuer has revoked.
	self.Started, self.lease = time.Now(), "chancery-replica-"+shortHash(self.Name+"\x00"+instance)
	self.Input = &podinput.Input{}
	return &Replica{
		Objects: section(objectSecrets), Policies: section(policySecrets), Modules: section(moduleSecrets), Keys: keys,
		Kinds: func() []string { return nil },
		Input: func() *podinput.Input { return &podinput.Input{} },
		self:  self, leases: leases.Leases(self.Namespace), loaded: make(chan struct{}),
		secrets: names.Resource(schema.GroupVersionResource{Version: "v1", Resource: "secrets"}).Namespace(self.Namespace),
	}, nil
}

func shortHash(text string) string { return fmt.Sprintf("%.6x", sha256.Sum256([]byte(text))) }

func (r *Replica) sections() []*Section { return []*Section{r.Objects, r.Policies, r.Modules, r.Keys} }

// Load reads the stored state once. It gives up soon, because a restarted container must serve during an API server outage.
func (r *Replica) Load(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	for _, s := range r.sections() {
		s.read(ctx)
	}
}

// AwaitState delays the first configuration until Run has applied the stored state, or RBAC has denied reading it. Call it once
// the cluster has been listed: before that, a 403 may come from an API server that is starting.
func (r *Replica) AwaitState(ctx context.Context) {
	r.awaited.Store(true)
	select {
	case <-r.loaded:
	case <-ctx.Done():
	}
}

// Run shares state until ctx ends. It calls report whenever the diagnostics about sharing change.
func (r *Replica) Run(ctx context.Context, status func() Status, report func([]snapshot.Diagnostic)) {
	var watching sync.WaitGroup
	defer watching.Wait()
	watching.Go(func() { r.watch(ctx) })
	loaded := false
	var reported []snapshot.Diagnostic
	for running := true; running; running = delay.Sleep(ctx, time.Second) {
		awaited := r.awaited.Load()
		if awaited && !loaded {
			for _, s := range r.sections() {
				s.retryAt = time.Time{}
			}
		}
		found := r.sync(ctx, status)
		isPending := func(s *Section) bool { return !s.known() && !(awaited && apierrors.IsForbidden(s.readErr)) }
		if !loaded && !slices.ContainsFunc(r.sections(), isPending) {
			loaded = true
			close(r.loaded)
		}
		if !slices.Equal(found, reported) && ctx.Err() == nil {
			reported = found
			report(found)
		}
	}
	leaving, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*time.Second)
	defer cancel()
	r.sync(leaving, status)
	_ = r.leases.Delete(leaving, r.self.lease, metav1.DeleteOptions{}) // Otherwise it expires.
}

func (r *Replica) sync(ctx context.Context, status func() Status) (found []snapshot.Diagnostic) {
	ctx, cancel := context.WithTimeout(ctx, leaseDuration-heartbeat)
	defer cancel()
	if r.isRenewalDue(status) {
		r.leaseErr = r.renew(ctx, status())
	}
	if time.Since(r.pruned) >= leaseRetention {
		_, _ = r.isLeader(ctx) // The next period tries again.
	}
	isLeader := sync.OnceValues(func() (bool, error) {
		if r.leaseErr != nil {
			return false, r.leaseErr
		}
		return r.isLeader(ctx)
	})
	for _, s := range r.sections() {
		s.sync(ctx, isLeader)
		if problem := s.problem(); problem != "" {
			found = append(found, snapshot.Diagnostic{Severity: snapshot.Warning, Code: codeNotShared, Message: problem, Help: r.effectOfProblem(s)})
		}
	}
	return found
}

func (r *Replica) effectOfProblem(s *Section) string {
	if s == r.Keys {
		return "a new pod rejects JWTs until it reaches their issuer"
	}
	return "a new pod may not serve the previous versions that other pods serve"
}

// watch marks sections as outdated when their Secrets change. If watching fails, that amounts to polling.
func (r *Replica) watch(ctx context.Context) {
	for running := true; running; running = delay.Sleep(ctx, heartbeat) {
		w, err := r.secrets.Watch(ctx, metav1.ListOptions{FieldSelector: "type=" + secretdata.Type})
		for _, s := range r.sections() {
			s.outdated.Store(true)
		}
		if err != nil {
			continue
		}
		for event := range w.ResultChan() {
			o, ok := event.Object.(metav1.Object)
			for _, s := range r.sections() {
				if !ok || slices.ContainsFunc(s.store.secrets, func(secret secretdata.Secret) bool { return secret.Name == o.GetName() }) {
					s.outdated.Store(true)
				}
			}
		}
	}
}
