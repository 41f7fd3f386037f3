package endtoend

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	jwt "github.com/golang-jwt/jwt/v5"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

func TestDiscoveryOnOldestEnvoy(t *testing.T) {
	testenv.Integration(t)
	t.Setenv("CHANCERY_ENVOY", testenv.OldestEnvoy(t))
	TestDiscoveredGuardsWaitForAndOutlastTheIssuer(t)
}

func TestDiscoveredGuardsWaitForAndOutlastTheIssuer(t *testing.T) {
	var isUp atomic.Bool
	provider := newIdentityProvider(t, func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if isUp.Load() {
				next.ServeHTTP(w, r)
			} else {
				w.WriteHeader(http.StatusBadGateway)
			}
		})
	})
	absent := provider.Issuer() + "/absent"
	policies := func(audience, more string) string {
		return join(
			policyOnEachKind("api", fmt.Sprintf("jwt: {providers: [{issuer: %q}, {issuer: %q, audiences: [%s]}]}", absent, provider.Issuer(), audience), more),
			policyOnEachKind("app", fmt.Sprintf("oidc: {issuer: %q, clientSecretRef: {name: login}}", provider.Issuer()), more))
	}
	const secret = "{apiVersion: v1, kind: Secret, metadata: {name: login, namespace: app}, stringData: {client-id: shop, client-secret: oidc-s3cret}}\n"
	s := guardedSite{t, porttest.Free(t, 2)}
	g := start(t, map[string]string{"policy.yaml": policies("api", ""), "site.yaml": join(s.listeners(), patientModule, secret,
		service("web", newBackend(t, "web", nil)), routeOfEachKind("api", "web"), routeOfEachKind("app", "web"), routeOfEachKind("open", "web"))})
	awaitGuards := func(audience string) {
		t.Helper()
		s.await("/api", 200, "Authorization", provider.bearer(audience, "admins"))
		s.await("/api", 401)
		s.await("/app", 302)
	}
	s.await("/open", 200)
	s.await("/api", 503)
	s.await("/app", 503)
	testenv.Eventually(t, "the cause is reported", func() bool {
		return strings.Contains(g.diagnosticMessage("CH-RUN-020", "RoutePolicy/app"), "status 502")
	})

	isUp.Store(true)
	awaitGuards("api")
	token, err := provider.Keypair.SignJWT(jwt.MapClaims{"iss": absent})
	if err != nil {
		t.Fatal(err)
	}
	s.await("/api", 401, "Authorization", "Bearer "+token)
	testenv.Eventually(t, "Envoy has the keys", func() bool { return strings.Contains(g.envoy("/config_dump"), `/chancery.remote"`) })

	// The stored xDS resources lack this audience, so the document must come from its own file.
	isUp.Store(false)
	g.process.Stop()
	g.write("policy.yaml", policies("restarted", ""))
	g.run()
	awaitGuards("restarted")

	// The previous versions have discovered URLs and the drafts do not, which must not count as a difference in access.
	g.write("policy.yaml", join(policies("restarted", "timeouts: {request: soon}"), routeOfEachKind("new", "web")))
	s.await("/new", 200)
	awaitGuards("restarted")
}
