package kube

import (
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/chancery-gateway/chancery/snapshot"
)

// A source for a single namespace reads only the IngressClass that the installation creates. Other classes with Chancery's or
// Emissary's controller name can belong to a cluster-wide installation, which has its own guards.

var kindIngressClass = snapshot.GroupKind{Group: groupIngress, Kind: "IngressClass"}

const ownClassSelector = "metadata.name=chancery"

// readsOnlyOwnClass reports whether r is the kind IngressClass in a source for a single namespace.
func (s *Source) readsOnlyOwnClass(r *Resource) bool {
	return s.options.Namespace != "" && r.GroupKind() == kindIngressClass
}

// disableAdoption keeps an IngressClass from applying to Ingresses without a class. Only the other classes could show that those
// Ingresses are meant for another controller.
func disableAdoption(class *unstructured.Unstructured) {
	for _, key := range []string{"chancery.dev/adopt-classless", "ingressclass.kubernetes.io/is-default-class"} {
		unstructured.RemoveNestedField(class.Object, "metadata", "annotations", key)
	}
}
