// Package document reads and edits the metadata of manifests of any kind, before they are decoded.
package document

import (
	"cmp"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"slices"

	"github.com/chancery-gateway/chancery/runtime/internal/input/helm"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
	"github.com/chancery-gateway/chancery/snapshot/memo"
)

// clusterKinds are the cluster-scoped kinds that affect routing, and other common ones. kustomize has a longer list, but that is not
// safe to read while a kustomization is rendered.
var clusterKinds = []string{"Namespace", "GatewayClass", "IngressClass", "Tenant", "ClusterExternalSecret", "ClusterIssuer", "ClusterRole", "ClusterRoleBinding",
	"CustomResourceDefinition", "PersistentVolume", "StorageClass", "MutatingWebhookConfiguration", "ValidatingWebhookConfiguration"}

// Header has the fields that all objects share.
type Header struct {
	APIVersion string `json:"apiVersion"`
	Kind       string `json:"kind"`
	Metadata   struct {
		Name        string         `json:"name"`
		Namespace   string         `json:"namespace"`
		Labels      map[string]any `json:"labels"`
		Annotations map[string]any `json:"annotations"`
		Finalizers  []string       `json:"finalizers"`
	} `json:"metadata"`
}

var headers memo.Table[Header]

// HeaderOf returns as much of a document's header as is valid. The caller must not change its maps or its list.
func HeaderOf(doc manifest.Document) Header {
	return headers.Get(doc.JSON, func() (h Header) {
		_ = json.Unmarshal(doc.JSON, &h) // the reader reports an invalid object
		return h
	})
}

// GroupKind returns the kind of the object. A legacy group, such as extensions, becomes the current one, as in a snapshot.
func (h Header) GroupKind() snapshot.GroupKind {
	return snapshot.GroupKind{Group: api.GroupOf(h.APIVersion), Kind: h.Kind}
}

// Ref returns the object's reference. An empty defaultNamespace means "default".
func (h Header) Ref(defaultNamespace string) snapshot.Ref {
	ref := snapshot.Ref{Group: h.GroupKind().Group, Kind: h.Kind, Name: h.Metadata.Name}
	if !slices.Contains(clusterKinds, h.Kind) {
		ref.Namespace = cmp.Or(h.Metadata.Namespace, defaultNamespace, "default")
	}
	return ref
}

// WithMetadata returns a document with the fields merged into its metadata.
func WithMetadata(doc []byte, fields map[string]any) []byte {
	var whole map[string]jsontext.Value
	var metadata map[string]any
	if json.Unmarshal(doc, &whole) != nil || json.Unmarshal(whole["metadata"], &metadata) != nil {
		return doc
	}
	whole["metadata"] = Encode(helm.Merge(metadata, fields))
	return Encode(whole)
}

// Encode returns plain values as JSON with sorted keys.
func Encode(value any) []byte {
	text, _ := json.Marshal(value, json.Deterministic(true), jsontext.AllowInvalidUTF8(true)) // only plain values
	return text
}

// SetNamespace gives a namespace to the documents that have none, or to all of them.
func SetNamespace(docs []manifest.Document, namespace string, replace bool) {
	for i := 0; i < len(docs) && namespace != ""; i++ {
		switch h := HeaderOf(docs[i]); {
		case replace && h.GroupKind() == snapshot.KindNamespace: // kustomize renames it
			docs[i].JSON = WithMetadata(docs[i].JSON, map[string]any{"name": namespace})
		case slices.Contains(clusterKinds, h.Kind):
		case replace, h.Metadata.Namespace == "":
			docs[i].JSON = WithMetadata(docs[i].JSON, map[string]any{"namespace": namespace})
		}
	}
}
