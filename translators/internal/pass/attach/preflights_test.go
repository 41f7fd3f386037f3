package attach

import (
	"slices"
	"testing"

	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestPreflightMustAnnounceOnlyTheHeadersThatBrowsersAnnounce(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		header, value string
		announced     bool
	}{
		{"x-version", "2", true},
		{"x-format", "text/plain", true},
		{"content-type", "application/json", true},
		{"content-type", "text/plain", false},
		{"cookie", "beta=1", false},
	} {
		t.Run(c.header+"="+c.value, func(t *testing.T) {
			r := forwarding(ir.PathPrefix, "/", httpRef)
			r.Match.Headers = []ir.ValueMatch{{Name: c.header, Kind: ir.ValueExact, Value: c.value}}
			conditions := preflightRoute(r).Match.Headers
			got := slices.ContainsFunc(conditions, func(h ir.ValueMatch) bool { return h.Name == "access-control-request-headers" })
			if got != c.announced {
				t.Errorf("the preflight must match %v, want the header announced: %t", conditions, c.announced)
			}
		})
	}
}
