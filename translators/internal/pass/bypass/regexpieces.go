package bypass

import (
	"regexp/syntax"
	"slices"

	"github.com/chancery-gateway/chancery/translators/internal/re2size"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// guardedPatterns returns regular expressions for onTarget that all match each spelling of the paths, or nil if one is too large.
// With its spellings, /shop/api/v[0-9]+/users/[^/]+/admin already exceeds the default limit. A path must then contain each piece of it.
func guardedPatterns(paths *ir.Match, limit uint32) []string {
	if patterns := patternsThatFit(paths, limit); patterns != nil || paths.PathKind != ir.PathRegex {
		return patterns
	}
	re, err := syntax.Parse(paths.Path, syntax.Perl)
	if err != nil {
		return nil
	}
	return inHalves(sequenceOf(re), "", "", limit)
}

func patternsThatFit(paths *ir.Match, limit uint32) []string {
	patterns := pathPatterns(paths, limit, true)
	if patterns == nil || !re2size.FitsWithQuery(patterns[0], limit) {
		return nil
	}
	return patterns
}

// sequenceOf returns the smallest parts that re matches one after the other.
func sequenceOf(re *syntax.Regexp) (parts []*syntax.Regexp) {
	switch re.Op {
	case syntax.OpConcat, syntax.OpCapture:
		for _, sub := range re.Sub {
			parts = append(parts, sequenceOf(sub)...)
		}
	case syntax.OpLiteral:
		for _, c := range re.Rune {
			parts = append(parts, &syntax.Regexp{Op: syntax.OpLiteral, Flags: re.Flags, Rune: []rune{c}})
		}
	default:
		parts = append(parts, re)
	}
	return parts
}

// inHalves returns the patterns for both halves of a sequence. before and after match the text around the sequence.
func inHalves(parts []*syntax.Regexp, before, after string, limit uint32) []string {
	const anyText = "[^?]*"
	if len(parts) < 2 {
		return nil
	}
	patternsOf := func(half []*syntax.Regexp, before, after string) []string {
		text := (&syntax.Regexp{Op: syntax.OpConcat, Sub: half}).String()
		if patterns := patternsThatFit(&ir.Match{PathKind: ir.PathRegex, Path: before + text + after}, limit); patterns != nil {
			return patterns
		}
		return inHalves(half, before, after, limit)
	}
	first := patternsOf(parts[:len(parts)/2], before, anyText)
	second := patternsOf(parts[len(parts)/2:], anyText, after)
	if first == nil || second == nil {
		return nil
	}
	return slices.Concat(first, second)
}
