// Package fallback holds the evaluator's choice of a fallback for source objects, RoutePolicies and Wasm modules. It is separate
// from package evaluate because a compiler with Wasm modules must also fail closed without an evaluator.
package fallback

import "github.com/chancery-gateway/chancery/snapshot"

// Action is the fallback for a rejected object, or for the output of a failed Wasm module.
type Action uint8

// The fallbacks.
const (
	// Close rejects the requests that the failed part may have guarded.
	Close Action = iota
	// UsePrevious serves the last known good version.
	UsePrevious
	// Drop serves everything else without the failed part.
	Drop
)

// Choose returns the fallback for a rejection. hasPrevious means that an earlier version exists and is still allowed.
// Class Notice reports a part that guards nothing, such as a traffic setting or a Wasm module with failure policy skip.
func Choose(class snapshot.Class, hasPrevious bool) Action {
	switch {
	case hasPrevious:
		return UsePrevious
	case class == snapshot.Notice, class == snapshot.Denied, class == snapshot.Forbidden:
		return Drop
	}
	return Close
}
