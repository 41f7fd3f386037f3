package kube

import (
	"encoding/json/jsontext"
	"encoding/json/v2"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
)

// decodedObject is the part of an API object that the source keeps: its decoded form, and the objects in its annotation.
type decodedObject struct {
	// version is the resourceVersion.
	version     string
	objects     []*snapshot.Object
	diagnostics []snapshot.Diagnostic
	// unreadable is set if the object itself could not be decoded.
	unreadable bool
	// deleting is set if the object has a deletionTimestamp.
	deleting bool
	// status is the result of query.statusOf.
	status storedStatus
	// content is set for Secrets and ConfigMaps, whose watches deliver only metadata.
	content *secretContent
	// binding is set for the RoleBindings of Options.SecretBinding, which snapshots do not have.
	binding *secretBinding
}

// decode reads an object of the resource.
func (s *Source) decode(r *Resource, u *unstructured.Unstructured, unconverted bool) *decodedObject {
	if r == pods {
		return podAddresses(u)
	}
	if r.metadataOnly {
		return decodeContent(u)
	}
	if s.readsOnlyOwnClass(r) {
		disableAdoption(u)
	}
	return decode(u, unconverted)
}

// decode decodes an object and drops the parts that no stage uses. unconverted means that the API server does not convert between
// versions, so package api needs the object's history to interpret it.
func decode(u *unstructured.Unstructured, unconverted bool) *decodedObject {
	defer snapshot.Parsing.Begin()()
	out := &decodedObject{version: u.GetResourceVersion(), deleting: u.GetDeletionTimestamp() != nil}
	if !unconverted {
		u.SetManagedFields(nil)
		u.SetResourceVersion("")
		unstructured.RemoveNestedField(u.Object, "metadata", "annotations", lastApplied)
		defer u.SetResourceVersion(out.version) // the reflector resumes its watch from it
	}
	trim(u)
	text, err := json.Marshal(u.Object, jsontext.AllowInvalidUTF8(true))
	if err != nil { // not expected: u was decoded from JSON
		text = nil
	}
	objects, diagnostics := api.DecodeAll(text, snapshot.Source{}, nil)
	out.objects, out.diagnostics, out.unreadable = objects, diagnostics, len(objects) == 0
	for _, parent := range objects {
		children, diagnostics := api.DecodeAnnotation(parent)
		out.objects, out.diagnostics = append(out.objects, children...), append(out.diagnostics, diagnostics...)
	}
	return out
}

// lastApplied is the annotation in which kubectl stores the applied manifest.
const lastApplied = "kubectl.kubernetes.io/last-applied-configuration"

// trim removes large fields that are never read.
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
		if u.GetName() == api.DefaultsName { // Its unknown keys are errors.
			break
		}
		delete(u.Object, "binaryData")
		if data, ok := u.Object["data"].(map[string]any); ok {
			for key := range data {
				if !api.UsesDataKey(snapshot.KindConfigMap, key) {
					delete(data, key)
				}
			}
		}
	case snapshot.KindEndpointSlice.Kind:
		var endpoints []map[string]jsontext.Value
		if json.Unmarshal(memberText(u, "endpoints"), &endpoints) != nil || len(endpoints) == 0 {
			break
		}
		for _, endpoint := range endpoints {
			delete(endpoint, "targetRef")
			delete(endpoint, "deprecatedTopology")
		}
		u.Object["endpoints"] = endpoints
	case snapshot.KindNamespace.Kind:
		delete(u.Object, "spec")
	}
}
