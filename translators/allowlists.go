package translators

import (
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/translators/internal/annotations"
	"github.com/chancery-gateway/chancery/translators/internal/targets"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// checkIgnoredLists closes a route or a parent of routes that seems to name address lists, and warns about any other such object.
// The front end of RoutePolicies reports their own lists.
func checkIgnoredLists(o *snapshot.Object, f *ir.Fragments) *ir.Fragments {
	if f == nil || o.Withheld {
		return f
	}
	field, _ := api.AllowListsOf(o)
	message := "the annotation works only on a RoutePolicy"
	if field == "" {
		field = similarAnnotation(o)
		message = "the key must be " + v1alpha1.AnnotationAllowLists + " on a RoutePolicy"
	} else if o.GroupKind() == v1alpha1.KindRoutePolicy {
		return f
	}
	if field == "" {
		return f
	}
	out := *f
	if o.IsRoute() || o.GroupKind() == v3alpha1.KindHost || api.HasListeners(o.GroupKind()) {
		out.Attachments = slices.Clip(f.Attachments)
		annotations.Close(o, &out, ir.GuardAnnotation{Strength: ir.AllowList, Field: field, Problem: message, Help: targets.CodeListsIgnored.Cure})
		return &out
	}
	warning := o.About(snapshot.Warning, targets.CodeListsIgnored, field, message+", so it restricts no client", targets.CodeListsIgnored.Cure)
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
