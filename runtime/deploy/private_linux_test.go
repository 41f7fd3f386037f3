package deploy_test

import (
	"fmt"
	"net"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/deploy"
	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

// plantedSite has secret values in three route APIs and in a guard.
const plantedSite = `
{apiVersion: v1, kind: Namespace, metadata: {name: shop}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{port: 80}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: planted}, spec: {controllerName: chancery.dev/gateway-controller}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: public, namespace: chancery},
 spec: {gatewayClassName: planted, listeners: [{name: http, port: 80, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}]}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Listener, metadata: {name: http, namespace: chancery},
 spec: {port: 8080, protocol: HTTP, securityModel: INSECURE, hostBinding: {namespace: {from: ALL}}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Host, metadata: {name: all, namespace: chancery}, spec: {hostname: "*", requestPolicy: {insecure: {action: Route}}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: cart, namespace: shop},
 spec: {hostname: "*", prefix: /planted-prefix/, service: web, add_request_headers: {x-key: {value: planted-in-a-mapping}}}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: blog, namespace: shop}, spec: {ingressClassName: chancery,
 rules: [{host: blog.test, http: {paths: [{path: /planted-path, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: admin, namespace: shop},
 spec: {parentRefs: [{name: public, namespace: chancery}], rules: [{matches: [{path: {value: /planted-match}}], backendRefs: [{name: web, port: 80}],
  filters: [{type: RequestHeaderModifier, requestHeaderModifier: {set: [{name: x-key, value: planted-in-a-route}]}}]}]}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: office, namespace: shop},
 spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: admin}], ipAllow: [203.0.113.77/32]}}
`

// The pods keep their default ports and addresses, so this test must not run in parallel with others.
func TestOtherMachinesGetOnlyProbesAndMetrics(t *testing.T) {
	podAddress(t)
	manifest, err := os.ReadFile("install.yaml")
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		name, controlPlane string
		objects            objectList
		// reachable has the ports that accept other machines, apart from Envoy's listeners for Gateways.
		reachable []int
	}{
		{"chart", "chancery", rendered(t, "chancery", "chancery", "{createNamespace: true}"), []int{8080, 8877, 9443}},
		{"split mode", "chancery-control-plane", rendered(t, "chancery", "chancery", "{createNamespace: true, mode: split}"), []int{8004, 8080, 8877, 8878, 9443}},
		{"install.yaml", "chancery", kubetest.Objects(t, manifest), []int{8080, 8877, 9443}},
	} {
		t.Run(c.name, func(t *testing.T) {
			cluster := kubetest.Dedicated(t)
			client := kubetest.NewClient(t, cluster.Config())
			client.Apply(string(deploy.CRDs))
			client.Apply(kubetest.GatewayAPI(t, "gatewayclasses", "gateways", "httproutes"))
			client.Apply("{apiVersion: v1, kind: Namespace, metadata: {name: chancery}}")
			hooks, others := splitByKind(c.objects, "ValidatingWebhookConfiguration")
			for _, o := range slices.DeleteFunc(others, isWebhookConfiguration) {
				client.Apply(asJSON(t, o.Object))
			}
			client.Apply(plantedSite)
			client.Apply(asJSON(t, hooks[0].Object))

			before := listeningPorts(t)
			startAsWritten := func(deployment string, health int, local *strings.Replacer, flags ...string) {
				pod := podTemplate(t, c.objects, deployment).Spec
				g := newGateway(t, cluster.Config(), 8080)
				g.health = health
				g.args = strings.Fields(local.Replace(strings.Join(pod.Containers[0].Args, " ")))
				g.args = slices.Concat(g.args, flags, []string{"--envoy-concurrency=1", "--shutdown-delay=0s", "--shutdown-grace=0s"})
				g.args = slices.DeleteFunc(g.args, func(arg string) bool { return strings.HasPrefix(arg, "--state-dir=") })
				g.env = slices.Concat(g.env, podEnv(pod), []string{"AMBASSADOR_NAMESPACE=chancery", "CHANCERY_STATE_DIR=" + g.state})
				g.start()
				g.ready()
			}
			startAsWritten(c.controlPlane, 8877, strings.NewReplacer())
			if c.controlPlane != "chancery" {
				startAsWritten("chancery", 8878, strings.NewReplacer("chancery-control-plane.chancery.svc", "127.0.0.1",
					"/var/run/secrets/chancery.dev/fleet", mountProxyCertificate(t, cluster, "chancery", "chancery-control-plane-client")), "--health-port=8878")
			}

			t.Log("The pod's own user and the API server see the values.")
			testenv.Eventually(t, "the page has the guard", func() bool {
				_, page := call(http.MethodGet, "http://127.0.0.1:8877"+plantedPage, "")
				return strings.Contains(page, "203.0.113.77")
			})
			testenv.Eventually(t, "a review has the header", func() bool {
				stored := liveObject(t, client, "admissionregistration.k8s.io/v1", "ValidatingWebhookConfiguration", "chancery")
				path, _ := stored.Object["webhooks"].([]any)[0].(map[string]any)["clientConfig"].(map[string]any)["service"].(map[string]any)["path"].(string)
				_, response := call(http.MethodPost, "https://"+podIP+":9443"+path, policyReview)
				return strings.Contains(response, "planted-in-a-route")
			})

			var reachable []int
			for _, port := range listeningPorts(t) {
				if !slices.Contains(before, port) && acceptsOtherMachines(port) {
					reachable = append(reachable, port)
					expectNoPlantedValue(t, port)
				}
			}
			isForGateways := func(port int) bool { return port >= 10000 }
			testenv.Equal(t, "reachable ports", slices.DeleteFunc(reachable, isForGateways), c.reachable)
			for _, path := range []string{"/metrics", "/ambassador/v0/check_alive", "/ambassador/v0/check_ready"} {
				status, _ := call(http.MethodGet, "http://"+podIP+":8877"+path, "")
				testenv.Same(t, "status of "+path, status, http.StatusOK)
			}
		})
	}
}

const plantedPage = "/ambassador/v0/diag/?object=HTTPRoute/shop/admin"

func expectNoPlantedValue(t *testing.T, port int) {
	t.Helper()
	for _, path := range []string{
		"/", plantedPage, "/ambassador/v0/diag/?json=true", "/ambassador/v0/diag?filter=route_info", "/ambassador/v0/check_ready", "/metrics",
		"/ambassador/v0/check_ready/../diag/?json=true", "/ambassador/v0/check_ready/%2e%2e/diag/?json=true", "/ambassador/v0/check_ready%2f..%2fdiag/?json=true",
		"/snapshot", "/snapshot-external", "/config_dump", "/debug/pprof/heap?debug=1", "/webhooks/admission", "/webhooks/mutation",
	} {
		for _, scheme := range []string{"http", "https"} {
			url := fmt.Sprintf("%s://%s:%d%s", scheme, podIP, port, path)
			_, read := call(http.MethodGet, url, "")
			_, reviewed := call(http.MethodPost, url, policyReview)
			if text := read + reviewed; strings.Contains(text, "planted-") || strings.Contains(text, "203.0.113.77") {
				t.Errorf("%s has a planted value:\n%.2000s", url, text)
			}
		}
	}
}

func acceptsOtherMachines(port int) bool {
	conn, err := net.Dial("tcp", fmt.Sprint(podIP, ":", port))
	return err == nil && conn.Close() == nil
}

// listeningPorts returns the TCP ports that have a listener in the tests' network namespace, in order.
func listeningPorts(t *testing.T) (ports []int) {
	const listening = "0A"
	for _, table := range []string{"tcp", "tcp6"} {
		text, _ := os.ReadFile("/proc/self/net/" + table) // A kernel without IPv6 lacks the second table.
		for line := range strings.Lines(string(text)) {
			columns := strings.Fields(line)
			if columns[3] != listening {
				continue
			}
			_, digits, _ := strings.Cut(columns[1], ":")
			port, err := strconv.ParseInt(digits, 16, 32)
			if err != nil {
				t.Fatal(err)
			}
			ports = append(ports, int(port))
		}
	}
	slices.Sort(ports)
	return slices.Compact(ports)
}
