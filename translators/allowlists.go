package translators

import (
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/translators/internal/targets"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// warnAboutIgnoredLists adds a warning to the fragments of an object that names address lists, but is not a RoutePolicy.
func warnAboutIgnoredLists(o *snapshot.Object, f *ir.Fragments) *ir.Fragments {
	if f == nil || o.Withheld || o.GroupKind() == v1alpha1.KindRoutePolicy {
		return f
	}
	field, _ := api.AllowListsOf(o)
	if field == "" {
		return f
	}
	const message = "the annotation works only on a RoutePolicy, so it restricts no client"
	warning := o.About(snapshot.Warning, targets.CodeListsIgnored, field, message, targets.CodeListsIgnored.Cure)
	out := *f
	out.Diagnostics = append(slices.Clip(f.Diagnostics), warning)
	return &out
}
