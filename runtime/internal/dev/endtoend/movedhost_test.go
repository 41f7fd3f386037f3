package endtoend

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
	"github.com/chancery-gateway/chancery/snapshot/testenv/shapes"
)

// pooledClient keeps its connection for one server name until Envoy closes it. It does not reconnect after a 421.
type pooledClient struct {
	http.Client
	serverName string
	dials      atomic.Int64
}

func newPooledClient(t *testing.T, port int, serverName string, http2 bool) *pooledClient {
	c := &pooledClient{serverName: serverName}
	c.Transport = &http.Transport{ForceAttemptHTTP2: http2, TLSClientConfig: &tls.Config{InsecureSkipVerify: true},
		DialContext: func(context.Context, string, string) (net.Conn, error) {
			c.dials.Add(1)
			return net.Dial("tcp", fmt.Sprint("127.0.0.1:", port))
		}}
	t.Cleanup(c.CloseIdleConnections)
	return c
}

func (c *pooledClient) open(host, path string) (*http.Response, error) {
	r, _ := http.NewRequest("GET", "https://"+c.serverName+path, nil)
	r.Host = host
	return c.Do(r)
}

// status returns 0 if the request fails.
func (c *pooledClient) status(host string) int {
	r, err := c.open(host, "/")
	if err != nil {
		return 0
	}
	defer r.Body.Close()
	io.Copy(io.Discard, r.Body)
	return r.StatusCode
}

// TestConnectionsFollowTheirHost moves one host off a shared Secret, and the only host off another Secret.
func TestConnectionsFollowTheirHost(t *testing.T) {
	testenv.Integration(t)
	t.Run("own route configurations", func(t *testing.T) { testConnectionsFollowTheirHost(t, "0") })
	t.Run("shared route configuration", func(t *testing.T) { testConnectionsFollowTheirHost(t, "1") })
}

func TestSharedRouteConfigsSettingReachesTheCompiler(t *testing.T) {
	input := tempFile(t, "input.yaml", shapes.Shape{API: "httproute", TLS: "own"}.Manifests(2))
	expectCommand(t, 0, "/tls/#1-of-1", "compile", input, "--shared-route-configs=1")
}

func testConnectionsFollowTheirHost(t *testing.T, sharedConfigs string) {
	port, ca, finish := porttest.Free(t, 1)[0], newTestCA(t), make(chan struct{})
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/stream" {
			w.(http.Flusher).Flush()
			select {
			case <-finish:
			case <-r.Context().Done():
			}
		}
	}))
	t.Cleanup(web.Close)
	host := func(name, secret string) string {
		return join(object("Host", name, fmt.Sprintf("hostname: %s.test, tlsSecret: {name: %s}, tls: {alpn_protocols: 'h2,http/1.1'}", name, secret)),
			object("Mapping", name, fmt.Sprintf("hostname: %s.test, prefix: /, service: '%s', timeout_ms: 0", name, web.Listener.Addr())))
	}
	g := start(t, map[string]string{"hosts.yaml": join(host("moves", "shared"), host("sole", "own")), "base.yaml": join(patientModule, host("stays", "shared"),
		ca.secret("shared", "*.test"), ca.secret("own", "*.test"), ca.secret("new", "*.test"),
		object("Listener", "https", fmt.Sprintf("port: %d, protocol: HTTPS, securityModel: XFP, hostBinding: {namespace: {from: ALL}}", port)))},
		"--drain-time", "1h", "--shared-route-configs", sharedConfigs)
	connect := func(serverName string) (list []*pooledClient) {
		for _, http2 := range []bool{false, true} {
			c := newPooledClient(t, int(port), serverName, http2)
			testenv.Eventually(t, serverName+" is served", func() bool { return c.status(serverName) == 200 })
			c.dials.Store(0)
			list = append(list, c)
		}
		return list
	}
	stays, moves, sole := connect("stays.test"), connect("moves.test"), connect("sole.test")
	stream, err := moves[1].open("moves.test", "/stream")
	if err != nil || stream.ProtoMajor != 2 {
		t.Fatal(stream, err)
	}
	defer stream.Body.Close()
	for _, c := range stays {
		if got := fmt.Sprint(c.status("sole.test"), c.status("stays.test"), c.dials.Load()); got != "421 200 0" {
			t.Errorf("another host's status, the own status and the number of new connections are %s", got)
		}
	}

	g.write("hosts.yaml", join(host("moves", "new"), host("sole", "new"), policyOn("deny", "Mapping/sole", "ipAllow: [192.0.2.0/24]")))
	probe, oldest := newPooledClient(t, int(port), "moves.test", false), g.runsOldestEnvoy(t)
	testenv.Eventually(t, "the hosts have moved", func() bool {
		probe.CloseIdleConnections()
		return probe.status("sole.test") == 403 && stays[0].status("moves.test") == 421 && g.stat("listener_manager.total_filter_chains_draining") > 0
	})
	for want, clients := range map[int][]*pooledClient{200: moves, 403: sole} {
		for i, c := range clients {
			// With a drain time of an hour, Envoy's default strategy would close almost no connection at the first response.
			if c.status(c.serverName); i == 0 && c.status(c.serverName) != want {
				t.Errorf("the second HTTP/1.1 request for %s did not get %d", c.serverName, want)
			}
			testenv.Eventually(t, fmt.Sprint(c.serverName, " gets ", want), func() bool { return c.status(c.serverName) == want })
		}
	}
	close(finish)
	if _, err := io.ReadAll(stream.Body); err != nil {
		t.Errorf("the open stream was cut: %v", err)
	}
	for _, c := range stays {
		if status := c.status("stays.test"); status != 200 || c.dials.Load() > 0 && !oldest {
			t.Errorf("the other host of the Secret gets %d after %d new connections", status, c.dials.Load())
		}
	}
}
