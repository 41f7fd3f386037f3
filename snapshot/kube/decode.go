package kube

import (
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
)

// unit is one object of the API server as far as it is kept: what it became, with the objects of its annotation.
type unit struct {
	// version is the resourceVersion.
	version  string
	objects  []*snapshot.Object
	findings []snapshot.Diagnostic
	// lost is set when the object itself could not be read.
	lost bool
	// content is set for Secrets, of which at first only the name is known.
	content *content
}

// decode reads an object of the resource.
func (r *Resource) decode(u *unstructured.Unstructured, asWritten bool) *unit {
	if r == pods {
		return podAddresses(u)
	}
	return decode(u, asWritten)
}

// decode reads an object and drops the parts that no stage uses. asWritten means that the API server does not convert
// between versions, so package api needs the object's history to interpret it.
func decode(u *unstructured.Unstructured, asWritten bool) *unit {
	defer snapshot.Parsing.Begin()()
	out := &unit{version: u.GetResourceVersion()}
	if !asWritten {
		u.SetManagedFields(nil)
		u.SetResourceVersion("")
		unstructured.RemoveNestedField(u.Object, "metadata", "annotations", lastApplied)
		defer u.SetResourceVersion(out.version) // the reflector resumes its watch from it
	}
	trim(u)
	text, err := u.MarshalJSON()
	if err != nil { // the API server's own answer, decoded a moment ago
		text = nil
	}
	objects, findings := api.DecodeAll(text, snapshot.Source{}, nil)
	out.objects, out.findings, out.lost = objects, findings, len(objects) == 0
	for _, parent := range objects {
		children, findings := api.DecodeAnnotation(parent)
		out.objects, out.findings = append(out.objects, children...), append(out.findings, findings...)
	}
	return out
}

// lastApplied is where kubectl keeps the object as it was applied.
const lastApplied = "kubectl.kubernetes.io/last-applied-configuration"

// trim takes out what is large and never read.
func trim(u *unstructured.Unstructured) {
	delete(u.Object, "status")
	switch u.GetKind() {
	case snapshot.KindSecret.Kind:
		if data, ok := u.Object["data"].(map[string]any); ok {
			for key := range data {
				if !api.UsesDataKey(snapshot.KindSecret, key) {
					delete(data, key)
				}
			}
		}
	case snapshot.KindConfigMap.Kind:
		delete(u.Object, "binaryData")
		if data, ok := u.Object["data"].(map[string]any); ok {
			for key := range data {
				if !api.UsesDataKey(snapshot.KindConfigMap, key) {
					delete(data, key)
				}
			}
		}
	case snapshot.KindEndpointSlice.Kind:
		endpoints, _ := u.Object["endpoints"].([]any)
		for _, e := range endpoints {
			if endpoint, ok := e.(map[string]any); ok {
				for _, field := range []string{"targetRef", "nodeName", "hints", "deprecatedTopology"} {
					delete(endpoint, field)
				}
			}
		}
	case snapshot.KindNamespace.Kind:
		delete(u.Object, "spec")
	}
}
