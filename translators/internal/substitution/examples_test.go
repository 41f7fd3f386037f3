package substitution

import (
	"slices"
	"testing"

	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestExamplePathsMatchThePattern(t *testing.T) {
	t.Parallel()
	for pattern, want := range map[string][]string{`(?i)^/API$`: {"/api", "/api/x"}, `^/[y-z]$`: {"/y", "/y/x"}} {
		if got := examplePaths(pattern, &ir.Match{PathKind: ir.PathPrefix, Path: "/"}); !slices.Equal(got, append(want, "/", "/x")) {
			t.Errorf("%s: got %q, want %q first", pattern, got, want)
		}
	}
}

func TestAbsoluteURLGetsNoSlash(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{"https://a.test/": "https://a.test/", "a.test/": "/a.test/"} {
		if got := WithSlash(text); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestEscapedPunctuationIsNotAReference(t *testing.T) {
	t.Parallel()
	const want = `\. is not a valid reference; use \0 to \9 or \\`
	if err := Check(`/a\.b`, 1); err == nil || err.Error() != want {
		t.Errorf("got %v, want %s", err, want)
	}
}
