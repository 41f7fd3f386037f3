package endtoend

import (
	"crypto/tls"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

const backendKind = "group: gateway.envoyproxy.io, kind: Backend"

// routedBackend returns a Backend with the route /NAME.
func routedBackend(name string, fields ...string) string {
	return join(routeWithRule(name, "backendRefs: [{"+backendKind+", name: "+name+"}]"),
		document("gateway.envoyproxy.io/v1alpha1", "Backend", "app/"+name, "", fields...))
}

func ipEndpoints(backends ...*backend) string {
	var list []string
	for _, b := range backends {
		list = append(list, fmt.Sprintf("{ip: {address: 127.0.0.1, port: %d}}", b.port))
	}
	return "endpoints: [" + strings.Join(list, ", ") + "]"
}

func TestEnvoyGatewayBackends(t *testing.T) { onBothEnvoys(t, testEnvoyGatewayBackends) }

func testEnvoyGatewayBackends(t *testing.T, args ...string) {
	ca := newTestCA(t)
	pair, err := tls.X509KeyPair(ca.issue("nas.test"))
	if err != nil {
		t.Fatal(err)
	}
	one, two := newBackend(t, "one", nil), newBackend(t, "two", nil)
	secure := ipEndpoints(newBackend(t, "secure", &tls.Config{Certificates: []tls.Certificate{pair}}))
	const trust = "caCertificateRefs: [{group: '', kind: ConfigMap, name: ca}]"
	cases := []struct {
		name   string
		fields []string
		status int
	}{
		{"fqdn", []string{fmt.Sprintf("endpoints: [{fqdn: {hostname: localhost, port: %d}}]", one.port)}, 200},
		{"both", []string{ipEndpoints(one, two), "appProtocols: [gateway.envoyproxy.io/h2c]"}, 200},
		{"verified", []string{secure, "tls: {sni: nas.test, " + trust + "}"}, 200},
		{"unverified", []string{secure, "tls: {insecureSkipVerify: true}"}, 200},
		{"policy", []string{secure}, 200},
		{"wrong-name", []string{secure, "tls: {sni: other.test, " + trust + "}"}, 503},
		{"no-ca", []string{ipEndpoints(one), "tls: {sni: nas.test, caCertificateRefs: [{group: '', kind: Secret, name: gone}]}"}, 500},
		{"dynamic", []string{"type: DynamicResolver"}, 500},
	}
	s := translatedSite{guardedSite: guardedSite{t, porttest.Free(t, 2)}, modules: t.TempDir()}
	site := join(s.listeners(), patientModule, fmt.Sprintf("{apiVersion: v1, kind: ConfigMap, metadata: {name: ca, namespace: app}, data: {ca.crt: %q}}\n", ca.pem()),
		v1Object("BackendTLSPolicy", "p", "targetRefs: [{"+backendKind+", name: policy}], validation: {hostname: nas.test, "+trust+"}"))
	for _, c := range cases {
		site = join(site, routedBackend(c.name, c.fields...))
	}
	s.install("1.0.0")
	put(t, filepath.Join(s.modules, "envoy-gateway.json"), []byte(`{"grant": {"limits": {"milliseconds": 60000}}}`))
	s.gateway = start(t, map[string]string{"site.yaml": site}, append(args, "--modules", s.modules, "--external-name-backends")...)
	for _, c := range cases {
		s.awaitStatus("/"+c.name, c.status)
	}
	for _, name := range []string{"one", "two"} {
		testenv.Eventually(t, "HTTP/2 to the endpoint "+name, func() bool {
			got := s.request("/both").echo
			return got.Backend == name && got.Proto == "HTTP/2.0"
		})
	}
	s.checkHeldBackendRequest(secure)
}

// checkHeldBackendRequest edits a Backend while its first endpoint holds a request.
func (s translatedSite) checkHeldBackendRequest(secure string) {
	var arrived atomic.Bool
	release, result := make(chan bool), make(chan int, 1)
	holding := ipEndpoints(backendOf(s.t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/edited/held" {
			arrived.Store(true)
			select {
			case <-release:
			case <-s.t.Context().Done():
			}
		}
		w.WriteHeader(http.StatusAccepted)
	}))
	edit := func(status int, fields ...string) {
		s.gateway.write("edited.yaml", routedBackend("edited", fields...))
		s.awaitStatus("/edited", status)
	}
	edit(202, holding)
	go func() { result <- s.request("/edited/held").status }()
	testenv.Eventually(s.t, "the held request", arrived.Load)
	edit(500, holding, "tls: {insecureSkipVerify: true, minVersion: '1.3'}") // The clear-text version must not stay active.
	edit(200, secure, "tls: {insecureSkipVerify: true}")
	close(release)
	if status := <-result; status != 202 {
		s.t.Errorf("the held request got %d", status)
	}
}
