package salvage

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
)

// readEmbedded reads the objects in the annotation of an unreadable Service or Ingress. The source loses them with their parent.
func (doc *Document) readEmbedded() {
	metadata := decodeJSON(doc.json)["metadata"]
	annotations, _ := lookup(metadata, "annotations").(map[string]any)
	text, _ := annotations[manifest.Annotation].(string)
	parent := &snapshot.Object{Ref: doc.Ref, Labels: map[string]string{}, Annotations: map[string]string{manifest.Annotation: text}}
	labels, _ := lookup(metadata, "labels").(map[string]any)
	for name, value := range labels {
		parent.Labels[name] = fmt.Sprint(value)
	}
	delete(annotations, manifest.Annotation)
	inherited := string(encodeJSON(annotations))

	canEmbed := doc.Ref.Kind == "Service" || doc.Ref.Kind == "Ingress"
	doc.allEmbedded = canEmbed && doc.skipped == ""
	for _, d := range manifest.Annotations(parent) {
		var child *Document
		if d.Err != nil {
			child = Read(d.Err)
		} else {
			child = newDocument(d.JSON, doc.skipped)
		}
		if child == nil {
			doc.allEmbedded = false
			continue
		}
		child.keepPolicyNames(inherited)
		child.isEmbedded = true
		doc.Embedded = append(doc.Embedded, child)
	}
}

// IsEmbedded reports whether the document is in an annotation.
func (doc *Document) IsEmbedded() bool { return doc.isEmbedded }

// NoLongerEmbeds reports whether o comes from an earlier version of the document's annotation and is certainly not in it now.
// o may be nil.
func (doc *Document) NoLongerEmbeds(o *snapshot.Object) bool {
	wasEmbedded := o != nil && o.Parent != nil && o.Parent.Ref == doc.Ref
	if !wasEmbedded || !doc.allEmbedded {
		return false
	}
	return !slices.ContainsFunc(doc.Embedded, func(child *Document) bool { return child.Ref == o.Ref })
}

// policyNamesField matches a key in Chancery's domain with its value, in YAML or JSON that need not be valid.
var policyNamesField = regexp.MustCompile(`(?i)(\bch[\w.-]+/[\w-]+)["']?[ \t]*:?[ \t]*["'\[]*([\w.,\- ]*)`)

// keepPolicyNames copies the annotation chancery.dev/route-policies into the document from other text: the part that a syntax error
// hides, or the annotations of the object that embeds it. Without it, the draft of a route for /admin would ask for no guard, and
// GET /admin could fall through to the route for /.
func (doc *Document) keepPolicyNames(text string) {
	var names []string
	for _, m := range policyNamesField.FindAllStringSubmatch(notInEffect.ReplaceAllString(text, ""), -1) {
		if api.MeansRoutePolicies(m[1]) {
			names = append(names, m[2])
		}
	}
	if names == nil || !doc.Ref.IsRoute() {
		return
	}
	body := decodeJSON(doc.json)
	metadata, ok := body["metadata"].(map[string]any)
	if !ok {
		return
	}
	annotations, ok := metadata["annotations"].(map[string]any)
	if !ok {
		annotations = map[string]any{}
		metadata["annotations"] = annotations
	}
	names = append(names, texts(annotations[v1alpha1.AnnotationRoutePolicies])...)
	annotations[v1alpha1.AnnotationRoutePolicies] = strings.Join(names, ",")
	doc.json = encodeJSON(body)
}
