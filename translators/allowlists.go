package translators

import (
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/translators/internal/targets"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// warnAboutIgnoredLists adds a warning to the fragments of an object that seems to name address lists, but restricts no client.
// The front end of RoutePolicies reports their own lists.
func warnAboutIgnoredLists(o *snapshot.Object, f *ir.Fragments) *ir.Fragments {
	if f == nil || o.Withheld {
		return f
	}
	field, _ := api.AllowListsOf(o)
	message := "the annotation works only on a RoutePolicy, so it restricts no client"
	if field == "" {
		field = similarAnnotation(o)
		message = "the annotation restricts no client, because its key must be " + v1alpha1.AnnotationAllowLists
	} else if o.GroupKind() == v1alpha1.KindRoutePolicy {
		return f
	}
	if field == "" {
		return f
	}
	warning := o.About(snapshot.Warning, targets.CodeListsIgnored, field, message, targets.CodeListsIgnored.Cure)
	out := *f
	out.Diagnostics = append(slices.Clip(f.Diagnostics), warning)
	return &out
}

// similarAnnotation returns the field of a key such as chancery.dev/allow-ips, or "".
func similarAnnotation(o *snapshot.Object) (field string) {
	for key := range o.Annotations {
		if api.ResemblesAllowLists(key) {
			field = max(field, "metadata.annotations."+key)
		}
	}
	return field
}
