package endtoend

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/porttest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

// counterCalls sums one of Envoy's statistics of the counter over all clusters.
func (g *gateway) counterCalls(result string) (total int) {
	for line := range strings.Lines(g.envoy("/stats?usedonly&filter=ratelimit.counter." + result + "$")) {
		n, _ := strconv.Atoi(strings.Fields(line)[1])
		total += n
	}
	return total
}

func TestLongLimitsAreCountedOutsideEnvoy(t *testing.T) {
	s := guardedSite{t, porttest.Free(t, 2)}
	// A header and an address are counted in different slots.
	hourly := map[string]string{"route": "", "client": "perClientAddress: true", "header": "perHeader: x-id"}
	documents := []string{s.listeners(), patientModule, service("web", newBackend(t, "web", nil))}
	for name, field := range hourly {
		documents = append(documents, routeOfEachKind(name, "web"), policyOnEachKind(name, "localRateLimit: {requests: 2, unit: Hour, "+field+"}"))
	}
	g := start(t, map[string]string{"base.yaml": join(documents...)}, "--traffic-attribution")
	// A new limit on a new route refills Envoy's buckets in both slots.
	refill := func(n int) {
		name, limit := fmt.Sprint("edit", n), fmt.Sprintf("localRateLimit: {requests: %d, unit: Second", 1000+n)
		second := strings.Replace(policyOnEachKind(name, limit+", perClientAddress: true}"), "name: "+name, "name: second", 1)
		g.write("edit.yaml", join(routeOfEachKind(name, "web"), policyOnEachKind(name, limit+"}"), second))
		s.await("/"+name, 200)
	}
	expect := func(want string) {
		t.Helper()
		for name := range hourly {
			for _, kind := range routeKinds {
				a := s.get(kind, "/"+name, "x-id", "ren\xe9") // not UTF-8
				got := fmt.Sprint(a.status, a.header["X-Ratelimit-Limit"], a.header["X-Ratelimit-Remaining"], len(a.header["Retry-After"]))
				if got != want {
					t.Fatalf("%s %s: the status, limit, remaining and number of Retry-After headers are %s, want %s", kind, name, got, want)
				}
			}
		}
	}
	for i, want := range []string{"200 [2] [1] 0", "200 [2] [0] 0", "429 [2] [0] 1"} {
		refill(i)
		expect(want)
	}
	for range 10 {
		expect("429 [2] [0] 1")
	}
	buckets := len(hourly) * len(routeKinds)
	if allowed, rejected := g.counterCalls("ok"), g.counterCalls("over_limit"); allowed != 2*buckets || rejected != 2*buckets {
		t.Errorf("the counter allowed %d and rejected %d requests, want %d each: Envoy must stop the rest", allowed, rejected, 2*buckets)
	}
	if got := s.get("Mapping", "/header", "x-id", "bob").status; got != 200 {
		t.Errorf("another header value gets %d", got)
	}
	testenv.Eventually(t, "the log names the guard of each rejection by the counter", func() bool {
		attributed := 0
		for line := range strings.Lines(g.stdout.String()) {
			if strings.Contains(line, "request_rate_limited") && strings.Contains(line, "localRateLimit") {
				attributed++
			}
		}
		return attributed == 2*buckets
	})
}
