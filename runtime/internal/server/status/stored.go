package status

import (
	"context"
	"iter"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/chancery-gateway/chancery/snapshot"
)

// loadStored records the objects whose status is up to date, so that a new leader does not get each of them.
func (w *Writer) loadStored(ctx context.Context) {
	for _, k := range byKind {
		if k.GroupKind == snapshot.KindKnativeIngress && !w.options.Knative {
			continue
		}
		resource := k.resource()
		if k.Group == gatewayGroup && !w.hasObjects(k, &resource) {
			continue
		}
		for u := range w.storedObjects(ctx, k, resource) {
			w.compareStored(snapshot.Ref{Group: k.Group, Kind: k.Kind, Namespace: u.GetNamespace(), Name: u.GetName()}, u)
		}
	}
}

// storedObjects yields the objects of a kind with their status. After an error it yields fewer, and write gets the others.
func (w *Writer) storedObjects(ctx context.Context, k kind, resource schema.GroupVersionResource) iter.Seq[*unstructured.Unstructured] {
	// The status of other kinds can depend on their annotations and managedFields.
	if isRoute := (snapshot.Ref{Kind: k.Kind}).IsRoute(); isRoute && w.options.Statuses != nil {
		if watched := w.options.Statuses(k.GroupKind); watched != nil {
			return watched
		}
	}
	return func(yield func(*unstructured.Unstructured) bool) {
		for o := (metav1.ListOptions{Limit: 500}); ; {
			list, err := w.client.Resource(resource).List(ctx, o)
			if err != nil {
				return
			}
			for i := range list.Items {
				if !yield(&list.Items[i]) {
					return
				}
			}
			o.Continue = list.GetContinue()
			if o.Continue == "" {
				return
			}
		}
	}
}

func (w *Writer) compareStored(r snapshot.Ref, u *unstructured.Unstructured) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.refreshWanted()
	want, ours := w.wanted[r]
	isRecreated := want.UID != "" && want.UID != string(u.GetUID())
	if !ours || isRecreated {
		return
	}
	switch _, _, needed := w.compose(u, r, want, w.observed.Snapshot); {
	case !needed && !needsWarning(r, want):
		w.stored[r] = want
	case want.Foreign:
		w.stray[r] = true
	}
}
