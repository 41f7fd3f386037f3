package endtoend

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/access"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

// These tests cover clients of defaults.yaml, and bodyLimit.buffer, redirect and accessLog of a RoutePolicy.

const (
	bufferedBody    = "bodyLimit: {maxBytes: 100, buffer: true}"
	productRedirect = `redirect: {pattern: '^/old/(\d+)$', substitution: '/products/\1'}`
	onlyErrors      = "accessLog: {level: Errors}"
	routeLevels     = "accessLog: {routeLevels: true}"
)

func redirectingRoute(filter string) string {
	return v1Object("HTTPRoute", "old", "parentRefs: [{name: edge}], rules: [{matches: [{path: {value: /old}}], "+
		"filters: [{type: RequestRedirect, requestRedirect: {"+filter+"}}]}]")
}

// lengthBackend responds with the Content-Length of a request, and echoes WebSockets, gRPC streams and GET /login. It fails paths
// that end in /fail, and the first try for /flaky.
type lengthBackend struct {
	backend
	held, flaky atomic.Int64
	release     chan struct{}
}

func newLengthBackend(t *testing.T) *lengthBackend {
	b := &lengthBackend{release: make(chan struct{})}
	server := httptest.NewUnstartedServer(b)
	server.Config.Protocols = new(http.Protocols)
	server.Config.Protocols.SetHTTP1(true)
	server.Config.Protocols.SetUnencryptedHTTP2(true)
	server.Start()
	t.Cleanup(server.Close)
	b.port = server.Listener.Addr().(*net.TCPAddr).Port
	return b
}

func (b *lengthBackend) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch {
	case r.Header.Get("Upgrade") != "":
		conn, _, _ := http.NewResponseController(w).Hijack()
		defer conn.Close()
		fmt.Fprint(conn, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n")
		_, _ = io.Copy(conn, conn)
		return
	case r.Method == "GET" && r.URL.Path == "/login":
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(echo{Header: r.Header})
		return
	case r.Header.Get("Content-Type") == "application/grpc":
		message := make([]byte, len(grpcMessage))
		for _, err := io.ReadFull(r.Body, message); err == nil; _, err = io.ReadFull(r.Body, message) {
			_, _ = w.Write(message)
			w.(http.Flusher).Flush()
		}
		return
	}
	_, _ = io.Copy(io.Discard, r.Body)
	switch {
	case r.Header.Get("X-Hold") != "":
		b.held.Add(1)
		<-b.release
	case strings.HasSuffix(r.URL.Path, "/fail"), strings.HasSuffix(r.URL.Path, "/flaky") && b.flaky.Add(1) == 1:
		w.WriteHeader(http.StatusServiceUnavailable)
	}
	fmt.Fprint(w, r.ContentLength)
}

// upload sends a chunked body, and returns the status with the length that the backend has seen.
func (s guardedSite) upload(path string, size int, headers ...string) string {
	url, host := s.address("HTTPRoute", path)
	r, _ := http.NewRequestWithContext(s.t.Context(), "POST", url, io.MultiReader(strings.NewReader(strings.Repeat("x", size))))
	r.Host = host
	r.Close = true
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	response, err := new(http.Transport).RoundTrip(r)
	if err != nil {
		return err.Error()
	}
	defer response.Body.Close()
	body, _ := io.ReadAll(response.Body) // A part of it fails the comparison.
	return fmt.Sprint(response.StatusCode, " ", string(body))
}

// openGRPCStream returns a function that sends a message on one stream, and expects it back.
func (s guardedSite) openGRPCStream(path string) (exchange func()) {
	transport := &http.Transport{Protocols: new(http.Protocols)}
	transport.Protocols.SetUnencryptedHTTP2(true)
	body, writer := io.Pipe()
	s.t.Cleanup(func() { writer.Close() })
	url, host := s.address("HTTPRoute", path)
	r, _ := http.NewRequestWithContext(s.t.Context(), "POST", url, body)
	r.Host = host
	r.Header.Set("Content-Type", "application/grpc")
	var response *http.Response
	return func() {
		s.t.Helper()
		go func() { _, _ = io.WriteString(writer, grpcMessage) }()
		var err error
		if response == nil {
			if response, err = transport.RoundTrip(r); err != nil {
				s.t.Fatal(err)
			}
			s.t.Cleanup(func() { response.Body.Close() })
		}
		echo := make([]byte, len(grpcMessage))
		if _, err = io.ReadFull(response.Body, echo); err != nil || string(echo) != grpcMessage {
			s.t.Fatalf("the gRPC stream returns %q, %v", echo, err)
		}
	}
}

// clientConnection is one HTTP/1.1 connection to the Gateway.
type clientConnection struct {
	net.Conn
	t      *testing.T
	reader *bufio.Reader
}

func (s guardedSite) connect(t *testing.T) clientConnection {
	conn, err := net.Dial("tcp", fmt.Sprint("127.0.0.1:", s.ports[1]))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return clientConnection{conn, t, bufio.NewReader(conn)}
}

// get expects a status, and reports whether the response ends the connection.
func (c clientConnection) get(path, headers string, status int) (closes bool) {
	c.t.Helper()
	fmt.Fprintf(c, "GET %s HTTP/1.1\r\nHost: a.test\r\n%s\r\n", path, headers)
	response, err := http.ReadResponse(c.reader, nil)
	if err != nil || response.StatusCode != status {
		c.t.Fatalf("%s gets %v, %v", path, response, err)
	}
	_, _ = io.Copy(io.Discard, response.Body)
	response.Body.Close()
	return response.Close
}

const webSocketHeaders = "Connection: Upgrade\r\nUpgrade: websocket\r\n"

func (c clientConnection) expectEcho() {
	c.t.Helper()
	fmt.Fprintln(c, "ping")
	if line, err := c.reader.ReadString('\n'); line != "ping\n" {
		c.t.Fatalf("the WebSocket returns %q, %v", line, err)
	}
}

func TestBufferRedirectAndLogLevelOnEnvoy(t *testing.T) {
	t.Parallel()
	onBothEnvoys(t, func(t *testing.T, args ...string) {
		s, web, provider := guardedSite{t, porttest.Free(t, 2)}, newLengthBackend(t), newOIDCProvider(t)
		release := sync.OnceFunc(func() { close(web.release) })
		defer release()
		var isMirrored atomic.Bool
		mirror := backendOf(t, func(_ http.ResponseWriter, r *http.Request) {
			if r.ContentLength == 10 {
				isMirrored.Store(true)
			}
		})
		routes := join(s.listeners(), patientModule, guardSecret(guardKey), service("mirror", mirror), service("web", &web.backend), routeOfEachKind("plain", "web"),
			strings.Replace(service("rpc", &web.backend), "port: 80,", "port: 80, appProtocol: kubernetes.io/h2c,", 1),
			routeOfEachKind("quiet", "web"), routeOfEachKind("login", "web"), routeOfEachKind("rpc", "rpc"), redirectingRoute("hostname: new.test"),
			v1Object("HTTPRoute", "upload", "parentRefs: [{name: edge}], rules: [{matches: [{path: {value: /upload}}], "+toWeb+
				", filters: [{type: RequestMirror, requestMirror: {backendRef: {name: mirror, port: 80}}}]}]"),
			policyOn("retry", "HTTPRoute/upload", "retry: {codes: [503]}"), policyOn("login", "HTTPRoute/login", oidcField(provider)),
			policyOn("key", "HTTPRoute/old", withKey), inPlatformNamespace(defaultsMap(routeLevels, "")))
		policies := join(policyOn("buffer", "HTTPRoute/upload HTTPRoute/login", bufferedBody, onlyErrors), policyOn("old", "HTTPRoute/old", productRedirect, onlyErrors),
			policyOnEachKind("quiet", "accessLog: {level: Off}"), policyOn("rpc", "HTTPRoute/rpc", onlyErrors))
		g := start(t, map[string]string{"routes.yaml": routes, "policies.yaml": policies}, append(args, "--traffic-attribution")...)
		s.await("/plain", 200)
		redirectsTo := func(path string) func() bool {
			return func() bool {
				location := s.get("HTTPRoute", "/old/7?a=b", "x-api-key", guardKey).header.Get("Location")
				return location == fmt.Sprintf("http://new.test:%d%s?a=b", s.ports[1], path)
			}
		}
		testenv.Eventually(t, "the redirect has the group", redirectsTo("/products/7"))
		cookies := s.login("HTTPRoute", "/login", provider)
		for _, c := range [][2]string{
			{s.upload("/plain", 10), "200 -1"},
			{s.upload("/upload/flaky", 10), "200 10"},
			{s.upload("/login", 11, "cookie", cookies), "200 11"},
			{s.upload("/login", 11)[:3], "302"},
			{s.upload("/upload/large", 101)[:3], "413"},
			{s.upload("/old/8", 1)[:3], "401"},
		} {
			if c[0] != c[1] {
				t.Errorf("got %q, want %q", c[0], c[1])
			}
		}
		testenv.Eventually(t, "the mirror gets the length", isMirrored.Load)

		s.await("/quiet/fail", 503)
		s.get("HTTPRoute", "/upload/fail")
		s.get("HTTPRoute", "/unrouted")
		s.get("HTTPRoute", "/plain/last")
		for _, path := range []string{"/upload/fail", "/upload/large", "/old/8", "/unrouted", "/plain/last"} {
			g.logged("path", path)
		}
		for _, line := range g.accessLog() {
			isQuiet := strings.HasPrefix(line["path"], "/quiet") && line["status"] != "404"
			if isQuiet || line["path"] == "/upload/flaky" {
				t.Errorf("the log ignores a route's level: %v", line)
			}
		}

		// An edit of these fields drains nothing.
		socket, exchange := s.connect(t), s.openGRPCStream("/rpc")
		socket.get("/upload", webSocketHeaders, 101)
		exchange()
		var waiting sync.WaitGroup
		waiting.Go(func() {
			if got := s.upload("/upload", 12, "x-hold", "yes"); got != "200 12" {
				t.Errorf("the request from before the edits gets %q", got)
			}
		})
		testenv.Eventually(t, "the request waits", func() bool { return web.held.Load() == 1 })
		changes := g.listenerChanges()
		g.write("policies.yaml", "")
		testenv.Eventually(t, "the redirect keeps the path", redirectsTo("/old/7"))
		g.write("policies.yaml", policies)
		testenv.Eventually(t, "the redirect has the group again", redirectsTo("/products/7"))
		release()
		waiting.Wait()
		socket.expectEcho()
		exchange()
		if now := g.listenerChanges(); now != changes {
			t.Errorf("the edits change %d listeners", now-changes)
		}
	})
}

func TestClientConnectionsEndWithoutFailedRequests(t *testing.T) {
	t.Parallel()
	onBothEnvoys(t, func(t *testing.T, args ...string) {
		s, web := guardedSite{t, porttest.Free(t, 2)}, newLengthBackend(t)
		release := sync.OnceFunc(func() { close(web.release) })
		defer release()
		routes := join(s.listeners(), patientModule, service("web", &web.backend), routeOfEachKind("plain", "web"), routeOfEachKind("rpc", "rpc"),
			strings.Replace(service("rpc", &web.backend), "port: 80,", "port: 80, appProtocol: kubernetes.io/h2c,", 1))
		g := start(t, map[string]string{"routes.yaml": routes}, args...)
		s.await("/plain", 200)
		var waiting sync.WaitGroup
		edit := func(name, clients string) {
			before := web.held.Load()
			waiting.Go(func() {
				if got := s.upload("/plain", 1, "x-hold", "yes"); got != "200 -1" {
					t.Errorf("the request from before %s gets %q", clients, got)
				}
			})
			testenv.Eventually(t, "the request waits", func() bool { return web.held.Load() > before })
			g.write("defaults.yaml", inPlatformNamespace(defaultsMap("serverName: "+name+", clients: {"+clients+"}", "")))
			testenv.Eventually(t, clients+" is active", func() bool { return s.get("HTTPRoute", "/plain").header.Get("Server") == name })
		}

		edit("count", "maxRequestsPerConnection: 2")
		c := s.connect(t)
		if closes := []bool{c.get("/plain", "", 200), c.get("/plain", "", 200)}; !slices.Equal(closes, []bool{false, true}) {
			t.Errorf("the responses that close the connection are %v", closes)
		}
		last := s.connect(t)
		last.get("/plain", "", 200)
		last.get("/plain", webSocketHeaders, 101)
		last.expectEcho()

		edit("age", "maxConnectionDuration: 5s")
		idle, socket, exchange := s.connect(t), s.connect(t), s.openGRPCStream("/rpc")
		idle.get("/plain", "", 200)
		socket.get("/plain", webSocketHeaders, 101)
		exchange()
		younger := s.connect(t)
		testenv.Eventually(t, "a younger connection reaches its age", func() bool { return younger.get("/plain", "", 200) })
		if !idle.get("/plain", "", 200) {
			t.Error("the response on an old connection does not close it")
		}
		socket.expectEcho()
		exchange()
		release()
		waiting.Wait()
	})
}

// settingsSite has a forwarding route of each kind, and a redirect to its own host.
func settingsSite(policies ...string) manifests {
	routes := join(guardedSite{ports: []int{8080, 8081}}.listeners(), service("web", &backend{port: 1}), routeOfEachKind("web", "web"), redirectingRoute(""))
	return manifests{"routes": routes, "policies": join(policies...)}
}

func TestCommandsSeeBufferRedirectAndLogLevel(t *testing.T) {
	t.Parallel()
	const rule = `{apiVersion: chancery.dev/v1alpha1, kind: Policy, metadata: {name: show, namespace: default}, spec: {rego: 'package chancery.route.show

  warn contains sprintf("%s logs %s", [input.origin.kind, input.route.access_log])'}}
`
	defaults := inPlatformNamespace(defaultsMap(routeLevels+", clients: {maxRequestsPerConnection: 9}", ""))
	site := settingsSite(defaults, rule, policyOnEachKind("web", bufferedBody, onlyErrors),
		policyOn("old", "HTTPRoute/old", `redirect: {pattern: '^/old(/(\d+))?$', substitution: '/products/\2'}`))
	file := site.file(t)
	log := filepath.Join(t.TempDir(), "access.log")
	const line = `ACCESS [2026-01-01T00:00:00.000Z] "GET /none HTTP/1.1" 404 NR 0 0 0 - "-" "curl" "id" "a.test" "-"` + "\n"
	if err := os.WriteFile(log, []byte(line), 0o600); err != nil {
		t.Fatal(err)
	}
	for command, parts := range map[string][]string{
		"check":                                 {"Mapping logs Errors", "Ingress logs Errors", "HTTPRoute logs Errors", "/old/any-path redirects to itself"},
		"explain -- GET http://a.test:8081/web": {"100 bytes, with buffering", "has the level Errors", "reconnect after 9 requests"},
		"explain -- GET http://a.test:8081/old/7": {"http://a.test:8081/products/7"},
		"replay --log " + log:                     {"sets their accessLog.level: HTTPRoute/app/web spec.rules[0] (Errors), Ingress/app/web"},
	} {
		words := strings.Fields(command)
		_, stdout, stderr := runCommand(t, slices.Concat(words[:1], []string{file, "--envoy", "none"}, words[1:])...)
		for _, want := range parts {
			if !strings.Contains(stdout+stderr, want) {
				t.Errorf("%s lacks %q:\n%s%s", command, want, stdout, stderr)
			}
		}
	}

	// None of the fields decides who can reach a backend.
	without, with := newControlPlane(t, "", nil), newControlPlane(t, "", nil)
	without.serve(settingsSite().load(t))
	with.serve(site.load(t))
	for _, sides := range [][2]*controlPlane{{without, with}, {with, without}} {
		if report := new(access.Comparer).Diff(sides[0].result, sides[1].result, func(string) string { return "" }); report.Widens {
			t.Errorf("the settings widen access:\n%s", report.Text())
		}
	}
}
