// Package kubetest runs a real kube-apiserver and etcd for tests: one pair per test binary, made by `make servers`.
package kubetest

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"k8s.io/client-go/rest"

	"github.com/chancery-gateway/chancery/snapshot/internal/poll"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

// Cluster is one API server with its etcd.
type Cluster struct {
	dir             string // of the binaries
	apiServer       string // path of kube-apiserver
	data            string
	api, etcd, peer int
	release         func() // releases the ports
	etcdProcess     *process
	apiProcess      *process
	flags           []string // additional API server flags
}

// token is the administrator's.
const token = "administrator"

var (
	shared   *Cluster
	sharedIs sync.Once
	sharedAt error
)

// Main runs the tests of a binary and ends the cluster, if one of them asked for it. It is called from TestMain.
func Main(m *testing.M) {
	code := m.Run()
	if shared != nil {
		shared.Close()
	}
	os.Exit(code)
}

// Shared returns the cluster of this test binary. The test is skipped where the servers have not been built; in
// continuous integration (CI is set) it fails.
func Shared(t testing.TB) *Cluster {
	t.Helper()
	testenv.Integration(t)
	sharedIs.Do(func() { shared, sharedAt = Start() })
	requireStarted(t, sharedAt)
	return shared
}

// Dedicated starts a cluster for one test, with additional API server flags. It makes the test slow, and skips or fails like Shared.
func Dedicated(t testing.TB, flags ...string) *Cluster {
	t.Helper()
	testenv.Slow(t)
	c, err := Start(flags...)
	requireStarted(t, err)
	t.Cleanup(c.Close)
	return c
}

// Oldest starts a cluster of the oldest supported Kubernetes version for one test. .ci/oldest-kube installs its API server.
func Oldest(t testing.TB) *Cluster {
	t.Helper()
	testenv.Slow(t)
	c, err := startWith(Program(t, "kube-apiserver", "kube-1.29.4"), nil)
	requireStarted(t, err)
	t.Cleanup(c.Close)
	return c
}

func requireStarted(t testing.TB, err error) {
	t.Helper()
	if errors.Is(err, errAbsent) {
		testenv.Missing(t, err.Error())
	} else if err != nil {
		t.Fatal(err)
	}
}

var errAbsent = errors.New("kube-apiserver and etcd have not been built; `make servers` does, or for the release run `make release-servers`")

// binaryDir returns the directory of the binaries.
func binaryDir() (string, error) {
	dir := os.Getenv("CHANCERY_SERVERS")
	if dir == "" {
		cache := os.Getenv("XDG_CACHE_HOME")
		if cache == "" {
			home, err := os.UserHomeDir()
			if err != nil {
				return "", err
			}
			cache = filepath.Join(home, ".cache")
		}
		dir = filepath.Join(cache, "chancery", "servers", serverVersions())
	}
	for _, name := range []string{"etcd", "kube-apiserver"} {
		if _, err := os.Stat(filepath.Join(dir, name)); err != nil {
			return "", errAbsent
		}
	}
	return dir, nil
}

// Start starts a cluster with additional API server flags, and waits until it is ready. The caller must close it.
func Start(flags ...string) (*Cluster, error) { return startWith("", flags) }

// startWith is Start with the path of another kube-apiserver, or "".
func startWith(apiServer string, flags []string) (*Cluster, error) {
	dir, err := binaryDir()
	if err != nil {
		return nil, err
	}
	memory := ""
	if info, err := os.Stat("/dev/shm"); err == nil && info.IsDir() {
		memory = "/dev/shm"
	}
	data, err := os.MkdirTemp(memory, "kubetest")
	if err != nil {
		return nil, err
	}
	c := &Cluster{dir: dir, apiServer: cmp.Or(apiServer, filepath.Join(dir, "kube-apiserver")), data: data, flags: flags}
	if err := c.start(); err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

// signingKey signs the service account tokens of all clusters in this process.
var signingKey = sync.OnceValue(func() []byte {
	_, key := testenv.Certificate{RSA: true}.Issue()
	return key
})

func (c *Cluster) start() error {
	// The API server would create two RSA keys, and each handshake would need an RSA signature.
	certificate, key := testenv.Certificate{Names: []string{"localhost"}}.Issue()
	for name, content := range map[string][]byte{
		"key": signingKey(), "tls.crt": certificate, "tls.key": key,
		"tokens": []byte(token + `,administrator,administrator,"system:masters"` + "\n"),
	} {
		if err := os.WriteFile(filepath.Join(c.data, name), content, 0o600); err != nil {
			return err
		}
	}
	ports, release, err := porttest.Reserve(3)
	if err != nil {
		return err
	}
	c.api, c.etcd, c.peer, c.release = ports[0], ports[1], ports[2], release
	if err := c.StartEtcd(); err != nil {
		return err
	}
	return c.StartAPIServer()
}

// StartEtcd starts etcd with the data it had.
func (c *Cluster) StartEtcd() (err error) {
	client, peer := c.EtcdURL(), "http://127.0.0.1:"+strconv.Itoa(c.peer)
	c.etcdProcess, err = run(filepath.Join(c.dir, "etcd"), "--data-dir", filepath.Join(c.data, "etcd"), "--unsafe-no-fsync", "--log-level", "error",
		"--listen-client-urls", client, "--advertise-client-urls", client, "--listen-peer-urls", peer,
		"--initial-advertise-peer-urls", peer, "--initial-cluster", "default="+peer,
		"--watch-progress-notify-interval", "5s") // as cluster installers set it; it produces the bookmarks of idle kinds
	return err
}

// StartAPIServer starts the API server and waits until it is ready.
func (c *Cluster) StartAPIServer() (err error) {
	c.apiProcess, err = run(c.apiServer, append([]string{"--etcd-servers=" + c.EtcdURL(),
		"--service-account-issuer=https://kubernetes.default.svc", "--service-account-key-file=" + filepath.Join(c.data, "key"),
		"--service-account-signing-key-file=" + filepath.Join(c.data, "key"), "--secure-port=" + strconv.Itoa(c.api), "--bind-address=127.0.0.1",
		"--advertise-address=192.0.2.1", // never dialed; without it, the server needs a default route
		"--tls-cert-file=" + filepath.Join(c.data, "tls.crt"), "--tls-private-key-file=" + filepath.Join(c.data, "tls.key"),
		"--token-auth-file=" + filepath.Join(c.data, "tokens"),
		"--authorization-mode=RBAC", "--service-cluster-ip-range=10.96.0.0/16", "--disable-admission-plugins=ServiceAccount"}, c.flags...)...)
	if err != nil {
		return err
	}
	client, err := rest.HTTPClientFor(c.Config())
	if err != nil {
		return err
	}
	ready := c.Config().Host + "/readyz"
	if slices.ContainsFunc(c.flags, func(f string) bool { return strings.HasPrefix(f, "--runtime-config=") }) {
		ready += "?exclude=informer-sync" // it waits for kinds that it is told not to serve
	}
	for deadline := time.Now().Add(5 * time.Minute); ; time.Sleep(100 * time.Millisecond) {
		if r, err := client.Get(ready); err == nil {
			r.Body.Close()
			if r.StatusCode == http.StatusOK {
				return nil
			}
		}
		if ended, err := c.apiProcess.ended(); ended {
			return fmt.Errorf("kube-apiserver ended: %w\n%s", err, c.apiProcess.output.tail())
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("kube-apiserver is not ready after 5 minutes\n%s", c.apiProcess.output.tail())
		}
	}
}

// KillEtcd ends etcd at once. The API server keeps running.
func (c *Cluster) KillEtcd() { c.etcdProcess.kill() }

// KillAPIServer ends the API server at once.
func (c *Cluster) KillAPIServer() { c.apiProcess.kill() }

// RestartAPIServer restarts the API server with other additional flags.
func (c *Cluster) RestartAPIServer(flags ...string) error {
	c.KillAPIServer()
	c.flags = flags
	return c.StartAPIServer()
}

// EtcdURL returns the address for etcd's clients.
func (c *Cluster) EtcdURL() string { return "http://127.0.0.1:" + strconv.Itoa(c.etcd) }

// RestoreEtcd restarts etcd and the API server with a copy of the data directory that `etcdutl snapshot restore` wrote.
func (c *Cluster) RestoreEtcd(dir string) error {
	c.KillAPIServer()
	c.etcdProcess.kill()
	data := filepath.Join(c.data, "etcd")
	if err := os.RemoveAll(data); err != nil {
		return err
	}
	if err := os.CopyFS(data, os.DirFS(dir)); err != nil {
		return err
	}
	if err := c.StartEtcd(); err != nil {
		return err
	}
	return c.StartAPIServer()
}

// Wipe deletes one key directly from etcd, bypassing the API server.
func (c *Cluster) Wipe(key string) error {
	return c.callEtcd("kv/deleterange", map[string][]byte{"key": []byte(key)}, nil)
}

// Compact discards all earlier revisions in etcd.
func (c *Cluster) Compact() error {
	var status struct {
		Header struct {
			Revision string `json:"revision"`
		} `json:"header"`
	}
	if err := c.callEtcd("maintenance/status", struct{}{}, &status); err != nil {
		return err
	}
	return c.callEtcd("kv/compaction", map[string]any{"revision": status.Header.Revision, "physical": true}, nil)
}

// callEtcd sends one request to etcd. answer may be nil.
func (c *Cluster) callEtcd(what string, question, answer any) error {
	body, err := json.Marshal(question)
	if err != nil {
		return err
	}
	r, err := http.Post(c.EtcdURL()+"/v3/"+what, "application/json", bytes.NewReader(body))
	if err != nil {
		return err
	}
	defer r.Body.Close()
	if r.StatusCode != http.StatusOK {
		return fmt.Errorf("etcd answers %s to %s", r.Status, what)
	}
	if answer == nil {
		return nil
	}
	return json.NewDecoder(r.Body).Decode(answer)
}

// Config returns the administrator's access.
func (c *Cluster) Config() *rest.Config {
	return &rest.Config{
		Host: "https://127.0.0.1:" + strconv.Itoa(c.api), BearerToken: token, TLSClientConfig: rest.TLSClientConfig{Insecure: true},
		QPS: -1,
	}
}

// Kubeconfig writes a kubeconfig file for a configuration and returns its name.
func Kubeconfig(t testing.TB, c *rest.Config) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "kubeconfig")
	text := fmt.Sprintf(`apiVersion: v1
kind: Config
clusters: [{name: c, cluster: {server: %q, insecure-skip-tls-verify: true}}]
users: [{name: u, user: {token: %q, as: %q, as-groups: [%s]}}]
contexts: [{name: x, context: {cluster: c, user: u}}]
current-context: x
`, c.Host, c.BearerToken, c.Impersonate.UserName, strings.Join(c.Impersonate.Groups, ", "))
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

// Close ends both processes and removes their data.
func (c *Cluster) Close() {
	for _, p := range []*process{c.apiProcess, c.etcdProcess} {
		if p != nil {
			p.kill()
		}
	}
	if c.release != nil {
		c.release()
	}
	_ = os.RemoveAll(c.data) // best effort; the directory is temporary
}

// process is one server.
type process struct {
	command *exec.Cmd
	output  *ring
	done    chan struct{}
	err     error
}

func run(path string, args ...string) (*process, error) {
	p := &process{command: exec.Command(path, args...), output: &ring{}, done: make(chan struct{})}
	p.command.Stdout, p.command.Stderr = p.output, p.output
	tie(p.command)
	started := make(chan error)
	go func() {
		// A child with a death signal dies with the thread that started it, so that thread is kept for it.
		runtime.LockOSThread()
		started <- p.command.Start()
		if p.command.Process != nil {
			p.err = p.command.Wait()
		}
		close(p.done)
	}()
	return p, <-started
}

func (p *process) kill() {
	_ = p.command.Process.Kill() // it may have ended by itself
	<-p.done
}

func (p *process) ended() (bool, error) {
	select {
	case <-p.done:
		return true, p.err
	default:
		return false, nil
	}
}

// ring keeps the end of what a process wrote.
type ring struct {
	mu sync.Mutex
	b  bytes.Buffer
}

// Write implements io.Writer.
func (r *ring) Write(p []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.b.Len() > 1<<20 {
		r.b.Reset()
	}
	return r.b.Write(p)
}

func (r *ring) tail() []byte {
	r.mu.Lock()
	defer r.mu.Unlock()
	b := r.b.Bytes()
	return bytes.Clone(b[max(0, len(b)-4000):])
}

// Eventually waits until ok holds.
func Eventually(t testing.TB, within time.Duration, what string, ok func(context.Context) bool) time.Duration {
	t.Helper()
	return eventually(t.Context(), t, within, what, ok)
}

func eventually(ctx context.Context, t testing.TB, within time.Duration, what string, ok func(context.Context) bool) time.Duration {
	t.Helper()
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	for begun := time.Now(); ; poll.Pause(begun) {
		if ok(ctx) {
			return time.Since(begun)
		}
		poll.CheckPreconditions(t, what)
		if ctx.Err() != nil {
			t.Fatalf("not within %s: %s", within, what)
		}
	}
}
