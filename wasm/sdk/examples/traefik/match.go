package main

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/chancery-gateway/chancery/wasm/sdk"
)

// match is one alternative of a rule. Its zero value matches all requests.
type match struct {
	host string
	path sdk.PathMatch
}

// maxMatches limits the alternatives of a rule, which multiply with each &&.
const maxMatches = 64

// tokenPattern matches a name, a quoted value or an operator.
var tokenPattern = regexp.MustCompile("\\w+|`[^`]*`|\"[^\"]*\"|&&|\\|\\||\\S")

// matchesOf returns the alternatives of a rule.
func matchesOf(o *sdk.Object, rule *sdk.Field) []match {
	r := ruleReader{tokens: tokenPattern.FindAllString(rule.Text(), -1)}
	matches := r.alternatives()
	if r.failed || len(r.tokens) > 0 {
		o.Error(rule, "the rule is not supported", "combine Host, Path and PathPrefix with && and ||, with one host and one path in each alternative")
	}
	return matches
}

type ruleReader struct {
	tokens []string
	failed bool
}

func (r *ruleReader) next() (token string) {
	if len(r.tokens) > 0 {
		token, r.tokens = r.tokens[0], r.tokens[1:]
	}
	return token
}

func (r *ruleReader) skip(token string) bool {
	found := len(r.tokens) > 0 && r.tokens[0] == token
	if found {
		r.next()
	}
	return found
}

func (r *ruleReader) expect(token string) {
	if !r.skip(token) {
		r.failed = true
	}
}

// unsupported matches all requests, so that the closed route covers at least the requests of the rule.
func (r *ruleReader) unsupported() match {
	r.failed = true
	return match{}
}

func (r *ruleReader) alternatives() []match {
	matches := r.term()
	for r.skip("&&") {
		matches = r.both(matches, r.term())
	}
	if r.skip("||") {
		return append(matches, r.alternatives()...)
	}
	return matches
}

func (r *ruleReader) term() (matches []match) {
	switch name := r.next(); name {
	case "!":
		r.term()
		return []match{r.unsupported()}
	case "(":
		matches = r.alternatives()
	default:
		r.expect("(")
		for more := true; more; more = r.skip(",") {
			value, _ := strconv.Unquote(r.next()) // No matcher accepts "".
			matches = append(matches, r.matcher(name, value))
		}
	}
	r.expect(")")
	return slices.Compact(matches)
}

func (r *ruleReader) both(left, right []match) (matches []match) {
	if len(left)*len(right) > maxMatches {
		r.failed = true
		return left
	}
	for _, a := range left {
		for _, b := range right {
			hasTwoHosts := a.host != "" && b.host != ""
			hasTwoPaths := a.path.Value != "" && b.path.Value != ""
			r.failed = r.failed || hasTwoHosts || hasTwoPaths
			matches = append(matches, match{cmp.Or(a.host, b.host), cmp.Or(a.path, b.path)})
		}
	}
	return matches
}

func (r *ruleReader) matcher(name, value string) match {
	isPath := strings.HasPrefix(value, "/") && !strings.Contains(value, "{") // Braces were patterns in Traefik 2.
	switch {
	case name == "Host" && value != "" && !strings.Contains(value, "*"):
		return match{host: strings.ToLower(value)}
	case name == "Path" && isPath:
		return match{path: sdk.PathMatch{Type: "Exact", Value: value}}
	case name == "PathPrefix" && value == "/":
		return match{}
	case name == "PathPrefix" && isPath:
		// Gateway API's prefix /admin would leave /admin.php to a wider route, without the guards.
		return match{path: sdk.PathMatch{Type: "RegularExpression", Value: regexp.QuoteMeta(value) + ".*"}}
	}
	return r.unsupported()
}
