package deploy_test

import (
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/chancery-gateway/chancery/runtime/deploy"
	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
)

// Helm 3 creates an object with its nulls, and the API server drops those that are not nullable.
func TestAPIServerKeepsOnlyEmptyGuards(t *testing.T) {
	client := ownKinds(t)
	guards := strings.Fields("ipAllow ipDeny restrictedPaths jwt oidc apiKey basicAuth externalAuth authorization")
	for _, field := range append([]string{"cors", "localRateLimit", "globalRateLimit", "skipGuards"}, guards...) {
		o := own(t, "RoutePolicy", "empty", "{"+field+": null}")
		stored, err := client.Of(o).Create(t.Context(), o, metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}})
		if err != nil {
			t.Fatal(err)
		}
		if errs := decodeErrors(t, stored); strings.Contains(errs, "has no value") != slices.Contains(guards, field) {
			t.Errorf("an empty %s gives the errors %q", field, errs)
		}
	}
}

func TestCRDsAreStoredAsWrittenAndNeverPruned(t *testing.T) {
	a := newApplier(t, kubetest.Shared(t).Config())
	definitions, err := deploy.ChartDefinitions()
	a.check(err)
	for _, crd := range kubetest.Objects(t, slices.Concat(definitions, deploy.CRDs)) {
		annotations := crd.GetAnnotations()
		if annotations["argocd.argoproj.io/sync-options"] != "Prune=false,Delete=false" || annotations["kustomize.toolkit.fluxcd.io/prune"] != "disabled" {
			t.Errorf("%s has the annotations %v", crd.GetName(), annotations)
		}
		options := metav1.ApplyOptions{FieldManager: "kubetest", Force: true, DryRun: []string{metav1.DryRunAll}}
		stored, err := a.client.Of(crd).Apply(t.Context(), crd.GetName(), crd, options)
		a.check(err)
		expectStoredAsWritten(t, crd, stored)
	}
}
