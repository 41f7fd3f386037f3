package review

import (
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/compare"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/plan"
	"github.com/chancery-gateway/chancery/runtime/internal/preview"
	"github.com/chancery-gateway/chancery/snapshot"
)

func TestChangedSettingsReplaceAWrittenRouteButNotAGeneratedOne(t *testing.T) {
	t.Parallel()
	ref := func(kind, name string) snapshot.Ref { return snapshot.Ref{Kind: kind, Namespace: "shop", Name: name} }
	written, custom := ref("HTTPRoute", "web"), ref("App", "admin")
	var r Report
	r.Settings = []plan.Change{{Field: "ipAllow", Routes: []plan.Subject{{Object: written}, {Object: custom}}}}
	r.Routes = []preview.RouteChange{
		{Change: compare.Changed, Object: written},
		{Change: compare.Changed, Object: ref("HTTPRoute", "admin-0"), Source: custom},
	}
	const want = "changed: HTTPRoute/shop/admin-0 from App/shop/admin"
	if got := r.changedRoutes(); len(got) != 1 || got[0].text != want {
		t.Errorf("got %v, want only %q", got, want)
	}
}
