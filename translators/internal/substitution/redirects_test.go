package substitution

import (
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestRedirectsToAnUnintendedPathAreReported(t *testing.T) {
	t.Parallel()
	segments := func(path string) ir.Match { return ir.Match{PathKind: ir.PathSegments, Path: path} }
	regex := func(path string) ir.Match { return ir.Match{PathKind: ir.PathRegex, Path: path} }
	for name, c := range map[string]struct {
		pattern, substitution string
		route                 ir.Match
		want                  string
	}{
		"empty group":          {`^/en(/.*|$)`, `\1`, segments("/en"), `"/en" is empty`},
		"two empty groups":     {`^/en(/|$)(.*)`, `\1\2`, segments("/"), `"/en" is empty`},
		"empty substitution":   {`/en`, "", segments("/en"), `"/en" is empty`},
		"regex route":          {`^/[a-z]{2}(/.*|$)`, `\1`, regex(`/(en|de)(/.*)?`), `"/en" is empty`},
		"wider regex route":    {`^/en(/.*|$)`, `\1`, regex(`/.+`), `"/en" is empty`},
		"URL":                  {`^/(.*)`, `https://new.test/\1`, segments("/"), "is a URL"},
		"URL without a scheme": {`^/(.*)`, `//new.test/\1`, segments("/"), "is a URL"},
		"URL in the path":      {`^/(.*)`, `/https://old.test/\1`, segments("/"), ""},
		"missing slash":        {`^/en/(.+)`, `\1`, segments("/en"), ""},
		"narrower route":       {`^/en(/.*|$)`, `\1`, segments("/en/shop"), ""},
		"narrower regex route": {`^/en(/.*|$)`, `\1`, regex(`/en/.+`), ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			message, _ := CheckRedirect(&ir.RegexRewrite{Pattern: c.pattern, Substitution: c.substitution}, &c.route)
			if (message == "") != (c.want == "") || !strings.Contains(message, c.want) {
				t.Errorf("got %q, want %q", message, c.want)
			}
		})
	}
}
