package deploy_test

import (
	"fmt"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"

	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
)

// scaledRelease is a release with a pool. The test acts as the autoscaler of both Deployments.
type scaledRelease struct {
	*testing.T
	name, kubeconfig string
	client           *kubetest.Client
}

const autoscaled = "--set=autoscaling.enabled=true"

func (r scaledRelease) helm(command string, args ...string) string {
	r.Helper()
	line := append(strings.Fields(command), r.name)
	out, err := helm(r, append(append(line, args...), "--namespace", r.name, "--kubeconfig", r.kubeconfig)...)
	if err != nil {
		r.Fatal(err)
	}
	return out
}

func (r scaledRelease) withChart(command string, flags ...string) string {
	r.Helper()
	values := valuesFile(r, `{fullnameOverride: e, mode: split, pools: {p: {}}, env: {AMBASSADOR_ID: `+r.name+`}, rbac: {create: false},
  deletionProtection: false, admissionWebhook: {create: false}, ownDefinitions: {create: false}, ingressClassResource: {enabled: false}}`)
	return r.helm(command, append(flags, "chart", "-f", gatewayAPIValues, "-f", values, "--disable-openapi-validation")...)
}

func (r scaledRelease) deployments() dynamic.ResourceInterface {
	return r.client.Resource(schema.GroupVersionResource{Group: "apps", Version: "v1", Resource: "deployments"}).Namespace(r.name)
}

func (r scaledRelease) scale(n int) {
	for _, name := range []string{"e", "e-pool-p"} {
		patch, options := fmt.Appendf(nil, `{"spec": {"replicas": %d}}`, n), metav1.PatchOptions{FieldManager: "autoscaler"}
		if _, err := r.deployments().Patch(r.Context(), name, types.MergePatchType, patch, options, "scale"); err != nil {
			r.Fatal(err)
		}
	}
}

func (r scaledRelease) expect(want int64) {
	r.Helper()
	for _, name := range []string{"e", "e-pool-p"} {
		o, err := r.deployments().Get(r.Context(), name, metav1.GetOptions{})
		if err != nil {
			r.Fatal(err)
		}
		if got, _, _ := unstructured.NestedInt64(o.Object, "spec", "replicas"); got != want {
			r.Errorf("%s has %d replicas, want %d", name, got, want)
		}
	}
}

// apply writes the workloads of a revision with server-side apply, as Helm 4 does.
func (r scaledRelease) apply(manifest string, force bool, wantError string) {
	r.Helper()
	for _, o := range kubetest.Objects(r, []byte(manifest)) {
		if o.GetKind() == "HorizontalPodAutoscaler" {
			r.client.Apply(asJSON(r, o))
		}
		if o.GetKind() == "Deployment" && o.GetName() != "e-control-plane" {
			_, err := r.deployments().Apply(r.Context(), o.GetName(), o, metav1.ApplyOptions{FieldManager: "helm", Force: force})
			expectText(r.T, fmt.Sprint(err), wantError)
		}
	}
}

func TestOrdinaryHelmSteps(t *testing.T) {
	t.Parallel()
	config := kubetest.Dedicated(t).Config()
	client, kubeconfig := kubetest.NewClient(t, config), kubetest.Kubeconfig(t, config)
	client.Apply(kubetest.GatewayAPI(t, "gatewayclasses"))
	release := func(t *testing.T, name string) scaledRelease {
		client.Apply("{apiVersion: v1, kind: Namespace, metadata: {name: " + name + "}}")
		return scaledRelease{t, name, kubeconfig, client}
	}
	t.Run("autoscaling keeps the pods", func(t *testing.T) {
		r := release(t, "later")
		r.withChart("install")
		r.scale(4)
		r.withChart("upgrade", autoscaled)
		r.expect(4)
		r.scale(5)
		r.withChart("upgrade", autoscaled)
		r.expect(5)
		r.helm("rollback")
		r.expect(4)
	})
	t.Run("an autoscaled release omits replicas", func(t *testing.T) {
		r := release(t, "always")
		r.withChart("install", autoscaled)
		r.scale(5)
		r.withChart("upgrade", autoscaled)
		expectText(t, r.helm("get manifest"), "!replicas: 5")
		r.helm("rollback")
		r.expect(5)
	})
	t.Run("server-side apply", func(t *testing.T) {
		r := release(t, "applied")
		upgrade := func(flags ...string) string {
			manifest := r.withChart("template --dry-run=server", flags...)
			r.apply(manifest, false, "<nil>")
			return manifest
		}
		upgrade()
		upgrade(autoscaled)
		withCount := upgrade(autoscaled)
		r.expect(3)
		r.scale(4)
		withoutCount := upgrade(autoscaled)
		r.expect(4)
		r.scale(5)
		r.apply(withoutCount, false, "<nil>")
		r.apply(withCount, false, ".spec.replicas")
		r.expect(5)
		r.apply(withCount, true, "<nil>")
		upgrade(autoscaled)
		r.expect(3)
	})
}
