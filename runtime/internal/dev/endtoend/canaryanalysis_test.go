package endtoend

import (
	"fmt"
	"math"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/runtime/internal/dev/guidetest"
	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

// analyze returns the only value that a query of the canary guide has for a Service, or NaN.
func (p prometheus) analyze(query, service string) float64 {
	query = strings.NewReplacer("{{ namespace }}", "app", "{{ service }}-canary", service, "{{ interval }}", "2m",
		"{{args.namespace}}", "app", "{{args.service}}", service).Replace(query)
	var data struct{ Result []struct{ Value [2]any } }
	if p.get("query?query="+url.QueryEscape(query), &data) != "" || len(data.Result) != 1 {
		return math.NaN()
	}
	value, err := strconv.ParseFloat(fmt.Sprint(data.Result[0].Value[1]), 64)
	if err != nil {
		return math.NaN()
	}
	return value
}

func TestGuideQueriesTellAFailingCanaryFromItsPrimary(t *testing.T) {
	t.Parallel()
	for _, deferred := range []bool{false, true} {
		t.Run(fmt.Sprint("defer-backend-stats=", deferred), func(t *testing.T) {
			t.Parallel()
			checkCanaryQueries(t, deferred)
		})
	}
}

func checkCanaryQueries(t *testing.T, deferred bool) {
	binary, port := kubetest.Program(t, "prometheus", "prometheus"), porttest.Free(t, 1)[0]
	failing := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		time.Sleep(600 * time.Millisecond)
		w.WriteHeader(http.StatusInternalServerError)
	}))
	defer failing.Close()
	healthy := newBackend(t, "primary", nil)
	const manifest = "apiVersion: gateway.networking.k8s.io/v1\nkind: %s\nmetadata: {name: %s}\nspec: {%s}\n"
	g := start(t, map[string]string{"all.yaml": join(
		service("my-app-primary", healthy), service("my-app-idle", healthy),
		service("my-app-canary", &backend{port: failing.Listener.Addr().(*net.TCPAddr).Port}),
		fmt.Sprintf(manifest, "GatewayClass", "c", "controllerName: chancery.dev/gateway-controller"),
		fmt.Sprintf(manifest, "Gateway", "g, namespace: app", fmt.Sprintf("gatewayClassName: c, listeners: [{name: l, protocol: HTTP, port: %d}]", port)),
		fmt.Sprintf(manifest, "HTTPRoute", "r, namespace: app", "parentRefs: [{name: g}], rules: [{backendRefs: "+
			"[{name: my-app-primary, port: 80}, {name: my-app-canary, port: 80}, {name: my-app-idle, port: 80, weight: 0}]}]"))},
		fmt.Sprint("--defer-backend-stats=", deferred))
	// The second job repeats the mapping, as another replica does.
	p := startPrometheus(t, binary, g, fmt.Sprintf("- {job_name: replica, static_configs: [{targets: ['127.0.0.1:%d']}]}\n", g.health))

	guide := guidetest.Find(t, guidetest.ReadAll(t, "../../../.."), "canary")
	for _, file := range []string{"flagger.yaml", "rollout.yaml"} {
		queries := regexp.MustCompile(`query: \|\n((?: {4}.*\n)+)`).FindAllStringSubmatch(guide.File(t, file), -1)
		if len(queries) != 2 {
			t.Fatalf("%s has %d queries", file, len(queries))
		}
		success, latency := queries[0][1], queries[1][1]
		testenv.Eventually(t, "the queries of "+file+" show the failure", func() bool {
			if _, err := sendRequest(t, "GET", fmt.Sprintf("http://127.0.0.1:%d/", port), "shop.test", nil); err != nil {
				return false
			}
			canaryFails := p.analyze(success, "my-app-canary") == 0 && p.analyze(latency, "my-app-canary") > 500
			// A busy machine can delay any request, so the primary's latency has no upper bound.
			return canaryFails && p.analyze(success, "my-app-primary") >= 99 && p.analyze(latency, "my-app-primary") >= 0
		})
		for _, query := range []string{success, latency} {
			if value := p.analyze(query, "my-app-idle"); !math.IsNaN(value) {
				t.Errorf("a Service without requests has the value %v of %s", value, query)
			}
		}
	}
	testenv.Eventually(t, "both jobs map the canary's cluster", func() bool {
		n, _ := p.query(`chancery_backend_info{envoy_cluster_name="my_app_canary_app_80",service_name="my-app-canary",service_port="80"} == 1`)
		return n == 2
	})

	// The shipped alerts use these counters.
	stats := g.envoy("/stats")
	for _, counter := range []string{"upstream_cx_total", "upstream_cx_connect_fail", "upstream_cx_overflow", "upstream_rq_pending_overflow"} {
		ofUsed := strings.Contains(stats, "cluster.my_app_canary_app_80."+counter+":")
		ofIdle := strings.Contains(stats, "cluster.my_app_idle_app_80."+counter+":")
		if !ofUsed || ofIdle == deferred {
			t.Errorf("%s exists for the used backend: %t, and for the idle one: %t", counter, ofUsed, ofIdle)
		}
	}
}
