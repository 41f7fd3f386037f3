package envoy

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/guards"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestRouteSlots(t *testing.T) {
	repeat := func(n int, format string) string {
		var list []string
		for i := range n {
			list = append(list, fmt.Sprintf(format, i))
		}
		return strings.Join(list, ",")
	}
	prog := featureProgram(
		featureRoute(t, "checks", repeat(8, `{"externalAuth": {"service": {"cluster": "a", "url": "http://auth.test/%d"}}}`)),
		featureRoute(t, "keys", repeat(8, `{"apiKey": {"keys": {"name": "keys"}, "from": [{"header": "x-%d"}]}}`)),
		featureRoute(t, "logins", repeat(2, `{"oidc": {"authorizationUrl": "https://id.test/", "token": {"cluster": "a"}, "clientId": "c%d", "clientSecret": {"name": "jwks", "key": "k"}}}`)))
	set := clean(t, emit(t, prog)).Resources
	emitted, delivered := set[ir.TypeRouteConfig][0], new(guards.Credentials).Inline(set)[ir.TypeRouteConfig][0]
	if bytes.Contains(delivered.Value, []byte("FilterChainConfigPerRoute")) {
		t.Error("a built-in guard uses the filter_chain filter")
	}
	restricted := WithoutCredentials(delivered)
	hasKey := func(r *ir.Resource) bool { return bytes.Contains(r.Value, []byte(secretKey)) }
	if hasKey(emitted) || !hasKey(delivered) || hasKey(restricted) {
		t.Error("only the delivered routes must have the API key")
	}
	remote, _ := Fit("1.36.4")(delivered)
	older := NewEmitter(Options{Version: "1.36.4"}).Emit(prog).Resources[ir.TypeRouteConfig][0]
	for name, r := range map[string]*ir.Resource{"a client without credentials": restricted, "an older remote Envoy": remote, "an older Envoy": older} {
		if got := closedRoutes(t, r); got != "keys logins" {
			t.Errorf("for %s, these routes are closed: %s", name, got)
		}
	}
}
