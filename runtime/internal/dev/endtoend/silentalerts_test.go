package endtoend

import (
	"fmt"
	"maps"
	"regexp"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"
)

// This file has the timelines of the outages without a 5xx response.

// ofChancery marks the series as those of Chancery's Envoy, and not of another product's.
func ofChancery(series map[string]string) map[string]string {
	series["chancery_ready"] = "1x80"
	return series
}

// afterChange adds a change by the platform at the start of the incident.
func afterChange(series map[string]string) map[string]string {
	series[`chancery_last_change_timestamp_seconds{cause="platform"}`] = fmt.Sprintf("_x65 %dx15", 65*60)
	return ofChancery(series)
}

func changeTimelines() []timeline {
	// Before the incident, 600 handshakes a minute succeed on three listeners.
	handshakes := func(successes, failures, listeners int) map[string]string {
		return map[string]string{
			"envoy_listener_ssl_handshake":                  requests(600, successes),
			"envoy_listener_ssl_connection_error":           requests(0, failures),
			"envoy_listener_manager_total_listeners_active": fmt.Sprintf("3x64 %dx15", listeners),
		}
	}
	unusedListener := handshakes(600, 0, 2)
	page := []string{"HTTPSFails critical"}
	return []timeline{
		{"HTTPSFails", page, afterChange(handshakes(0, 600, 3))},
		{"HTTPSFails", page, afterChange(handshakes(0, 0, 2))},
		{"HTTPSFails", nil, afterChange(unusedListener)},
		{"HTTPSFails", nil, afterChange(handshakes(0, 0, 3))},       // The traffic has moved.
		{"HTTPSFails", nil, afterChange(handshakes(600, 30000, 3))}, // a scanner
		{"HTTPSFails", nil, ofChancery(handshakes(0, 600, 3))},
		{"WorseAfterChange", []string{"WorseAfterChange warning"}, afterChange(handshakes(420, 180, 3))},
		{"WorseAfterChange", []string{"WorseAfterChange warning - t0"}, afterChange(traffic(1, "4"))},
		{"WorseAfterChange", []string{"WorseAfterChange warning - t0"}, afterChange(traffic(1, "3"))},
		{"WorseAfterChange", nil, afterChange(traffic(0, "4"))},
		{"WorseAfterChange", nil, ofChancery(traffic(1, "4"))},
	}
}

func authTimelines() []timeline {
	// checks gives each team a backend with 600 checks a minute. During the incident, some fail and the rest have the given result.
	checks := func(teams, failures int, rest string) map[string]string {
		series := map[string]string{}
		for team := range teams {
			series[fmt.Sprintf(`chancery_route_served{tenant="t%d",route_namespace="n%[1]d",route_name="web"}`, team)] = "1x80"
			series[fmt.Sprintf(`chancery_backend_info{envoy_cluster_name="b%d",service_namespace="n%[1]d"}`, team)] = "1x80"
			series[fmt.Sprintf(`envoy_cluster_ext_authz_%s{envoy_cluster_name="b%d"}`, rest, team)] = requests(600, 600-failures)
			series[fmt.Sprintf(`envoy_cluster_ext_authz_error{envoy_cluster_name="b%d"}`, team)] = requests(0, failures)
		}
		return ofChancery(series)
	}
	withoutTenants := checks(3, 600, "ok")
	maps.DeleteFunc(withoutTenants, func(name, _ string) bool { return strings.HasPrefix(name, "chancery_route_served") })
	lockedOut := checks(3, 600, "ok")
	maps.Copy(lockedOut, traffic(3, "4"))
	const page = "AuthServerFails critical"
	return []timeline{
		{"AuthServerFails", []string{page}, checks(3, 600, "ok")},
		{"AuthServerFails", []string{page}, withoutTenants},
		{"AuthServerFails", []string{page, "TeamsLockedOut critical"}, lockedOut}, // Only Alertmanager inhibits a page.
		{"AuthServerFails", nil, checks(3, 24, "ok")},
		{"AuthChecksFail", []string{"AuthChecksFail warning tenant t0", "AuthChecksFail warning tenant t1"}, checks(2, 600, "ok")},
		{"AuthChecksFail", nil, checks(1, 24, "denied")},
	}
}

func limitTimelines() []timeline {
	const (
		pressure    = "envoy_overload_envoy_resource_monitors_fixed_heap_pressure"
		resets      = "envoy_envoy_overload_actions_reset_high_memory_stream_count"
		rejections  = "envoy_http_downstream_rq_overload_close"
		connections = "envoy_listener_downstream_global_cx_overflow"
		timeouts    = "envoy_http_downstream_rq_idle_timeout"
		// Both bursts are in minute 73. The counter of the first one did not exist before.
		firstBurst, laterBurst = "_x73 188x7", "5x72 188x7"
	)
	const page, warning = "EnvoyAtLimit critical", "EnvoyShedsLoad warning"
	only := func(name, values string) map[string]string { return ofChancery(map[string]string{name: values}) }
	return []timeline{
		{"EnvoyAtLimit", []string{page}, only(connections, requests(0, 60))},
		{"EnvoyAtLimit", []string{page, warning}, only(rejections, requests(0, 60))},
		{"EnvoyAtLimit", []string{page, warning}, only("envoy_listener_downstream_cx_overload_reject", requests(0, 60))},
		{"EnvoyAtLimit", []string{warning}, only(rejections, laterBurst)},
		{"EnvoyAtLimit", nil, map[string]string{connections: requests(0, 60), rejections: requests(0, 60)}}, // another product's Envoy
		{"EnvoyShedsLoad", []string{warning}, only(resets, requests(0, 60))},
		{"EnvoyShedsLoad", []string{warning}, only(resets, firstBurst)},
		{"EnvoyShedsLoad", nil, only(resets, "188x80")},
		{"EnvoyShedsLoad", nil, only(resets, "_x73 0x7")},
		{"EnvoyShedsLoad", []string{warning}, only(pressure, "40x64 83x15")},
		{"EnvoyShedsLoad", nil, only(pressure, "79x80")},
		{"EnvoyShedsLoad", nil, only(pressure, "40x72 90 40x7")},
		{"EnvoyShedsLoad", nil, only(pressure, "_x75 90x5")},
		{"EnvoyShedsLoad", []string{warning}, ofChancery(map[string]string{pressure: "40x72 90 40x7", timeouts: firstBurst})},
		{"EnvoyShedsLoad", nil, ofChancery(map[string]string{pressure: "40x80", timeouts: requests(60, 60)})},
		// A peak between two scrapes leaves only a jump of the idle timeouts.
		{"EnvoyShedsLoad", []string{warning}, ofChancery(map[string]string{pressure: "40x80", timeouts: firstBurst})},
		{"EnvoyShedsLoad", []string{warning}, only(timeouts, laterBurst)},
		{"EnvoyShedsLoad", []string{warning}, only(timeouts, "0+2x72 300+2x7")},
		{"EnvoyShedsLoad", nil, only(timeouts, "5x72 9x7")},
		{"EnvoyShedsLoad", nil, only(timeouts, "188x80")},
		{"EnvoyShedsLoad", nil, only(timeouts, "_x74 60+60x6")},   // a new pod with ordinary timeouts
		{"EnvoyShedsLoad", nil, only(timeouts, "0x73 60+60x6")},   // a backend begins to hang
		{"EnvoyShedsLoad", nil, only(timeouts, "0+60x70 4200x9")}, // and recovers
		{"EnvoyShedsLoad", nil, only(timeouts, "0+60x73 0+60x6")}, // Envoy restarts
		{"EnvoyShedsLoad", []string{warning}, only(timeouts, "500x72 188x7")},
		// Prometheus is new, or has missed some scrapes.
		{"EnvoyShedsLoad", nil, map[string]string{"chancery_ready": "_x73 1x7", timeouts: firstBurst}},
		{"EnvoyShedsLoad", nil, map[string]string{"chancery_ready": "1x64 _x8 1x7", timeouts: "0+60x64 _x8 4380+60x7"}},
	}
}

func lostHostTimelines() []timeline {
	// lost has one Secret's losses in several namespaces, on two pods.
	lost := func(tenant, secret string, namespaces int) map[string]string {
		series := map[string]string{}
		for namespace := range namespaces {
			for pod := range 2 {
				const gauge = `chancery_certificate_lost_hosts{tenant=%q,secret=%q,route_namespace="n%d",pod="%d"}`
				series[fmt.Sprintf(gauge, tenant, secret, namespace, pod)] = "_x65 4x15"
			}
		}
		return series
	}
	twoSecrets := lost("", "edge/a", 2)
	maps.Copy(twoSecrets, lost("", "edge/b", 2))
	const alert = "CertificateLostHosts"
	return []timeline{
		{alert, []string{alert + " critical"}, lost("", "edge/a", 3)},
		{alert, []string{alert + " warning"}, twoSecrets},
		{alert, []string{alert + " warning tenant t"}, lost("t", "app/a", 3)},
		{alert, nil, map[string]string{`chancery_certificate_lost_hosts{secret="edge/a",route_namespace="n"}`: "_x65 1x4 stale"}},
	}
}

func TestPagesAreNotSuppressedAndAdviseNoBlindUndo(t *testing.T) {
	t.Parallel()
	var file struct {
		Groups []struct {
			Rules []struct {
				Alert, Expr         string
				Labels, Annotations map[string]string
			}
		}
	}
	if err := yaml.Unmarshal([]byte(monitoringFile(t, "alerts.yaml")), &file); err != nil {
		t.Fatal(err)
	}
	suppression := regexp.MustCompile(`unless( on \([^)]*\))? ALERTS`)
	undo := regexp.MustCompile(`(?i)undo|rollback|earlier version`)
	for _, rule := range file.Groups[0].Rules {
		if rule.Labels["severity"] == "critical" && suppression.MatchString(rule.Expr) {
			t.Errorf("another alert suppresses %s", rule.Alert)
		}
		text := rule.Annotations["summary"] + rule.Annotations["description"]
		if undo.MatchString(text) && !strings.Contains(text, "matches the start") {
			t.Errorf("%s advises an undo without comparing the times: %s", rule.Alert, text)
		}
	}
}
