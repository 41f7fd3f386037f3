package translators_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
)

func TestAuthorizationTrustsTheGatewaysLoginButNotAnotherTeams(t *testing.T) {
	t.Parallel()
	const (
		onGateway = "targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: main}], "
		onRoute   = "targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: r}], "
		login     = "jwt: {providers: [{issuer: 'https://id.test', jwksSecretRef: {name: keys}}]}"
		rules     = "authorization: {allow: [{claims: [{name: groups, values: [admins]}]}]}"
		keys      = `{"keys": [{"kty": "OKP", "crv": "Ed25519", "x": "cmVwbGFjZSB0aGlzIHdpdGggYSBwdWJsaWMga2V5ISE"}]}`
	)
	base := openGateway + servicesNamed("web") +
		resource("HTTPRoute", "app/r", "parentRefs: [{name: main, namespace: edge}], rules: [{backendRefs: [{name: web, port: 80}]}]")
	for _, namespace := range []string{"edge", "app"} {
		base += fmt.Sprintf("---\n{apiVersion: v1, kind: Secret, metadata: {name: keys, namespace: %s}, stringData: {jwks: %q}}\n", namespace, keys)
	}

	t.Run("login on the Gateway, rules on the route", func(t *testing.T) {
		r := newScenario(t, base+resource("RoutePolicy", "edge/login", onGateway+login)+resource("RoutePolicy", "app/rules", onRoute+rules)).last
		expectDiagnostics(t, r)
	})
	t.Run("rules on the Gateway, login on the route", func(t *testing.T) {
		r := newScenario(t, base+resource("RoutePolicy", "edge/rules", onGateway+rules)+resource("RoutePolicy", "app/login", onRoute+login)).last
		expectRoutes(t, r, "a.test/ => 503")
		if !slices.ContainsFunc(r.Diagnostics, func(d snapshot.Diagnostic) bool { return d.Code.ID == "CH-ATTACH-501" }) {
			t.Errorf("CH-ATTACH-501 is missing in %v", r.Diagnostics)
		}
	})
}
