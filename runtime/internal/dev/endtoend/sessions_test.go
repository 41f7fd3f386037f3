package endtoend

import (
	"encoding/base64"
	"fmt"
	"maps"
	"net/http"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

// stickySite serves one HTTPRoute with sessions. Each Service has two pods, such as web.1 and web.2.
type stickySite struct {
	guardedSite
	gateway *gateway
	version int
}

func newStickySite(t *testing.T, args []string) *stickySite {
	s := &stickySite{guardedSite: guardedSite{t, porttest.Free(t, 2)}}
	documents := []string{s.listeners(), patientModule}
	for _, name := range []string{"web", "web-next", "api", "api-next"} {
		documents = append(documents, serviceOf(name, newBackend(t, name+".1", nil), newBackend(t, name+".2", nil)))
	}
	s.gateway = start(t, map[string]string{"all.yaml": join(documents...)}, args...)
	return s
}

// rollOut gives / and /api a canary with the weight. /cart and /v2 stay on their stable Services.
func (s *stickySite) rollOut(weight int, settings string) {
	s.serve(stickyRule("/", "web", weight)+stickyRule("/cart", "web", 0)+stickyRule("/api", "api", weight)+stickyRule("/v2", "api", 0), settings)
}

// stickyRule returns a rule whose canary has the weight.
func stickyRule(path, service string, weight int) string {
	const text = "{matches: [{path: {value: %s}}], backendRefs: [{name: %s-next, port: 80, weight: %d}, {name: %[2]s, port: 80, weight: %[4]d}]}, "
	return fmt.Sprintf(text, path, service, weight, 100-weight)
}

func (s *stickySite) serve(rules, settings string) {
	s.version++
	s.gateway.write("route.yaml", join(v1Object("HTTPRoute", "shop", "parentRefs: [{name: edge}], rules: ["+rules+"]"),
		policyOn("shop", "HTTPRoute/shop", "sessionPersistence: {cookie: s}", fmt.Sprintf("responseHeaders: {set: {x-version: '%d'}}", s.version), settings)))
	for _, path := range stickyPaths {
		testenv.Eventually(s.t, "the new version of "+path, func() bool {
			a := s.get("HTTPRoute", path)
			return a.status == 200 && a.header.Get("x-version") == fmt.Sprint(s.version)
		})
	}
}

var stickyPaths = []string{"/", "/cart", "/api", "/v2"}

// stickyClient has a browser's cookies by name.
type stickyClient map[string]string

// visit returns the pod that serves the path.
func (s *stickySite) visit(client stickyClient, path string) string {
	var cookies []string
	for name, value := range client {
		cookies = append(cookies, name+"="+value)
	}
	a := s.get("HTTPRoute", path, "Cookie", strings.Join(cookies, "; "))
	for _, c := range (&http.Response{Header: a.header}).Cookies() {
		client[c.Name] = c.Value
	}
	return a.echo.Backend
}

// keepsPods visits the paths, and returns a function that expects the same pods again.
func (s *stickySite) keepsPods(client stickyClient, paths ...string) func(event string) {
	pods := map[string]string{}
	for _, path := range paths {
		pods[path] = s.visit(client, path)
	}
	return func(event string) {
		s.t.Helper()
		for _, path := range paths {
			for range 4 { // Without its new cookies, a session that is lost would alternate between the pods.
				if got := s.visit(maps.Clone(client), path); got != pods[path] || got == "" {
					s.t.Fatalf("%s: %s moved from %q to %q", event, path, pods[path], got)
				}
			}
		}
	}
}

func (s *stickySite) clientOfCanaries() (client stickyClient) {
	testenv.Eventually(s.t, "a new session reaches both canaries", func() bool {
		client = stickyClient{}
		return strings.HasPrefix(s.visit(client, "/"), "web-next") && strings.HasPrefix(s.visit(client, "/api"), "api-next")
	})
	return client
}

func TestWeightsDecideOnlyForNewSessions(t *testing.T) {
	t.Parallel()
	onBothEnvoys(t, func(t *testing.T, args ...string) {
		s := newStickySite(t, args)
		s.rollOut(0, "")
		early := s.keepsPods(stickyClient{}, stickyPaths...)
		s.rollOut(90, "")
		early("a canary starts")

		client := s.clientOfCanaries()
		late := s.keepsPods(client, "/") // The cookie of /api has the name of its weighted clusters.
		s.rollOut(10, "backend: {connectTimeout: 7s, standby: {name: web, port: 80}}")
		early("the settings change")
		late("the settings change")
		s.rollOut(100, "")
		late("the canary is promoted")

		s.rollOut(0, "")
		if pod := s.visit(client, "/api"); !strings.HasPrefix(pod, "api.") {
			t.Errorf("%q keeps a session at the weight 0", pod)
		}
		returned := s.keepsPods(client, "/", "/cart", "/v2")
		s.rollOut(90, "")
		returned("the next canary starts")

		// 0.11.0 wrote these names and backend cookies for the same objects. Envoy's own values hold the pods' addresses.
		client = stickyClient{"s-backend": "91404b0e5abc0aec", "s-8f22935e-backend": "8f9dc2a62ae51cc2"}
		former := s.keepsPods(client, stickyPaths...)
		for _, name := range []string{"s", "s-8f22935e", "s-ba712f9b", "s-53f77fd5"} {
			if client[name] == "" {
				t.Errorf("the pod cookie %s of 0.11.0 is not in use: %v", name, client)
			}
		}
		s.rollOut(1, "")
		former("the weights change after an upgrade")
		for range 4 {
			if pod := s.visit(stickyClient{"s-backend": "91404b0e5abc0aec"}, "/"); !strings.HasPrefix(pod, "web-next") {
				t.Fatalf("a session of 0.11.0 left its canary for %q", pod)
			}
		}
	})
}

func TestSessionsOfSecondRuleSurviveEdits(t *testing.T) {
	t.Parallel()
	onBothEnvoys(t, func(t *testing.T, args ...string) {
		s := newStickySite(t, args)
		root := stickyRule("/", "web", 90)
		canary := root + stickyRule("/api", "api", 90)
		s.serve(root+stickyRule("/api/v1", "api", 90), "")
		client := stickyClient{}
		kept := s.keepsPods(client, "/api/v1")
		for _, edit := range []struct{ event, sibling string }{
			{"the path changes", ""},
			{"a sibling is added", stickyRule("/v2", "api", 90)},
			{"the sibling is promoted", stickyRule("/v2", "api", 100)},
			{"the sibling is removed", ""},
		} {
			s.serve(canary+edit.sibling, "")
			s.visit(client, "/v2")
			kept(edit.event)
		}

		client = s.clientOfCanaries()
		s.serve(root+stickyRule("/api", "api", 0), "")
		returned := s.keepsPods(client, "/api")
		s.serve(canary, "")
		returned("the next canary starts")

		// The previous release reads these cookies. A visit to /v2 must neither replace them nor keep the client from the canary.
		s.rollOut(90, "")
		testenv.Eventually(t, "a client of /v2 reaches the canary of /api", func() bool {
			client = stickyClient{}
			s.visit(client, "/v2")
			return strings.HasPrefix(s.visit(client, "/api"), "api-next")
		})
		if client["s-8f22935e"] == "" || !strings.HasPrefix(client["s-8f22935e-backend"], "8f9dc2a62ae51cc2") {
			t.Errorf("the previous release cannot continue the session %v", client)
		}
	})
}

func TestDrainingPodKeepsOnlyItsSessions(t *testing.T) {
	t.Parallel()
	onBothEnvoys(t, func(t *testing.T, args ...string) {
		s := guardedSite{t, porttest.Free(t, 2)}
		old, fresh := newBackend(t, "old", nil), newBackend(t, "fresh", nil)
		g := start(t, map[string]string{"web.yaml": service("web", old), "all.yaml": join(s.listeners(), patientModule,
			routeOfEachKind("drain", "web"), policyOnEachKind("drain", "sessionPersistence: {cookie: d, drain: true}"),
			routeOfEachKind("plain", "web"), policyOnEachKind("plain", "sessionPersistence: {cookie: p}"))}, args...)
		s.await("/drain", 200)
		s.await("/plain", 200)
		cookies := map[string]string{}
		for _, kind := range routeKinds {
			cookies[kind] = cookiesOf(s.get(kind, "/drain")) + "; " + cookiesOf(s.get(kind, "/plain"))
		}
		awaitFresh := func(kind, path, cookies string) {
			testenv.Eventually(t, kind+path+" reaches the ready pod", func() bool { return s.get(kind, path, "Cookie", cookies).echo.Backend == "fresh" })
		}
		const terminating = "[127.0.0.1], conditions: {ready: false, serving: %t, terminating: true}"
		g.write("web.yaml", strings.Replace(serviceOf("web", old, fresh), "[127.0.0.1]", fmt.Sprintf(terminating, true), 1))
		for _, kind := range routeKinds {
			awaitFresh(kind, "/plain", cookies[kind])
			awaitFresh(kind, "/drain", "")
			for range 4 {
				kept, added := s.get(kind, "/drain", "Cookie", cookies[kind]).echo.Backend, s.get(kind, "/drain").echo.Backend
				if kept != "old" || added != "fresh" {
					t.Fatalf("%s: the session reaches %q, and a new one %q", kind, kept, added)
				}
			}
		}
		g.write("web.yaml", strings.Replace(serviceOf("web", old, fresh), "[127.0.0.1]", fmt.Sprintf(terminating, false), 1))
		for _, kind := range routeKinds {
			awaitFresh(kind, "/drain", cookies[kind])
		}
	})
}

// mcpServer names its sessions itself, and responds with 404 to the ID of another pod's session.
func mcpServer(t *testing.T, id string) *backend {
	return backendOf(t, func(w http.ResponseWriter, r *http.Request) {
		switch r.Header.Get("Mcp-Session-Id") {
		case "":
			w.Header().Set("Mcp-Session-Id", id)
		case id:
		default:
			w.WriteHeader(http.StatusNotFound)
		}
	})
}

func TestMCPSessionsKeepTheirPodAndTheServersID(t *testing.T) {
	t.Parallel()
	const ownField = "parentRefs: [{name: edge}], rules: [{matches: [{path: {value: /rule}}], " + toWeb +
		", sessionPersistence: {type: Header, sessionName: Mcp-Session-Id}}]"
	onBothEnvoys(t, func(t *testing.T, args ...string) {
		s := guardedSite{t, porttest.Free(t, 2)}
		start(t, map[string]string{"all.yaml": join(s.listeners(), patientModule, serviceOf("web", mcpServer(t, "a;1"), mcpServer(t, "b;2")),
			routeOfEachKind("policy", "web"), policyOnEachKind("policy", "sessionPersistence: {header: Mcp-Session-Id}"),
			v1Object("HTTPRoute", "rule", ownField))}, args...)
		s.await("/policy", 200)
		expectSessions := func(kind, path string) {
			for range 4 {
				id := s.get(kind, path).header.Get("Mcp-Session-Id")
				if id == "" {
					t.Fatalf("%s %s: the response has no session ID", kind, path)
				}
				for range 4 {
					testenv.Equal(t, kind+" "+path, s.get(kind, path, "Mcp-Session-Id", id).status, 200)
				}
			}
			address, _, _ := strings.Cut(s.get(kind, path).header.Get("Mcp-Session-Id"), ";")
			for id, want := range map[string]int{"\nab": 400, "a\rb": 400, "ab\n": 400, "abc\x00": 400, "a": 404, "ab": 404, "~0 A!": 404} {
				envelope := address + ";UV:" + base64.StdEncoding.EncodeToString([]byte(id))
				testenv.Equal(t, fmt.Sprintf("%s %s with the ID %q", kind, path, id), s.get(kind, path, "Mcp-Session-Id", envelope).status, want)
			}
		}
		for _, kind := range routeKinds {
			expectSessions(kind, "/policy")
		}
		expectSessions("HTTPRoute", "/rule")
	})
}
