package gatewayapi

import (
	"regexp/syntax"
	"slices"
)

// withoutAnchors removes the leading and trailing anchors of a regular expression, so that it can be part of a larger one.
// It reports false if an anchor remains. An invalid regular expression is returned unchanged.
func withoutAnchors(expr string) (string, bool) {
	re, err := syntax.Parse(expr, syntax.Perl)
	if err != nil || !hasAnchor(re) {
		return expr, true
	}
	stripAnchors(re, true, true)
	return re.String(), !hasAnchor(re)
}

// stripAnchors removes the anchors that are at the start or end of the whole regular expression. atStart and atEnd are set if re is.
func stripAnchors(re *syntax.Regexp, atStart, atEnd bool) {
	switch re.Op {
	case syntax.OpBeginLine, syntax.OpBeginText:
		if atStart {
			re.Op = syntax.OpEmptyMatch
		}
	case syntax.OpEndLine, syntax.OpEndText:
		if atEnd {
			re.Op = syntax.OpEmptyMatch
		}
	case syntax.OpConcat:
		for i, sub := range re.Sub {
			stripAnchors(sub, atStart && i == 0, atEnd && i == len(re.Sub)-1)
		}
	case syntax.OpAlternate, syntax.OpCapture, syntax.OpQuest:
		for _, sub := range re.Sub {
			stripAnchors(sub, atStart, atEnd)
		}
	}
}

func hasAnchor(re *syntax.Regexp) bool {
	switch re.Op {
	case syntax.OpBeginLine, syntax.OpBeginText, syntax.OpEndLine, syntax.OpEndText:
		return true
	}
	return slices.ContainsFunc(re.Sub, hasAnchor)
}
