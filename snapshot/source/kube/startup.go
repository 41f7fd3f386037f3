package kube

import (
	"context"
	"path/filepath"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/chancery-gateway/chancery/snapshot/statefile"
)

// A first snapshot that lacks a kind removes or closes routes that the previous process or another replica serves. It therefore
// waits without limit, unless the error is likely to be permanent. These are the limits.
const (
	unlimited time.Duration = -1
	// confirmedWait applies if RBAC denies the kind or the API server does not have it.
	confirmedWait = 3 * time.Second
	// unconfirmedWait applies to a 403 if the access review fails too, as it does while an API server starts. It also applies to
	// other errors for the kinds of Wasm modules, whose conversion webhooks may depend on the gateway.
	unconfirmedWait = 30 * time.Second
	// revokedWait replaces the other limits for a kind that the previous process had listed.
	revokedWait = 10 * time.Minute
)

// cacheWait is how long a kind that was never listed may get 429 before snapshots report it.
const cacheWait = 10 * time.Second

// startup is the state of the wait for a kind or a Secret that has never been read. clusterState.mu guards it.
type startup struct {
	// wait is the limit for the last error, and deadline is its end. The deadline is zero if there is no limit.
	wait     time.Duration
	deadline time.Time
}

// limit sets the wait and reports whether it has changed. wake is called when it ends.
func (s *startup) limit(wait time.Duration, wake func()) bool {
	if wait == s.wait {
		return false
	}
	s.wait, s.deadline = wait, time.Time{}
	if wait != unlimited {
		s.deadline = time.Now().Add(wait)
		time.AfterFunc(wait, wake)
	}
	return true
}

func (s *startup) expired() bool { return !s.deadline.IsZero() && !time.Now().Before(s.deadline) }

// settled reports whether snapshots need not wait for the query. The caller holds clusterState.mu.
func (q *query) settled() bool {
	return q.synced || q.isDenied || q.problem != nil && (q.kind == pods || q.expired())
}

// definesPolicy reports whether treating the kind as empty would remove guardrails. An installation for a single namespace may
// lack the cluster-wide permission for Tenants, and has no other namespace to isolate.
func (q *query) definesPolicy() bool {
	return q.kind.Group == groupChancery && (q.kind.Kind == "Policy" || q.kind.Kind == "RoutePolicy" || q.kind.Kind == "Translator" || q.kind.Kind == "Tenant" && q.source.options.Namespace == "")
}

// concernsKind reports whether an error is the API server's response about the kind, as opposed to a failure of the connection,
// the credentials or the whole server, or a CRD that is being deleted.
func (q *query) concernsKind(err error) bool {
	if apierrors.IsNotFound(err) {
		return q.kind.builtIn
	}
	return apierrors.ReasonForError(err) != metav1.StatusReasonUnknown && !isExpiry(err) &&
		!apierrors.IsServiceUnavailable(err) && !apierrors.IsTimeout(err) && !apierrors.IsUnauthorized(err)
}

// recordUnlisted records an error about a kind that has never been listed. Snapshots report that its objects are unknown.
func (q *query) recordUnlisted(ctx context.Context, err error) {
	s, d := q.source, q.diagnostic(err)
	s.state.mu.Lock()
	wait, settled := q.wait, q.settled()
	// An API server returns 429 for a moment while it fills the cache of a kind, for example for a new CRD.
	counts := q.concernsKind(err) && (!apierrors.IsTooManyRequests(err) || q.failure.age() >= cacheWait)
	if !settled && !counts {
		q.limit(unlimited, nil)
	}
	s.state.mu.Unlock()
	if !counts {
		return
	}
	kind, required := q.resource.GroupResource().String(), false
	if !settled {
		wait = q.waitAfter(ctx, err)
		required = wait != unlimited && s.servedElsewhere != nil && s.servedElsewhere(ctx, kind)
	}
	if required {
		wait = unlimited
	}
	s.state.mu.Lock()
	defer s.state.mu.Unlock()
	if q.cancel == nil {
		return
	}
	isNew := q.problem == nil || q.problem.Code != d.Code
	if isNew {
		q.problem = &d
		s.notify()
	}
	wake := func() {
		s.notify()
		if q.kind.builtIn {
			s.rediscover() // another kind may be read in its place
		}
	}
	changed := q.limit(wait, wake) || isNew
	if !changed || q.kind == pods || s.started.Load() {
		return
	}
	switch {
	case required:
		s.log.Error("not ready: cannot list a kind that other replicas serve", "kind", kind, "error", d.Message, "help", d.Help)
	case q.definesPolicy():
		s.log.Error("not ready: cannot list a kind that configures guards", "kind", kind, "error", d.Message, "help", d.Help)
	case wait == unlimited:
		s.log.Warn("the first snapshot is waiting for a kind that cannot be listed", "kind", kind, "error", d.Message)
	default:
		s.log.Warn("the first snapshot is waiting for a kind that cannot be listed", "kind", kind, "for", wait, "error", d.Message)
	}
}

// RequireKinds makes the first snapshot wait for an unreadable kind, named "plural.group", for as long as servedElsewhere reports
// true for it. Call it before Run.
func (s *Source) RequireKinds(servedElsewhere func(ctx context.Context, kind string) bool) {
	s.servedElsewhere = servedElsewhere
}

// KindsInUse returns the kinds of which the source holds objects, as sorted "plural.group".
func (s *Source) KindsInUse() []string {
	return s.kindsWhere(func(q *query) bool { return len(q.objects) > 0 })
}

func (s *Source) kindsWhere(selects func(*query) bool) (kinds []string) {
	s.state.mu.Lock()
	defer s.state.mu.Unlock()
	for q := range s.state.queries {
		if selects(q) {
			kinds = append(kinds, q.resource.GroupResource().String())
		}
	}
	slices.Sort(kinds)
	return slices.Compact(kinds)
}

// waitAfter returns how long snapshots wait for the kind after this error.
func (q *query) waitAfter(ctx context.Context, err error) time.Duration {
	s := q.source
	switch {
	case q.definesPolicy() || q.kind == pods:
		return unlimited
	case apierrors.IsForbidden(err) && q.kind == roleBindings:
		return s.waitAfterDenial(ctx, "list", q.resource, "", s.options.SecretBinding)
	case apierrors.IsForbidden(err):
		return s.waitAfterDenial(ctx, "list", q.resource, s.namespaceOf(q.kind), "")
	case apierrors.IsNotFound(err) && s.lacks(ctx, q.resource):
		return s.unlessListedBefore(q.resource, confirmedWait)
	case q.kind.extra:
		return s.unlessListedBefore(q.resource, unconfirmedWait)
	}
	return unlimited
}

// waitAfterDenial returns how long snapshots wait after a 403.
func (s *Source) waitAfterDenial(ctx context.Context, verb string, r schema.GroupVersionResource, namespace, name string) time.Duration {
	switch allowed, err := s.isAllowed(ctx, verb, r, namespace, name); {
	case err != nil:
		return s.unlessListedBefore(r, unconfirmedWait)
	case allowed:
		return unlimited
	case verb == "get": // one Secret that was never readable must not delay every restart
		return confirmedWait
	}
	return s.unlessListedBefore(r, confirmedWait)
}

func (s *Source) unlessListedBefore(r schema.GroupVersionResource, wait time.Duration) time.Duration {
	if slices.Contains(s.listedBefore, r.GroupResource().String()) {
		return revokedWait
	}
	return wait
}

// lacks reports whether discovery confirms that the API server does not serve a resource.
func (s *Source) lacks(ctx context.Context, r schema.GroupVersionResource) bool {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	list, err := s.discovery.ServerResourcesForGroupVersionWithContext(ctx, r.GroupVersion().String())
	if err != nil {
		return apierrors.IsNotFound(err)
	}
	return !slices.ContainsFunc(list.APIResources, func(a metav1.APIResource) bool { return a.Name == r.Resource })
}

var accessReviews = schema.GroupVersionResource{Group: "authorization.k8s.io", Version: "v1", Resource: "selfsubjectaccessreviews"}

// isAllowed asks the API server whether it authorizes a request. By default, every authenticated user may ask.
func (s *Source) isAllowed(ctx context.Context, verb string, r schema.GroupVersionResource, namespace, name string) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	review, err := s.client.Resource(accessReviews).Create(ctx, &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": accessReviews.GroupVersion().String(), "kind": "SelfSubjectAccessReview",
		"spec": map[string]any{"resourceAttributes": map[string]any{"verb": verb, "group": r.Group, "resource": r.Resource, "namespace": namespace, "name": name}},
	}}, metav1.CreateOptions{})
	if err != nil {
		return false, err
	}
	allowed, _, err := unstructured.NestedBool(review.Object, "status", "allowed")
	return allowed, err
}

// isDenied reports whether err is a 403 for a cluster-wide request, and no access review contradicts it.
func (s *Source) isDenied(ctx context.Context, err error, verb string, r schema.GroupVersionResource) bool {
	if !apierrors.IsForbidden(err) {
		return false
	}
	allowed, _ := s.isAllowed(ctx, verb, r, "", "")
	return !allowed
}

// listedFile is the file in Options.StateDir that holds the sorted names of the listed kinds, as "plural.group".
const listedFile = "listed-kinds.json"

var listedFormat = statefile.Format{Name: "listed-kinds", Version: 1, Layout: statefile.JSONMember}

type listedKinds struct {
	Kinds []string `json:"kinds"`
}

// readListed returns the kinds that the previous process had listed.
func (s *Source) readListed() []string {
	if s.options.StateDir == "" {
		return nil
	}
	stored, err := statefile.ReadJSON[listedKinds](listedFormat, filepath.Join(s.options.StateDir, listedFile))
	if statefile.IsDamaged(err) {
		s.log.Warn("cannot read the listed kinds of the previous process", "error", err)
	}
	return stored.Kinds
}

// recordListed stores the listed kinds if they differ from the recorded ones, and returns the kinds that the file then has.
func (s *Source) recordListed(recorded []string) []string {
	dir := s.options.StateDir
	if dir == "" {
		return nil
	}
	kinds := s.kindsWhere(func(q *query) bool { return q.synced && q.cancel != nil })
	if slices.Equal(kinds, recorded) {
		return recorded
	}
	if err := listedFormat.WriteJSON(filepath.Join(dir, listedFile), listedKinds{kinds}); err != nil {
		s.listedWarning.Do(func() { s.log.Warn("cannot record the listed kinds; retrying", "error", err) })
		return recorded
	}
	return kinds
}
