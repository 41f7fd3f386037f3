package endtoend

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	authv3 "github.com/envoyproxy/go-control-plane/envoy/service/auth/v3"
	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
	"google.golang.org/grpc"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

func TestIngressWithHTTPRouteDefaultsWaitsAndAvoidsADeadPod(t *testing.T) {
	t.Parallel()
	testenv.Integration(t)
	s := guardedSite{t, porttest.Free(t, 3)}
	pod := backendOf(t, func(_ http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/web/slow" {
			time.Sleep(5 * time.Second)
		}
	})
	start(t, map[string]string{"all.yaml": join(s.listeners(), defaultsMap("ingressDefaults: HTTPRoute", ""),
		serviceOf("web", pod, &backend{port: s.ports[2]}), routeOfEachKind("web", "web"))}, "--namespace", "app")
	s.await("/web", 200)
	for size := range 100 {
		s.expectTransfer("Ingress", "/web", size, "200")
	}
	s.expectTransfer("Ingress", "/web/slow", 0, "200")
}

// tries counts the requests that a server gets, by a key.
type tries struct{ counts sync.Map }

func (c *tries) of(key string) *atomic.Int64 {
	count, _ := c.counts.LoadOrStore(key, new(atomic.Int64))
	return count.(*atomic.Int64)
}

func TestAuthCallIsRepeatedOnlyWithoutAResponse(t *testing.T) {
	t.Parallel()
	onBothEnvoys(t, func(t *testing.T, args ...string) {
		var calls tries
		s, site := authSite(t, func(w http.ResponseWriter, r *http.Request) {
			var resets, status int
			plan := r.Header.Get("Authorization")
			if _, err := fmt.Sscan(plan, &resets, &status); err != nil {
				return // The test waits for the routes.
			}
			if body, err := io.ReadAll(r.Body); strings.HasSuffix(plan, "strict") && string(body) != "order" {
				t.Errorf("%s: the server got the body %q (%v)", plan, body, err)
			}
			if calls.of(plan).Add(1) <= int64(resets) {
				panic(http.ErrAbortHandler)
			}
			w.WriteHeader(status)
		})
		for name, fields := range map[string]string{"strict": "require200: true, maxBodyBytes: 9", "sign": withSignIn + ", statusOnError: 403"} {
			site = join(site, routeOfEachKind(name, "web"), policyOnEachKind(name, authWith(fields)))
		}
		const filter = "filters: [{type: ExternalAuth, externalAuth: {protocol: HTTP, http: {}, backendRef: {name: auth, port: 80}}}]"
		site = join(site, v1Object("HTTPRoute", "filter", "parentRefs: [{name: edge}], rules: [{matches: [{path: {value: /filter}}], "+filter+", "+toWeb+"}]"))
		g := start(t, map[string]string{"all.yaml": site}, args...)
		s.await("/strict", 200)
		s.await("/sign", 200)
		for _, c := range []struct {
			routes                          string
			resets, authStatus, want, calls int
		}{
			{"strict sign filter", 2, 200, 200, 3},
			{"strict sign filter", 3, 200, 403, 3},
			{"strict sign filter", 0, 503, 403, 1},
			{"strict", 1, 202, 202, 2},
		} {
			for name := range strings.FieldsSeq(c.routes) {
				plan := fmt.Sprint(c.resets, c.authStatus, " ", name)
				got := s.send("POST", "HTTPRoute", "/"+name, strings.NewReader("order"), "Authorization", plan).StatusCode
				if n := calls.of(plan).Load(); got != c.want || n != int64(c.calls) {
					t.Errorf("%s: got %d after %d calls, want %d after %d", plan, got, n, c.want, c.calls)
				}
			}
		}
		for line := range strings.Lines(g.envoy("/clusters")) {
			isLimit := strings.HasPrefix(line, "cluster_auth") && strings.Contains(line, "default_priority::max_retries")
			if isLimit && !strings.HasSuffix(line, "::1024\n") {
				t.Errorf("got %s, want 1024 retries in flight", line)
			}
		}
	})
}

// resettingChecker is a gRPC auth server that resets a number of calls.
type resettingChecker struct {
	authv3.UnimplementedAuthorizationServer
	resets atomic.Int64
}

func (*resettingChecker) Check(context.Context, *authv3.CheckRequest) (*authv3.CheckResponse, error) {
	return &authv3.CheckResponse{}, nil
}

func (c *resettingChecker) listen(t *testing.T) (url string) {
	service := grpc.NewServer()
	authv3.RegisterAuthorizationServer(service, c)
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if c.resets.Add(-1) >= 0 {
			panic(http.ErrAbortHandler)
		}
		service.ServeHTTP(w, r)
	}))
	server.Config.Protocols = new(http.Protocols)
	server.Config.Protocols.SetUnencryptedHTTP2(true)
	server.Start()
	t.Cleanup(server.Close)
	return server.URL
}

func TestGRPCAuthCallIsRepeatedTwice(t *testing.T) {
	t.Parallel()
	onBothEnvoys(t, func(t *testing.T, args ...string) {
		s, auth := guardedSite{t, porttest.Free(t, 2)}, &resettingChecker{}
		start(t, map[string]string{"all.yaml": join(s.listeners(), patientModule, service("web", newBackend(t, "web", nil)), routeOfEachKind("web", "web"),
			policyOnEachKind("web", "externalAuth: {grpc: {url: '"+auth.listen(t)+"', timeout: 1m}}"))}, args...)
		s.await("/web", 200)
		for resets, want := range map[int64]int{2: 200, 3: 403} {
			auth.resets.Store(resets)
			if got := s.get("HTTPRoute", "/web").status; got != want {
				t.Errorf("after %d resets: got %d, want %d", resets, got, want)
			}
		}
	})
}

func TestHTTPRouteRepeatsAPostOnlyForItsCodes(t *testing.T) {
	t.Parallel()
	onBothEnvoys(t, func(t *testing.T, args ...string) {
		var arrived tries
		pod := backendOf(t, func(w http.ResponseWriter, r *http.Request) {
			arrived.of(r.RequestURI).Add(1)
			switch r.URL.Path {
			case "/reset":
				panic(http.ErrAbortHandler)
			case "/silent":
				<-r.Context().Done()
			case "/code":
				w.WriteHeader(http.StatusInternalServerError)
			}
		})
		s, rule := guardedSite{t, porttest.Free(t, 2)}, "retry: {attempts: 2, codes: [500]}, "+toWeb
		start(t, map[string]string{"all.yaml": join(s.listeners(), service("web", pod), v1Object("HTTPRoute", "web", "parentRefs: [{name: edge}], "+
			"rules: [{"+rule+"}, {matches: [{path: {value: /silent}}], timeouts: {request: 1m, backendRequest: 300ms}, "+rule+"}]"))}, args...)
		testenv.Eventually(t, "the route", func() bool { return s.get("HTTPRoute", "/").status == 200 })
		for _, c := range []struct {
			method, path string
			want         int64
		}{{"POST", "/reset", 1}, {"POST", "/silent", 1}, {"POST", "/code", 3}, {"GET", "/reset", 3}, {"GET", "/silent", 3}} {
			// On a busy machine, a try can time out before it arrives.
			testenv.Eventually(t, fmt.Sprint(c), func() bool {
				id := fmt.Sprint("?", lastRequestID.Add(1))
				s.send(c.method, "HTTPRoute", c.path+id, nil)
				got := arrived.of(c.path + id).Load()
				if got > c.want {
					t.Fatalf("%s %s arrived %d times, want %d", c.method, c.path, got, c.want)
				}
				return got == c.want
			})
		}
	})
}

func TestSignInCookiesLastAnHour(t *testing.T) {
	t.Parallel()
	onBothEnvoys(t, func(t *testing.T, args ...string) {
		s, provider := guardedSite{t, porttest.Free(t, 2)}, newIdentityProvider(t)
		start(t, map[string]string{"all.yaml": join(s.listeners(), patientModule, guardSecret(guardKey), service("web", newBackend(t, "web", nil)),
			routeOfEachKind("web", "web"), policyOnEachKind("web", provider.oidc("")),
			routeOfEachKind("odd", "web"), policyOnEachKind("odd", provider.oidc("redirectPath: '/odd/a,b'")))}, args...)
		for path, want := range map[string]string{"/web": "/web/oauth2/callback", "/odd": "/"} {
			if isOldest := len(args) > 0; isOldest {
				want = "/"
			}
			s.await(path, 302)
			cookies := s.send("GET", "HTTPRoute", path, nil).Cookies()
			if len(cookies) < 2 { // Envoy 1.40 sets each under two names.
				t.Fatalf("got %v, want the nonce and the verifier", cookies)
			}
			for _, c := range cookies {
				if c.MaxAge != 3600 || c.Path != want {
					t.Errorf("got %v, want 3600 seconds on %s", c, want)
				}
			}
		}
	})
}

// survivesInvalidRequest reports whether an HTTP/2 connection gets a response to the request that follows an invalid one.
func survivesInvalidRequest(t *testing.T, port int) bool {
	out := bytes.NewBufferString(http2.ClientPreface)
	conn, err := net.Dial("tcp", fmt.Sprint("127.0.0.1:", port))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	frames := http2.NewFramer(out, conn)
	errs := []error{conn.SetDeadline(time.Now().Add(testenv.Timeout)), frames.WriteSettings()}
	for i, te := range []string{"gzip", "trailers"} { // HTTP/2 allows only the second value.
		var block bytes.Buffer
		for _, h := range [][2]string{{":method", "GET"}, {":scheme", "http"}, {":authority", "a.test"}, {":path", "/"}, {"te", te}} {
			errs = append(errs, hpack.NewEncoder(&block).WriteField(hpack.HeaderField{Name: h[0], Value: h[1]}))
		}
		headers := http2.HeadersFrameParam{StreamID: uint32(2*i + 1), BlockFragment: block.Bytes(), EndStream: true, EndHeaders: true}
		errs = append(errs, frames.WriteHeaders(headers))
	}
	_, err = out.WriteTo(conn)
	if err := errors.Join(append(errs, err)...); err != nil {
		t.Fatal(err)
	}
	for {
		frame, err := frames.ReadFrame()
		if err != nil {
			return false
		}
		if h := frame.Header(); h.Type == http2.FrameHeaders && h.StreamID == 3 {
			return true
		}
	}
}

func TestResetInvalidStreamsKeepsTheConnection(t *testing.T) {
	t.Parallel()
	onBothEnvoys(t, func(t *testing.T, args ...string) {
		const class = "{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: ours}, spec: {controllerName: chancery.dev/gateway-controller}}\n"
		ports := porttest.Free(t, 2)
		start(t, map[string]string{"all.yaml": join(class, service("web", newBackend(t, "web", nil)),
			gatewayWithSettings("a", ports[0], "HTTP", "resetInvalidStreams: true"), gatewayWithSettings("b", ports[1], "HTTP", ""))}, args...)
		for i, want := range []bool{true, false} {
			testenv.Eventually(t, "the listener", func() bool { return plainStatus(ports[i], "/") >= 200 })
			if got := survivesInvalidRequest(t, ports[i]); got != want {
				t.Errorf("resetInvalidStreams: %t, but the connection survives: %t", want, got)
			}
		}
	})
}
