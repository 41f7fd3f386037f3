package endtoend

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	jwt "github.com/golang-jwt/jwt/v5"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

// awaitInlinedKeys waits until Envoy has the keys of the only JWT guard in its configuration.
func (g *gateway) awaitInlinedKeys() {
	g.t.Helper()
	testenv.Eventually(g.t, "Envoy has the keys", func() bool { return strings.Contains(g.envoy("/config_dump"), "local_jwks") })
}

func TestFetchedKeysOnOldestEnvoy(t *testing.T) {
	testenv.Integration(t)
	t.Setenv("CHANCERY_ENVOY", testenv.OldestEnvoy(t))
	TestFetchedKeysRotateAndOutlastTheIssuer(t)
}

func TestFetchedKeysRotateAndOutlastTheIssuer(t *testing.T) {
	const first, second = "the first symmetric signing key", "the second symmetric signing key"
	encode := func(key string) string { return base64.RawURLEncoding.EncodeToString([]byte(key)) }
	bearer := func(key, audience string) []string {
		token, err := jwt.NewWithClaims(jwt.SigningMethodHS256, jwt.MapClaims{"iss": "a", "aud": audience}).SignedString([]byte(key))
		if err != nil {
			t.Fatal(err)
		}
		return []string{"Authorization", "Bearer " + token}
	}
	var current atomic.Value
	var fetches atomic.Int64
	current.Store("") // No key is usable.
	issuer := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fetches.Add(1)
		fmt.Fprintf(w, `{"keys": [{"kty": "RSA"}, {"kty": "oct", "k": %q}]}`, encode(current.Load().(string)))
	}))
	defer issuer.Close()
	policy := func(audience string) string {
		return policyOnEachKind("api", fmt.Sprintf("jwt: {providers: [{issuer: a, audiences: [%s], remoteJwks: {url: %q, timeout: 1m}, cacheDuration: 1s}]}", audience, issuer.URL))
	}
	s := guardedSite{t, porttest.Free(t, 2)}
	g := start(t, map[string]string{"policy.yaml": policy("shop"),
		"site.yaml": join(s.listeners(), patientModule, service("web", newBackend(t, "web", nil)), routeOfEachKind("api", "web"))})
	configHash := func() string {
		_, metrics := getLocal(t, g.health, "/metrics")
		return regexp.MustCompile(`chancery_config_info{.*`).FindString(metrics)
	}
	awaitWarning := func(text string) {
		testenv.Eventually(t, text, func() bool { return strings.Contains(g.diagnosticMessage("CH-RUN-020", "RoutePolicy/api"), text) })
	}
	awaitWarning("no earlier keys")
	s.await("/api", 401, bearer(first, "shop")...)
	hash, listeners := configHash(), g.listenerChanges()

	current.Store(first)
	g.awaitInlinedKeys()
	s.await("/api", 200, bearer(first, "shop")...)
	current.Store(second)
	s.await("/api", 200, bearer(second, "shop")...)
	s.await("/api", 401, bearer(first, "shop")...)
	if hash == "" || configHash() != hash || g.listenerChanges() != listeners {
		t.Errorf("the keys changed a listener, or the hash from %q to %q", hash, configHash())
	}

	current.Store("")
	testenv.AwaitMore(t, 2, "failed fetches", fetches.Load)
	g.write("policy.yaml", policy("edited"))
	s.await("/api", 200, bearer(second, "edited")...)

	// The stored xDS resources lack this audience, so the keys must come from their own file.
	g.process.Stop()
	g.write("policy.yaml", policy("restarted"))
	g.run()
	s.await("/api", 200, bearer(second, "restarted")...)
	_, page := getLocal(t, g.health, "/ambassador/v0/diag/?json=true")
	if strings.Contains(page+g.log.String(), encode(second)) {
		t.Error("the page or the log contains the key")
	}
}
