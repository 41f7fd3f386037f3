package cors

import (
	"regexp"
	"testing"

	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestWildcardInsideALabelMatchesNoDot(t *testing.T) {
	t.Parallel()
	var c ir.CORS
	AddLabelPattern(&c, "https://PR-*.example.com:443")
	pattern := regexp.MustCompile("^(?:" + c.OriginRegex[0] + ")$")
	for origin, want := range map[string]bool{
		"https://pr-12.example.com":      true,
		"https://pr-a-b.example.com":     true,
		"https://pr-.example.com":        false,
		"https://pr-1.a.example.com":     false,
		"https://pr-1.example.com.test":  false,
		"https://pr-1.example.com:8443":  false,
		"https://other-pr-1.example.com": false,
		"http://pr-1.example.com":        false,
	} {
		if got := pattern.MatchString(origin); got != want {
			t.Errorf("%s is allowed: %t, want %t", origin, got, want)
		}
	}
}
