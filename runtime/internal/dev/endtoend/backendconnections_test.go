package endtoend

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/iotest"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

// dumpedResources returns one list of the serving Envoy's configuration dump.
func dumpedResources(t *testing.T, g *gateway, list string) []byte {
	t.Helper()
	response, err := http.Get(fmt.Sprintf("http://127.0.0.1:%d/config_dump?resource=%s", g.admin, list))
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	dump, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	return dump
}

// proxiedListener closes the connections that do not start with a PROXY header of version 1 for a loopback client.
type proxiedListener struct{ net.Listener }

func (l proxiedListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	line, _ := bufio.NewReader(iotest.OneByteReader(conn)).ReadString('\n')
	if !strings.HasPrefix(line, "PROXY TCP4 127.0.0.1 ") {
		conn.Close()
	}
	return conn, nil
}

func TestBackendSettingsAndZstdOnEnvoy(t *testing.T) {
	t.Parallel()
	onBothEnvoys(t, func(t *testing.T, args ...string) {
		serve := func(begin func(*httptest.Server)) *backend {
			b := &backend{}
			server := httptest.NewUnstartedServer(b)
			server.EnableHTTP2 = true
			server.Config.ErrorLog = log.New(io.Discard, "", 0)
			begin(server)
			t.Cleanup(server.Close)
			b.port = server.Listener.Addr().(*net.TCPAddr).Port
			return b
		}
		proxied := serve(func(s *httptest.Server) {
			s.Listener = proxiedListener{s.Listener}
			s.StartTLS()
		})
		var closed atomic.Int64
		counting := serve(func(s *httptest.Server) {
			s.Config.ConnState = func(_ net.Conn, state http.ConnState) {
				if state == http.StateClosed {
					closed.Add(1)
				}
			}
			s.Start()
		})
		edited, finish := context.WithCancel(t.Context())
		defer finish()
		page := backendOf(t, func(w http.ResponseWriter, r *http.Request) {
			fmt.Fprint(w, strings.Repeat("text ", 100))
			if r.URL.Path == "/all/held" {
				w.(http.Flusher).Flush()
				<-edited.Done()
				fmt.Fprint(w, "end")
			}
		})
		s, web := guardedSite{t, porttest.Free(t, 3)}, newBackend(t, "web", nil)
		documents := []string{s.listeners(), patientModule, service("web", web), service("secure", serve((*httptest.Server).StartTLS)),
			service("proxied", proxied), service("counting", counting), service("page", page),
			service("silent", serve(func(*httptest.Server) {})), serviceOf("half", web, &backend{port: s.ports[2]})}
		const insecure = "connectTimeout: 1m, tls: {insecureSkipVerify: true}"
		// want is the status and the backend's protocol, for a client with HTTP/1.1.
		routes := []struct{ name, service, field, want string }{
			{"insecure", "secure", "backend: {" + insecure + "}", "200 HTTP/1.1"},
			{"verified", "secure", "backend: {tls: {serverName: example.com}}", "503 "},
			{"negotiated", "secure", "backend: {httpVersion: Negotiated, " + insecure + "}", "200 HTTP/2.0"},
			{"proxied", "proxied", "backend: {proxyProtocol: V1, httpVersion: Negotiated, " + insecure + "}", "200 HTTP/2.0"},
			{"unexpected", "web", "backend: {proxyProtocol: V1}", "400 "},
			{"second", "web", "backend: {httpVersion: HTTP2}", "200 HTTP/2.0"},
			{"client", "web", "backend: {httpVersion: Client}", "200 HTTP/1.1"},
			{"connect", "silent", "backend: {connectTimeout: 17ms, tls: {insecureSkipVerify: true}}", "503 "},
			{"idle", "counting", "backend: {idleTimeout: 500ms}", "200 HTTP/1.1"},
			{"tuned", "web", "backend: {slowStart: 77s, tcpKeepalive: {idleTime: 78s, interval: 5s, probes: 3}}", "200 HTTP/1.1"},
			{"health", "half", "healthCheck: {tcp: {}, timeout: 1m}", "200 HTTP/1.1"},
			{"zstd", "page", "compression: {algorithms: [Zstd]}", "200 "},
			{"all", "page", "compression: {algorithms: [Zstd, Brotli, Gzip]}", "200 "},
		}
		for _, r := range routes {
			documents = append(documents, routeOfEachKind(r.name, r.service), policyOnEachKind(r.name, r.field))
		}
		g := start(t, map[string]string{"all.yaml": join(documents...)}, args...)
		s.await("/health", 200)

		h2c := &http.Transport{Protocols: new(http.Protocols), DisableCompression: true}
		h2c.Protocols.SetUnencryptedHTTP2(true)
		defer h2c.CloseIdleConnections()
		open := func(kind, path string) io.Reader {
			url, host := s.address(kind, path)
			request, _ := http.NewRequestWithContext(t.Context(), "GET", url, nil)
			request.Host = host
			request.Header.Set("Accept-Encoding", "zstd")
			response, err := h2c.RoundTrip(request)
			if err != nil {
				t.Fatal(err)
			}
			return response.Body
		}
		for _, kind := range routeKinds {
			for _, r := range slices.Repeat(routes, 3) {
				if a := s.get(kind, "/"+r.name); fmt.Sprint(a.status, " ", a.echo.Proto) != r.want {
					t.Errorf("%s /%s: got %d %s, want %s", kind, r.name, a.status, a.echo.Proto, r.want)
				}
			}
			for path, want := range map[string]string{"/client": "HTTP/2.0", "/tuned": "HTTP/1.1", "/connect": "connection timeout"} {
				if body, _ := io.ReadAll(open(kind, path)); !bytes.Contains(body, []byte(want)) {
					t.Errorf("%s %s with HTTP/2: got %s, want %s", kind, path, body, want)
				}
			}
			for _, c := range [][3]string{{"/zstd", "gzip, br, zstd", "zstd"}, {"/zstd", "gzip, br", ""}, {"/all", "gzip, deflate, br, zstd", "zstd"},
				{"/all", "gzip, br", "br"}, {"/all", "zstd;q=0, gzip", "gzip"}} {
				if got := s.send("GET", kind, c[0], nil, "Accept-Encoding", c[1]).Header.Get("Content-Encoding"); got != c[2] {
					t.Errorf("%s: %q: got the encoding %q", kind, c, got)
				}
			}
		}
		testenv.Eventually(t, "idle connections close", func() bool { return closed.Load() >= int64(len(routeKinds)) })
		// Only a clock could observe these, so the test reads them from Envoy's active clusters.
		clusters := dumpedResources(t, g, "dynamic_active_clusters")
		for _, field := range []string{`"slow_start_window": "77s"`, `"keepalive_time": 78`, `"connect_timeout": "0.017s"`} {
			if n := bytes.Count(clusters, []byte(field)); n != len(routeKinds) {
				t.Errorf("%d clusters have %s", n, field)
			}
		}

		// The compressor library belongs to the route, which this edit replaces during a response.
		held := open("HTTPRoute", "/all/held")
		g.write("all.yaml", strings.Replace(join(documents...), "Zstd, Brotli", "Brotli", 1))
		testenv.Eventually(t, "the edit", func() bool {
			return s.send("GET", "HTTPRoute", "/all", nil, "Accept-Encoding", "zstd, br").Header.Get("Content-Encoding") == "br"
		})
		finish()
		const zstdMagic = "\x28\xb5\x2f\xfd"
		if body, err := io.ReadAll(held); err != nil || !bytes.HasPrefix(body, []byte(zstdMagic)) {
			t.Errorf("the response in flight is %q: %v", body, err)
		}
	})
}
