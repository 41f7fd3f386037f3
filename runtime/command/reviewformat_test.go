package command

import (
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/command/internal/review"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/compare"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/plan"
	"github.com/chancery-gateway/chancery/runtime/internal/preview"
	"github.com/chancery-gateway/chancery/runtime/report"
	"github.com/chancery-gateway/chancery/snapshot"
)

func TestChangedSettingsReplaceAWrittenRouteButNotAGeneratedOne(t *testing.T) {
	t.Parallel()
	ref := func(kind, name string) snapshot.Ref { return snapshot.Ref{Kind: kind, Namespace: "shop", Name: name} }
	written, custom := ref("HTTPRoute", "web"), ref("App", "admin")
	r := review.Report{Summary: &report.Coverage{}}
	r.Settings = []plan.Change{{Field: "ipAllow", Routes: []plan.Subject{{Object: written}, {Object: custom}}}}
	r.Routes = []preview.RouteChange{
		{Change: compare.Changed, Object: written},
		{Change: compare.Changed, Object: ref("HTTPRoute", "admin-0"), Source: custom},
	}
	const want = "changed: HTTPRoute/shop/admin-0 from App/shop/admin"
	var out strings.Builder
	if err := r.Write(&out, "text"); err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(out.String(), "\nChanged routes\n")
	section, _, _ = strings.Cut(section, "\n\n")
	if strings.TrimSpace(section) != want {
		t.Errorf("want only the changed route %q, got\n%s", want, &out)
	}
}
