package endtoend

import (
	"bytes"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

// TestEdgeDefaults checks error responses, outlier detection, upstream TLS and client limits on both supported Envoy versions.
func TestEdgeDefaults(t *testing.T) {
	t.Parallel()
	testenv.Integration(t)
	t.Run("newest", func(t *testing.T) { testEdgeDefaults(t) })
	t.Run("oldest", func(t *testing.T) { testEdgeDefaults(t, "--envoy", testenv.OldestEnvoy(t)) })
}

func testEdgeDefaults(t *testing.T, args ...string) {
	ports, ca := porttest.Free(t, 2), newTestCA(t)
	pair, err := tls.X509KeyPair(ca.issue("backend.test"))
	if err != nil {
		t.Fatal(err)
	}
	modern := newBackend(t, "modern", &tls.Config{Certificates: []tls.Certificate{pair}, MinVersion: tls.VersionTLS13, CurvePreferences: []tls.CurveID{tls.CurveP384}})
	failing := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		status, _ := strconv.Atoi(r.URL.Path[1:])
		w.Header().Set("Content-Type", "text/original")
		w.WriteHeader(status)
	}))
	defer failing.Close()
	page := filepath.Join(t.TempDir(), "404.html")
	put(t, page, []byte("global %RESPONSE_CODE%"))
	mapping := func(name, service, more string) string {
		return object("Mapping", name, fmt.Sprintf(`hostname: "*", prefix: /%s/, service: %q, %s`, name, service, more))
	}
	_, failingSlice, _ := strings.Cut(service("pool", &backend{port: failing.Listener.Addr().(*net.TCPAddr).Port}), "---\n")
	g := start(t, map[string]string{"a.yaml": join(
		clearListener(ports[0]), ca.secret("cert", "a.test"),
		object("Listener", "tls", fmt.Sprintf("port: %d, protocol: HTTPS, securityModel: SECURE, hostBinding: {namespace: {from: ALL}}", ports[1])),
		object("Host", "any", `hostname: "*", tlsSecret: {name: cert}, requestPolicy: {insecure: {action: Route}}`),
		object("Module", "ambassador", fmt.Sprintf(`config: {runtime_flags: {a: {b: {numerator: 1}}}, envoy_log_type: json, envoy_log_format: {a: {b: [c]}, v: 1},
  error_response_overrides: [{on_status_code: 404, body: {content_type: text/html, text_format_source: {filename: %q}}}]}`, page)),
		mapping("global", failing.URL, ""), mapping("bypass", failing.URL, "bypass_error_response_overrides: true"),
		mapping("modern", fmt.Sprintf("https://127.0.0.1:%d", modern.port), "connect_timeout_ms: 60000, timeout_ms: 600000"),
		service("pool", newBackend(t, "healthy", nil)), strings.Replace(failingSlice, "pool-1", "pool-2", 1),
		mapping("pool", "pool", `resolver: endpoint, stats_name: pool, outlier_detection: "{consecutive_5xx: 1, base_ejection_time_ms: 300000}"`),
	)}, append(args, "--namespace", "app", "--max-connections", "20", "--request-headers-timeout", "1s", "--tls-handshake-timeout", "1s")...)

	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	expect := func(path, want string) {
		t.Helper()
		testenv.Eventually(t, path+" returns "+want, func() bool {
			r, err := client.Get(fmt.Sprintf("http://127.0.0.1:%d%s", ports[0], path))
			if err != nil {
				return false
			}
			defer r.Body.Close()
			body, _ := io.ReadAll(r.Body)
			return strings.HasPrefix(fmt.Sprintf("%d %s %s", r.StatusCode, r.Header.Get("Content-Type"), body), want)
		})
	}
	expect("/modern/", "200")
	expect("/unrouted", "404 text/html global 404")
	expect("/global/404", "404 text/html global 404")
	expect("/bypass/404", "404 text/original")
	g.write("b.yaml", mapping("own", failing.URL, `error_response_overrides: [{on_status_code: 429, body: {json_format: {method: "%REQ(:METHOD)%"}}}]`))
	expect("/own/429", `429 application/json {"method":"GET"}`)
	expect("/own/404", "404 text/original")
	expect("/global/429", "429 text/original")
	expect("/pool/500", "500")
	testenv.Eventually(t, "the failing endpoint is ejected", func() bool { return g.stat("cluster.pool.outlier_detection.ejections_active") == 1 })

	dial := func(port int) net.Conn {
		c, err := net.Dial("tcp", fmt.Sprintf("127.0.0.1:%d", port))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { c.Close() })
		c.SetDeadline(time.Now().Add(time.Minute))
		return c
	}
	slow, stalled := dial(ports[0]), dial(ports[1])
	fmt.Fprint(slow, "GET / HTTP/1.1\r\nHost: a")
	// The client waits in the middle of the handshake until Envoy closes the connection.
	tls.Client(stalled, &tls.Config{InsecureSkipVerify: true, VerifyConnection: func(tls.ConnectionState) error {
		if _, err := io.ReadAll(stalled); errors.Is(err, os.ErrDeadlineExceeded) {
			t.Error("a stalled handshake stays open")
		}
		return io.EOF
	}}).Handshake()
	if response, _ := io.ReadAll(slow); !bytes.HasPrefix(response, []byte("HTTP/1.1 408")) {
		t.Errorf("incomplete headers got %q", response)
	}
	for range 30 {
		dial(ports[0])
	}
	testenv.Eventually(t, "excess connections are rejected while the admin port works", func() bool {
		return g.stat(fmt.Sprintf("listener.127.0.0.1_%d.downstream_global_cx_overflow", ports[0])) >= 10
	})
}

func TestEnvoyErrorsHideEnvironmentValues(t *testing.T) {
	t.Setenv("SCRIPT_KEY", "hunter2-"+strings.Repeat("x", 80)) // Envoy quotes only the start.
	g := start(t, map[string]string{"a.yaml": clearListener(porttest.Free(t, 1)[0]), "m.yaml": object("Module", "ambassador", "config: {}")}, "--namespace", "app")
	g.write("m.yaml", object("Module", "ambassador", `config: {lua_scripts: "key = '$SCRIPT_KEY' )"}`))
	testenv.Eventually(t, "Envoy rejects the script", func() bool { return g.diagnosticMessage("CH-PROOF-011", "Module/ambassador") != "" })
	if text := g.diagnosticMessage("CH-PROOF-011", "Module/ambassador") + g.log.String(); strings.Contains(text, "hunter2") {
		t.Error("the value of the variable is shown")
	}
}
