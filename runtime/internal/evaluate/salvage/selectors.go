package salvage

import (
	"fmt"
	"maps"
	"math"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
)

// This file recovers the selectors of a rejected RoutePolicy. Removing a broken condition, as a draft does with other fields,
// would make a selector match more routes.

// draftSelectors gives the draft of a RoutePolicy its apparent selectors, if they may differ from those that it has.
func (r Rejected) draftSelectors(d *Draft, previous *snapshot.Object) {
	var written []byte
	switch {
	case r.Document != nil:
		written = r.Document.json
	case slices.ContainsFunc(r.Errors, isSelectorError):
		written = r.Written.Raw
		d.body = decodeJSON(written)
	default:
		return
	}
	if spec, ok := d.body["spec"].(map[string]any); ok {
		maps.DeleteFunc(spec, func(name string, _ any) bool { return isSelectorField(name) })
		if selectors := r.apparentSelectors(decodeJSON(written), previous); selectors != nil {
			maps.Copy(spec, decodeJSON(encodeJSON(map[string]any{"targetSelectors": selectors})))
		}
	}
	d.decode()
}

// apparentSelectors returns the selectors that a rejected RoutePolicy most likely means. If they may be broken, those of the
// previous version take their place, and only additional entries are guessed. previous may be nil.
func (r Rejected) apparentSelectors(body map[string]any, previous *snapshot.Object) []v1alpha1.TargetSelector {
	var hidden string
	if r.Document != nil {
		hidden = r.Document.skipped
	}
	fields := selectorFields(body)
	written, readable := decodeSelectors(fields)
	if readable && hidden == "" && !slices.ContainsFunc(r.Errors, isSelectorError) {
		return written
	}
	var entries []any
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		entries = append(entries, asList(fields[name])...)
	}
	if hidden != "" && len(fields) == 0 {
		if whole := readSelectorsAlone(r.Document.text); whole != nil {
			entries, hidden = whole, ""
		}
	}
	selectors := slices.Clone(selectorsOf(previous))
	entries = entries[min(len(selectors), len(entries)):]

	// A syntax error can hide a whole field, or only the line below "matchLabels:".
	lostValue := hidden != "" && hasNull(entries)
	truncated := lostValue || slices.ContainsFunc(fieldNames(hidden), isSelectorField)
	if truncated && len(selectors) == 0 {
		entries = append(entries, selectorsInText(hidden)...)
	}
	for _, entry := range entries {
		guess := guessSelector(entry)
		// A selector without conditions matches every route, so it counts only if it was written that way. "matchLabels: 7" in
		// the policy for /admin must not close GET /shop.
		fullyRead := !guess.incomplete && !truncated
		if fullyRead || hasConditions(guess.TargetSelector) {
			selectors = append(selectors, guess.TargetSelector)
		}
	}
	return selectors
}

func selectorsOf(policy *snapshot.Object) []v1alpha1.TargetSelector {
	if policy != nil {
		if spec, ok := policy.Spec.(*v1alpha1.RoutePolicySpec); ok {
			return spec.TargetSelectors
		}
	}
	return nil
}

// selectorFields returns targetSelectors and its misspellings from the spec.
func selectorFields(body map[string]any) map[string]any {
	spec, _ := body["spec"].(map[string]any)
	fields := map[string]any{}
	for name, value := range spec {
		if !isSelectorField(name) {
			continue
		}
		belongsInEntry := strings.HasPrefix(name, "match") || strings.HasPrefix(name, "namespace")
		if belongsInEntry {
			value = map[string]any{name: value}
		}
		fields[name] = value
	}
	return fields
}

// decodeSelectors decodes the result of selectorFields, unless that takes a guess.
func decodeSelectors(fields map[string]any) (selectors []v1alpha1.TargetSelector, ok bool) {
	if len(fields) == 0 {
		return nil, true
	}
	if len(fields) > 1 || fields["targetSelectors"] == nil {
		return nil, false
	}
	ok = decodeStrictly(fields["targetSelectors"], &selectors)
	return selectors, ok
}

// selectorsKey matches the start of the field targetSelectors at any indentation, even without its colon.
var selectorsKey = regexp.MustCompile(`(?m)^[ \t]*targetSelectors\b:?`)

// readSelectorsAlone parses the list targetSelectors apart from the rest of a document, or returns nil. After a tab before the
// key, the list is intact, but the readable part lacks it or has it as a continuation of the preceding field.
func readSelectorsAlone(document string) (entries []any) {
	parts := selectorsKey.Split(notInEffect.ReplaceAllString(document, ""), 2)
	if len(parts) < 2 {
		return nil
	}
	lines := strings.Split(strings.ReplaceAll(parts[1], "\t", "  "), "\n")
	// The key's indentation is unreliable, so the list ends at the first field that is no deeper than the lines before it.
	end, depth := 1, math.MaxInt
	for ; end < len(lines); end++ {
		content := strings.TrimLeft(lines[end], " \r")
		indent := len(lines[end]) - len(content)
		if content == "" || indent > depth {
			continue
		}
		if !strings.HasPrefix(content, "-") {
			break
		}
		depth = indent
	}
	if yaml.Unmarshal([]byte(strings.Join(lines[:end], "\n")), &entries) != nil {
		return nil
	}
	return entries
}

// selectorsInText returns the entries in the text that a syntax error hides. That text is often valid by itself, and only
// indented wrongly or not closed.
func selectorsInText(text string) []any {
	text = strings.TrimLeft(strings.ReplaceAll(text, "\t", "  "), " -")
	var value map[string]any
	if yaml.Unmarshal([]byte(closeBrackets(text)), &value) != nil {
		return nil
	}
	return append([]any{value}, asList(value["targetSelectors"])...)
}

// hasConditions reports whether a selector limits its routes by more than their kind.
func hasConditions(s v1alpha1.TargetSelector) bool {
	conditions := len(s.MatchLabels) + len(s.MatchExpressions) + len(s.Tenants)
	if n := s.NamespaceSelector; n != nil {
		conditions += len(n.MatchLabels) + len(n.MatchExpressions)
	}
	return conditions > 0
}

// guessedSelector is an entry of targetSelectors that had misspelled fields or values of the wrong type.
type guessedSelector struct {
	v1alpha1.TargetSelector
	// incomplete means that a part of the entry was left out.
	incomplete bool
}

func guessSelector(entry any) guessedSelector {
	var s guessedSelector
	s.MatchLabels = map[string]string{}
	if fields, ok := entry.(map[string]any); ok {
		s.readFields(fields)
	} else {
		s.readLabels(entry)
	}
	return s
}

func (s *guessedSelector) readFields(fields map[string]any) {
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		s.readField(name, fields[name])
	}
}

func (s *guessedSelector) readField(name string, value any) {
	fields, isObject := value.(map[string]any)
	_, isList := value.([]any)
	switch {
	case value == nil:
		s.incomplete = true
	case name == "namespaces", name == "namespace":
		byName := metav1.LabelSelectorRequirement{Key: corev1.LabelMetadataName, Operator: metav1.LabelSelectorOpIn, Values: texts(value)}
		s.NamespaceSelector = &metav1.LabelSelector{MatchExpressions: []metav1.LabelSelectorRequirement{byName}}
	case resembles(name, "namespaceSelector"):
		inner := guessSelector(value)
		s.NamespaceSelector = &metav1.LabelSelector{MatchLabels: inner.MatchLabels, MatchExpressions: inner.MatchExpressions}
		s.incomplete = s.incomplete || inner.incomplete
	case resembles(name, "matchExpressions"):
		for _, item := range asList(value) {
			s.MatchExpressions = append(s.MatchExpressions, guessRequirement(item))
		}
	case resembles(name, "kinds"):
		s.Kinds = texts(value)
	case resembles(name, "tenants"):
		s.Tenants = texts(value)
	case name == "group", isGuard(name):
		// These are not conditions. As labels, they would make the selector match no route.
	case resembles(name, "matchLabels", "labels"):
		s.readLabels(value)
	case isObject && isSelectorField(name): // an extra level, as in "selector: {matchLabels: ...}"
		s.readFields(fields)
	case isObject, isList:
		s.incomplete = true
	default: // a label that is not indented below matchLabels
		s.MatchLabels[name] = fmt.Sprint(value)
	}
}

// labelPair matches "key=value" and "key: value".
var labelPair = regexp.MustCompile(`([\w./-]+)\s*[=:]+\s*([\w.-]*)`)

// readLabels adds the labels of an object, of a string such as "app=shop", or of a list of those.
func (s *guessedSelector) readLabels(value any) {
	before := len(s.MatchLabels)
	for _, item := range asList(value) {
		if fields, ok := item.(map[string]any); ok {
			for key, value := range fields {
				s.MatchLabels[key] = strings.Join(texts(value), ",")
			}
			continue
		}
		for _, m := range labelPair.FindAllStringSubmatch(fmt.Sprint(item), -1) {
			s.MatchLabels[m[1]] = m[2]
		}
	}
	if len(s.MatchLabels) == before {
		s.incomplete = true
	}
}

func guessRequirement(value any) (r metav1.LabelSelectorRequirement) {
	fields, _ := value.(map[string]any)
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		switch values := texts(fields[name]); {
		case resembles(name, "values"):
			r.Values = values
		case resembles(name, "operator"):
			r.Operator = metav1.LabelSelectorOperator(strings.Join(values, ""))
		case resembles(name, "key"), r.Key == "": // A typo such as "ey" is too short to resemble it.
			r.Key = strings.Join(values, "")
		}
	}
	return r
}
