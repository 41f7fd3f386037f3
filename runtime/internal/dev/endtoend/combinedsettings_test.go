package endtoend

import (
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

const (
	allowedOrigin = "https://app.example.com"
	pageBody      = "We are sorry. This page is long enough for Envoy to compress it."
	fixedBody     = "A fixed response. It is long enough for Envoy to compress it."
)

// everydaySettings are the fields of a RoutePolicy that must work together. The test adds "login".
var everydaySettings = map[string]string{
	"cors":        "cors: {allowOrigins: [https://other.test, 'https://*.example.com'], allowMethods: [PUT], allowCredentials: true, exposeHeaders: [x-path]}",
	"limit":       "localRateLimit: {requests: 4, unit: Hour}",
	"pages":       "errorPages: [{codes: [500], from: Backend, status: 502, body: " + pageBody + "}, {codes: [401, 403, 429], body: " + pageBody + "}]",
	"fixed":       "response: {status: 200, body: " + fixedBody + "}",
	"rewrite":     `rewrite: {pattern: '^/c[0-9]+', substitution: ''}`,
	"headers":     "requestHeaders: {set: {x-in: yes-in}}\n  responseHeaders: {add: {x-out: yes-out}}",
	"compression": "compression: {algorithms: [Gzip]}",
}

// exchange sends a request on its own connection, and returns the response with its body as Envoy sent it.
func (s guardedSite) exchange(method, kind, path string, headers ...string) (*http.Response, string) {
	s.t.Helper()
	url, host := s.address(kind, path)
	request, _ := http.NewRequestWithContext(s.t.Context(), method, url, nil)
	request.Host = host
	for pair := range slices.Chunk(headers, 2) {
		request.Header.Set(pair[0], pair[1])
	}
	response, err := (&http.Transport{DisableKeepAlives: true, DisableCompression: true}).RoundTrip(request)
	if err != nil {
		s.t.Fatal(err)
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		s.t.Fatal(err)
	}
	return response, string(body)
}

// describingBackend repeats the request in its response headers, and fails for a path that ends in /fail.
func describingBackend(t *testing.T) *backend {
	return backendOf(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "text/plain")
		w.Header().Set("X-Path", r.RequestURI)
		w.Header().Set("X-In", r.Header.Get("X-In"))
		if strings.HasSuffix(r.URL.Path, "/fail") {
			w.Header().Set("Retry-After", "7")
			w.Header().Set("Vary", "accept-language")
			w.Header().Set("WWW-Authenticate", "Bearer")
			w.WriteHeader(http.StatusInternalServerError)
		}
		fmt.Fprint(w, strings.Repeat("text ", 100))
	})
}

// combinedRoute is the route of one kind that has a combination of settings.
type combinedRoute struct {
	guardedSite
	kind, path string
	settings   []string
	// headers are those of a browser on allowedOrigin.
	headers []string
}

func (c *combinedRoute) has(setting string) bool { return slices.Contains(c.settings, setting) }

func (c *combinedRoute) expect(subject string, got, want any) {
	c.t.Helper()
	if got != want {
		c.t.Errorf("%s with %v: %s is %v, want %v", c.kind, c.settings, subject, got, want)
	}
}

// expectHeader checks that the response has the value exactly once if applies is set, and otherwise lacks the header.
func (c *combinedRoute) expectHeader(r *http.Response, name, value string, applies bool) {
	c.t.Helper()
	if !applies {
		value = ""
	}
	c.expect(fmt.Sprint(name, " of a ", r.StatusCode), strings.Join(r.Header.Values(name), "|"), value)
}

func (c *combinedRoute) expectCORS(r *http.Response) {
	c.t.Helper()
	c.expectHeader(r, "Access-Control-Allow-Origin", allowedOrigin, c.has("cors"))
	c.expectHeader(r, "Access-Control-Allow-Credentials", "true", c.has("cors"))
	c.expectHeader(r, "Access-Control-Expose-Headers", "x-path", c.has("cors"))
}

func (c *combinedRoute) checkPreflights() {
	for origin, allowed := range map[string]bool{allowedOrigin: true, "https://example.org": false} {
		r, body := c.exchange("OPTIONS", c.kind, c.path, "Origin", origin, "Access-Control-Request-Method", "PUT")
		c.expect("the preflight", fmt.Sprint(r.StatusCode, body), "200")
		c.expectHeader(r, "Access-Control-Allow-Origin", origin, allowed)
		if allowed {
			c.expectHeader(r, "Access-Control-Allow-Methods", "PUT", true)
		}
	}
}

func (c *combinedRoute) logIn() {
	r, _ := c.exchange("GET", c.kind, c.path, c.headers...)
	c.expect("the status without a session", r.StatusCode, http.StatusFound)
	c.expectCORS(r)
	r, body := c.exchange("GET", c.kind, c.path+"/oauth2/callback", c.headers...)
	c.expect("the status of a callback without a code", r.StatusCode, http.StatusUnauthorized)
	c.expect("the use of a page for it", body == pageBody, c.has("pages"))
	c.expectCORS(r)
	c.headers = append(c.headers, "Cookie", c.session(c.kind, c.path))
}

func (c *combinedRoute) checkSuccess() {
	r, body := c.exchange("GET", c.kind, c.path+"?q=1", c.headers...)
	forwarded, path := !c.has("fixed"), c.path+"?q=1"
	if c.has("rewrite") {
		path = "/?q=1"
	}
	c.expect("the status", r.StatusCode, http.StatusOK)
	c.expect("the use of the fixed response", body == fixedBody, c.has("fixed"))
	c.expectCORS(r)
	c.expectHeader(r, "X-Path", path, forwarded)
	c.expectHeader(r, "X-In", "yes-in", forwarded && c.has("headers"))
	c.expectHeader(r, "X-Out", "yes-out", c.has("headers"))
	c.expectHeader(r, "Content-Encoding", "gzip", forwarded && c.has("compression"))
	c.expectHeader(r, "X-Ratelimit-Limit", "4", c.has("limit"))

	r, _ = c.exchange("GET", c.kind, c.path, slices.Concat(c.headers, []string{"Origin", "https://example.org"})...)
	c.expectHeader(r, "Access-Control-Allow-Origin", "", false)
	c.expectHeader(r, "Access-Control-Allow-Credentials", "", false)
}

func (c *combinedRoute) checkBackendPage() {
	r, body := c.exchange("GET", c.kind, c.path+"/fail", c.headers...)
	c.expect("the page", fmt.Sprint(r.StatusCode, " ", body), "502 "+pageBody)
	c.expectCORS(r)
	c.expectHeader(r, "Retry-After", "7", true)
	c.expectHeader(r, "WWW-Authenticate", "Bearer", true)
	c.expect("the start of Vary", strings.HasPrefix(r.Header.Get("Vary"), "accept-language"), true)
	c.expectHeader(r, "X-Out", "yes-out", c.has("headers"))
	c.expectHeader(r, "X-Path", "", false)
	c.expectHeader(r, "Content-Encoding", "", false)
	c.expectHeader(r, "X-Ratelimit-Limit", "4", c.has("limit"))
}

func (c *combinedRoute) checkLimit() {
	r, body := c.exchange("GET", c.kind, c.path, c.headers...)
	for range 3 {
		if r.StatusCode == http.StatusOK {
			r, body = c.exchange("GET", c.kind, c.path, c.headers...)
		}
	}
	c.expect("the status over the limit", r.StatusCode, http.StatusTooManyRequests)
	c.expect("the use of a page for it", body == pageBody, c.has("pages"))
	c.expect("the presence of Retry-After", r.Header.Get("Retry-After") != "", true)
	c.expectCORS(r)
	c.expectHeader(r, "X-Ratelimit-Remaining", "0", true)
}

func (c *combinedRoute) check() {
	if c.has("cors") {
		c.checkPreflights()
	}
	if c.has("login") {
		c.logIn()
	}
	c.checkSuccess()
	if c.has("pages") && !c.has("fixed") {
		c.checkBackendPage()
	}
	if c.has("limit") {
		c.checkLimit()
	}
}

// Each route has two settings, except for the last two, which have all with and without the fixed response.
func TestEveryPairOfSettingsWorks(t *testing.T) {
	t.Parallel()
	onBothEnvoys(t, func(t *testing.T, args ...string) {
		s := guardedSite{t, porttest.Free(t, 2)}
		fields := maps.Clone(everydaySettings)
		fields["login"] = oidcField(newOIDCProvider(t))
		names := slices.Sorted(maps.Keys(fields))
		var combinations [][]string
		for i, first := range names {
			for _, second := range names[i+1:] {
				combinations = append(combinations, []string{first, second})
			}
		}
		combinations = append(combinations, names, slices.DeleteFunc(slices.Clone(names), func(name string) bool { return name == "fixed" }))
		objects := []string{s.listeners(), patientModule, guardSecret(guardKey), service("web", describingBackend(t)), routeOfEachKind("plain", "web")}
		for i, settings := range combinations {
			var policy []string
			for _, name := range settings {
				policy = append(policy, fields[name])
			}
			name := fmt.Sprintf("c%02d", i)
			objects = append(objects, routeOfEachKind(name, "web"), policyOnEachKind(name, policy...))
		}
		start(t, map[string]string{"all.yaml": join(objects...)}, args...)
		s.await("/plain", 200)
		for i, settings := range combinations {
			for _, kind := range routeKinds {
				browser := []string{"Origin", allowedOrigin, "Accept-Encoding", "gzip"}
				(&combinedRoute{s, kind, fmt.Sprintf("/c%02d", i), settings, browser}).check()
			}
		}
	})
}

func TestRouteFiltersWorkWithPolicies(t *testing.T) {
	t.Parallel()
	onBothEnvoys(t, func(t *testing.T, args ...string) {
		s := guardedSite{t, porttest.Free(t, 2)}
		copies := make(chan *http.Request, 1)
		mirror := backendOf(t, func(_ http.ResponseWriter, r *http.Request) { copies <- r })
		rule := func(name, fields string) string {
			return v1Object("HTTPRoute", name, "parentRefs: [{name: edge}], rules: [{matches: [{path: {value: /"+name+"}}], "+fields+"}]")
		}
		setHeader := func(name, value string) string {
			return fmt.Sprintf("{type: RequestHeaderModifier, requestHeaderModifier: {set: [{name: %s, value: %s}]}}", name, value)
		}
		const mirrored = "{type: RequestMirror, requestMirror: {backendRef: {name: mirror, port: 80}}}, {type: URLRewrite, urlRewrite: {hostname: new.test}}"
		withKeyForBackend := "backendRefs: [{name: web, port: 80, filters: [" + setHeader("x-in", "key") + "]}]"
		start(t, map[string]string{"all.yaml": join(s.listeners(), patientModule, service("web", describingBackend(t)), service("mirror", mirror),
			routeOfEachKind("plain", "web"), routeOfEachKind("bare", "web"), policyOnEachKind("bare", "errorPages: []"),
			inPlatformNamespace(policyOn("pages", "Host/all", everydaySettings["pages"])), policyOn("pages", "Gateway/edge", everydaySettings["pages"]),
			rule("fixed", "filters: [{type: CORS, cors: {allowOrigins: ['*']}}]"), policyOn("fixed", "HTTPRoute/fixed", everydaySettings["fixed"]),
			rule("copy", "filters: ["+mirrored+"], "+withKeyForBackend),
			rule("shared", "filters: ["+mirrored+", "+setHeader("x-in", "rule")+"], "+withKeyForBackend),
		)}, args...)
		s.await("/plain/fail", http.StatusBadGateway)
		s.await("/bare/fail", http.StatusInternalServerError)

		for _, origin := range []string{allowedOrigin, ""} {
			r, body := s.exchange("GET", "HTTPRoute", "/fixed", "Origin", origin)
			if body != fixedBody || r.Header.Get("Access-Control-Allow-Origin") != origin || r.Header["Access-Control-Allow-Credentials"] != nil {
				t.Errorf("the origin %q gets %q with %v", origin, body, r.Header)
			}
		}
		for path, want := range map[string]string{"/copy": "", "/shared": "rule"} {
			if r, _ := s.exchange("GET", "HTTPRoute", path); r.Header.Get("X-In") != "key" {
				t.Fatalf("%s: the backend got the header %q", path, r.Header.Get("X-In"))
			}
			if r := <-copies; r.Header.Get("X-In") != want || r.Host != "new.test" {
				t.Errorf("%s: the mirror got the host %s and %v", path, r.Host, r.Header)
			}
		}
	})
}
