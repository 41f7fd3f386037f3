package endtoend

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/dev/gatewaytest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

// Like systemd, the test gives the gateway one socket for both of its outputs.
func TestGatewayServesWithASocketAsItsOutputAndAfterThatCloses(t *testing.T) {
	t.Parallel()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	journal, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	check(err)
	defer journal.Close()
	writer, err := net.DialTCP("tcp", nil, journal.Addr().(*net.TCPAddr))
	check(err)
	defer writer.Close()
	reader, err := journal.Accept()
	check(err)
	log := &buffer{}
	go func() { _, _ = io.Copy(log, reader) }() // It ends when the test closes the socket.
	output, err := writer.File()
	check(err)
	defer output.Close()

	p := porttest.Free(t, 4)
	g := &gateway{t: t, dir: t.TempDir()}
	g.write("base.yaml", clearTextListener(p[0]))
	self, err := os.Executable()
	check(err)
	ports := gatewaytest.Ports{Health: p[1], Admin: p[2], Ready: p[3]}
	cmd := exec.Command(self, ports.Args([]string{"serve", g.dir}, "--envoy-concurrency", "1", "--state-dir", t.TempDir(), "--envoy", testenv.Envoy(t))...)
	cmd.Env = append(os.Environ(), "CHANCERY_TEST_PROGRAM=1")
	cmd.Stdout = output
	cmd.Stderr = output
	process := gatewaytest.Exec(t, cmd)
	defer process.StopCleanly()
	addRoute := func(name string) {
		g.write(name+".yaml", object("Mapping", name, `hostname: "*", service: example.com, host_redirect: true, prefix: /`+name))
		testenv.Eventually(t, name+" is served", func() bool { return plainStatus(p[0], "/"+name) == http.StatusMovedPermanently })
	}

	addRoute("first")
	testenv.Eventually(t, "the access log arrives", func() bool { return strings.Contains(log.String(), "GET /first") })
	reader.Close()
	// Each edit is logged. The first write to the closed socket still succeeds.
	for _, name := range []string{"second", "third", "fourth"} {
		addRoute(name)
	}
}

// fullPipe returns the writing end of a pipe that is full, and that is never read.
func fullPipe(t *testing.T) *os.File {
	t.Helper()
	reader, writer, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		reader.Close()
		writer.Close()
	})
	raw, err := writer.SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	err = raw.Control(func(fd uintptr) {
		for isFull := false; !isFull; {
			_, err := syscall.Write(int(fd), []byte("\n")) // The pipe does not block until a child inherits it.
			isFull = errors.Is(err, syscall.EAGAIN)
		}
	})
	if err != nil {
		t.Fatal(err)
	}
	return writer
}

func TestGatewayAppliesEditsAndExitsWithABlockedStandardError(t *testing.T) {
	t.Parallel()
	p := porttest.Free(t, 4)
	g := &gateway{t: t, dir: t.TempDir()}
	g.write("base.yaml", clearTextListener(p[0]))
	g.write("policy.yaml", `{apiVersion: chancery.dev/v1alpha1, kind: Policy, metadata: {name: p, namespace: default},
  spec: {library: no_wildcard_hosts, enforcement: warn}}`)
	ports := gatewaytest.Ports{Health: p[1], Admin: p[2], Ready: p[3]}
	args := ports.Args([]string{"serve", g.dir}, "--state-dir", t.TempDir(), "--envoy", testenv.Envoy(t), "--policy-log", "/dev/stderr")
	cmd := exec.Command(ownProgram(t), args...)
	cmd.Env = append(os.Environ(), "CHANCERY_TEST_PROGRAM=1")
	cmd.Stderr = fullPipe(t)
	defer gatewaytest.Exec(t, cmd).StopCleanly()

	for _, name := range []string{"first", "second", "third"} {
		g.write(name+".yaml", object("Mapping", name, `hostname: "*", service: example.com, host_redirect: true, prefix: /`+name))
		testenv.Eventually(t, name+" is served", func() bool { return plainStatus(p[0], "/"+name) == http.StatusMovedPermanently })
	}
	gatewaytest.AwaitReady(t, ports.Health)
	response, err := http.Get(fmt.Sprintf("http://127.0.0.1:%d/metrics", ports.Health))
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if text, err := io.ReadAll(response.Body); err != nil || !strings.Contains(string(text), "\nchancery_log_lines_dropped_total 0\n") {
		t.Errorf("the metrics lack the count of dropped lines: %v", err)
	}
}
