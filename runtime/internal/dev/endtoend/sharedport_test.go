package endtoend

import (
	"fmt"
	"net"
	"os"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

// TestSharedPort checks that another process that listens on one of Envoy's ports is reported until it closes the port. Envoy's
// own workers and processes on other ports are not reported.
func TestSharedPort(t *testing.T) {
	testenv.Integration(t)
	port := porttest.Free(t, 1)[0]
	b := newBackend(t, "a", nil)
	g := start(t, map[string]string{"a.yaml": join(
		object("Listener", "clear", fmt.Sprintf("port: %d, protocol: HTTP, securityModel: XFP, hostBinding: {namespace: {from: ALL}}", port)),
		object("Host", "web", "hostname: web.example.com, requestPolicy: {insecure: {action: Route}}"),
		object("Mapping", "web", fmt.Sprintf("hostname: web.example.com, prefix: /, service: \"127.0.0.1:%d\"", b.port)),
	)}, "--envoy-concurrency", "2")
	testenv.Eventually(t, "Envoy listens", func() bool {
		_, err := sendRequest(t, "GET", fmt.Sprintf("http://127.0.0.1:%d/", port), "web.example.com", nil)
		return err == nil
	})
	share := net.ListenConfig{Control: func(_, _ string, c syscall.RawConn) error {
		var failed error
		err := c.Control(func(fd uintptr) { failed = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_REUSEPORT, 1) })
		if err != nil {
			return err
		}
		return failed
	}}
	l, err := share.Listen(t.Context(), "tcp", fmt.Sprintf("127.0.0.1:%d", port))
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	testenv.Eventually(t, "the diagnostic", func() bool {
		message := g.diagnosticMessage("CH-RUN-003", "Listener/clear")
		return strings.Contains(message, fmt.Sprintf("process %d ", os.Getpid())) && strings.Contains(message, fmt.Sprintf("listens on 127.0.0.1:%d ", port))
	})
	l.Close()
	testenv.Eventually(t, "the diagnostic is gone", func() bool { return g.diagnosticMessage("CH-RUN-003", "Listener/clear") == "" })
}
