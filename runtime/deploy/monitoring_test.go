package deploy_test

import (
	"strings"
	"testing"
)

func TestRouteMetricsAndTenantAlertsAreOptIn(t *testing.T) {
	t.Parallel()
	for values, want := range map[string]bool{
		"metrics: {prometheusRule: {enabled: true}}":                                           false,
		"{routeMetrics: true, metrics: {prometheusRule: {enabled: true, tenantAlerts: true}}}": true,
	} {
		text := asJSON(t, rendered(t, "edge", "edge", values))
		for part, want := range map[string]bool{"ChanceryNoReadyEndpoints": true, "ChanceryTenantNoReadyEndpoints": want, "CHANCERY_ROUTE_METRICS": want} {
			if strings.Contains(text, part) != want {
				t.Errorf("with %s, the manifests have %s: want %t", values, part, want)
			}
		}
	}
}

func TestAlertsNameTheReleasesWorkloadAndRunbooks(t *testing.T) {
	t.Parallel()
	const values = "{mode: split, metrics: {dashboard: {url: 'https://grafana.test/d/c'}, prometheusRule: {enabled: true, tenantAlerts: true, runbookURL: 'https://wiki.test/alerts'}}}"
	all := rendered(t, "edge", "edge", values)
	rules := asJSON(t, find(t, all, "PrometheusRule", "edge-chancery").Object)
	expectText(t, rules, "exec deploy/edge-chancery-control-plane -- chancery status", "https://wiki.test/alerts#chancerytenantrequestsfail")
	if alerts, links := strings.Count(rules, `"alert":`), strings.Count(rules, `"runbook_url":"https://wiki.test/alerts#`); alerts != links {
		t.Errorf("%d of %d alerts link to the runbooks", links, alerts)
	}
	expectText(t, asJSON(t, all), `{"name":"CHANCERY_DASHBOARD_URL","value":"https://grafana.test/d/c"}`)
}
