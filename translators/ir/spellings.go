package ir

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"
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

// regexToken matches a slash, and the parts of a regular expression in which a slash cannot be replaced. A class includes its + or *.
var regexToken = regexp.MustCompile(`\\Q.*?(?:\\E|$)|\[\^?\]?(?:\[:\^?\w+:\]|\\.|[^\]\\])*\][+*]?|\\x2[fF]|\\.|/`)

// withSlashSpellings returns a regexToken that also matches the spellings of a slash, if it names the slash.
func withSlashSpellings(token string) string {
	single := token
	if token[0] == '[' {
		single = strings.TrimRight(token, "+*")
	}
	repetition := token[len(single):]
	switch strings.ToLower(single) {
	case "/", `\/`, `\x2f`, "[/]", `[\/]`, `[\x2f]`:
		return "(?:" + slashes + ")" + repetition
	}
	// A repeated class such as [a-z/]+ matches // already, and a longer pattern could exceed the size limit.
	listsSlash := token[0] == '[' && token[1] != '^' && strings.Contains(token, "/")
	if listsSlash && repetition == "" {
		return "(?:" + token + "|" + slashes + ")"
	}
	return token
}

// PathSpellings returns a regular expression for the paths that a backend can read as one that m matches, such as //admin.
// further are alternatives to a Path that is not a regular expression.
func (m *Match) PathSpellings(further ...string) string {
	paths, end := append([]string{m.Path}, further...), parameters
	switch m.PathKind {
	case PathRegex:
		return "(?:" + regexToken.ReplaceAllStringFunc(m.Path, withSlashSpellings) + ")" + end
	case PathSegments:
		for i := range paths {
			paths[i] = strings.TrimRight(paths[i], "/")
		}
		end = segmentEnd
	case PathPrefix:
		end = ".*"
	}
	if m.IgnoreCase {
		return "(?i)" + AnyOf(paths, spellingsOf) + end
	}
	return AnyOf(paths, spellingsOf) + end
}

// spellingsOf returns a regular expression for the spellings of one character.
func spellingsOf(c string) string {
	switch {
	case c == "/":
		return slashes
	case strings.Contains(delimiters, c):
		return fmt.Sprintf("(?i:%s|%%%x)", regexp.QuoteMeta(c), c)
	}
	return regexp.QuoteMeta(c)
}

// AnyOf returns a regular expression for the texts, which has each common prefix once. patternOf gets one character.
func AnyOf(texts []string, patternOf func(string) string) string {
	rests := map[string][]string{}
	for _, text := range texts {
		_, size := utf8.DecodeRuneInString(text)
		rests[text[:size]] = append(rests[text[:size]], text[size:])
	}
	_, canEnd := rests[""]
	delete(rests, "")
	var branches []string
	for _, first := range slices.Sorted(maps.Keys(rests)) {
		branches = append(branches, patternOf(first)+AnyOf(rests[first], patternOf))
	}
	pattern := strings.Join(branches, "|")
	switch {
	case canEnd && pattern != "":
		return "(?:" + pattern + ")?"
	case len(branches) > 1:
		return "(?:" + pattern + ")"
	}
	return pattern
}
