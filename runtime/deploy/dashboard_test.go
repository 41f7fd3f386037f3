package deploy_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/google/go-containerregistry/pkg/registry"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
	"github.com/chancery-gateway/chancery/wasm/source"
	"github.com/chancery-gateway/chancery/wasm/wasmtest"
)

// monitoredSite adds a certificate, a Wasm module, and routes that a guard rejects, whose backend is down, and that were never served.
const monitoredSite = `
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: secure, namespace: chancery},
 spec: {gatewayClassName: chancery, listeners: [{name: https, port: 443, protocol: HTTPS, tls: {certificateRefs: [{name: tls}]}}]}}
---
{apiVersion: chancery.dev/v1alpha1, kind: Translator, metadata: {name: idle, namespace: chancery},
 spec: {source: {image: %q}, grant: {phases: %s, reads: ["*"], writes: [{kind: "*"}], namespaces: ["*"]}}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: office, namespace: shop},
 spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: office}], ipAllow: [192.0.2.0/24]}}
---
{apiVersion: v1, kind: Service, metadata: {name: down, namespace: shop}, spec: {ports: [{port: 80}]}}
---
`

func shopRoute(name, gateway, backend string) string {
	return fmt.Sprintf(`
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: %s, namespace: shop},
 spec: {parentRefs: [{name: %s, namespace: chancery}], hostnames: [shop.example.com],
  rules: [{matches: [{path: {value: /%[1]s}}], backendRefs: [{name: %[3]s, port: 80}]}]}}`, name, gateway, backend)
}

func (c *splitCluster) addMonitoredSite() {
	server := httptest.NewServer(registry.New(registry.Logger(log.New(io.Discard, "", 0))))
	c.t.Cleanup(server.Close)
	module := wasmtest.Guest{Manifest: wasmtest.Manifest(), Answer: `{"operations":[]}`}
	image := &source.Registry{Reference: fmt.Sprint(server.Listener.Addr(), "/idle:1")}
	_, err := image.Push(c.t.Context(), &source.Artifact{Module: module.Bytes()})
	c.check(err)
	cert, key := testenv.Certificate{Names: []string{"shop.example.com"}}.Issue()
	c.client.Apply(fmt.Sprintf(issuedSecret, "tls", "chancery", cert, key))
	c.client.Apply(fmt.Sprintf(monitoredSite, image.Reference, asJSON(c.t, module.Manifest.Phases)) +
		strings.ReplaceAll(fmt.Sprintf(shopEndpoints, porttest.Free(c.t, 1)[0], podIP), "web", "down") +
		shopRoute("office", "public", "web") + shopRoute("down", "public", "down") + shopRoute("never", "absent", "web"))
}

// monitor is a Prometheus with the scrape parameters, the alerts and the dashboard of the installed release.
type monitor struct {
	*splitCluster
	api       *gateway
	dashboard struct {
		Templating struct {
			List []struct{ Name, Query, AllValue string }
		}
		Panels      []struct{ Targets []struct{ Expr string } }
		Annotations struct{ List []struct{ Expr string } }
	}
}

// startMonitor scrapes each process as a job of its own, as the Prometheus Operator does for each Service.
func (c *splitCluster) startMonitor() *monitor {
	t := c.t
	manifest, err := helm(t, "get", "manifest", "chancery", "-n", "chancery", "--kubeconfig", kubetest.Kubeconfig(t, c.cluster.Config()))
	c.check(err)
	all := kubetest.Objects(t, []byte(manifest))
	m := &monitor{splitCluster: c, api: &gateway{host: "127.0.0.1", port: porttest.Free(t, 1)[0]}}
	dashboard, _, _ := unstructured.NestedString(find(t, all, "ConfigMap", "chancery-dashboard").Object, "data", "chancery.json")
	c.check(json.Unmarshal([]byte(dashboard), &m.dashboard))
	endpoints, _, _ := unstructured.NestedSlice(find(t, all, "ServiceMonitor", "chancery-monitor").Object, "spec", "endpoints")
	rules := write(t, []byte(asJSON(t, find(t, all, "PrometheusRule", "chancery").Object["spec"])))
	config := fmt.Appendf(nil, "global: {scrape_interval: 2s, evaluation_interval: 2s}\nrule_files: [%q]\nscrape_configs:\n", rules)
	for i, pod := range append([]*gateway{c.pod.gateway}, c.proxies...) {
		const job = "- {job_name: job%d, params: %s, static_configs: [{targets: ['127.0.0.1:%d'], labels: {namespace: chancery}}]}\n"
		config = fmt.Appendf(config, job, i, asJSON(t, endpoints[0].(map[string]any)["params"]), pod.health)
	}
	kubetest.Background(t, kubetest.Program(t, "prometheus", "prometheus"), "--config.file", write(t, config),
		"--storage.tsdb.path", t.TempDir(), "--web.listen-address", fmt.Sprint("127.0.0.1:", m.api.port))
	m.await(fmt.Sprint("count(up == 1) == ", 1+len(c.proxies)), func() {})
	return m
}

// query returns a label of each result that is not NaN.
func (m *monitor) query(expression, label string) (values []string) {
	var response struct {
		Data struct {
			Result []struct {
				Metric map[string]string
				Value  [2]any
			}
		}
	}
	if status, body := m.api.get("/api/v1/query?query=" + url.QueryEscape(expression)); status == 200 {
		m.check(json.Unmarshal([]byte(body), &response))
	}
	for _, r := range response.Data.Result {
		if r.Value[1] != "NaN" {
			values = append(values, r.Metric[label])
		}
	}
	return values
}

// await repeats an action until the expression has a result.
func (m *monitor) await(expression string, action func()) {
	testenv.Eventually(m.t, "a value of "+expression, func() bool {
		found := len(m.query(expression, "")) > 0
		if !found {
			action()
			time.Sleep(300 * time.Millisecond)
		}
		return found
	})
}

// useSite sends requests and changes the configuration, so that rates have a value.
func (m *monitor) useSite() {
	m.client.Apply(shopRoute("never", fmt.Sprint("absent", time.Now().Unix()), "web"))
	m.send("/", "/office", "/down")
}

// send requests the paths of the shop.
func (m *monitor) send(paths ...string) {
	p := provisioning{gateway: m.pod.gateway, services: m.services}
	port := p.awaitService("public", func(s corev1.Service) bool { return s.Name != "" }).Spec.Ports[0].TargetPort.IntValue()
	for _, path := range paths {
		request, err := http.NewRequest(http.MethodGet, fmt.Sprintf("http://%s:%d%s", m.address, port, path), nil)
		m.check(err)
		request.Host = "shop.example.com"
		if response, err := (&http.Client{Timeout: waitTimeout}).Do(request); err == nil {
			m.check(response.Body.Close())
		}
	}
}

// expectDataInEveryPanel selects "All" for each variable, which Grafana replaces with its allValue, or else with all its values.
func (m *monitor) expectDataInEveryPanel() {
	pairs := []string{"$__rate_interval", "5m"}
	for _, v := range m.dashboard.Templating.List {
		if call := regexp.MustCompile(`^label_values\((.*), (\w+)\)$`).FindStringSubmatch(v.Query); call != nil {
			values := m.query("last_over_time("+call[1]+"[1h])", call[2])
			pairs = append(pairs, "$"+v.Name, cmp.Or(v.AllValue, strings.Join(values, "|")))
		}
	}
	if len(m.dashboard.Panels) < 20 {
		m.t.Errorf("the dashboard has %d panels", len(m.dashboard.Panels))
	}
	for _, panel := range m.dashboard.Panels {
		for _, target := range panel.Targets {
			if !strings.Contains(target.Expr, "memory_limit") { // The test's cgroup may have none.
				m.await(strings.NewReplacer(pairs...).Replace(target.Expr), m.useSite)
			}
		}
	}
}

// expectOutagesToAlert ends with the site as it was. An alert is pending as soon as its expression holds.
func (m *monitor) expectOutagesToAlert() {
	m.await(`ALERTS{alertname="ChanceryBackendConnectionsFail",envoy_cluster_name=~"down_shop.*"}`, m.useSite)
	const stopped = `ALERTS{alertname="ChanceryRoutesStopped",route_namespace="shop"}`
	const resolved = `chancery_route_served{route_name="web"} == 1 unless on () ` + stopped
	wait := func() {}
	m.await(resolved, wait)

	const tenant = `{apiVersion: chancery.dev/v1alpha1, kind: Tenant, metadata: {name: shop},
 spec: {owner: anna@example.com, namespaces: [shop], hosts: [shop.example.com]}}`
	m.client.Delete(tenant)
	m.await(stopped, wait)
	m.client.Apply(tenant)
	m.await(resolved, wait)

	gateways := m.client.Of(kubetest.Objects(m.t, []byte("{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {namespace: chancery}}"))[0])
	for _, step := range [][2]string{{"typo", stopped}, {"chancery", resolved}} {
		patch := fmt.Appendf(nil, `{"spec": {"gatewayClassName": %q}}`, step[0])
		_, err := gateways.Patch(m.t.Context(), "public", types.MergePatchType, patch, metav1.PatchOptions{})
		m.check(err)
		m.await(step[1], wait)
	}

	m.expectBadTranslatorToPage()

	m.proxies[1].stop()
	m.await(`ALERTS{alertname="ChanceryPoolWithoutEnvoy",pool="internal"} unless on () ALERTS{alertname="ChanceryPoolWithoutEnvoy",pool=""}`, wait)
}

// upstreamTLS is valid, but the backends do not speak TLS. It sets a short timeout, in case one waits for more bytes.
const upstreamTLS = `{apiVersion: chancery.dev/v1alpha1, kind: Translator, metadata: {name: upstream-tls, namespace: chancery},
 spec: {failurePolicy: skip, grant: {namespaces: ["*"], writes: [{kind: xds/envoy.config.cluster.v3.Cluster, fields: [/transportSocket, /connectTimeout]}]},
  source: {rego: "package chancery.translate.upstream_tls\n
   tls := {\"@type\": \"type.googleapis.com/envoy.extensions.transport_sockets.tls.v3.UpstreamTlsContext\"}\n
   mutate contains {\"op\": \"set\", \"path\": \"/connectTimeout\", \"value\": \"0.05s\"}\n
   mutate contains {\"op\": \"set\", \"path\": \"/transportSocket\", \"value\": {\"name\": \"envoy.transport_sockets.tls\", \"typedConfig\": tls}}"}}}`

func (m *monitor) expectBadTranslatorToPage() {
	const page = `ALERTS{alertname="ChanceryMostRequestsFail",severity="critical",audience=""}`
	const quiet = `vector(1) unless on () ` + page
	browse := func() { m.send(slices.Repeat([]string{"/"}, 30)...) }
	m.await(quiet, browse)
	m.client.Apply(upstreamTLS)
	m.await(page, browse)
	// Edits that arrive together are one change, so an earlier row can have the authors "platform and shop", which widens the column.
	byPlatform := regexp.MustCompile(`ago +platform  .*\+ Translator/chancery/upstream-tls`)
	if status := runCommand(m.t, "", fmt.Sprint("status --health-port ", m.pod.health), 0); !byPlatform.MatchString(status) {
		m.t.Errorf("the status does not list the Translator as a change of the platform:\n%s", status)
	}
	m.await(strings.ReplaceAll(m.dashboard.Annotations.List[0].Expr, "$namespace", ".*"), browse)
	m.client.Delete(upstreamTLS)
	m.await(quiet, browse)
}
