package endtoend

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

// alertCase is what one target exposes. GROWING stands for a value that increases with each scrape.
type alertCase struct {
	alert, series string
	// summary is a part of the alert's summary, or "" if the series must not cause an alert.
	summary string
}

func alertCases(now time.Time) []alertCase {
	expiry := func(days int) string {
		return fmt.Sprintf(`chancery_certificate_expiry_timestamp_seconds{secret="app/tls"} %d`, now.AddDate(0, 0, days).Unix())
	}
	exception := func(days int) string {
		return fmt.Sprintf(`chancery_policy_exception_expiry_timestamp_seconds{exception="a/b",policy="p"} %d`, now.AddDate(0, 0, days).Unix())
	}
	const memory = "chancery_container_memory_limit_bytes %d\nchancery_container_memory_used_bytes %d"
	diagnostic := func(code, severity, tenant string) string {
		return fmt.Sprintf("chancery_diagnostics_by_code{code=%q,severity=%q,tenant=%q} 1", code, severity, tenant)
	}
	const endpoints = `chancery_backend_ready_endpoints{tenant=%q,service_namespace="app",service_name="web"} %d`
	// responses has one 5xx response for each `successes` others. Zeros after GROWING multiply it.
	responses := func(series, successes string) string {
		return fmt.Sprintf("%[1]s,envoy_response_code_class=\"5\"} GROWING\n%[1]s,envoy_response_code_class=\"2\"} GROWING%s\n", series, successes[1:])
	}
	const route = `envoy_route_requests_total{route_kind="Ingress",route_namespace="app",route_name="web"`
	const listener = `envoy_http_downstream_rq_xx{envoy_http_conn_manager_prefix="ingress_http"`
	const connections = `envoy_cluster_upstream_cx_connect_fail{envoy_cluster_name=%[1]q} GROWING
envoy_cluster_upstream_cx_total{envoy_cluster_name=%[1]q} GROWING%s
chancery_ready 1`
	const overflow = `envoy_cluster_upstream_%s_overflow{envoy_cluster_name="web_app_80"} %s` + "\nchancery_ready 1"
	const served = `chancery_route_served{tenant=%q,route_namespace="app",route_name=%q} %d` + "\n"
	return []alertCase{
		{"PoolWithoutEnvoy", `chancery_pool_connected{pool=""} 0`, "the main pool"},
		{"PoolWithoutEnvoy", `chancery_pool_connected{pod="1"} 0` + "\n" + `chancery_pool_connected{pod="2"} 1`, ""},
		{"RoutesStopped", fmt.Sprintf(served+served, "deleted", "a", 1, "", "a", 0), "1 routes in namespace app"},
		{"RoutesStopped", fmt.Sprintf(served+served, "", "b", 1, "", "never", 0), ""},
		{"BackendConnectionsFail", fmt.Sprintf(connections, "web_app", ""), "backend web_app"},
		{"BackendConnectionsFail", fmt.Sprintf(connections, "web_app", "00"), ""},
		{"BackendConnectionsFail", fmt.Sprintf(connections, "xds_cluster", ""), ""},
		{"BackendAtLimit", fmt.Sprintf(overflow, "rq_active", "GROWING"), "Backend web_app_80"},
		{"BackendAtLimit", fmt.Sprintf(overflow, "rq_pending", "GROWING"), "Backend web_app_80"},
		{"BackendAtLimit", fmt.Sprintf(overflow, "cx", "GROWING"), "Backend web_app_80"},
		{"BackendAtLimit", fmt.Sprintf(overflow, "cx", "7"), ""},
		{"ModuleNotFetched", `chancery_module_candidate_refused{module="m",code="CH-WASM-001"} 1`, "module m is unreachable"},
		{"NotReady", "chancery_ready 0", "is not ready"},
		{"NotReady", "chancery_ready 1", ""},
		{"ConfigStale", "chancery_config_stale 1", "stored configuration"},
		{"ConfigStale", "chancery_config_stale 0", ""},
		{"APIServerUnavailable", "chancery_api_server_stale_seconds 6", "cannot read from the API server"},
		{"APIServerUnavailable", "chancery_api_server_stale_seconds 0", ""},
		{"PipelineStalled", "chancery_pipeline_busy_seconds 61", "applies no changes"},
		{"PipelineStalled", "chancery_pipeline_busy_seconds 59", ""},
		{"MemoryHigh", fmt.Sprintf(memory, 1000, 800), "uses 80% of its memory limit"},
		{"MemoryHigh", fmt.Sprintf(memory, 1000, 799), ""},
		{"MemoryHigh", fmt.Sprintf(memory, 0, 800), ""},
		{"ProxyDisconnected", "envoy_control_plane_connected_state 0\nchancery_ready 1", "has no connection"},
		{"ProxyDisconnected", "envoy_control_plane_connected_state 1\nchancery_ready 1", ""},
		{"ProxyDisconnected", "envoy_control_plane_connected_state 0", ""}, // another product's Envoy
		{"ConfigDiverged", `chancery_config_info{hash="a"} 1` + "\n" + `chancery_config_info{hash="b"} 1`, "publish 2 different"},
		{"ConfigDiverged", `chancery_config_info{hash="c",pod="1"} 1` + "\n" + `chancery_config_info{hash="c",pod="2"} 1`, ""},
		{"ConfigRejected", "chancery_xds_rejected_resources 3", "NACKed 3 resources"},
		{"ConfigRejected", "chancery_xds_rejected_resources 0", ""},
		{"ConfigErrors", "chancery_platform_errors 2", "reports 2 errors"},
		{"ConfigErrors", "chancery_platform_errors 0\n" + `chancery_diagnostics{severity="error"} 2`, ""},
		{"EnvoyRestarted", "chancery_envoy_restarts GROWING", "exited unexpectedly"},
		{"EnvoyRestarted", "chancery_envoy_restarts 3", ""},
		{"PolicyFailed", `chancery_policy_out_of_order{policy="t/p",tenant="t"} 1` + "\n" + `chancery_policy_results_total{tenant="t",result="error"} GROWING`, ""},
		{"PolicyFailed", `chancery_policy_unevaluated_objects{policy="p"} 6`, "Policy p cannot"},
		{"PolicyFailed", `chancery_policy_unevaluated_objects{policy="p"} 0` + "\n" + `chancery_policy_unevaluated_objects{policy="t/p",tenant="t"} 6`, ""},
		{"PolicyFailed", `chancery_policy_out_of_order{policy="p"} 1`, "Policy p cannot"},
		{"PolicyFailed", `chancery_policy_results_total{policy="p",result="timeout"} GROWING`, "Policy p cannot"},
		{"PolicyFailed", `chancery_policy_results_total{policy="p",result="error"} 7` + "\n" + `chancery_policy_results_total{policy="p",result="deny"} GROWING`, ""},
		{"ModuleFailed", `chancery_module_suspended{module="m"} 1`, "module m is"},
		{"ModuleFailed", `chancery_module_candidate_refused{module="m"} 1`, "module m is"},
		{"ModuleFailed", `chancery_module_suspended{module="m"} 0`, ""},
		{"AdmissionSkipped", "chancery_admission_skipped_reviews_total GROWING", "skipped reviews"},
		{"AdmissionSkipped", "chancery_admission_skipped_reviews_total 3", ""},
		{"AdmissionUnreached", diagnostic("CH-RUN-050", "warning", ""), "gets no reviews"},
		{"AdmissionUnreached", diagnostic("CH-RUN-070", "warning", ""), ""},
		{"RevisionHeld", `chancery_held_revisions{source="policies"} 1`, "a revision of policies"},
		{"RevisionHeld", `chancery_held_revisions{source="policies"} 0`, ""},
		{"ExceptionExpiring", exception(6), "PolicyException a/b"},
		{"ExceptionExpiring", exception(8), ""},
		{"ExceptionExpiring", exception(-1), ""},
		{"CertificateExpiring", expiry(13), "Secret app/tls"},
		{"CertificateExpiring", expiry(15), ""},
		{"CertificateExpired", expiry(-1) + "\n" + diagnostic("CH-TLS-005", "warning", ""), "Secret app/tls has expired"},
		{"TenantCertificateExpired", expiry(-1) + "\n" + diagnostic("CH-TLS-005", "warning", "t"), "of tenant t"},
		{"KeysNotFetched", diagnostic("CH-RUN-020", "warning", ""), "cannot be fetched"},
		{"KeysNotFetched", diagnostic("CH-RUN-020", "info", ""), ""},
		{"TenantKeysNotFetched", diagnostic("CH-RUN-020", "warning", "t"), "of tenant t"},
		{"TenantKeysNotFetched", diagnostic("CH-RUN-020", "info", "t"), ""},
		{"StateNotShared", diagnostic("CH-RUN-001", "warning", ""), ""},
		{"CertificateExpired", expiry(20) + "\n" + diagnostic("CH-TLS-005", "warning", ""), ""},
		{"TenantCertificateExpired", expiry(20) + "\n" + diagnostic("CH-TLS-001", "warning", "t"), ""},
		{"TenantNoReadyEndpoints", fmt.Sprintf(endpoints, "t", 1), ""},
		{"TenantRouteErrorRateHigh", responses(route+`,tenant="t"`, "100"), ""},
		{"ModuleNotFetched", `chancery_module_candidate_refused{module="m",code="CH-WASM-001"} 0`, ""},
		{"StateNotShared", diagnostic("CH-RUN-010", "warning", ""), "cannot share JWT keys"},
		{"NoReadyEndpoints", fmt.Sprintf(endpoints, "", 0), "Service app/web"},
		{"NoReadyEndpoints", fmt.Sprintf(endpoints, "", 1), ""},
		{"TenantNoReadyEndpoints", fmt.Sprintf(endpoints, "t", 0), "Service app/web"},
		{"RouteErrorRateHigh", responses(route, "1"), "Ingress app/web fails 50%"},
		{"RouteErrorRateHigh", strings.Replace(responses(route, "1"), `"5"`, `"grpc5"`, 1), "fails 50%"},
		{"RouteErrorRateHigh", strings.Replace(responses(route, "1"), `"5"`, `"0"`, 1), "fails 50%"},
		{"RouteErrorRateHigh", strings.Replace(responses(route, "1"), `"5"`, `"grpc4"`, 1), ""},
		{"RouteErrorRateHigh", responses(route, "100"), ""},
		{"TenantRouteErrorRateHigh", responses(route+`,tenant="t"`, "1"), "Ingress app/web fails 50%"},
		{"ErrorRateHigh", responses(listener, "1") + "chancery_ready 1", "50% of all requests"},
		{"ErrorRateHigh", responses(listener, "100") + "chancery_ready 1", ""},
		{"ErrorRateHigh", responses(listener, "1"), ""}, // another product's Envoy
	}
}

// prometheus is the port of a running Prometheus.
type prometheus int

// get decodes the data of an API response, and returns the error message of any other response.
func (p prometheus) get(path string, data any) string {
	r, err := http.Get(fmt.Sprintf("http://127.0.0.1:%d/api/v1/%s", p, path))
	if err != nil {
		return err.Error()
	}
	defer r.Body.Close()
	response := struct {
		Error string
		Data  any
	}{Data: data}
	if err := json.NewDecoder(r.Body).Decode(&response); err != nil {
		return err.Error()
	}
	return response.Error
}

// query returns the number of results that are not NaN.
func (p prometheus) query(expression string) (n int, problem string) {
	var data struct{ Result []struct{ Value [2]any } }
	problem = p.get("query?query="+url.QueryEscape(expression), &data)
	for _, r := range data.Result {
		if r.Value[1] != "NaN" {
			n++
		}
	}
	return n, problem
}

const monitoringDir = "../../../deploy/chart/monitoring/"

func monitoringFile(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(monitoringDir + name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// startPrometheus loads all alerts of the chart. It scrapes the job "gateway", and the further jobs.
func startPrometheus(t *testing.T, binary string, g *gateway, jobs string) prometheus {
	rules, _ := filepath.Abs(monitoringDir + "*alerts.yaml")
	config := fmt.Sprintf("global: {scrape_interval: 1s, evaluation_interval: 500ms}\nrule_files: [%q]\nscrape_configs:\n"+
		"- {job_name: gateway, static_configs: [{targets: ['127.0.0.1:%d']}]}\n", rules, g.health)
	dir, p := t.TempDir(), prometheus(porttest.Free(t, 1)[0])
	_, output := kubetest.Background(t, binary, "--config.file", writeTo(t, dir, "config.yaml", config+jobs),
		"--storage.tsdb.path", filepath.Join(dir, "data"), "--web.listen-address", fmt.Sprint("127.0.0.1:", p))
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("Prometheus:\n%s", output())
		}
	})
	return p
}

// dashboardQueries returns the queries of all panels, for the job "gateway" and the tenant "shop".
func dashboardQueries(t *testing.T) (queries []string) {
	var dashboard struct {
		Panels []struct{ Targets []struct{ Expr string } }
	}
	if err := json.Unmarshal([]byte(monitoringFile(t, "dashboard.json")), &dashboard); err != nil {
		t.Fatal(err)
	}
	variables := strings.NewReplacer("$namespace", ".*", "$job", "gateway", "$tenant", "shop", "$__rate_interval", "5m")
	for _, panel := range dashboard.Panels {
		for _, target := range panel.Targets {
			queries = append(queries, variables.Replace(target.Expr))
		}
	}
	return queries
}

// TestAlertsAndDashboardInPrometheus loads the rule files as they are. An alert is pending as soon as its expression holds.
func TestAlertsAndDashboardInPrometheus(t *testing.T) {
	t.Parallel()
	binary, cases := kubetest.Program(t, "prometheus", "prometheus"), alertCases(time.Now())
	var scrapes atomic.Int64
	targets := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		i, _ := strconv.Atoi(r.URL.Path[1:])
		fmt.Fprintln(w, strings.ReplaceAll(cases[i].series, "GROWING", fmt.Sprint(scrapes.Add(1))))
	}))
	defer targets.Close()
	ports := porttest.Free(t, 1)
	g := start(t, map[string]string{"all.yaml": join(clearTextListener(ports[0]), tenantWith("shop", "namespaces: [app], hosts: [shop.test]"),
		service("web", newBackend(t, "web", nil)), object("Mapping", "web", "hostname: shop.test, prefix: /flaky, rewrite: '', service: web, resolver: endpoint"))},
		"--traffic-attribution", "--tenancy=warn")

	jobs := ""
	for i := range cases {
		jobs += fmt.Sprintf("- {job_name: '%[1]d', metrics_path: /%[1]d, static_configs: [{targets: [%q]}]}\n", i, targets.Listener.Addr())
	}
	p, queries := startPrometheus(t, binary, g, jobs), dashboardQueries(t)
	tenantQueries := 0
	for _, query := range queries {
		if !strings.Contains(query, "envoy_tenant_") { // TestIncidents has the queries by route
			continue
		}
		tenantQueries++
		testenv.Eventually(t, "a value of "+query, func() bool {
			for _, path := range []string{"/flaky", "/absent"} {
				_, _ = sendRequest(t, "GET", fmt.Sprintf("http://127.0.0.1:%d%s", ports[0], path), "shop.test", nil)
			}
			time.Sleep(100 * time.Millisecond)
			n, _ := p.query(query)
			return n == 1
		})
	}
	if tenantQueries < 3 {
		t.Errorf("the dashboard has %d queries by tenant", tenantQueries)
	}
	for _, query := range queries {
		if _, problem := p.query(query); problem != "" {
			t.Errorf("%s: %s", query, problem)
		}
	}

	testenv.Eventually(t, "three scrapes of each target", func() bool {
		n, _ := p.query(`count_over_time((up{job!="gateway"} == 1)[5m:1s]) >= 3`)
		return n == len(cases)
	})
	var active struct {
		Alerts []struct{ Labels, Annotations map[string]string }
	}
	summaries := map[string]string{} // by job and alert
	testenv.Eventually(t, "all alerts are pending", func() bool {
		p.get("alerts", &active)
		for _, a := range active.Alerts {
			if job := a.Labels["job"]; job != "gateway" {
				summaries[job+" "+a.Labels["alertname"]] = a.Annotations["summary"]
			}
		}
		for i, c := range cases {
			if c.summary != "" && summaries[fmt.Sprint(i, " Chancery", c.alert)] == "" {
				return false
			}
		}
		return true
	})
	for i, c := range cases {
		if key := fmt.Sprint(i, " Chancery", c.alert); c.summary != "" {
			if !strings.Contains(summaries[key], c.summary) {
				t.Errorf("%s has the summary %q", c.alert, summaries[key])
			}
			delete(summaries, key)
		}
		if strings.HasSuffix(c.alert, "CertificateExpired") { // The earlier warning continues.
			delete(summaries, fmt.Sprint(i, " ChanceryCertificateExpiring"))
		}
	}
	if len(summaries) > 0 {
		t.Errorf("unexpected alerts, by the index of their case: %v", summaries)
	}
}
