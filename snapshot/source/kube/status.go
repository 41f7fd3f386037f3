package kube

import (
	"encoding/json/v2"
	"iter"
	"maps"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"github.com/chancery-gateway/chancery/snapshot"
)

// OnStatusChange sets a function to call when the status of an object may have changed, which causes no snapshot. The function must
// not block or call the source. Call OnStatusChange before Run.
func (s *Source) OnStatusChange(changed func(object snapshot.Ref, resourceVersion string)) {
	s.statusChanged = changed
}

// storedStatus is the status of an object as JSON, with the metadata that it refers to.
type storedStatus struct {
	text       string
	uid        types.UID
	generation int64
}

// statusOf returns the status of an object, or the zero value if changes of it are not reported.
func (q *query) statusOf(u *unstructured.Unstructured) storedStatus {
	if q.source.statusChanged == nil || q.kind == pods {
		return storedStatus{}
	}
	return storedStatus{string(memberText(u, "status")), u.GetUID(), u.GetGeneration()}
}

// Statuses returns the objects of a kind with only their type, namespace, name, UID, generation and status. It needs
// OnStatusChange, whose function then gets all later changes. The result is nil unless the kind's watch is running.
func (s *Source) Statuses(k snapshot.GroupKind) iter.Seq[*unstructured.Unstructured] {
	if s.statusChanged == nil {
		return nil
	}
	s.state.mu.Lock()
	defer s.state.mu.Unlock()
	for q := range s.state.queries {
		isCurrent := q.following && q.cancel != nil
		if isCurrent && q.kind.GroupKind() == k && len(q.kind.fields) == 0 {
			return q.statusesOf(maps.Clone(q.objects))
		}
	}
	return nil
}

// statusesOf decodes one status at a time. It needs no lock, because a stored status never changes.
func (q *query) statusesOf(objects map[string]*decodedObject) iter.Seq[*unstructured.Unstructured] {
	return func(yield func(*unstructured.Unstructured) bool) {
		for key, o := range objects {
			var status any
			if json.Unmarshal([]byte(o.status.text), &status) != nil {
				continue // The kind is watched as metadata.
			}
			namespace, name, _ := strings.Cut(key, "/")
			metadata := map[string]any{"namespace": namespace, "name": name, "uid": string(o.status.uid), "generation": o.status.generation}
			members := map[string]any{"apiVersion": q.resource.GroupVersion().String(), "kind": q.kind.Kind, "metadata": metadata, "status": status}
			if !yield(&unstructured.Unstructured{Object: members}) {
				return
			}
		}
	}
}

func (q *query) reportStatusChange(o metav1.Object) {
	if changed := q.source.statusChanged; changed != nil {
		changed(snapshot.Ref{Group: q.kind.Group, Kind: q.kind.Kind, Namespace: o.GetNamespace(), Name: o.GetName()}, o.GetResourceVersion())
	}
}

// ResourceName returns the plural name of a watched kind, or "".
func (s *Source) ResourceName(k snapshot.GroupKind) string {
	s.state.mu.Lock()
	defer s.state.mu.Unlock()
	for q := range s.state.queries {
		if q.kind.GroupKind() == k {
			return q.kind.Name
		}
	}
	return ""
}
