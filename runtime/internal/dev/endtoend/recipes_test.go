package endtoend

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/http2"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

// TestRecipesOnEnvoy adds each Translator of docs/guides/translator-recipes.md to a running gateway, and removes it again.
func TestRecipesOnEnvoy(t *testing.T) {
	t.Parallel()
	recipes := readRecipes(t)
	if len(recipes) != len(recipeChecks) {
		t.Fatalf("the page has %d recipes, and the test has %d checks", len(recipes), len(recipeChecks))
	}
	slowOnBothEnvoys(t, func(t *testing.T, args ...string) {
		t.Parallel()
		isOldest := len(args) > 0
		s := startRecipeSite(t, recipes, args...)
		plain := s.activeResources()
		testenv.Equal(t, "clusters of guards", len(plain.guardClusters()), 2)
		for _, r := range recipes {
			check, found := recipeChecks[r.name]
			switch {
			case !found:
				t.Fatalf("the recipe %s has no check", r.name)
			case !isOldest || r.envoy == "1.36":
				t.Run(r.name, func(t *testing.T) { s.expectEffect(t, r, check, plain) })
			case r.annotation != "":
				t.Run(r.name, func(t *testing.T) {
					s.apply(t, r.manifest, plain)
					awaitValue(t, "the route on an older Envoy", "503", func() string { return s.statuses("/" + r.name) })
				})
			}
		}
	})
}

// Translators with one priority must not write overlapping paths.
func TestRecipesDoNotConflict(t *testing.T) {
	t.Parallel()
	documents := []string{shopGateway(8080), shopService("web", 9000, "http")}
	var annotations []string
	for _, r := range readRecipes(t) {
		documents = append(documents, r.manifest)
		if r.annotation != "" {
			annotations = append(annotations, r.annotation)
		}
	}
	documents = append(documents, shopRoute("all", strings.Join(annotations, ", "), "web", 80))
	out := expectCommand(t, 0, "1 route checked", "check", "--namespace", "chancery", tempFile(t, "all.yaml", join(documents...)))
	if strings.Contains(out, "CH-EXTEND-003") {
		t.Errorf("a recipe fails:\n%s", out)
	}
}

// A patch would end the running calls of an AuthService, which failure_mode_allow then admits.
func TestRecipesForAllClustersSkipTheAuthService(t *testing.T) {
	t.Parallel()
	const skip = `is_guard_server if input.origins[_].kind == "AuthService"`
	site := join(plainSite(8080, 9000), object("AuthService", "auth", "auth_service: checker"),
		object("Mapping", "named", `hostname: "*", prefix: /named/, service: web`))
	patchesAuthService := func(manifest string) bool {
		before := tempFile(t, "before.yaml", site)
		after := tempFile(t, "after.yaml", join(site, strings.Replace(manifest, "namespace: chancery", "namespace: app", 1)))
		return strings.Contains(expectCommand(t, 0, "Mapping/app/named", "diff", "--namespace", "app", before, after), "checker")
	}
	for _, r := range readRecipes(t) {
		if strings.Contains(r.manifest, "not is_guard_server") && !strings.Contains(r.manifest, skip) {
			t.Errorf("%s skips only the servers of RoutePolicies", r.name)
		}
		if r.name == "dns-refresh" {
			testenv.Equal(t, "the recipe patches it", patchesAuthService(r.manifest), false)
			testenv.Equal(t, "without the rule, the recipe patches it", patchesAuthService(strings.Replace(r.manifest, skip, "", 1)), true)
		}
	}
}

// apply adds a Translator until the test ends, and then waits for the plain configuration.
func (s *recipeSite) apply(t *testing.T, manifest string, plain activeResources) {
	s.write("recipe.yaml", s.values.Replace(manifest))
	t.Cleanup(func() {
		s.remove("recipe.yaml")
		awaitValue(t, "the return to the plain configuration", "true", func() string { return fmt.Sprint(s.activeResources().contain(plain)) })
	})
}

func (s *recipeSite) expectEffect(t *testing.T, r recipe, check recipeCheck, plain activeResources) {
	observe := func() string { return check.observe(s) }
	awaitValue(t, "the result without the recipe", check.without, observe)
	s.apply(t, strings.NewReplacer(check.smaller...).Replace(r.manifest), plain)
	awaitValue(t, "the result with the recipe", check.with, observe)
	awaitValue(t, "what is drained", r.drains, func() string { return s.activeResources().drainedSince(plain) })
	if r.name != "backend-tls-version" {
		testenv.Equal(t, "the clusters of guards", s.activeResources().guardClusters(), plain.guardClusters())
	}
	awaitValue(t, "whether HTTP/3 has a listener", "true", func() string { return fmt.Sprint(strings.Contains(s.envoy("/listeners"), "-quic")) })
	if r.annotation != "" {
		want := "503 200"
		if strings.Contains(r.manifest, "failurePolicy: skip") {
			want = "200 200"
		}
		awaitValue(t, "the routes with a misspelled and with no annotation", want, func() string { return s.statuses("/"+r.name+"-typo", "/") })
	}
	awaitValue(t, "the Translator's diagnostics", "", func() (messages string) {
		for _, d := range overview(t, s.gateway).Diagnostics {
			if d.Object.Kind == "Translator" {
				messages += d.Message + "\n"
			}
		}
		return messages
	})
}

// awaitValue waits until observe returns want, and reports the last value otherwise.
func awaitValue(t *testing.T, what, want string, observe func() string) {
	t.Helper()
	got := want
	// A timeout ends the goroutine, so only a deferred call can report.
	defer func() {
		if got != want {
			t.Errorf("%s is %q, want %q", what, got, want)
		}
	}()
	testenv.Eventually(t, what, func() bool {
		got = observe()
		return got == want
	})
}

// recipeCheck has an observation that differs without and with a recipe.
type recipeCheck struct {
	without, with string
	// smaller has pairs of a limit on the page and one that a test can reach.
	smaller []string
	observe func(*recipeSite) string
}

var recipeChecks = map[string]recipeCheck{
	"http2-windows": {without: "false", with: "true", observe: func(s *recipeSite) string {
		settings := s.http2Settings()
		return fmt.Sprint(settings[http2.SettingMaxConcurrentStreams] == 50 && settings[http2.SettingInitialWindowSize] == 131072)
	}},
	"request-deadline": {without: "", with: "HTTP/1.1 408", smaller: []string{"300s", "0.1s"}, observe: func(s *recipeSite) string {
		return fmt.Sprintf("%.12s", s.exchange("POST / HTTP/1.1\r\nHost: shop.test\r\nContent-Length: 2\r\n\r\na", 500*time.Millisecond))
	}},
	"client-requests": {without: "200 false", with: "200 true", smaller: []string{"1000", "1"}, observe: func(s *recipeSite) string {
		r := s.get("/")
		return fmt.Sprint(r.status, r.closes)
	}},
	"connection-limit": {without: "3", with: "2", smaller: []string{"10000", "2"}, observe: func(s *recipeSite) string {
		return fmt.Sprint(s.concurrentConnections(3))
	}},
	"tls-curves": {without: "true false", with: "false true", observe: func(s *recipeSite) string {
		return fmt.Sprint(s.acceptsCurve(tls.CurveP256), s.acceptsCurve(tls.CurveP384))
	}},
	"optional-proxy-header": {without: "0", with: "200", observe: func(s *recipeSite) string {
		return fmt.Sprint(plainStatus(s.proxyPort, "/"))
	}},
	"early-headers": {without: "302 ", with: "200 ", observe: func(s *recipeSite) string {
		return s.get("/", "x-debug", "1").field("Got-X-Debug")
	}},
	"hide-headers": {without: "200 PHP", with: "200 ", observe: func(s *recipeSite) string {
		return s.get("/").field("X-Powered-By")
	}},
	"request-id": {without: "200 false", with: "200 true", observe: func(s *recipeSite) string {
		r := s.get("/")
		return fmt.Sprint(r.status, r.field("X-Request-Id") == r.field("Got-X-Request-Id"))
	}},
	"server-header": {without: "200 envoy", with: "200 backend", observe: func(s *recipeSite) string {
		return s.get("/").field("Server")
	}},
	"header-case": {without: "false false", with: "true true", observe: func(s *recipeSite) string {
		response := s.exchange("GET /guard-api HTTP/1.1\r\nHost: shop.test\r\nX-MiXed-Request: 1\r\nConnection: close\r\n\r\n", testenv.Timeout)
		return fmt.Sprint(strings.Contains(s.received.String(), "X-MiXed-Request"), strings.Contains(response, "X-MiXed-Response"))
	}},
	"trailers": {without: "false", with: "true", observe: func(s *recipeSite) string {
		const head = "POST / HTTP/1.1\r\nHost: shop.test\r\nConnection: close\r\nTransfer-Encoding: chunked\r\n\r\n"
		return fmt.Sprint(strings.Contains(s.exchange(head+"1\r\na\r\n0\r\nChecksum: 7\r\n\r\n", testenv.Timeout), "got-checksum: 7"))
	}},
	"expect-continue": {without: "HTTP/1.1 100, HTTP/1.1 100", with: "HTTP/1.1 413, HTTP/1.1 100", observe: func(s *recipeSite) string {
		return s.firstResponseToUpload("/too-large") + ", " + s.firstResponseToUpload("/")
	}},
	"compression-minimum": {without: "200 gzip, 200 gzip", with: "200 , 200 gzip", observe: func(s *recipeSite) string {
		encoding := func(size string) string {
			return s.get("/?size="+size, "Accept-Encoding", "gzip").field("Content-Encoding")
		}
		return encoding("500") + ", " + encoding("2000")
	}},
	"tls-fingerprint": {without: "200 own, 200 own", with: "200 t13, 200 ", observe: func(s *recipeSite) string {
		secure := s.send("127.0.0.1", "GET", fmt.Sprint("https://127.0.0.1:", s.tlsPort), "x-ja4", "own")
		return fmt.Sprintf("%.7s, %s", secure.field("Got-X-Ja4"), s.get("/", "x-ja4", "own").field("Got-X-Ja4"))
	}},
	"country-header": {without: "200 US, 200 US", with: "200 SE, 200 ", observe: func(s *recipeSite) string {
		country := func(client string) string {
			return s.send(client, "GET", s.url("/"), "x-country", "US").field("Got-X-Country")
		}
		return country(swedishClient) + ", " + country("127.0.0.1")
	}},
	// No response depends on a buffer size or on the interval of DNS queries.
	"backend-buffer": {without: "200 []", with: "200 [true]", observe: func(s *recipeSite) string {
		isWeb := []bool{}
		for _, cluster := range s.activeResources().clusters {
			if strings.Contains(cluster, `"per_connection_buffer_limit_bytes":65536`) {
				isWeb = append(isWeb, strings.Contains(cluster, "shop/web/"))
			}
		}
		return fmt.Sprint(s.get("/").status, " ", isWeb)
	}},
	"dns-refresh": {without: "200 false", with: "200 true", observe: func(s *recipeSite) string {
		return fmt.Sprint(s.get("/named").status, strings.Contains(s.envoy("/config_dump"), `"dns_refresh_rate": "30s"`))
	}},
	"backend-connection-age": {without: "200 true", with: "200 false", smaller: []string{"1000", "1"}, observe: func(s *recipeSite) string {
		first, second := s.get("/"), s.get("/")
		return fmt.Sprint(second.status, first.field("Peer") == second.field("Peer"))
	}},
	"http2-pings": {without: "200 200 false", with: "200 200 true", smaller: []string{"300s", "0.05s"}, observe: func(s *recipeSite) string {
		const pingHeader = "\x00\x00\x08\x06\x00\x00\x00\x00\x00"
		return fmt.Sprint(s.statuses("/h2", "/"), " ", strings.Contains(s.received.String(), pingHeader))
	}},
	"backend-tls-version": {without: "200 200", with: "503 200", observe: func(s *recipeSite) string {
		return s.statuses("/tls12", "/tls13")
	}},
	"tcp-dead-backends": {without: "false true", with: "true true", smaller: []string{"60000", "200"}, observe: func(s *recipeSite) string {
		return fmt.Sprint(s.endsStalledUpload(), strings.Contains(s.envoy("/config_dump?resource=dynamic_active_clusters"), `"keepalive_probes": 3`))
	}},
	"otlp-logs": {without: "200 false", with: "200 true", observe: func(s *recipeSite) string {
		return fmt.Sprint(s.get("/logged?token=1").status, strings.Contains(s.received.String(), "GET shop.test /logged 200"))
	}},
	"untraced-paths": {without: "true true", with: "false true", observe: func(s *recipeSite) string {
		isSampled := func(path string) bool { return strings.HasSuffix(s.get(path).field("Got-Traceparent"), "-01") }
		return fmt.Sprint(isSampled("/healthz"), isSampled("/"))
	}},
	"countries": {without: "200 200 200 200", with: "200 403 403 503", observe: func(s *recipeSite) string {
		status := func(client string) int {
			return s.send(client, "GET", s.url("/countries"), "x-client-country", "SE").status
		}
		return fmt.Sprint(status(swedishClient), status(danishClient), status("127.0.0.1"), s.get("/no-country").status)
	}},
	"user-agents": {without: "200 200 200", with: "403 403 200", observe: func(s *recipeSite) string {
		status := func(agent string) int { return s.get("/user-agents", "User-Agent", agent).status }
		return fmt.Sprint(status("a badbot/1.0"), status("Scraper"), status("Mozilla/5.0"))
	}},
	"csrf": {without: "200 200", with: "403 200", observe: func(s *recipeSite) string {
		status := func(origin string) int { return s.send("127.0.0.1", "POST", s.url("/csrf"), "Origin", origin).status }
		return fmt.Sprint(status("http://other.test"), status("http://shop.test"))
	}},
	"error-pages": {
		without: "502 a, 503 , 504 a, 200 a, 503 upstream connect error, 503 2000000, no body",
		with:    "502 page /502.html, 503 page /503.html, 504 a, 200 a, 503 page /503.html, 503 2000000, no body",
		observe: func(s *recipeSite) string {
			var results []string
			for _, path := range []string{"/error-pages?status=502&size=1", "/error-pages?status=503",
				"/error-pages?status=504&size=1", "/error-pages?size=1", "/dead-backend"} {
				r := s.get(path, "Cookie", "session=1")
				results = append(results, fmt.Sprintf("%d %.22s", r.status, r.body))
			}
			large := s.get("/error-pages?status=503&size=2000000")
			results = append(results, fmt.Sprint(large.status, len(large.body)))
			head := s.exchange("HEAD /dead-backend HTTP/1.1\r\nHost: shop.test\r\nConnection: close\r\n\r\n", testenv.Timeout)
			if strings.HasPrefix(head, "HTTP/1.1 503") && strings.HasSuffix(head, "\r\n\r\n") {
				results = append(results, "no body")
			}
			return strings.Join(results, ", ")
		}},
	"ext-proc": {without: "200 200", with: "410 500", observe: func(s *recipeSite) string {
		return s.statuses("/ext-proc", "/dead-processor")
	}},
	"query": {
		without: "200 z=a%20b%26c&lang=de&debug&flag&l%61ng=fr&%64ebug=1, 200 , 200 debug=1, 200 ",
		with:    "200 z=a%20b%26c&flag&lang=en, 200 lang=en, 200 , 503 ",
		observe: func(s *recipeSite) string {
			var results []string
			for _, path := range []string{"/query?z=a%20b%26c&lang=de&debug&flag&l%61ng=fr&%64ebug=1", "/query", "/no-debug?debug=1", "/invalid-query"} {
				results = append(results, s.get(path).field("Query"))
			}
			return strings.Join(results, ", ")
		}},
	"faults": {without: "200 200 200", with: "502 200 200", observe: func(s *recipeSite) string {
		return fmt.Sprint(s.get("/faults", "x-fail", "1").status, s.get("/faults").status, s.get("/", "x-fail", "1").status)
	}},
	"bandwidth": {without: "120000 false", with: "120000 true", observe: func(s *recipeSite) string {
		size := len(s.get("/bandwidth?size=120000").body)
		return fmt.Sprint(size, strings.Contains(s.envoy("/stats?usedonly&filter=http_bandwidth_limit.response_enforced"), "enforced"))
	}},
	"trial-limit": {without: "200 , 200 , false", with: "200 true, 200 , true", smaller: []string{`"maxTokens": limit`, `"maxTokens": 1`},
		observe: func(s *recipeSite) string {
			s.get("/trial-limit") // It takes the only token.
			over := s.get("/trial-limit").field("Got-X-Over-Limit")
			isCounted := strings.Contains(s.envoy("/stats?usedonly&filter=^trial.http_local_rate_limit.rate_limited"), "rate_limited")
			return fmt.Sprintf("%s, %s, %t", over, s.get("/").field("Got-X-Over-Limit"), isCounted)
		}},
	"login-cookies": {without: "302 [Lax], 302 [Lax], 200 [Lax]", with: "302 [None], 302 [None], 200 [Lax]", observe: (*recipeSite).sameSiteOfLogin},
	"host-script": {without: "200 , 200 ", with: "200 blog, 200 ", observe: func(s *recipeSite) string {
		return s.get("/blog", "Host", "blog.example.com").field("Got-X-Site") + ", " + s.get("/blog").field("Got-X-Site")
	}},
}

// recipeResponse has the status 0 if the request failed.
type recipeResponse struct {
	status int
	header http.Header
	body   string
	closes bool
}

// field returns the status and a header.
func (r recipeResponse) field(name string) string {
	return fmt.Sprint(r.status, " ", strings.Join(r.header.Values(name), ","))
}

func (s *recipeSite) address() string { return fmt.Sprint("127.0.0.1:", s.clearPort) }

func (s *recipeSite) url(path string) string { return "http://" + s.address() + path }

func (s *recipeSite) get(path string, headers ...string) recipeResponse {
	return s.send("127.0.0.1", "GET", s.url(path), headers...)
}

func (s *recipeSite) statuses(paths ...string) string {
	var all []string
	for _, path := range paths {
		all = append(all, fmt.Sprint(s.get(path).status))
	}
	return strings.Join(all, " ")
}

// send makes one request on a new connection from the client's address.
func (s *recipeSite) send(client, method, url string, headers ...string) recipeResponse {
	dialer := &net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(client)}}
	transport := &http.Transport{DialContext: dialer.DialContext, DisableCompression: true,
		TLSClientConfig: &tls.Config{ServerName: "shop.test", InsecureSkipVerify: true}}
	defer transport.CloseIdleConnections()
	ctx, cancel := context.WithTimeout(context.Background(), testenv.Timeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, method, url, nil)
	if err != nil {
		return recipeResponse{}
	}
	for i := 0; i < len(headers); i += 2 {
		request.Header.Set(headers[i], headers[i+1])
	}
	request.Host = cmp.Or(request.Header.Get("Host"), "shop.test")
	response, err := transport.RoundTrip(request)
	if err != nil {
		return recipeResponse{}
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		return recipeResponse{}
	}
	return recipeResponse{response.StatusCode, response.Header, string(body), response.Close}
}

// sameSiteOfLogin signs in. It returns the status and the cookies' SameSite values of the redirect to the provider, of the callback,
// and of a response in which the backend sets a cookie.
func (s *recipeSite) sameSiteOfLogin() string {
	var results, jar []string
	visit := func(path string) recipeResponse {
		r := s.send("127.0.0.1", "GET", fmt.Sprint("https://127.0.0.1:", s.tlsPort, path), "Cookie", strings.Join(jar, "; "))
		var values []string
		for _, line := range r.header.Values("Set-Cookie") {
			pair, _, _ := strings.Cut(line, ";")
			if strings.HasSuffix(pair, "=deleted") {
				continue
			}
			jar = append(jar, pair)
			_, rest, _ := strings.Cut(line, "SameSite=")
			value, _, _ := strings.Cut(rest, ";")
			values = append(values, value)
		}
		results = append(results, fmt.Sprint(r.status, slices.Compact(values)))
		return r
	}
	provider, err := url.Parse(visit("/login").header.Get("Location"))
	if err != nil {
		return err.Error()
	}
	visit("/login/oauth2/callback?code=1&state=" + url.QueryEscape(provider.Query().Get("state")))
	visit("/login?cookie=own")
	return strings.Join(results, ", ")
}

// open connects to the clear-text port and writes text. All reads end after the timeout.
func (s *recipeSite) open(text string, timeout time.Duration) (net.Conn, error) {
	conn, err := net.Dial("tcp", s.address())
	if err != nil {
		return nil, err
	}
	// If these fail, so does the caller's read.
	_ = conn.SetDeadline(time.Now().Add(timeout))
	_, _ = io.WriteString(conn, text)
	return conn, nil
}

// exchange returns what Envoy sends until it closes the connection, or until the timeout.
func (s *recipeSite) exchange(request string, timeout time.Duration) string {
	conn, err := s.open(request, timeout)
	if err != nil {
		return err.Error()
	}
	defer conn.Close()
	response, _ := io.ReadAll(conn) // The caller checks the text.
	return string(response)
}

// firstResponseToUpload announces a body with Expect: 100-continue, and returns the start of the first status line without sending the body.
func (s *recipeSite) firstResponseToUpload(path string) string {
	conn, err := s.open("POST "+path+" HTTP/1.1\r\nHost: shop.test\r\nExpect: 100-continue\r\nContent-Length: 1\r\n\r\n", testenv.Timeout)
	if err != nil {
		return err.Error()
	}
	defer conn.Close()
	line, err := bufio.NewReader(conn).ReadString('\n')
	if err != nil {
		return err.Error()
	}
	return fmt.Sprintf("%.12s", line)
}

// concurrentConnections opens n connections that stay open, and counts those that get a response.
func (s *recipeSite) concurrentConnections(n int) (served int) {
	for range n {
		conn, err := s.open("GET / HTTP/1.1\r\nHost: shop.test\r\n\r\n", testenv.Timeout)
		if err != nil {
			continue
		}
		defer conn.Close()
		line, err := bufio.NewReader(conn).ReadString('\n')
		if err == nil && strings.Contains(line, "200") {
			served++
		}
	}
	return served
}

// endsStalledUpload reports whether Envoy soon closes a connection whose backend acknowledges no more data.
func (s *recipeSite) endsStalledUpload() bool {
	conn, err := net.Dial("tcp", fmt.Sprint("127.0.0.1:", s.tcpPort))
	if err != nil {
		return false
	}
	defer conn.Close()
	err = conn.SetDeadline(time.Now().Add(2 * time.Second))
	for data := make([]byte, 1<<20); err == nil; {
		_, err = conn.Write(data)
	}
	return !errors.Is(err, os.ErrDeadlineExceeded)
}

// http2Settings returns the values of Envoy's first SETTINGS frame.
func (s *recipeSite) http2Settings() map[http2.SettingID]uint32 {
	const emptySettings = "\x00\x00\x00\x04\x00\x00\x00\x00\x00"
	conn, err := s.open(http2.ClientPreface+emptySettings, testenv.Timeout)
	if err != nil {
		return nil
	}
	defer conn.Close()
	frame, _ := http2.NewFramer(nil, conn).ReadFrame() // An error gives no frame.
	values := map[http2.SettingID]uint32{}
	if settings, ok := frame.(*http2.SettingsFrame); ok {
		for i := range settings.NumSettings() {
			values[settings.Setting(i).ID] = settings.Setting(i).Val
		}
	}
	return values
}

func (s *recipeSite) acceptsCurve(curve tls.CurveID) bool {
	config := &tls.Config{ServerName: "shop.test", InsecureSkipVerify: true, CurvePreferences: []tls.CurveID{curve}}
	conn, err := tls.Dial("tcp", fmt.Sprint("127.0.0.1:", s.tlsPort), config)
	return err == nil && conn.Close() == nil
}
