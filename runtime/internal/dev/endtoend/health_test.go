package endtoend

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/runtime/command"
	"github.com/chancery-gateway/chancery/runtime/internal/dev/gatewaytest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

// probeOf requests check_alive or check_ready. The status is 0 if there is no response.
func (g *gateway) probeOf(name string) (int, string) {
	r, err := http.Get(fmt.Sprintf("http://127.0.0.1:%d/ambassador/v0/check_%s", g.health, name))
	if err != nil {
		return 0, err.Error()
	}
	defer r.Body.Close()
	text, _ := io.ReadAll(r.Body)
	return r.StatusCode, strings.TrimSpace(string(text))
}

func (g *gateway) envoyPID() int {
	r, err := http.Get(fmt.Sprintf("http://127.0.0.1:%d/ambassador/v0/diag/?filter=envoy_status", g.health))
	if err != nil {
		return 0
	}
	defer r.Body.Close()
	var status struct{ Process struct{ PID int } }
	if json.NewDecoder(r.Body).Decode(&status) != nil {
		return 0
	}
	return status.Process.PID
}

// TestAliveAndReady checks both probes. Ready means that an Envoy has ACKed the first validated configuration and is serving.
// Alive means that Chancery itself works, regardless of Envoy.
func TestAliveAndReady(t *testing.T) {
	t.Parallel()
	testenv.Integration(t)
	real := testenv.Envoy(t)
	// The serving Envoy starts once the file exists.
	dir := t.TempDir()
	script, gate := filepath.Join(dir, "envoy"), filepath.Join(dir, "gate")
	text := fmt.Sprintf("#!/bin/sh\ncase \"$*\" in *chancery-validator-*) ;; *drain-time*) while [ ! -e %s ]; do sleep 0.05; done;; esac\nexec %s \"$@\"\n", gate, real)
	if err := os.WriteFile(script, []byte(text), 0o700); err != nil {
		t.Fatal(err)
	}
	p := porttest.Free(t, 4)
	b := newBackend(t, "b", nil)
	g := &gateway{t: t, dir: t.TempDir(), health: p[0], admin: p[1], log: &buffer{}}
	g.write("base.yaml", join(object("Listener", "l", fmt.Sprintf("port: %d, protocol: HTTP, securityModel: XFP, hostBinding: {namespace: {from: ALL}}", p[2])),
		object("Host", "h", `hostname: "*", requestPolicy: {insecure: {action: Route}}`),
		object("Mapping", "m", fmt.Sprintf(`hostname: "*", prefix: /, service: "127.0.0.1:%d", timeout_ms: 60000`, b.port))))
	ports := gatewaytest.Ports{Health: g.health, Admin: g.admin, Ready: p[3]}
	args := ports.Args([]string{"serve", g.dir}, "--envoy", script, "--drain-time", "60s", "--shutdown-grace", "50s", "--state-dir", t.TempDir())
	g.process = gatewaytest.Run(t, command.Run, args, io.Discard, g.log)
	is := func(alive, ready int, why string) func() bool {
		return func() bool {
			a, _ := g.probeOf("alive")
			r, text := g.probeOf("ready")
			return a == alive && r == ready && strings.Contains(text, why)
		}
	}
	testenv.Eventually(t, "the configuration waits for Envoy", is(200, 503, "waiting for Envoy to acknowledge the first configuration"))
	if err := os.WriteFile(gate, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	testenv.Eventually(t, "ready", is(200, 200, "are ready"))

	pid := 0
	testenv.Eventually(t, "Envoy's process is reported", func() bool { pid = g.envoyPID(); return pid > 0 })
	if err := syscall.Kill(pid, syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	testenv.Eventually(t, "a suspended Envoy is not ready", is(200, 503, "does not respond"))
	if err := syscall.Kill(pid, syscall.SIGCONT); err != nil {
		t.Fatal(err)
	}
	testenv.Eventually(t, "ready again", is(200, 200, ""))
	g.write("bad.yaml", "a: [\n")
	g.write("worse.yaml", object("Mapping", "worse", `hostname: "*", prefix: "/[", prefix_regex: true, service: x`))
	testenv.Eventually(t, "the error is reported", func() bool { return strings.Contains(g.log.String(), "Mapping/app/worse") })
	if !is(200, 200, "")() {
		t.Error("bad input makes it unready")
	}
	if err := os.Remove(gate); err != nil {
		t.Fatal(err)
	}
	if err := syscall.Kill(pid, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	testenv.Eventually(t, "without Envoy it is alive, not ready", is(200, 503, ""))
	if err := os.WriteFile(gate, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	testenv.Eventually(t, "ready with another Envoy", is(200, 200, ""))

	// During shutdown, readiness fails first. Then the listeners drain, and the request in flight completes.
	url := fmt.Sprintf("http://127.0.0.1:%d", p[2])
	long, kept := make(chan int, 1), &http.Client{Transport: &http.Transport{}}
	hits := b.hits.Load()
	go func() {
		once := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
		r, err := once.Get(url + "/drip")
		if err != nil {
			long <- 0
			return
		}
		defer r.Body.Close()
		if _, err := io.ReadAll(r.Body); err != nil {
			long <- 1
			return
		}
		long <- r.StatusCode
	}()
	testenv.Eventually(t, "a request is in flight", func() bool { return b.hits.Load() > hits })
	r, err := kept.Get(url + "/kept")
	if err != nil || r.Close {
		t.Fatalf("a kept connection: %v", err)
	}
	io.Copy(io.Discard, r.Body)
	r.Body.Close()
	g.end()
	testenv.Eventually(t, "not ready, with the reason", is(200, 503, "shutting down"))
	testenv.Eventually(t, "Envoy's own check fails", func() bool {
		r, err := http.Get(fmt.Sprintf("http://127.0.0.1:%d/ready", p[3]))
		if err != nil {
			return true
		}
		defer r.Body.Close()
		return r.StatusCode == http.StatusServiceUnavailable
	})
	if r, err := kept.Get(url + "/kept"); err == nil { // the request is still served, and the response closes the connection
		if r.StatusCode != 200 || !r.Close {
			t.Errorf("while it drains: %s, close %v", r.Status, r.Close)
		}
		r.Body.Close()
	}
	kept.CloseIdleConnections()
	select {
	case status := <-long:
		if status != 200 {
			t.Errorf("the request in flight: %d", status)
		}
	case <-time.After(2 * time.Minute):
		t.Error("the request in flight never ends")
	}
	g.process.StopCleanly()
	if text := g.log.String(); strings.Contains(text, "killing it") {
		t.Errorf("log:\n%s", text)
	}
}
