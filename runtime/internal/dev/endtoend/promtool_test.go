package endtoend

import (
	"encoding/json"
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
)

// timeline is the history of one installation, at one sample a minute. An incident starts in minute 65, and the alerts are read in minute 75.
type timeline struct {
	// alert is the rule under test, and firing the "name severity audience tenant" of all alerts that must fire.
	alert  string
	firing []string
	// series has values in promtool's notation.
	series map[string]string
}

const alertMinute = 75

// requests returns a counter that grows by these amounts a minute before and during the incident.
func requests(before, during int) string {
	return fmt.Sprintf("0+%dx64 %d+%dx15", before, 64*before+during, during)
}

// traffic gives each of six teams successes. The first `affected` of them get another class during the incident.
func traffic(affected int, class string) map[string]string {
	series := map[string]string{}
	for team := range 6 {
		const counter = `envoy_tenant_requests_total{tenant="t%d",envoy_response_code_class=%q}`
		series[fmt.Sprintf(counter, team, "2")] = requests(600, 600)
		if team < affected {
			series[fmt.Sprintf(counter, team, "2")] = requests(600, 0)
			series[fmt.Sprintf(counter, team, class)] = requests(0, 600)
		}
	}
	return series
}

func timelines() []timeline {
	const served = `chancery_route_served{tenant="t",route_namespace="app",route_name="web"}`
	const byTeam = `chancery_route_stopped{tenant="t",route_namespace="app",route_name="web",cause="team"}`
	const byPlatform = `chancery_route_stopped{tenant="t",route_namespace="app",route_name="web",cause="platform"}`
	const stops, fromIncident = "1x64 0x15", "_x65 1x15"
	const page, teamWarning = "RoutesStopped critical - t", "TenantRoutesStopped warning tenant t"
	withBackend := func(series map[string]string) map[string]string {
		series[served] = "1x80"
		series["chancery_ready"] = "1x80"
		series[`chancery_backend_info{envoy_cluster_name="web_app_80",service_namespace="app"}`] = "1x80"
		return series
	}
	return slices.Concat(changeTimelines(), authTimelines(), limitTimelines(), lostHostTimelines(), []timeline{
		{"MostRequestsFail", []string{"MostRequestsFail critical"}, traffic(3, "5")},
		{"MostRequestsFail", []string{"TenantRequestsFail warning tenant t0", "TenantRequestsFail warning tenant t1"}, traffic(2, "5")},
		{"TenantRequestsFail", []string{"TenantRequestsFail warning tenant t0"}, traffic(1, "0")},
		{"TenantRequestsFail", nil, traffic(1, "3")},
		{"TeamsLockedOut", []string{"TeamsLockedOut critical"}, traffic(3, "4")},
		{"TeamsLockedOut", nil, traffic(2, "4")},
		{"RoutesStopped", []string{page}, map[string]string{served: stops, byPlatform: fromIncident}},
		{"RoutesStopped", []string{page}, map[string]string{served: stops, byPlatform: fromIncident, byTeam: fromIncident}},
		// The team's own stop has ended, and no pod saw the next one.
		{"TenantRoutesStopped", []string{page}, map[string]string{served: "1x29 0x9 1x24 0x15", byTeam: "_x30 1x9 stale"}},
		{"TenantRoutesStopped", []string{teamWarning}, map[string]string{served: stops, byTeam: fromIncident}},
		// The pod that saw the stop is replaced.
		{"TenantRoutesStopped", []string{teamWarning}, map[string]string{served: "1x29 0x50", byTeam: "_x30 1x9 stale"}},
		{"BackendAtLimit", []string{"BackendAtLimit warning tenant t"}, withBackend(map[string]string{
			`envoy_cluster_upstream_cx_overflow{envoy_cluster_name="web_app_80"}`: requests(0, 60)})},
		{"BackendConnectionsFail", []string{"BackendConnectionsFail warning tenant t"}, withBackend(map[string]string{
			`envoy_cluster_upstream_cx_connect_fail{envoy_cluster_name="web_app_80"}`: requests(0, 60),
			`envoy_cluster_upstream_cx_total{envoy_cluster_name="web_app_80"}`:        requests(60, 60)})},
		{"NotReady", []string{"NotReady warning"}, map[string]string{`chancery_ready{pod="a"}`: stops, `chancery_ready{pod="b"}`: "1x80"}},
		{"NotReady", []string{"NotReady critical"}, map[string]string{`chancery_ready{pod="a"}`: stops, `chancery_ready{pod="b"}`: stops}},
		{"PodDown", []string{"PodDown warning"}, map[string]string{"up": stops, "chancery_ready": "1x80"}},
		{"PodDown", nil, map[string]string{"up": stops}}, // another product's pod
		{"PodsMissing", []string{"PodsMissing critical"}, map[string]string{"chancery_ready": "1x64 stale"}},
		{"PodsMissing", nil, map[string]string{`chancery_ready{pod="old"}`: "1x64 stale", `chancery_ready{pod="new"}`: fromIncident}},
	})
}

// promtoolRun collects series and expectations. They share one run, in which each installation has a namespace.
type promtoolRun struct {
	series, expectations []map[string]any
	fired, stayedQuiet   map[string]bool
}

func (r *promtoolRun) addSeries(namespace, series, values string) {
	name, labels, _ := strings.Cut(strings.TrimSuffix(series, "}"), "{")
	r.series = append(r.series, map[string]any{"series": fmt.Sprintf("%s{namespace=%q,%s}", name, namespace, labels), "values": values})
}

// expect requires exactly these alerts among those that the selector matches. Each has the values of its first labels, with "-" for none.
func (r *promtoolRun) expect(alert, selector string, labels []string, firing ...string) {
	samples, fires := []map[string]any{}, false
	for _, text := range firing {
		var pairs []string
		for i, value := range strings.Fields("Chancery" + text) {
			if value != "-" {
				pairs = append(pairs, fmt.Sprintf("%s=%q", labels[i], value))
			}
		}
		samples = append(samples, map[string]any{"labels": "{" + strings.Join(pairs, ",") + "}", "value": 1})
		fires = fires || strings.Fields(text)[0] == alert
	}
	r.fired[alert] = r.fired[alert] || fires
	r.stayedQuiet[alert] = r.stayedQuiet[alert] || !fires
	expression := fmt.Sprintf(`group by (%s) (ALERTS{alertstate="firing",%s})`, strings.Join(labels, ","), selector)
	r.expectations = append(r.expectations, map[string]any{"expr": expression, "eval_time": fmt.Sprint(alertMinute, "m"), "exp_samples": samples})
}

// addScrapes repeats the scrape of a case.
func (r *promtoolRun) addScrapes(namespace string, c alertCase) {
	for line := range strings.Lines(strings.TrimSpace(c.series)) {
		series, value, _ := strings.Cut(strings.TrimSpace(line), " ")
		values := value + "x80"
		if factor, grows := strings.CutPrefix(value, "GROWING"); grows {
			values = "0+60" + factor + "x80"
		}
		r.addSeries(namespace, series, values)
	}
	var firing []string
	if c.summary != "" {
		firing = append(firing, c.alert)
	}
	r.expect(c.alert, fmt.Sprintf(`namespace=%q,alertname="Chancery%s"`, namespace, c.alert), []string{"alertname"}, firing...)
}

func TestEachAlertFiresAndStaysQuietInPromtool(t *testing.T) {
	t.Parallel()
	promtool := kubetest.Program(t, "promtool", "promtool")
	r := &promtoolRun{fired: map[string]bool{}, stayedQuiet: map[string]bool{}}
	for i, c := range alertCases(time.Unix(60*alertMinute, 0)) {
		r.addScrapes(fmt.Sprint("scrape", i), c)
	}
	labels := []string{"alertname", "severity", "audience", "tenant"}
	for i, line := range timelines() {
		namespace := fmt.Sprint("timeline", i)
		for series, values := range line.series {
			r.addSeries(namespace, series, values)
		}
		r.expect(line.alert, fmt.Sprintf("namespace=%q", namespace), labels, line.firing...)
	}
	// This alert has no namespace, so each webhook's name stands for a case.
	const failOpen, rejection = `apiserver_admission_webhook_fail_open_count{name=%q}`, `apiserver_admission_webhook_rejection_count{name=%q,error_type=%q}`
	r.addSeries("", fmt.Sprintf(failOpen, "admission.chancery.dev"), "_x65 1x15")
	r.addSeries("", fmt.Sprintf(rejection, "teams.admission.chancery.dev", "calling_webhook_error"), "_x65 1x15")
	r.addSeries("", fmt.Sprintf(failOpen, "again.admission.chancery.dev"), "3x64 4x15")
	r.addSeries("", fmt.Sprintf(failOpen, "earlier.admission.chancery.dev"), "3x80")
	r.addSeries("", fmt.Sprintf(rejection, "denying.admission.chancery.dev", "no_error"), requests(0, 60))
	r.addSeries("", fmt.Sprintf(failOpen, "other.example.com"), "_x65 1x15")
	r.expect("WebhookUnreachable", `name=~"(teams.|again.)?admission.chancery.dev"`, []string{"alertname", "name"},
		"WebhookUnreachable admission.chancery.dev", "WebhookUnreachable teams.admission.chancery.dev", "WebhookUnreachable again.admission.chancery.dev")
	// Kubernetes 1.38 has each counter under two names, and later versions only under the new one.
	renamed := strings.NewReplacer("_count{", "_total{").Replace
	r.addSeries("", renamed(fmt.Sprintf(failOpen, "new-open.admission.chancery.dev")), "_x65 1x15")
	r.addSeries("", renamed(fmt.Sprintf(rejection, "new-closed.admission.chancery.dev", "calling_webhook_error")), "3x64 4x15")
	r.addSeries("", renamed(fmt.Sprintf(failOpen, "again.admission.chancery.dev")), "3x64 4x15")
	r.addSeries("", renamed(fmt.Sprintf(failOpen, "earlier.admission.chancery.dev")), "3x80")
	r.expect("WebhookUnreachable", `name=~"new-.*"`, []string{"alertname", "name"},
		"WebhookUnreachable new-open.admission.chancery.dev", "WebhookUnreachable new-closed.admission.chancery.dev")
	r.expect("WebhookUnreachable", `name=~"(earlier|denying|other).*"`, []string{"alertname", "name"})

	files, _ := filepath.Glob(monitoringDir + "*alerts.yaml")
	for i := range files {
		files[i], _ = filepath.Abs(files[i])
	}
	test, err := json.Marshal(map[string]any{"rule_files": files, "evaluation_interval": "1m", "group_eval_order": []string{"chancery", "chancery-tenants"},
		"tests": []any{map[string]any{"interval": "1m", "input_series": r.series, "promql_expr_test": r.expectations}}})
	if err != nil {
		t.Fatal(err)
	}
	if out, err := exec.CommandContext(t.Context(), promtool, "test", "rules", writeTo(t, t.TempDir(), "test.json", string(test))).CombinedOutput(); err != nil {
		t.Errorf("promtool: %v\n%s", err, out)
	}
	for _, name := range regexp.MustCompile(`alert: Chancery(\w+)`).FindAllStringSubmatch(monitoringFile(t, "alerts.yaml")+monitoringFile(t, "tenant-alerts.yaml"), -1) {
		if !r.fired[name[1]] || !r.stayedQuiet[name[1]] {
			t.Errorf("%s needs a case in which it fires, and one in which it does not", name[1])
		}
	}
}
