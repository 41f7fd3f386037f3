package policytest

import (
	yamlv3 "go.yaml.in/yaml/v3"
	"sigs.k8s.io/yaml"

	"github.com/chancery-gateway/chancery/runtime/internal/input/document"
	"github.com/chancery-gateway/chancery/runtime/internal/input/plain"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
)

const expectMutated = annotationPrefix + "-mutated"

// checkMutated returns the problems, unless the example or an object that is generated from it has the expected fields.
func (x *example) checkMutated() (problems []string) {
	text, isSet := x.annotations[expectMutated]
	if !isSet {
		return nil
	}
	const syntax = expectMutated + " must be a YAML object with at least one field, such as {metadata: {labels: {team: shop}}}"
	want, err := decodeExpected(text)
	if err != nil {
		return []string{syntax + ": " + err.Error()}
	}
	if len(want) == 0 {
		return []string{syntax}
	}
	if len(x.mutated) == 0 {
		return []string{expectMutated + ": policies do not evaluate this object"}
	}
	for _, doc := range x.mutated {
		problem := document.Mismatch(want, plain.Decode(doc))
		if problem == "" {
			return nil
		}
		problems = append(problems, expectMutated+": "+problem)
	}
	return problems
}

// decodeExpected merges the documents of the text, and reads their values as Kubernetes does.
func decodeExpected(text string) (want plain.Object, err error) {
	var merged yamlv3.Node
	if err := manifest.DecodeSettings(text, &merged); err != nil {
		return nil, err
	}
	single, err := yamlv3.Marshal(&merged)
	if err != nil {
		return nil, err
	}
	err = yaml.UnmarshalStrict(single, &want)
	return want, err
}
