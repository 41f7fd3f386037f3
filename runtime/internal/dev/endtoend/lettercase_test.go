package endtoend

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"runtime"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

// randomRuleGuards returns hosts with four rules, and for each host the guard of each rule, which can be empty.
func randomRuleGuards(hosts int) (objects []string, sites []map[string]string) {
	const none, limit = "", "localRateLimit: {requests: 10000, unit: Second}"
	guards := []string{withKey, officeOnly, "ipAllow: [127.0.0.0/8]", "ipDeny: [127.0.0.1]", "ipDeny: [192.0.2.7]", limit, "apiKey: {secretRef: {name: absent}}"}
	random := rand.New(rand.NewPCG(1, 2))
	pick := func(words ...string) string { return words[random.IntN(len(words))] }
	sites = make([]map[string]string, hosts)
	for i := range sites {
		name := fmt.Sprint("r", i)
		sites[i] = map[string]string{"admin": pick(guards...), "export": pick(guards...), "keys": pick(guards...), "root": pick(none, pick(guards...))}
		objects = append(objects, siteWithRules(name, "", ruleFor("admin", onPrefix("/admin"), toWeb), ruleFor("keys", onPrefix("/admin/keys"), toWeb),
			ruleFor("export", "path: {type: Exact, value: /export}", toWeb), ruleFor("root", onPrefix("/"), toWeb)))
		for rule, guard := range sites[i] {
			if guard != none {
				objects = append(objects, policyOn(name+"-"+rule, "HTTPRoute/"+name+"/"+rule, guard))
			}
		}
	}
	return objects, sites
}

func TestRandomLetterCasesServeOnlyThePermittedClients(t *testing.T) {
	t.Parallel()
	objects, sites := randomRuleGuards(testenv.Effort(24, 80, 300))
	s := startCompared(t, objects...)
	served := 0
	for i, site := range sites {
		for _, headers := range [][]string{nil, {"x-api-key", guardKey}} {
			passes := func(path string) bool {
				got, err := sendRequest(t, "GET", fmt.Sprint("http://127.0.0.1:", s.ports[1], path), fmt.Sprint("r", i, ".test"), nil, headers...)
				if err != nil {
					t.Fatal(err)
				}
				return got.status == 200
			}
			// /admin is a wider rule too, for /admin/Keys.
			for _, c := range []struct{ spelled, own, wider, widerGuard string }{
				{"/Admin/users", "/admin/users", "/", site["root"]},
				{"/EXPORT", "/export", "/", site["root"]},
				{"/Export/", "/export", "/", site["root"]},
				{"/admin/Keys", "/admin/keys", "/admin", site["admin"]},
				{"/ADMIN/keys", "/admin/keys", "/", site["root"] + site["admin"]},
			} {
				got, own := passes(c.spelled), passes(c.own)
				if got {
					served++
				}
				switch {
				case got && !(own && passes(c.wider)):
					t.Errorf("%v: %s serves a client with %v that %s or %s rejects", site, c.spelled, headers, c.own, c.wider)
				case own && !got && c.widerGuard == "":
					t.Errorf("%v: %s rejects a client with %v that %s serves", site, c.spelled, headers, c.own)
				}
			}
		}
	}
	if served < len(sites) {
		t.Errorf("only %d requests are served", served)
	}
}

func TestLetterCasesShareTheRateLimitOfTheirRule(t *testing.T) {
	t.Parallel()
	s := startCompared(t, siteWithRules("a", "localRateLimit: {requests: 3, unit: Hour}",
		ruleFor("guarded", "path: {type: Exact, value: /login}", toWeb), ruleFor("root", onPrefix("/"), toWeb)))
	var got []int
	for _, path := range []string{"/login", "/Login", "/LOGIN/", "/login", "/logiN", "/login/", "/other"} {
		response, err := sendRequest(t, "GET", fmt.Sprint("http://127.0.0.1:", s.ports[1], path), "a.test", nil)
		if err != nil {
			t.Fatal(err)
		}
		got = append(got, response.status)
	}
	testenv.Equal(t, "statuses", got, []int{200, 200, 200, 429, 429, 429, 200})
}

// strippingHosts returns hosts with 16 guarded paths and a rule for /. Each also strips the given number of prefixes.
func strippingHosts(hosts, prefixes int) string {
	var guarded, open []string
	for _, path := range strings.Fields("admin billing config debug export users keys logs metrics orders private reports settings tokens internal jobs") {
		guarded = append(guarded, ruleFor("guarded-"+path, onPrefix("/"+path), toWeb))
	}
	for _, language := range strings.Fields("en de fr es it nl pl pt sv da fi cs ja ko zh")[:prefixes] {
		open = append(open, ruleFor(language, onPrefix("/"+language), stripPrefix))
	}
	open = append(open, ruleFor("root", onPrefix("/"), toWeb))
	var objects []string
	for i := range hosts {
		name := fmt.Sprint("h", i)
		objects = append(objects, siteWithRules(name, officeOnly, guarded...),
			v1Object("HTTPRoute", name+"-open", "parentRefs: [{name: edge}], hostnames: ["+name+".test], rules: ["+strings.Join(open, ", ")+"]"))
	}
	return join(objects...)
}

// BenchmarkOverlapCopies reports Envoy's heap for 100 hosts, and the compiler's for 1,000, with and without stripped prefixes.
func BenchmarkOverlapCopies(b *testing.B) {
	var envoy, compiler [2]float64
	for i, prefixes := range []int{0, 15} {
		b.Run(fmt.Sprint(prefixes, " prefixes"), func(b *testing.B) {
			s := guardedSite{ports: porttest.Free(b, 2)}
			site := join(s.listeners(), service("web", &backend{port: 1}))
			g := start(b, map[string]string{"all.yaml": join(site, strippingHosts(100, prefixes))})
			testenv.Eventually(b, "the last host is served", func() bool {
				got, _ := sendRequest(b, "GET", fmt.Sprint("http://127.0.0.1:", s.ports[1], "/admin"), "h99.test", nil) // It is retried.
				return got.status == 403
			})
			var memory struct {
				Allocated float64 `json:",string"`
			}
			if err := json.Unmarshal([]byte(g.envoy("/memory")), &memory); err != nil {
				b.Fatal(err)
			}
			envoy[i] = memory.Allocated / (1 << 20)
			b.ReportMetric(envoy[i], "envoy-MiB")

			before := heapMiB()
			plane := newControlPlane(b, "", nil)
			plane.serve(manifests{"all": join(site, strippingHosts(1000, prefixes))}.load(b))
			compiler[i] = heapMiB() - before
			runtime.KeepAlive(plane)
			b.ReportMetric(compiler[i], "compiler-MiB")
		})
	}
	if envoy[0] > 0 && envoy[1] > 2.5*envoy[0] {
		b.Errorf("the prefixes take Envoy's heap from %.0f to %.0f MiB, want at most 2.5 times", envoy[0], envoy[1])
	}
}

func heapMiB() float64 {
	runtime.GC()
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return float64(stats.HeapAlloc) / (1 << 20)
}
