package endtoend

import (
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"strings"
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
