package endtoend

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
	"github.com/chancery-gateway/chancery/wasm/wasmtest"
)

// expectUploads sends a body over HTTP/1.1 and HTTP/2, each with and without a Content-Length.
func (s guardedSite) expectUploads(kind, path string, size, want int) {
	s.t.Helper()
	for _, isHTTP2 := range []bool{false, true} {
		transport := &http.Transport{Protocols: new(http.Protocols)}
		transport.Protocols.SetHTTP1(!isHTTP2)
		transport.Protocols.SetUnencryptedHTTP2(isHTTP2)
		for _, length := range []int{size, -1} {
			url, host := s.address(kind, path)
			r, err := http.NewRequestWithContext(s.t.Context(), "POST", url, &lastRead{bytes.NewReader(make([]byte, size))})
			if err != nil {
				s.t.Fatal(err)
			}
			r.Host = host
			r.ContentLength = int64(length)
			response, err := transport.RoundTrip(r)
			if err != nil {
				s.t.Fatalf("%s %s: %v", kind, path, err)
			}
			response.Body.Close()
			if response.StatusCode != want {
				s.t.Errorf("%s %s, %s, %d bytes with the length %d: got %d, want %d",
					kind, path, response.Proto, size, length, response.StatusCode, want)
			}
			transport.CloseIdleConnections()
		}
	}
}

// expectLoggedGuard checks the guard to which the access log attributes a body that is too large.
func (s guardedSite) expectLoggedGuard(g *gateway, path, want string) {
	s.t.Helper()
	url, host := s.address("HTTPRoute", path)
	testenv.Same(s.t, path, g.logged("user_agent", g.tagged(url, host, 413))["guard"], want)
}

// lastRead returns io.EOF together with the last bytes, so that their HTTP/2 frame also ends the request.
type lastRead struct{ body *bytes.Reader }

func (r *lastRead) Read(p []byte) (int, error) {
	n, err := r.body.Read(p)
	if r.body.Len() == 0 {
		return n, io.EOF
	}
	return n, err
}

func TestAuthServerSeesTheWholeBody(t *testing.T) {
	t.Parallel()
	const limit = 10
	onBothEnvoys(t, func(t *testing.T, args ...string) {
		s, web := guardedSite{t, porttest.Free(t, 2)}, newLengthBackend(t)
		auth := fmt.Sprintf("externalAuth: {http: {url: 'http://127.0.0.1:%d', timeout: 1m}, maxBodyBytes: %d}", web.port, limit)
		filter := fmt.Sprintf("filters: [{type: ExternalAuth, externalAuth: {protocol: HTTP, http: {}, backendRef: {name: web, port: 80}, "+
			"forwardBody: {maxSize: %d}}}]", limit)
		site := join(s.listeners(), patientModule, service("web", &web.backend), routeOfEachKind("plain", "web"))
		g := start(t, map[string]string{"site.yaml": site, "guards.yaml": join(
			routeOfEachKind("policy", "web"), policyOnEachKind("policy", auth),
			routeOfEachKind("buffered", "web"), policyOnEachKind("buffered", auth, "bodyLimit: {maxBytes: 1000, buffer: true}"),
			routeOfEachKind("office", "web"), policyOnEachKind("office", auth, "skipAuthenticationFrom: [127.0.0.1/32]"),
			v1Object("HTTPRoute", "filter", "parentRefs: [{name: edge}], rules: [{matches: [{path: {value: /filter}}], "+toWeb+", "+filter+"}]"),
		)}, append(args, "--traffic-attribution")...)
		s.await("/policy", 200)
		for _, path := range []string{"/policy", "/buffered", "/filter"} {
			s.expectUploads("HTTPRoute", path, limit, 200)
			s.expectUploads("HTTPRoute", path, limit+1, 413)
		}
		s.expectLoggedGuard(g, "/buffered", "externalAuth")
		exemptStatus := 200
		if isOldest := len(args) > 0; isOldest { // It cannot exempt a client from the limit.
			exemptStatus = 413
		}
		s.expectUploads("HTTPRoute", "/office", limit+1, exemptStatus)
		s.expectUploads("HTTPRoute", "/plain", limit+1, 200)
		socket := s.connect(t)
		socket.get("/policy", webSocketHeaders, 101)
		for range limit {
			socket.expectEcho()
		}
	})
}

func TestAuthServiceSeesTheWholeBody(t *testing.T) {
	t.Parallel()
	const limit = 10
	onBothEnvoys(t, func(t *testing.T, args ...string) {
		s, web := guardedSite{t, porttest.Free(t, 2)}, newLengthBackend(t)
		authService := func(isPartial bool) string {
			const spec = "auth_service: '127.0.0.1:%d', timeout_ms: 60000, include_body: {max_bytes: %d, allow_partial: %t}"
			return inPlatformNamespace(object("AuthService", "auth", fmt.Sprintf(spec, web.port, limit, isPartial)))
		}
		site := join(s.listeners(), patientModule, service("web", &web.backend), routeOfEachKind("plain", "web"),
			object("Mapping", "open", "hostname: mapping.test, prefix: /open, service: web, bypass_auth: true"))
		g := start(t, map[string]string{"site.yaml": site, "auth.yaml": authService(false)}, append(args, "--traffic-attribution")...)
		s.await("/plain", 200)
		for _, kind := range routeKinds {
			s.expectUploads(kind, "/plain", limit, 200)
			s.expectUploads(kind, "/plain", limit+1, 413)
		}
		s.expectLoggedGuard(g, "/plain", "authService")
		s.expectUploads("Mapping", "/open", limit+1, 200)
		socket := s.connect(t)
		socket.get("/plain", webSocketHeaders, 101)
		for range limit {
			socket.expectEcho()
		}
		g.write("auth.yaml", authService(true))
		testenv.Eventually(t, "the server accepts a partial body", func() bool { return strings.HasPrefix(s.upload("/plain", limit+1), "200") })
	})
}

func TestBufferedUploadsAreRepeatedOnlyWithRetry(t *testing.T) {
	t.Parallel()
	const limit = 2 << 20
	onBothEnvoys(t, func(t *testing.T, args ...string) {
		s, app, modules := guardedSite{t, porttest.Free(t, 3)}, &application{t: t}, t.TempDir()
		put(t, filepath.Join(modules, "ingress-nginx.wasm"), wasmtest.Example(t, "../../ingressnginx", "1.0.0"))
		put(t, filepath.Join(modules, "ingress-nginx.json"), []byte(`{"settings": {"classes": ["nginx"]}}`))
		documents := nginxCase{Ingresses: []map[string]string{
			{"PATH": "/damaged", "TO": "damaged", "proxy-request-buffering": "on", "proxy-body-size": "8m"},
		}}.manifests("nginx")
		buffer := fmt.Sprintf("bodyLimit: {maxBytes: %d, buffer: true}", limit)
		documents = append(documents, s.listeners(), patientModule, serviceOf("damaged", app.pod(), &backend{port: s.ports[2]}),
			routeOfEachKind("damaged", "damaged"), policyOnEachKind("damaged", buffer, "timeouts: {request: 1m}", "retry: {attempts: 2}"),
			routeOfEachKind("default", "damaged"), policyOnEachKind("default", buffer, "timeouts: {request: 1m}"))
		start(t, map[string]string{"all.yaml": join(documents...)}, append(args, "--modules", modules, "--adopt-ingress-classes", "nginx")...)
		testenv.Eventually(t, "the routes are served", func() bool { return s.transfer("HTTPRoute", "/damaged", 0) == "200 0" })
		for _, kind := range []string{"HTTPRoute", "Ingress", "nginx"} {
			for range 4 {
				s.expectTransfer(kind, "/damaged", limit, fmt.Sprint("200 ", limit))
			}
		}
		for _, kind := range []string{"HTTPRoute", "Ingress"} {
			for range 4 {
				s.expectTransfer(kind, "/default", 1000, "200 1000")
			}
			testenv.Eventually(t, "the default retries of an "+kind+" do not repeat a large body", func() bool {
				got := s.transfer(kind, "/default", limit)
				return strings.HasPrefix(got, "503") || strings.HasPrefix(got, "507")
			})
		}
	})
}
