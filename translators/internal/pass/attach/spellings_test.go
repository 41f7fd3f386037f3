package attach

import (
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestOnlyALastingProtectionWarnsAboutTheSizeOfItsRejection(t *testing.T) {
	t.Parallel()
	long := forwarding(ir.PathRegex, strings.Repeat("/a+", 30), mappingRef)
	longHost := forwarding(ir.PathPrefix, "/", mappingRef).WithFeatures(passwordGuard)
	longHost.Match.Headers = []ir.ValueMatch{exactly(":authority", strings.Repeat("a.", 120)+"test")}
	for name, c := range map[string]struct {
		route    *ir.Route
		warnings int
	}{
		"a guard":                     {long.WithFeatures(passwordGuard), 1},
		"a guard on a long host name": {longHost, 1},
		"a guard without an origin":   {forwarding(ir.PathRegex, long.Match.Path).WithFeatures(passwordGuard), 0},
		"a maintenance page":          {responding(long, ir.DirectResponse{Status: 503, FromPolicy: true}), 0},
		"the gateway's own 403":       {long.Closed(403, true), 0},
	} {
		t.Run(name, func(t *testing.T) {
			p, diagnostics := new(Stage).RejectAmbiguous(programOf(c.route, forwarding(ir.PathPrefix, "/", mappingRef)))
			if got := firstHost(p).Routes; len(got) != 2 || len(diagnostics) != c.warnings {
				t.Errorf("got %d routes and %v, want 2 routes and %d warnings", len(got), diagnostics, c.warnings)
			}
		})
	}
}
