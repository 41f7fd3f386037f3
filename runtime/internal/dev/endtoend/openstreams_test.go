package endtoend

import (
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"sync"
	"testing"
)

// streamBackend echoes WebSockets and gRPC streams, and returns the Authorization header that opened them as X-Got.
func streamBackend(t *testing.T) *backend {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{Protocols: new(http.Protocols), Handler: http.HandlerFunc(echoStream)}
	server.Protocols.SetHTTP1(true)
	server.Protocols.SetUnencryptedHTTP2(true)
	go func() { _ = server.Serve(l) }() // It ends with the cleanup.
	t.Cleanup(func() { server.Close() })
	return &backend{port: l.Addr().(*net.TCPAddr).Port}
}

func echoStream(w http.ResponseWriter, r *http.Request) {
	got, control := r.Header.Get("Authorization"), http.NewResponseController(w)
	if r.Header.Get("Upgrade") != "" {
		if conn, received, err := control.Hijack(); err == nil {
			defer conn.Close()
			// The client notices a failed write.
			_, _ = io.WriteString(conn, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nX-Got: "+got+"\r\n\r\n")
			_, _ = io.Copy(conn, received)
		}
		return
	}
	w.Header().Set("Content-Type", "application/grpc")
	w.Header().Set("X-Got", got)
	for message := make([]byte, 1); control.Flush() == nil; _, _ = w.Write(message) {
		if _, err := io.ReadFull(r.Body, message); err != nil {
			return
		}
	}
}

// openStream is a WebSocket or a gRPC stream to a streamBackend.
type openStream struct {
	kind, authorization string
	in                  io.Reader
	out                 io.Writer
}

// streamRoutes serves a streamBackend of the Service streams as a WebSocket at b.test/socket, and as gRPC on grpc.b.test.
func streamRoutes(t *testing.T, parent string) string {
	const to = "backendRefs: [{name: streams, port: 80}]"
	return join(service("streams", streamBackend(t)),
		v1Object("HTTPRoute", "socket", "parentRefs: ["+parent+"], hostnames: [b.test], rules: [{matches: [{path: {value: /socket}}], "+to+"}]"),
		v1Object("GRPCRoute", "calls", "parentRefs: ["+parent+"], hostnames: [grpc.b.test], rules: [{"+to+"}]"))
}

// openStreams opens both kinds through streamRoutes. config is nil for clear text.
func openStreams(t *testing.T, url string, config *tls.Config) []openStream {
	t.Helper()
	send := func(host, path string, body io.Reader, header http.Header, status int) *http.Response {
		t.Helper()
		transport := &http.Transport{Protocols: new(http.Protocols), TLSClientConfig: config.Clone()}
		transport.Protocols.SetHTTP1(body == nil)
		transport.Protocols.SetHTTP2(body != nil)
		transport.Protocols.SetUnencryptedHTTP2(body != nil)
		method := map[bool]string{true: "GET", false: "POST"}[body == nil]
		request, err := http.NewRequest(method, url+path, body)
		if err != nil {
			t.Fatal(err)
		}
		request.Host = host
		request.Header = header
		response, err := transport.RoundTrip(request)
		if err != nil || response.StatusCode != status {
			t.Fatalf("%s: %+v, %v", path, response, err)
		}
		t.Cleanup(func() {
			response.Body.Close()
			transport.CloseIdleConnections()
		})
		return response
	}
	socket := send("b.test", "/socket", nil, http.Header{"Connection": {"Upgrade"}, "Upgrade": {"websocket"}}, 101)
	body, messages := io.Pipe()
	call := send("grpc.b.test", "/echo.Echo/Chat", body, http.Header{"Content-Type": {"application/grpc"}}, 200)
	t.Cleanup(func() { messages.Close() })
	return []openStream{
		{"WebSocket", socket.Header.Get("X-Got"), socket.Body, socket.Body.(io.Writer)},
		{"gRPC stream", call.Header.Get("X-Got"), call.Body, messages},
	}
}

func expectOpen(t *testing.T, after string, streams []openStream) {
	t.Helper()
	for _, s := range streams {
		_, err := io.WriteString(s.out, "x")
		if err == nil {
			_, err = io.ReadFull(s.in, make([]byte, 1))
		}
		if err != nil {
			t.Errorf("the %s ends after %s: %v", s.kind, after, err)
		}
	}
}

// authorizationLog is a backend that records the Authorization header of each request. It fails the first request for /retry.
type authorizationLog struct {
	*backend
	mutex  sync.Mutex
	byPath map[string][]string
}

func newAuthorizationLog(t *testing.T) *authorizationLog {
	l := &authorizationLog{byPath: map[string][]string{}}
	l.backend = backendOf(t, func(w http.ResponseWriter, r *http.Request) {
		l.mutex.Lock()
		defer l.mutex.Unlock()
		l.byPath[r.URL.Path] = append(l.byPath[r.URL.Path], r.Header["Authorization"]...)
		if r.URL.Path == "/retry" && len(l.byPath["/retry"]) == 1 {
			w.WriteHeader(http.StatusBadGateway)
		}
	})
	return l
}

func (l *authorizationLog) of(path string) []string {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	return l.byPath[path]
}
