// Package matchtext formats route matches for diagnostics and command output.
package matchtext

import (
	"fmt"
	"strings"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// Describe returns text such as `GET prefix /shop/, header x-user = "a"`.
func Describe(m *ir.Match) string {
	var parts []string
	method := ""
	for _, h := range m.Headers {
		if h.Name == ":method" && h.Kind == ir.ValueExact && !h.Invert {
			method = h.Value + " "
			continue
		}
		if h.SupportsWithin() {
			continue
		}
		if h.Within != "" && h.Invert {
			parts = append(parts, "except "+h.Within)
			continue
		}
		if h.Within != "" {
			parts = append(parts, "within "+h.Within)
			continue
		}
		parts = append(parts, "header "+Condition(h))
	}
	for _, q := range m.Query {
		parts = append(parts, "query "+Condition(q))
	}
	if m.Fraction != nil {
		parts = append(parts, fmt.Sprintf("%d of %d requests", m.Fraction.Numerator, m.Fraction.Denominator))
	}
	path := string(m.PathKind) + " " + m.Path
	if m.IgnoreCase {
		path += " (case-insensitive)"
	}
	return method + strings.Join(append([]string{path}, parts...), ", ")
}

// ForReading is Describe with "path" for the IR's term "segments". JSON output and keys keep that term.
func ForReading(m ir.Match) string {
	if m.PathKind == ir.PathSegments {
		m.PathKind = "path"
	}
	return Describe(&m)
}

// Condition returns text such as `x-user = "a"`.
func Condition(v ir.ValueMatch) string {
	not := ""
	if v.Invert {
		not = "not "
	}
	switch v.Kind {
	case ir.ValuePresent:
		return not + v.Name
	case ir.ValueExact:
		return fmt.Sprintf("%s%s = %q", not, v.Name, v.Value)
	}
	return fmt.Sprintf("%s%s %s %q", not, v.Name, v.Kind, v.Value)
}
