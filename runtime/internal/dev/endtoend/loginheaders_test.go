package endtoend

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

func TestLoginRedirectsHaveTheResponseHeaders(t *testing.T) {
	t.Parallel()
	onBothEnvoys(t, func(t *testing.T, args ...string) {
		s, provider := guardedSite{t, porttest.Free(t, 2)}, newIdentityProvider(t)
		const unsafe = "cache-control: public, cdn-cache-control: public, expires: never, location: /elsewhere, set-cookie: a=1, " +
			`clear-site-data: '"cookies"'`
		start(t, map[string]string{"all.yaml": join(s.listeners(), patientModule, guardSecret(guardKey), service("web", newBackend(t, "web", nil)),
			routeOfEachKind("app", "web"), policyOnEachKind("app", provider.oidc("idToken: {"+provider.admins()+"}"),
				"responseHeaders: {set: {x-set: '%REQ(:method)%', x-both: a, "+unsafe+"}, add: {x-added: a, x-both: b}}"))}, args...)
		s.await("/app", http.StatusFound)
		for _, kind := range routeKinds {
			first := s.get(kind, "/app")
			granted, err := sendRequest(t, "GET", first.header.Get("Location"), "", nil)
			if err != nil {
				t.Fatal(err)
			}
			_, path, _ := strings.Cut(granted.header.Get("Location"), ".test")
			callback := s.get(kind, path, "Cookie", cookiesOf(first))
			page := s.get(kind, "/app", "Cookie", cookiesOf(callback), "x_user", "root")
			if page.echo.Header.Get("x-user") != "ann" || page.echo.Header.Get("x_user") != "" {
				t.Errorf("%s: status %d, and the backend gets %v", kind, page.status, page.echo.Header)
			}
			for name, a := range map[string]answer{"first": first, "callback": callback, "logout": s.get(kind, "/app/oauth2/logout"), "page": page} {
				h := a.header
				if !hasOnce(h, "x-set", "GET") || !hasOnce(h, "x-added", "a") || strings.Join(h.Values("x-both"), ", ") != "a, b" {
					t.Errorf("%s: the %s response has %v", kind, name, h)
				}
				for _, hasUnsafe := range []bool{
					h.Get("cache-control") != "", h.Get("cdn-cache-control") != "", h.Get("expires") != "",
					h.Get("location") == "/elsewhere", slices.Contains(h.Values("set-cookie"), "a=1"), h.Get("clear-site-data") != "",
				} {
					if hasUnsafe != (name == "page") {
						t.Errorf("%s: the %s response has %v", kind, name, h)
					}
				}
			}
		}
	})
}
