package deploy_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	jwt "github.com/golang-jwt/jwt/v5"
	"k8s.io/client-go/dynamic"

	"github.com/chancery-gateway/chancery/runtime/deploy"
	"github.com/chancery-gateway/chancery/runtime/internal/cluster/secretdata"
	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

// tokenRoute is a route that requires a JWT, and the issuer of its keys.
type tokenRoute struct {
	issuerDown atomic.Bool
	// path includes a valid token.
	path string
}

func ownCRDs(t *testing.T) string {
	definitions, err := deploy.OwnDefinitions()
	if err != nil {
		t.Fatal(err)
	}
	return string(definitions)
}

func (p *replicaPair) addTokenRoute() *tokenRoute {
	token, err := jwt.NewWithClaims(jwt.SigningMethodHS256, jwt.MapClaims{"iss": "a"}).SignedString([]byte("secret"))
	if err != nil {
		p.t.Fatal(err)
	}
	r := &tokenRoute{path: "/api/?token=" + token}
	issuer := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if r.issuerDown.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		fmt.Fprint(w, `{"keys": [{"kty": "oct", "k": "c2VjcmV0"}]}`)
	}))
	p.t.Cleanup(issuer.Close)
	p.client.Apply(fmt.Sprintf(`
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: tokens, namespace: %[1]s, annotations: {chancery.dev/any-audience: "true"}},
 spec: {jwt: {providers: [{issuer: a, from: [{query: token}], remoteJwks: {url: %[2]q, timeout: 1m}}]}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: api, namespace: %[1]s, annotations: {chancery.dev/route-policies: tokens}},
 spec: {hostname: "*", prefix: /api/, service: %[3]q, timeout_ms: 60000}}`, p.ns, issuer.URL, p.web.URL))
	return r
}

func TestNewPodsKeepJWTKeysWhileTheIssuerIsDown(t *testing.T) {
	p := startReplicas(t, ownCRDs(t), "--validator=false")
	route := p.addTokenRoute()
	p.awaitResponse(route.path, http.StatusOK, "")
	p.awaitStored("keys", p.ns, `"version":1`)
	route.issuerDown.Store(true)
	p.replace()
	for _, g := range p.pods {
		valid, _ := g.get(route.path)
		missing, _ := g.get("/api/")
		if valid != http.StatusOK || missing != http.StatusUnauthorized || strings.Contains(g.log.String(), "CH-RUN-010") {
			t.Errorf("the first requests get %d with a token and %d without", valid, missing)
		}
	}
}

func TestProxyKeepsJWTKeysOfAReplacedControlPlane(t *testing.T) {
	c, client, ns, port := newFixture(t)
	client.Apply(ownCRDs(t))
	p := &replicaPair{t: t, client: client, ns: ns, web: httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))}
	defer p.web.Close()
	route := p.addTokenRoute()
	ports, volume := porttest.Free(t, 4), t.TempDir()
	address := fmt.Sprint("127.0.0.1:", ports[0])
	control := entrypoint(t, c.Config(), port, "--control-plane-only", "--fleet-address", address, "--fleet-service", ns+"/fleet",
		"--validator=false", "--update-status=false", "--single-namespace", "--namespace", ns)
	control.ready()
	var files map[string][]byte
	testenv.Eventually(t, "the proxy's certificate is issued", func() bool {
		files, _ = secretdata.Secret{Client: dynamic.NewForConfigOrDie(kubetest.Shared(t).Config()), Namespace: ns, Name: "fleet-client"}.Read(t.Context())
		return len(files) > 0
	})
	for name, content := range files {
		replaceFile(t, filepath.Join(volume, name), content)
	}
	proxy := &gateway{t: t, host: "127.0.0.1", port: port, health: ports[1], log: control.log, env: []string{asProgram + "=1", "TMPDIR=" + t.TempDir()},
		args: strings.Fields(fmt.Sprintf("proxy %s --fleet-certificate %[2]s/proxy.crt --fleet-key %[2]s/proxy.key --fleet-ca %[2]s/ca.crt --state-dir %s "+
			"--health-address 127.0.0.1 --health-port %d --admin-port %d --ready-port %d --envoy-concurrency 1", address, volume, t.TempDir(), ports[1], ports[2], ports[3]))}
	proxy.start()
	defer proxy.kill()
	proxy.awaitResponse(route.path, http.StatusOK, "")
	p.awaitStored("keys", ns)

	route.issuerDown.Store(true)
	rejected := proxy.traffic(route.path)
	control.stop()
	if err := os.RemoveAll(control.state); err != nil {
		t.Fatal(err)
	}
	client.Apply(fmt.Sprintf(`{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: later, namespace: %s},
		spec: {hostname: "*", prefix: /later/, service: %q}}`, ns, p.web.URL))
	control.start()
	proxy.awaitResponse("/later/", http.StatusOK, "")
	if last, _ := proxy.get(route.path); rejected() > 0 || last != http.StatusOK {
		t.Errorf("valid tokens were rejected; the last got %d", last)
	}
}

func TestChartSetsJWKSProxy(t *testing.T) {
	const variable = `{"name":"CHANCERY_JWKS_PROXY","value":"http://proxy.test:3128"}`
	all := rendered(t, "chancery", "edge", `{mode: split, jwksProxy: "http://proxy.test:3128"}`)
	for deployment, want := range map[string]bool{"chancery-control-plane": true, "chancery": false} {
		if env := asJSON(t, podTemplate(t, all, deployment).Spec.Containers[0].Env); strings.Contains(env, variable) != want {
			t.Errorf("%s has %s", deployment, env)
		}
	}
}
