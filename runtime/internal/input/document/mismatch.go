package document

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/input/plain"
)

// Mismatch describes the first part of want that got does not contain, or returns "". null stands for an absent field.
func Mismatch(want, got plain.Object) string { return difference("", want, got) }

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
	return string(Encode(value))
}
