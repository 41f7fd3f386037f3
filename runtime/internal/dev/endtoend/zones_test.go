package endtoend

import (
	"fmt"
	"net/http"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/dev/gatewaytest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

// zonePod is a backend in a zone, on the node "node-ZONE".
type zonePod struct {
	*backend
	zone    string
	failing atomic.Bool
}

func newZonePod(t *testing.T, zone string) *zonePod {
	p := &zonePod{zone: zone}
	p.backend = backendOf(t, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("X-Zone", zone)
		if p.failing.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	})
	return p
}

// zoneService returns the Service web with the pods.
func zoneService(hinted bool, pods ...*zonePod) string {
	backends := make([]*backend, len(pods))
	for i, p := range pods {
		backends[i] = p.backend
	}
	text := serviceOf("web", backends...)
	for _, p := range pods {
		fields := fmt.Sprintf("zone: %[1]s, nodeName: node-%[1]s", p.zone)
		if hinted {
			fields += ", hints: {forZones: [{name: " + p.zone + "}]}"
		}
		text = strings.Replace(text, "{addresses: [127.0.0.1]}", "{addresses: [127.0.0.1], "+fields+"}", 1)
	}
	return text
}

// startZoneProxy runs `chancery proxy`, and returns the admin port of its Envoy.
func startZoneProxy(t *testing.T, xdsPort int, more ...string) int {
	p := porttest.Free(t, 3)
	runProxy(t, gatewaytest.Ports{Health: p[0], Admin: p[1], Ready: p[2], ADS: xdsPort}, more...)
	gatewaytest.AwaitReady(t, p[0])
	return p[1]
}

// endpointValue returns a number of an endpoint in Envoy's /clusters, or -1 if Envoy lacks the endpoint.
func endpointValue(t *testing.T, admin int, pod *zonePod, name string) int {
	_, clusters := getLocal(t, admin, "/clusters")
	match := regexp.MustCompile(fmt.Sprintf(`:%d::%s::(\d+)`, pod.port, name)).FindStringSubmatch(clusters)
	if match == nil {
		return -1
	}
	n, _ := strconv.Atoi(match[1])
	return n
}

// Both proxies bind the same port, and the kernel divides the connections between them.
func TestProxiesKeepTrafficInTheirZones(t *testing.T) {
	t.Parallel()
	testenv.Integration(t)
	ports, dir, ca := porttest.Free(t, 2), t.TempDir(), newTestCA(t)
	cert, key := ca.issue("localhost")
	var fleet []string
	for flag, content := range map[string][]byte{"fleet-certificate": cert, "fleet-key": key, "fleet-ca": ca.pem()} {
		put(t, filepath.Join(dir, flag), content)
		fleet = append(fleet, "--"+flag+"="+filepath.Join(dir, flag))
	}
	a, b := newZonePod(t, "a"), newZonePod(t, "b")
	route := join(clearTextListener(ports[0]), object("Mapping", "m", `hostname: "*", prefix: /, service: web, resolver: endpoint, timeout_ms: 60000`))
	g := start(t, map[string]string{"route.yaml": route, "service.yaml": zoneService(true, a, b)},
		append(fleet, "--control-plane-only", "--zone-routing", "--fleet-address", fmt.Sprint("127.0.0.1:", ports[1]))...)
	inA := startZoneProxy(t, ports[1], append(fleet, "--zone=a", "--node-name=node-b")...)
	inB := startZoneProxy(t, ports[1], append(fleet, "--node-name=node-b")...)

	send := func() {
		if got, err := sendRequest(t, "GET", fmt.Sprintf("http://127.0.0.1:%d/", ports[0]), "a.test", nil); err != nil || got.status != http.StatusOK {
			t.Errorf("a request got %d, %v", got.status, err)
		}
	}
	testenv.Eventually(t, "each proxy sends requests to its zone", func() bool {
		send()
		return endpointValue(t, inA, a, "rq_total") >= 10 && endpointValue(t, inB, b, "rq_total") >= 10
	})
	if n := endpointValue(t, inA, b, "rq_total") + endpointValue(t, inB, a, "rq_total"); n != 0 {
		t.Errorf("%d requests left their zone", n)
	}

	t.Log("No request fails while local pods and hints come and go.")
	var load sync.WaitGroup
	var done atomic.Bool
	defer load.Wait()
	defer done.Store(true)
	load.Go(func() {
		for !done.Load() && !t.Failed() {
			send()
		}
	})
	for range 2 {
		for _, step := range []struct{ service, priorities string }{
			{zoneService(true, b), "-1 0 -1 0"},
			{zoneService(true, a, b), "0 1 1 0"},
			{zoneService(false, a, b), "0 0 0 0"},
			{zoneService(true, a), "0 -1 0 -1"},
			{zoneService(true, a, b), "0 1 1 0"},
		} {
			g.write("service.yaml", step.service)
			testenv.Eventually(t, "the priorities are "+step.priorities, func() bool {
				priority := func(admin int, pod *zonePod) int { return endpointValue(t, admin, pod, "priority") }
				return fmt.Sprint(priority(inA, a), priority(inA, b), priority(inB, a), priority(inB, b)) == step.priorities
			})
			send()
		}
	}
}

func TestRequestsLeaveAFailingZone(t *testing.T) {
	t.Parallel()
	onBothEnvoys(t, func(t *testing.T, args ...string) {
		s := guardedSite{t, porttest.Free(t, 2)}
		pods := []*zonePod{newZonePod(t, "a"), newZonePod(t, "a"), newZonePod(t, "b"), newZonePod(t, "b")}
		objects := []string{s.listeners(), patientModule, zoneService(true, pods...)}
		policies := map[string]string{
			"retry":   "retry: {attempts: 1, codes: [503]}",
			"outlier": "outlierDetection: {consecutive5xx: 1, baseEjectionTime: 10m}",
			"probe":   "healthCheck: {http: {path: /}, interval: 200ms, timeout: 1m}",
			"hash":    "loadBalancer: {type: RingHash, header: x-user}",
		}
		for name, field := range policies {
			objects = append(objects, routeOfEachKind(name, "web"), policyOnEachKind(name, field))
		}
		start(t, map[string]string{"all.yaml": join(objects...)}, append(args, "--zone-routing", "--zone=a")...)
		// outcomes returns the statuses and zones of 30 requests.
		outcomes := func(name string) string {
			seen := map[string]bool{}
			for i := range 30 {
				a := s.get("HTTPRoute", "/"+name, "X-User", strconv.Itoa(i))
				seen[fmt.Sprint(a.status, a.header.Get("X-Zone"))] = true
			}
			return fmt.Sprint(seen)
		}
		await := func(name, want string) {
			t.Helper()
			testenv.Eventually(t, name+" gives "+want, func() bool { return outcomes(name) == want })
		}
		await("hash", "map[200a:true 200b:true]")
		for _, zone := range []string{"a", "b"} {
			for _, name := range []string{"retry", "outlier", "probe"} {
				await(name, "map[200"+zone+":true]")
			}
			pods[0].failing.Store(true)
			pods[1].failing.Store(true)
		}
	})
}
