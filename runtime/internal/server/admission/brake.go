package admission

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	policy "github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/runtime/internal/server/brake"
	"github.com/chancery-gateway/chancery/runtime/internal/server/webhook"
	"github.com/chancery-gateway/chancery/snapshot"
)

// applyBrake rejects a change that would stop more routes than --max-withdrawn-percent allows.
func (a *Reviewer) applyBrake(ctx context.Context, q *admissionRequest, r *admissionResponse) {
	if !r.Allowed {
		return
	}
	count := q.count
	if count == nil || q.cluster != nil { // The early count is about the live snapshot.
		count = a.startCount(ctx, q)
	}
	if count == nil {
		return
	}
	switch d, err := count.Wait(ctx); {
	case err != nil:
		r.skipped = true
		r.warn(fmt.Sprintf("%s: --max-withdrawn-percent was not checked: %v", q.subject().Ref, err))
	case d != nil:
		r.addDiagnostic(d)
	}
}

// startCount returns nil if the limit does not cover the request, or if nothing has been compiled yet.
func (a *Reviewer) startCount(ctx context.Context, q *admissionRequest) *brake.Count {
	live := a.Trial.Live()
	if a.Brake == nil || live == nil {
		return nil
	}
	o, _ := decodeRequest(q.Object)
	stored, _ := decodeRequest(q.OldObject)
	cluster := cmp.Or(q.cluster, live)
	switch {
	case q.Operation == "DELETE":
		if !a.isPlatformPolicy(stored) {
			return nil
		}
		return a.Brake.CountDeletion(ctx, cluster, stored)
	case o == nil || !brake.Covers(o, stored):
		return nil
	case classify(q) == metadataChange && live.Get(o.GroupKind(), o.Namespace, o.Name) != nil:
		return nil
	}
	var mentioned []*snapshot.Object
	if a.Trial.Mentioned != nil {
		mentioned = a.Trial.Mentioned(ctx, o)
	}
	return a.Brake.CountObject(ctx, cluster, o, mentioned)
}

// mayRemoveRoutes reports whether a request needs a count or a confirmation. The gateway holds no object, so this is the only check
// of such a Policy. Tenants arrive in bursts, and must not be rejected for time. The chart's admission.yaml has the same condition.
func (a *Reviewer) mayRemoveRoutes(q *admissionRequest) bool {
	if a.Brake == nil || !a.isPlatformPolicy(q.subject()) {
		return false
	}
	if q.Operation == "DELETE" { // The package's default policy returns.
		name, _ := specOf(parseObject(q.OldObject))["package"].(string)
		return name != ""
	}
	spec := specOf(parseObject(q.Object))
	enforcement, _ := spec["enforcement"].(string)
	denies := enforcement == "" || policy.Enforcement(enforcement) == policy.EnforceDeny
	return denies && spec["onDeny"] != "report" && classify(q) == contentChange
}

// requireCount rejects a Policy that an unfinished review would admit, unless it is within the limit or confirmed.
func (a *Reviewer) requireCount(ctx context.Context, q *admissionRequest, r *admissionResponse) {
	isCounted := q.count != nil && !r.skipped
	if !r.Allowed || isCounted {
		return
	}
	var d *snapshot.Diagnostic
	err := webhook.ErrEarly
	if q.count != nil {
		d, err = q.count.Wait(ctx)
	}
	if err != nil {
		d = a.Brake.Uncounted(a.live(), q.subject(), q.Operation == "DELETE")
	}
	if d != nil {
		r.Warnings = nil // They announce that the object is admitted.
		r.addDiagnostic(d)
	}
}

// isPlatformPolicy is false for a tenant's Policy, which must not block the deletion of its namespace. o may be nil.
func (a *Reviewer) isPlatformPolicy(o *snapshot.Object) bool {
	return o != nil && o.GroupKind() == policy.KindPolicy && slices.Contains(a.config().Settings.PlatformNamespaces(), o.Namespace)
}
