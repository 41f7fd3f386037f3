package substitution

import (
	"regexp"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/translators/ir"
)

func compiles(pattern string) bool {
	_, err := regexp.Compile(pattern)
	return err == nil
}

var everyPath = &ir.Match{PathKind: ir.PathPrefix, Path: "/"}

func TestUsualRewritesOnlyGainALeadingSlash(t *testing.T) {
	t.Parallel()
	paths := strings.Fields("/ /app /app/ /app/cart /app/a/b/ /apple /other /other/app")
	for _, r := range []ir.RegexRewrite{
		{Pattern: "^/app"}, {Pattern: "^/app/"}, {Pattern: "^/app/?"}, {Pattern: "(?i)^/APP$"}, {Pattern: "^/[^/]+"},
		{Pattern: "^/app", Substitution: "v2"}, {Pattern: "^/app/(.*)", Substitution: `v2/\1`},
		{Pattern: "^/app/(.*)", Substitution: `\1`}, {Pattern: "^/app(.*)$", Substitution: `\1`},
		{Pattern: "^/app(/.*)?", Substitution: `\1`}, {Pattern: "^/app(/.*)?$", Substitution: `\1`}, {Pattern: "^/app(/|$)(.*)", Substitution: `\2`},
	} {
		fixed := WithLeadingSlash(&r, compiles)
		for _, path := range paths {
			want := WithSlash(Apply(regexp.MustCompile(r.Pattern), r.Substitution, path))
			if got := Apply(regexp.MustCompile(fixed.Pattern), fixed.Substitution, path); got != want {
				t.Errorf("%v became %v, which turns %s into %q, want %q", r, fixed, path, got, want)
			}
		}
		if message, _ := CheckResults(fixed, everyPath); message != "" {
			t.Errorf("%v: %s", r, message)
		}
	}
}

func TestOtherRewritesAreKeptAndChecked(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ pattern, substitution, route, help string }{
		{"^/app/(.*)", `/\1`, "/", ""},
		{"^/app(/.*)", `\1`, "/", ""},
		{"^/(.*)", `http://example.com/\1`, "/", ""},
		{`\.html$`, "", "/", ""},
		{"/v1", "", "/api/", ""},
		{"/app", "", "/", `{pattern: '^/app/?', substitution: '/'}`},
		{"^/a|^/b", "", "/", `{pattern: '^(?:^/a|^/b)/?', substitution: '/'}`},
		{"^/app/(.+)", `\1`, "/", `{pattern: '^/app/(.+)', substitution: '/\1'}`},
		{`^/api/(v[0-9]+)/(\w+)$`, `\2/\1`, "/api", `substitution: '/\2/\1'}`},
		{"^/app(/[a-z]*)?", `\1`, "/", `{pattern: '^/app/?(.*)', substitution: '/\1'}`},
		{"^/user/(.*)", `/user?id=\1`, "/", "rewrite to '/user'"},
	} {
		r := &ir.RegexRewrite{Pattern: c.pattern, Substitution: c.substitution}
		if fixed := WithLeadingSlash(r, compiles); fixed != r {
			t.Errorf("%v became %v", r, fixed)
		}
		message, help := CheckResults(r, &ir.Match{PathKind: ir.PathPrefix, Path: c.route})
		if (message == "") != (c.help == "") || !strings.Contains(help, c.help) {
			t.Errorf("%v: got %q with the help %q, want %q", r, message, help, c.help)
		}
	}
}

func TestRewriteIsKeptIfItsNewPatternIsInvalid(t *testing.T) {
	t.Parallel()
	r := &ir.RegexRewrite{Pattern: "^/app"}
	if got := WithLeadingSlash(r, func(string) bool { return false }); got != r {
		t.Errorf("got %v", got)
	}
}
