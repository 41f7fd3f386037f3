package status

import (
	"maps"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/cluster/tenantreport"
	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

func TestTenantReportIsWrittenWithoutUsage(t *testing.T) {
	const namespace = "empty-usage"
	config := kubetest.Shared(t).Config()
	client := kubetest.NewClient(t, config)
	client.Apply(string(tenantreport.Definition))
	client.Apply("{apiVersion: v1, kind: Namespace, metadata: {name: " + namespace + "}}")
	w, err := New(Options{Config: config, ID: namespace, Namespace: namespace})
	if err != nil {
		t.Fatal(err)
	}
	for _, usage := range []map[string]int{{"Ingress": 1}, {}} {
		wanted := map[string]tenantreport.Report{namespace: {Installation: tenantreport.Installation{ID: namespace}, Tenant: "shop", Usage: usage}}
		testenv.Eventually(t, "the report has the usage", func() bool {
			if err := syncReports(t.Context(), w, tenantreport.Kind, tenantreport.Resource, wanted); err != nil {
				t.Log(err)
			}
			stored, err := tenantreport.Read(t.Context(), w.client, namespace, namespace)
			return err == nil && stored != nil && maps.Equal(stored.Usage, usage)
		})
	}
}
