package endtoend

import (
	"context"
	"crypto/tls"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/dev/gatewaytest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

// incrementalSite has HTTPS hosts with a certificate each, on an Envoy with --incremental-listeners.
type incrementalSite struct {
	t        *testing.T
	ca       *testCA
	port     int
	chancery *gatewayProcess
	// serving has the admin port of the Envoy that serves the hosts.
	serving *gateway
}

func (s *incrementalSite) host(name string) string {
	return join(s.ca.secret(name, name+".test"), object("Host", name, fmt.Sprintf("hostname: %[1]s.test, tlsSecret: {name: %[1]s}", name)))
}

// probe returns a client that opens a connection for each request.
func (s *incrementalSite) probe(name string) *probe {
	transport := &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{ServerName: name + ".test", InsecureSkipVerify: true}}
	return &probe{
		name: name, url: fmt.Sprintf("https://127.0.0.1:%d/x", s.port), host: name + ".test", backend: "b", path: "/x",
		client: &http.Client{Transport: transport},
	}
}

// add waits until a new host is served.
func (s *incrementalSite) add(name string) {
	s.t.Helper()
	s.chancery.write(name+".yaml", s.host(name))
	p := s.probe(name)
	testenv.Eventually(s.t, name+" is served", func() bool { return p.once() == "" })
}

// addErrorPage waits until a new route has an error page. Only a whole listener gets the filter for it through ECDS.
func (s *incrementalSite) addErrorPage() {
	s.t.Helper()
	s.chancery.write("page.yaml", object("Mapping", "page", fmt.Sprintf(`hostname: a.test, prefix: /flaky, rewrite: "", service: "127.0.0.1:%d", `+
		`error_response_overrides: [{on_status_code: 503, body: {text_format: sorry, content_type: text/x-page}}]`, newBackend(s.t, "page", nil).port)))
	testenv.Eventually(s.t, "the error page is served", func() bool {
		a, err := sendRequest(s.t, "GET", fmt.Sprintf("https://127.0.0.1:%d/flaky", s.port), "a.test", nil)
		return err == nil && a.header.Get("Content-Type") == "text/x-page"
	})
}

func (s *incrementalSite) isSplit() bool {
	return strings.Contains(s.serving.envoy("/config_dump?resource=dynamic_listeners&mask=active_state"), `"hcm/`)
}

// start runs Envoy beside the control plane, or under `chancery proxy`.
func (s *incrementalSite) start(splitMode bool) {
	t := s.t
	files := map[string]string{"base.yaml": join(mutualTLSPort(s.port).objects(t), s.host("a"), s.host("b"))}
	if !splitMode {
		s.chancery = startGatewayProcess(t, files, "--incremental-listeners", "--shutdown-grace", "0s")
		s.serving = s.chancery.gateway
		return
	}
	dir, p := t.TempDir(), porttest.Free(t, 4)
	ports := gatewaytest.Ports{Health: p[0], Admin: p[1], Ready: p[2], ADS: p[3]}
	cert, key := s.ca.issue("localhost")
	var identity []string
	for flag, content := range map[string][]byte{"fleet-certificate": cert, "fleet-key": key, "fleet-ca": s.ca.pem()} {
		put(t, filepath.Join(dir, flag), content)
		identity = append(identity, "--"+flag, filepath.Join(dir, flag))
	}
	s.chancery = startGatewayProcess(t, files, append(identity, "--control-plane-only", "--fleet-address", fmt.Sprint("127.0.0.1:", ports.ADS))...)
	runProxy(t, ports, append(identity, "--incremental-listeners")...)
	gatewaytest.AwaitReady(t, ports.Health)
	s.serving = &gateway{t: t, admin: ports.Admin}
}

func TestIncrementalListenersSurviveARestartAndARollback(t *testing.T) {
	previous := previousRelease(t)
	for _, splitMode := range []bool{false, true} {
		t.Run(fmt.Sprint("split mode=", splitMode), func(t *testing.T) {
			s := &incrementalSite{t: t, ca: newTestCA(t), port: porttest.Free(t, 1)[0]}
			s.start(splitMode)
			testenv.Same(t, "split at the start", s.isSplit(), true)
			ctx, cancel := context.WithCancel(t.Context())
			var running sync.WaitGroup
			defer running.Wait()
			defer cancel()
			probes := []*probe{s.probe("a"), s.probe("b")}
			for _, p := range probes {
				running.Go(func() { p.run(ctx) })
			}
			testenv.AwaitMore(t, 10, "requests", probes[0].requestCount.Load)

			s.chancery.killAndRestart(0)
			s.add("restarted")
			s.addErrorPage()
			testenv.Same(t, "listener updates, including the new host's", s.serving.stat("listener_manager.listener_modified"), 1)

			s.chancery.kill()
			s.chancery.launchProgram(previous)
			s.add("older")
			testenv.Same(t, "split after the rollback", s.isSplit(), true)

			s.chancery.killAndRestart(0)
			s.add("newer")
			testenv.Same(t, "split after the second upgrade", s.isSplit(), true)

			testenv.AwaitMore(t, 10, "requests", probes[0].requestCount.Load)
			cancel()
			running.Wait()
			for _, p := range probes {
				if n := p.failed.Load(); n > 0 {
					t.Errorf("%s: %d of %d requests failed, the first: %s", p.name, n, p.requestCount.Load(), p.wrong())
				}
			}
		})
	}
}
