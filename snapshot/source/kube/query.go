package kube

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/tools/cache"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/secretreach"
)

// query is one list and watch of one kind. It is the store of a client-go Reflector, which lists again after a failure, handles
// bookmarks, and never passes a partial list to the store.
type query struct {
	source   *Source
	kind     *Resource
	resource schema.GroupVersionResource
	fields   string
	// unconverted is set if the API server does not convert between versions.
	unconverted bool
	// boundNamespace is the namespace of a query for boundSecrets.
	boundNamespace string

	// context ends when the query is stopped.
	context context.Context

	// clusterState.mu guards the remaining fields. cancel is nil once the query has been stopped.
	cancel  context.CancelFunc
	objects map[string]*decodedObject
	// inherited is set while objects come from a stopped query. They must be decoded again even if their resourceVersion is
	// unchanged.
	inherited bool
	// synced is set once the kind has been listed, by this query or by the one that it replaces.
	synced bool
	// problem is the diagnostic that snapshots carry: the kind has never been listed, or its CRD has disappeared. Later stages
	// fail closed on it, so an error about a listed kind must never be stored here.
	problem *snapshot.Diagnostic
	// failure is set while requests fail.
	failure *failure
	// isBlind is set from a failed request until the query follows the kind again, unless the kind no longer exists.
	isBlind bool
	// following is set from a list or a resumed watch until the watch ends. interruptedAt is then the time of that end.
	following     bool
	interruptedAt time.Time
	// record is the secretreach.Record of a query for roleBindings or boundSecrets.
	record *decodedObject
	// isDenied is set if RBAC denied the first list of a bound namespace.
	isDenied bool
	startup
}

// run lists and watches until ctx ends.
func (q *query) run(ctx context.Context) {
	if q.kind.metadataOnly {
		q.runMetadata(ctx)
		return
	}
	client := q.source.shallow.Resource(q.resource)
	list, watcher := client.List, client.Watch
	if ns := q.source.namespaceOf(q.kind); ns != "" {
		list, watcher = client.Namespace(ns).List, client.Namespace(ns).Watch
	}
	q.listAndWatch(ctx, &unstructured.Unstructured{}, func(ctx context.Context, o metav1.ListOptions) (runtime.Object, error) { return list(ctx, o) }, watcher)
}

// listAndWatch runs a reflector for objects of the given type, and records the errors of its requests.
func (q *query) listAndWatch(ctx context.Context, of runtime.Object, list func(context.Context, metav1.ListOptions) (runtime.Object, error),
	watcher func(context.Context, metav1.ListOptions) (watch.Interface, error)) {
	lw := &cache.ListWatch{
		ListWithContextFunc: func(ctx context.Context, o metav1.ListOptions) (runtime.Object, error) {
			var attempt singleAttempt
			request, cancel := context.WithTimeout(attempt.in(ctx), listTimeout)
			defer cancel()
			l, err := list(request, q.withSelectors(o))
			if err != nil && !isOrdinaryExpiry(o, err) {
				q.recordError(ctx, err)
				attempt.honorRetryAfter(ctx, err)
			}
			return l, err
		},
		WatchFuncWithContext: func(ctx context.Context, o metav1.ListOptions) (watch.Interface, error) {
			var attempt singleAttempt
			w, err := watchWithTimeout(attempt.in(ctx), q.withSelectors(o), watcher)
			streamsList := o.SendInitialEvents != nil
			if err == nil {
				if !streamsList && attempt.accepted {
					q.recordResumed()
				}
				return &notifyingWatch{w, q.recordInterrupted}, nil
			}
			q.recordInterrupted()
			listFollows := streamsList && fallsBackToList(err)
			if !listFollows && !isOrdinaryExpiry(o, err) {
				q.recordError(ctx, err)
				attempt.honorRetryAfter(ctx, err)
			}
			return nil, err
		},
	}
	runReflector(ctx, lw, q.source.client, of, q, q.resource)
}

// withSelectors adds the field and label selectors to the options.
func (q *query) withSelectors(o metav1.ListOptions) metav1.ListOptions {
	var fields []string
	if q.fields != "" {
		fields = append(fields, q.fields)
	}
	if f := q.source.options.FieldSelector; f != "" && !q.kind.Cluster && q.kind != pods && q.kind != roleBindings {
		fields = append(fields, f)
	}
	if q.source.readsOnlyOwnClass(q.kind) {
		fields = append(fields, ownClassSelector)
	}
	o.FieldSelector = strings.Join(fields, ",")
	if !q.kind.unlabelled {
		o.LabelSelector = q.source.options.LabelSelector
	}
	return o
}

// recordResumed records that a watch continues from the last known resourceVersion.
func (q *query) recordResumed() {
	q.source.state.mu.Lock()
	defer q.source.state.mu.Unlock()
	q.markFollowing()
}

// recordError records a failed list or watch request. A kind that has been listed keeps its content, and snapshots do not change.
func (q *query) recordError(ctx context.Context, err error) {
	if ctx.Err() != nil {
		return
	}
	if q.isBoundDenial(err) {
		q.recordBoundDenial(ctx, err)
		return
	}
	q.source.probeSoon()
	if apierrors.IsNotFound(err) && !q.kind.builtIn {
		q.source.rediscover() // the CRD may have been deleted
	}
	cs := q.source.state
	cs.mu.Lock()
	q.failure = q.failure.continued(err)
	q.isBlind = !apierrors.IsNotFound(err)
	listed := q.synced
	cs.mu.Unlock()
	if !listed {
		q.recordUnlisted(ctx, err)
	}
}

// diagnostic describes an error of a request for the kind.
func (q *query) diagnostic(err error) snapshot.Diagnostic {
	code, problem := codeUnreadable, "cannot be read"
	if apierrors.IsForbidden(err) {
		code, problem = codeForbidden, "may not be read"
	} else if apierrors.IsNotFound(err) {
		problem = "are not served"
	}
	severity := snapshot.Warning
	if q.affectsRouting() {
		severity = snapshot.Error
	}
	return snapshot.Diagnostic{
		Severity: severity, Code: code, Object: snapshot.Ref{Group: q.kind.Group, Kind: q.kind.Kind}, APIVersion: q.resource.GroupVersion().String(),
		Message: fmt.Sprintf("%s %s: %v", q.resource.GroupResource(), problem, err), Help: code.Cure,
	}
}

// affectsRouting reports whether the Envoy configuration of every installation depends on this kind.
func (q *query) affectsRouting() bool {
	if q.source.readsOnlyOwnClass(q.kind) {
		return false // a role for one namespace may lack the cluster-wide permission
	}
	if q.kind.GroupKind() == snapshot.KindConfigMap {
		return false // many installations use none
	}
	return q.kind.builtIn || q.kind == boundSecrets || q.kind.Group == snapshot.EmissaryGroup || q.kind.Group == snapshot.EdgeStackGroup
}

// runMetadata is run for kinds whose watches deliver only metadata.
func (q *query) runMetadata(ctx context.Context) {
	client := q.source.metadata.Resource(q.resource)
	list, watcher := client.List, client.Watch
	if ns := cmp.Or(q.boundNamespace, q.source.namespaceOf(q.kind)); ns != "" {
		list, watcher = client.Namespace(ns).List, client.Namespace(ns).Watch
	}
	q.listAndWatch(ctx, &metav1.PartialObjectMetadata{}, func(ctx context.Context, o metav1.ListOptions) (runtime.Object, error) { return list(ctx, o) }, watcher)
}

// objectKey returns "namespace/name" and the metadata of an object from the reflector.
func objectKey(obj any) (string, metav1.Object) {
	o, _ := obj.(metav1.Object)
	return o.GetNamespace() + "/" + o.GetName(), o
}

// decode decodes an object from the reflector. For a metadata-only kind, the result has no content yet.
func (q *query) decode(o metav1.Object) *decodedObject {
	if u, whole := o.(*unstructured.Unstructured); whole {
		status := q.statusOf(u) // decoding removes the status
		decoded := q.source.decode(q.kind, u, q.unconverted)
		decoded.status = status
		return decoded
	}
	if q.kind == roleBindings {
		return &decodedObject{version: o.GetResourceVersion(), binding: &secretBinding{query: q, namespace: o.GetNamespace()}}
	}
	return &decodedObject{version: o.GetResourceVersion(), content: &secretContent{query: q, namespace: o.GetNamespace(), name: o.GetName()}}
}

// Add implements cache.ReflectorStore.
func (q *query) Add(obj any) error { return q.Update(obj) }

// Update implements cache.ReflectorStore.
func (q *query) Update(obj any) error {
	k, u := objectKey(obj)
	updated := q.decode(u)
	cs := q.source.state
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if q.cancel == nil {
		return nil
	}
	if previous := q.objects[k]; previous != nil && previous.status.text != updated.status.text {
		q.reportStatusChange(u)
	}
	cs.replace(q.objects[k], updated)
	q.objects[k] = updated
	cs.resumption.recordEvent(q.kind)
	q.source.notify()
	return nil
}

// Delete implements cache.ReflectorStore.
func (q *query) Delete(obj any) error {
	k, _ := objectKey(obj)
	cs := q.source.state
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if q.cancel == nil {
		return nil
	}
	cs.replace(q.objects[k], nil)
	delete(q.objects, k)
	cs.resumption.recordEvent(q.kind)
	q.source.notify()
	return nil
}

// Replace implements cache.ReflectorStore. An object whose resourceVersion is unchanged is not decoded again. Decoding runs
// without the lock, because only the reflector's goroutine writes to the map of a running query.
func (q *query) Replace(list []any, _ string) error {
	cs := q.source.state
	cs.mu.Lock()
	before, inherited := q.objects, q.inherited
	cs.mu.Unlock()
	listed := make(map[string]*decodedObject, len(list))
	for _, obj := range list {
		k, u := objectKey(obj)
		previous := before[k]
		if previous != nil && previous.version != u.GetResourceVersion() {
			q.reportStatusChange(u) // an equal status may have been written and reverted while the watch was down
		}
		if previous != nil && !inherited && previous.version == u.GetResourceVersion() {
			listed[k] = previous
		} else {
			listed[k] = q.decode(u)
		}
	}
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if q.cancel == nil {
		return nil
	}
	for k, previous := range before {
		if listed[k] == nil {
			cs.replace(previous, nil)
		}
	}
	for k, current := range listed {
		if current != before[k] {
			cs.replace(before[k], current)
		}
	}
	if q.expired() && q.kind.builtIn {
		q.source.rediscover() // its fallback kind is no longer needed
	}
	if q.kind == pods && !q.synced {
		cs.markPodsListed()
	}
	if q.kind == roleBindings {
		q.recordReach(secretreach.Unbound)
	}
	if q.kind == boundSecrets {
		q.recordReach(secretreach.Bound)
	}
	q.objects, q.inherited, q.synced, q.problem, q.startup = listed, false, true, nil, startup{}
	q.markFollowing()
	return nil
}

// Resync implements cache.ReflectorStore. The reflector has no resync period.
func (q *query) Resync() error { return nil }
