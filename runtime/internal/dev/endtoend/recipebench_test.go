package endtoend

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/runtime/internal/dev/gatewaytest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
	"github.com/chancery-gateway/chancery/wasm/fuel"
	"github.com/chancery-gateway/chancery/wasm/wasmtest"
)

// measuredGateway is `chancery serve` in a process of its own, so that its CPU time and memory exclude the test and Envoy.
type measuredGateway struct {
	*gateway
	b                 *testing.B
	port, backendPort int
}

// startMeasured serves HTTPRoutes with a host each and a Service for five, and the Translators.
func startMeasured(b *testing.B, routes int, translators ...string) *measuredGateway {
	ports := porttest.Free(b, 4)
	g := &measuredGateway{b: b, port: ports[3], backendPort: startTappedBackend(b, io.Discard)}
	g.gateway = &gateway{t: b, dir: b.TempDir(), health: ports[0], admin: ports[1], log: &buffer{}}
	documents := []string{shopGateway(g.port), shopService("web", g.backendPort, "http")}
	for i := range routes {
		service := fmt.Sprint("s", i/5)
		if i%5 == 0 {
			documents = append(documents, shopService(service, g.backendPort, "http"))
		}
		route := shopRoute(fmt.Sprint("r", i), "", service, 80)
		documents = append(documents, strings.Replace(route, "rules:", fmt.Sprintf("hostnames: [r%d.test], rules:", i), 1))
	}
	g.write("site.yaml", join(documents...))
	g.write("translators.yaml", localRecipeValues(b, g.backendPort).Replace(join(translators...)))
	g.write("edited.yaml", editedRoute(0))
	args := gatewaytest.Ports{Health: g.health, Admin: g.admin, Ready: ports[2]}.Args([]string{"serve", g.dir},
		"--state-dir", b.TempDir(), "--namespace", "chancery", "--envoy", testenv.Envoy(b))
	cmd := exec.Command(os.Args[0], args...)
	// GOGC would turn off the program's own tuning of the garbage collector.
	cmd.Env = append(os.Environ(), "CHANCERY_TEST_PROGRAM=1", "GOGC=")
	cmd.Stderr = g.log
	g.process = gatewaytest.Exec(b, cmd)
	b.Cleanup(func() {
		g.process.Stop()
		gatewaytest.PrintIfFailed(b, g.log.String())
	})
	for loaded := range translators { // Each has its own timeout, because they load one after the other.
		testenv.Eventually(b, "the next Translator is live", func() bool { return strings.Count(g.log.String(), "module promoted") > loaded })
	}
	g.ready()
	g.idleCPUTime()
	return g
}

// editedRoute serves the path /edit-VERSION on the host edit.test.
func editedRoute(version int) string {
	route := strings.Replace(shopRoute("edit", "", "web", 80), "/edit", fmt.Sprint("/edit-", version), 1)
	return strings.Replace(route, "rules:", "hostnames: [edit.test], rules:", 1)
}

// idleCPUTime waits until the process has finished its background work, and returns its CPU time.
func (g *measuredGateway) idleCPUTime() time.Duration {
	for {
		before := processCPUTime(g.b, g.process.PID())
		time.Sleep(2 * time.Second)
		after := processCPUTime(g.b, g.process.PID())
		if after-before <= 20*time.Millisecond {
			return after
		}
	}
}

// meanMillis returns the CPU time of a change, and stops the process. The change with version 1 only fills the caches.
func (g *measuredGateway) meanMillis(changes int, change func(version int)) float64 {
	defer g.process.Stop()
	change(1)
	before := g.idleCPUTime()
	for i := range changes {
		change(i + 2)
	}
	return (g.idleCPUTime() - before).Seconds() * 1000 / float64(changes)
}

func recipeManifests(b *testing.B, include func(recipe) bool) (manifests []string) {
	for _, r := range readRecipes(b) {
		if include(r) {
			manifests = append(manifests, r.manifest)
		}
	}
	return manifests
}

func (r recipe) writesRoutes() bool { return strings.Contains(r.manifest, "/virtualHosts") }

// BenchmarkRegoSwap compares the CPU time of a new version in Rego and in Go. Both set a cluster's maxRequestsPerConnection.
func BenchmarkRegoSwap(b *testing.B) {
	rules := recipeManifests(b, func(r recipe) bool { return r.name == "backend-connection-age" })[0]
	inRego := func(limit int) string { return strings.Replace(rules, "1000", fmt.Sprint(limit), 1) }
	module, dir := wasmtest.Example(b, "cluster", "1.0.0"), b.TempDir()
	inGo := func(limit int) string {
		// Other bytes make it another build, which has no cached machine code.
		path := filepath.Join(dir, fmt.Sprint(limit, ".wasm"))
		put(b, path, fuel.AppendSection(module, fuel.Section{Name: "build", Content: fmt.Append(nil, limit)}))
		return fmt.Sprintf(`{apiVersion: chancery.dev/v1alpha1, kind: Translator, metadata: {name: limit, namespace: chancery}, spec: {source: {file: %q},
 settings: {limit: %d}, grant: {phases: [xds], reads: ["*"], writes: [{kind: "*"}], namespaces: ["*"]}}}`, path, limit)
	}
	swapMillis := func(swaps int, translator func(limit int) string) float64 {
		g := startMeasured(b, 20, translator(1000))
		return g.meanMillis(swaps, func(version int) {
			g.write("translators.yaml", translator(1000+version))
			testenv.Eventually(b, "Envoy has the new limit", func() bool {
				return strings.Contains(g.envoy("/config_dump?resource=dynamic_active_clusters"), fmt.Sprint(`"max_requests_per_connection": `, 1000+version))
			})
		})
	}
	var rego, wasm float64
	for b.Loop() {
		rego += swapMillis(20, inRego)
		wasm += swapMillis(3, inGo)
	}
	b.ReportMetric(rego/float64(b.N), "rego-cpu-ms")
	b.ReportMetric(wasm/float64(b.N), "go-cpu-ms")
	b.ReportMetric(rego/wasm, "cpu-ratio")
}

// BenchmarkRegoMemory compares the resident memory of an idle process without and with the page's first ten recipes.
func BenchmarkRegoMemory(b *testing.B) {
	ten := recipeManifests(b, func(recipe) bool { return true })[:10]
	for _, routes := range []int{20, 2000} {
		b.Run(fmt.Sprint("routes=", routes), func(b *testing.B) {
			residentMiB := func(translators ...string) float64 {
				g := startMeasured(b, routes, translators...)
				defer g.process.Stop()
				return resident(b, g.process.PID())
			}
			var without, with float64
			for b.Loop() {
				without += residentMiB()
				with += residentMiB(ten...)
			}
			b.ReportMetric(without/float64(b.N), "plain-MiB")
			b.ReportMetric((with-without)/float64(b.N), "added-MiB")
		})
	}
}

// BenchmarkRegoEdit measures the CPU time of a new path among 2,000 routes: without Translators, with ten and with 28
// recipes that do not write the routes of a route configuration, and with the others.
func BenchmarkRegoEdit(b *testing.B) {
	editMillis := func(count int, translators ...string) float64 {
		g := startMeasured(b, 2000, translators...)
		return g.meanMillis(count, func(version int) {
			g.write("edited.yaml", editedRoute(version))
			testenv.Eventually(b, "Envoy serves the new path", func() bool {
				a, err := sendRequest(b, "GET", fmt.Sprintf("http://127.0.0.1:%d/edit-%d", g.port, version), "edit.test", nil)
				return err == nil && a.status == 200
			})
		})
	}
	others := recipeManifests(b, func(r recipe) bool { return !r.writesRoutes() })
	const edits = 200 // A garbage collection costs as much as several edits, so a few dozen would depend on their number.
	var plain, ten, all, onRoutes float64
	for b.Loop() {
		plain += editMillis(edits)
		ten += editMillis(edits, others[:10]...)
		all += editMillis(edits, others[:28]...)
		onRoutes += editMillis(5, recipeManifests(b, recipe.writesRoutes)...)
	}
	b.ReportMetric(plain/float64(b.N), "plain-cpu-ms")
	b.ReportMetric(ten/plain, "ten-cpu-ratio")
	b.ReportMetric(all/plain, "all-cpu-ratio")
	b.ReportMetric(onRoutes/plain, "routes-cpu-ratio")
}
