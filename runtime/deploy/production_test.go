package deploy_test

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	networking "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/rest"

	"github.com/chancery-gateway/chancery/runtime/deploy"
	"github.com/chancery-gateway/chancery/runtime/internal/cluster/tenantreport"
	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
	"github.com/chancery-gateway/chancery/translators/ir"
)

const productionValues = "chart/values-production.yaml"

// release is an installation of the chart whose pod runs as a local process.
type release struct {
	*gateway
	// accessLog is the file that receives Envoy's standard output.
	accessLog   string
	webhookPort int
}

// installRelease installs the chart with the production values in the namespace of the same name, and starts its pod.
func installRelease(t *testing.T, c *kubetest.Cluster, client *kubetest.Client, name, values string) *release {
	t.Helper()
	args := []string{name, "--namespace", name, "--kubeconfig", kubetest.Kubeconfig(t, c.Config())}
	if _, err := helm(t, slices.Concat([]string{"install"}, args, []string{"chart", "--create-namespace", "--values", productionValues, "--values", valuesFile(t, values)})...); err != nil {
		t.Fatal(err)
	}
	return startRelease(t, c, client, name, name+"-chancery")
}

// startRelease starts the program with the environment and service account of an installed release's pod, and with further flags.
func startRelease(t *testing.T, c *kubetest.Cluster, client *kubetest.Client, name, deployment string, flags ...string) *release {
	t.Helper()
	manifest, err := helm(t, "get", "manifest", name, "--namespace", name, "--kubeconfig", kubetest.Kubeconfig(t, c.Config()))
	if err != nil {
		t.Fatal(err)
	}
	return startPod(t, c, client, kubetest.Objects(t, []byte(manifest)), name, deployment, flags...)
}

// startPod is startRelease for the applied objects of a chart.
func startPod(t *testing.T, c *kubetest.Cluster, client *kubetest.Client, all objectList, name, deployment string, flags ...string) *release {
	t.Helper()
	awaitOwnCRDs(t, client)

	// The API server cannot reach a Service here, so it calls the process directly.
	ports := porttest.Free(t, 2)
	for _, o := range all {
		if strings.HasSuffix(o.GetKind(), "WebhookConfiguration") {
			for _, item := range o.Object["webhooks"].([]any) {
				hook := item.(map[string]any)
				hook["clientConfig"], hook["timeoutSeconds"] = map[string]any{"url": fmt.Sprint("https://127.0.0.1:", ports[1])}, int64(30)
			}
			client.Delete(asJSON(t, o.Object))
			client.Apply(asJSON(t, o.Object))
		}
	}
	r := newPod(t, c, client, podTemplate(t, all, deployment).Spec, name, ports[0], ports[1], flags...)
	r.start()
	return r
}

func awaitOwnCRDs(t *testing.T, client *kubetest.Client) {
	t.Helper()
	for _, crd := range []string{"policies", "routepolicies", "tenants", "translators", "tenantreports.reports"} {
		served := kubetest.Objects(t, []byte("{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition}"))[0]
		testenv.Eventually(t, crd+" are established", func() bool {
			o, err := client.Of(served).Get(t.Context(), crd+".chancery.dev", metav1.GetOptions{})
			return err == nil && strings.Contains(asJSON(t, o.Object["status"]), `"status":"True","type":"Established"`)
		})
	}
}

// newPod prepares a process with the environment and service account of a pod in the namespace name. It does not start it.
func newPod(t *testing.T, c *kubetest.Cluster, client *kubetest.Client, pod corev1.PodSpec, name string, port, webhookPort int, flags ...string) *release {
	t.Helper()
	env := append([]string{"AMBASSADOR_NAMESPACE=" + name}, podEnv(pod)...)
	config := c.Config()
	config.Impersonate.UserName = "system:serviceaccount:" + name + ":" + pod.ServiceAccountName
	client.Allows(config.Impersonate.UserName, "", "watch", "getambassador.io", "mappings")
	client.Allows(config.Impersonate.UserName, name, "update", "coordination.k8s.io", "leases")
	r := &release{accessLog: filepath.Join(t.TempDir(), "access.log"), webhookPort: webhookPort}
	flags = append(flags, "--shutdown-delay", "0s", "--snapshot-address=", "--webhook-address", fmt.Sprint("127.0.0.1:", webhookPort))
	r.gateway = newGateway(t, config, port, flags...)
	out, err := os.Create(r.accessLog)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { out.Close() })
	r.env, r.stdout = append(r.env, env...), out
	return r
}

// podEnv returns the variables of a pod that also apply to a local process.
func podEnv(pod corev1.PodSpec) (env []string) {
	for _, e := range pod.Containers[0].Env {
		if e.ValueFrom == nil && e.Name != "HOME" {
			env = append(env, e.Name+"="+e.Value)
		}
	}
	return env
}

// TestProductionOnOldestKubernetes installs a public and an internal gateway with the production values, and uses them as a tenant.
func TestProductionOnOldestKubernetes(t *testing.T) {
	c := kubetest.Oldest(t)
	admin := c.Config()
	admin.WarningHandler = rest.NoWarnings{}
	client := kubetest.NewClient(t, admin)
	client.Apply(string(deploy.CRDs))
	public := installRelease(t, c, client, "public", "{}")
	internal := installRelease(t, c, client, "internal", "{env: {AMBASSADOR_ID: internal}, ingressClassResource: {name: internal}}")
	address, port := backend(t, "web")
	const forInternal = "annotations: {getambassador.io/ambassador-id: internal}"
	mapping := func(namespace, name, fields string) string {
		return fmt.Sprintf("---\n{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: %s, namespace: %s}, spec: {hostname: '*', prefix: /%[1]s/, service: '%[3]s:%[4]d', %[5]s}}\n",
			name, namespace, address, port, fields)
	}
	object := func(kind, metadata, spec string) string {
		return fmt.Sprintf("---\n{apiVersion: chancery.dev/v1alpha1, kind: %s, metadata: {%s}, spec: {%s}}\n", kind, metadata, spec)
	}
	for id, r := range map[string]*release{"default": public, "internal": internal} {
		r.host = "localhost"
		client.Apply(fmt.Sprintf(`{apiVersion: getambassador.io/v3alpha1, kind: Listener, metadata: {name: l, namespace: %s},
			spec: {ambassador_id: [%s], port: %d, protocol: HTTP, securityModel: INSECURE, hostBinding: {namespace: {from: ALL}}}}`,
			strings.Replace(id, "default", "public", 1), id, r.port))
	}
	grants := "owner: anna, namespaces: [shop], backends: [" + address + "/32], hosts: [localhost"
	client.Apply("{apiVersion: v1, kind: Namespace, metadata: {name: shop}}\n---\n{apiVersion: v1, kind: Namespace, metadata: {name: stray}}\n" +
		object("Tenant", "name: shop, annotations: {getambassador.io/ambassador-id: default}", grants+"], limits: {Mapping: 9}") +
		object("Tenant", "name: shop-internal, "+forInternal, grants+", admin.test]") +
		object("Policy", "name: timeouts, namespace: public", "library: timeouts_bounded, parameters: {required: true}") +
		object("Policy", "name: tls, namespace: internal, "+forInternal, "library: tls_floor") +
		`---
{apiVersion: rbac.authorization.k8s.io/v1, kind: RoleBinding, metadata: {name: anna, namespace: shop}, subjects: [{kind: User, name: anna}],
 roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: public-chancery-tenant-edit}}`)
	public.ready()
	internal.ready()
	anna := c.Config()
	anna.Impersonate.UserName, anna.WarningHandler = "anna", rest.NoWarnings{}
	client.Allows("anna", "shop", "create", "getambassador.io", "mappings")
	tenant := kubetest.NewClient(t, anna)
	rejects := func(client *kubetest.Client, manifest, reason string) {
		t.Helper()
		o := kubetest.Objects(t, []byte(manifest))[0]
		testenv.Eventually(t, o.GetName()+" is rejected with "+reason, func() bool {
			_, err := client.Of(o).Create(t.Context(), o, metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}})
			return err != nil && strings.Contains(err.Error(), reason)
		})
	}

	t.Log("Each installation writes the status of its own objects.")
	hasStatus := func(manifest, writer string) {
		t.Helper()
		o := kubetest.Objects(t, []byte(manifest))[0]
		testenv.Eventually(t, o.GetName()+" is programmed by "+writer, func() bool {
			live, err := client.Of(o).Get(t.Context(), o.GetName(), metav1.GetOptions{})
			status := ""
			if err == nil {
				status = asJSON(t, live.Object["status"])
			}
			return strings.Contains(status, `"installation":"`+writer+`"`) && strings.Contains(status, `"status":"True","type":"Programmed"`)
		})
	}
	statuses := func() {
		t.Helper()
		hasStatus(object("Tenant", "name: shop", ""), "public/default")
		hasStatus(object("Tenant", "name: shop-internal", ""), "internal/internal")
		hasStatus(object("Policy", "name: timeouts, namespace: public", ""), "public/default")
		hasStatus(object("Policy", "name: tls, namespace: internal", ""), "internal/internal")
	}
	statuses()

	t.Log("Each webhook reviews only its installation's objects.")
	rejects(tenant, mapping("shop", "endless", "timeout_ms: 0"), "policy timeouts")
	rejects(tenant, strings.Replace(mapping("shop", "bank", "ambassador_id: [internal]"), "'*'", "bank.test", 1), "not granted to tenant shop-internal")
	rejects(client, object("Policy", "name: both, namespace: public", "library: tls_floor, package: a.b"), "exactly one of")
	tenant.Apply(mapping("shop", "web", "timeout_ms: 5000") + mapping("shop", "admin", "ambassador_id: [internal]"))
	client.Apply(object("Policy", "name: more, namespace: public", "library: tls_floor") + object("Policy", "name: more, namespace: internal, "+forInternal, "library: no_wildcard_hosts, enforcement: dryrun") +
		object("RoutePolicy", "name: all, namespace: public", "targetSelectors: [{tenants: [shop]}], timeouts: {idle: 1m}"))
	public.awaitResponse("/web/", 200, "web")
	internal.awaitResponse("/admin/", 200, "web")
	public.awaitResponse("/admin/", 404, "")

	t.Log("A RoutePolicy without the annotation guards the routes of every installation.")
	tenant.Apply(object("RoutePolicy", "name: office, namespace: shop", "targetRefs: [{group: getambassador.io, kind: Mapping, name: admin}], ipAllow: [192.0.2.0/24]"))
	internal.awaitResponse("/admin/", 403, "")

	t.Log("The production settings are active.")
	rejects(client, strings.Replace(mapping("stray", "stray", "timeout_ms: 5000"), "'*'", "stray.test", 1), "--tenancy=strict")
	rejects(client, object("Policy", "name: none, namespace: public", `rego: "package chancery.admission.none\ndeny contains \"no\" if input.object.kind == \"Mapping\""`), "--max-withdrawn-percent is 10")
	if conn, err := net.Dial("tcp", "127.0.0.1:8005"); err == nil {
		conn.Close()
		t.Error("port 8005 is open")
	}
	testenv.Eventually(t, "the access log names the tenant", func() bool {
		text, _ := os.ReadFile(public.accessLog)
		return strings.Contains(string(text), `"tenant":"shop"`)
	})

	t.Log("The tenant reads its grants and usage, and checks its routes.")
	testenv.Eventually(t, "the reports show the usage", func() bool {
		r, _ := tenantreport.Read(t.Context(), tenant, "shop", "default")
		other, _ := tenantreport.Read(t.Context(), tenant, "shop", "internal")
		return r != nil && r.Usage["Mapping"] == 2 && r.Usage["RoutePolicy"] == 1 && r.Grants.Limits["Mapping"] == 9 && r.Grants.Owner == "anna" &&
			other != nil && slices.Equal(other.Grants.Hosts, []string{"admin.test", "localhost"})
	})
	checkAsTenant(t, anna, mapping)

	statuses()
	for _, r := range []*release{public, internal} {
		for _, text := range []string{"CH-KUBE", "forbidden", "cannot write", "CH-POLICY-031", "CH-POLICY-003"} {
			if log := r.log.String(); strings.Contains(log, text) {
				t.Errorf("the log contains %q:\n%s", text, log)
			}
		}
	}
	client.Delete(object("Tenant", "name: shop-internal", ""))
	testenv.Eventually(t, "only the deleted Tenant's report is deleted", func() bool {
		list, err := tenant.Resource(tenantreport.Resource).Namespace("shop").List(t.Context(), metav1.ListOptions{})
		return err == nil && len(list.Items) == 1 && list.Items[0].Object["tenant"] == "shop"
	})
}

// checkAsTenant runs commands with rights in the namespace shop alone.
func checkAsTenant(t *testing.T, config *rest.Config, mapping func(namespace, name, fields string) string) {
	t.Helper()
	flags := fmt.Sprintf("--cluster --envoy none --kubeconfig %s --state-dir %s", kubetest.Kubeconfig(t, config), t.TempDir())
	run := func(stdin, line string, exit int, texts ...string) {
		t.Helper()
		runCommand(t, stdin, strings.Replace(line, "--cluster", flags, 1), exit, texts...)
	}
	run("", "check --cluster --namespace shop", 0, "grants of tenant shop", "only these namespaces could be read: shop", "Secret", "Listener/public/assumed-8080")
	run("", "explain --cluster --namespace shop -- GET https://localhost/web/", 0, "Mapping/shop/web", "only these namespaces could be read: shop")
	run("", "explain --cluster --namespace shop --ambassador-id internal -- GET http://admin.test/admin/", 0, "Mapping/shop/admin", "RoutePolicy/shop/office")
	run(strings.Replace(mapping("shop", "bank", ""), "'*'", "bank.test", 1), "check --cluster -", 1, `host "bank.test" is not granted to tenant shop`)
	run(mapping("shop", "consul", "resolver: platform"), "check --cluster -", 0, "CH-KUBE-013")
}

func TestProductionNetworkPolicyAndSpread(t *testing.T) {
	out, err := helm(t, "template", "chancery", "chart", "--values", productionValues, "--values",
		valuesFile(t, "{mode: split, canary: {enabled: true}, service: {ports: [{name: dns, port: 53, targetPort: 5353, protocol: UDP}]}}"))
	if err != nil {
		t.Fatal(err)
	}
	if strings.Contains(out, "8005") {
		t.Error("a manifest names port 8005")
	}
	all := kubetest.Objects(t, []byte(out))
	var policy networking.NetworkPolicy
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(find(t, all, "NetworkPolicy", "chancery").Object, &policy); err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, rule := range policy.Spec.Ingress {
		for _, p := range rule.Ports {
			port := fmt.Sprint(*p.Protocol, " ", p.Port)
			if p.EndPort != nil {
				port += fmt.Sprint("-", *p.EndPort)
			}
			if len(rule.From) > 0 {
				port += " restricted"
			}
			got = append(got, port)
		}
	}
	gateways := fmt.Sprint(ir.FirstBindPort, "-", ir.LastBindPort)
	if want := []string{"UDP 5353", "TCP " + gateways, "UDP " + gateways, "TCP 9443", "TCP 8004", "TCP 8877 restricted"}; !slices.Equal(got, want) {
		t.Errorf("the policy admits %q, want %q", got, want)
	}
	selects := func(selector *metav1.LabelSelector, pod map[string]string) bool {
		s, err := metav1.LabelSelectorAsSelector(selector)
		return err == nil && s.Matches(labels.Set(pod))
	}
	for _, name := range []string{"chancery", "chancery-canary", "chancery-control-plane"} {
		pod := podTemplate(t, all, name)
		if !selects(&policy.Spec.PodSelector, pod.Labels) {
			t.Errorf("the policy does not select the pods of %s", name)
		}
		if spread := pod.Spec.TopologySpreadConstraints; len(spread) != 2 || !selects(spread[0].LabelSelector, pod.Labels) || !selects(spread[1].LabelSelector, pod.Labels) {
			t.Errorf("the pods of %s are not spread: %v", name, spread)
		}
	}
	if text := asJSON(t, find(t, rendered(t, "chancery", "edge", "{networkPolicy: {enabled: true}}"), "NetworkPolicy", "chancery")); strings.Contains(text, "8877") {
		t.Errorf("without adminFrom, the policy admits port 8877: %s", text)
	}
}

func TestChartTenantRoles(t *testing.T) {
	aggregated := func(all []*unstructured.Unstructured, role string) (to []string) {
		for label := range find(t, all, "ClusterRole", "chancery-"+role).GetLabels() {
			if name, ok := strings.CutPrefix(label, "rbac.authorization.k8s.io/aggregate-to-"); ok {
				to = append(to, name)
			}
		}
		slices.Sort(to)
		return to
	}
	all := rendered(t, "chancery", "edge", "")
	if got := fmt.Sprint(aggregated(all, "tenant-view"), aggregated(all, "tenant-edit"), aggregated(all, "route-policies")); got != "[] [] [admin edit]" {
		t.Errorf("by default, the roles aggregate to %s", got)
	}
	for _, right := range allowed(t, find(t, all, "ClusterRole", "chancery-route-policies")) {
		expectText(t, right, `["chancery.dev"]/routepolicies `)
	}
	all = rendered(t, "chancery", "edge", "rbac: {aggregateTenantRoles: true}")
	if got := fmt.Sprint(aggregated(all, "tenant-view"), aggregated(all, "tenant-edit")); got != "[admin edit view] [admin edit]" {
		t.Errorf("the roles aggregate to %s", got)
	}
	readOnly := []string{"listeners", "gateways", "consulresolvers", "tenantreports"}
	forbidden := []string{"*", "modules", "authservices", "ratelimitservices", "logservices", "tracingservices", "translators", "policyexceptions", "tenants", "gatewayclasses"}
	for _, role := range []string{"view", "edit"} {
		for _, right := range allowed(t, find(t, all, "ClusterRole", "chancery-tenant-"+role)) {
			fields := strings.Fields(right)
			_, resource, _ := strings.Cut(fields[1], "/")
			writes := !slices.Contains([]string{"get", "list", "watch"}, fields[0])
			if slices.Contains(forbidden, resource) || strings.Contains(resource, "/") || writes && (role == "view" || slices.Contains(readOnly, resource)) {
				t.Errorf("%s may %s", role, right)
			}
		}
	}
	for flags, want := range map[string]bool{
		"--is-upgrade": true, "--set replacesEmissary=true": false, "--set env.AMBASSADOR_ID=second": false,
		"--set rbac.aggregateTenantRoles=false": false, "--set scope.singleNamespace=true": false,
	} {
		out, err := helm(t, append([]string{"template", "chancery", "chart"}, strings.Fields(flags)...)...)
		if err != nil || strings.Contains(out, "aggregate-to-") != want {
			t.Errorf("%s: want aggregation %t (%v)", flags, want, err)
		}
	}
}

func TestChartGrantsSecretsAsTheSettingsNeed(t *testing.T) {
	t.Parallel()
	const on = "env: {CHANCERY_CERTS_SINGLE_NAMESPACE: true}"
	const raw = `envRaw: [{name: CHANCERY_CERTS_SINGLE_NAMESPACE, value: "1"}]`
	for name, c := range map[string]struct{ values, want string }{
		"default":              {"", "ClusterRole"},
		"on":                   {on, "Role"},
		"Emissary's variable":  {"env: {ambassador_certs_single_namespace: false}", "Role"},
		"off takes precedence": {"env: {CHANCERY_CERTS_SINGLE_NAMESPACE: false, AMBASSADOR_CERTS_SINGLE_NAMESPACE: x}", "ClusterRole"},
		"another namespace":    {on + ", namespace: {name: other}", "ClusterRole"},
		"unknown namespace":    {on + ", envRaw: [{name: AMBASSADOR_NAMESPACE, valueFrom: {configMapKeyRef: {name: a, key: b}}}]", "ClusterRole"},
		"control plane":        {"mode: split, controlPlane: {" + raw + "}", "Role"},
		"canary without it":    {raw + ", canary: {enabled: true, envRaw: [{name: A, value: b}]}", "ClusterRole"},
	} {
		t.Run(name, func(t *testing.T) {
			all := rendered(t, "chancery", "edge", "{"+c.values+"}")
			for _, kind := range []string{"Role", "ClusterRole"} {
				if grants := slices.Contains(allowed(t, find(t, all, kind, "chancery")), `list [""]/secrets []`); grants != (kind == c.want) {
					t.Errorf("the %s grants Secrets: %t", kind, grants)
				}
			}
		})
	}
}

func TestChartNamesTheSecretsRoleAfterTheRelease(t *testing.T) {
	t.Parallel()
	const on = "env: {CHANCERY_CERTS_SINGLE_NAMESPACE: true}"
	for name, c := range map[string]struct {
		values string
		want   bool
	}{
		"default":          {"", false},
		"on":               {on, true},
		"control plane":    {"mode: split, controlPlane: {envRaw: [{name: AMBASSADOR_CERTS_SINGLE_NAMESPACE, value: x}]}", true},
		"single namespace": {on + ", scope: {singleNamespace: true}", false},
	} {
		t.Run(name, func(t *testing.T) {
			out, err := helm(t, "template", "inner", "chart", "-f", valuesFile(t, "{"+c.values+"}"))
			if err != nil {
				t.Fatal(err)
			}
			if !c.want {
				expectText(t, out, "!inner-chancery-secrets", "!rolebindings")
				return
			}
			all := kubetest.Objects(t, []byte(out))
			expectText(t, asJSON(t, find(t, all, "ClusterRole", "inner-chancery-secrets")), `"resources":["secrets"],"verbs":["get","list","watch"]`)
			expectText(t, asJSON(t, find(t, all, "ClusterRole", "inner-chancery")), `"resourceNames":["inner-chancery-secrets"],"resources":["rolebindings"]`)
			expectText(t, asJSON(t, all), `{"name":"CHANCERY_SECRETS_ROLE_BINDING","value":"inner-chancery-secrets"}`)
		})
	}
}

func TestProductionValuesScaleOnCPUAndScrapeUsedSeries(t *testing.T) {
	t.Parallel()
	values := valuesFile(t, "{autoscaling: {enabled: true}, metrics: {serviceMonitor: {enabled: true, metricRelabelings: [{action: drop}]}}}")
	out, err := helm(t, "template", "chancery", "chart", "-f", productionValues, "-f", values)
	if err != nil {
		t.Fatal(err)
	}
	all := kubetest.Objects(t, []byte(out))
	expectText(t, asJSON(t, find(t, all, "HorizontalPodAutoscaler", "chancery")), "cpu", "!memory")
	expectText(t, asJSON(t, find(t, all, "ServiceMonitor", "chancery-monitor")), `"params":{"usedonly":["true"]}`, `"metricRelabelings":[{"action":"drop"}]`)
	expectText(t, out, "!--control-plane-only")
}
