package policytest

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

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
		problem := difference("", want, plain.Decode(doc))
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

// difference describes the first part of want that got does not contain, or returns "". null stands for an absent field.
func difference(path string, want, got any) string {
	wantFields, isObject := want.(plain.Object)
	gotFields, hasObject := got.(plain.Object)
	wantItems, _ := want.([]any)
	gotItems, _ := got.([]any)
	// {labels: {debug: null}} also holds without any label.
	lacksParent := got == nil && len(wantFields) > 0
	switch {
	case isObject && hasObject, lacksParent:
		for _, key := range slices.Sorted(maps.Keys(wantFields)) {
			if problem := difference(strings.TrimPrefix(path+"."+key, "."), wantFields[key], gotFields[key]); problem != "" {
				return problem
			}
		}
		return ""
	case len(wantItems) > 0:
		return missingItem(path, wantItems, gotItems)
	case reflect.DeepEqual(want, got):
		return ""
	}
	return fmt.Sprintf("%s is %s, but must be %s", path, shown(got), shown(want))
}

// missingItem is difference for lists. The wanted items must occur in their order, but others can lie between them.
func missingItem(path string, want, got []any) string {
	next := 0
	for _, item := range want {
		at := fmt.Sprintf("%s[%d]", path, next)
		if next == len(got) {
			return fmt.Sprintf("%s is absent, but must be %s", at, shown(item))
		}
		skipped := slices.IndexFunc(got[next:], func(candidate any) bool { return difference(at, item, candidate) == "" })
		if skipped < 0 {
			return difference(at, item, got[next])
		}
		next += skipped + 1
	}
	return ""
}

func shown(value any) string {
	if value == nil {
		return "absent"
	}
	return string(document.Encode(value))
}
