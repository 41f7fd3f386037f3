package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/wasm/sdk"
)

// source is an object of Envoy Gateway. It reports each diagnostic once, although it can be translated for several targets.
type source struct {
	sdk.Item
	// Namespace has the default that the Item of a custom object lacks in a file.
	Namespace               string
	errors, warnings, notes []diagnostic
	reported                map[diagnostic]bool
}

func newSource(item sdk.Item) *source {
	return &source{Item: item, Namespace: cmp.Or(item.Namespace, "default"), reported: map[diagnostic]bool{}}
}

func (s *source) report(list *[]diagnostic, f *sdk.Field, message, help string) {
	d := diagnostic{f.Path(), message, help}
	if !s.reported[d] {
		s.reported[d] = true
		*list = append(*list, d)
	}
}

// warn reports a difference from Envoy Gateway.
func (s *source) warn(f *sdk.Field, message, help string) { s.report(&s.warnings, f, message, help) }

// inform reports a difference that no edit of the object removes. A warning would make --fail-on-warning unusable.
func (s *source) inform(f *sdk.Field, message, help string) { s.report(&s.notes, f, message, help) }

// unsupported reports a field that cannot be translated. That closes the routes, unless the object has only traffic settings,
// or Chancery itself finds the routes that lack its guards.
func (s *source) unsupported(f *sdk.Field, reason, help string) {
	markRead(f)
	if s.Kind == kindTrafficPolicy || s.Kind == kindClientPolicy || s.Kind == kindExtensionPolicy {
		s.warn(f, "not applied: "+reason, help)
		return
	}
	s.report(&s.errors, f, "cannot be translated: "+reason, help)
}

// oneOf reads an enumeration whose default is the first value. It returns "" for an unsupported value.
func (s *source) oneOf(f *sdk.Field, values ...string) string {
	value := cmp.Or(f.Text(), values[0])
	if !slices.Contains(values, value) {
		s.unsupported(f, fmt.Sprintf("%q is not supported", value), "use "+strings.Join(values, " or "))
		return ""
	}
	return value
}

// required reads a string that must not be empty.
func (s *source) required(f *sdk.Field) string {
	text := f.Text()
	if text == "" {
		s.unsupported(f, "the field needs a string that is not empty", "set the field")
	}
	return text
}
