package endtoend

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

// statsSite serves three backends. The names of two are parts of omitted statistics.
func statsSite(t *testing.T, args ...string) (g *gateway, ports []int) {
	ports = porttest.Free(t, 2)
	web := newBackend(t, "web", nil)
	documents := []string{
		clearListener(ports[0]),
		object("Listener", "tls", fmt.Sprintf("port: %d, protocol: HTTPS, securityModel: XFP, hostBinding: {namespace: {from: ALL}}", ports[1])),
		object("Host", "all", `hostname: "*", requestPolicy: {insecure: {action: Route}}`),
		newTestCA(t).secret("first", "first.test"), object("Host", "first", "hostname: first.test, tlsSecret: {name: first}"),
	}
	for _, name := range []string{"idle", "update", "version"} {
		spec := fmt.Sprintf(`hostname: "*", prefix: /%s/, service: %[1]s, resolver: endpoint, stats_name: %[1]s`, name)
		documents = append(documents, service(name, web), object("Mapping", name, spec))
	}
	return start(t, map[string]string{"all.yaml": join(documents...)}, append(args, "--envoy-concurrency", "1")...), ports
}

// envoySeries returns the names of Envoy's series whose line contains a text, once for each series.
func (g *gateway) envoySeries(text string) (names []string) {
	for line := range strings.Lines(g.envoy("/stats/prometheus")) {
		if name, _, _ := strings.Cut(line, "{"); !strings.HasPrefix(line, "#") && strings.Contains(line, text) {
			names = append(names, name)
		}
	}
	return names
}

func (g *gateway) backendSeries(name string) []string {
	return g.envoySeries(fmt.Sprintf("envoy_cluster_name=%q", name))
}

// inflatedClusters returns the number of clusters of which the only worker has a copy.
func (g *gateway) inflatedClusters() int {
	return g.stat("thread_local_cluster_manager.worker_0.clusters_inflated")
}

func TestBackendsAndCertificatesHaveFewSeries(t *testing.T) {
	t.Parallel()
	onBothEnvoys(t, func(t *testing.T, args ...string) {
		g, ports := statsSite(t, args...)
		expectAtMost := func(what string, series []string, limit int) {
			t.Helper()
			if len(series) == 0 || len(series) > limit {
				t.Errorf("%s has %d series, want 1 to %d: %v", what, len(series), limit, series)
			}
		}
		inflated := g.inflatedClusters()
		for _, name := range []string{"update", "version"} {
			got, err := sendRequest(t, "GET", fmt.Sprintf("http://127.0.0.1:%d/%s/", ports[0], name), "a.test", nil)
			if err != nil || got.status != 200 {
				t.Fatalf("%s: status %d, error %v", name, got.status, err)
			}
			testenv.Eventually(t, name+" has its latency", func() bool {
				return slices.Contains(g.backendSeries(name), "envoy_cluster_upstream_rq_time_bucket")
			})
			series := g.backendSeries(name)
			expectAtMost("the busy backend "+name, series, 70)
			for _, end := range strings.Fields(`membership_healthy membership_total membership_degraded membership_excluded update_failure
				upstream_cx_total upstream_cx_connect_fail upstream_cx_overflow upstream_cx_rx_bytes_buffered upstream_cx_tx_bytes_buffered
				upstream_rq upstream_rq_xx upstream_rq_completed upstream_rq_active upstream_rq_pending_overflow external_upstream_rq`) {
				if !slices.Contains(series, "envoy_cluster_"+end) {
					t.Errorf("%s lacks %s", name, end)
				}
			}
		}
		expectAtMost("the idle backend", g.backendSeries("idle"), 10)
		testenv.Same(t, "the clusters that the worker has created for requests", g.inflatedClusters()-inflated, 2)

		g.write("second.yaml", join(newTestCA(t).secret("second", "second.test"),
			object("Host", "second", "hostname: second.test, tlsSecret: {name: second}")))
		testenv.Eventually(t, "the new certificate is served", func() bool {
			got, err := sendRequest(t, "GET", fmt.Sprintf("https://127.0.0.1:%d/update/", ports[1]), "second.test", nil)
			return err == nil && got.status == 200 && got.cert.Subject.CommonName == "second.test"
		})
		expectAtMost("the new certificate", g.envoySeries("second"), 10)
	})
}

func TestOneSettingRestoresTheStatisticsOfIdleBackends(t *testing.T) {
	t.Parallel()
	g, _ := statsSite(t, "--all-envoy-stats")
	series := g.backendSeries("idle")
	for _, end := range []string{"upstream_rq_total", "update_success", "circuit_breakers_default_rq_open", "upstream_cx_length_ms_bucket"} {
		if !slices.Contains(series, "envoy_cluster_"+end) {
			t.Errorf("the idle backend lacks %s", end)
		}
	}
	if !regexp.MustCompile(`(?m)^sds\..*\.update_attempt: `).MatchString(g.envoy("/stats")) {
		t.Error("the certificate lacks update_attempt")
	}
}
