package endtoend

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

// BenchmarkGuardOverhead measures Envoy with 10,000 routes on one Gateway, without and with a policy on the Gateway that has a JWT
// guard and 1,000 denied ranges. Each iteration edits one route.
func BenchmarkGuardOverhead(b *testing.B) {
	for _, name := range []string{"plain", "guarded"} {
		b.Run(name, func(b *testing.B) { editAmongManyRoutes(b, name == "guarded") })
	}
}

func editAmongManyRoutes(b *testing.B, guarded bool) {
	const hosts, rules = 1000, 10
	port, keys := porttest.Free(b, 1)[0], newKeyServer(b, newOIDCProvider(b))
	route := func(name string, paths ...string) string {
		var list []string
		for _, path := range paths {
			list = append(list, "{matches: [{path: {value: "+path+"}}], "+toWeb+"}")
		}
		return v1Object("HTTPRoute", name, fmt.Sprintf("parentRefs: [{name: edge}], hostnames: [%s.test], rules: [%s]", name, strings.Join(list, ", ")))
	}
	documents := []string{service("web", newBackend(b, "web", nil)),
		"{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: chancery}, spec: {controllerName: chancery.dev/gateway-controller}}\n",
		v1Object("Gateway", "edge", fmt.Sprintf("gatewayClassName: chancery, listeners: [{name: http, port: %d, protocol: HTTP}]", port))}
	var paths, ranges []string
	for i := range rules {
		paths = append(paths, fmt.Sprint("/p", i))
	}
	for i := range hosts {
		documents = append(documents, route(fmt.Sprint("h", i), paths...))
	}
	for i := range 1000 {
		ranges = append(ranges, fmt.Sprintf("10.%d.%d.0/24", i/100, i%100*2)) // not adjacent, so that they cannot be joined
	}
	withoutToken := 200
	if guarded {
		withoutToken = 401
		documents = append(documents, policyOn("guards", "Gateway/edge", keys.field("audiences: [shop]"), "ipDeny: ["+strings.Join(ranges, ", ")+"]"))
	}
	g := start(b, map[string]string{"routes.yaml": join(documents...), "edited.yaml": route("edited", "/first")})
	await := func(host, path string, status int, headers ...string) {
		testenv.Eventually(b, fmt.Sprint(host, path, " gets ", status), func() bool {
			time.Sleep(50 * time.Millisecond) // requests must not add much to Envoy's CPU time
			a, _ := sendRequest(b, "GET", fmt.Sprintf("http://127.0.0.1:%d%s", port, path), host, nil, headers...)
			return a.status == status
		})
	}
	await("h999.test", "/p9", 200, "Authorization", keys.bearer)
	await("h999.test", "/p9", withoutToken)

	pid := g.envoyPID()
	used := processCPUTime(b, pid)
	for i := 0; b.Loop(); i++ {
		g.write("edited.yaml", route("edited", fmt.Sprint("/v", i)))
		await("edited.test", fmt.Sprint("/v", i), 200, "Authorization", keys.bearer)
	}
	b.ReportMetric((processCPUTime(b, pid)-used).Seconds()*1e3/float64(b.N), "envoy-cpu-ms/op")
	b.ReportMetric(resident(b, pid), "envoy-MiB")
}

// BenchmarkLimitedRequest compares a limit that only Envoy enforces with one that Chancery also counts. The time of this process
// includes the client and the backend.
func BenchmarkLimitedRequest(b *testing.B) {
	for _, unit := range []string{"Second", "Minute"} {
		b.Run(unit, func(b *testing.B) {
			port := porttest.Free(b, 1)[0]
			g := start(b, map[string]string{"all.yaml": join(clearTextListener(port), service("web", newBackend(b, "web", nil)),
				object("Mapping", "m", `hostname: "*", prefix: /, service: web, resolver: endpoint`),
				policyOn("limit", "Mapping/m", "localRateLimit: {requests: 1000000, unit: "+unit+"}"))})
			pid, url := g.envoyPID(), fmt.Sprintf("http://127.0.0.1:%d/", port)
			inEnvoy, inChancery := processCPUTime(b, pid), processCPUTime(b, os.Getpid())
			for b.Loop() {
				if a, err := sendRequest(b, "GET", url, "a.test", nil); a.status != 200 {
					b.Fatal(a.status, err)
				}
			}
			b.ReportMetric((processCPUTime(b, pid)-inEnvoy).Seconds()*1e6/float64(b.N), "envoy-cpu-µs/op")
			b.ReportMetric((processCPUTime(b, os.Getpid())-inChancery).Seconds()*1e6/float64(b.N), "process-cpu-µs/op")
		})
	}
}
