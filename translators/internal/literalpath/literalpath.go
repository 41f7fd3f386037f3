// Package literalpath reads the literal paths in regular expressions and rewrites. ingress-nginx writes even a plain prefix as
// (?i)/shop.*.
package literalpath

import (
	"path"
	"regexp"
	"regexp/syntax"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/translators/internal/re2match"
	"github.com/chancery-gateway/chancery/translators/internal/substitution"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// literalStart splits a pattern into the text with which each match starts, and the remaining parts.
func literalStart(pattern string) (text string, ignoresCase bool, rest []*syntax.Regexp) {
	re, err := syntax.Parse(pattern, syntax.Perl)
	if err != nil {
		return "", false, nil
	}
	for rest = []*syntax.Regexp{re}; len(rest) > 0; {
		switch first := rest[0]; first.Op {
		case syntax.OpConcat, syntax.OpCapture, syntax.OpBeginText:
			rest = slices.Concat(first.Sub, rest[1:])
		case syntax.OpLiteral:
			part := string(first.Rune)
			if first.Flags&syntax.FoldCase != 0 {
				part = strings.ToLower(part)
				ignoresCase = true
			}
			text += part
			rest = rest[1:]
		default:
			return text, ignoresCase, rest
		}
	}
	return text, ignoresCase, nil
}

// Of returns the path condition of m, as a prefix if it is a regular expression such as /shop(/|$)(.*).
func Of(m *ir.Match) ir.Match {
	out := ir.Match{PathKind: m.PathKind, Path: m.Path, IgnoreCase: m.IgnoreCase}
	if m.PathKind != ir.PathRegex {
		return out
	}
	text, ignoresCase, rest := literalStart(m.Path)
	switch {
	case slices.ContainsFunc(rest, restrictsText):
	case re2match.Full(m.Path, text+"x"):
		return ir.Match{PathKind: ir.PathPrefix, Path: text, IgnoreCase: ignoresCase}
	case re2match.Full(m.Path, text) && re2match.Full(m.Path, text+"/x"):
		return ir.Match{PathKind: ir.PathSegments, Path: text, IgnoreCase: ignoresCase}
	}
	return out
}

// restrictsText is false if re consists only of slashes, ".*" and "$", so that two examples show what it matches.
func restrictsText(re *syntax.Regexp) bool {
	switch re.Op {
	case syntax.OpConcat, syntax.OpCapture, syntax.OpAlternate, syntax.OpQuest, syntax.OpEndText, syntax.OpEmptyMatch:
		return slices.ContainsFunc(re.Sub, restrictsText)
	case syntax.OpStar:
		return re.Sub[0].Op != syntax.OpAnyCharNotNL
	}
	return re.Op != syntax.OpLiteral || string(re.Rune) != "/"
}

// Start returns the text with which all paths of m start. A whole-segment prefix has no final slash.
func Start(m *ir.Match) string {
	switch m.PathKind {
	case ir.PathRegex:
		text, _, _ := literalStart(m.Path)
		return text
	case ir.PathSegments:
		return strings.TrimRight(m.Path, "/")
	}
	return m.Path
}

// Rewrite is the rewrite of one route.
type Rewrite struct {
	route *ir.Route
	// Pattern is nil for the rewrite of a prefix.
	Pattern *regexp.Regexp
	// Start is the literal text that the rewrite replaces.
	Start string
}

// HasRewrite reports whether the route forwards another path than it receives.
func HasRewrite(r *ir.Route) bool {
	return r.Forward != nil && (r.Forward.PrefixRewrite != nil || r.Forward.RegexRewrite != nil)
}

// RewriteOf returns nil if the route forwards its paths unchanged, or if only RE2 knows the syntax of its pattern.
func RewriteOf(r *ir.Route) *Rewrite {
	if !HasRewrite(r) {
		return nil
	}
	w := &Rewrite{route: r, Start: Start(&r.Match)}
	if regex := r.Forward.RegexRewrite; regex != nil {
		pattern, err := regexp.Compile(regex.Pattern)
		if err != nil {
			return nil
		}
		w.Pattern = pattern
		// A RoutePolicy can rewrite ^/shop/ on a route for /.
		if text, _, _ := literalStart(regex.Pattern); len(text) > len(w.Start) && HasPrefixFold(text, w.Start) {
			w.Start = text
		}
	}
	return w
}

// Apply returns the path that the backend receives, or "" if the route's literal path does not match. It ignores a
// regular expression, because /app/.*\.css moves its paths as /app/ does.
func (w *Rewrite) Apply(clientPath string) string {
	m, to := &w.route.Match, w.route.Forward
	paths := ir.Match{PathKind: m.PathKind, Path: m.Path, IgnoreCase: m.IgnoreCase}
	switch {
	case m.PathKind != ir.PathRegex && !paths.Covers(&ir.Match{PathKind: ir.PathExact, Path: clientPath}):
		return ""
	case w.Pattern != nil:
		return substitution.Apply(w.Pattern, to.RegexRewrite.Substitution, clientPath)
	case m.PathKind == ir.PathRegex: // Envoy replaces the matched part, which is the whole path.
		return *to.PrefixRewrite
	}
	return *to.PrefixRewrite + clientPath[len(w.Start):]
}

// Move describes a rewrite that forwards From+REST as To+REST. To ends with a slash.
type Move struct{ From, To string }

// Moves returns the prefixes that the rewrite replaces. A Mapping for /shop moves both /shop/ and /shop to /. w may be nil.
func (w *Rewrite) Moves() (moves []Move) {
	if w == nil {
		return nil
	}
	const example = "x-1/y.z"
	for _, from := range slices.Compact([]string{strings.TrimSuffix(w.Start, "/") + "/", w.Start}) {
		to, keepsRest := strings.CutSuffix(w.Apply(from+example), example)
		if keepsRest && strings.HasSuffix("/"+to, "/") {
			moves = append(moves, Move{from, strings.TrimSuffix(path.Clean("/"+to), "/") + "/"})
		}
	}
	return moves
}

// StripsPrefix is true for /shop/ to /, and for /api/v1/ to /v1/.
func (m Move) StripsPrefix() bool {
	from := strings.TrimSuffix(m.From, "/") + "/"
	return len(from) > len(m.To) && strings.HasSuffix(from, m.To)
}

// ClientPath returns the path that the move turns into a backend's path. ok is false unless that lies below the move's target.
func (m Move) ClientPath(backendPath string) (_ string, ok bool) {
	if !HasPrefixFold(backendPath, m.To) || len(backendPath) == len(m.To) {
		return "", false
	}
	return m.From + backendPath[len(m.To):], true
}

// HasPrefixFold is strings.HasPrefix without regard to letter case.
func HasPrefixFold(text, prefix string) bool {
	return len(text) >= len(prefix) && strings.EqualFold(text[:len(prefix)], prefix)
}
