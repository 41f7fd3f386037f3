// Package substitution validates the replacement text of a rewrite, and makes its results valid paths.
package substitution

import (
	"errors"
	"fmt"
)

// Check returns an error unless each backslash escapes another one, or refers to one of the pattern's groups.
func Check(text string, groups int) error {
	for i := 0; i < len(text); i++ {
		if text[i] != '\\' {
			continue
		}
		if i++; i == len(text) {
			return errors.New(`trailing backslash; write a literal backslash as \\`)
		}
		switch c := text[i]; {
		case c == '\\':
		case c < '0' || c > '9':
			return fmt.Errorf(`\%c is not a valid reference; use \0 to \9 or \\`, c)
		case int(c-'0') > groups:
			return fmt.Errorf(`\%c names group %c, but the pattern has %d`, c, c, groups)
		}
	}
	return nil
}
