package modulecmd

import (
	"encoding/json"
	"fmt"
	"io"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/yaml"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/frontend/routepolicy"
)

// generatedObject is an object that a Wasm module added in phase lower.
type generatedObject struct {
	Source snapshot.Ref    `json:"source"`
	Object json.RawMessage `json:"object"`
}

func generatedObjects(r *translators.Result) []generatedObject {
	generated := []generatedObject{}
	for _, kind := range r.Admitted.Kinds() {
		for o := range r.Admitted.List(kind) {
			// An object in an annotation has a parent too, but is part of the input.
			if o.Parent != nil && r.Snapshot.Get(kind, o.Namespace, o.Name) == nil {
				generated = append(generated, generatedObject{o.Parent.Ref, standalone(o)})
			}
		}
	}
	return generated
}

// writeManifests prints each object as a YAML document that kubectl can apply.
func writeManifests(w io.Writer, objects []generatedObject) error {
	for _, o := range objects {
		text, err := yaml.JSONToYAML(o.Object)
		if err != nil {
			return err
		}
		if _, err := fmt.Fprintf(w, "---\n# generated from %s\n%s", o.Source, text); err != nil {
			return err
		}
	}
	return nil
}

// standalone returns the manifest of a generated object, with the annotation that a hand-written copy needs to mean the same.
func standalone(o *snapshot.Object) json.RawMessage {
	spec, isPolicy := o.Spec.(*v1alpha1.RoutePolicySpec)
	if !isPolicy || !routepolicy.AcceptsAnyAudience(spec) {
		return o.Raw
	}
	var policy unstructured.Unstructured
	if policy.UnmarshalJSON(o.Raw) != nil { // not expected: o was decoded from this text
		return o.Raw
	}
	policy.SetAnnotations(labels.Merge(policy.GetAnnotations(), labels.Set{routepolicy.AnnotationAnyAudience: "true"}))
	text, _ := json.Marshal(policy.Object) // It has only JSON values.
	return text
}
