package re2size

import (
	"regexp/syntax"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// Fits reports whether the pattern is valid, and its program is within the limit.
func Fits(pattern string, limit uint32) bool {
	re, err := syntax.Parse(pattern, syntax.Perl)
	if err != nil {
		return false
	}
	program := Compile(re)
	return program.Bound() <= limit || program.Size() <= limit
}

// queryRoom is the size of ir.AnyQuery, and a few instructions by which RE2 can exceed the computed size.
const queryRoom = 24

// FitsWithQuery reports whether every supported Envoy accepts the pattern, also with ir.AnyQuery after it.
func FitsWithQuery(pattern string, limit uint32) bool {
	re, err := syntax.Parse(pattern, syntax.Perl)
	if err != nil {
		return false
	}
	program, reserved := Compile(re), UTF8Surplus(re)+queryRoom
	limit = max(limit, ir.MinRegexLimit)
	return program.Bound()+reserved <= limit || program.Size()+reserved <= limit
}
