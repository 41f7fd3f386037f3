package envoy

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// A cluster that connects to another target than its Host must still send that Host in an automatic rewrite.
func TestAutoHostRewriteKeepsTheWrittenHost(t *testing.T) {
	backend := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, r.Host) }))
	defer backend.Close()
	port, free := uint32(backend.Listener.Addr().(*net.TCPAddr).Port), ports(t, 3)
	prog := small()
	prog.Bootstrap, prog.Listeners[0].Port = &ir.Bootstrap{AdminPort: free[0], ReadyPort: free[1]}, free[2]
	byName, byEndpoints := prog.Clusters[0], prog.Clusters[1]
	byName.Discovery, byName.Host, byName.DNSName, byName.Port = ir.DiscoveryStrictDNS, "alias.shop", "127.0.0.1", port
	byEndpoints.Host, byEndpoints.Port = "web.shop", 80
	prog.EndpointSets[0].Endpoints, prog.EndpointSets[0].Hostname = []ir.Endpoint{{Address: "127.0.0.1", Port: port}}, "web.shop"
	for _, r := range prog.RouteConfigs[0].VirtualHosts[0].Routes {
		r.Forward.AutoHostRewrite = true
	}
	var config bytes.Buffer
	if err := WriteStatic(&config, prog.Bootstrap, clean(t, emit(t, prog)).Resources); err != nil {
		t.Fatal(err)
	}
	run(t, config.Bytes(), free[1])
	for path, want := range map[string]string{"/a/": "alias.shop", "/b/": "web.shop"} {
		response, err := http.Get(fmt.Sprintf("http://127.0.0.1:%d%s", free[2], path))
		if err != nil {
			t.Fatal(err)
		}
		got, _ := io.ReadAll(response.Body)
		response.Body.Close()
		if string(got) != want {
			t.Errorf("%s: the backend gets host %q, want %q", path, got, want)
		}
	}
}
