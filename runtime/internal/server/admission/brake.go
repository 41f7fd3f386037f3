package admission

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	policy "github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/runtime/internal/server/brake"
	"github.com/chancery-gateway/chancery/snapshot"
)

// applyBrake rejects a change that would stop more routes than --max-withdrawn-percent allows.
func (a *Reviewer) applyBrake(ctx context.Context, q *admissionRequest, r *admissionResponse) {
	live := a.Trial.Live()
	if a.Brake == nil || live == nil || !r.Allowed {
		return
	}
	o, _ := decodeRequest(q.Object)
	stored, _ := decodeRequest(q.OldObject)
	cluster := cmp.Or(q.cluster, live)
	var d *snapshot.Diagnostic
	var err error
	switch {
	case q.Operation == "DELETE":
		if !a.isPlatformPolicy(stored) {
			return
		}
		o = stored
		d, err = a.Brake.ReviewDeletion(ctx, cluster, o)
	case o == nil || !brake.Covers(o, stored):
		return
	case classify(q) == metadataChange && live.Get(o.GroupKind(), o.Namespace, o.Name) != nil:
		return
	default:
		var mentioned []*snapshot.Object
		if a.Trial.Mentioned != nil {
			mentioned = a.Trial.Mentioned(ctx, o)
		}
		d, err = a.Brake.ReviewObject(ctx, cluster, o, mentioned)
	}
	switch {
	case err != nil:
		r.skipped = true
		r.warn(fmt.Sprintf("%s: --max-withdrawn-percent was not checked: %v", o.Ref, err))
	case d != nil:
		r.addDiagnostic(d)
	}
}

// isPlatformPolicy is false for a tenant's Policy, which must not block the deletion of its namespace. o may be nil.
func (a *Reviewer) isPlatformPolicy(o *snapshot.Object) bool {
	return o != nil && o.GroupKind() == policy.KindPolicy && slices.Contains(a.config().Settings.PlatformNamespaces(), o.Namespace)
}
