package command

import (
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
)

func TestCheckNotesAShadowedRoute(t *testing.T) {
	quiet(t)
	served := objecttest.Manifest("Listener", "l", "port: 8080, protocol: HTTP, securityModel: XFP, hostBinding: {namespace: {from: ALL}}") +
		objecttest.Manifest("Host", "h", "hostname: '*', requestPolicy: {insecure: {action: Route}}") +
		objecttest.Manifest("Mapping", "shop", "hostname: shop.example.com, prefix: /cart/, service: 192.0.2.1")
	before := writeFile(t, "in.yaml", served)
	after := writeFile(t, "in.yaml", served+objecttest.Manifest("Mapping", "wide", "hostname: '*.example.com', prefix: /, precedence: 1, service: 192.0.2.2"))
	for _, c := range []struct {
		args  []string
		notes int
	}{
		{[]string{before}, 0},
		{[]string{after}, 1},
		{[]string{"--baseline", before, after}, 1},
		{[]string{"--baseline", after, after}, 0},
	} {
		code, out, errs := call(t, "", append([]string{"check", "--envoy", "none", "--fail-on-warning"}, c.args...)...)
		if code != 0 || strings.Count(out, "requests for /cart/ go to Mapping/app/wide") != c.notes {
			t.Errorf("%v: exit code %d, want 0 and %d notes:\n%s%s", c.args, code, c.notes, out, errs)
		}
	}
}
