package gateway

import (
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
)

func TestPlatformErrorsExcludeTeams(t *testing.T) {
	t.Parallel()
	platform := []string{"chancery"}
	grants := tenancy.New(tenancy.Enforce, platform, []*tenancy.Tenant{{Name: "shop", Namespaces: []string{"shop"}}})
	for _, c := range []struct {
		kind, namespace, document string
		want                      int64
	}{
		{"", "", "", 1},
		{"", "", "metadata:\n  namespace: shop\nspec: [", 0},
		{"Tenant", "", "", 1},
		{"HTTPRoute", "chancery", "", 1},
		{"HTTPRoute", "shop", "", 0},
		{"HTTPRoute", "unassigned", "", 0},
		{"Gateway", "shop", "", 0},
		{"Gateway", "unassigned", "", 1},
	} {
		diagnostics := []snapshot.Diagnostic{{Severity: snapshot.Warning},
			{Severity: snapshot.Error, Object: snapshot.Ref{Kind: c.kind, Namespace: c.namespace}, Document: c.document}}
		if got := countPlatformErrors(diagnostics, platform, grants); got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
	}
}
