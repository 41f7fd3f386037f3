package deploy_test

import (
	"fmt"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"

	"github.com/chancery-gateway/chancery/runtime/deploy"
	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

// The oldest Kubernetes has matchConditions only as a beta feature.
func TestWebhookFailsClosedOnlyForTheEditsOfTeams(t *testing.T) {
	c := kubetest.Oldest(t)
	config, warned := c.Config(), &warnings{}
	config.WarningHandler = warned
	client := kubetest.NewClient(t, config)
	client.Apply(string(deploy.CRDs))
	client.Apply("{apiVersion: v1, kind: Namespace, metadata: {name: shop}}\n---\n{apiVersion: v1, kind: Namespace, metadata: {name: security}}")
	pod := installRelease(t, c, client, "edge", "{tenancy: enforce, platformNamespaces: [security], admissionWebhook: {failurePolicy: Fail}}")
	pod.ready()
	mapping := func(namespace, name, prefix string) string {
		// The labels are those of the chart's own objects, and exempt nothing.
		return fmt.Sprintf(`{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: %s, namespace: %s, labels: {app.kubernetes.io/instance: edge}},
			spec: {hostname: "*", prefix: %q, prefix_regex: true, service: s}}`, name, namespace, prefix)
	}
	const tenant = `{apiVersion: chancery.dev/v1alpha1, kind: Tenant, metadata: {name: a}, spec: {owner: anna, namespaces: [a], backends: [%q]}}`
	create := func(manifest string) string {
		o := kubetest.Objects(t, []byte(manifest))[0]
		if _, err := client.Of(o).Create(t.Context(), o, metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}}); err != nil {
			return err.Error()
		}
		return ""
	}

	for manifest, webhook := range map[string]string{
		mapping("shop", "bad", "/("): "teams.admission", mapping("security", "bad", "/("): "admission", mapping("edge", "bad", "/("): "admission",
		fmt.Sprintf(tenant, "10.0.0.0/99"): "admission", mapping("kube-system", "bad", "/("): "admission",
	} {
		testenv.Eventually(t, webhook+" rejects "+manifest, func() bool {
			return strings.Contains(create(manifest), `webhook "`+webhook+`.chancery.dev" denied`)
		})
	}
	kept := kubetest.Objects(t, []byte(mapping("shop", "kept", "/kept")))[0]
	kept.SetFinalizers([]string{"example.com/a", "example.com/b"})
	if _, err := client.Of(kept).Create(t.Context(), kept, metav1.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	isStored := func(patch string) bool {
		_, err := client.Of(kept).Patch(t.Context(), "kept", types.MergePatchType, []byte(patch), metav1.PatchOptions{})
		if err != nil && !strings.Contains(err.Error(), `failed calling webhook "teams.admission.chancery.dev"`) {
			t.Errorf("%s: %v", patch, err)
		}
		return err == nil
	}

	pod.stop()
	if got := create(mapping("shop", "new", "/new")); !strings.Contains(got, `failed calling webhook "teams.admission.chancery.dev"`) {
		t.Errorf("a team's new object: %q", got)
	}
	for _, manifest := range []string{
		mapping("security", "new", "/new"), mapping("edge", "new", "/new"), mapping("kube-system", "new", "/new"), fmt.Sprintf(tenant, "10.0.0.0/8"),
	} {
		if got := create(manifest); got != "" {
			t.Errorf("%s: %s", manifest, got)
		}
	}
	expectOnlyRemovingPoliciesWait(t, client)
	const withoutFinalizer = `{"metadata": {"finalizers": ["example.com/a"]`
	testenv.Equal(t, "a finalizer's removal before the deletion is stored", isStored(withoutFinalizer+`}}`), false)
	if err := client.Of(kept).Delete(t.Context(), "kept", metav1.DeleteOptions{}); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		patch string
		want  bool
	}{
		{`{"spec": {"prefix": "/new"}}`, false},
		{withoutFinalizer + `}, "spec": {"prefix": "/new"}}`, false},
		{withoutFinalizer + `, "labels": null}}`, false},
		{withoutFinalizer + `, "annotations": {"a": "b"}}}`, false},
		{withoutFinalizer + `}}`, true},
		{`{"metadata": {"finalizers": null}}`, true},
	} {
		testenv.Equal(t, c.patch+" is stored", isStored(c.patch), c.want)
	}

	// These are the series that ChanceryWebhookUnreachable reads.
	metrics, err := kubernetes.NewForConfigOrDie(c.Config()).RESTClient().Get().AbsPath("/metrics").DoRaw(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for _, series := range []string{
		`apiserver_admission_webhook_fail_open_count{name="admission.chancery.dev"`,
		`apiserver_admission_webhook_rejection_count{error_type="calling_webhook_error",name="teams.admission.chancery.dev"`,
	} {
		if !strings.Contains(string(metrics), series) {
			t.Errorf("the API server has no series %s", series)
		}
	}
}

// expectOnlyRemovingPoliciesWait needs an unreachable webhook, and the platform namespace "security".
func expectOnlyRemovingPoliciesWait(t *testing.T, client *kubetest.Client) {
	const policy = `{apiVersion: chancery.dev/v1alpha1, kind: Policy, metadata: {name: %s, namespace: security, annotations: {%s}},
		spec: {library: timeouts_bounded, %s}}`
	const confirm = "chancery.dev/confirm-withdrawal: "
	client.Apply(fmt.Sprintf(policy, "old", confirm+"'a,b'", "priority: 1"))
	for _, c := range []struct {
		name, annotations, spec string
		waits                   bool
	}{
		{"new", "", "", true},
		{"new", confirm + "''", "onDeny: keepLastGood", true},
		{"new", confirm + "a", "", false},
		{"new", "", "onDeny: report", false},
		{"new", "", "enforcement: warn", false},
		{"old", "", "priority: 1", false},
		{"old", confirm + "'a,b'", "priority: 2", true},
		{"old", confirm + "b", "priority: 2", true},
		{"old", "", "priority: 2", true},
		{"old", confirm + "'a,b, c'", "priority: 2", false},
	} {
		o := kubetest.Objects(t, fmt.Appendf(nil, policy, c.name, c.annotations, c.spec))[0]
		dryRun := []string{metav1.DryRunAll}
		stored, err := client.Of(o).Get(t.Context(), c.name, metav1.GetOptions{})
		if err == nil {
			o.SetResourceVersion(stored.GetResourceVersion())
			_, err = client.Of(o).Update(t.Context(), o, metav1.UpdateOptions{DryRun: dryRun})
		} else {
			_, err = client.Of(o).Create(t.Context(), o, metav1.CreateOptions{DryRun: dryRun})
		}
		if (err != nil) != c.waits || c.waits && !strings.Contains(err.Error(), "failed calling webhook") {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
