package apiext_test

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/rest"

	"github.com/chancery-gateway/chancery/runtime/command"
	"github.com/chancery-gateway/chancery/runtime/deploy"
	"github.com/chancery-gateway/chancery/runtime/internal/dev/gatewaytest"
	"github.com/chancery-gateway/chancery/runtime/internal/server/apiext"
	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

const child = "CHANCERY_APIEXT_CHILD"

// TestMain runs the tests. In a test's child process, it runs Chancery instead, with the first argument as the program name.
func TestMain(m *testing.M) {
	if os.Getenv(child) != "" {
		go func() {
			_, _ = io.Copy(io.Discard, os.Stdin) // ends with the test
			os.Exit(9)
		}()
		os.Exit(command.Main(os.Args[1:], strings.NewReader(""), os.Stdout, os.Stderr))
	}
	kubetest.Main(m)
}

// fixture is an API server with Emissary's CRDs, whose conversions go through a balancer to replicas of apiext.
type fixture struct {
	*kubetest.Cluster
	client *kubetest.Client
	*balancer
}

var (
	cachedFixture *fixture
	fixtureMu     sync.Mutex
)

// sharedFixture returns the fixture of this test binary, which its tests use one after the other.
func sharedFixture(t *testing.T) *fixture {
	t.Helper()
	fixtureMu.Lock()
	defer fixtureMu.Unlock()
	c := kubetest.Shared(t)
	client := kubetest.NewClient(t, c.Config())
	if cachedFixture == nil {
		b := &balancer{}
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		b.port = l.Addr().(*net.TCPAddr).Port
		go b.serve(l)
		manifest, err := deploy.Apiext(command.Version)
		if err != nil {
			t.Fatal(err)
		}
		client.Apply(withLocalService(t, manifest, b.port))
		cachedFixture = &fixture{Cluster: c, balancer: b}
	}
	cachedFixture.client = client
	cachedFixture.keep(nil)
	return cachedFixture
}

// withLocalService returns the manifest with a Service that points to this machine, because the API server is outside the cluster's
// network.
func withLocalService(t *testing.T, manifest []byte, port int) string {
	t.Helper()
	var out strings.Builder
	for _, o := range kubetest.Objects(t, manifest) {
		var err error
		switch o.GetKind() {
		case "Service":
			err = unstructured.SetNestedMap(o.Object, map[string]any{"type": "ExternalName", "externalName": "localhost"}, "spec")
		case "CustomResourceDefinition":
			if _, converted, _ := unstructured.NestedMap(o.Object, "spec", "conversion"); converted {
				err = unstructured.SetNestedField(o.Object, int64(port), "spec", "conversion", "webhook", "clientConfig", "service", "port")
			}
		}
		if err != nil {
			t.Fatal(err)
		}
		text, err := o.MarshalJSON()
		if err != nil {
			t.Fatal(err)
		}
		fmt.Fprintf(&out, "---\n%s\n", text)
	}
	return out.String()
}

// account returns the client configuration of apiext's ServiceAccount.
func (b *fixture) account() *rest.Config {
	config := b.Config()
	config.Impersonate = rest.ImpersonationConfig{UserName: "system:serviceaccount:emissary-system:emissary-apiext"}
	return config
}

// replica is a process of apiext.
type replica struct {
	t               *testing.T
	process         *exec.Cmd
	reviews, probes string
	log             *record
	done            chan struct{}
}

type record = gatewaytest.Log

func freePort(t *testing.T) string {
	t.Helper()
	return fmt.Sprintf("127.0.0.1:%d", porttest.Free(t, 1)[0])
}

// waitTimeout is the timeout for expected events.
const waitTimeout = 2 * time.Minute

// startAs starts the program with the arguments, its own name first.
func (b *fixture) startAs(t *testing.T, config *rest.Config, environment []string, args ...string) *replica {
	t.Helper()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	r := &replica{t: t, process: exec.Command(self, args...), log: &record{}, done: make(chan struct{})}
	r.process.Env = append(append(os.Environ(), child+"=1", "KUBECONFIG="+kubetest.Kubeconfig(t, config), "POD_NAMESPACE=emissary-system"), environment...)
	r.process.Stdout, r.process.Stderr = r.log, r.log
	input, err := r.process.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := r.process.Start(); err != nil {
		t.Fatal(err)
	}
	go func() {
		_ = r.process.Wait() // it may be killed
		close(r.done)
	}()
	t.Cleanup(func() {
		_ = r.process.Process.Kill()
		<-r.done
		_ = input.Close()
	})
	return r
}

// apiext starts a replica and waits until it is ready and the balancer has it.
func (b *fixture) apiext(t *testing.T, environment ...string) *replica {
	t.Helper()
	reviews, probes := freePort(t), freePort(t)
	r := b.startAs(t, b.account(), environment, "apiext", "emissary-apiext", "--address", reviews, "--probe-address", probes)
	r.reviews, r.probes = reviews, probes
	b.add(backend{reviews, probes})
	r.ready()
	return r
}

func (r *replica) ready() {
	r.t.Helper()
	kubetest.Eventually(r.t, waitTimeout, "the replica is ready", func(context.Context) bool {
		select {
		case <-r.done:
			r.t.Fatalf("the replica ended:\n%s", r.log)
		default:
		}
		return probe(r.probes) == nil
	})
}

// probe requests the readiness probe.
func probe(address string) error {
	client := http.Client{Timeout: 20 * time.Second} // for a slow machine; a request to an exited process fails immediately
	answer, err := client.Get("http://" + address + "/probes/ready")
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	if err != nil {
		return err
	}
	if answer.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s", answer.Status, text)
	}
	return nil
}

// balancer forwards connections to ready backends, as a Service does.
type balancer struct {
	port int

	mu       sync.Mutex
	backends []backend
	next     int
}

type backend struct{ reviews, probes string }

func (b *balancer) add(x backend) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.backends = append(b.backends, x)
}

// keep removes all other backends.
func (b *balancer) keep(some []backend) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.backends = some
}

func (b *balancer) serve(l net.Listener) {
	for {
		c, err := l.Accept()
		if err != nil {
			return
		}
		go b.forward(c)
	}
}

func (b *balancer) forward(c net.Conn) {
	defer c.Close()
	b.mu.Lock()
	b.next++
	all, first := slices.Clone(b.backends), b.next
	b.mu.Unlock()
	for i := range all {
		x := all[(first+i)%len(all)]
		if x.probes != "" && probe(x.probes) != nil {
			continue
		}
		to, err := net.Dial("tcp", x.reviews)
		if err != nil {
			continue
		}
		defer to.Close()
		ended := make(chan struct{}, 2)
		for _, pair := range [][2]net.Conn{{to, c}, {c, to}} {
			go func() {
				_, _ = io.Copy(pair[0], pair[1])
				ended <- struct{}{}
			}()
		}
		<-ended
		return
	}
}

// inProcess starts a server inside of the test, with a clock of its own.
func (b *fixture) inProcess(t *testing.T, now func() time.Time) *apiext.Server {
	t.Helper()
	s, err := apiext.New(b.account(), apiext.Service, apiext.Namespace, slog.New(slog.NewTextHandler(t.Output(), nil)))
	if err != nil {
		t.Fatal(err)
	}
	s.Authority.Now, s.Every, s.Drain = now, 6*time.Second, 10*time.Millisecond // the API server has half of that to notice
	return s
}

// awaitConversion waits until the API server converts objects through the webhook that the kind's CRD currently names.
func (b *fixture) awaitConversion(t *testing.T, o *unstructured.Unstructured) {
	t.Helper()
	var err error
	kubetest.Eventually(t, waitTimeout, "the CRD routes to a replica", func(context.Context) bool {
		_, err = b.client.TryApply(o)
		return err == nil || !strings.Contains(err.Error(), "conversion webhook")
	})
	if err != nil {
		t.Fatalf("%s %s: %v", o.GetKind(), o.GetName(), err)
	}
}

// serve serves until the test ends.
func (b *fixture) serveIn(t *testing.T, s *apiext.Server) {
	t.Helper()
	var listeners []net.Listener
	for range 2 {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		listeners = append(listeners, l)
	}
	ctx, end := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- s.Serve(ctx, listeners[0], listeners[1]) }()
	t.Cleanup(func() {
		end()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
	b.add(backend{listeners[0].Addr().String(), listeners[1].Addr().String()})
	kubetest.Eventually(t, waitTimeout, "the server is ready", func(context.Context) bool { return s.Ready() == nil })
}

// term sends SIGTERM to a replica and waits until it exits.
func (r *replica) term() {
	r.t.Helper()
	if err := r.process.Process.Signal(syscall.SIGTERM); err != nil {
		r.t.Fatal(err)
	}
	select {
	case <-r.done:
	case <-time.After(waitTimeout):
		r.t.Fatal("the replica does not end")
	}
	if code := r.process.ProcessState.ExitCode(); code != 0 {
		r.t.Errorf("exit code %d:\n%s", code, r.log)
	}
}
