package admission

import (
	"context"
	"slices"
	"time"

	"github.com/chancery-gateway/chancery/runtime/internal/evaluate/salvage"
	"github.com/chancery-gateway/chancery/runtime/internal/server/webhook"
	"github.com/chancery-gateway/chancery/runtime/internal/system/problem"
	"github.com/chancery-gateway/chancery/snapshot"
)

// This file stores a new RoutePolicy that has errors. Its routes are separate objects, so a rejection would leave them public.

const storedAdvice = "the RoutePolicy is stored despite its errors, because its targets would otherwise be served without its guards; " +
	"until you correct it, they are guarded by its valid parts or respond with 503"

// isNewGuard reports whether the request creates a RoutePolicy whose rejection would leave its targets open to strangers.
func isNewGuard(q *admissionRequest) bool {
	return salvage.ShowsAccessGuard(newPolicyWithTargets(q))
}

// storeInvalidGuard turns the rejection of a new guard into warnings, if the gateway limits the effect of its errors to its targets.
func (a *Reviewer) storeInvalidGuard(ctx context.Context, q *admissionRequest, r *admissionResponse) {
	// The gateway would not see the error about a dropped null, and so would serve the targets without that guard.
	if r.Allowed || !isNewGuard(q) || q.hasDroppedNull {
		return
	}
	g := webhook.InvalidGuard{SkipsGuards: specOf(parseObject(q.Object))["skipGuards"] != nil}
	g.Object, g.Found = decodeRequest(q.Object)
	switch {
	case g.Object != nil:
		g.Object.Created = time.Now() // a new object must not be older than any stored object
		g.Ref = g.Object.Ref
	case len(g.Found) > 0:
		g.Ref = g.Found[0].Object
	}
	for _, d := range r.added {
		if problem.IsUnconfirmed(d.Code) { // The gateway has no such limit for a RoutePolicy.
			return
		}
		if d.Severity == snapshot.Error && d.Code.Class == snapshot.Denied {
			g.Denials = append(g.Denials, d)
		}
	}
	mayStore, err := a.Trial.MayStore(ctx, g)
	if err != nil { // A busy webhook must neither leave the routes public, nor admit a violation that it has found.
		mayStore = len(g.Denials) == 0 && !g.SkipsGuards
	}
	if !mayStore {
		return
	}
	r.Allowed = true
	r.Status = nil
	r.Warnings = slices.Concat([]string{storedAdvice}, r.reasons, r.Warnings)
}
