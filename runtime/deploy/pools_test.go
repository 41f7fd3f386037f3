package deploy_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
)

// selecting lists the objects whose selector matches the labels of a pod.
func selecting(t *testing.T, all []*unstructured.Unstructured, pod labels.Set) string {
	var names []string
	for _, o := range all {
		written, found, _ := unstructured.NestedMap(o.Object, "spec", "selector")
		switch o.GetKind() {
		case "Service":
			written = map[string]any{"matchLabels": written}
		case "NetworkPolicy":
			written, found, _ = unstructured.NestedMap(o.Object, "spec", "podSelector")
		}
		var typed metav1.LabelSelector
		if err := runtime.DefaultUnstructuredConverter.FromUnstructured(written, &typed); err != nil {
			t.Fatal(err)
		}
		selector, err := metav1.LabelSelectorAsSelector(&typed)
		if err != nil {
			t.Fatal(err)
		}
		if found && selector.Matches(pod) {
			names = append(names, o.GetKind()+"/"+o.GetName())
		}
	}
	slices.Sort(names)
	return strings.Join(names, " ")
}

func TestChartKeepsPoolsApart(t *testing.T) {
	t.Parallel()
	for name, values := range map[string]string{
		"defaults":      "",
		"canary":        "canary: {enabled: true, mixPods: true}",
		"own selector":  "service: {selector: {edge: a}}, podLabels: {edge: a, app.kubernetes.io/name: chancery}",
		"from Emissary": "replacesEmissary: true",
		"DaemonSet":     "daemonSet: true, service: {ports: [{name: http, port: 80, targetPort: 8080, hostPort: 80}]}",
	} {
		t.Run(name, func(t *testing.T) {
			all := rendered(t, "r", "edge", `{mode: split, fullnameOverride: r, pools: {a: {}, b: {}},
				networkPolicy: {enabled: true}, metrics: {serviceMonitor: {enabled: true}}, `+values+"}")
			pod := podTemplate(t, all, "r-pool-a")
			const want = "Deployment/r-pool-a NetworkPolicy/r PodDisruptionBudget/r-pool-a Service/r-pool-a-admin"
			if got := selecting(t, all, pod.Labels); got != want {
				t.Errorf("the pods are selected by %s, want %s", got, want)
			}
			expectText(t, asJSON(t, pod), "--pool=a", `"automountServiceAccountToken":false`, "!hostPort")
			expectText(t, selecting(t, all, find(t, all, "Service", "r-pool-a-admin").GetLabels()), "ServiceMonitor/")
			expectText(t, find(t, all, "Service", "r").GetAnnotations()["chancery.dev/pools"], `"a":{"selector":`+asJSON(t, pod.Labels))
		})
	}
}

func TestChartOverridesValuesOfOnePool(t *testing.T) {
	t.Parallel()
	const main = "mode: split, env: {AMBASSADOR_ID: x}, autoscaling: {enabled: true}, nodeSelector: {main: m}"
	all := rendered(t, "chancery", "edge", "{"+main+`, pools: {
		a: {replicaCount: 1, nodeSelector: {own: o}, resources: {limits: {memory: 2Gi}}, service: {annotations: {k: null}}},
		b: {autoscaling: {maxReplicas: 9}, podDisruptionBudget: {maxUnavailable: 2}},
		c: {autoscaling: {enabled: false}}}}`)
	text := func(kind, name string) string { return asJSON(t, find(t, all, kind, name)) }
	expectText(t, text("Deployment", "chancery-pool-a"), `"replicas":1`, `"nodeSelector":{"own":"o"}`, `"2Gi"`, `"200m"`)
	expectText(t, text("Deployment", "chancery-pool-b"), `!"replicas"`, `"nodeSelector":{"main":"m"}`, `!"2Gi"`)
	expectText(t, text("Deployment", "chancery-pool-c"), `"replicas":3`)
	expectText(t, text("HorizontalPodAutoscaler", "chancery-pool-b"), `"maxReplicas":9`, `"minReplicas":2`, `"Deployment","name":"chancery-pool-b"`)
	expectText(t, text("PodDisruptionBudget", "chancery-pool-b"), `"maxUnavailable":2`)
	expectText(t, text("GatewayClass", "chancery-x-pool-a"), `"kind":"Pool","name":"a"`, `ambassador-id":"x"`)
	expectText(t, text("Service", "chancery"), `{\"k\":null}`)
	for _, o := range rendered(t, "chancery", "edge", "{"+main+"}") {
		if o.GetKind() == "Deployment" && asJSON(t, o) != text("Deployment", o.GetName()) {
			t.Errorf("adding pools changes the Deployment %s", o.GetName())
		}
	}
}

func TestChartRejectsInvalidPools(t *testing.T) {
	t.Parallel()
	for want, values := range map[string]string{
		"needs mode: split":                     "pools: {a: {}}",
		"hostNetwork":                           "mode: split, hostNetwork: true, pools: {a: {}}",
		"also selects":                          "mode: split, service: {selector: {app.kubernetes.io/instance: r}}, pools: {a: {}}",
		"sourceRanges":                          "mode: split, pools: {a: {service: {sourceRanges: []}}}",
		"pools.a.service.externalTrafficPolicy": "mode: split, pools: {a: {service: {annotations: {metallb.universe.tf/allow-shared-ip: a}}}}",
		"Not_A_Name":                            "mode: split, pools: {Not_A_Name: {}}",
	} {
		t.Run(want, func(t *testing.T) {
			_, err := helm(t, "template", "r", "chart", "--values", valuesFile(t, "{"+values+"}"))
			expectText(t, fmt.Sprint(err), want)
		})
	}
}
