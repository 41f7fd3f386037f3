package status_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"

	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
)

// TestPolicyReports installs the CRD after the writer has started.
func TestPolicyReports(t *testing.T) {
	c, client, ns := newFixture(t)
	r := start(t, c, ns, "one")
	client.Apply(fmt.Sprintf(`{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: m, namespace: %s}, spec: {hostname: "*", prefix: /, service: s}}
---
{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: policyreports.wgpolicyk8s.io}, spec: {
  group: wgpolicyk8s.io, scope: Namespaced, names: {kind: PolicyReport, plural: policyreports},
  versions: [{name: v1alpha2, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]}}`, ns))
	reports := dynamic.NewForConfigOrDie(c.Config()).Resource(schema.GroupVersionResource{Group: "wgpolicyk8s.io", Version: "v1alpha2", Resource: "policyreports"}).Namespace(ns)
	expect := func(count int, parts ...string) {
		t.Helper()
		kubetest.Eventually(t, waitTimeout, fmt.Sprint(count, " reports with ", parts), func(ctx context.Context) bool {
			list, err := reports.List(ctx, metav1.ListOptions{})
			ok := err == nil && len(list.Items) == count
			for _, part := range parts {
				ok = ok && strings.Contains(fmt.Sprint(list.Items), part)
			}
			return ok
		})
	}
	result := func(code *snapshot.Code, message string) snapshot.Diagnostic {
		return snapshot.Diagnostic{Severity: snapshot.Info, Code: code, Policy: "timeouts", Message: message, Path: "spec.timeout_ms",
			Object: snapshot.Ref{Group: snapshot.EmissaryGroup, Kind: "Mapping", Namespace: ns, Name: "m"}}
	}
	expect(0)
	r.more <- []snapshot.Diagnostic{result(engine.CodeDryRun, "too slow"), result(engine.CodeWaived, "waived")}
	expect(1, "fail:1", "message:too slow", "policy:timeouts", "kind:Mapping name:m", "field:spec.timeout_ms")
	r.more <- []snapshot.Diagnostic{result(engine.CodeDryRun, "one"), result(engine.CodeDryRun, "two")}
	expect(1, "fail:2", "message:two", "timestamp:map[nanos:0 seconds:")
	r.more <- nil
	expect(0)
}
