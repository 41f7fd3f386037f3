package evaluate

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/translators/routepolicy"
)

// This file recovers the selectors of a rejected RoutePolicy, and the policy names of an unreadable route. Removing a broken
// condition, as a draft does with other fields, would make a selector match more routes.

func isSelectorError(d snapshot.Diagnostic) bool {
	return isRoutePolicy(d.Object) && strings.HasPrefix(d.Path, "spec.targetSelectors")
}

var selectorWord = regexp.MustCompile(`(?i)selector|^match(label|expr)`)

func isSelectorField(name string) bool {
	return selectorWord.MatchString(name) || resemblesAny(name, []string{"targetSelectors"}) && !resemblesAny(name, []string{"targetRefs"})
}

// brokenText is fieldText for a broken part of a RoutePolicy. Of a selector, it keeps only the guards that are indented into it,
// because a label such as "auth" is not a guard.
func brokenText(body map[string]any, steps []any) string {
	text := fieldText(body, steps)
	if len(steps) < 2 || steps[0] != "spec" || !isSelectorField(fmt.Sprint(steps[1])) {
		return text
	}
	guards := slices.DeleteFunc(fieldNames(text), func(name string) bool { return !slices.Contains(routepolicy.GuardNames(), name) })
	if len(steps) > 3 && steps[3] == "matchLabels" {
		guards = nil
	}
	return strings.Join(guards, "\n")
}

// apparentSelectors returns the selectors that a rejected RoutePolicy most likely means. If they are broken, those of the previous
// version take their place, and only additional entries are guessed. It removes the selectors from body. previous may be nil.
func (x *rejection) apparentSelectors(body map[string]any, previous *snapshot.Object) []v1alpha1.TargetSelector {
	var hidden string
	if x.document != nil {
		hidden = x.document.skipped
	}
	fields := takeSelectorFields(body)
	var written []v1alpha1.TargetSelector
	readable := len(fields) == 0 || len(fields) == 1 && decodeStrictly(fields["targetSelectors"], &written) && written != nil
	if readable && hidden == "" && !slices.ContainsFunc(x.errors, isSelectorError) {
		return written
	}
	var entries []any
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		entries = append(entries, asList(fields[name])...)
	}
	var out []v1alpha1.TargetSelector
	if previous != nil {
		if spec, ok := previous.Spec.(*v1alpha1.RoutePolicySpec); ok {
			out, entries = slices.Clone(spec.TargetSelectors), entries[min(len(spec.TargetSelectors), len(entries)):]
		}
	}
	truncated := slices.ContainsFunc(fieldNames(hidden), isSelectorField) || len(fields) > 0 && hidden != "" && hasNull(entries)
	if truncated && len(out) == 0 {
		var value map[string]any // The text is often valid by itself, and only indented wrongly or not closed.
		_ = yaml.Unmarshal([]byte(closeBrackets(strings.TrimLeft(strings.ReplaceAll(hidden, "\t", "  "), " -"))), &value)
		entries = append(entries, value)
		entries = append(entries, asList(value["targetSelectors"])...)
	}
	for _, entry := range entries {
		if s, complete := guessSelector(entry); complete && !truncated || len(s.MatchLabels)+len(s.MatchExpressions) > 0 || limitsNamespaces(s) {
			out = append(out, s)
		}
	}
	return out
}

func limitsNamespaces(s v1alpha1.TargetSelector) bool {
	n := s.NamespaceSelector
	return len(s.Tenants) > 0 || n != nil && len(n.MatchLabels)+len(n.MatchExpressions) > 0
}

// takeSelectorFields removes targetSelectors and its misspellings from the spec, and returns them.
func takeSelectorFields(body map[string]any) map[string]any {
	spec, _ := body["spec"].(map[string]any)
	fields := map[string]any{}
	for name, value := range spec {
		if !isSelectorField(name) {
			continue
		}
		if delete(spec, name); strings.HasPrefix(name, "match") || strings.HasPrefix(name, "namespace") { // a field of an entry
			value = map[string]any{name: value}
		}
		fields[name] = value
	}
	return fields
}

func decodeStrictly(value, into any) bool {
	text, _ := json.Marshal(value) // decoded from JSON
	d := json.NewDecoder(bytes.NewReader(text))
	d.DisallowUnknownFields()
	return d.Decode(into) == nil
}

func asList(value any) []any {
	if list, ok := value.([]any); ok || value == nil {
		return list
	}
	return []any{value}
}

func hasNull(value any) bool {
	switch v := value.(type) {
	case []any:
		return slices.ContainsFunc(v, hasNull)
	case map[string]any:
		return slices.ContainsFunc(slices.Collect(maps.Values(v)), hasNull)
	}
	return value == nil
}

// texts returns a value or the elements of a list as strings. Of an object such as {kind: HTTPRoute}, it takes the kind or name.
func texts(value any) (out []string) {
	for _, item := range asList(value) {
		if fields, ok := item.(map[string]any); ok {
			out = slices.Concat(out, texts(fields["kind"]), texts(fields["name"]))
		} else {
			out = append(out, fmt.Sprint(item))
		}
	}
	return out
}

// labelPair matches "key=value" and "key: value".
var labelPair = regexp.MustCompile(`([\w./-]+)\s*[=:]+\s*([\w.-]*)`)

// guessSelector reads an entry with misspelled fields or values of the wrong type. complete is false if it left something out.
func guessSelector(entry any) (s v1alpha1.TargetSelector, complete bool) {
	complete = true
	s.MatchLabels = map[string]string{}
	var read func(name string, value any)
	read = func(name string, value any) {
		is := func(field string) bool { return resemblesAny(name, []string{field}) }
		switch fields, isObject := value.(map[string]any); {
		case value == nil:
			complete = false
		case name == "namespaces", name == "namespace":
			byName := metav1.LabelSelectorRequirement{Key: corev1.LabelMetadataName, Operator: metav1.LabelSelectorOpIn, Values: texts(value)}
			s.NamespaceSelector = &metav1.LabelSelector{MatchExpressions: []metav1.LabelSelectorRequirement{byName}}
		case is("namespaceSelector"):
			inner, ok := guessSelector(value)
			s.NamespaceSelector, complete = &metav1.LabelSelector{MatchLabels: inner.MatchLabels, MatchExpressions: inner.MatchExpressions}, complete && ok
		case is("matchExpressions"):
			for _, item := range asList(value) {
				s.MatchExpressions = append(s.MatchExpressions, guessRequirement(item))
			}
		case is("kinds"):
			s.Kinds = texts(value)
		case name == "tenants", name == "tenant":
			s.Tenants = texts(value)
		case name == "group", slices.Contains(routepolicy.GuardNames(), name):
		case isObject && (name == "" || isSelectorField(name) && !is("matchLabels")):
			for _, name := range slices.Sorted(maps.Keys(fields)) {
				read(name, fields[name])
			}
		case name == "" || is("matchLabels") || is("labels"):
			complete = addLabels(s.MatchLabels, value) && complete
		case isObject || len(asList(value)) != 1:
			complete = false
		default: // a label that is not indented below matchLabels
			s.MatchLabels[name] = fmt.Sprint(asList(value)[0])
		}
	}
	read("", entry)
	return s, complete
}

// addLabels adds the labels of an object, of a string such as "app=shop", or of a list of those. It reports whether there were any.
func addLabels(labels map[string]string, value any) bool {
	before := len(labels)
	for _, item := range asList(value) {
		if fields, ok := item.(map[string]any); ok {
			for key, value := range fields {
				labels[key] = strings.Join(texts(value), ",")
			}
			continue
		}
		for _, m := range labelPair.FindAllStringSubmatch(fmt.Sprint(item), -1) {
			labels[m[1]] = m[2]
		}
	}
	return len(labels) > before
}

func guessRequirement(value any) (r metav1.LabelSelectorRequirement) {
	fields, _ := value.(map[string]any)
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		switch values := texts(fields[name]); {
		case resemblesAny(name, []string{"values"}):
			r.Values = values
		case resemblesAny(name, []string{"operator", "op"}):
			r.Operator = metav1.LabelSelectorOperator(strings.Join(values, ""))
		case resemblesAny(name, []string{"key"}):
			r.Key = strings.Join(values, "")
		}
	}
	return r
}

// draftSelectors gives the draft of a RoutePolicy its apparent selectors, if they may differ from those that it has.
func (x *rejection) draftSelectors(d *draft, previous *snapshot.Object) {
	var body map[string]any
	switch {
	case x.document != nil:
		body = decodeJSON(x.document.json)
	case slices.ContainsFunc(x.errors, isSelectorError):
		body, d.body = decodeJSON(x.written.Raw), decodeJSON(x.written.Raw)
	default:
		return
	}
	takeSelectorFields(d.body)
	if spec, ok := d.body["spec"].(map[string]any); ok {
		if selectors := x.apparentSelectors(body, previous); selectors != nil {
			text, _ := json.Marshal(map[string]any{"targetSelectors": selectors}) // plain data
			maps.Copy(spec, decodeJSON(text))
		}
	}
	d.decode()
}

// policyNamesField matches a key in Chancery's domain with its value, in YAML or JSON that need not be valid.
var policyNamesField = regexp.MustCompile(`(?i)(\bch[\w.-]+/[\w-]+)["']?[ \t]*:?[ \t]*["'\[]*([\w.,\- ]*)`)

// keepPolicyNames copies the annotation chancery.dev/route-policies into the document from other text: the part that a syntax error
// hides, or the annotations of the object that embeds it.
func (doc *document) keepPolicyNames(text string) {
	var names []string
	for _, m := range policyNamesField.FindAllStringSubmatch(notInEffect.ReplaceAllString(text, ""), -1) {
		if api.MeansRoutePolicies(m[1]) {
			names = append(names, m[2])
		}
	}
	body := decodeJSON(doc.json)
	metadata, ok := body["metadata"].(map[string]any)
	if names == nil || !ok || !doc.ref.IsRoute() {
		return
	}
	annotations, ok := metadata["annotations"].(map[string]any)
	if !ok {
		annotations = map[string]any{}
	}
	names = append(names, texts(annotations[v1alpha1.AnnotationRoutePolicies])...)
	annotations[v1alpha1.AnnotationRoutePolicies], metadata["annotations"] = strings.Join(names, ","), annotations
	doc.json, _ = json.Marshal(body) // decoded from JSON
}
