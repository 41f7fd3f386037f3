package evaluate

import (
	"fmt"
	"strings"
	"testing"
)

func TestLimitKeepsServedObjectsOfFiles(t *testing.T) {
	t.Parallel()
	for kind, spec := range map[string]string{"Mapping": "prefix: /, service: web", "Host": "requestPolicy: {insecure: {action: Route}}"} {
		dir := t.TempDir()
		r := newTestProcess(t, nil, dir)
		for i, step := range []struct {
			names, rejected    string
			limit              int
			restart, inCluster bool
		}{
			{names: "web", limit: 1},
			{names: "beta web", limit: 1, rejected: "beta"},
			{names: "beta web", limit: 1, rejected: "beta", restart: true},
			{names: "alpha beta web", limit: 1, rejected: "alpha beta"},
			{names: "alpha beta web", limit: 2, rejected: "beta"},
			{names: "beta web", limit: 2},
			{names: "alpha beta web", limit: 2, rejected: "alpha", restart: true},
			{names: "alpha beta web", limit: 2, rejected: "web", restart: true, inCluster: true},
		} {
			if step.restart {
				r = newTestProcess(t, nil, dir)
			}
			lines := fmt.Sprintf("{apiVersion: chancery.dev/v1alpha1, kind: Tenant, metadata: {name: shop}, "+
				"spec: {owner: o, namespaces: [shop], hosts: ['*.shop.test'], limits: {%s: %d}}}\n", kind, step.limit)
			for age, name := range strings.Fields(step.names) {
				metadata := "namespace: shop, name: " + name
				if step.inCluster {
					metadata += fmt.Sprintf(", uid: u, creationTimestamp: '202%d-01-01T00:00:00Z'", age)
				}
				lines += fmt.Sprintf("{apiVersion: getambassador.io/v3alpha1, kind: %s, metadata: {%s}, spec: {hostname: %s.shop.test, %s}}\n", kind, metadata, name, spec)
			}
			r.serve(clusterState(t, lines))
			var rejected []string
			for _, d := range r.diagnostics {
				if d.Code.ID == "CH-TENANT-007" {
					rejected = append(rejected, d.Object.Name)
				}
			}
			if got := strings.Join(rejected, " "); got != step.rejected {
				t.Errorf("%s, step %d: rejected %q, want %q", kind, i, got, step.rejected)
			}
		}
	}
}
