package ir

import (
	"regexp"
	"regexp/syntax"
	"testing"
)

func TestPrintedRegexMatchesTheSameValues(t *testing.T) {
	values := []string{"", "/", "/a", "/A", "/aa", "/aaa", "/a/b", "/é/b", "/a(", "/b", "/a\n"}
	for _, pattern := range []string{`/[^/]+/b`, `(?i)/[a-c]`, `(?i:/a)a?`, `/(a{2,}|b|)`, `/a{1,2}?`, `/\Qa(`, `^/a.*$`, `(?s)/a.`, `/\pL*`, `[^\s\S]`} {
		re, err := syntax.Parse(pattern, syntax.Perl)
		if err != nil {
			t.Fatal(err)
		}
		got, want := compileWhole(re), regexp.MustCompile(`\A(?:`+re.String()+`)\z`)
		for _, value := range values {
			if got.MatchString(value) != want.MatchString(value) {
				t.Errorf("%s and %s differ on %q", got, want, value)
			}
		}
	}
}
