package substitution

import (
	"fmt"
	"regexp"
	"regexp/syntax"
	"strconv"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// Envoy forwards the result of a rewrite as it is. It ignores or rejects an empty path, depending on its version, and it appends the
// client's query even if the result has one.

// CodeInvalidPath reports a rewrite that Envoy cannot apply as its author expects.
var CodeInvalidPath = snapshot.Notice.Code("CH-ATTACH-701", "A rewrite can produce an invalid path",
	`For some requests, the result of a rewrite is empty, lacks its leading slash, or has a second "?". `+
		"For example, the substitution /user?id=7 turns a request with ?a=1 into /user?id=7?a=1. "+
		"A redirect keeps the old path if its result is empty, and uses a whole URL as a path. The route is served.",
	"Use the rewrite that the diagnostic shows.")

// WithSlash returns a replacement for the start of a path with a leading slash. It keeps an absolute URL, which a forward proxy expects.
func WithSlash(text string) string {
	if strings.HasPrefix(text, "/") || strings.HasPrefix(text, "http://") || strings.HasPrefix(text, "https://") {
		return text
	}
	return "/" + text
}

// lastGroups are the usual groups for the rest of a path, each with an equivalent that leaves out the leading slash.
var lastGroups = [][2]string{{"(.*)", "/?(.*)"}, {"(.*)$", "/?(.*)$"}, {"(/.*)?", "(?:/(.*))?"}, {"(/.*)?$", "(?:/(.*))?$"}}

// WithLeadingSlash returns a rewrite with the results of r, except that they always start with a slash. It returns r unless that
// has one of the usual forms, and isValid accepts the new pattern.
func WithLeadingSlash(r *ir.RegexRewrite, isValid func(pattern string) bool) *ir.RegexRewrite {
	out := &ir.RegexRewrite{Pattern: r.Pattern, Substitution: WithSlash(r.Substitution)}
	if *out == *r {
		return r
	}
	tree, err := syntax.Parse(r.Pattern, syntax.Perl)
	if err != nil || !isAnchored(tree) {
		return r
	}
	switch {
	case r.Substitution == "":
		out.Pattern += "/?"
	case r.Substitution == `\`+strconv.Itoa(tree.MaxCap()):
		out.Pattern = withoutSlashInLastGroup(r.Pattern)
	case r.Substitution[0] == '\\':
		return r
	}
	if out.Pattern == "" || !isValid(out.Pattern) {
		return r
	}
	return out
}

func isAnchored(tree *syntax.Regexp) bool {
	return tree.Op == syntax.OpConcat && tree.Sub[0].Op == syntax.OpBeginText
}

// withoutSlashInLastGroup returns "" unless the pattern ends with one of lastGroups.
func withoutSlashInLastGroup(pattern string) string {
	for _, group := range lastGroups {
		if start, found := strings.CutSuffix(pattern, group[0]); found {
			return start + group[1]
		}
	}
	return ""
}

// CheckQuery returns a warning and its help if a replacement has a query. Both are empty otherwise.
func CheckQuery(replacement string) (message, help string) {
	path, _, hasQuery := strings.Cut(replacement, "?")
	if !hasQuery {
		return "", ""
	}
	// The replacement's query can have a token.
	message = fmt.Sprintf(`Envoy appends the client's query with a second "?", so a request with ?a=1 is forwarded as %s?xxxxx?a=1`, path)
	return message, fmt.Sprintf("rewrite to '%s', which keeps the client's query, and pass further values in the path or in a header", WithSlash(path))
}

// CheckResults is like CheckQuery, and also tries the rewrite on example paths of the route.
func CheckResults(r *ir.RegexRewrite, route *ir.Match) (message, help string) {
	if strings.Contains(r.Substitution, "?") || WithSlash(r.Substitution) == r.Substitution {
		return CheckQuery(r.Substitution)
	}
	pattern, err := regexp.Compile(r.Pattern)
	if err != nil {
		return "", "" // only RE2 knows this syntax
	}
	paths := examplePaths(r.Pattern, route)
	for _, path := range paths {
		if result := Apply(pattern, r.Substitution, path); !strings.HasPrefix(result, "/") {
			works := suggest(pattern, r.Substitution, paths)
			return fmt.Sprintf("the rewrite turns %s into %q, which is not a valid path", path, result),
				fmt.Sprintf("start every result with a slash, as in {pattern: '%s', substitution: '%s'}", works.Pattern, works.Substitution)
		}
	}
	return "", ""
}

// groupReference matches \1 in a substitution.
var groupReference = regexp.MustCompile(`\\([0-9])`)

// Apply returns the result of a rewrite.
func Apply(pattern *regexp.Regexp, substitution, path string) string {
	return pattern.ReplaceAllString(path, groupReference.ReplaceAllString(substitution, "$${$1}"))
}

// suggest returns a rewrite that gives each path the result of the original one, with a leading slash. If it finds none, it returns
// an example that removes a prefix.
func suggest(pattern *regexp.Regexp, substitution string, paths []string) ir.RegexRewrite {
	anchored := "^" + strings.TrimPrefix(pattern.String(), "^")
	grouped := "^(?:" + pattern.String() + ")"
	for _, text := range []string{anchored, anchored + "/?", grouped, grouped + "/?"} {
		candidate, err := regexp.Compile(text)
		works := err == nil
		for _, path := range paths {
			works = works && Apply(candidate, "/"+substitution, path) == WithSlash(Apply(pattern, substitution, path))
		}
		if works {
			return ir.RegexRewrite{Pattern: text, Substitution: "/" + substitution}
		}
	}
	segment, _, _ := strings.Cut(paths[0][1:], "/")
	return ir.RegexRewrite{Pattern: "^/" + regexp.QuoteMeta(segment) + "/?(.*)", Substitution: `/\1`}
}
