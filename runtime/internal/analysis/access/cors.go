package access

import (
	"regexp"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot/listutil"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// allowsMoreOrigins reports whether the pages of a further site may read responses, as with "Origin: https://other.test".
func allowsMoreOrigins(was, now *ir.CORS) bool {
	switch {
	case now == nil:
		return false
	case was == nil:
		return true
	case slices.Contains(was.Origins, "*"):
		return false
	}
	wasAllowed := func(origin string) bool {
		matches := func(pattern string) bool { return matchesOrigin(pattern, origin) }
		return slices.Contains(was.Origins, origin) || (origin != "*" && slices.ContainsFunc(was.OriginRegex, matches))
	}
	wasCovered := func(pattern string) bool {
		example, isPlain := exampleOrigin(pattern)
		return slices.Contains(was.OriginRegex, pattern) || (isPlain && wasAllowed(example))
	}
	return !listutil.Every(now.Origins, wasAllowed) || !listutil.Every(now.OriginRegex, wasCovered)
}

// exampleOrigin replaces each wildcard with a character that only the widest wildcard matches. A plain pattern that matches the result
// therefore covers this one. A pattern is plain if it has only literal text and wildcards.
func exampleOrigin(pattern string) (example string, isPlain bool) {
	re, err := regexp.Compile(strings.NewReplacer(ir.OriginWildcard, "\x00", ir.OriginLabelWildcard, "\x00").Replace(pattern))
	if err != nil {
		return "", false
	}
	return re.LiteralPrefix()
}

// matchesOrigin is false unless the pattern is plain.
func matchesOrigin(pattern, origin string) bool {
	_, isPlain := exampleOrigin(pattern)
	matches, err := regexp.MatchString("^(?:"+pattern+")$", origin)
	return isPlain && matches && err == nil
}
