package endtoend

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

func dialLoopback(t *testing.T, port int) net.Conn {
	t.Helper()
	conn, err := net.Dial("tcp", fmt.Sprint("127.0.0.1:", port))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	_ = conn.SetDeadline(time.Now().Add(testenv.Timeout))
	return conn
}

func TestDefaultsSuitOrdinaryClients(t *testing.T) {
	t.Parallel()
	onBothEnvoys(t, func(t *testing.T, args ...string) {
		site, newest := guardedSite{t, porttest.Free(t, 4)}, len(args) == 0
		web := newBackend(t, "web-1", nil)
		files := backendOf(t, func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("ETag", `"v1"`)
			http.ServeContent(w, r, "a.txt", time.Time{}, strings.NewReader(strings.Repeat("text", 500)))
		})
		var mirroredHost atomic.Value
		mirror := backendOf(t, func(_ http.ResponseWriter, r *http.Request) { mirroredHost.Store(r.Host) })
		streams := func(limit int) string {
			breakers := fmt.Sprintf("circuit_breakers: [{max_connections: %d}]", limit)
			return join(strings.Replace(patientModule, "config: {", "config: {"+breakers+", ", 1),
				object("TCPMapping", "tcp", fmt.Sprintf("port: %d, service: web, %s", site.ports[2], breakers)),
				v1Object("Gateway", "tcp", fmt.Sprintf("gatewayClassName: chancery, listeners: [{name: tcp, port: %d, protocol: TCP}]", site.ports[3])),
				v1Object("TCPRoute", "tcp", "parentRefs: [{name: tcp}], rules: [{"+toWeb+"}]"))
		}
		g := start(t, map[string]string{"streams.yaml": streams(1), "all.yaml": join(site.listeners(), service("files", files), service("mirror", mirror),
			serviceOf("web", web, newBackend(t, "web-2", nil)), serviceOf("api", newBackend(t, "api-1", nil), newBackend(t, "api-2", nil)),
			routeOfEachKind("files", "files"), policyOnEachKind("files", "compression: {}", "ipAllow: [127.0.0.0/8]"),
			routeOfEachKind("web", "web"), policyOnEachKind("web", "sessionPersistence: {cookie: s}"),
			routeOfEachKind("api", "api"), policyOnEachKind("api", "sessionPersistence: {cookie: s}"),
			externalService("name", "localhost"), externalService("address", "127.0.0.1"),
			v1Object("HTTPRoute", "external", fmt.Sprintf("parentRefs: [{name: edge}], rules: ["+
				"{matches: [{path: {value: /name}}], backendRefs: [{name: name, port: %d}]}, "+
				"{matches: [{path: {value: /address}}], backendRefs: [{name: address, port: %[1]d}], "+
				"filters: [{type: RequestMirror, requestMirror: {backendRef: {name: mirror, port: 80}}}]}]", web.port)),
		)}, append(args, "--bind-address", "::", "--external-name-backends")...)
		for _, path := range []string{"/files", "/web", "/api"} {
			site.await(path, 200, "Connection", "Upgrade", "Upgrade", "TLS/1.2")
		}
		for _, kind := range routeKinds {
			address, host := site.address(kind, "/files")
			if a, err := sendRequest(t, "GET", strings.Replace(address, "127.0.0.1", "[::1]", 1), host, nil); a.status != 403 {
				t.Errorf("%s: an IPv6 client outside the IP list gets %d, %v", kind, a.status, err)
			}
			expectCompressionDefaults(t, site, kind, newest)
			expectOneEndpointPerService(t, site, kind)
		}
		for _, path := range []string{"/name", "/address"} {
			testenv.Eventually(t, path+" reaches the ExternalName", func() bool { return site.get("HTTPRoute", path).echo.Backend == "web-1" })
		}
		testenv.Eventually(t, "the mirror receives the original host", func() bool { return mirroredHost.Load() == "httproute.test" })
		awaitKeepaliveTimer(t, site.ports[0])
		expectStreamsSurvive(t, g, site.ports[2:], func() { g.write("streams.yaml", streams(100)) })
	})
}

func expectCompressionDefaults(t *testing.T, site guardedSite, kind string, keepsETag bool) {
	part := site.get(kind, "/files", "Accept-Encoding", "gzip", "Range", "bytes=0-999")
	if part.status != 206 || part.header.Get("Content-Encoding") != "" {
		t.Errorf("%s: a range gets %+v", kind, part)
	}
	whole := site.get(kind, "/files", "Accept-Encoding", "gzip").header
	hasWeakETag := whole.Get("ETag") == `W/"v1"`
	if whole.Get("Content-Encoding") != "gzip" || hasWeakETag != keepsETag {
		t.Errorf("%s: the whole file has the headers %v", kind, whole)
	}
}

func expectOneEndpointPerService(t *testing.T, site guardedSite, kind string) {
	jar, _ := cookiejar.New(nil)
	origin, reached := &url.URL{Scheme: "http", Host: "a.test"}, map[string]bool{}
	for i := range 12 {
		var cookies []string
		for _, c := range jar.Cookies(origin) {
			cookies = append(cookies, c.String())
		}
		a := site.get(kind, []string{"/web", "/api"}[i%2], "Cookie", strings.Join(cookies, "; "))
		jar.SetCookies(origin, (&http.Response{Header: a.header}).Cookies())
		reached[a.echo.Backend] = true
	}
	if len(reached) != 2 || reached[""] {
		t.Errorf("%s: one session reached %v", kind, reached)
	}
}

func awaitKeepaliveTimer(t *testing.T, port int) {
	client := dialLoopback(t, port).LocalAddr().(*net.TCPAddr)
	// The columns are both addresses, the state, the queues and the active timer.
	line := regexp.MustCompile(fmt.Sprintf(`:%04X \w+:%04X 01 \S+ 02:`, port, client.Port))
	testenv.Eventually(t, "Envoy's socket has a keepalive timer", func() bool {
		sockets, _ := os.ReadFile("/proc/net/tcp6")
		return line.Match(sockets)
	})
}

// expectStreamsSurvive holds the only connection that each port allows, until raiseLimit has taken effect.
func expectStreamsSurvive(t *testing.T, g *gateway, ports []int, raiseLimit func()) {
	const upgraded = "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n"
	exchange := func(conn net.Conn, send, want string) {
		fmt.Fprint(conn, send)
		if got, err := io.ReadAll(io.LimitReader(conn, int64(len(want)))); string(got) != want {
			t.Fatalf("got %q, %v, want %q", got, err, want)
		}
	}
	var open []net.Conn
	for _, port := range ports {
		conn := dialLoopback(t, port)
		exchange(conn, "GET / HTTP/1.1\r\nHost: a\r\nUpgrade: websocket\r\n\r\n", upgraded)
		open = append(open, conn)
		if status := rawStatus(port, "", 0, "a", ""); status != 0 {
			t.Errorf("a connection above the limit gets %d", status)
		}
	}
	before := g.stat("listener_manager.listener_modified")
	raiseLimit()
	for i, port := range ports {
		testenv.Eventually(t, "the new limit applies", func() bool { return rawStatus(port, "", 0, "a", "") == 200 })
		exchange(open[i], "ping", "ping")
	}
	if drained := g.stat("listener_manager.listener_modified") - before; drained != 0 {
		t.Errorf("the edit changed %d listeners", drained)
	}
}
