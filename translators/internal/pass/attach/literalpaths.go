package attach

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

// This file reads the literal paths in regular expressions and rewrites. ingress-nginx writes even a plain prefix as (?i)/shop.*.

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

// literalPath returns the path condition of m, as a prefix if it is a regular expression such as /shop(/|$)(.*).
func literalPath(m *ir.Match) ir.Match {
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

// startOf returns the text with which all paths of m start. A whole-segment prefix has no final slash.
func startOf(m *ir.Match) string {
	switch m.PathKind {
	case ir.PathRegex:
		text, _, _ := literalStart(m.Path)
		return text
	case ir.PathSegments:
		return strings.TrimRight(m.Path, "/")
	}
	return m.Path
}

// pathRewrite is the rewrite of one route.
type pathRewrite struct {
	route   *ir.Route
	pattern *regexp.Regexp
	// start is the literal text that the rewrite replaces.
	start string
}

func hasRewrite(r *ir.Route) bool {
	return r.Forward != nil && (r.Forward.PrefixRewrite != nil || r.Forward.RegexRewrite != nil)
}

// rewriteOf returns nil if the route forwards its paths unchanged, or if only RE2 knows the syntax of its pattern.
func rewriteOf(r *ir.Route) *pathRewrite {
	if !hasRewrite(r) {
		return nil
	}
	w := &pathRewrite{route: r, start: startOf(&r.Match)}
	if regex := r.Forward.RegexRewrite; regex != nil {
		pattern, err := regexp.Compile(regex.Pattern)
		if err != nil {
			return nil
		}
		w.pattern = pattern
		// A RoutePolicy can rewrite ^/shop/ on a route for /.
		if text, _, _ := literalStart(regex.Pattern); len(text) > len(w.start) && hasPrefixFold(text, w.start) {
			w.start = text
		}
	}
	return w
}

// apply returns the path that the backend receives, or "" if the route's literal path does not match. It ignores a
// regular expression, because /app/.*\.css moves its paths as /app/ does.
func (w *pathRewrite) apply(clientPath string) string {
	m, to := &w.route.Match, w.route.Forward
	paths := ir.Match{PathKind: m.PathKind, Path: m.Path, IgnoreCase: m.IgnoreCase}
	switch {
	case m.PathKind != ir.PathRegex && !paths.Covers(&ir.Match{PathKind: ir.PathExact, Path: clientPath}):
		return ""
	case w.pattern != nil:
		return substitution.Apply(w.pattern, to.RegexRewrite.Substitution, clientPath)
	case m.PathKind == ir.PathRegex: // Envoy replaces the matched part, which is the whole path.
		return *to.PrefixRewrite
	}
	return *to.PrefixRewrite + clientPath[len(w.start):]
}

// prefixMove describes a rewrite that forwards from+REST as to+REST. to ends with a slash.
type prefixMove struct{ from, to string }

// moves returns the prefixes that the rewrite replaces. A Mapping for /shop moves both /shop/ and /shop to /. w may be nil.
func (w *pathRewrite) moves() (moves []prefixMove) {
	if w == nil {
		return nil
	}
	const example = "x-1/y.z"
	for _, from := range slices.Compact([]string{strings.TrimSuffix(w.start, "/") + "/", w.start}) {
		to, keepsRest := strings.CutSuffix(w.apply(from+example), example)
		if keepsRest && strings.HasSuffix("/"+to, "/") {
			moves = append(moves, prefixMove{from, strings.TrimSuffix(path.Clean("/"+to), "/") + "/"})
		}
	}
	return moves
}

// stripsPrefix is true for /shop/ to /, and for /api/v1/ to /v1/.
func (m prefixMove) stripsPrefix() bool {
	from := strings.TrimSuffix(m.from, "/") + "/"
	return len(from) > len(m.to) && strings.HasSuffix(from, m.to)
}

// clientPath returns the path that the move turns into a backend's path. ok is false unless that lies below the move's target.
func (m prefixMove) clientPath(backendPath string) (_ string, ok bool) {
	if !hasPrefixFold(backendPath, m.to) || len(backendPath) == len(m.to) {
		return "", false
	}
	return m.from + backendPath[len(m.to):], true
}

func hasPrefixFold(text, prefix string) bool {
	return len(text) >= len(prefix) && strings.EqualFold(text[:len(prefix)], prefix)
}
