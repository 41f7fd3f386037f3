package endtoend

import (
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/proxy/heap"
	"github.com/chancery-gateway/chancery/runtime/internal/server/page"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

// TestStatusNamesFailuresAndBufferedBytes has a Service without ready pods, and an upload that its backend never reads.
func TestStatusNamesFailuresAndBufferedBytes(t *testing.T) {
	onBothEnvoys(t, testStatusNamesFailuresAndBufferedBytes)
}

func testStatusNamesFailuresAndBufferedBytes(t *testing.T, args ...string) {
	port, release := porttest.Free(t, 1)[0], make(chan struct{})
	stalled := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { <-release }))
	defer stalled.Close()
	defer close(release)
	g := start(t, map[string]string{"all.yaml": join(clearTextListener(port), tenantWith("files", "namespaces: [app], hosts: [files.test]"),
		service("store", &backend{port: stalled.Listener.Addr().(*net.TCPAddr).Port}),
		strings.Replace(service("cart", &backend{port: 9}), "[127.0.0.1]", "[127.0.0.1], conditions: {ready: false}", 1),
		object("Mapping", "store", "hostname: files.test, prefix: /, service: store, resolver: endpoint, timeout_ms: 0"),
		object("Mapping", "cart", "hostname: files.test, prefix: /cart/, service: cart, resolver: endpoint"),
	)}, append(args, "--tenancy=warn", "--envoy-max-heap-mib=256")...)
	client, err := net.Dial("tcp", fmt.Sprint("127.0.0.1:", port))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	go func() { // The write blocks until the connection is closed.
		const size = 64 << 20
		fmt.Fprintf(client, "PUT / HTTP/1.1\r\nhost: files.test\r\ncontent-length: %d\r\n\r\n", size)
		_, _ = client.Write(make([]byte, size))
	}()

	var status struct {
		Incidents []page.Incident
		Heap      heap.Reading `json:"envoy_heap"`
	}
	testenv.Eventually(t, "Envoy buffers the upload", func() bool {
		_, text, _ := runCommand(t, "status", "--format=json", "--health-port", fmt.Sprint(g.health))
		if err := json.Unmarshal([]byte(text), &status); err != nil {
			return false
		}
		return status.Heap.PressurePercent > 0 && len(status.Heap.Backends) == 1 && status.Heap.Backends[0].ToBackendBytes > 0
	})
	if b := status.Heap.Backends[0]; b.Name != "app/store" || b.Tenant != "files" || b.OpenRequests != 1 || status.Heap.LimitBytes != 256<<20 {
		t.Errorf("the heap is %+v", status.Heap)
	}
	if got := fmt.Sprint(status.Incidents); got != "[{no endpoints Service app/cart has no ready endpoints [Mapping/app/cart]}]" {
		t.Errorf("the incidents are %s", got)
	}
	testenv.Eventually(t, "the text has the same facts", func() bool {
		_, text, _ := runCommand(t, "status", "--health-port", fmt.Sprint(g.health))
		return strings.HasPrefix(text, "requests that fail or are at risk\n  no endpoints: Service app/cart") &&
			strings.Contains(text, "% of 256 MiB\n  most buffered bytes, by backend: app/store (tenant files) ")
	})
}
