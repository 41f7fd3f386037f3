package ir

import (
	"regexp"
	"testing"
)

func TestRestrictedPathsAgreeWithTheirExpression(t *testing.T) {
	t.Parallel()
	c := &RestrictedPaths{Prefixes: []string{"/a/B"}}
	m, _ := RestrictedMatch(c.Prefixes[0])
	re := regexp.MustCompile("^(?:" + m.PathSpellings() + ")$")
	for path, want := range map[string]bool{
		"/a/b": true, "//A;x//b/": true, "/a%2Fb%5cc": true, "/;x%2Fa/b": true, "/;x%2Fy/a/b;z": true, "/a/bc": false, "/x/a/b": false, "/a;b": false,
	} {
		if c.Covers(path) != want || re.MatchString(path) != want {
			t.Errorf("%s: covered: %t, matched: %t, want %t", path, c.Covers(path), re.MatchString(path), want)
		}
	}
}

func TestRewriteToRestrictedPathIsFound(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ from, to, want string }{
		{"/shop/", "/", "/shop/debug/vars"}, {"/d", "/debug", "/d/vars"}, {"/v", "/debug/vars/a", "/v"},
		{"/", "/", ""}, {"/shop/", "/api/", ""}, {"/listed/", "/", ""},
	} {
		r := &Route{Match: Match{PathKind: PathPrefix, Path: c.from}, Forward: &Forward{PrefixRewrite: &c.to},
			Features: []*Feature{{RestrictedPaths: &RestrictedPaths{Prefixes: []string{"/debug/vars", "/listed/debug/vars"}}}}}
		if got, _ := r.RewrittenToRestricted(); got != c.want {
			t.Errorf("%s to %s: got %q, want %q", c.from, c.to, got, c.want)
		}
	}
}

func TestRegexRewriteToRestrictedPathIsFound(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ match, pattern, to, want string }{
		{`(?i)/app(/|$)(.*).*`, `(?i)^(?:/app(/|$)(.*)).*`, `/\2`, "/app/metrics"},
		{`(?i)/app/(.+)`, `(?i)^/app/(.+)`, `/\1`, "/app/metrics"},
		{`/App/.*`, `(?i)^/app`, ``, "/App/metrics"},
		{`(?i)/app/.*`, `^/[^/]*`, ``, "/app/metrics"},
		{`/.*`, `^/api/internal/`, `/`, "/api/internal/metrics"},
		{`/.*`, `^(/old)?(/.*)`, `\2`, "/old/metrics"},
		{`/.*`, `^/api/v\d+/([a-z]+)`, `/\1`, "/api/v1/metrics"},
		{`/(shop|store)/.*`, `^/(shop|store)/`, `/`, "/shop/metrics"},
		{`/.*`, `^(.*)\.html$`, `\1`, "/metrics.html"},
		{`/foo/.*`, `^/foo/([a-z]+)/list$`, `/\1`, "/foo/metrics/list"},
		{`(?i)/listed(/|$)(.*)`, `(?i)^/listed(/|$)(.*)`, `/\2`, ""},
		{`/app/.*`, `^/app/`, `/static/`, ""},
		{`/app/.*\.css`, `^/app/`, `/`, "/app/metrics/x.css"},
		{`/app/(health|.*\.png)`, `^/app/`, `/`, "/app/metrics/x.png"},
		{`/app/[^/]+/.+`, `^/app/`, `/`, "/app/metrics/x"},
		{`/app/[a-z]+/[0-9]{3}`, `^/app/`, `/`, "/app/metrics/111"},
		{`/app/[a-z]+/`, `^/app/`, `/`, "/app/metrics/"},
		{`/app/[0-9]+`, `^/app`, `/metrics`, "/app/1"},
		{`/static/.*`, `^/static/(.*\.css)$`, `/\1`, "/static/metrics/x.css"},
		{`/app/[0-9]+`, `^/app/`, `/`, ""},
		{`/app/(orders|cart)/.*`, `^/app/`, `/`, ""},
		{`/app/[^/]+\.css`, `^/app/`, `/`, ""},
		{`/app/.*\.css`, `^/app/`, `/static/`, ""},
		{`/app/metrics/\b\.css`, `^/app/`, `/`, ""},
		{`/listed/.*\.css`, `^/listed/`, `/`, ""},
		{`/shop/.*`, `^/app/`, `/`, ""},
		{`/.*`, `^/(.*)`, `/\1`, ""},
		{`/(`, `^/app/`, `/`, ""},
	} {
		t.Run(c.match+" "+c.pattern+" "+c.to, func(t *testing.T) {
			t.Parallel()
			r := &Route{Match: Match{PathKind: PathRegex, Path: c.match}, Forward: &Forward{RegexRewrite: &RegexRewrite{Pattern: c.pattern, Substitution: c.to}},
				Features: []*Feature{{RestrictedPaths: &RestrictedPaths{Prefixes: []string{"/metrics", "/listed/metrics"}}}}}
			if got, _ := r.RewrittenToRestricted(); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}
