package deploy_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	core "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/dynamic"

	"github.com/chancery-gateway/chancery/runtime/internal/cluster/secretdata"
	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

func podTemplate(t *testing.T, all []*unstructured.Unstructured, deployment string) (pod core.PodTemplateSpec) {
	t.Helper()
	template, _, _ := unstructured.NestedMap(find(t, all, "Deployment", deployment).Object, "spec", "template")
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(template, &pod); err != nil {
		t.Fatal(err)
	}
	return pod
}

func TestChartSplitMode(t *testing.T) {
	const values = `apiext: {inProcess: true}, hostNetwork: true, autoscaling: {enabled: true}, service: {selector: {edge: a}}, podLabels: {edge: a},
		controlPlane: {envRaw: [{name: TOKEN, value: private}], volumes: [{name: private, emptyDir: {}}]}}`
	single, split := rendered(t, "chancery", "edge", "{"+values), rendered(t, "chancery", "edge", "{mode: split, "+values)
	for kind, path := range map[string][]string{"Service": {"spec"}, "HorizontalPodAutoscaler": {"spec"}, "Deployment": {"spec", "selector"}} {
		before, _, _ := unstructured.NestedMap(find(t, single, kind, "chancery").Object, path...)
		after, _, _ := unstructured.NestedMap(find(t, split, kind, "chancery").Object, path...)
		if asJSON(t, before) != asJSON(t, after) {
			t.Errorf("the mode changes the %s from %v to %v", kind, before, after)
		}
	}
	envoy, control := podTemplate(t, split, "chancery"), podTemplate(t, split, "chancery-control-plane")
	for name, toEnvoy := range map[string]bool{"chancery": true, "chancery-admin": true, "chancery-control-plane": false, "chancery-webhook": false, "chancery-apiext": false} {
		set, _, _ := unstructured.NestedStringMap(find(t, split, "Service", name).Object, "spec", "selector")
		if s := labels.SelectorFromSet(set); s.Matches(labels.Set(envoy.Labels)) != toEnvoy || s.Matches(labels.Set(control.Labels)) == toEnvoy {
			t.Errorf("Service %s selects the wrong pods: %v", name, set)
		}
	}
	if s := envoy.Spec; *s.AutomountServiceAccountToken || s.ServiceAccountName != "chancery-envoy" || strings.Contains(asJSON(t, s), "private") || s.DNSPolicy != core.DNSClusterFirstWithHostNet {
		t.Errorf("Envoy pod: %s", asJSON(t, s))
	}
	if s := control.Spec; s.HostNetwork || strings.Count(asJSON(t, s), "private") != 2 {
		t.Errorf("control plane pod: %s", asJSON(t, s))
	}
	_, err := helm(t, "template", "r", "chart", "--set", "mode=splitt,controlPlane.replicas=1")
	if err == nil || !strings.Contains(err.Error(), "mode") || !strings.Contains(err.Error(), "replicas") {
		t.Errorf("misspelled values give %v", err)
	}
}

// TestSplitMode runs both halves with the chart's arguments and roles. The test mounts the Secret in place of a kubelet.
func TestSplitMode(t *testing.T) {
	c, client, ns, port := newFixture(t)
	client.Apply(kubetest.GatewayAPI(t, "gatewayclasses", "gateways"))
	all := rendered(t, "chancery", ns, `{mode: split, fullnameOverride: split, scope: {singleNamespace: true}, admissionWebhook: {create: false},
		ingressClassResource: {enabled: false}, ownDefinitions: {create: false}, module: {regex_max_size: 5000}}`)
	for _, o := range all {
		if _, err := client.TryApply(o); err != nil {
			t.Fatal(err)
		}
	}
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "web") }))
	defer web.Close()
	route := func(name, service string) {
		client.Apply(fmt.Sprintf(`{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: %s, namespace: %s},
			spec: {hostname: "*", prefix: /%[1]s/, service: %[3]q}}`, name, ns, service))
	}
	route("first", web.URL)

	ports, volume := porttest.Free(t, 6), t.TempDir()
	address := fmt.Sprint("127.0.0.1:", ports[0])
	local := strings.NewReplacer("0.0.0.0:8004", address, "split-control-plane."+ns+".svc:8004", address, "/var/run/secrets/chancery.dev/fleet", volume)
	args := func(deployment, more string) []string {
		return strings.Fields(local.Replace(strings.Join(podTemplate(t, all, deployment).Spec.Containers[0].Args, " ")) + " " + more)
	}
	config := c.Config()
	config.Impersonate.UserName = "system:serviceaccount:" + ns + ":split"
	client.Allows(config.Impersonate.UserName, "", "watch", "gateway.networking.k8s.io", "gatewayclasses")
	client.Allows(config.Impersonate.UserName, ns, "watch", "getambassador.io", "mappings")
	controlArgs := args("split-control-plane", "--validator=false --publish-addresses 192.0.2.1 --single-namespace --namespace "+ns)[1:]
	control := entrypoint(t, config, port, append(slices.Clip(controlArgs), "--update-status=false")...)
	var files map[string][]byte
	mount := func() {
		secret := secretdata.Secret{Client: dynamic.NewForConfigOrDie(c.Config()), Namespace: ns, Name: "split-control-plane-client"}
		before := string(files["ca.crt"])
		testenv.Eventually(t, "a certificate from a new CA is issued", func() bool {
			files, _ = secret.Read(t.Context())
			return len(files) > 0 && string(files["ca.crt"]) != before
		})
		for name, content := range files {
			if err := os.WriteFile(filepath.Join(volume, name), content, 0o600); err != nil {
				t.Fatal(err)
			}
		}
	}
	control.ready()
	mount()
	if code, _ := control.get("/first/"); code != 0 {
		t.Errorf("the control plane serves traffic: %d", code)
	}

	t.Log("A replica without proxies still writes status.")
	writer := entrypoint(t, config, port, append(controlArgs, fmt.Sprint("--fleet-address=127.0.0.1:", ports[5]))...)
	objects := fmt.Sprintf("{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: %[1]s}, spec: {controllerName: chancery.dev/gateway-controller}}\n---"+oneGateway, ns, "g", ports[4], ports[4])
	client.Apply(objects)
	awaitGateway := func(text string) {
		testenv.Eventually(t, "the Gateway has "+text, func() bool {
			o, err := client.Of(kubetest.Objects(t, []byte(objects))[1]).Get(t.Context(), "g", metav1.GetOptions{})
			return err == nil && strings.Contains(asJSON(t, o), text)
		})
	}
	awaitGateway("waiting for an Envoy of the main pool")

	proxy := &gateway{t: t, host: "127.0.0.1", port: port, health: ports[1], log: control.log, env: []string{asProgram + "=1", "TMPDIR=" + t.TempDir()},
		args: args("split", fmt.Sprintf("--health-address 127.0.0.1 --health-port %d --admin-port %d --ready-port %d --envoy-concurrency 1 --shutdown-delay 1h", ports[1], ports[2], ports[3]))}
	health, admin := &gateway{t: t, host: proxy.host, port: ports[1]}, &gateway{t: t, host: proxy.host, port: ports[2]}
	contains := func(g *gateway, path, text string) {
		t.Helper()
		testenv.Eventually(t, path+" contains "+text, func() bool { _, body := g.get(path); return strings.Contains(body, text) })
	}
	proxy.start()
	defer proxy.kill()
	proxy.ready()
	proxy.awaitResponse("/first/", 200, "web")
	contains(admin, "/runtime", "5000")
	awaitGateway(`"status":"True","type":"Programmed"`)

	t.Log("It reports the NACKs of another replica's proxy.")
	client.Apply(fmt.Sprintf(`{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: first, namespace: %s},
		spec: {hostname: "*", prefix: /first/, service: %q, add_request_headers: {a: {value: %q}}}}`, ns, web.URL, rejectedByEnvoy))
	testenv.Eventually(t, "the NACK is in the status", func() bool { return state(t, client, "Mapping", ns, "first") == "Inactive" })
	route("first", web.URL)
	testenv.Eventually(t, "the status recovers", func() bool { return state(t, client, "Mapping", ns, "first") == "Running" })
	writer.kill()

	t.Log("The proxy stays ready without a control plane.")
	control.kill()
	contains(health, "/metrics", "envoy_control_plane_connected_state{} 0")
	// The alerts need these series in the scrape of values-production.yaml.
	for _, series := range []string{"envoy_control_plane_connected_state{} 0", "envoy_http_downstream_rq_xx{", "chancery_ready 1"} {
		contains(health, "/metrics?usedonly=true", series)
	}
	proxy.ready()
	proxy.awaitResponse("/first/", 200, "web")

	t.Log("It reconnects under a new CA without a restart.")
	client.Delete("{apiVersion: v1, kind: Secret, metadata: {name: split-control-plane-ca, namespace: " + ns + "}}")
	route("second", web.URL)
	control.start()
	mount()
	proxy.awaitResponse("/second/", 200, "web")
	contains(health, "/metrics", "\nchancery_envoy_restarts 0")

	t.Log("During the shutdown delay, it is unready, accepts connections and receives updates.")
	proxy.process.Interrupt()
	health.awaitResponse("/ambassador/v0/check_ready", 503, "Chancery is shutting down")
	health.awaitResponse("/ambassador/v0/check_ready?lead=0s", 200, "Chancery is shutting down, and still accepts")
	route("third", web.URL)
	proxy.awaitResponse("/third/", 200, "web")
}
