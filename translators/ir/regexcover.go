package ir

import (
	"fmt"
	"regexp"
	"regexp/syntax"
	"slices"
	"strings"
)

// regexCover decides whether a regular expression matches all requests of a literal condition.
type regexCover struct {
	// whole matches the same values as the pattern. open matches a text and endMark if the pattern accepts that text with anything
	// after it. Either is nil if it is unknown.
	whole, open *regexp.Regexp
}

// endMark is in no path, and "." does not match it.
const endMark = '\n'

func parseRegexCover(pattern string) (c regexCover) {
	re, err := syntax.Parse(pattern, syntax.Perl)
	if err != nil {
		return c
	}
	c.whole = compileWhole(re)
	if !looksAhead(re) {
		c.open = compileWhole(withOpenEnd(re))
	}
	return c
}

// printRegex is like re.String, which takes milliseconds for a class such as [^/] because it folds the case of each character.
func printRegex(re *syntax.Regexp) string {
	var parts []string
	for _, sub := range re.Sub {
		parts = append(parts, "(?:"+printRegex(sub)+")")
	}
	switch {
	case re.Op == syntax.OpCharClass && len(re.Rune) > 0:
		for bounds := range slices.Chunk(re.Rune, 2) {
			parts = append(parts, fmt.Sprintf(`\x{%x}-\x{%x}`, bounds[0], bounds[1]))
		}
		return "[" + strings.Join(parts, "") + "]"
	case len(parts) == 0:
		return re.String()
	case re.Op == syntax.OpAlternate:
		return strings.Join(parts, "|")
	case re.Op == syntax.OpConcat, re.Op == syntax.OpCapture:
		return strings.Join(parts, "")
	}
	repetition := syntax.Regexp{Op: re.Op, Min: re.Min, Max: re.Max, Sub: []*syntax.Regexp{{Op: syntax.OpLiteral, Rune: []rune("x")}}}
	return parts[0] + strings.TrimPrefix(repetition.String(), "x")
}

func compileWhole(re *syntax.Regexp) *regexp.Regexp {
	compiled, _ := regexp.Compile(`\A(?:` + printRegex(re) + `)\z`) // nil if it is too large
	return compiled
}

// looksAhead reports whether re has an assertion that can hold before endMark and fail before another character, as \b does.
func looksAhead(re *syntax.Regexp) bool {
	switch re.Op {
	case syntax.OpWordBoundary, syntax.OpNoWordBoundary, syntax.OpEndLine:
		return true
	}
	return slices.ContainsFunc(re.Sub, looksAhead)
}

// withOpenEnd keeps the alternatives of re that end in ".*" or ".+", and appends endMark. `/api(/.*)?` becomes `/api/.*\n`.
func withOpenEnd(re *syntax.Regexp) *syntax.Regexp {
	concat := func(parts ...*syntax.Regexp) *syntax.Regexp { return &syntax.Regexp{Op: syntax.OpConcat, Sub: parts} }
	re = unwrap(re)
	switch {
	case isAnyText(re):
		return concat(re, &syntax.Regexp{Op: syntax.OpLiteral, Rune: []rune{endMark}})
	case re.Op == syntax.OpAlternate:
		return &syntax.Regexp{Op: syntax.OpAlternate, Sub: Replace(re.Sub, withOpenEnd)}
	case re.Op == syntax.OpConcat:
		last := len(re.Sub) - 1
		if last > 0 && re.Sub[last].Op == syntax.OpEndText {
			last--
		}
		return concat(concat(re.Sub[:last]...), withOpenEnd(re.Sub[last]))
	}
	return &syntax.Regexp{Op: syntax.OpNoMatch}
}

func (c regexCover) matches(text string) bool { return c.whole != nil && c.whole.MatchString(text) }

func (c regexCover) coversPrefix(text string) bool {
	return c.open != nil && c.open.MatchString(text+string(endMark))
}

func (c regexCover) coversPaths(set pathSet) bool {
	switch {
	case set.ignoreCase:
		return false
	case set.kind == PathExact:
		return c.matches(set.shortest)
	case set.kind == PathSegments:
		return c.matches(set.shortest) && c.coversPrefix(set.shortest+"/")
	}
	return c.coversPrefix(set.shortest)
}
