// Package hostname compares host patterns the way Envoy matches the domains of virtual hosts.
//
// A pattern is an exact name, "*suffix", "prefix*" or "*". The wildcard stands for at least one character, including dots.
// Patterns are compared byte for byte, so callers convert them to lower case and decide whether ports and trailing dots count.
package hostname

import (
	"iter"
	"strings"
)

// Covers reports whether wide matches every name that narrow matches.
func Covers(wide, narrow string) bool {
	if suffix, ok := strings.CutPrefix(wide, "*"); ok {
		return suffix == "" || len(narrow) > len(suffix) && strings.HasSuffix(narrow, suffix)
	}
	if prefix, ok := strings.CutSuffix(wide, "*"); ok {
		return len(narrow) > len(prefix) && strings.HasPrefix(narrow, prefix)
	}
	return wide == narrow
}

// Overlaps reports whether some name matches both patterns.
func Overlaps(a, b string) bool {
	oppositeEnds := strings.HasPrefix(a, "*") && strings.HasSuffix(b, "*") || strings.HasPrefix(b, "*") && strings.HasSuffix(a, "*")
	return oppositeEnds || Covers(a, b) || Covers(b, a)
}

// Covering yields every pattern that covers the given one, in Envoy's order of precedence for virtual hosts: the pattern itself,
// the suffix wildcards, the prefix wildcards, and "*". Longer wildcards come first.
func Covering(pattern string) iter.Seq[string] {
	return func(yield func(string) bool) {
		if !yield(pattern) || pattern == "*" {
			return
		}
		for i := 1; i < len(pattern) && !strings.HasSuffix(pattern, "*"); i++ {
			if pattern[:i] != "*" && !yield("*"+pattern[i:]) {
				return
			}
		}
		for i := len(pattern) - 1; i > 0 && pattern[0] != '*'; i-- {
			if pattern[i:] != "*" && !yield(pattern[:i]+"*") {
				return
			}
		}
		yield("*")
	}
}

// Rank is higher for the pattern that Covering yields first, and equal for all exact names. It is 0 for "", which stands for no pattern.
func Rank(pattern string) int {
	const step = 1 << 16 // No pattern is that long.
	switch {
	case pattern == "" || strings.HasSuffix(pattern, "*"):
		return len(pattern)
	case pattern[0] == '*':
		return step + len(pattern)
	}
	return 2 * step
}

// Lookup returns the value of the first pattern of Covering that has one, or nil.
func Lookup[T any](byPattern map[string]*T, pattern string) *T {
	for wider := range Covering(pattern) {
		if v := byPattern[wider]; v != nil {
			return v
		}
	}
	return nil
}

// CoveringByLabel is like Covering, but its wildcards replace whole labels at the start: "a.b.c", "*.b.c", "*.c", "*". TLS server
// names, Gateway API and Tenants have no other wildcards.
func CoveringByLabel(pattern string) iter.Seq[string] {
	return func(yield func(string) bool) {
		if !yield(pattern) || pattern == "*" {
			return
		}
		for i := 1; i < len(pattern) && !strings.HasSuffix(pattern, "*"); i++ {
			if pattern[i] == '.' && pattern[:i] != "*" && !yield("*"+pattern[i:]) {
				return
			}
		}
		yield("*")
	}
}

// WithoutPort removes ":port" or ":*" from a pattern or an authority. An IPv6 literal keeps its brackets.
func WithoutPort(host string) string {
	if !strings.HasPrefix(host, "[") {
		host, _, _ = strings.Cut(host, ":")
	} else if end := strings.IndexByte(host, ']'); end >= 0 {
		return host[:end+1]
	}
	return host
}

// IsWildcard reports whether a pattern has a wildcard in any position, as "*.example.com" and "www.*" do.
func IsWildcard(pattern string) bool { return strings.Contains(pattern, "*") }
