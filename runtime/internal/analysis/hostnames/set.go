package hostnames

import (
	"slices"

	"github.com/chancery-gateway/chancery/snapshot/hostname"
)

// Set compares a name with many host patterns, without reading all of them.
type Set struct{ index *hostname.Index[string] }

// NewSet indexes a copy of the patterns.
func NewSet(patterns []string) Set {
	distinct := slices.Compact(slices.Sorted(slices.Values(patterns)))
	return Set{hostname.NewIndex(distinct, func(pattern string) string { return pattern })}
}

// Covering returns the patterns that cover the name, sorted.
func (s Set) Covering(name string) []string { return s.index.Covering(name) }

// Covers reports whether a pattern of the set covers the name.
func (s Set) Covers(name string) bool { return len(s.Covering(name)) > 0 }
