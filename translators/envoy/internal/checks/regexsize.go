package checks

import (
	"regexp/syntax"
	"strings"
	"sync/atomic"

	"github.com/cespare/xxhash/v2"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// ProgramSizes rejects the regular expressions of a route whose RE2 programs certainly exceed limit.
func ProgramSizes(r *ir.Route, limit uint32, f *Errors) {
	MatchProgramSizes(&r.Match, limit, f)
	if r.Forward != nil && r.Forward.RegexRewrite != nil {
		ProgramSize("route.regex_rewrite.pattern", r.Forward.RegexRewrite.Pattern, limit, f)
	}
	if r.Redirect != nil && r.Redirect.RegexRewrite != nil {
		ProgramSize("redirect.regex_rewrite.pattern", r.Redirect.RegexRewrite.Pattern, limit, f)
	}
	if r.CORS != nil {
		for _, o := range r.CORS.OriginRegex {
			ProgramSize("cors.allow_origin_string_match", o, limit, f)
		}
	}
}

// MatchProgramSizes applies ProgramSize to the regular expressions of a match.
func MatchProgramSizes(m *ir.Match, limit uint32, f *Errors) {
	if m.PathKind == ir.PathRegex {
		ProgramSize("match.safe_regex", m.Path, limit, f)
	}
	for i := range m.Headers {
		if m.Headers[i].Kind == ir.ValueRegex {
			ProgramSize("match.headers.safe_regex", m.Headers[i].Value, limit, f)
		}
	}
	for i := range m.Query {
		if m.Query[i].Kind == ir.ValueRegex {
			ProgramSize("match.query_parameters.safe_regex", m.Query[i].Value, limit, f)
		}
	}
}

// ProgramSize compares a lower bound of the RE2 program size with the limit. RE2 needs at least one instruction for each rune,
// character class and group boundary. It needs more for non-ASCII classes, so a pattern that passes may still be too large.
func ProgramSize(path, pattern string, limit uint32, f *Errors) {
	if uint32(len(pattern)) <= limit && !strings.Contains(pattern, "{") {
		return // Only a counted repetition yields more instructions than bytes.
	}
	if size := analyzeRegex(pattern).minSize; size > int(limit) {
		f.Add(CodeProgram, path, "it needs at least %d instructions, and the limit is %d", size, limit)
	}
}

// regexFacts describe a regular expression. After an error, the numbers are 0.
type regexFacts struct {
	groups, minSize int
	err             error
}

// recentRegexes caches the last analyses, because several checks and several routes need the same one in a row.
var recentRegexes [64]atomic.Pointer[analyzedRegex]

type analyzedRegex struct {
	pattern string
	regexFacts
}

func analyzeRegex(pattern string) regexFacts {
	slot := &recentRegexes[xxhash.Sum64String(pattern)%uint64(len(recentRegexes))]
	if known := slot.Load(); known != nil && known.pattern == pattern {
		return known.regexFacts
	}
	re, err := syntax.Parse(pattern, syntax.Perl)
	facts := regexFacts{err: err}
	if err == nil {
		facts.groups, facts.minSize = re.MaxCap(), 1+minProgramSize(re)
	}
	slot.Store(&analyzedRegex{pattern, facts})
	return facts
}

// minProgramSize counts the runes, character classes and group boundaries of a pattern, with counted repetitions expanded.
func minProgramSize(re *syntax.Regexp) int {
	n := 0
	switch re.Op {
	case syntax.OpLiteral:
		return len(re.Rune)
	case syntax.OpCharClass, syntax.OpAnyChar, syntax.OpAnyCharNotNL:
		return 1
	case syntax.OpCapture:
		n = 2
	}
	for _, sub := range re.Sub {
		n += minProgramSize(sub)
	}
	if re.Op == syntax.OpRepeat && !(re.Min == 0 && re.Max < 0) { // x{0,} is x*.
		n *= max(re.Min, re.Max)
	}
	return n
}
