package guidetest

import (
	"testing"

	_ "github.com/chancery-gateway/chancery/translators/frontend/gatewayapi" // registers the code
)

func TestOnlyWarningsOfALaggingWatchAreIgnored(t *testing.T) {
	const stored, missing = "service/web created\n", "Warning: there is no Service shop/web [CH-GATEWAY-008]\n"
	const other = "Warning: access widens\n"
	for output, want := range map[string]string{stored + missing: stored, missing + stored: missing + stored, stored + other: stored + other} {
		if got := withoutLagWarnings(output); got != want {
			t.Errorf("%q became %q", output, got)
		}
	}
}
