package xds

import (
	"bytes"

	"github.com/chancery-gateway/chancery/translators/ir/protofield"
)

// refers reports whether an encoded message contains a string for which matches returns true, at any depth and including
// messages packed in an Any. It needs no schema, because every reference to a resource contains its name. An unrelated
// string that happens to be equal counts too.
func refers(message []byte, matches func(text []byte) bool) bool {
	for f := range protofield.All(message) {
		if f.Value == nil {
			continue
		}
		if matches(f.Value) || refers(f.Value, matches) {
			return true
		}
	}
	return false
}

// refersToAny is refers for a set of names. For a few names, a substring search rules out most fields much faster.
func refersToAny(message []byte, names map[string]struct{}) bool {
	const few = 4
	if len(names) > few {
		return refers(message, inSet(names))
	}
	for name := range names {
		text := []byte(name)
		for f := range protofield.All(message) {
			if bytes.Contains(f.Value, text) && refers(f.Raw, inSet(names)) {
				return true
			}
		}
	}
	return false
}

// inSet returns a predicate for refers that matches the keys of a map.
func inSet[V any](names map[string]V) func([]byte) bool {
	return func(text []byte) bool {
		_, ok := names[string(text)]
		return ok
	}
}
