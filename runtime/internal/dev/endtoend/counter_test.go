package endtoend

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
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

// Each route has a limit of one request a minute with a burst of 2, and a quota of 10 an hour. An edit of the first limit replaces its buckets.
func TestRejectedRequestUsesNoQuota(t *testing.T) {
	t.Parallel()
	onBothEnvoys(t, func(t *testing.T, args ...string) {
		s := guardedSite{t, porttest.Free(t, 2)}
		scopes := map[string]string{"route": "", "client": "perClientAddress: true", "header": "perHeader: x-id", "target": "perTarget: true"}
		documents := []string{s.listeners(), patientModule, service("web", newBackend(t, "web", nil))}
		var short []string
		for name, scope := range scopes {
			// The second route has the quota in its usual slot.
			for _, route := range []string{name, "only-" + name} {
				documents = append(documents, routeOfEachKind(route, "web"), policyOnEachKind(route, "localRateLimit: {requests: 10, unit: Hour, "+scope+"}"))
			}
			short = append(short, policyOn("short-"+name, "Mapping/"+name, "localRateLimit: {requests: 1, unit: Minute, burst: BURST, "+scope+"}"))
		}
		g := start(t, map[string]string{"base.yaml": join(documents...), "short.yaml": strings.ReplaceAll(join(short...), "BURST", "2")}, args...)
		s.await("/only-route", 200)
		burst := func(name string) (served int, last answer) {
			for range 20 {
				last = s.get("Mapping", "/"+name, "x-id", "ann")
				if last.status == 200 {
					served++
				}
			}
			return served, last
		}
		for name := range scopes {
			// With a drained quota, the rejection would have the quota's headers.
			if served, last := burst(name); served != 2 || fmt.Sprint(last.header["X-Ratelimit-Limit"]) != "[2]" {
				t.Errorf("%s: %d requests were served, and the last got %d with %v", name, served, last.status, last.header)
			}
		}
		g.write("short.yaml", join(strings.ReplaceAll(join(short...), "BURST", "100"), routeOfEachKind("edited", "web")))
		s.await("/edited", 200)
		for name := range scopes {
			if served, last := burst(name); served != 8 || fmt.Sprint(last.header["X-Ratelimit-Limit"]) != "[10]" {
				t.Errorf("%s: %d requests of the remaining quota were served, and the last got %d with %v", name, served, last.status, last.header)
			}
		}
	})
}
