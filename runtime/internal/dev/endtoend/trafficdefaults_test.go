package endtoend

import (
	"bytes"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
	"github.com/chancery-gateway/chancery/wasm/wasmtest"
)

// longResponse outlasts the default timeout of a Mapping, and the idle timeout of backend connections.
const longResponse = 4 * time.Second

// application responds with the size of the request's body. Downloads and event streams first send "0" and pause.
type application struct {
	t *testing.T
	// posts has the X-Id of each POST.
	posts                 sync.Map
	connections, received atomic.Int64
}

func (a *application) pod() *backend {
	s := httptest.NewUnstartedServer(a)
	s.Config.ConnState = func(_ net.Conn, state http.ConnState) {
		a.connections.Add(map[http.ConnState]int64{http.StateNew: 1, http.StateClosed: -1, http.StateHijacked: -1}[state])
	}
	s.Start()
	a.t.Cleanup(s.Close)
	return &backend{port: s.Listener.Addr().(*net.TCPAddr).Port}
}

func (a *application) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.Header.Get("Upgrade") != "" {
		new(backend).ServeHTTP(w, r)
		return
	}
	if _, isRepeated := a.posts.LoadOrStore(r.Header.Get("X-Id"), true); isRepeated && r.Method == "POST" {
		a.t.Errorf("POST %s%s arrived twice", r.Host, r.URL)
	}
	size, _ := io.Copy(io.Discard, r.Body)
	a.received.Add(size)
	switch filepath.Base(r.URL.Path) {
	case "crash":
		panic(http.ErrAbortHandler)
	case "events":
		w.Header().Set("Content-Type", "text/event-stream")
		beginLongResponse(w)
	case "download":
		w.Header().Set("Content-Length", "2")
		beginLongResponse(w)
	}
	fmt.Fprint(w, size)
}

func beginLongResponse(w http.ResponseWriter) {
	fmt.Fprint(w, 0)
	w.(http.Flusher).Flush()
	time.Sleep(longResponse)
}

var lastRequestID atomic.Int64

// transfer returns the status and body of a response. A request with a body is a POST. A path that ends in /socket gets an echo.
func (s guardedSite) transfer(kind, path string, size int) string {
	url, host := s.address(kind, path)
	r, _ := http.NewRequestWithContext(s.t.Context(), "GET", url, bytes.NewReader(make([]byte, size)))
	r.Host = host
	r.Header.Set("X-Id", fmt.Sprint(lastRequestID.Add(1)))
	if size > 0 {
		r.Method = "POST"
	}
	if strings.HasSuffix(path, "/socket") {
		r.Header.Set("Connection", "Upgrade")
		r.Header.Set("Upgrade", "websocket")
	}
	response, err := (&http.Transport{DisableKeepAlives: true, ResponseHeaderTimeout: testenv.Timeout}).RoundTrip(r)
	if err != nil {
		return err.Error()
	}
	defer response.Body.Close()
	var body io.Reader = response.Body
	if socket, ok := body.(io.Writer); ok {
		time.Sleep(longResponse)
		fmt.Fprint(socket, "ping")
		body = io.LimitReader(body, 4)
	}
	text, err := io.ReadAll(body)
	if err != nil {
		return err.Error()
	}
	return fmt.Sprint(response.StatusCode, " ", string(text))
}

func (s guardedSite) expectTransfer(kind, path string, size int, want string) {
	got := s.transfer(kind, path, size)
	if !strings.HasPrefix(got, want) {
		s.t.Errorf("%s %s with %d bytes: got %q, want %q", kind, path, size, got, want)
	}
}

func TestApplicationsWorkWithoutSettings(t *testing.T) {
	onBothEnvoys(t, func(t *testing.T, args ...string) {
		s, app, modules := guardedSite{t, porttest.Free(t, 3)}, &application{t: t}, t.TempDir()
		put(t, filepath.Join(modules, "ingress-nginx.wasm"), wasmtest.Example(t, "../../ingressnginx", "1.0.0"))
		put(t, filepath.Join(modules, "ingress-nginx.json"), []byte(`{"settings": {"classes": ["nginx"]}}`))
		documents := nginxCase{Ingresses: []map[string]string{
			{"PATH": "/web", "TO": "web"}, {"PATH": "/damaged", "TO": "damaged"},
			{"PATH": "/once", "TO": "damaged", "proxy-next-upstream": "off"},
			{"PATH": "/dashboard", "TO": "secure", "ssl-passthrough": "true", "backend-protocol": "HTTPS"},
			{"PATH": "/clear", "TO": "web", "ssl-passthrough": "true"},
		}}.manifests("nginx")
		documents = append(documents, s.listeners(), inPlatformNamespace(object("Module", "ambassador", "config: {resolver: endpoint}")),
			service("web", app.pod()), serviceOf("damaged", app.pod(), app.pod(), &backend{port: s.ports[2]}),
			service("secure", nginxBackend(t, "secure", &tls.Config{})),
			routeOfEachKind("web", "web"), routeOfEachKind("damaged", "damaged"),
			routeOfEachKind("once", "damaged"), policyOnEachKind("once", "retry: {attempts: 0}"))
		start(t, map[string]string{"all.yaml": join(documents...)}, append(args, "--modules", modules, "--adopt-ingress-classes", "nginx")...)
		testenv.Eventually(t, "the routes are served", func() bool { return s.transfer("HTTPRoute", "/web", 0) == "200 0" })

		uploadBytes := map[string]int{"HTTPRoute": 4 << 20, "Ingress": 4 << 20, "nginx": 1 << 20} // nginx has a limit by default
		var clients sync.WaitGroup
		tenOfEachKind := func(client func(kind string)) {
			for kind := range uploadBytes {
				for range 10 {
					clients.Go(func() { client(kind) })
				}
			}
		}
		tenOfEachKind(func(kind string) { s.expectTransfer(kind, "/web/download", 0, "200 00") })
		tenOfEachKind(func(kind string) { s.expectTransfer(kind, "/web/events", 0, "200 00") })
		tenOfEachKind(func(kind string) { s.expectTransfer(kind, "/web/socket", 0, "101 ping") })
		tenOfEachKind(func(kind string) {
			s.expectTransfer(kind, "/web", uploadBytes[kind], fmt.Sprint("200 ", uploadBytes[kind]))
		})
		clients.Wait()

		for range 2 {
			// A backend that closed its connections after 2 s would race with Envoy on a busy machine.
			testenv.Eventually(t, "Envoy closes the idle connections first", func() bool { return app.connections.Load() == 0 })
			tenOfEachKind(func(kind string) {
				for size := range 10 {
					s.expectTransfer(kind, "/damaged", size, fmt.Sprint("200 ", size))
				}
			})
			clients.Wait()
		}
		for kind := range uploadBytes {
			s.expectTransfer(kind, "/damaged/crash", 1, "503")
			testenv.Eventually(t, kind+" fails without retries", func() bool { return strings.HasPrefix(s.transfer(kind, "/once", 0), "503") })
		}
		s.expectTransfer("nginx", "/dashboard", 0, "200 backend secure")
		s.expectTransfer("nginx", "/clear", 0, "503")
	})
}

// The uploads and downloads that began under each version continue during all later edits.
func TestHeldTransfersSurviveEditsOfTheDefaults(t *testing.T) {
	t.Parallel()
	const login = "oidc: {authorizationUrl: 'https://id.test/a', token: {url: 'https://127.0.0.1:1/t'}, clientId: a, clientSecretRef: {name: login}}"
	const secret = "{apiVersion: v1, kind: Secret, metadata: {name: login, namespace: app}, stringData: {client-secret: a}}\n"
	// A version has taken effect when this page of Envoy's admin interface gains or loses the text.
	const routes, clusters = "/config_dump?resource=dynamic_route_configs", "/config_dump?resource=dynamic_active_clusters"
	versions := []struct {
		objects, page, text string
		isPresent           bool
	}{
		{policyOnEachKind("web", "retry: {attempts: 0}"), routes, `"num_retries": 0`, true},
		{policyOnEachKind("web", "backend: {idleTimeout: 77m}"), clusters, `"idle_timeout": "4620s"`, true},
		{defaultsMap("tracing: {url: 'http://127.0.0.1:1', percent: 50}", ""), "/config_dump?resource=dynamic_listeners&mask=active_state", "OpenTelemetryConfig", true},
		{join(routeOfEachKind("login", "web"), policyOnEachKind("login", login)), "/config_dump", "id.test/a", true}, // changes Envoy's runtime flags
		{"", routes, "/login", false},
	}
	onBothEnvoys(t, func(t *testing.T, args ...string) {
		pod := backendOf(t, func(w http.ResponseWriter, r *http.Request) {
			_ = http.NewResponseController(w).EnableFullDuplex()
			w.(http.Flusher).Flush()
			size, _ := io.Copy(io.Discard, r.Body)
			fmt.Fprint(w, size)
		})
		s := guardedSite{t, porttest.Free(t, 2)}
		site := join(s.listeners(), object("Module", "ambassador", "config: {resolver: endpoint}"), service("web", pod), routeOfEachKind("web", "web"))
		g := start(t, map[string]string{"site.yaml": site}, append(args, "--namespace", "app", "--drain-time", "10m")...)
		s.await("/web", 200)
		ends := []func(){s.beginTransfer("HTTPRoute"), s.beginTransfer("Ingress")}
		for i, v := range versions {
			hasTakenEffect := func() bool {
				page := g.envoy(v.page)
				return page != "" && strings.Contains(page, v.text) == v.isPresent
			}
			if hasTakenEffect() {
				t.Fatalf("%s does not distinguish the versions", v.text)
			}
			// The admin interface can show a setting before the workers have the routes of its version.
			marker := fmt.Sprint("v", i)
			g.write("edit.yaml", join(v.objects, secret, routeOfEachKind(marker, "web")))
			s.await("/"+marker, 200)
			testenv.Eventually(t, "the edit changes "+v.text, hasTakenEffect)
			ends = append(ends, s.beginTransfer("HTTPRoute"), s.beginTransfer("Ingress"))
		}
		for _, end := range ends {
			end()
		}
	})
}

// beginTransfer sends half of a body to /web, and waits for the response headers. end sends the rest, and checks the response.
func (s guardedSite) beginTransfer(kind string) (end func()) {
	const half = 100_000 // more than a retry may buffer
	rest, upload := io.Pipe()
	url, host := s.address(kind, "/web")
	r, _ := http.NewRequestWithContext(s.t.Context(), "POST", url, io.MultiReader(bytes.NewReader(make([]byte, half)), rest))
	r.Host = host
	response, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(r)
	if err != nil {
		s.t.Fatal(err)
	}
	return func() {
		defer response.Body.Close()
		_, errUpload := upload.Write(make([]byte, half))
		upload.Close()
		if got, err := io.ReadAll(response.Body); string(got) != fmt.Sprint(2*half) {
			s.t.Errorf("%s: got %d %q (%v, %v)", kind, response.StatusCode, got, errUpload, err)
		}
	}
}

func TestRetryBufferLimitsNoGuardOrMirror(t *testing.T) {
	t.Parallel()
	onBothEnvoys(t, func(t *testing.T, args ...string) {
		const size = 500_000
		s, web, other := guardedSite{t, porttest.Free(t, 2)}, &application{t: t}, &application{t: t}
		const script = `lua_scripts: "function envoy_on_request(h) if h:headers():get(':path') == '/script' then h:body() end end", `
		const mirrored = "parentRefs: [{name: edge}], rules: [{matches: [{path: {value: /mirror}}], backendRefs: [{name: web, port: 80}], " +
			"filters: [{type: RequestMirror, requestMirror: {backendRef: {name: other, port: 80}}}]}]"
		auth := fmt.Sprintf("externalAuth: {http: {url: 'http://127.0.0.1:%d', timeout: 1m}, maxBodyBytes: %d}", other.pod().port, size)
		start(t, map[string]string{"all.yaml": join(s.listeners(), strings.Replace(patientModule, "config: {", "config: {"+script, 1),
			service("web", web.pod()), service("other", other.pod()), routeOfEachKind("script", "web"), v1Object("HTTPRoute", "mirror", mirrored),
			routeOfEachKind("auth", "web"), policyOnEachKind("auth", auth),
			routeOfEachKind("limit", "web"), policyOnEachKind("limit", fmt.Sprintf("bodyLimit: {maxBytes: %d}", size)))}, args...)
		s.await("/script", 200)
		for _, path := range []string{"/script", "/mirror", "/auth", "/limit"} {
			s.expectTransfer("HTTPRoute", path, size, fmt.Sprint("200 ", size))
		}
		testenv.Eventually(t, "the mirror and the auth server have the body", func() bool { return other.received.Load() == 2*size })
	})
}

// BenchmarkSlowUploads reports the growth of Envoy's heap while 100 uploads have sent 900 kB each.
func BenchmarkSlowUploads(b *testing.B) {
	const uploads, sent = 100, 900_000
	arrived := make(chan struct{}, uploads)
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		_, _ = io.CopyN(io.Discard, r.Body, sent)
		arrived <- struct{}{}
		_, _ = io.Copy(io.Discard, r.Body)
	}))
	b.Cleanup(server.Close)
	s, pod := guardedSite{ports: porttest.Free(b, 2)}, &backend{port: server.Listener.Addr().(*net.TCPAddr).Port}
	g := start(b, map[string]string{"all.yaml": join(s.listeners(), service("web", pod), routeOfEachKind("web", "web"))})
	heap := func() float64 {
		var memory struct {
			Allocated float64 `json:",string"`
		}
		if err := json.Unmarshal([]byte(g.envoy("/memory")), &memory); err != nil {
			b.Fatal(err)
		}
		return memory.Allocated / 1e6
	}
	before := heap()
	for range uploads {
		conn, err := net.Dial("tcp", fmt.Sprint("127.0.0.1:", s.ports[1]))
		if err != nil {
			b.Fatal(err)
		}
		b.Cleanup(func() { conn.Close() })
		fmt.Fprintf(conn, "POST /web HTTP/1.1\r\nHost: a.test\r\nContent-Length: %d\r\n\r\n%s", sent+1, make([]byte, sent))
	}
	testenv.Eventually(b, "all uploads arrive", func() bool { return len(arrived) == uploads })
	added := heap() - before
	b.ReportMetric(added, "MB")
	if added > 15 {
		b.Errorf("the uploads add %.1f MB, want at most 15", added)
	}
}
