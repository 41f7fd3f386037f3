package endtoend

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

func TestListedClientsSkipOnlyTheirOwnLimit(t *testing.T) {
	t.Parallel()
	// These addresses appear only in X-Forwarded-For.
	const office, home, list = "192.0.2.1", "203.0.113.1", "skipFrom: [192.0.2.0/24, '2001:db8::/32']"
	cases := []struct {
		name, fields, otherPolicy string
		// office and home count the successes among four requests, which are sent in that order.
		office, home int
	}{
		{"route", list, "", 4, 2},
		{"client", list + ", perClientAddress: true", "", 4, 2},
		{"header", list + ", perHeader: x-id", "", 4, 2},
		{"unlisted", "", "", 2, 0},
		{"equal", list, "localRateLimit: {requests: 2, unit: Hour}", 2, 0},
		{"higher", list, "localRateLimit: {requests: 3, unit: Hour, skipFrom: [" + home + "]}", 3, 2},
		{"moved", list + ", perClientAddress: true", "localRateLimit: {requests: 900, unit: Second, perClientAddress: true}", 4, 2},
		{"login", list, "externalAuth: {http: {url: 'http://127.0.0.1:PORT', timeout: 1m}}", 0, 0},
		{"typo", "skipFrom: [192.0.2.0/24, office]", "", 4, 2},
		{"bits", "skipFrom: [192.0.2.1/3]", "", 2, 0},
	}
	onBothEnvoys(t, func(t *testing.T, args ...string) {
		s := guardedSite{t, porttest.Free(t, 2)}
		site := join(s.listeners(), service("web", newBackend(t, "web", nil)), routeOfEachKind("ready", "web"),
			strings.Replace(patientModule, "config: {", "config: {trusted_proxies: [127.0.0.1/32], ", 1))
		for _, c := range cases {
			site = join(site, routeOfEachKind(c.name, "web"), policyOnEachKind(c.name, "localRateLimit: {requests: 2, unit: Hour, "+c.fields+"}"))
			if c.otherPolicy != "" {
				site = join(site, strings.Replace(policyOnEachKind(c.name, c.otherPolicy), "name: ", "name: other-", 1))
			}
		}
		site = strings.ReplaceAll(site, "PORT", fmt.Sprint(newGuard(t).port))
		g := start(t, map[string]string{"site.yaml": site}, args...)
		s.await("/ready", 200)
		expect := func(name, client string, want int) {
			t.Helper()
			for _, kind := range routeKinds {
				statuses := map[int]int{}
				for range 4 {
					statuses[s.get(kind, "/"+name, "X-Forwarded-For", client, "x-id", "ann").status]++
				}
				if statuses[200] != want || statuses[429]+statuses[401] != 4-want {
					t.Errorf("%s /%s from %s: got %v, want %d successes", kind, name, client, statuses, want)
				}
			}
		}
		expect("route", "2001:db8::1", 4)
		if n := g.counterCalls("ok"); n > 0 {
			t.Errorf("a listed client caused %d calls of the counter", n)
		}
		for _, c := range cases {
			expect(c.name, office, c.office)
			expect(c.name, home, c.home)
		}
		expect("route", office, 4) // The bucket is empty now.

		// The edit refills Envoy's buckets, but not those of the counter.
		g.write("site.yaml", strings.ReplaceAll(site, "192.0.2.0/24", "198.51.100.0/24"))
		s.await("/route", 200, "X-Forwarded-For", "198.51.100.1")
		expect("route", office, 0)
	})
}
