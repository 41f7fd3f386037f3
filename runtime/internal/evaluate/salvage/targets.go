package salvage

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"sigs.k8s.io/yaml"

	"github.com/chancery-gateway/chancery/runtime/internal/evaluate/object"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
)

// IsTargetError reports whether an error is in the targetRefs or targetSelectors of a RoutePolicy.
func IsTargetError(d snapshot.Diagnostic) bool { return isReferenceError(d) || isSelectorError(d) }

// HidesTarget reports whether an error leaves the front end unable to find a target of a RoutePolicy. It can still find a target
// with a wrong group or kind by its name.
func HidesTarget(d snapshot.Diagnostic) bool {
	if isReferenceError(d) {
		return d.Path == "spec.targetRefs" || strings.HasSuffix(d.Path, ".name")
	}
	return isSelectorError(d)
}

func isReferenceError(d snapshot.Diagnostic) bool {
	return object.IsRoutePolicy(d.Object) && strings.HasPrefix(d.Path, "spec.targetRefs")
}

func isSelectorError(d snapshot.Diagnostic) bool {
	return object.IsRoutePolicy(d.Object) && strings.HasPrefix(d.Path, "spec.targetSelectors")
}

// draftTargets prepares the body of an unreadable RoutePolicy for its draft, which must have every apparent target.
func draftTargets(body map[string]any, doc *Document) {
	targets := apparentTargets(body, doc)
	spec, _ := body["spec"].(map[string]any)
	if spec == nil {
		spec = map[string]any{}
		body["spec"] = spec
	}
	// A field without a value, such as "timeouts:", cannot be decoded, and a repair takes it for absent.
	maps.DeleteFunc(spec, func(_ string, value any) bool { return value == nil })
	delete(spec, "targetRefs")
	if len(targets) > 0 {
		spec["targetRefs"] = targets
	}
}

// apparentTargets returns everything in the body of a RoutePolicy, or in the text that doc lacks, that looks like a target.
// doc may be nil.
func apparentTargets(body map[string]any, doc *Document) []v1alpha1.TargetRef {
	targets := []v1alpha1.TargetRef{}
	if doc != nil {
		targets = append(targets, targetsInText(doc.skipped)...)
	}
	return appendTargets(targets, body, false)
}

var nameField = regexp.MustCompile(`\bname["']?:?\s+["']?([\w.-]+)`)

// targetsInText returns the targets in the text that a syntax error hides.
func targetsInText(text string) (targets []v1alpha1.TargetRef) {
	var value any // The text is often valid by itself, and only indented wrongly.
	if yaml.Unmarshal([]byte(strings.ReplaceAll(text, "\t", "  ")), &value) == nil {
		targets = appendTargets(targets, value, false)
	}
	// If that missed a name, each name stands for the objects of all kinds that have it.
	if names := nameField.FindAllStringSubmatch(text, -1); len(names) > len(targets) {
		for _, m := range names {
			targets = append(targets, v1alpha1.TargetRef{Name: m[1]})
		}
	}
	return targets
}

// appendTargets adds everything in a JSON value that looks like a target, also under a misspelled or misplaced field. inTargets
// means that the value is below a field such as "targetRef".
func appendTargets(targets []v1alpha1.TargetRef, value any, inTargets bool) []v1alpha1.TargetRef {
	switch v := value.(type) {
	case string:
		if inTargets { // as in "targetRefs: [admin]"
			return append(targets, v1alpha1.TargetRef{Name: v})
		}
	case []any:
		for _, item := range v {
			targets = appendTargets(targets, item, inTargets)
		}
	case map[string]any:
		if looksLikeTarget(v, inTargets) {
			return append(targets, readTargets(v)...)
		}
		for _, field := range slices.Sorted(maps.Keys(v)) {
			if mayHoldTargets(field) {
				targets = appendTargets(targets, v[field], inTargets || isTargetField(field))
			}
		}
	}
	return targets
}

// looksLikeTarget needs a kind outside the targets, so that "secretRef: {name: shop}" does not close the route named shop.
func looksLikeTarget(fields map[string]any, inTargets bool) bool {
	if fields["name"] == nil {
		return false
	}
	namesOtherKind := fields["kind"] != nil && fields["kind"] != v1alpha1.KindRoutePolicy.Kind
	return inTargets || namesOtherKind
}

// mayHoldTargets excludes the fields whose strings are not names of targets, such as the label values of a selector.
func mayHoldTargets(field string) bool {
	switch field {
	case "group", "kind", "status", "metadata":
		return false
	}
	return !isSelectorField(field)
}

// readTargets reads one entry, whose name may be a list.
func readTargets(fields map[string]any) (targets []v1alpha1.TargetRef) {
	text := func(field string) string {
		if fields[field] == nil {
			return ""
		}
		return fmt.Sprint(fields[field])
	}
	section, _ := fields["sectionName"].(string)
	for _, name := range texts(fields["name"]) {
		targets = append(targets, v1alpha1.TargetRef{Group: text("group"), Kind: text("kind"), Name: name, SectionName: section})
	}
	return targets
}
