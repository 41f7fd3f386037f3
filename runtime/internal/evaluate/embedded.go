package evaluate

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
)

// readEmbedded reads the objects in the annotation of an unreadable Service or Ingress. The source loses them with their parent.
func (doc *document) readEmbedded() {
	metadata := decodeJSON(doc.json)["metadata"]
	text, _ := lookup(metadata, []any{"annotations", manifest.Annotation}).(string)
	parent := &snapshot.Object{Ref: doc.ref, Labels: map[string]string{}, Annotations: map[string]string{manifest.Annotation: text}}
	labels, _ := lookup(metadata, []any{"labels"}).(map[string]any)
	for name, value := range labels {
		parent.Labels[name] = fmt.Sprint(value)
	}
	annotations, _ := lookup(metadata, []any{"annotations"}).(map[string]any)
	delete(annotations, manifest.Annotation)
	inherited, _ := json.Marshal(annotations) // decoded from JSON
	doc.allEmbedded = doc.skipped == "" && (doc.ref.Kind == "Service" || doc.ref.Kind == "Ingress")
	for _, d := range manifest.Annotations(parent) {
		var child *document
		if d.Err != nil {
			child = readDocument(d.Err)
		} else {
			child = newDocument(d.JSON, doc.skipped)
		}
		if child == nil {
			doc.allEmbedded = false
		} else {
			child.keepPolicyNames(string(inherited))
			child.isEmbedded, doc.embedded = true, append(doc.embedded, child)
		}
	}
}

// removed reports whether o comes from an earlier version of the document's annotation and is no longer in it.
func (doc *document) removed(o *snapshot.Object) bool {
	return doc.allEmbedded && o != nil && o.Parent != nil && o.Parent.Ref == doc.ref &&
		!slices.ContainsFunc(doc.embedded, func(child *document) bool { return child.ref == o.Ref })
}
