package deploy_test

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"k8s.io/client-go/dynamic"

	"github.com/chancery-gateway/chancery/runtime/internal/cluster/secretdata"
	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

// replicaService forwards each new connection to the loopback port in target, like a Service with one endpoint.
type replicaService struct {
	address             string
	target, connections atomic.Int64
	// open has the forwarded connections as its keys.
	open sync.Map
}

func newReplicaService(t *testing.T, target int) *replicaService {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	s := &replicaService{address: l.Addr().String()}
	s.target.Store(int64(target))
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			go s.forward(conn)
		}
	}()
	return s
}

func (s *replicaService) forward(client net.Conn) {
	defer client.Close()
	s.open.Store(client, nil) // before it reads the target, so that moveTo misses no connection to the old one
	defer s.open.Delete(client)
	replica, err := net.Dial("tcp", fmt.Sprint("127.0.0.1:", s.target.Load()))
	if err != nil {
		return
	}
	s.connections.Add(1)
	go func() {
		_, _ = io.Copy(replica, client)
		replica.Close()
	}()
	_, _ = io.Copy(client, replica)
}

// moveTo changes the target, and ends the open connections.
func (s *replicaService) moveTo(target int) {
	s.target.Store(int64(target))
	for client := range s.open.Range {
		client.(net.Conn).Close()
	}
}

// newProxy prepares `chancery proxy` with the certificate that the control plane has issued.
func (s *replicaService) newProxy(t *testing.T, c *kubetest.Cluster, ns string, port int) *gateway {
	dir := mountProxyCertificate(t, c, ns, "xds-client")
	proxy := newGateway(t, c.Config(), port)
	proxy.args = strings.Fields(fmt.Sprintf("proxy %s --health-address 127.0.0.1 --health-port %d --admin-port %d --ready-port %d "+
		"--envoy-concurrency 1 --shutdown-grace 0s --fleet-certificate %[5]s/proxy.crt --fleet-key %[5]s/proxy.key --fleet-ca %[5]s/ca.crt",
		s.address, proxy.health, proxy.admin, porttest.Free(t, 1)[0], dir))
	return proxy
}

// mountProxyCertificate waits until the control plane has filled the Secret, and returns a directory with its files.
func mountProxyCertificate(t *testing.T, c *kubetest.Cluster, ns, name string) string {
	secret := secretdata.Secret{Client: dynamic.NewForConfigOrDie(c.Config()), Namespace: ns, Name: name}
	var files map[string][]byte
	testenv.Eventually(t, "the certificate is issued", func() bool {
		files, _ = secret.Read(t.Context())
		return len(files) > 0
	})
	dir := t.TempDir()
	for name, content := range files {
		if err := os.WriteFile(filepath.Join(dir, name), content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func TestStaleReplicaRemovesNoGuard(t *testing.T) {
	c, client, ns, port := newFixture(t)
	address, at := backend(t, "web")
	route := func(name string) {
		client.Apply(fmt.Sprintf(`{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: %s, namespace: %s},
			spec: {hostname: "*", prefix: /%[1]s/, service: "http://%[3]s:%[4]d"}}`, name, ns, address, at))
	}
	guard := func(name, fields string) {
		client.Apply(fmt.Sprintf(`{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: %s, namespace: %s},
			spec: {targetRefs: [{group: getambassador.io, kind: Mapping, name: %[1]s}], %[3]s}}`, name, ns, fields))
	}
	// The proxy, and not Envoy, verifies salted hashes. This is the hash of "first".
	setUser := func(name string) {
		client.Apply(fmt.Sprintf(`{apiVersion: v1, kind: Secret, metadata: {name: users, namespace: %s},
			stringData: {htpasswd: "%s:$apr1$0FIVflWn$rCVdyaCBuNRtx4oJS4m821"}}`, ns, name))
	}
	client.Apply(ownCRDs(t))
	route("open")
	route("admin")
	route("login")
	setUser("ann")
	guard("login", "basicAuth: {secretRef: {name: users}}")

	link, xdsPorts := kubetest.NewProxy(t, c), porttest.Free(t, 2)
	startReplica := func(apiServer string, xdsPort int) *gateway {
		config := c.Config()
		config.Host = apiServer
		replica := entrypoint(t, config, port, strings.Fields(fmt.Sprintf("--control-plane-only --validator=false --update-status=false "+
			"--single-namespace --namespace %s --fleet-service %[1]s/xds --fleet-address 127.0.0.1:%d", ns, xdsPort))...)
		replica.ready()
		return replica
	}
	currentPort, stalePort := xdsPorts[0], xdsPorts[1]
	current, stale := startReplica(c.Config().Host, currentPort), startReplica(link.URL, stalePort)
	service := newReplicaService(t, stalePort)
	proxy := service.newProxy(t, c, ns, port)
	ann := &gateway{t: t, host: "ann:first@127.0.0.1", port: port}
	awaitStatus := func(g *gateway, path string, want int) {
		t.Helper()
		testenv.Eventually(t, fmt.Sprint(path, " returns ", want), func() bool { got, _ := g.get(path); return got == want })
	}
	logged := func(g *gateway, text string) func() int64 {
		return func() int64 { return int64(strings.Count(g.log.String(), text)) }
	}

	t.Log("A new proxy takes a stale replica, and stays while it finds no other.")
	link.Inject(func(string, *http.Request) int { return http.StatusBadGateway })
	outages := logged(stale, "the API server is unavailable")
	testenv.Eventually(t, "the replica notices the outage", func() bool { return outages() > 0 })
	guard("admin", "ipAllow: [192.0.2.0/24]")
	setUser("bob")
	proxy.start()
	proxy.ready()
	awaitStatus(proxy, "/admin/", 200)
	awaitStatus(ann, "/login/", 200)
	failed := proxy.traffic("/open/")
	testenv.AwaitMore(t, 2, "attempts to find another replica", service.connections.Load)
	if streams := logged(proxy, "connected to the control plane")(); streams != 1 {
		t.Errorf("the proxy opened %d xDS streams, want 1", streams)
	}

	t.Log("It moves to a current replica.")
	service.target.Store(int64(currentPort))
	awaitStatus(proxy, "/admin/", 403)
	awaitStatus(ann, "/login/", 401)

	t.Log("It keeps the guard and the passwords when that replica ends.")
	admitted, authenticated := proxy.trafficWithStatus("/admin/", 403), ann.trafficWithStatus("/login/", 401)
	service.target.Store(int64(stalePort))
	current.kill()
	testenv.AwaitMore(t, 3, "rejected streams", logged(stale, "this replica is stale"))
	proxy.ready()

	t.Log("It takes the replica once that has caught up, even if one kind still fails.")
	route("later")
	link.Inject(func(resource string, _ *http.Request) int {
		if resource == "tcpmappings.getambassador.io" {
			return http.StatusInternalServerError
		}
		return 0
	})
	awaitStatus(proxy, "/later/", 200)
	if link.Injected()["tcpmappings.getambassador.io"] == 0 {
		t.Error("no kind failed")
	}
	if wrong := failed() + admitted() + authenticated(); wrong > 0 {
		t.Errorf("%d wrong responses", wrong)
	}
}
