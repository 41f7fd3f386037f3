package deploy_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/runtime/command"
	"github.com/chancery-gateway/chancery/runtime/deploy"
	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

// traffic requests a path continuously and counts the wrong responses.
func (g *gateway) traffic(path string) (wrong func() int64) { return g.trafficWithStatus(path, 200) }

func (g *gateway) trafficWithStatus(path string, want ...int) (wrong func() int64) {
	var all, bad atomic.Int64
	done, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		for {
			select {
			case <-done:
				return
			default:
			}
			if status, body := g.get(path); !slices.Contains(want, status) {
				if bad.Add(1) == 1 {
					g.t.Logf("the first wrong response: %d %q", status, body)
				}
			}
			all.Add(1)
			g.requests.Add(1)
			testenv.PaceTraffic()
		}
	}()
	return func() int64 {
		close(done)
		<-ended
		g.t.Logf("%d requests, %d wrong responses", all.Load(), bad.Load())
		return bad.Load()
	}
}

// readiness returns the response of the readiness probe.
func (g *gateway) readiness() string {
	g.t.Helper()
	r, err := http.Get(fmt.Sprintf("http://127.0.0.1:%d/ambassador/v0/check_ready", g.health))
	if err != nil {
		g.t.Fatal(err)
	}
	defer r.Body.Close()
	text, err := io.ReadAll(r.Body)
	if err != nil {
		g.t.Fatal(err)
	}
	return string(text)
}

// link is a network between the program and the API server that can be cut.
type link struct {
	t       testing.TB
	target  string
	address string

	mu       sync.Mutex
	listener net.Listener
	open     []net.Conn
}

func newLink(t testing.TB, target string) *link {
	t.Helper()
	l := &link{t: t, target: target, address: fmt.Sprintf("127.0.0.1:%d", porttest.Free(t, 1)[0])}
	l.reconnect()
	t.Cleanup(l.cut)
	return l
}

// reconnect lets connections through.
func (l *link) reconnect() {
	l.t.Helper()
	at, err := net.Listen("tcp", l.address)
	if err != nil {
		l.t.Fatal(err)
	}
	l.mu.Lock()
	l.listener = at
	l.mu.Unlock()
	go func() {
		for {
			from, err := at.Accept()
			if err != nil {
				return
			}
			to, err := net.Dial("tcp", l.target)
			if err != nil {
				from.Close()
				continue
			}
			l.mu.Lock()
			l.open = append(l.open, from, to)
			l.mu.Unlock()
			for _, pair := range [][2]net.Conn{{from, to}, {to, from}} {
				go func() {
					_, _ = io.Copy(pair[0], pair[1]) // until either end closes
					pair[0].Close()
				}()
			}
		}
	}()
}

// cut closes the open connections and blocks new ones.
func (l *link) cut() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.listener.Close()
	for _, c := range l.open {
		c.Close()
	}
	l.open = nil
}

// While connections are refused, the outage is reported and an exception expires. Edits made meanwhile take effect afterwards.
// A lost CRD removes no route.
func TestAPIServerOutageDropsNoRequest(t *testing.T) {
	t.Parallel()
	c := kubetest.Dedicated(t)
	client := kubetest.NewClient(t, c.Config())
	client.Apply(allCRDs(t))
	port := porttest.Free(t, 1)[0]
	address, at := backend(t, "one")
	mapping := func(name string) string {
		return fmt.Sprintf(`{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: %[1]s}, spec: {hostname: "*", prefix: /%[1]s/, service: "http://%[2]s:%[3]d", rewrite: ""}}`, name, address, at)
	}
	client.Apply(fmt.Sprintf(`
{apiVersion: getambassador.io/v3alpha1, kind: Listener, metadata: {name: l}, spec: {port: %d, protocol: HTTP, securityModel: INSECURE, hostBinding: {namespace: {from: ALL}}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Host, metadata: {name: h}, spec: {hostname: "*", requestPolicy: {insecure: {action: Route}}}}
---
`, port) + mapping("m") + "\n---\n" + mapping("goes") + "\n---\n" + mapping("waived"))
	client.Apply(`{apiVersion: chancery.dev/v1alpha1, kind: Policy, metadata: {name: p}, spec: {match: {kinds: [Mapping]},
 rego: "package chancery.admission.p\ndeny contains \"no\" if input.object.metadata.name == \"waived\""}}`)
	waiveFor := func(d time.Duration) string {
		expires := time.Now().Add(d).UTC().Format(time.RFC3339)
		client.Apply(`{apiVersion: chancery.dev/v1alpha1, kind: PolicyException, metadata: {name: x},
 spec: {policy: p, target: {kind: Mapping, namespace: default, name: waived}, owner: me, reason: it is needed, expires: "` + expires + `"}}`)
		return expires
	}
	waiveFor(time.Hour)
	config := c.Config()
	network := newLink(t, strings.TrimPrefix(config.Host, "https://"))
	config.Host = "https://" + network.address
	g := entrypoint(t, config, port)
	g.ready()
	g.awaitResponse("/m/", 200, "one /m/")
	wrong := g.traffic("/m/")
	g.awaitResponse("/waived/", 200, "one")
	health := &gateway{t: t, host: "127.0.0.1", port: g.health}
	reports := func(state string, stale bool) {
		t.Helper()
		kubetest.Eventually(t, waitTimeout, "the metric shows: "+state, func(context.Context) bool { return g.metric("chancery_api_server_stale_seconds") > 0 == stale })
		kubetest.Eventually(t, waitTimeout, "status and the page show: "+state, func(context.Context) bool {
			var out bytes.Buffer
			command.Main([]string{"chancery", "status", "--health-port", fmt.Sprint(g.health)}, nil, &out, &out)
			_, page := health.get("/ambassador/v0/diag/")
			return strings.Contains(out.String(), "API server: "+state) && strings.Contains(page, ">"+state) && strings.Contains(page, "CH-KUBE-007") == stale
		})
	}
	reports("connected", false)

	expires := waiveFor(5 * time.Second)
	kubetest.Eventually(t, waitTimeout, "the new expiry is known", func(context.Context) bool {
		_, text := health.get("/ambassador/v0/diag/?filter=diagnostics")
		return strings.Contains(text, expires)
	})
	network.cut()
	g.awaitResponse("/waived/", 404, "")
	reports("failing for", true)
	for i := range 20 {
		client.Apply(mapping(fmt.Sprintf("meanwhile%d", i)))
	}
	client.Delete(mapping("goes"))
	if err := c.RestartAPIServer(); err != nil { // so that watches cannot resume
		t.Fatal(err)
	}
	g.awaitResponse("/goes/", 200, "one")
	begun := time.Now()
	network.reconnect()
	g.awaitResponse("/goes/", 404, "")
	g.awaitResponse("/meanwhile19/", 200, "one")
	t.Logf("all that happened meanwhile is live %s after the network is back", time.Since(begun).Round(time.Millisecond))
	reports("connected", false)

	if err := c.Wipe("/registry/apiextensions.k8s.io/customresourcedefinitions/mappings.getambassador.io"); err != nil {
		t.Fatal(err)
	}
	kubetest.Eventually(t, waitTimeout, "the loss is reported", func(context.Context) bool { return strings.Contains(g.log.String(), "CH-KUBE-002") })
	g.awaitResponse("/m/", 200, "one")
	client.Apply(string(deploy.CRDs))
	client.Apply(mapping("again"))
	t.Logf("a Mapping made after the CRD is back is live after %s", g.awaitResponse("/again/", 200, "one").Round(time.Millisecond))
	if wrong() > 0 {
		t.Error("requests failed")
	}
}

func TestRestartsWithoutAPIServer(t *testing.T) {
	t.Parallel()
	for name, outlives := range map[string]bool{"Envoy ends with Chancery": false, "Envoy outlives Chancery": true} {
		t.Run(name, func(t *testing.T) {
			c := kubetest.Dedicated(t)
			client := kubetest.NewClient(t, c.Config())
			client.Apply(string(deploy.CRDs))
			port := porttest.Free(t, 1)[0]
			address, at := backend(t, "one")
			mapping := `{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: %[1]s}, spec: {hostname: "*", prefix: /%[1]s/, service: "http://%[2]s:%[3]d", rewrite: ""}}`
			client.Apply(fmt.Sprintf(`
{apiVersion: getambassador.io/v3alpha1, kind: Listener, metadata: {name: l}, spec: {port: %d, protocol: HTTP, securityModel: INSECURE, hostBinding: {namespace: {from: ALL}}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Host, metadata: {name: h}, spec: {hostname: "*", requestPolicy: {insecure: {action: Route}}}}
---
`, port) + fmt.Sprintf(mapping, "m", address, at))
			var args []string
			if outlives {
				args = append(args, "--envoy-outlives")
			}
			g := entrypoint(t, c.Config(), port, args...)
			g.ready()
			g.awaitResponse("/m/", 200, "one /m/")
			kubetest.Eventually(t, waitTimeout, "the good state is on disk", func(context.Context) bool {
				files, _ := filepath.Glob(filepath.Join(g.state, "*", "last-good.xds"))
				return slices.ContainsFunc(files, func(f string) bool {
					text, err := os.ReadFile(f)
					return err == nil && bytes.Contains(text, []byte("/m/"))
				})
			})
			wrong := g.traffic("/m/")
			c.KillAPIServer()
			testenv.AwaitMore(t, 100, "requests without the API server", g.requests.Load)
			if !outlives && wrong() > 0 {
				t.Error("requests failed while the API server was away")
			}
			g.kill()
			if !outlives { // it dies with Chancery, but has sockets to close
				kubetest.Eventually(t, waitTimeout, "Envoy is gone", func(context.Context) bool {
					c, err := net.Dial("tcp", fmt.Sprintf("127.0.0.1:%d", g.admin))
					if err == nil {
						c.Close()
					}
					return err != nil
				})
			}
			begun := time.Now()
			g.start()
			g.awaitResponse("/m/", 200, "one /m/")
			t.Logf("answers %s after a restart without an API server", time.Since(begun).Round(time.Millisecond))
			g.ready()
			if reported := g.readiness(); !strings.Contains(reported, "configuration of an earlier run") {
				t.Errorf("the served configuration is not marked as stale: %q", reported)
			}
			if err := c.StartAPIServer(); err != nil {
				t.Fatal(err)
			}
			client.Apply(fmt.Sprintf(mapping, "late", address, at))
			t.Logf("a Mapping made afterwards is live after %s", g.awaitResponse("/late/", 200, "one /late/").Round(time.Millisecond))
			kubetest.Eventually(t, waitTimeout, "the served configuration is not marked as stale any more", func(context.Context) bool {
				return !strings.Contains(g.readiness(), "earlier run")
			})
			if outlives && wrong() > 0 {
				t.Error("requests failed")
			}
		})
	}
}
