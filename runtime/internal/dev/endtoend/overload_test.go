package endtoend

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"net"
	"net/http"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/runtime/command"
	"github.com/chancery-gateway/chancery/runtime/internal/dev/gatewaytest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

// pressedEnvoy runs a compiled configuration, but reads the heap's pressure from a file. Real memory would pass the thresholds at
// moments that depend on the machine's load.
type pressedEnvoy struct {
	guardedSite
	dir          string
	admin, ready int
	// The backend counts the streams that have begun, and those that Envoy has ended. The clients count the closed connections.
	begun, idleEnded, pausedEnded, silentEnded, uploadsEnded atomic.Int64
}

// endedCounts are the numbers of idle connections, paused downloads and silent streams that Envoy has ended.
type endedCounts struct{ Idle, Paused, Silent int64 }

func compileWithHeapLimit(t *testing.T, dir string, args ...string) []byte {
	t.Helper()
	var out, log bytes.Buffer
	args = append([]string{"chancery", "compile", dir, "--envoy-max-heap-mib=1024", "--state-dir", t.TempDir()}, args...)
	if code := command.Run(t.Context(), args, strings.NewReader(""), &out, &log); code != 0 {
		t.Fatalf("compile exits with %d:\n%s", code, &log)
	}
	return out.Bytes()
}

func startPressedEnvoy(t *testing.T, binary string) *pressedEnvoy {
	ports, input := porttest.Free(t, 4), t.TempDir()
	e := &pressedEnvoy{guardedSite: guardedSite{t, ports}, dir: t.TempDir(), admin: ports[2], ready: ports[3]}
	// Neither the routes nor the listener of Mappings have an idle timeout.
	put(t, filepath.Join(input, "all.yaml"), []byte(join(e.listeners(), service("web", backendOf(t, e.serve)),
		inPlatformNamespace(object("Module", "ambassador", "config: {listener_idle_timeout_ms: 0, resolver: endpoint}")),
		routeOfEachKind("web", "web"), policyOnEachKind("web", "timeouts: {request: 0s}"))))
	static := compileWithHeapLimit(t, input, "--envoy", binary, fmt.Sprint("--admin-port=", e.admin), fmt.Sprint("--ready-port=", e.ready))
	put(t, filepath.Join(e.dir, "envoy.json"), injectPressure(t, static, filepath.Join(e.dir, "pressure")))
	put(t, filepath.Join(e.dir, "pressure"), []byte("0"))
	put(t, filepath.Join(e.dir, "pressure-with-reserve"), []byte("0"))

	log := &buffer{}
	envoy := exec.Command(binary, "-c", filepath.Join(e.dir, "envoy.json"), "--disable-hot-restart", "--concurrency", "1", "-l", "error")
	envoy.Stderr = log
	if err := envoy.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = envoy.Process.Kill() // It may have exited.
		_ = envoy.Wait()         // It reports the signal.
		gatewaytest.PrintIfFailed(t, log.String())
	})
	e.await("/web", 200)
	return e
}

// injectPressure replaces the type of the heap's two monitors. They keep their names, so all triggers stay as they are.
func injectPressure(t *testing.T, static []byte, file string) []byte {
	const injected = "type.googleapis.com/envoy.extensions.resource_monitors.injected_resource.v3.InjectedResourceConfig"
	heap := regexp.MustCompile(`"@type":\s*"[^"]*\.FixedHeapConfig",\s*"\w+":\s*"?\d+"?`)
	if !heap.Match(static) {
		t.Fatal("the configuration has no monitor for the heap")
	}
	return heap.ReplaceAllFunc(static, func([]byte) []byte {
		monitor := fmt.Appendf(nil, `"@type": %q, "filename": %q`, injected, file)
		file += "-with-reserve"
		return monitor
	})
}

func (e *pressedEnvoy) serve(w http.ResponseWriter, r *http.Request) {
	switch r.URL.Path {
	case "/web/late":
		time.Sleep(3 * time.Second) // longer than the shortest idle timeout
	case "/web/silent":
		e.begun.Add(1)
		<-r.Context().Done()
		e.silentEnded.Add(1)
	case "/web/paused":
		_, _ = w.Write(make([]byte, 14<<20)) // The client's window takes 1 MiB, and Envoy holds the rest.
		e.begun.Add(1)
		<-r.Context().Done()
		e.pausedEnded.Add(1)
	case "/web/upload":
		e.begun.Add(1)
		_, _ = io.Copy(io.Discard, r.Body) // The body never ends, so this always fails.
		e.uploadsEnded.Add(1)
	}
}

// press sets the pressure, and waits until Envoy has read it.
func (e *pressedEnvoy) press(percent float64) {
	e.t.Helper()
	put(e.t, filepath.Join(e.dir, "pressure-with-reserve"), fmt.Append(nil, percent/108))
	put(e.t, filepath.Join(e.dir, "pressure"), fmt.Append(nil, min(percent/100, 1)))
	testenv.Eventually(e.t, fmt.Sprint("the pressure is ", percent), func() bool {
		_, stats := getLocal(e.t, e.admin, "/stats?filter=fixed_heap.pressure")
		return strings.HasSuffix(stats, fmt.Sprintf(": %d\n", min(int(percent), 100)))
	})
}

// request sends the head of an HTTP/1.1 request on a new connection.
func (e *pressedEnvoy) request(kind, method, path, headers string) net.Conn {
	address, host := e.address(kind, "")
	conn, err := net.Dial("tcp", strings.TrimPrefix(address, "http://"))
	if err != nil {
		e.t.Fatal(err)
	}
	e.t.Cleanup(func() { conn.Close() })
	fmt.Fprintf(conn, "%s %s HTTP/1.1\r\nhost: %s\r\n%s\r\n", method, path, host, headers)
	return conn
}

func (e *pressedEnvoy) leaveIdle(kind string) {
	conn := bufio.NewReader(e.request(kind, "GET", "/web", ""))
	response, err := http.ReadResponse(conn, nil)
	if err != nil {
		e.t.Fatal(err)
	}
	response.Body.Close()
	go func() {
		_, _ = io.Copy(io.Discard, conn) // A reset ends the connection too.
		e.idleEnded.Add(1)
	}()
}

func (e *pressedEnvoy) pauseDownload(kind string) {
	transport := &http.Transport{Protocols: new(http.Protocols), HTTP2: &http.HTTP2Config{MaxReceiveBufferPerStream: 1 << 20}}
	transport.Protocols.SetUnencryptedHTTP2(true)
	url, host := e.address(kind, "/web/paused")
	r, err := http.NewRequestWithContext(e.t.Context(), "GET", url, nil)
	if err != nil {
		e.t.Fatal(err)
	}
	r.Host = host
	response, err := transport.RoundTrip(r)
	if err != nil {
		e.t.Fatal(err)
	}
	e.t.Cleanup(func() { response.Body.Close() })
}

func (e *pressedEnvoy) ended() endedCounts {
	return endedCounts{e.idleEnded.Load(), e.pausedEnded.Load(), e.silentEnded.Load()}
}

// expectEnded checks that the pressure ends exactly these, and that Envoy serves new requests.
func (e *pressedEnvoy) expectEnded(percent float64, want endedCounts) {
	e.t.Helper()
	testenv.Eventually(e.t, fmt.Sprintf("%v%% ends %+v", percent, want), func() bool {
		e.press(percent + 0.1) // Envoy resets streams only when the pressure changes, as that of a real heap always does.
		e.press(percent)
		got := e.ended()
		return got.Idle >= want.Idle && got.Paused >= want.Paused && got.Silent >= want.Silent
	})
	e.await("/web", 200)
	testenv.Same(e.t, fmt.Sprintf("ended at %v%%", percent), e.ended(), want)
}

func TestShortHeapEndsStalledTrafficBeforeItRejectsRequests(t *testing.T) {
	t.Parallel()
	testenv.Integration(t)
	for name, tc := range map[string]struct {
		binary        func(testing.TB) string
		idleEndedAt97 int64
	}{"newest": {testenv.Envoy, 3}, "oldest": {testenv.OldestEnvoy, 0}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			e := startPressedEnvoy(t, tc.binary(t))
			for _, kind := range routeKinds {
				e.leaveIdle(kind)
				e.pauseDownload(kind)
				e.request(kind, "GET", "/web/silent", "")
			}
			testenv.Eventually(t, "the streams have begun", func() bool { return e.begun.Load() == 6 })

			t.Log("Nothing ends below 80%.")
			e.press(79.5)
			testenv.Same(t, "a late response", e.get("HTTPRoute", "/web/late").status, 200)
			testenv.Same(t, "ended", e.ended(), endedCounts{})
			_, stats := getLocal(t, e.admin, "/stats?filter=^overload.*scale_percent")
			testenv.Same(t, "inactive steps in "+stats, strings.Count(stats, ": 0\n"), strings.Count(stats, "\n"))

			t.Log("No stream ends below 98%.")
			e.expectEnded(97.5, endedCounts{Idle: tc.idleEndedAt97})
			testenv.Same(t, "a late response", e.get("HTTPRoute", "/web/late").status, 200)

			t.Log("Large HTTP/2 streams end first, and then silent streams.")
			e.expectEnded(98.5, endedCounts{Idle: tc.idleEndedAt97, Paused: 3})
			e.expectEnded(100, endedCounts{Idle: 3, Paused: 3, Silent: 3})

			t.Log("New requests are rejected at 104%.")
			e.press(104.5)
			e.await("/web", 503)

			t.Log("Silence is harmless again after the burst.")
			e.press(50.5)
			e.await("/web", 200)
			testenv.Same(t, "a late response", e.get("HTTPRoute", "/web/late").status, 200)

			t.Log("A full heap closes new connections and running uploads, but not those of the probes.")
			upload := e.request("HTTPRoute", "POST", "/web/upload", "content-length: 1000000000\r\n")
			testenv.Eventually(t, "the upload has begun", func() bool { return e.begun.Load() == 7 })
			e.press(108)
			testenv.Eventually(t, "the upload ends", func() bool {
				fmt.Fprint(upload, "x")
				return e.uploadsEnded.Load() == 1
			})
			e.await("/web", 0)
			testenv.Same(t, "the ready listener", plainStatus(e.ready, "/ready"), 200)
		})
	}
}

var allOverloadSteps = []string{"close_idle_connections", "reduce_timeouts", "reset_high_memory_stream", "tcp_listener_accept"}

// activeOverloadSteps returns those of allOverloadSteps that a running Envoy has.
func activeOverloadSteps(t *testing.T, admin int) []string {
	t.Helper()
	_, stats := getLocal(t, admin, "/stats?filter=^overload")
	return slices.DeleteFunc(slices.Clone(allOverloadSteps), func(step string) bool { return !strings.Contains(stats, step) })
}

func TestStoredBootstrapGetsTheOverloadActionsOfTheNextRun(t *testing.T) {
	t.Parallel()
	testenv.Integration(t)
	g := startGatewayProcess(t, map[string]string{"base.yaml": clearTextListener(porttest.Free(t, 1)[0])})
	testenv.Equal(t, "the first run's steps", activeOverloadSteps(t, g.admin), allOverloadSteps)
	testenv.Eventually(t, "the configuration is stored", func() bool {
		stored, _ := filepath.Glob(filepath.Join(g.state, "*", "last-good.xds")) // The pattern is valid.
		return len(stored) == 1
	})
	ownArgs := g.args
	restartWithLateCompile := func(args ...string) []string {
		g.process.StopCleanly()
		g.write(compileBlocker, "{apiVersion: chancery.dev/v1alpha1, kind: Tenant, metadata: {}, spec: {}}\n")
		g.args = slices.Concat(ownArgs, args)
		g.launch()
		g.ready()
		return activeOverloadSteps(t, g.admin)
	}
	testenv.Equal(t, "the oldest Envoy's steps", restartWithLateCompile("--envoy", testenv.OldestEnvoy(t)), allOverloadSteps[1:])
	testenv.Equal(t, "the steps with the setting", restartWithLateCompile("--keep-stalled-streams"), []string{})
	testenv.Same(t, "starts with the stored bootstrap", strings.Count(g.logText(), "starting Envoy with the last known good"), 2)
}

func TestCompiledBootstrapStartsOnTheOldestEnvoy(t *testing.T) {
	t.Parallel()
	testenv.Integration(t)
	input, file := t.TempDir(), filepath.Join(t.TempDir(), "bootstrap.json")
	put(t, filepath.Join(input, "all.yaml"), []byte(clearTextListener(8080)))
	// With "", the command uses the Envoy that it finds, which is the newest.
	for _, envoy := range []string{"none", ""} {
		put(t, file, compileWithHeapLimit(t, input, "--emit=bootstrap", "--envoy="+envoy))
		if out, err := exec.Command(testenv.OldestEnvoy(t), "--mode", "validate", "-c", file).CombinedOutput(); err != nil {
			t.Errorf("--envoy=%s: %v:\n%s", envoy, err, out)
		}
	}
	named := compileWithHeapLimit(t, input, "--emit=bootstrap", "--envoy", testenv.Envoy(t))
	testenv.Same(t, "actions for idle connections on a named Envoy", bytes.Count(named, []byte("close_idle_connections")), 1)
}
