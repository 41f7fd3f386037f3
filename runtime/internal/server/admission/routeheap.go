package admission

import (
	"github.com/chancery-gateway/chancery/runtime/internal/server/brake"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
)

// addRaisedExcess rejects an edit for its Tenant's maxRouteHeapMiB, unless it adds a guard, whose targets would then stay public.
func (r *admissionResponse) addRaisedExcess(q *admissionRequest, o *snapshot.Object, d snapshot.Diagnostic) {
	stored, _ := decodeRequest(q.OldObject)
	kind := o.GroupKind()
	addsOwnGuard := kind == v1alpha1.KindRoutePolicy && !brake.Covers(o, stored)
	addsForeignGuard := api.IsForeignPolicy(kind) && !api.HasOnlyTrafficSettings(kind) && keepsSettings(stored, o)
	if addsOwnGuard || addsForeignGuard {
		d.Severity = snapshot.Warning
		d.Message += "; this does not reject the object, because its targets would then lack the guard"
	}
	r.addDiagnostic(&d)
}
