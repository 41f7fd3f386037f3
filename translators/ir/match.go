package ir

import (
	"cmp"
	"slices"
	"strings"
)

// Covers reports whether m matches every request that other matches. It returns false when unsure: regular expressions, header
// and query conditions and fractions cover only their equals.
func (m *Match) Covers(other *Match) bool {
	return m.coversShare(other) && m.coversPath(other) && containsAll(other.Headers, m.Headers) && containsAll(other.Query, m.Query)
}

func (m *Match) coversShare(other *Match) bool {
	if m.Fraction == nil {
		return true
	}
	// Envoy draws one random number for each request, so equal fractions select the same requests.
	return other.Fraction != nil && *m.Fraction == *other.Fraction
}

// MayOverlap reports whether some request may match both m and other. It returns true when unsure: it compares only the paths,
// and of a regular expression only the literal prefix.
func (m *Match) MayOverlap(other *Match) bool {
	a, b := m.paths(), other.paths()
	if a.ignoreCase || b.ignoreCase {
		a.shortest, b.shortest = lowerASCII(a.shortest), lowerASCII(b.shortest)
	}
	return a.contains(b.shortest) || b.contains(a.shortest)
}

// CommonPrefix returns, in lower case, a prefix of all paths that m matches.
func (m *Match) CommonPrefix() string { return lowerASCII(m.paths().shortest) }

func (m *Match) coversPath(other *Match) bool {
	if m.PathKind == PathRegex {
		return other.PathKind == PathRegex && other.Path == m.Path
	}
	wide := m.paths()
	if wide.kind == PathPrefix && wide.shortest == "/" {
		return true
	}
	missesOtherCases := other.IgnoreCase && !m.IgnoreCase
	if other.PathKind == PathRegex || missesOtherCases {
		return false
	}
	narrow := other.paths()
	if wide.ignoreCase {
		wide.shortest, narrow.shortest = lowerASCII(wide.shortest), lowerASCII(narrow.shortest)
	}
	if wide.shortest == narrow.shortest {
		return wide.kind == narrow.kind || wide.kind == PathPrefix || narrow.kind == PathExact
	}
	return wide.contains(narrow.shortest)
}

// pathSet is a normalized path condition other than a regular expression.
type pathSet struct {
	kind PathKind
	// shortest is in the set, and is a prefix of all other paths in it.
	shortest   string
	ignoreCase bool
}

// paths returns the paths that m matches. For a regular expression, it returns a superset.
func (m *Match) paths() pathSet {
	set := pathSet{m.PathKind, m.Path, m.IgnoreCase}
	switch m.PathKind {
	case PathExact:
		return set
	case PathSegments:
		set.shortest = strings.TrimRight(m.Path, "/")
		if set.shortest != "" {
			return set
		}
	case PathRegex:
		set = pathSet{shortest: regexPrefix(m.Path)}
	}
	return pathSet{PathPrefix, cmp.Or(set.shortest, "/"), set.ignoreCase}
}

func (s pathSet) contains(path string) bool {
	rest, ok := strings.CutPrefix(path, s.shortest)
	if !ok {
		return false
	}
	endsAtSegment := s.kind == PathSegments && strings.HasPrefix(rest, "/")
	return rest == "" || s.kind == PathPrefix || endsAtSegment
}

// lowerASCII folds case as Envoy does.
func lowerASCII(s string) string {
	var b []byte // most values need no copy
	for i := range len(s) {
		if 'A' <= s[i] && s[i] <= 'Z' {
			if b == nil {
				b = []byte(s)
			}
			b[i] += 'a' - 'A'
		}
	}
	if b == nil {
		return s
	}
	return string(b)
}

func containsAll(list, wanted []ValueMatch) bool {
	set := newConditionSet(list, len(wanted))
	return !slices.ContainsFunc(wanted, func(v ValueMatch) bool { return !set.has(v) })
}

// Method returns the only method that m matches, or "".
func (m *Match) Method() string {
	for _, h := range m.Headers {
		if h.Name == ":method" && h.Kind == ValueExact && !h.Invert {
			return h.Value
		}
	}
	return ""
}
