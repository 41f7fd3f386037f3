package endtoend

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

// TestHotRestart checks that a changed bootstrap setting and SIGHUP each hot restart Envoy without a failed request. Without a
// base ID, the same change gets a diagnostic.
func TestHotRestart(t *testing.T) {
	testenv.Integration(t)
	port := porttest.Free(t, 1)[0]
	b := newBackend(t, "b", nil)
	module := func(size int) string {
		return object("Module", "ambassador", fmt.Sprintf("config: {regex_max_size: %d}", size))
	}
	files := map[string]string{
		"base.yaml": join(object("Listener", "l", fmt.Sprintf("port: %d, protocol: HTTP, securityModel: XFP, hostBinding: {namespace: {from: ALL}}", port)),
			object("Host", "h", `hostname: "*", requestPolicy: {insecure: {action: Route}}`),
			object("Mapping", "m", fmt.Sprintf(`hostname: "*", prefix: /, service: "127.0.0.1:%d", timeout_ms: 20000`, b.port))),
		"module.yaml": module(300),
	}
	traffic := func(ctx context.Context, wait *sync.WaitGroup) []*probe {
		url := fmt.Sprintf("http://127.0.0.1:%d/x", port)
		probes := []*probe{
			{name: "kept connections", url: url, host: "web.example.com", backend: "b", path: "/x", client: &http.Client{Transport: &http.Transport{}}},
			{name: "new connections", url: url, host: "web.example.com", backend: "b", path: "/x", client: &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}},
			{name: "long responses", url: strings.Replace(url, "/x", "/slow", 1), host: "web.example.com", backend: "b", path: "/slow", client: &http.Client{Transport: &http.Transport{}}},
		}
		for _, p := range probes {
			testenv.Eventually(t, p.name+" is answered", func() bool { return p.once() == "" })
			wait.Go(func() { p.run(ctx) })
		}
		return probes
	}
	t.Run("cold", func(t *testing.T) {
		g := start(t, files)
		testenv.Eventually(t, "it is served", func() bool { return b.hits.Load() >= 0 && g.diagnosticMessage("CH-RUN-001", "Module/ambassador") == "" })
		g.write("module.yaml", module(400))
		testenv.Eventually(t, "the diagnostic", func() bool {
			return strings.Contains(g.diagnosticMessage("CH-RUN-001", "Module/ambassador"), "--envoy-base-id")
		})
		g.write("module.yaml", module(300))
		testenv.Eventually(t, "the diagnostic is gone", func() bool { return g.diagnosticMessage("CH-RUN-001", "Module/ambassador") == "" })
	})
	t.Run("hot", func(t *testing.T) {
		g := start(t, files, "--envoy-base-id", fmt.Sprint(30_000+os.Getpid()%10_000), "--drain-time", "6s", "--envoy-concurrency", "2")
		ctx, cancel := context.WithCancel(context.Background())
		defer cancel()
		var running sync.WaitGroup
		probes := traffic(ctx, &running)
		epoch := func(is string) func() bool {
			return func() bool { return strings.Contains(g.envoy("/server_info"), `"restart_epoch": `+is) }
		}
		testenv.Eventually(t, "the first Envoy reports its epoch", epoch("0"))
		// The limit is 300 instructions, and this needs about 400. Envoy must not receive the route before it has the new limit.
		large := object("Mapping", "large", fmt.Sprintf(`hostname: "*", prefix: "/(%s|y)", prefix_regex: true, service: "127.0.0.1:%d", add_request_headers: {x-told: {value: large}}`, strings.Repeat("z", 390), b.port))
		g.write("large.yaml", large)
		g.write("module.yaml", module(400))
		testenv.Eventually(t, "the second Envoy serves", epoch("1"))
		testenv.Eventually(t, "it has the setting", func() bool { return strings.Contains(g.envoy("/runtime"), `"400"`) })
		testenv.Eventually(t, "the route that needs the setting is served", func() bool {
			a, err := sendRequest(t, "GET", fmt.Sprintf("http://127.0.0.1:%d/%s", port, strings.Repeat("z", 390)), "web.example.com", nil)
			return err == nil && fmt.Sprint(a.echo.Header["X-Told"]) == "[large]" && g.diagnosticMessage("CH-PROOF-010", "Mapping/large") == ""
		})
		if err := syscall.Kill(os.Getpid(), syscall.SIGHUP); err != nil {
			t.Fatal(err)
		}
		testenv.Eventually(t, "the third Envoy serves", epoch("2"))
		for _, p := range probes { // The first request may have been in flight. A long response takes a second.
			testenv.AwaitMore(t, 2, "requests to the third Envoy", p.requestCount.Load)
		}
		cancel()
		running.Wait()
		for _, p := range probes {
			if n := p.failed.Load(); n > 0 {
				t.Errorf("%s: %d of %d requests failed, the first: %s", p.name, n, p.requestCount.Load(), p.wrong())
			}
			t.Logf("%s: %d requests", p.name, p.requestCount.Load())
		}
		if text := g.diagnosticMessage("CH-RUN-001", "Module/ambassador"); text != "" {
			t.Errorf("diagnostic %s", text)
		}
	})
}

// envoy queries Envoy's admin interface. It returns "" if there is no response.
func (g *gateway) envoy(path string) string {
	r, err := http.Get(fmt.Sprintf("http://127.0.0.1:%d%s", g.admin, path))
	if err != nil {
		return ""
	}
	defer r.Body.Close()
	text, _ := io.ReadAll(r.Body) // another Envoy may take its place now
	return string(text)
}
