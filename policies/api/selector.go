package api

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/chancery-gateway/chancery/snapshot"
	kinds "github.com/chancery-gateway/chancery/snapshot/api"
)

// ValidateSelector returns an error if NamespaceSelector is not a valid label selector.
func (m *Match) ValidateSelector() error {
	_, err := metav1.LabelSelectorAsSelector(m.NamespaceSelector)
	return err
}

// SelectsNamespace reports whether the match can select objects in a namespace with the labels.
func (m *Match) SelectsNamespace(name string, labels map[string]string) bool {
	byName := Match{Namespaces: m.Namespaces, ExcludedNamespaces: m.ExcludedNamespaces}
	o := &snapshot.Object{Ref: snapshot.Ref{Namespace: name}}
	return byName.Takes(o, "") && m.TakesNamespace(o, labels)
}

// TakesNamespace reports whether NamespaceSelector selects the object, given the labels of its Namespace. As for Kubernetes
// webhooks, a Namespace is selected by its own labels and other cluster-scoped objects are always selected. An invalid
// selector selects everything, so that the policy fails closed.
func (m *Match) TakesNamespace(o *snapshot.Object, namespaceLabels map[string]string) bool {
	name := o.Namespace
	if o.GroupKind() == snapshot.KindNamespace {
		name, namespaceLabels = o.Name, o.Labels
	}
	if m.NamespaceSelector == nil || name == "" {
		return true
	}
	selector, err := metav1.LabelSelectorAsSelector(m.NamespaceSelector)
	return err != nil || selector.Matches(kinds.NamespaceLabels(name, namespaceLabels))
}
