package substitution

import (
	"fmt"
	"regexp"

	"github.com/chancery-gateway/chancery/translators/ir"
)

var startOfURL = regexp.MustCompile(`(?i)^(https?:)?//`)

// CheckRedirect is CheckResults for the path of a redirect. Envoy adds a missing slash there, but ignores an empty result.
func CheckRedirect(r *ir.RegexRewrite, route *ir.Match) (message, help string) {
	if startOfURL.MatchString(r.Substitution) {
		return "the substitution is a URL, but replaces only the path, so the Location has that URL after the redirect's own host",
			"set scheme and hostname in the RequestRedirect filter, and write only the path here"
	}
	pattern, err := regexp.Compile(r.Pattern)
	if err != nil {
		return "", "" // only RE2 knows this syntax
	}
	paths := examplePaths(r.Pattern, route)
	if route.PathKind == ir.PathRegex {
		paths = regexRoutePaths(r.Pattern, route.Path)
	}
	for _, path := range paths {
		if Apply(pattern, r.Substitution, path) == "" {
			works := suggest(pattern, r.Substitution, paths)
			return fmt.Sprintf("the result for %q is empty, so the redirect keeps that path instead of leading to /", path),
				fmt.Sprintf("start every result with a slash, as in {pattern: '%s', substitution: '%s'}", works.Pattern, works.Substitution)
		}
	}
	return "", ""
}

// regexRoutePaths is examplePaths for a route that matches a regular expression.
func regexRoutePaths(pattern, route string) (paths []string) {
	whole, err := regexp.Compile("^(?:" + route + ")$")
	if err != nil {
		return nil // only RE2 knows this syntax
	}
	everyPath := &ir.Match{PathKind: ir.PathPrefix, Path: "/"}
	for _, path := range append(examplePaths(route, everyPath), examplePaths(pattern, everyPath)...) {
		if whole.MatchString(path) {
			paths = append(paths, path)
		}
	}
	return paths
}
