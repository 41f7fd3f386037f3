// Package endtoend tests the whole program as users run it: manifests in a directory, `chancery serve`, a real Envoy, real
// backends and real requests.
package endtoend

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/runtime/command"
	"github.com/chancery-gateway/chancery/runtime/internal/dev/gatewaytest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

// gateway is one running `chancery serve` over a directory.
type gateway struct {
	t       testing.TB
	dir     string
	state   string
	health  int
	admin   int
	log     *buffer
	process *gatewaytest.Process
	// source replaces "serve DIR". stdout has the access log if that is the structured one.
	source   []string
	stdout   buffer
	requests int
	// keepsAccessLog fills stdout without traffic attribution too.
	keepsAccessLog bool
}

type buffer = gatewaytest.Log

// start serves a new directory with these files and additional arguments, and waits until Chancery is ready.
func start(t testing.TB, files map[string]string, more ...string) *gateway {
	t.Helper()
	testenv.Envoy(t)
	g := &gateway{t: t, dir: t.TempDir(), state: t.TempDir(), log: &buffer{}}
	for name, content := range files {
		g.write(name, content)
	}
	g.run(more...)
	return g
}

// run starts a process and waits until it is ready.
func (g *gateway) run(more ...string) {
	g.t.Helper()
	p := porttest.Free(g.t, 3)
	g.health = p[0]
	g.admin = p[1]
	source, stdout := g.source, io.Discard
	if source == nil {
		source = []string{"serve", g.dir}
	}
	if g.keepsAccessLog || slices.Contains(more, "--traffic-attribution") {
		stdout = &g.stdout
	}
	args := gatewaytest.Ports{Health: g.health, Admin: g.admin, Ready: p[2]}.Args(source, "--state-dir", g.state)
	g.process = gatewaytest.Run(g.t, command.Run, append(args, more...), stdout, g.log)
	g.ready()
}

func (g *gateway) ready() {
	g.t.Helper()
	gatewaytest.AwaitReady(g.t, g.health)
}

// end begins the shutdown, and does not wait for it.
func (g *gateway) end() { g.process.Interrupt() }

// write replaces a file atomically, as an editor does.
func (g *gateway) write(name, content string) {
	g.t.Helper()
	gatewaytest.WriteManifest(g.t, g.dir, name, content)
}

func (g *gateway) remove(name string) {
	g.t.Helper()
	if err := os.Remove(filepath.Join(g.dir, name)); err != nil {
		g.t.Fatal(err)
	}
}

// stat reads one of Envoy's own statistics.
func (g *gateway) stat(name string) int {
	g.t.Helper()
	r, err := http.Get(fmt.Sprintf("http://127.0.0.1:%d/stats?filter=^%s$&format=json", g.admin, name))
	if err != nil {
		g.t.Fatal(err)
	}
	defer r.Body.Close()
	var all struct {
		Stats []struct {
			Name  string
			Value int
		}
	}
	if err := json.NewDecoder(r.Body).Decode(&all); err != nil || len(all.Stats) != 1 {
		g.t.Fatalf("statistic %s: %v %v", name, err, all)
	}
	return all.Stats[0].Value
}

// echo holds a backend's name and the request that it received.
type echo struct {
	Backend, Method, Path, Query, Host, Proto string
	Header                                    http.Header
}

// backend responds to every request with an echo. Paths with "slow" wait for a second. Paths with "drip" stream the response
// over two seconds. Paths with "flaky" fail with 503 two times out of three. A WebSocket upgrade is accepted and echoes bytes.
type backend struct {
	name string
	port int
	hits atomic.Int64
}

func newBackend(t testing.TB, name string, config *tls.Config) *backend {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	b := &backend{name: name, port: l.Addr().(*net.TCPAddr).Port}
	s := &http.Server{Handler: b, Protocols: new(http.Protocols), TLSConfig: config}
	s.Protocols.SetHTTP1(true)
	s.Protocols.SetHTTP2(true)
	s.Protocols.SetUnencryptedHTTP2(true)
	if config != nil {
		go s.ServeTLS(l, "", "")
	} else {
		go s.Serve(l)
	}
	t.Cleanup(func() { s.Close() })
	return b
}

func (b *backend) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	n := b.hits.Add(1)
	if r.Header.Get("Upgrade") == "websocket" {
		conn, rw, err := w.(http.Hijacker).Hijack()
		if err != nil {
			return
		}
		defer conn.Close()
		fmt.Fprint(conn, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n")
		io.Copy(conn, rw)
		return
	}
	if strings.Contains(r.URL.Path, "slow") {
		select {
		case <-time.After(time.Second):
		case <-r.Context().Done():
		}
	}
	if strings.Contains(r.URL.Path, "flaky") && n%3 != 0 {
		w.WriteHeader(http.StatusServiceUnavailable)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("X-Internal", "secret")
	text, _ := json.Marshal(echo{b.name, r.Method, r.URL.Path, r.URL.RawQuery, r.Host, r.Proto, r.Header})
	if strings.Contains(r.URL.Path, "drip") {
		for i := range 20 {
			w.Write(text[i*len(text)/21 : (i+1)*len(text)/21])
			w.(http.Flusher).Flush()
			time.Sleep(100 * time.Millisecond)
		}
		text = text[20*len(text)/21:]
	}
	w.Write(text)
}

// answer is the outcome of one request.
type answer struct {
	status int
	header http.Header
	echo   echo
	cert   *x509.Certificate
}

// sendRequest sends one request on a new connection of its own and does not follow redirects.
func sendRequest(t testing.TB, method, url, host string, config *tls.Config, headers ...string) (answer, error) {
	t.Helper()
	if config == nil {
		config = &tls.Config{ServerName: host, InsecureSkipVerify: true}
	}
	tr := &http.Transport{TLSClientConfig: config, DisableKeepAlives: true}
	defer tr.CloseIdleConnections()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, method, url, nil)
	if err != nil {
		t.Fatal(err)
	}
	r.Host = host
	for i := 0; i+1 < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	resp, err := tr.RoundTrip(r)
	if err != nil {
		return answer{}, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		return answer{}, err
	}
	a := answer{status: resp.StatusCode, header: resp.Header}
	if strings.HasPrefix(resp.Header.Get("Content-Type"), "application/json") {
		if err := json.Unmarshal(body, &a.echo); err != nil {
			return answer{}, err
		}
	}
	if resp.TLS != nil {
		a.cert = resp.TLS.PeerCertificates[0]
	}
	return a, nil
}

// testCA issues certificates for tests.
type testCA struct {
	cert []byte
	pair tls.Certificate
}

func newTestCA(t testing.TB) *testCA {
	t.Helper()
	cert, key := testenv.Certificate{}.Issue()
	pair, err := tls.X509KeyPair(cert, key)
	if err != nil {
		t.Fatal(err)
	}
	return &testCA{cert, pair}
}

// issue returns a certificate and its key as PEM.
func (a *testCA) issue(names ...string) (cert, key []byte) {
	return testenv.Certificate{Names: names, Issuer: &a.pair}.Issue()
}

func (a *testCA) pem() []byte { return slices.Clone(a.cert) }

// secret renders a Secret with a new certificate.
func (a *testCA) secret(name string, names ...string) string {
	cert, key := a.issue(names...)
	return fmt.Sprintf("apiVersion: v1\nkind: Secret\nmetadata: {name: %s, namespace: app}\ntype: kubernetes.io/tls\ndata:\n  tls.crt: %s\n  tls.key: %s\n",
		name, base64.StdEncoding.EncodeToString(cert), base64.StdEncoding.EncodeToString(key))
}

func object(kind, name, spec string) string {
	return fmt.Sprintf("apiVersion: getambassador.io/v3alpha1\nkind: %s\nmetadata: {name: %s, namespace: app}\nspec: {%s}\n", kind, name, spec)
}

func join(docs ...string) string { return strings.Join(docs, "---\n") }
