package endtoend

import (
	"fmt"
	"strings"
	"syscall"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

func TestNewEnvoyStartsAfterNACK(t *testing.T) {
	t.Parallel()
	p := porttest.Free(t, 1)
	b := newBackend(t, "b", nil)
	ca := newTestCA(t)
	mapping := func(name, header string) string {
		return object("Mapping", name, fmt.Sprintf(`hostname: %s.test, prefix: /, service: "127.0.0.1:%d", add_request_headers: {x-version: {value: %q}}`, name, b.port, header))
	}
	listener := func(name string, port int) string {
		return object("Listener", name, fmt.Sprintf("port: %d, protocol: HTTPS, securityModel: XFP, hostBinding: {namespace: {from: ALL}}", port))
	}
	// The tenant's listener cannot bind, which must not keep the process unready.
	files := map[string]string{"base.yaml": join(inPlatformNamespace(listener("tls", p[0])), listener("taken", b.port), ca.secret("tls", "a.test", "b.test", "c.test"))}
	hosts := []string{"a", "b", "c"}
	for _, name := range hosts {
		files[name+"-host.yaml"] = object("Host", name, "hostname: "+name+".test, tlsSecret: {name: tls}")
		files[name+".yaml"] = mapping(name, "first")
	}
	g := start(t, files, "--validator=false")
	serves := func(name, want string) {
		t.Helper()
		testenv.Eventually(t, name+" serves version "+want, func() bool {
			got, err := sendRequest(t, "GET", fmt.Sprintf("https://127.0.0.1:%d/", p[0]), name+".test", nil)
			return err == nil && got.echo.Header.Get("X-Version") == want
		})
	}
	serves("b", "first")
	g.write("b.yaml", mapping("b", rejectedByEnvoy))
	testenv.Eventually(t, "the NACK", func() bool { return g.diagnosticMessage("CH-PROOF-002", "Mapping/b") != "" })
	pid := g.envoyPID()
	if pid <= 0 || syscall.Kill(pid, syscall.SIGKILL) != nil {
		t.Fatalf("cannot kill Envoy (pid %d)", pid)
	}
	testenv.Eventually(t, "a new Envoy", func() bool { now := g.envoyPID(); return now > 0 && now != pid })
	for _, name := range hosts {
		serves(name, "first")
	}
	g.write("b.yaml", mapping("b", "second"))
	serves("b", "second")
}

func TestShutdownDelayKeepsAccepting(t *testing.T) {
	port := porttest.Free(t, 1)[0]
	b := newBackend(t, "b", nil)
	g := start(t, map[string]string{"all.yaml": join(clearTextListener(port),
		object("Mapping", "m", fmt.Sprintf(`hostname: "*", prefix: /, service: "127.0.0.1:%d"`, b.port)))}, "--shutdown-delay", "1h", "--shutdown-grace", "0s")
	pid := g.envoyPID()
	if pid <= 0 {
		t.Fatal("Envoy has no process ID")
	}
	defer syscall.Kill(pid, syscall.SIGKILL) // ends the delay
	g.end()
	testenv.Eventually(t, "readiness fails", func() bool {
		status, _ := g.probeOf("ready")
		return status == 503 && strings.Contains(g.log.String(), "shutdown delay")
	})
	for i := range 100 {
		if got, err := sendRequest(t, "GET", fmt.Sprintf("http://127.0.0.1:%d/", port), "a.test", nil); err != nil || got.status != 200 {
			t.Fatalf("connection %d: status %d, %v", i, got.status, err)
		}
	}
}
