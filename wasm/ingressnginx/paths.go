package main

import (
	"cmp"
	"errors"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/chancery-gateway/chancery/wasm/sdk"
)

// matchPath turns the path into a regular expression if the host uses them. It returns false for an invalid one.
func (l *location) matchPath() bool {
	if !l.server.regex {
		return true
	}
	m := &l.route.Match
	if regexp.QuoteMeta(l.path.Path) == l.path.Path {
		m.PathKind, m.Path, m.IgnoreCase = "prefix", l.path.Path, true
		return true
	}
	if _, err := compile(l.path.Path); err != nil {
		l.out.Error(l.item, l.path.field+".path", "the path "+err.Error(), "Envoy supports neither lookaround nor backreferences")
		return false
	}
	m.PathKind, m.Path, m.IgnoreCase = "regex", "(?i)(?:"+l.path.Path+").*", false
	return true
}

// redirectToSlash redirects /app to /app/ if only the latter is a path, as nginx does. Relative links depend on it.
func (l *location) redirectToSlash() {
	bare, hasSlash := strings.CutSuffix(l.path.Path, "/")
	if !hasSlash || bare == "" || l.server.regex || l.isChallenge() {
		return
	}
	var r *sdk.TargetRoute
	switch {
	case l.route.Match.PathKind == "segments": // The path also matches /app, so other methods keep working.
		r = l.insertIf(sdk.ValueMatch{Name: ":method", Kind: "regex", Value: "GET|HEAD"})
		r.Match.PathKind, r.Match.Path = "exact", bare
	case l.first(l.route.Hostname + " slash " + bare):
		r = l.insertIf()
		// Unlike an exact match, a regular expression is tried after the paths /app of other Ingresses.
		r.Standalone, r.Match.PathKind, r.Match.Path = true, "regex", regexp.QuoteMeta(bare)
	default:
		return
	}
	r.RedirectTo(sdk.Redirect{Path: l.path.Path, Code: 301})
}

// rejectOtherSpellings adds a route for paths such as //admin and /admin%2Fusers. nginx applies the guards of /admin to them,
// but Envoy would pass them to a wider route.
func (l *location) rejectOtherSpellings(match sdk.Match) {
	// Chancery gives this warning only for a path whose match no Wasm module has changed.
	if !l.server.regex && strings.ContainsAny(l.path.Path, `*+?()[]{}|^$\`) {
		l.out.Warn(l.item, l.path.field+".path", "the path looks like a regular expression, but is matched and guarded literally", `set use-regex to "true"`)
	}
	r := &sdk.TargetRoute{ID: l.route.ID, Route: sdk.Route{Match: match, Own: true}}
	m := &r.Match
	if m.PathKind != "regex" {
		m.Path = regexp.QuoteMeta(m.Path) + map[string]string{"prefix": ".*", "segments": "(?:/.*)?"}[m.PathKind]
	}
	if m.IgnoreCase {
		m.Path = "(?i)" + m.Path
	}
	m.PathKind, m.Path, m.IgnoreCase = "regex", replaceTokens(m.Path, spellings), false
	r.Respond(400, "")
	l.target.Routes = slices.Insert(l.target.Routes, slices.Index(l.target.Routes, l.route)+1, r)
}

func (l *location) rewrite() {
	const name = "rewrite-target"
	target, f := l.text(name), l.route.Forward
	isURL := strings.HasPrefix(target, "http://") || strings.HasPrefix(target, "https://")
	lacksPaths := l.route.Direct != nil && l.route.Direct.Status == 404
	if f != nil {
		f.PrefixRewrite, f.RegexRewrite = nil, nil
	} else if !isURL || !lacksPaths {
		return
	}
	if target == "" || target == l.path.Path {
		return
	}
	to, err := parseRewrite(l.wholePathPattern(), target)
	switch {
	case err != nil:
		l.fail(name, err.Error(), "write a path or a URL, with $1 to $9 for the groups of the path")
	case to.Scheme != "":
		redirectByPattern(l.route, to)
	default:
		f.RegexRewrite = to.RegexRewrite
	}
}

// wholePathPattern returns a pattern with the groups of the location's path, which matches the whole path of a request.
func (l *location) wholePathPattern() string { return "(?i)^(?:" + l.path.Path + ").*" }

// ownHost matches $host only if it is the whole host, unlike in $hostname or $host.cdn.example. Its group is the next character.
var ownHost = regexp.MustCompile(`^\$host([:/$]|$)`)

// parseRewrite translates the target of a rewrite directive. The pattern must match the whole path. The result has a scheme if
// the target is a URL.
func parseRewrite(pattern, target string) (sdk.Redirect, error) {
	to := sdk.Redirect{Code: 302}
	compiled, err := compile(pattern)
	if err != nil {
		return to, err
	}
	if scheme, rest, _ := strings.Cut(target, "://"); scheme == "http" || scheme == "https" {
		rest = ownHost.ReplaceAllString(rest, "$1")
		end := strings.IndexAny(rest+"/", "/$")
		host, port, _ := strings.Cut(rest[:end], ":")
		number, err := strconv.ParseUint(cmp.Or(port, "0"), 10, 16)
		if err != nil {
			return to, errors.New("has an invalid port")
		}
		to.Scheme, to.Host, to.Port, target = scheme, host, uint32(number), cmp.Or(rest[end:], "/")
	}
	if strings.ContainsAny(target, "?\\ \t\r\n") {
		return to, errors.New("has a query, a backslash or white space, which is not supported")
	}
	variables := map[string]string{"uri": `\0`, "request_uri": `\0`}
	for i := 1; i <= 9; i++ {
		digit := strconv.Itoa(i)
		if variables[digit] = ""; i <= compiled.NumSubexp() { // nginx expands a missing group to nothing.
			variables[digit] = `\` + digit
		}
	}
	target, err = expand(target, variables)
	to.RegexRewrite = &sdk.RegexRewrite{Pattern: pattern, Substitution: cmp.Or(target, "/")}
	return to, err
}
