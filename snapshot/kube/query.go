package kube

import (
	"context"
	"fmt"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/tools/cache"

	"github.com/chancery-gateway/chancery/snapshot"
)

// query is one list and watch of one kind. It is the store of a client-go Reflector, which lists again after whatever
// breaks, takes bookmarks, and never lets the store see a list that is not whole.
type query struct {
	source   *Source
	what     *Resource
	resource schema.GroupVersionResource
	fields   string
	// asWritten is set when the API server does not convert between versions.
	asWritten bool

	// context is the query's own.
	context context.Context

	// Guarded by the world's lock. A query that has ended has no cancel any more.
	cancel context.CancelFunc
	units  map[string]*unit
	// inherited units are those of a query that ended; their resourceVersions prove nothing.
	inherited bool
	// synced is set once the kind has been listed, by this query or by the one that it replaces.
	synced bool
	// trouble is the diagnostic that snapshots carry: the kind has never been listed, or its CRD has disappeared. Later stages
	// fail closed on it, so an error about a listed kind must never be stored here.
	trouble *snapshot.Diagnostic
	// failure is set while requests fail.
	failure *failure
	startup
}

// run lists and watches until ctx ends.
func (q *query) run(ctx context.Context) {
	if q.what.names {
		q.runNames(ctx)
		return
	}
	client := q.source.client.Resource(q.resource)
	list, watcher := client.List, client.Watch
	if ns := q.source.namespaceOf(q.what); ns != "" {
		list, watcher = client.Namespace(ns).List, client.Namespace(ns).Watch
	}
	q.reflect(ctx, &unstructured.Unstructured{}, func(ctx context.Context, o metav1.ListOptions) (runtime.Object, error) { return list(ctx, o) }, watcher)
}

// reflect lists and watches objects of a type.
func (q *query) reflect(ctx context.Context, of runtime.Object, list func(context.Context, metav1.ListOptions) (runtime.Object, error),
	watcher func(context.Context, metav1.ListOptions) (watch.Interface, error)) {
	lw := &cache.ListWatch{
		ListWithContextFunc: func(ctx context.Context, o metav1.ListOptions) (runtime.Object, error) {
			request, cancel := context.WithTimeout(context.WithValue(ctx, noRetries{}, true), listTimeout)
			defer cancel()
			l, err := list(request, q.selected(o))
			if err != nil && !isOrdinaryExpiry(o, err) {
				q.recordError(ctx, err)
				honorRetryAfter(ctx, err)
			}
			return l, err
		},
		WatchFuncWithContext: func(ctx context.Context, o metav1.ListOptions) (watch.Interface, error) {
			w, err := watchWithTimeout(context.WithValue(ctx, noRetries{}, true), q.selected(o), watcher)
			switch streamsList := o.SendInitialEvents != nil; {
			case err == nil && !streamsList:
				q.recordResumed()
			case err == nil, isOrdinaryExpiry(o, err), streamsList && fallsBackToList(err):
			default:
				q.recordError(ctx, err)
				honorRetryAfter(ctx, err)
			}
			return w, err
		},
	}
	runReflector(ctx, lw, q.source.client, of, q, q.resource)
}

// selected adds the selectors to the options.
func (q *query) selected(o metav1.ListOptions) metav1.ListOptions {
	var fields []string
	if q.fields != "" {
		fields = append(fields, q.fields)
	}
	if f := q.source.options.FieldSelector; f != "" && !q.what.Cluster && q.what != pods {
		fields = append(fields, f)
	}
	o.FieldSelector = strings.Join(fields, ",")
	if !q.what.unlabelled {
		o.LabelSelector = q.source.options.LabelSelector
	}
	return o
}

// recordResumed clears the failure, because a watch continues from the last known resourceVersion.
func (q *query) recordResumed() {
	q.source.world.mu.Lock()
	defer q.source.world.mu.Unlock()
	q.failure = nil
}

// recordError records a failed list or watch request. A kind that has been listed keeps its content, and snapshots do not change.
func (q *query) recordError(ctx context.Context, err error) {
	if ctx.Err() != nil {
		return
	}
	q.source.probeSoon()
	if apierrors.IsNotFound(err) && !q.what.builtIn {
		q.source.rediscover() // the CRD may have been deleted
	}
	w := q.source.world
	w.mu.Lock()
	q.failure = q.failure.continued(err)
	listed := q.synced
	w.mu.Unlock()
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
		Severity: severity, Code: code, Object: snapshot.Ref{Group: q.what.Group, Kind: q.what.Kind}, APIVersion: q.resource.GroupVersion().String(),
		Message: fmt.Sprintf("%s %s: %v", q.resource.GroupResource(), problem, err), Help: code.Cure,
	}
}

// affectsRouting reports whether the Envoy configuration of every installation depends on this kind.
func (q *query) affectsRouting() bool {
	return q.what.builtIn && q.what.with == (snapshot.GroupKind{}) || q.what.Group == snapshot.EmissaryGroup || q.what.Group == snapshot.EdgeStackGroup
}

// runNames is run for kinds of which only the names are watched.
func (q *query) runNames(ctx context.Context) {
	client := q.source.metadata.Resource(q.resource)
	list, watcher := client.List, client.Watch
	if ns := q.source.namespaceOf(q.what); ns != "" {
		list, watcher = client.Namespace(ns).List, client.Namespace(ns).Watch
	}
	q.reflect(ctx, &metav1.PartialObjectMetadata{}, func(ctx context.Context, o metav1.ListOptions) (runtime.Object, error) { return list(ctx, o) }, watcher)
}

// key returns the key of what the reflector hands over.
func key(obj any) (string, metav1.Object) {
	o, _ := obj.(metav1.Object)
	return o.GetNamespace() + "/" + o.GetName(), o
}

// unit makes the unit of what the reflector hands over.
func (q *query) unit(o metav1.Object) *unit {
	if u, whole := o.(*unstructured.Unstructured); whole {
		return q.what.decode(u, q.asWritten)
	}
	return &unit{version: o.GetResourceVersion(), content: &content{query: q, namespace: o.GetNamespace(), name: o.GetName()}}
}

// Add implements cache.ReflectorStore.
func (q *query) Add(obj any) error { return q.Update(obj) }

// Update implements cache.ReflectorStore.
func (q *query) Update(obj any) error {
	k, u := key(obj)
	now := q.unit(u)
	w := q.source.world
	w.mu.Lock()
	defer w.mu.Unlock()
	if q.cancel == nil {
		return nil
	}
	w.set(q.units[k], now)
	q.units[k] = now
	q.source.poke()
	return nil
}

// Delete implements cache.ReflectorStore.
func (q *query) Delete(obj any) error {
	k, _ := key(obj)
	w := q.source.world
	w.mu.Lock()
	defer w.mu.Unlock()
	if q.cancel == nil {
		return nil
	}
	w.set(q.units[k], nil)
	delete(q.units, k)
	q.source.poke()
	return nil
}

// Replace implements cache.ReflectorStore: the list is all there is. Objects of a known resourceVersion are not read again.
func (q *query) Replace(list []any, _ string) error {
	w := q.source.world
	w.mu.Lock()
	before, inherited := q.units, q.inherited
	w.mu.Unlock()
	now := make(map[string]*unit, len(list))
	for _, obj := range list {
		k, u := key(obj)
		if was := before[k]; was != nil && !inherited && was.version == u.GetResourceVersion() {
			now[k] = was
		} else {
			now[k] = q.unit(u)
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if q.cancel == nil {
		return nil
	}
	for k, was := range before {
		if now[k] == nil {
			w.set(was, nil)
		}
	}
	for k, is := range now {
		if is != before[k] {
			w.set(before[k], is)
		}
	}
	if q.expired() && q.what.builtIn {
		q.source.rediscover() // nothing needs to be read in its place any more
	}
	if q.what == pods && !q.synced {
		w.podsListed()
	}
	q.units, q.inherited, q.synced, q.trouble, q.failure, q.startup = now, false, true, nil, nil, startup{}
	q.source.poke()
	return nil
}

// Resync implements cache.ReflectorStore; the reflector is not asked for it.
func (q *query) Resync() error { return nil }
