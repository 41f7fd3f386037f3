package ir

import (
	"fmt"
	"regexp"
	"strings"
)

const (
	// slashes matches what a backend can read as one slash: repeated or escaped slashes, and path parameters before them.
	slashes = `(?:(?:;[^/]*)?(?:/|%2[Ff]|%5[Cc]))+`
	// segmentEnd matches the rest of a path after a complete segment.
	segmentEnd = `(?:(?:[/;]|%2[Ff]|%5[Cc]).*)?`
	parameters = `(?:;[^/]*)?`
	// delimiters are valid in a path both plain and escaped. Envoy decodes only unreserved characters.
	delimiters = "!$&'()*+,:=@"
)

// AnyQuery ends a regular expression on the header :path whose start describes only the path.
const AnyQuery = `(?:[?].*)?`

// regexToken matches a slash, and the parts of a regular expression in which a slash cannot be replaced.
var regexToken = regexp.MustCompile(`\\Q.*?(?:\\E|$)|\[\^?\]?(?:\[:\^?\w+:\]|\\.|[^\]\\])*\]|\\.|/`)

// PathSpellings returns a regular expression for the paths that a backend can read as one that m matches, such as //admin.
func (m *Match) PathSpellings() string {
	path, end := m.Path, parameters
	switch m.PathKind {
	case PathRegex:
		return "(?:" + regexToken.ReplaceAllStringFunc(path, func(token string) string {
			if token == "/" || token == `\/` {
				return "(?:" + slashes + ")"
			}
			return token
		}) + ")" + end
	case PathSegments:
		path, end = strings.TrimRight(path, "/"), segmentEnd
	case PathPrefix:
		end = ".*"
	}
	var b strings.Builder
	if m.IgnoreCase {
		b.WriteString("(?i)")
	}
	for _, c := range path {
		switch quoted := regexp.QuoteMeta(string(c)); {
		case c == '/':
			b.WriteString(slashes)
		case strings.ContainsRune(delimiters, c):
			fmt.Fprintf(&b, "(?i:%s|%%%x)", quoted, c)
		default:
			b.WriteString(quoted)
		}
	}
	return b.String() + end
}
