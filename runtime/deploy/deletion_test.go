package deploy_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/chancery-gateway/chancery/runtime/command"
	"github.com/chancery-gateway/chancery/runtime/deploy"
	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
)

// installedRules returns the admission webhook rules of the install manifest, for writes and deletions.
func installedRules(t *testing.T) []any {
	t.Helper()
	manifest, err := deploy.Install(command.Version)
	if err != nil {
		t.Fatal(err)
	}
	hooks, _, err := unstructured.NestedSlice(find(t, kubetest.Objects(t, manifest), "ValidatingWebhookConfiguration", "chancery").Object, "webhooks")
	if err != nil || len(hooks) != 1 {
		t.Fatal(hooks, err)
	}
	return hooks[0].(map[string]any)["rules"].([]any)
}

func TestWebhookReceivesDeletedClassesAndGrants(t *testing.T) {
	t.Parallel()
	for _, resource := range []string{"gatewayclasses", "ingressclasses", "referencegrants"} {
		matches := func(rule any) bool {
			r := rule.(map[string]any)
			return r["scope"] == "*" && slices.Contains(r["operations"].([]any), "DELETE") && slices.Contains(r["resources"].([]any), any(resource))
		}
		if !slices.ContainsFunc(installedRules(t), matches) {
			t.Errorf("no rule has the deletion of %s", resource)
		}
	}
}

// TestDeletionsReportEffects checks that, with the installed rules, deleting a Listener or Host returns warnings about the
// effects, also in a dry run. Deletions of RoutePolicies and Mappings are reviewed too.
func TestDeletionsReportEffects(t *testing.T) {
	c, client, ns, port := newFixture(t)
	definitions, err := deploy.OwnDefinitions()
	if err != nil {
		t.Fatal(err)
	}
	client.Apply(string(definitions))
	g, author := guarded(t, c, client, ns, port)
	author.editHook(func(hook map[string]any) { hook["rules"] = installedRules(t) })
	shop := author.object("v3alpha1", "Host", "shop", `hostname: shop.example.com, requestPolicy: {insecure: {action: Route}}`)
	for _, o := range []*unstructured.Unstructured{shop, author.object("v3alpha1", "Mapping", "a", `hostname: shop.example.com, prefix: /a/, service: "http://127.0.0.1:1"`)} {
		if _, err := author.TryApply(o); err != nil {
			t.Fatal(err)
		}
	}
	g.awaitResponse("/a/", 404, "")
	for _, x := range []struct {
		kind, name, want string
	}{
		{"Listener", "l", "because the listener is removed"},
		{"Host", "shop", "loses host shop.example.com to Host/" + ns + "/h"},
	} {
		o := author.object("v3alpha1", x.kind, x.name, "")
		var reported string
		kubetest.Eventually(t, waitTimeout, "the webhook reviews deletions of a "+x.kind, func(ctx context.Context) bool {
			author.warned.take()
			if err := author.Of(o).Delete(ctx, x.name, metav1.DeleteOptions{DryRun: []string{"All"}}); err != nil {
				t.Fatal(err)
			}
			reported = author.warned.take()
			return strings.Contains(reported, x.want)
		})
		if !strings.Contains(reported, fmt.Sprintf("%s/%s/%s: would add ", x.kind, ns, x.name)) {
			t.Errorf("a dry run of the deletion of %s reports %q", x.name, reported)
		}
	}
	// The API server repeats a review if the status writer updates the object meanwhile. A precondition turns that into a conflict.
	countReviewsOfDeletion := func(o *unstructured.Unstructured) (reviews int) {
		kubetest.Eventually(t, waitTimeout, "the deletion has no conflict", func(ctx context.Context) bool {
			current, err := author.Of(o).Get(ctx, o.GetName(), metav1.GetOptions{})
			if err != nil {
				t.Fatal(err)
			}
			author.warned.take()
			before := g.reviews("allowed")
			err = author.Of(o).Delete(ctx, o.GetName(), *metav1.NewRVDeletionPrecondition(current.GetResourceVersion()))
			if err != nil && !apierrors.IsConflict(err) {
				t.Fatal(err)
			}
			reviews = int(g.reviews("allowed") - before)
			return err == nil
		})
		return reviews
	}
	reviews := countReviewsOfDeletion(shop)
	if reported := author.warned.take(); !strings.Contains(reported, "loses host shop.example.com") || reviews != 1 {
		t.Errorf("the deletion of a Host reports %q", reported)
	}
	policy := kubetest.Objects(t, fmt.Appendf(nil, `{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: office, namespace: %s},
  spec: {targetRefs: [{group: getambassador.io, kind: Mapping, name: a}], ipAllow: [192.0.2.0/24]}}`, ns))[0]
	if _, err := author.TryApply(policy); err != nil {
		t.Fatal(err)
	}
	deletePolicy := func(dryRun ...string) bool {
		author.warned.take()
		if err := author.Of(policy).Delete(t.Context(), "office", metav1.DeleteOptions{DryRun: dryRun}); err != nil {
			t.Fatal(err)
		}
		return strings.Contains(author.warned.take(), "RoutePolicy/"+ns+"/office: access weakened: ")
	}
	kubetest.Eventually(t, waitTimeout, "a dry run warns about the RoutePolicy", func(context.Context) bool { return deletePolicy("All") })
	if !deletePolicy() {
		t.Error("the deletion of a RoutePolicy has no warning")
	}
	if n := countReviewsOfDeletion(author.object("v3alpha1", "Mapping", "a", "")); n != 1 {
		t.Errorf("the deletion of a Mapping took %v reviews, want 1", n)
	}
}
