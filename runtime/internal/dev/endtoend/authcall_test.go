package endtoend

import (
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/routetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

const withSignIn = "exactUrl: true, signInUrl: '$scheme://$host/in?rd=$escaped_request_uri'"

func authWith(fields string) string {
	return "externalAuth: {http: {url: 'http://auth', timeout: 1m}, " + fields + "}"
}

// authSite has the Services web and auth.
func authSite(t *testing.T, auth http.HandlerFunc) (guardedSite, string) {
	s := guardedSite{t, porttest.Free(t, 2)}
	return s, join(s.listeners(), patientModule, service("web", newBackend(t, "web", nil)), service("auth", backendOf(t, auth)))
}

func TestAuthCallFieldsOnEnvoyAndInRouteTests(t *testing.T) {
	t.Parallel()
	authStatuses := [...]int{200, 202, 401, 404, 500}
	cases := []struct {
		name, fields, call string
		// want has the client's status for each of authStatuses.
		want [len(authStatuses)]int
	}{
		{"slash", "pathPrefix: /authz/", "DELETE HOST/authz//slash", [...]int{200, 200, 401, 404, 403}},
		{"query", "pathPrefix: '/a%2F?path=', statusOnError: 503", "DELETE HOST/a%2F?path=/query", [...]int{200, 200, 401, 404, 503}},
		{"strict", "require200: true, failOpen: true", "DELETE HOST/strict", [...]int{200, 202, 401, 404, 200}},
		{"keep", "exactUrl: true, keepMethodAndHost: true", "DELETE HOST/", [...]int{200, 200, 401, 404, 403}},
		{"sign", withSignIn + ", statusOnError: 502", "GET auth/", [...]int{200, 200, 302, 502, 502}},
	}
	onBothEnvoys(t, func(t *testing.T, args ...string) {
		var last atomic.Pointer[http.Request]
		s, site := authSite(t, func(w http.ResponseWriter, r *http.Request) {
			last.Store(r)
			status, _ := strconv.Atoi(r.Header.Get("Cookie"))
			w.WriteHeader(max(status, 200))
		})
		for _, c := range cases {
			site = join(site, routeOfEachKind(c.name, "web"), policyOnEachKind(c.name, authWith(c.fields)))
		}
		g := start(t, map[string]string{"all.yaml": site}, args...)
		var tests []routetest.Test
		for _, c := range cases {
			s.await("/"+c.name, 200)
			for _, kind := range routeKinds {
				t.Run(c.name+" "+kind, func(t *testing.T) {
					url, host := s.address(kind, "/"+c.name)
					for i, status := range authStatuses {
						a, _ := sendRequest(t, "DELETE", url, host, nil, "Cookie", fmt.Sprint(status))
						r, expect := last.Load(), expectationOf(a)
						expect.AuthRequest = r.Method + " " + r.Host + r.RequestURI
						if a.status != c.want[i] || expect.AuthRequest != strings.Replace(c.call, "HOST", host, 1) {
							t.Errorf("status %d from the server: got %+v, want %d after %s", status, expect, c.want[i], c.call)
						}
						if r.Header.Get("X-Forwarded-Proto") != "http" || strings.Contains(fmt.Sprint(r.Header), "Chancery") {
							t.Errorf("the server got %v", r.Header)
						}
						request := routetest.Request{Method: "DELETE", URL: url, Headers: map[string]string{"host": host}, AuthStatus: uint32(status)}
						tests = append(tests, routetest.Test{Name: t.Name(), Request: request, Expect: expect})
					}
				})
			}
		}
		tests[0].Expect.AuthRequest += "/wrong"
		_, out, errs := runCommand(t, "test", "--envoy", "none", "--namespace", "app", g.dir, "--tests", writeTests(t, tests))
		if !strings.Contains(out, fmt.Sprintf("%d of %d tests passed", len(tests)-1, len(tests))) || !strings.Contains(out, "/wrong") {
			t.Errorf("only the first route test must fail:\n%s%s", out, errs)
		}
	})
}

func TestAuthKeepsProxyHeadersUnlessARuleReadsThem(t *testing.T) {
	t.Parallel()
	onBothEnvoys(t, func(t *testing.T, args ...string) {
		s, site := authSite(t, func(w http.ResponseWriter, r *http.Request) {
			w.Header()["X-Forwarded-For"] = r.Header["Cookie"]
		})
		const listed = "responseHeaders: [X-Forwarded-For, x-forwarded-proto, x-request-id, x-user]"
		const rule = "authorization: {allow: [{headers: [{name: x-forwarded-for, suffixes: ['.1']}]}]}"
		for name, fields := range map[string][]string{
			"plain":      {authWith(listed)},
			"sign":       {authWith(listed + ", " + withSignIn)},
			"rule-plain": {authWith(listed), rule},
			"rule-sign":  {authWith(listed + ", " + withSignIn), rule},
		} {
			site = join(site, routeOfEachKind(name, "web"), policyOnEachKind(name, fields...))
		}
		start(t, map[string]string{"all.yaml": site}, args...)
		for _, name := range []string{"plain", "sign"} {
			s.await("/rule-"+name, 200, "Cookie", "192.0.2.1")
			for _, kind := range routeKinds {
				got := s.get(kind, "/"+name, "X-User", "root").echo.Header
				isKept := got.Get("X-Forwarded-For") != "" && got.Get("X-Forwarded-Proto") == "http" && got.Get("X-Request-Id") != ""
				if !isKept || got.Get("X-User") != "" {
					t.Errorf("%s %s: the backend got %v", kind, name, got)
				}
				got = s.get(kind, "/"+name, "Cookie", "192.0.2.1").echo.Header
				if fmt.Sprint(got["X-Forwarded-For"]) != "[192.0.2.1]" {
					t.Errorf("%s %s: the server's value is not the only one in %v", kind, name, got)
				}
				if a := s.get(kind, "/rule-"+name, "X-Forwarded-For", "192.0.2.1"); a.status != 403 {
					t.Errorf("%s %s: the client's own value gets %d", kind, name, a.status)
				}
			}
		}
	})
}

// Requests of each version wait in the auth server during all later edits, and end under the settings with which they started.
func TestHeldRequestsSurviveEditsOfTheAuthCall(t *testing.T) {
	t.Parallel()
	versions := []struct {
		fields           string
		authStatus, want int
	}{
		{"pathPrefix: /a/", 202, 200},
		{"pathPrefix: '/b?p=', require200: true", 202, 202},
		{"exactUrl: true, keepMethodAndHost: true", 401, 401},
		{withSignIn, 401, 302},
		{"exactUrl: true, signInUrl: /other, statusOnError: 502", 500, 502},
		{"statusOnError: 503", 500, 503},
		{"failOpen: false", 500, 403},
	}
	onBothEnvoys(t, func(t *testing.T, args ...string) {
		var held atomic.Int64
		release := make(chan bool)
		s, site := authSite(t, func(w http.ResponseWriter, r *http.Request) {
			if r.Header.Get("X-Forwarded-Uri") == "/app/held" {
				held.Add(1)
				<-release
			}
			status, _ := strconv.Atoi(r.Header.Get("Cookie"))
			w.WriteHeader(max(status, 200))
		})
		policy := func(i int) string { return policyOnEachKind("app", authWith(versions[i].fields)) }
		g := start(t, map[string]string{"all.yaml": join(site, routeOfEachKind("app", "web")), "policy.yaml": policy(0)}, args...)
		s.await("/app", 200)
		listeners := g.listenerChanges()

		var requests sync.WaitGroup
		defer requests.Wait()
		defer close(release)
		for i, v := range versions {
			g.write("policy.yaml", join(policy(i), routeOfEachKind(fmt.Sprint("v", i), "web")))
			s.await(fmt.Sprint("/v", i), 200)
			s.await("/app", v.want, "Cookie", fmt.Sprint(v.authStatus))
			// The admin interface responds after Envoy's main thread has passed the update to every worker.
			if changes := g.listenerChanges() - listeners; changes != 0 {
				t.Errorf("%s: the edits changed %d listeners", v.fields, changes)
			}
			for _, kind := range routeKinds {
				for status, want := range map[int]int{200: 200, v.authStatus: v.want} {
					requests.Go(func() {
						if got := s.get(kind, "/app/held", "Cookie", fmt.Sprint(status)).status; got != want {
							t.Errorf("%s with %s, status %d from the server: got %d, want %d", kind, v.fields, status, got, want)
						}
					})
				}
			}
			testenv.Eventually(t, "the held requests", func() bool { return int(held.Load()) == 2*len(routeKinds)*(i+1) })
		}
	})
}

func TestRegoSeesTheAuthCall(t *testing.T) {
	t.Parallel()
	const rule = `{apiVersion: chancery.dev/v1alpha1, kind: Policy, metadata: {name: show, namespace: default}, spec: {rego: 'package chancery.route.show

  warn contains sprintf("%s=%v", [key, value]) if { some key, value in input.route.guards[0] }'}}
`
	site := join(guardedSite{ports: []int{8080, 8081}}.listeners(), rule, service("web", &backend{port: 1}))
	for name, fields := range map[string]string{
		"a": "pathPrefix: /a/, require200: true", "b": "exactUrl: true, keepMethodAndHost: true", "c": "exactUrl: true, signInUrl: /in, statusOnError: 503",
	} {
		site = join(site, routeWithRule(name, toWeb), policyOn(name, "HTTPRoute/"+name, authWith(fields)))
	}
	_, stdout, stderr := runCommand(t, "check", manifests{"all": site}.file(t), "--envoy", "none", "--format", "json")
	for _, want := range []string{"path_prefix=/a/", "require_200=true", "keep_method_and_host=true", "sign_in_url=/in", "status_on_error=503"} {
		if !strings.Contains(stdout, want) {
			t.Fatalf("no warning %q in:\n%s%s", want, stdout, stderr)
		}
	}
}
