package bypass

import (
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/translators/internal/pass/attach"
	"github.com/chancery-gateway/chancery/translators/internal/pass/passtest"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestOnlyALastingProtectionWarnsAboutTheSizeOfItsRejection(t *testing.T) {
	t.Parallel()
	long := passtest.Forwarding(ir.PathRegex, strings.Repeat("/a+", 30), passtest.MappingRef)
	longHost := passtest.Forwarding(ir.PathPrefix, "/", passtest.MappingRef).WithFeatures(passtest.PasswordGuard)
	longHost.Match.Headers = []ir.ValueMatch{passtest.Exactly(":authority", strings.Repeat("a.", 120)+"test")}
	for name, c := range map[string]struct {
		route    *ir.Route
		warnings int
	}{
		"a guard":                     {long.WithFeatures(passtest.PasswordGuard), 1},
		"a guard on a long host name": {longHost, 1},
		"a guard without an origin":   {passtest.Forwarding(ir.PathRegex, long.Match.Path).WithFeatures(passtest.PasswordGuard), 0},
		"a maintenance page":          {passtest.Responding(long, ir.DirectResponse{Status: 503, FromPolicy: true}), 0},
		"the gateway's own 403":       {long.Closed(403, true), 0},
	} {
		t.Run(name, func(t *testing.T) {
			p, diagnostics := New(&attach.Stage{}).RejectAmbiguous(passtest.ProgramOf(c.route, passtest.Forwarding(ir.PathPrefix, "/", passtest.MappingRef)))
			if got := passtest.FirstHost(p).Routes; len(got) != 2 || len(diagnostics) != c.warnings {
				t.Errorf("got %d routes and %v, want 2 routes and %d warnings", len(got), diagnostics, c.warnings)
			}
		})
	}
}
