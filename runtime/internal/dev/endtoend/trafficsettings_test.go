package endtoend

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
	"github.com/chancery-gateway/chancery/translators/simulator"
)

// onBothEnvoys runs a test with the arguments that select each supported Envoy version.
func onBothEnvoys(t *testing.T, test func(t *testing.T, args ...string)) {
	testenv.Integration(t)
	t.Run("newest", func(t *testing.T) { test(t) })
	t.Run("oldest", func(t *testing.T) { test(t, "--envoy", testenv.OldestEnvoy(t)) })
}

// slowOnBothEnvoys is onBothEnvoys for a slow test. The gate keeps its run on the oldest Envoy, which fewer tests cover.
func slowOnBothEnvoys(t *testing.T, test func(t *testing.T, args ...string)) {
	onBothEnvoys(t, func(t *testing.T, args ...string) {
		isNewest := len(args) == 0
		if isNewest {
			testenv.Slow(t)
		}
		test(t, args...)
	})
}

// serviceOf returns a Service with an endpoint for each backend.
func serviceOf(name string, backends ...*backend) string {
	documents := []string{service(name, backends[0])}
	for i, b := range backends[1:] {
		_, slice, _ := strings.Cut(service(name, b), "---\n")
		documents = append(documents, strings.Replace(slice, name+"-1", fmt.Sprint(name, "-", i+2), 1))
	}
	return join(documents...)
}

func backendOf(t *testing.T, handler http.HandlerFunc) *backend {
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	return &backend{port: server.Listener.Addr().(*net.TCPAddr).Port}
}

// send returns the response to a request with a body, without reading its own.
func (s guardedSite) send(method, kind, path string, body io.Reader, headers ...string) *http.Response {
	s.t.Helper()
	url, host := s.address(kind, path)
	r, _ := http.NewRequestWithContext(s.t.Context(), method, url, body)
	r.Host = host
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	response, err := (&http.Transport{DisableKeepAlives: true, DisableCompression: true}).RoundTrip(r)
	if err != nil {
		s.t.Fatal(err)
	}
	response.Body.Close()
	return response
}

func TestCORSCompressionAndBodyLimitOnEnvoy(t *testing.T) {
	onBothEnvoys(t, func(t *testing.T, args ...string) {
		s := guardedSite{t, porttest.Free(t, 2)}
		page := backendOf(t, func(w http.ResponseWriter, r *http.Request) {
			io.Copy(io.Discard, r.Body)
			fmt.Fprint(w, strings.Repeat("text ", 100))
		})
		documents := []string{s.listeners(), strings.Replace(guardSecret(guardKey), "'ci:"+guardKey+"'", `"a:one\nb:two"`, 1), service("web", page), strings.Replace(patientModule, "config: {", "config: {gzip: {}, ", 1), routeOfEachKind("plain", "web")}
		for name, field := range map[string]string{
			"cors":    withKey + "\n  cors: {allowOrigins: ['https://*.app.test'], allowMethods: [PUT], allowHeaders: [x-api-key], allowCredentials: true, maxAge: 10m}",
			"per-key": withKey + "\n  localRateLimit: {requests: 1, unit: Hour, perHeader: x-api-key}",
			"both":    "compression: {}",
			"brotli":  "compression: {algorithms: [Brotli]}",
			"none":    "compression: {disabled: true}",
			"small":   "bodyLimit: {maxBytes: 3}",
		} {
			documents = append(documents, routeOfEachKind(name, "web"), policyOnEachKind(name, field))
		}
		start(t, map[string]string{"all.yaml": join(documents...)}, args...)
		s.await("/cors", 401)
		for _, kind := range routeKinds {
			for _, c := range []struct{ method, origin, want string }{
				{"OPTIONS", "https://a.app.test", "200 https://a.app.test true PUT 600"},
				{"OPTIONS", "https://a.other.test", "200  "}, // no allowed origin
				{"PUT", "https://a.app.test", "401 https://a.app.test true"},
			} {
				r := s.send(c.method, kind, "/cors", nil, "Origin", c.origin, "Access-Control-Request-Method", "PUT")
				got := fmt.Sprint(r.StatusCode)
				for _, name := range []string{"Allow-Origin", "Allow-Credentials", "Allow-Methods", "Max-Age"} {
					got += " " + r.Header.Get("Access-Control-"+name)
				}
				if !strings.HasPrefix(got, c.want) || r.Header.Get("X-Envoy-Upstream-Service-Time") != "" {
					t.Errorf("%s: %+v: got %q, %v", kind, c, got, r.Header)
				}
			}
			if r := s.send("OPTIONS", kind, "/cors", nil); r.StatusCode != 401 {
				t.Errorf("%s: an OPTIONS request that is not a preflight gets %d", kind, r.StatusCode)
			}
			for _, c := range [][3]string{{"/plain", "gzip, br", "gzip"}, {"/both", "gzip, br", "br"}, {"/both", "gzip", "gzip"}, {"/both", "identity", ""},
				{"/brotli", "gzip, br", "br"}, {"/brotli", "gzip", ""}, {"/none", "gzip, br", ""}} {
				if got := s.send("GET", kind, c[0], nil, "Accept-Encoding", c[1]).Header.Values("Content-Encoding"); strings.Join(got, ",") != c[2] {
					t.Errorf("%s: %q: got the encoding %q", kind, c, got)
				}
			}
			for i, key := range []string{"one", "two", "one"} {
				if got := s.send("GET", kind, "/per-key", nil, "X-Api-Key", key).StatusCode; got != []int{200, 200, 429}[i] {
					t.Errorf("%s: request %d with a limit for each API key gets %d", kind, i, got)
				}
			}
			for body, want := range map[string]int{"abc": 200, "abcd": 413} {
				sized, chunked := s.send("POST", kind, "/small", strings.NewReader(body)), s.send("POST", kind, "/small", io.MultiReader(strings.NewReader(body)))
				if sized.StatusCode != want || chunked.StatusCode != want || s.send("POST", kind, "/plain", strings.NewReader(body)).StatusCode != 200 {
					t.Errorf("%s: the body %q gets %d, and %d in chunks, want %d", kind, body, sized.StatusCode, chunked.StatusCode, want)
				}
			}
		}
	})
}

func TestFailingEndpointsAreAvoidedOnEnvoy(t *testing.T) {
	t.Parallel()
	onBothEnvoys(t, func(t *testing.T, args ...string) {
		s, ca := guardedSite{t, porttest.Free(t, 2)}, newTestCA(t)
		var failing atomic.Bool
		var probeHost, probeProtocol atomic.Value
		var failedProbes atomic.Int64
		probed := func(fails bool) *backend {
			return backendOf(t, func(w http.ResponseWriter, r *http.Request) {
				if r.URL.Path == "/probe" {
					probeHost.Store(r.Host)
				}
				if fails && failing.Load() {
					if r.URL.Path == "/tolerated" {
						failedProbes.Add(1)
					}
					w.WriteHeader(500)
				}
			})
		}
		good, bad, worse := probed(false), probed(true), probed(true)
		pair, err := tls.X509KeyPair(ca.issue("rpc.app"))
		if err != nil {
			t.Fatal(err)
		}
		rpc := httptest.NewUnstartedServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { probeProtocol.Store(r.Proto) }))
		rpc.EnableHTTP2, rpc.TLS = true, &tls.Config{Certificates: []tls.Certificate{pair}}
		rpc.StartTLS()
		t.Cleanup(rpc.Close)
		documents := []string{s.listeners(), patientModule, serviceOf("three", good, bad, worse), serviceOf("two", good, bad),
			service("rpc", &backend{port: rpc.Listener.Addr().(*net.TCPAddr).Port}),
			object("Mapping", "rpc", "hostname: mapping.test, prefix: /rpc, service: 'https://rpc:80', grpc: true"), policyOn("rpc", "Mapping/rpc", "healthCheck: {http: {path: /}, timeout: 1m}")}
		for name, c := range map[string][2]string{
			"retry":   {"two", "retry: {codes: [500]}\n  loadBalancer: {type: RingHash, header: x-id}"},
			"health":  {"three", "healthCheck: {http: {path: /probe}, interval: 200ms, timeout: 1m}"},
			"panic":   {"three", "healthCheck: {http: {path: /probe}, interval: 200ms, timeout: 1m, panicThreshold: 50}"},
			"count":   {"two", "healthCheck: {http: {path: /tolerated}, interval: 200ms, timeout: 1m, unhealthyThreshold: 100000}"},
			"outlier": {"three", "outlierDetection: {consecutive5xx: 1, maxEjectionPercent: 70, baseEjectionTime: 4m}"},
		} {
			documents = append(documents, routeOfEachKind(name, c[0]), policyOnEachKind(name, c[1]))
		}
		start(t, map[string]string{"all.yaml": join(documents...)}, args...)
		s.await("/count", 200)
		testenv.Eventually(t, "the first probes", func() bool { return probeProtocol.Load() == "HTTP/2.0" && probeHost.Load() == "three.app" })
		failing.Store(true)
		testenv.Eventually(t, "probes without traffic", func() bool { return failedProbes.Load() >= 9 })
		failures := func(kind, path string) (n int) {
			for i := range 12 {
				if s.get(kind, path, "x-id", fmt.Sprint(i)).status != 200 {
					n++
				}
			}
			return n
		}
		for _, kind := range routeKinds {
			testenv.Eventually(t, kind+" avoids two of three endpoints", func() bool { return failures(kind, "/health")+failures(kind, "/outlier") == 0 })
			if failures(kind, "/panic") == 0 || failures(kind, "/count") == 0 {
				t.Errorf("%s: panicThreshold or unhealthyThreshold has no effect", kind)
			}
			// A retry returns to the failed endpoint once in 2,048 times. Without the preference, half of the requests fail.
			if n := failures(kind, "/retry") + failures(kind, "/retry?again"); n > 4 {
				t.Errorf("%s: %d requests fail despite a retry", kind, n)
			}
		}
	})
}

func TestSessionCookieOnEnvoy(t *testing.T) {
	onBothEnvoys(t, func(t *testing.T, args ...string) {
		s, secure := guardedSite{t, porttest.Free(t, 2)}, porttest.Free(t, 1)[0]
		backends := func(name string) string {
			return serviceOf(name, newBackend(t, name+"1", nil), newBackend(t, name+"2", nil))
		}
		const weighted = "backendRefs: [{name: old, port: 80}, {name: new, port: 80}]"
		// The clear-text listeners are behind a proxy that reports the scheme.
		start(t, map[string]string{"all.yaml": join(s.listeners(), strings.Replace(patientModule, "config: {", "config: {trusted_proxies: [127.0.0.1], ", 1),
			backends("old"), backends("new"), newTestCA(t).secret("cert", "tls.test"),
			routeOfEachKind("default", "old"), policyOnEachKind("default", "sessionPersistence: {cookie: s}"),
			routeOfEachKind("none", "old"), policyOnEachKind("none", "sessionPersistence: {cookie: s, sameSite: None}"),
			v1Object("Gateway", "tls", fmt.Sprintf("gatewayClassName: chancery, listeners: [{name: l, port: %d, protocol: HTTPS, tls: {certificateRefs: [{name: cert}]}}]", secure)),
			v1Object("HTTPRoute", "split", "parentRefs: [{name: tls}], rules: [{name: p, "+weighted+"}, {matches: [{path: {value: /own}}], sessionPersistence: {}, "+weighted+"}]"),
			policyOn("split", "HTTPRoute/split/p", "sessionPersistence: {cookie: s, ttl: 1h}"))}, args...)
		s.await("/default", 200)
		expect := func(a answer, count int, secure bool, sameSite http.SameSite) {
			t.Helper()
			cookies := (&http.Response{Header: a.header}).Cookies()
			for _, c := range cookies {
				if c.Secure != secure || c.SameSite != sameSite || !c.HttpOnly {
					t.Errorf("%s: got %s", a.echo.Path, c.Raw)
				}
			}
			if len(cookies) != count {
				t.Errorf("%s: got the cookies %v, want %d", a.echo.Path, cookies, count)
			}
		}
		for _, kind := range routeKinds {
			count := 2
			if kind == "Mapping" { // It has no backend cookie.
				count = 1
			}
			for path, sameSite := range map[string]http.SameSite{"/default": http.SameSiteLaxMode, "/none": http.SameSiteNoneMode} {
				expect(s.get(kind, path), count, false, 0)
				expect(s.get(kind, path, "X-Forwarded-Proto", "https"), count, true, sameSite)
			}
		}
		for _, path := range []string{"/", "/own"} {
			get := func(cookies string) answer {
				a, _ := sendRequest(t, "GET", fmt.Sprint("https://127.0.0.1:", secure, path), "tls.test", nil, "Cookie", cookies)
				return a
			}
			for _, name := range []string{"old", "new"} {
				var first answer
				testenv.Eventually(t, "a new session reaches "+name, func() bool { first = get(""); return strings.HasPrefix(first.echo.Backend, name) })
				expect(first, 2, true, http.SameSiteLaxMode)
				for range 10 {
					if got := get(cookiesOf(first)).echo.Backend; got != first.echo.Backend {
						t.Fatalf("%s: the session moved from %s to %s", path, first.echo.Backend, got)
					}
				}
			}
		}
	})
}

func TestTrustedProxiesOnEnvoy(t *testing.T) {
	onBothEnvoys(t, func(t *testing.T, args ...string) {
		ports := porttest.Free(t, 5)
		s := guardedSite{t, ports}
		gateway := func(name string, port int, protocol, settings string) string {
			return strings.Replace(gatewayWithSettings(name, port, protocol, settings), "ours", "chancery", 1)
		}
		// The test's connections come from 127.0.0.1, which is a trusted proxy except on the Gateways "direct" and "tls".
		start(t, map[string]string{"all.yaml": join(s.listeners(), service("web", newBackend(t, "web", nil)), newTestCA(t).secret("cert", "tls.test"),
			strings.Replace(patientModule, "config: {", "config: {trusted_proxies: [127.0.0.1, 10.0.0.0/8], ", 1),
			routeOfEachKind("office", "web"), policyOnEachKind("office", officeOnly),
			routeOfEachKind("limit", "web"), policyOnEachKind("limit", "localRateLimit: {requests: 1, unit: Hour, perClientAddress: true}"),
			gateway("named", ports[2], "HTTP", "trustedProxies: [127.0.0.0/8], clientAddressHeader: X-Real-IP"),
			gateway("direct", ports[3], "HTTP", "trustedProxies: [10.0.0.0/8], clientAddressHeader: X-Real-IP"),
			gateway("tls", ports[4], "HTTPS, tls: {certificateRefs: [{name: cert}]}", "trustedProxies: [10.0.0.0/8]"),
			policyOn("named", "Gateway/named", officeOnly), policyOn("direct", "Gateway/direct Gateway/tls", "ipAllow: [127.0.0.1]"))}, args...)
		const xff, office, outside = "X-Forwarded-For", "192.0.2.1", "198.51.100.1"
		s.await("/office", 200, xff, office)
		for _, kind := range routeKinds {
			for _, c := range []struct {
				path, forwarded string
				want            int
			}{
				{"/office", outside + ", " + office + ", 10.0.0.1", 200}, {"/office", office + ", " + outside, 403}, {"/office", office + ", junk", 403}, {"/office", "", 403},
				{"/office", office + ":5555, 10.0.0.1:80", 200}, {"/office", "::ffff:" + office, 200}, {"/office", office + ", " + outside + ":5555", 403},
				{"/limit", office, 200}, {"/limit", office + ":5555", 429}, {"/limit", outside + ", " + office, 429}, {"/limit", outside, 200},
			} {
				if got := s.get(kind, c.path, xff, c.forwarded).status; got != c.want {
					t.Errorf("%s: %+v: got %d", kind, c, got)
				}
			}
			h := s.get(kind, "/office", xff, office, "X-Envoy-External-Address", outside, "X-Request-Id", "mine", "X-Envoy-Original-Path", "/x").echo.Header
			if !strings.HasPrefix(h.Get(xff), office+",") || h.Get("X-Envoy-External-Address")+h.Get("X-Envoy-Original-Path") != "" || cmp.Or(h.Get("X-Request-Id"), "mine") == "mine" {
				t.Errorf("%s: the backend received %v", kind, h)
			}
		}
		for _, c := range []struct {
			host    string
			port    int
			version uint16
			header  string
			want    int
		}{
			{"named.test", ports[2], 0, "X-Real-IP: " + office + "\r\n" + xff + ": " + outside, 200},
			{"named.test", ports[2], 0, "X-Real-IP: " + outside + "\r\n" + xff + ": " + office, 403},
			{"named.test", ports[2], 0, xff + ": " + office, 403},
			{"direct.test", ports[3], 0, "X-Real-IP: " + outside + "\r\n" + xff + ": " + outside, 200},
			{"direct.test", ports[3], 0, "X-Forwarded-Proto: https", 403},
			{"direct.test", ports[3], 0, "X-Forwarded-Proto: wss", 403},
			{"tls.test", ports[4], tls.VersionTLS13, xff + ": " + outside, 200},
		} {
			testenv.Eventually(t, fmt.Sprintf("%+v", c), func() bool { return rawStatus(c.port, "", c.version, c.host, c.header+"\r\n") == c.want })
		}
	})
}

func TestInvalidTrustedProxiesCloseOnlyIPLists(t *testing.T) {
	module := func(ranges string) string {
		return inPlatformNamespace(object("Module", "ambassador", "config: {trusted_proxies: ["+ranges+"]}"))
	}
	base := threeAPIs(t).with("policy", policyOn("office", allAdmins, officeOnly))
	running, fresh := newControlPlane(t, "", nil), newControlPlane(t, "", nil)
	before := treatment(t, running.serve(base.with("module", module("10.0.0.0/8")).load(t)), "a.test:8080/admin")
	broken := base.with("module", module("10.0.0.0/33")).load(t)
	running.expectTreatment(running.serve(broken), "a.test:8080/admin", before, otherURLs, "")
	fresh.expectTreatment(fresh.serve(broken), adminURLs, "503", otherURLs, "")
}

func TestBrokenHTTPSettingsCloseNothing(t *testing.T) {
	for _, field := range []string{"cors: {allowOrigin: ['https://a.test']}", "cors: {allowOrigins: 'https://a.test'}", "cors: {allowOrigins: [a.test/]}",
		"bodyLimit: 1m", "bodyLimit: {maxBytes: 0}", "compression: {algorithms: [zip]}", "compression: true"} {
		plane := newControlPlane(t, "", nil)
		plane.expectTreatment(plane.serve(threeAPIs(t).with("policy", policyOn("p", allAdmins, field)).load(t)), adminURLs, "")
		if plane.result.Errors() == 0 {
			t.Errorf("%s is not reported", field)
		}
	}
}

func TestBodyLimitCeiling(t *testing.T) {
	m := threeAPIs(t).with("limits", join(policyOn("wide", "Host/a", "bodyLimit: {maxBytes: 10}"), policyOn("upload", "Mapping/admin", "bodyLimit: {maxBytes: 99}")))
	request, _ := simulator.ParseRequest("GET", "http://a.test:8080/admin", []string{"host: a.test"})
	for want, rule := range map[string]string{"99 bytes": "", "10 bytes": strings.Replace(ceilings, "spec.timeout_ms", "spec.max_body_bytes", 1)} {
		trace := simulator.Simulate(newControlPlane(t, "", nil).serve(m.with("rule", rule).load(t)), request)
		if got := trace.Text(); !strings.Contains(got, "body limit of "+want) {
			t.Errorf("want a limit of %s:\n%s", want, got)
		}
	}
}

func TestAccessDiffSeesTrustedProxies(t *testing.T) {
	with := func(ranges string) string {
		return threeAPIs(t).with("policy", policyOn("office", allAdmins, officeOnly)).
			with("module", inPlatformNamespace(object("Module", "ambassador", "config: {trusted_proxies: ["+ranges+"]}"))).file(t)
	}
	if code, out, _ := runCommand(t, "diff", "--access", "--envoy", "none", with("10.0.0.0/24"), with("10.0.0.0/8")); code != 1 || !strings.Contains(out, "client address") {
		t.Errorf("exit code %d:\n%s", code, out)
	}
}
