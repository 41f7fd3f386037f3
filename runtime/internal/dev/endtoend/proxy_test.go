package endtoend

import (
	"context"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/command"
	"github.com/chancery-gateway/chancery/runtime/internal/dev/gatewaytest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

func TestProxy(t *testing.T) {
	t.Parallel()
	testenv.Envoy(t)
	p, dir, ca := porttest.Free(t, 5), t.TempDir(), newTestCA(t)
	traffic, xds, health, admin := p[0], p[1], p[2], p[3]
	cert, key := ca.issue("localhost")
	var files []string
	for flag, content := range map[string][]byte{"fleet-certificate": cert, "fleet-key": key, "fleet-ca": ca.pem()} {
		put(t, filepath.Join(dir, flag), content)
		files = append(files, "--"+flag, filepath.Join(dir, flag))
	}
	runProxy(t, gatewaytest.Ports{Health: health, Admin: admin, Ready: p[4], ADS: xds}, files...)
	await := func(port int, path string, want int, headers ...string) {
		t.Helper()
		testenv.Eventually(t, fmt.Sprint(path, " returns ", want), func() bool {
			got, err := sendRequest(t, "GET", fmt.Sprintf("http://127.0.0.1:%d%s", port, path), "a.test", nil, headers...)
			return err == nil && got.status == want
		})
	}
	await(health, "/ambassador/v0/check_alive", 200)
	await(health, "/ambassador/v0/check_ready", 503)

	b := newBackend(t, "b", nil)
	g := start(t, map[string]string{"base.yaml": join(clearTextListener(traffic),
		object("Mapping", "m", `hostname: "*", prefix: /m/, service: web, resolver: endpoint, connect_timeout_ms: 200`))},
		append(files, "--control-plane-only", "--fleet-address", fmt.Sprint("127.0.0.1:", xds))...)
	await(health, "/ambassador/v0/check_ready", 200)

	testenv.Equal(t, "the proxy's overload actions", activeOverloadSteps(t, admin), allOverloadSteps)

	t.Log("A tenant's route does not reach the proxy's own ports.")
	for port, path := range map[int]string{admin: "/m/server_info", health: "/m/ambassador/v0/check_alive"} {
		g.write("service.yaml", service("web", b))
		await(traffic, path, 200)
		g.write("service.yaml", service("web", &backend{port: port}))
		await(traffic, path, 503)
	}

	t.Log("The proxy verifies passwords, and follows their changes.")
	g.write("service.yaml", join(service("web", b), policyOn("login", "Mapping/m", "basicAuth: {secretRef: {name: users}}")))
	for _, c := range [][3]string{{apr1First, "first", "second"}, {bcryptSecond, "second", "first"}} {
		g.write("users.yaml", htpasswdSecret("users", "ann:"+c[0]))
		await(traffic, "/m/", 401, basicLogin("ann", c[2])...)
		await(traffic, "/m/", 200, basicLogin("ann", c[1])...)
	}
	if strings.Contains(g.log.String(), "CH-RUN-040") {
		t.Error("the proxy is reported to have no verifier")
	}

	t.Log("The proxy counts rate limits.")
	g.write("service.yaml", join(service("web", b), policyOn("limit", "Mapping/m", "localRateLimit: {requests: 1, unit: Hour}")))
	await(traffic, "/m/", 429)
	if _, stats := getLocal(t, admin, "/stats?usedonly&filter=ratelimit.counter"); !strings.Contains(stats, "counter.ok: 1") {
		t.Errorf("the counter's statistics are %q", stats)
	}

	g.write("module.yaml", inPlatformNamespace(object("Module", "ambassador", "config: {regex_max_size: 5000}")))
	testenv.Eventually(t, "the need for a restart is reported", func() bool { return strings.Contains(g.log.String(), "CH-RUN-001") })
}

// runProxy runs `chancery proxy` until the test ends. Its control plane listens on the ADS port.
func runProxy(t *testing.T, p gatewaytest.Ports, more ...string) {
	args := strings.Fields(fmt.Sprintf("proxy localhost:%d --health-address 127.0.0.1 --health-port %d --admin-port %d --ready-port %d "+
		"--envoy-concurrency 1 --shutdown-grace 0s", p.ADS, p.Health, p.Admin, p.Ready))
	proxy := gatewaytest.Run(t, command.Run, append(args, more...), io.Discard, &buffer{})
	context.AfterFunc(t.Context(), proxy.Interrupt) // All proxies of the test shut down at the same time.
	t.Cleanup(proxy.StopCleanly)
}
