package deploy_test

import (
	"os"
	"slices"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/chancery-gateway/chancery/runtime/deploy"
	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

func selectsPods(service, workload *unstructured.Unstructured) bool {
	selector, _, _ := unstructured.NestedStringMap(service.Object, "spec", "selector")
	pod, _, _ := unstructured.NestedStringMap(workload.Object, "spec", "template", "metadata", "labels")
	return len(selector) > 0 && labels.SelectorFromSet(selector).Matches(labels.Set(pod))
}

// TestMigrationFromEmissary follows the steps of docs/guides/emissary-migration.md.
func TestMigrationFromEmissary(t *testing.T) {
	t.Parallel()
	c := kubetest.Dedicated(t)
	client := kubetest.NewClient(t, c.Config())
	client.Apply(string(deploy.CRDs))
	values := valuesFile(t, "{replicaCount: 1, createDefaultListeners: true, module: {ip_allow: [{peer: 127.0.0.9}]}}")
	run := func(namespace string, args ...string) string {
		t.Helper()
		out, err := helm(t, append(args, "--namespace", namespace, "--kubeconfig", kubetest.Kubeconfig(t, c.Config()))...)
		if err != nil {
			t.Fatal(err)
		}
		return out
	}
	get := func(apiVersion, kind, name string) *unstructured.Unstructured {
		t.Helper()
		o := &unstructured.Unstructured{Object: map[string]any{"apiVersion": apiVersion, "kind": kind, "metadata": map[string]any{"namespace": "edge"}}}
		o, err := client.Of(o).Get(t.Context(), name, metav1.GetOptions{})
		if err != nil {
			t.Fatal(err)
		}
		return o
	}
	const emissaryAPI = "getambassador.io/v3alpha1"
	kept := func() string {
		service, module := get("v1", "Service", "emissary"), get(emissaryAPI, "Module", "ambassador")
		allow, _, _ := unstructured.NestedSlice(module.Object, "spec", "config", "ip_allow")
		ports, _, _ := unstructured.NestedSlice(service.Object, "spec", "ports")
		return asJSON(t, []any{service.GetUID(), ports[0].(map[string]any)["nodePort"], module.GetUID(), allow, get(emissaryAPI, "Listener", "emissary-http-listener").GetUID()})
	}
	run("edge", "install", "emissary", "testdata/emissary-ingress", "--create-namespace", "--values", values)
	before := kept()

	if notes := run("chancery", "install", "chancery", "chart", "--create-namespace", "--values", values); !strings.Contains(notes, "edge/ambassador stays in use") {
		t.Errorf("the notes do not name the Module resource in use:\n%s", notes)
	}
	for _, o := range kubetest.Objects(t, []byte(run("chancery", "get", "manifest", "chancery"))) {
		if slices.Contains([]string{"Module", "Listener", "IngressClass"}, o.GetKind()) {
			t.Errorf("the second release has its own %s", o.GetKind())
		}
	}
	run("chancery", "uninstall", "chancery")

	upgrade := []string{"upgrade", "emissary", "chart", "--values", values}
	for i, step := range []struct {
		args      []string
		container string
	}{{upgrade, "chancery"}, {upgrade, "chancery"}, {[]string{"rollback", "emissary", "1"}, "emissary-ingress"}} {
		run("edge", step.args...)
		workload := get("apps/v1", "Deployment", "emissary")
		containers, _, _ := unstructured.NestedSlice(workload.Object, "spec", "template", "spec", "containers")
		if len(containers) != 1 || containers[0].(map[string]any)["name"] != step.container || !selectsPods(get("v1", "Service", "emissary"), workload) {
			t.Errorf("step %d: the Service does not route to %s: %s", i, step.container, asJSON(t, workload.Object["spec"]))
		}
		if after := kept(); after != before {
			t.Errorf("step %d: got %s, want %s", i, after, before)
		}
	}
}

func TestChartHonorsEmissaryValues(t *testing.T) {
	all := rendered(t, "edge", "edge", `
replicaCount: 1
deploymentNameOverride: proxy
containerNameOverride: main
image: {fullImageOverride: "example.test/gateway:1"}
service: {selector: {role: proxy}}
env: {ambassador_id: green}
envRaw: "- {name: OWNER, value: {{ .Release.Name }}}"
volumesRaw: "- {name: {{ .Release.Name }}, emptyDir: {}}"
volumeMountsRaw: "- {name: {{ .Release.Name }}, mountPath: /data}"
metrics: {prometheusRule: {enabled: true}, dashboard: {enabled: true}}
`)
	if !selectsPods(find(t, all, "Service", "edge-chancery"), find(t, all, "Deployment", "proxy")) {
		t.Error("the Service selects no pod")
	}
	text := asJSON(t, all)
	for _, want := range []string{
		`"image":"example.test/gateway:1"`, `"name":"main"`, `"env":[{"name":"HOST_IP"`, `{"name":"AMBASSADOR_ID","value":"green"}`, `"ambassador_id":["green"]`,
		`{"name":"OWNER","value":"edge"}`, `{"emptyDir":{},"name":"edge"}`, `{"mountPath":"/data","name":"edge"}`,
		`{"name":"CHANCERY_SHUTDOWN_DELAY","value":"30s"}`, `"alert":"ChanceryNotReady"`, `"chancery.json":"{`,
	} {
		if !strings.Contains(text, want) {
			t.Errorf("the manifests lack %s", want)
		}
	}
	if strings.Contains(text, "PodDisruptionBudget") {
		t.Error("a budget blocks the eviction of the only replica")
	}
	for values, want := range map[string]string{"{replicas: 2}": "replicas", "{service: {anotations: {}}}": "anotations"} {
		if _, err := helm(t, "template", "r", "chart", "--values", valuesFile(t, values)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want an error that names %s", values, err, want)
		}
	}
}

func TestUninstallKeepsNamespaceAndCRDs(t *testing.T) {
	t.Parallel()
	holdsPolicies := func(o *unstructured.Unstructured) bool {
		return o.GetKind() == "Namespace" || o.GetKind() == "CustomResourceDefinition"
	}
	for _, o := range rendered(t, "edge", "edge", "{createNamespace: true}") {
		if kept := o.GetAnnotations()["helm.sh/resource-policy"] == "keep"; kept != holdsPolicies(o) {
			t.Errorf("helm uninstall keeps %s %s: %t", o.GetKind(), o.GetName(), kept)
		}
	}
	manifest, err := os.ReadFile("install.yaml")
	if err != nil {
		t.Fatal(err)
	}
	client := kubetest.NewClient(t, kubetest.Dedicated(t).Config())
	objects := kubetest.Objects(t, manifest)
	for _, o := range objects { // The manifest needs no other file.
		if _, err := client.Of(o).Create(t.Context(), o, metav1.CreateOptions{}); err != nil {
			t.Fatal(err)
		}
		if selected := o.GetLabels()["app.kubernetes.io/name"] == "chancery"; selected == (holdsPolicies(o) || o.GetName() == "chancery-keep") {
			t.Errorf("the documented selector matches %s %s: %t", o.GetKind(), o.GetName(), selected)
		}
	}
	denied := func(o *unstructured.Unstructured, dryRun ...string) bool {
		return apierrors.IsForbidden(client.Of(o).Delete(t.Context(), o.GetName(), metav1.DeleteOptions{DryRun: dryRun}))
	}
	testenv.Eventually(t, "the admission policy is active", func() bool { return denied(find(t, objects, "Namespace", "chancery"), metav1.DryRunAll) })
	for _, o := range slices.Concat(objects, objects) {
		if got := denied(o); got != holdsPolicies(o) {
			t.Errorf("deleting %s %s is denied: %t", o.GetKind(), o.GetName(), got)
		}
	}
}
