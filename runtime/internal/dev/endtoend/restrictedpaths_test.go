package endtoend

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

// openRoots serves / with each API, from routes named site.
var openRoots = strings.ReplaceAll(routeOfEachKind("site", "web"), "/site", "/")

// rawPathStatus sends the path unchanged. rawStatus appends a second request, whose response it does not read.
func (s guardedSite) rawPathStatus(kind, path string) int {
	port := s.ports[0]
	if kind == "HTTPRoute" {
		port = s.ports[1]
	}
	return rawStatus(port, fmt.Sprintf("GET %s HTTP/1.1\r\nHost: %s.test\r\n\r\n", path, strings.ToLower(kind)), 0, "other.test", "")
}

func TestRestrictedPathsOnEnvoy(t *testing.T) {
	t.Parallel()
	onBothEnvoys(t, func(t *testing.T, args ...string) {
		s := guardedSite{t, porttest.Free(t, 2)}
		waiting, release := make(chan bool, len(routeKinds)), make(chan bool)
		auth := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			if r.Header.Get("Authorization") == "wait" {
				waiting <- true
				select {
				case <-release:
				case <-t.Context().Done():
				}
			}
		}))
		t.Cleanup(auth.Close)
		policy := func(fields string) string { return policyOnEachKind("site", "restrictedPaths: {"+fields+"}") }
		slow := policyOn("slow", "Mapping/site Ingress/site HTTPRoute/site", "externalAuth: {http: {timeout: 5m, url: '"+auth.URL+"'}}")
		site := join(s.listeners(), patientModule, service("web", newBackend(t, "web", nil)), openRoots, slow)
		g := start(t, map[string]string{"site.yaml": site, "policy.yaml": policy("prefixes: [/metrics], " + officeOnly)}, args...)
		expectSpellings := func() {
			t.Helper()
			for _, kind := range routeKinds {
				for _, path := range strings.Fields(`/metrics //metrics /%6Detrics /a/../metrics /metrics;x /Metrics /metrics/ /metrics?a /%2Fmetrics
/;a/metrics /metrics%2Fa /\metrics /a/..;/metrics /metrics/%0A /metrics/%FF`) {
					if got := s.rawPathStatus(kind, path); got != 403 {
						t.Errorf("%s: %s gets %d", kind, path, got)
					}
				}
				for _, path := range []string{"/metrics/\xff", "/metrics;\xff", "/;\xff/metrics"} { // "." does not match invalid UTF-8
					if got := s.rawPathStatus(kind, path); got == 200 {
						t.Errorf("%s: %q reaches the backend", kind, path)
					}
				}
			}
		}
		s.await("/metricsfoo", 200)
		s.await("/a/metrics", 200)
		expectSpellings()

		inFlight := make(chan int, len(routeKinds))
		for _, kind := range routeKinds {
			go func() { inFlight <- s.get(kind, "/metricsfoo", "Authorization", "wait").status }()
		}
		testenv.Eventually(t, "the requests wait", func() bool { return len(waiting) == len(routeKinds) })
		// The longer list moves from the routes to the route configuration.
		g.write("policy.yaml", policy("prefixes: [/metrics/, /actuator, /.git, /debug/pprof, /api/v1/internal/status]"))
		expectSpellings()
		s.await("/api//v1/internal/status", 403)
		close(release)
		for range routeKinds {
			if status := <-inFlight; status != 200 {
				t.Errorf("a request in flight gets %d", status)
			}
		}
		expectSpellings()
		s.await("/metricsfoo", 200)

		g.write("policy.yaml", policy("prefixes: [/metrics], ipAllow: [127.0.0.0/8]"))
		s.await("/metrics", 200)
	})
}

const hidesMetrics = "restrictedPaths: {prefixes: [/metrics], " + officeOnly + "}"

func TestRestrictedPathsOutliveTheirTarget(t *testing.T) {
	t.Parallel()
	m := fallThrough(t).with("p", policyOn("p", "HTTPRoute/site", hidesMetrics))
	plane := newControlPlane(t, "", nil)
	plane.expectNothingLost("at first", m)
	renamed := m.edited(t, "edge", "name: site", "name: v2").load(t)
	plane.serve(renamed)
	for _, p := range []*controlPlane{plane, plane.newPod()} {
		p.expectTreatment(p.serve(renamed), "a.test:8081/metrics a.test:8081//Metrics/a", "503", "a.test:8081/ a.test:8081/metricsfoo a.test:8080/metrics", "")
	}
}

func TestRestrictedPathsReplaceNoGuard(t *testing.T) {
	t.Parallel()
	m := fallThrough(t).with("p", policyOn("p", "Gateway/edge", hidesMetrics))
	plane := newControlPlane(t, "", nil)
	guarded := m.with("office", policyOn("office", "HTTPRoute/admin", officeOnly))
	plane.serve(guarded.load(t))
	plane.expectTreatment(plane.serve(guarded.with("HTTPRoute", "").load(t)), "a.test:8081/admin", "503")

	foreign := document("gateway.envoyproxy.io/v1alpha1", "SecurityPolicy", "app/login", "", targetRefs("HTTPRoute/admin"), "basicAuth: {users: {name: u}}")
	plane.expectTreatment(plane.serve(m.with("foreign", foreign).load(t)), "a.test:8081/admin", "503")

	streams := m.with("streams", markedStreams(namesP))
	plane.expectStreams(plane.serve(streams.load(t)), false)
}

func TestInvalidRestrictedPathsOpenNothing(t *testing.T) {
	t.Parallel()
	m := fallThrough(t)
	for edit, keepsPrevious := range map[string]bool{
		"restrictedPaths: {prefixes: [/metrics, '/a/*'], " + officeOnly + "}":          true,
		"restrictedPaths: {prefixes: [/metrics, /new, 'a b'], " + officeOnly + "}":     false,
		"restrictedPaths: {prefixes: [/metrics, " + strings.Repeat("/long", 20) + "]}": false,
		"restrictedPaths: {prefixs: [/metrics, /new], " + officeOnly + "}":             false,
		"restrictedPath: {prefixes: [/metrics, /new], " + officeOnly + "}":             false,
		hidesMetrics + "\n  ipAlow: [192.0.2.0/24]":                                    false,
	} {
		t.Run(edit, func(t *testing.T) {
			running, fresh := newControlPlane(t, "", nil), newControlPlane(t, "", nil)
			want := treatment(t, running.serve(m.with("p", policyOn("p", "HTTPRoute/site", hidesMetrics)).load(t)), "a.test:8081/new")
			if !keepsPrevious {
				want = "503"
			}
			broken := m.with("p", policyOn("p", "HTTPRoute/site", edit)).load(t)
			running.expectTreatment(running.serve(broken), "a.test:8081/new", want, "a.test:8081/admin", "")
			fresh.expectTreatment(fresh.serve(broken), "a.test:8081/new", "503", "a.test:8081/admin", "")
		})
	}
}
