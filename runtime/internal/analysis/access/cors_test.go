package access

import (
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestNarrowerOriginsDoNotWidenAccess(t *testing.T) {
	t.Parallel()
	const (
		anyHost  = `https://` + ir.OriginWildcard + `\.example\.com`
		previews = `https://pr-` + ir.OriginLabelWildcard + `\.example\.com`
	)
	policy := func(origin string) *ir.CORS {
		if strings.Contains(origin, `\.`) {
			return &ir.CORS{OriginRegex: []string{origin}}
		}
		return &ir.CORS{Origins: []string{origin}}
	}
	for _, c := range []struct {
		was, now string
		widens   bool
	}{
		{anyHost, previews, false},
		{previews, anyHost, true},
		{previews, "https://pr-1.example.com", false},
		{previews, "https://pr-1.a.example.com", true},
		{previews, "https://pr-1.example.com.test", true},
		{previews, `https://pr-` + ir.OriginWildcard + `\.example\.com`, true},
		{`https://pr-.\.example\.com`, previews, true},
		{anyHost, `https://a\.example\.com|.*`, true},
		{ir.OriginWildcard + `|\.`, "*", true},
	} {
		testenv.Same(t, c.was+" to "+c.now, allowsMoreOrigins(policy(c.was), policy(c.now)), c.widens)
	}
}
