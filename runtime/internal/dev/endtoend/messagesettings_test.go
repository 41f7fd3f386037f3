package endtoend

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

// messageBackend accepts any upgrade, echoes a gRPC message, and fails for paths that end in /401 or /reset. Otherwise it describes the request.
// It calls hold for a request with the header X-Hold.
func messageBackend(t *testing.T, hold func()) *backend {
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("X-Hold") != "" {
			hold()
		}
		w.Header().Set("X-Powered-By", "backend")
		switch {
		case r.Header.Get("Upgrade") != "":
			w.Header().Set("Connection", "upgrade")
			w.Header().Set("Upgrade", r.Header.Get("Upgrade"))
			w.WriteHeader(http.StatusSwitchingProtocols)
		case r.Header.Get("Content-Type") == "application/grpc":
			w.Header().Set("Content-Type", "application/grpc")
			_, _ = io.Copy(w, r.Body)
			w.(http.Flusher).Flush()
			w.Header().Set(http.TrailerPrefix+"Grpc-Status", "0")
		case strings.HasSuffix(r.URL.Path, "/reset"):
			panic(http.ErrAbortHandler)
		case strings.HasSuffix(r.URL.Path, "/401"):
			w.WriteHeader(401)
			fmt.Fprint(w, "from the backend")
		default:
			fmt.Fprint(w, r.RequestURI)
			for _, name := range []string{"X-Client", "X-Subject", "X-List", "X-Debug", "X-User"} {
				for _, value := range r.Header[name] {
					fmt.Fprint(w, " ", value)
				}
			}
		}
	}))
	server.Config.Protocols = new(http.Protocols)
	server.Config.Protocols.SetHTTP1(true)
	server.Config.Protocols.SetUnencryptedHTTP2(true)
	server.Start()
	t.Cleanup(server.Close)
	return &backend{port: server.Listener.Addr().(*net.TCPAddr).Port}
}

const grpcMessage = "\x00\x00\x00\x00\x02hi"

// postMessage sends grpcMessage, unless it asks for an upgrade. It returns the status and body, or the error.
func (s guardedSite) postMessage(kind, path string, headers ...string) (string, http.Header) {
	url, host := s.address(kind, path)
	r, _ := http.NewRequestWithContext(s.t.Context(), "POST", url, strings.NewReader(grpcMessage))
	r.Host = host
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	if r.Header.Get("Upgrade") != "" {
		r.Body, r.ContentLength = nil, 0
	}
	transport := &http.Transport{}
	defer transport.CloseIdleConnections()
	response, err := transport.RoundTrip(r)
	if err != nil {
		return err.Error(), nil
	}
	defer response.Body.Close()
	if response.StatusCode == http.StatusSwitchingProtocols {
		return "101", response.Header
	}
	body, err := io.ReadAll(response.Body)
	if err != nil {
		return err.Error(), nil
	}
	return fmt.Sprint(response.StatusCode, " ", string(body)), response.Header
}

func TestMessageSettingsOnEnvoy(t *testing.T) {
	t.Parallel()
	onBothEnvoys(t, func(t *testing.T, args ...string) {
		s := guardedSite{t, porttest.Free(t, 2)}
		var held atomic.Int64
		released := make(chan struct{})
		release := sync.OnceFunc(func() { close(released) })
		defer release()
		hold := func() {
			held.Add(1)
			<-released
		}
		web := messageBackend(t, hold)
		auth := backendOf(t, func(http.ResponseWriter, *http.Request) { hold() })
		slowAuth := fmt.Sprintf("externalAuth: {http: {url: 'http://127.0.0.1:%d', timeout: 1m}}", auth.port)
		const hsts = "responseHeaders: {add: {Strict-Transport-Security: max-age=600}, remove: [x-powered-by]}"
		routes := []string{s.listeners(), patientModule, guardSecret(guardKey), service("web", web), routeOfEachKind("plain", "web"),
			strings.Replace(service("rpc", web), "port: 80,", "port: 80, appProtocol: kubernetes.io/h2c,", 1),
			inPlatformNamespace(policyOn("hsts", "Host/all", hsts)), policyOn("hsts", "Gateway/edge", hsts),
			v1Object("HTTPRoute", "bare", "parentRefs: [{name: edge}], rules: [{matches: [{path: {value: /bare}}]}]"),
			policyOn("bare", "HTTPRoute/bare", "response: {status: 200, body: ok}")}
		page := func(from string) string {
			return "errorPages: [{codes: [401, 503], body: '100% sorry', contentType: text/html" + from + "}]"
		}
		var policies []string
		for name, fields := range map[string][]string{
			"rewrite": {`rewrite: {pattern: '^/rewrite/(\w+)/(\w+)', substitution: '/\2/\1'}`},
			"fixed":   {withKey, page(""), `response: {status: 503, body: '"5% done"', contentType: application/json}`},
			"headers": {withKey, "requestHeaders: {set: {x-client: '%DOWNSTREAM_REMOTE_ADDRESS_WITHOUT_PORT%', x-subject: '%DOWNSTREAM_PEER_SUBJECT%', " +
				"x-user: forged}, add: {x-list: '2%%'}, remove: [x-debug]}"},
			"gateway":  {withKey, page("")},
			"backend":  {withKey, page(", from: Backend")},
			"any":      {withKey, page(", from: Any")},
			"basic":    {"basicAuth: {secretRef: {name: credentials}}", page("")},
			"spdy":     {"upgrades: [SPDY/3.1, websocket]"},
			"rpc-key":  {withKey, "grpcWeb: true"},
			"rpc-slow": {slowAuth, "grpcWeb: true"},
			"slow":     {slowAuth, page(", from: Backend")},
		} {
			route := routeOfEachKind(name, "web")
			if strings.HasPrefix(name, "rpc") {
				route = strings.Replace(routeOfEachKind(name, "rpc"), "resolver:", "grpc: true, resolver:", 1)
			}
			routes, policies = append(routes, route), append(policies, policyOnEachKind(name, fields...))
		}
		g := start(t, map[string]string{"routes.yaml": join(routes...), "policies.yaml": join(policies...)}, args...)
		s.await("/plain", 200)

		const sorry, translated = "401 100% sorry", "200 " + grpcMessage + "\x80\x00\x00\x00\x0fgrpc-status:0\r\n"
		const key, grpcWeb, spdy = "x-api-key " + guardKey, " content-type application/grpc-web+proto", "connection upgrade upgrade SPDY/3.1"
		type exchange struct{ path, headers, want, contentType string }
		check := func(kind string, c exchange) {
			got, header := s.postMessage(kind, c.path, strings.Fields(c.headers)...)
			if got != c.want || !strings.HasPrefix(header.Get("Content-Type"), c.contentType) {
				t.Errorf("%s %q: got %q with %v", kind, c, got, header)
			}
			if fmt.Sprint(header["Strict-Transport-Security"], header["X-Powered-By"]) != "[max-age=600] []" {
				t.Errorf("%s %q: the parent's header changes do not apply once: %v", kind, c, header)
			}
		}
		check("HTTPRoute", exchange{"/bare", "", "200 ok", "text/plain"})
		for _, kind := range routeKinds {
			for _, c := range []exchange{
				{"/rewrite/a/b?q=1", "", "200 /b/a?q=1", ""},
				{"/rewrite/a", "", "200 /rewrite/a", ""},
				{"/fixed", key, `503 "5% done"`, "application/json"},
				{"/headers", key + " x-client own x-subject own x-list 1 x-debug own x-user own", "200 /headers 127.0.0.1 1 2% ci", ""},
				{"/gateway", "", sorry, "text/html"},
				{"/gateway/401", key, "401 from the backend", ""},
				{"/gateway/reset", key, "503 100% sorry", "text/html"},
				{"/backend", "", "401 Client authentication failed.", ""},
				{"/backend/401", key, sorry, "text/html"},
				{"/any", "", sorry, ""},
				{"/any/401", key, sorry, ""},
				{"/spdy", spdy, "101", ""},
				{"/plain", spdy, "403 ", ""},
				{"/rpc-key", key + grpcWeb, translated, "application/grpc-web"},
				{"/rpc-key", grpcWeb, "401 Client authentication failed.", ""},
				{"/plain", grpcWeb, "200 /plain", ""},
			} {
				check(kind, c)
			}
			if got, _ := s.postMessage(kind, "/fixed"); got != sorry {
				t.Errorf("%s: a request without a key gets %q from a guarded response", kind, got)
			}
			if a := s.get(kind, "/basic"); !strings.HasPrefix(a.header.Get("WWW-Authenticate"), "Basic") {
				t.Errorf("%s: an error page removes the challenge: %v", kind, a.header)
			}
		}

		// Requests that wait in a guard or in the backend keep their settings while those are removed and added.
		var waiting sync.WaitGroup
		for _, c := range []exchange{
			{"/rpc-slow", grpcWeb, translated, ""},
			{"/rpc-key", key + grpcWeb + " x-hold yes", translated, ""},
			{"/slow/401", "", sorry, ""},
			{"/backend/401", key + " x-hold yes", sorry, ""},
		} {
			waiting.Go(func() { check("HTTPRoute", c) })
		}
		testenv.Eventually(t, "the requests wait", func() bool { return held.Load() == 4 })
		for range 2 {
			g.write("policies.yaml", join(policies...))
			s.await("/fixed", 401)
			g.write("policies.yaml", policyOnEachKind("slow", slowAuth))
			s.await("/fixed", 200)
		}
		release()
		waiting.Wait()
	})
}
