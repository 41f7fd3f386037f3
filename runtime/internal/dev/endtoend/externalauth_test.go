package endtoend

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/browser"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

func TestExternalAuthWithOAuth2Proxy(t *testing.T) {
	binary := kubetest.Program(t, "oauth2-proxy", "oauth2-proxy-7.15")
	tab, provider, ports := browser.Start(t), newIdentityProvider(t), porttest.Free(t, 2)
	address := fmt.Sprint("127.0.0.1:", ports[1])
	_, output := kubetest.Background(t, binary, "--http-address="+address, "--reverse-proxy", "--upstream=static://202", "--set-xauthrequest",
		"--provider=oidc", "--oidc-issuer-url="+provider.Issuer(), "--client-id=shop", "--client-secret="+provider.ClientSecret, "--scope=openid email groups",
		"--email-domain=*", "--skip-provider-button", "--proxy-prefix=/app/oauth2", "--cookie-secret=0123456789abcdef0123456789abcdef", "--cookie-refresh=1s")
	const identity = "responseHeaders: [x-auth-request-email]"
	start(t, map[string]string{"all.yaml": join(httpsSite(t, ports[0]),
		v1Object("HTTPRoute", "admin", "parentRefs: [{name: edge}], rules: [{matches: [{path: {value: /admin}}], "+toWeb+"}]"),
		routeWithRule("wiki", toWeb),
		policyOn("wiki", "HTTPRoute/wiki", "externalAuth: {http: {url: 'http://"+address+"/app/oauth2/auth?allowed_groups=admins', timeout: 1m}, exactUrl: true, "+
			"signInUrl: '/app/oauth2/start?rd=$escaped_request_uri', "+identity+"}"),
		policyOn("app", "HTTPRoute/app", "externalAuth: {http: {url: 'http://"+address+"', timeout: 1m}, "+identity+"}"),
		policyOn("admin", "HTTPRoute/admin", "externalAuth: {http: {url: 'http://"+address+"/app/oauth2/auth?allowed_groups=admins', timeout: 1m}, exactUrl: true, "+identity+"}"))})
	testenv.Eventually(t, "the redirect of oauth2-proxy", func() bool {
		a, _ := sendRequest(t, "GET", fmt.Sprintf("https://127.0.0.1:%d/app", ports[0]), "shop.example.test", nil)
		return a.status == 302
	})
	site := fmt.Sprint("https://shop.example.test:", ports[0])
	open := func(path string, status int, email string) {
		t.Helper()
		a := navigate(tab, site+path)
		if got := a.echo.Header.Get("X-Auth-Request-Email"); a.status != status || got != email || status == 200 && a.echo.Path != path {
			t.Fatalf("%s: status %d as %q, want %d as %q\n%s", path, a.status, got, status, email, output())
		}
	}
	open("/admin", 401, "")
	provider.signIn("bob", "guests")
	open("/app/page", 200, "bob@example.com")
	open("/admin?allowed_groups=guests", 403, "")
	open("/wiki", 403, "")
	navigate(tab, site+"/app/oauth2/sign_out?rd=/public")
	provider.signIn("ann", "admins")
	open("/wiki/page", 200, "ann@example.com") // through signInUrl
	open("/app/page", 200, "ann@example.com")
	open("/admin", 200, "ann@example.com")

	// oauth2-proxy renews its cookie in a response that allows the request.
	cookies := func() string { return navigate(tab, site+"/public").echo.Header.Get("Cookie") }
	before := cookies()
	testenv.Eventually(t, "a renewed cookie", func() bool {
		open("/admin", 200, "ann@example.com")
		return cookies() != before
	})
	if n := provider.logins.Load(); n != 2 {
		t.Errorf("%d logins, want 2", n)
	}
}

func TestExternalAuthCall(t *testing.T) { onBothEnvoys(t, testExternalAuthCall) }

func testExternalAuthCall(t *testing.T, args ...string) {
	var last atomic.Pointer[http.Request]
	auth := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		last.Store(r)
		status, _ := strconv.Atoi(strings.TrimPrefix(r.Header.Get("Cookie"), "status="))
		w.Header()["Set-Cookie"] = []string{"a=1", "b=2"}
		w.WriteHeader(max(status, 200))
	}))
	t.Cleanup(auth.Close)
	s := guardedSite{t, porttest.Free(t, 2)}
	tests := []struct{ name, url, fields, want string }{
		{"prefix", "/check#part", "", "PUT HOST /check/prefix?%67=2&q"},
		{"query", "?g=a b", "", "PUT HOST /query?g=a%20b&q"},
		{"exact", "/a%2Fb?g=1", ", exactUrl: true", "GET auth /a%2Fb?g=1"},
		{"body", "", ", exactUrl: true, maxBodyBytes: 10", "PUT auth /"},
	}
	documents := []string{s.listeners(), patientModule, service("web", newBackend(t, "web", nil)),
		service("auth", &backend{port: auth.Listener.Addr().(*net.TCPAddr).Port})}
	for _, c := range tests {
		documents = append(documents, routeOfEachKind(c.name, "web"), policyOnEachKind(c.name, fmt.Sprintf("externalAuth: {http: {url: %q, timeout: 1m}%s}", "http://auth"+c.url, c.fields)))
	}
	start(t, map[string]string{"all.yaml": join(documents...)}, args...)
	s.await("/prefix", 200)

	for _, kind := range routeKinds {
		send := func(method, path string, status int) answer {
			url, host := s.address(kind, path)
			a, _ := sendRequest(t, method, url, host, nil, "Cookie", fmt.Sprint("status=", status),
				"X-Forwarded-Host", "other.test", "X-Forwarded-Uri", "/other", "X-Forwarded-For", "192.0.2.1", "X-Chancery-Path", "/other")
			return a
		}
		for _, c := range tests {
			path, host := "/"+c.name+"?%67=2&q", strings.ToLower(kind)+".test"
			if a := send("PUT", path, 202); a.echo.Backend != "web" || !slices.Equal(a.header["Set-Cookie"], []string{"a=1", "b=2"}) {
				t.Fatalf("%s %s: %+v", kind, c.name, a)
			}
			r := last.Load()
			got := r.Method + " " + r.Host + " " + r.RequestURI
			for _, name := range []string{"Method", "Proto", "Host", "Uri", "For"} {
				got += " " + strings.Join(r.Header["X-Forwarded-"+name], ",")
			}
			if want := strings.Replace(c.want, "HOST", host, 1) + " PUT http " + host + " " + path + " 127.0.0.1"; got != want || strings.Contains(fmt.Sprint(r.Header), "Chancery") {
				t.Errorf("%s %s: the server got %s with %v, want %s", kind, c.name, got, r.Header, want)
			}
		}
		for _, c := range []struct {
			method       string
			status, want int
		}{{"GET", 204, 200}, {"OPTIONS", 202, 200}, {"OPTIONS", 204, 204}, {"GET", 302, 302}, {"GET", 401, 401}, {"GET", 500, 403}} {
			if a := send(c.method, "/prefix", c.status); a.status != c.want || (a.echo.Backend == "web") != (c.want == 200) {
				t.Errorf("%s %s, status %d from the server: got %+v, want %d", kind, c.method, c.status, a, c.want)
			}
		}
	}
}
