package endtoend

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	prom "github.com/prometheus/client_golang/prometheus"

	"github.com/chancery-gateway/chancery/runtime/internal/server/auditlog"
	running "github.com/chancery-gateway/chancery/runtime/internal/server/gateway"
	"github.com/chancery-gateway/chancery/runtime/internal/server/webhook"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

func TestMonitoring(t *testing.T) {
	p := porttest.Free(t, 3)
	modules, policies := t.TempDir(), t.TempDir()
	put(t, filepath.Join(modules, "page.wasm"), pageModule("1.0.0", "text", nil))
	put(t, filepath.Join(policies, "p.rego"), []byte("package chancery.admission.p\n\ndeny contains \"denied\" if input.object.metadata.name == \"denied\"\n"))
	g := start(t, map[string]string{"all.yaml": join(clearTextListener(p[0]), newTestCA(t).secret("tls", "a.test"),
		object("Listener", "tls", fmt.Sprintf("port: %d, protocol: HTTPS, securityModel: XFP, hostBinding: {namespace: {from: ALL}}", p[1])),
		object("Host", "a", "hostname: a.test, tlsSecret: {name: tls}"), service("pods", &backend{port: 9}),
		"{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: c}, spec: {controllerName: chancery.dev/gateway-controller}}\n",
		v1Object("Gateway", "g", fmt.Sprintf("gatewayClassName: c, listeners: [{name: http, port: %d, protocol: HTTP}]", p[2])),
		`{apiVersion: chancery.dev/v1alpha1, kind: PolicyException, metadata: {name: x, namespace: default},
 spec: {policy: p, target: {kind: Mapping, namespace: app, name: denied}, owner: anna, reason: test, expires: "2099-01-01T00:00:00Z"}}`+"\n",
		object("Mapping", "tagged", `hostname: a.test, prefix: /a/, method: PUT, precedence: 2, service: "127.0.0.1:9", cluster_tag: tag-1`),
		object("Mapping", "dark", `hostname: a.test, prefix: /pods/, service: "127.0.0.1:10", weight: 0`),
		object("Mapping", "pods", "hostname: a.test, prefix: /pods/, service: pods.app, resolver: endpoint"),
	)}, "--modules", modules, "--policies", policies, "--max-withdrawn-percent", "50")
	scrape := func(query string) string { _, text := getLocal(t, g.health, "/metrics"+query); return text }

	t.Run("diagnostics JSON", func(t *testing.T) {
		var v running.Overview
		_, text := getLocal(t, g.health, "/ambassador/v0/diag/?json=true")
		if err := json.Unmarshal([]byte(text), &v); err != nil {
			t.Fatal(err)
		}
		for _, name := range []string{"cluster_tag_1_127_0_0_1_9_app", "cluster_pods_app_app"} {
			if c := v.Clusters[name]; c == nil || fmt.Sprint(c.Targets) != "[{127.0.0.1 9}]" {
				t.Errorf("cluster_info[%s] is %+v in %v", name, c, v.Clusters)
			}
		}
		if !slices.ContainsFunc(v.Routes, func(r running.RouteInfo) bool {
			return fmt.Sprintln(r.Key, r.Source, r.Method, r.Rewrite, r.Precedence, r.Clusters) == "http://a.test/a/ tagged.app.1 PUT / 2 [{cluster_tag_1_127_0_0_1_9_app 127.0.0.1:9 100 }]\n"
		}) {
			t.Errorf("route_info is %+v", v.Routes)
		}
		if !slices.ContainsFunc(v.Routes, func(r running.RouteInfo) bool {
			return fmt.Sprintln(r.Key, r.Source, r.Clusters) == "http://a.test/pods/ dark.app.1 [{cluster_127_0_0_1_10_app 127.0.0.1:10 0 }]\n"
		}) {
			t.Errorf("route_info lacks the canary of weight 0: %+v", v.Routes)
		}
	})
	t.Run("gzip and usedonly", func(t *testing.T) {
		for accept, want := range map[string]string{"br, gzip;q=0.5": "gzip", "gzip; q=0": "", "identity": ""} {
			got, err := sendRequest(t, http.MethodGet, fmt.Sprintf("http://127.0.0.1:%d/metrics", g.health), "", nil, "Accept-Encoding", accept)
			if err != nil || got.header.Get("Content-Encoding") != want {
				t.Errorf("Accept-Encoding %q: %v, %v", accept, got.header, err)
			}
		}
		const unused = "\nenvoy_cluster_upstream_rq_retry_overflow"
		if used := scrape("?usedonly"); strings.Contains(used, unused) || !strings.Contains(used, "\nenvoy_server_live") || !strings.Contains(scrape(""), unused) {
			t.Error("usedonly does not select the used statistics")
		}
	})
	t.Run("errors and the configuration hash", func(t *testing.T) {
		before := scrape("?envoy=false")
		hash := regexp.MustCompile(`hash="\w{16}"`).FindString(before)
		if hash == "" || !strings.Contains(before, "\nambassador_diagnostics_errors 0\n") {
			t.Fatal(before)
		}
		g.write("more.yaml", join(object("Mapping", "bad", `hostname: a.test, prefix: /bad/, service: "a:b"`),
			object("Mapping", "more", `hostname: a.test, prefix: /more/, service: "127.0.0.1:9"`)))
		testenv.Eventually(t, "the metrics change", func() bool {
			text := scrape("?envoy=false")
			return !strings.Contains(text, hash) && !strings.Contains(text, "\nambassador_diagnostics_errors 0\n")
		})
	})
	t.Run("every series of the dashboard, the alerts and the manual exists", func(t *testing.T) {
		put(t, filepath.Join(modules, "page.wasm"), []byte("not Wasm"))
		testenv.Eventually(t, "the new version is rejected", func() bool { return strings.Contains(scrape("?envoy=false"), "\nchancery_module_candidate_refused") })
		text := scrape("")
		reference, _ := os.ReadFile("../../../../docs/reference/metrics.md")
		for _, m := range regexp.MustCompile(`# TYPE (chancery_\w+)`).FindAllStringSubmatch(text, -1) {
			if !strings.Contains(string(reference), "`"+m[1]+"`") {
				t.Errorf("docs/reference/metrics.md lacks %s; add its collector to TestReferencePages and run `make generate`", m[1])
			}
		}
		// The admission webhook and the audit record need a cluster, so their series come from new collectors.
		registry := prom.NewRegistry()
		registry.MustRegister(webhook.NewMeasures(&webhook.Trial{}), auditlog.New(nil, "").Dropped)
		families, err := registry.Gather()
		if err != nil {
			t.Fatal(err)
		}
		for _, family := range families {
			text += family.GetName() + " 0\n"
		}
		text += "chancery_route_stopped 1\n"          // No route has stopped here. The guide to incidents shows the series.
		text += "chancery_certificate_lost_hosts 1\n" // The test of a replaced wildcard certificate reads it.
		for _, file := range []string{"../../../deploy/chart/monitoring/alerts.yaml", "../../../deploy/chart/monitoring/dashboard.json", "../../../../docs/reference/monitoring.md"} {
			content, err := os.ReadFile(file)
			names := regexp.MustCompile(`\b(chancery|ambassador|envoy_http|envoy_server|envoy_control|envoy_response)_\w+`).FindAllString(string(content), -1)
			if err != nil || len(names) == 0 {
				t.Fatalf("%s has no series: %v", file, err)
			}
			for _, name := range names {
				if !strings.Contains(text, "\n"+name+" ") && !strings.Contains(text, "\n"+name+"{") && !strings.Contains(text, name+`="`) {
					t.Errorf("%s uses %s, which is neither a series nor a label", file, name)
				}
			}
		}
	})
}
