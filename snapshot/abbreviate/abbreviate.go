// Package abbreviate shortens texts and lists for messages.
package abbreviate

import (
	"fmt"
	"strings"
)

// Ellipsis ends a text that Text has cut.
const Ellipsis = "..."

// Text cuts a text after maxBytes, and adds an Ellipsis. It never leaves a part of a character.
func Text(text string, maxBytes int) string {
	if len(text) <= maxBytes {
		return text
	}
	return strings.ToValidUTF8(text[:maxBytes], "") + Ellipsis
}

// List joins the first items and counts the rest, as in "a, b and 3 more".
func List(items []string, separator string, most int) string {
	if len(items) <= most {
		return strings.Join(items, separator)
	}
	return fmt.Sprintf("%s and %d more", strings.Join(items[:most], separator), len(items)-most)
}
