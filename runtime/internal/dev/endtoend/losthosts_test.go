package endtoend

import (
	"encoding/json"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

// alertsFor returns a test for promtool, in which one scrape lasts for five minutes and exactly these alerts fire.
func alertsFor(scrape string, firing ...string) map[string]any {
	r := &promtoolRun{fired: map[string]bool{}, stayedQuiet: map[string]bool{}}
	for line := range strings.Lines(scrape) {
		series, value, _ := strings.Cut(strings.TrimSpace(line), " ")
		r.addSeries("edge", series, value+"x5")
	}
	r.expect("", `namespace="edge"`, []string{"alertname", "severity", "audience"}, firing...)
	r.expectations[0]["eval_time"] = "5m"
	return map[string]any{"interval": "1m", "input_series": r.series, "promql_expr_test": r.expectations}
}

func TestWildcardCertificateForOtherNamesPagesWithoutAFailedHandshake(t *testing.T) {
	t.Parallel()
	promtool := kubetest.Program(t, "promtool", "promtool")
	port, ca := porttest.Free(t, 1)[0], newTestCA(t)
	site := []string{
		"{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: c}, spec: {controllerName: chancery.dev/gateway-controller}}\n",
		v1Object("Gateway", "g", fmt.Sprintf("gatewayClassName: c, listeners: [{name: tls, port: %d, protocol: HTTPS, hostname: '*.example.com', "+
			"tls: {certificateRefs: [{name: wildcard}]}, allowedRoutes: {namespaces: {from: All}}}]", port)),
	}
	for _, team := range []string{"blog", "shop", "wiki"} {
		site = append(site, fmt.Sprintf("{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: web, namespace: %s}, "+
			"spec: {parentRefs: [{name: g, namespace: app}], hostnames: [%[1]s.example.com], "+
			"rules: [{filters: [{type: RequestRedirect, requestRedirect: {hostname: other.test}}]}]}}\n", team))
	}
	g := start(t, map[string]string{"site.yaml": join(site...), "tls.yaml": ca.secret("wildcard", "*.example.com")})
	replacements := 0
	// replace returns the metrics about certificates once Envoy presents the new one. Like curl, the client completes each handshake.
	replace := func(names ...string) string {
		g.write("tls.yaml", ca.secret("wildcard", names...))
		testenv.Eventually(t, "Envoy presents the new certificate", func() bool {
			got, err := sendRequest(t, "GET", fmt.Sprintf("https://127.0.0.1:%d/", port), "shop.example.com", nil)
			return err == nil && got.status == 302 && got.cert.DNSNames[0] == names[0]
		})
		replacements++
		testenv.Eventually(t, "the change is recorded", func() bool { return strings.Count(g.log.String(), "~ Secret/app/wildcard") == replacements })
		return g.series(t, "chancery_certificate_lost_hosts") + g.series(t, "chancery_ready")
	}
	tests := []any{alertsFor(replace("renewed.test", "*.example.com"))}

	tests = append(tests, alertsFor(replace("*.example.org"), "CertificateLostHosts critical"))
	if failures := g.series(t, "envoy_listener_ssl_connection_error"); failures != "" {
		t.Errorf("handshakes failed: %s", failures)
	}
	const lost = "the certificate no longer names blog.example.com, shop.example.com, wiki.example.com"
	_, status, _ := runCommand(t, "status", "--health-port", fmt.Sprint(g.health))
	if !strings.HasPrefix(status, "requests that fail or are at risk\n  certificate name: "+lost) || !strings.Contains(status, "~ Secret/app/wildcard\n      "+lost) {
		t.Errorf("the status is\n%s", status)
	}
	code, explained, _ := runCommand(t, "explain", g.dir, fmt.Sprintf("https://shop.example.com:%d/", port))
	if code != 0 || !strings.Contains(explained, "note: the certificate of Secret app/wildcard does not name shop.example.com") {
		t.Errorf("explain exits with %d, and prints\n%s", code, explained)
	}

	tests = append(tests, alertsFor(replace("*.example.com")))

	rules, err := filepath.Abs(monitoringDir + "alerts.yaml")
	if err != nil {
		t.Fatal(err)
	}
	monitoringFile(t, "alerts.yaml") // for Go's test cache
	test, err := json.Marshal(map[string]any{"rule_files": []string{rules}, "tests": tests})
	if err != nil {
		t.Fatal(err)
	}
	out, err := exec.CommandContext(t.Context(), promtool, "test", "rules", writeTo(t, t.TempDir(), "test.json", string(test))).CombinedOutput()
	if err != nil {
		t.Errorf("promtool: %v\n%s", err, out)
	}
}
