package command

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/runtime/internal/dev/gatewaytest"
	"github.com/chancery-gateway/chancery/runtime/internal/proxy/supervisor"
	"github.com/chancery-gateway/chancery/runtime/internal/server/demo"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

func certificate(t *testing.T, dir string) {
	t.Helper()
	if err := demo.WriteCertificate(dir, "default", "quickstart-certificate", []string{"account.localhost"}); err != nil {
		t.Fatal(err)
	}
}

type text = gatewaytest.Log

// served is one running `chancery serve` with a real Envoy.
type served struct {
	t          *testing.T
	dir        string
	health     int
	clear, tls int
	admin      int
	args       []string
	errs       *text
	process    *gatewaytest.Process
}

// backend starts a server that responds with its name.
func backend(t *testing.T, name string) int {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, "%s %s", name, r.URL.Path)
	})}
	go s.Serve(l)
	t.Cleanup(func() { s.Close() })
	return l.Addr().(*net.TCPAddr).Port
}

// start serves dir, in which every PORT_X of the manifests has been replaced.
func start(t *testing.T, manifests map[string]string) *served {
	t.Helper()
	testenv.Envoy(t)
	quiet(t)
	p := porttest.Free(t, 5)
	s := &served{t: t, dir: t.TempDir(), clear: p[0], tls: p[1], admin: p[2], health: p[3], errs: &text{}}
	for name, content := range manifests {
		s.write(name, content)
	}
	certificate(t, s.dir)
	s.args = gatewaytest.Ports{Health: s.health, Admin: s.admin, Ready: p[4]}.Args([]string{"serve", s.dir}, "--shutdown-grace", "5s")
	s.run()
	return s
}

// launch starts the program, and does not wait until it is ready.
func (s *served) launch() { s.process = gatewaytest.Run(s.t, Run, s.args, io.Discard, s.errs) }

func (s *served) run() {
	s.t.Helper()
	s.launch()
	gatewaytest.AwaitReady(s.t, s.health)
}

// stop ends it and returns the exit code.
func (s *served) stop(cause error) int {
	s.t.Helper()
	return s.process.StopWithCause(cause)
}

func (s *served) write(name, content string) {
	s.t.Helper()
	content = strings.NewReplacer("PORT_CLEAR", strconv.Itoa(s.clear), "PORT_TLS", strconv.Itoa(s.tls)).Replace(content)
	gatewaytest.WriteManifest(s.t, s.dir, name, content)
}

func (s *served) probe(name string) int { return gatewaytest.Probe(s.health, name) }

// get sends Envoy a clear-text request for a host.
func (s *served) get(host, path string) (status int, body string) {
	r, err := http.NewRequest(http.MethodGet, fmt.Sprintf("http://127.0.0.1:%d%s", s.clear, path), nil)
	if err != nil {
		s.t.Fatal(err)
	}
	r.Host = host
	resp, err := http.DefaultTransport.RoundTrip(r)
	if err != nil {
		return 0, err.Error()
	}
	defer resp.Body.Close()
	data, err := io.ReadAll(resp.Body)
	if err != nil {
		return 0, err.Error()
	}
	return resp.StatusCode, string(data)
}

func (s *served) responds(host, path, want string) func() bool {
	return func() bool {
		_, body := s.get(host, path)
		return body == want
	}
}

const listeners = `apiVersion: getambassador.io/v3alpha1
kind: Listener
metadata: {name: clear, namespace: default}
spec: {port: PORT_CLEAR, protocol: HTTP, securityModel: XFP, hostBinding: {namespace: {from: ALL}}}
---
apiVersion: getambassador.io/v3alpha1
kind: Listener
metadata: {name: tls, namespace: default}
spec: {port: PORT_TLS, protocol: HTTPS, securityModel: XFP, hostBinding: {namespace: {from: ALL}}}
---
apiVersion: getambassador.io/v3alpha1
kind: Host
metadata: {name: shop, namespace: default}
spec: {hostname: shop.localhost, requestPolicy: {insecure: {action: Route}}}
---
apiVersion: getambassador.io/v3alpha1
kind: Host
metadata: {name: account, namespace: default}
spec: {hostname: account.localhost, tlsSecret: {name: quickstart-certificate}}
`

func mapping(name, host, prefix string, port int) string {
	return fmt.Sprintf(`apiVersion: getambassador.io/v3alpha1
kind: Mapping
metadata: {name: %s, namespace: default}
spec:
  hostname: %s
  prefix: %s
  service: 127.0.0.1:%d
`, name, host, prefix, port)
}

// TestServe covers the life cycle with a real Envoy: readiness, requests, an edit, an invalid edit, its fix, status and
// shutdown.
//
//test:race
func TestServe(t *testing.T) {
	one, two := backend(t, "one"), backend(t, "two")
	s := start(t, map[string]string{
		"listeners.yaml": listeners,
		"shop.yaml":      mapping("shop", "shop.localhost", "/a/", one),
		"other.yaml":     mapping("other", "shop.localhost", "/other/", one),
		"account.yaml":   mapping("account", "account.localhost", "/", two),
	})
	if code := s.probe("check_alive"); code != http.StatusOK {
		t.Errorf("check_alive answers %d", code)
	}
	testenv.Eventually(t, "the first response", s.responds("shop.localhost", "/a/x", "one /x"))

	t.Run("TLS", func(t *testing.T) {
		testenv.Eventually(t, "a response over TLS", func() bool {
			client := &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{ServerName: "account.localhost", InsecureSkipVerify: true}}}
			defer client.CloseIdleConnections()
			r, err := http.NewRequest(http.MethodGet, fmt.Sprintf("https://127.0.0.1:%d/y", s.tls), nil)
			if err != nil {
				t.Fatal(err)
			}
			r.Host = "account.localhost"
			resp, err := client.Do(r)
			if err != nil {
				return false
			}
			defer resp.Body.Close()
			body, err := io.ReadAll(resp.Body)
			var leaf *x509.Certificate
			if resp.TLS != nil {
				leaf = resp.TLS.PeerCertificates[0]
			}
			return err == nil && string(body) == "two /y" && leaf.VerifyHostname("account.localhost") == nil
		})
	})

	// From here on, the unedited route gets continuous requests, and none may fail.
	var requests, wrong atomic.Int64
	var first text
	ctx, cancel := context.WithCancel(context.Background())
	var traffic sync.WaitGroup
	traffic.Go(func() {
		for ctx.Err() == nil {
			status, body := s.get("shop.localhost", "/other/z")
			requests.Add(1)
			if status != http.StatusOK || body != "one /z" {
				if wrong.Add(1) == 1 {
					fmt.Fprintf(&first, "%d %q", status, body)
				}
			}
		}
	})
	defer cancel()

	t.Run("edit", func(t *testing.T) {
		begun := time.Now()
		s.write("shop.yaml", mapping("shop", "shop.localhost", "/a/", two))
		testenv.Eventually(t, "the edit is live", s.responds("shop.localhost", "/a/x", "two /x"))
		t.Logf("live after %s", time.Since(begun))
	})
	t.Run("broken edit", func(t *testing.T) {
		s.write("bad.yaml", "# a comment\n"+mapping("bad", "shop.localhost", "/bad(", one)+"  prefix_regex: true\n")
		want := filepath.Join(s.dir, "bad.yaml") + ":7: error: "
		testenv.Eventually(t, "the diagnostic is printed", func() bool { return strings.Contains(s.errs.String(), want) })
		if text := s.errs.String(); !strings.Contains(text, "in Mapping/default/bad spec.prefix") {
			t.Errorf("the diagnostic does not name object and field:\n%s", text)
		}
		s.write("shop.yaml", mapping("shop", "shop.localhost", "/a/", one))
		testenv.Eventually(t, "other edits take effect", s.responds("shop.localhost", "/a/x", "one /x"))
		if code, out, _ := call(t, "", "status", "--health-address", "127.0.0.1", "--health-port", strconv.Itoa(s.health)); code != 0 || !strings.Contains(out, ", 1 error\n") || !strings.Contains(out, "RouteConfiguration") {
			t.Errorf("status: exit code %d\n%s", code, out)
		}
	})
	t.Run("broken file", func(t *testing.T) {
		s.write("syntax.yaml", "apiVersion: v1\nkind: Service\nspec: [\n")
		testenv.Eventually(t, "the diagnostic is printed", func() bool { return strings.Contains(s.errs.String(), "syntax.yaml:") })
	})
	t.Run("mended", func(t *testing.T) {
		s.write("bad.yaml", mapping("bad", "shop.localhost", "/good/", one))
		testenv.Eventually(t, "the fixed object is live", s.responds("shop.localhost", "/good/x", "one /x"))
		testenv.Eventually(t, "the diagnostic is gone", func() bool { return strings.Contains(s.errs.String(), "resolved: "+filepath.Join(s.dir, "bad.yaml")) })
	})
	t.Run("refused by Envoy", func(t *testing.T) {
		taken, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer taken.Close()
		s.write("taken.yaml", fmt.Sprintf("apiVersion: getambassador.io/v3alpha1\nkind: Listener\nmetadata: {name: taken, namespace: default}\nspec: {port: %d, protocol: HTTP, securityModel: XFP, hostBinding: {namespace: {from: ALL}}}\n",
			taken.Addr().(*net.TCPAddr).Port))
		want := filepath.Join(s.dir, "taken.yaml") + ":1: error: "
		testenv.Eventually(t, "Envoy's error message is reported on the object", func() bool { return strings.Contains(s.errs.String(), want) })
		if text := s.errs.String(); !strings.Contains(text, "[CH-PROOF-002]") || !strings.Contains(text, "in Listener/default/taken") {
			t.Errorf("the diagnostic has no code or object:\n%s", text)
		}
		if err := os.Remove(filepath.Join(s.dir, "taken.yaml")); err != nil {
			t.Fatal(err)
		}
		testenv.Eventually(t, "the diagnostic is gone", func() bool { return strings.Contains(s.errs.String(), "resolved: "+want) })
	})
	cancel()
	traffic.Wait()
	if wrong.Load() > 0 || requests.Load() == 0 {
		t.Errorf("%d of %d requests to unedited routes failed, the first with %s", wrong.Load(), requests.Load(), first.String())
	}

	t.Run("overview", func(t *testing.T) {
		testenv.Eventually(t, "the overview shows the current state", func() bool {
			resp, err := http.Get(fmt.Sprintf("http://127.0.0.1:%d/ambassador/v0/diag/?json=true", s.health))
			if err != nil {
				t.Fatal(err)
			}
			defer resp.Body.Close()
			var v struct {
				System      struct{ Version string }
				EnvoyStatus struct{ Alive, Ready bool } `json:"envoy_status"`
				Errors      [][2]string
				RouteInfo   []struct{ Match string } `json:"route_info"`
			}
			if err := json.NewDecoder(resp.Body).Decode(&v); err != nil {
				t.Fatal(err)
			}
			return v.System.Version == Version && v.EnvoyStatus.Alive && v.EnvoyStatus.Ready && len(v.Errors) == 1 && len(v.RouteInfo) > 0
		})
	})
	t.Run("metrics", func(t *testing.T) {
		for _, want := range []string{"chancery_compiles_total ", `chancery_stage_duration_seconds_bucket{stage="compile"`, `chancery_diagnostics{severity="error"} 1`, "chancery_envoy_up 1", "envoy_server_live"} {
			testenv.Eventually(t, "the metrics have "+want, func() bool {
				resp, err := http.Get(fmt.Sprintf("http://127.0.0.1:%d/metrics", s.health))
				if err != nil {
					t.Fatal(err)
				}
				defer resp.Body.Close()
				data, err := io.ReadAll(resp.Body)
				if err != nil {
					t.Fatal(err)
				}
				return strings.Contains(string(data), want)
			})
		}
	})
	t.Run("port in use", func(t *testing.T) {
		code, _, errs := call(t, "", gatewaytest.WithOverrides(s.args)...)
		if code != exitUsage || !strings.Contains(errs, "is in use by another program") || !strings.Contains(errs, "--health-port") {
			t.Errorf("exit code %d: %s", code, errs)
		}
	})
	t.Run("private keys", func(t *testing.T) {
		if strings.Contains(s.errs.String(), "PRIVATE KEY") {
			t.Error("a private key is in the log")
		}
	})

	if code := s.stop(supervisor.ErrHurry); code != exitOK {
		t.Errorf("exit code %d", code)
	}
	if status, _ := s.get("shop.localhost", "/a/x"); status != 0 {
		t.Errorf("Envoy still answers: %d", status)
	}
	if _, err := http.Get(fmt.Sprintf("http://127.0.0.1:%d/ready", s.admin)); err == nil {
		t.Error("Envoy outlives Chancery")
	}
}

// TestServeRestarts starts again over the state of the last run, and survives a killed Envoy.
//
//test:race
func TestServeRestarts(t *testing.T) {
	testenv.Integration(t)
	one := backend(t, "one")
	s := start(t, map[string]string{"listeners.yaml": listeners, "shop.yaml": mapping("shop", "shop.localhost", "/a/", one)})
	testenv.Eventually(t, "the first response", s.responds("shop.localhost", "/a/x", "one /x"))
	base := os.Getenv("CHANCERY_STATE_DIR")
	var saved []string
	testenv.Eventually(t, "the last good state is on disk", func() bool {
		saved, _ = filepath.Glob(filepath.Join(base, "files-*", "last-good.xds"))
		return len(saved) == 1
	})
	info, err := os.Stat(saved[0])
	if err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("state file: %v, %v", info.Mode(), err)
	}
	if code := s.stop(errors.New("SIGTERM")); code != exitOK {
		t.Fatalf("exit code %d", code)
	}
	s.errs = &text{}
	s.run()
	testenv.Eventually(t, "a response after the restart", s.responds("shop.localhost", "/a/x", "one /x"))
	if !strings.Contains(s.errs.String(), "serving the last known good configuration") {
		t.Error("the last good state is not used")
	}
	s.stop(supervisor.ErrHurry)
}

func launchWithoutEnvoy(t *testing.T, args ...string) *served {
	s := &served{t: t, health: porttest.Free(t, 1)[0], errs: &text{}}
	s.args = append([]string{"serve", "--envoy", "none", "--ads-address", "127.0.0.1:0", "--health-address", "127.0.0.1", "--health-port", strconv.Itoa(s.health)}, args...)
	s.launch()
	return s
}

//test:race
func TestServeWithoutEnvoy(t *testing.T) {
	quiet(t)
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "a.yaml"), []byte(working+brokenMapping), 0o600); err != nil {
		t.Fatal(err)
	}
	s := launchWithoutEnvoy(t, dir, "--log-format", "json")
	testenv.Eventually(t, "ready", func() bool { return s.probe("check_ready") == http.StatusOK })
	testenv.Eventually(t, "the diagnostic is a log record", func() bool { return strings.Contains(s.errs.String(), `"msg":"finding","code":"CH-`) })
	s.process.StopCleanly()
}

// Without usable input, serve is alive but not ready, and reports the reason.
//
//test:race
func TestServeWithoutUsableInput(t *testing.T) {
	quiet(t)
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "a.yaml"), []byte("a: [\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	s := launchWithoutEnvoy(t, dir)
	testenv.Eventually(t, "the diagnostic is printed", func() bool { return strings.Contains(s.errs.String(), "a.yaml:") })
	if s.probe("check_alive") != http.StatusOK || s.probe("check_ready") != http.StatusServiceUnavailable {
		t.Errorf("check_alive %d, check_ready %d", s.probe("check_alive"), s.probe("check_ready"))
	}
	s.process.StopCleanly()
}
