package admission

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"github.com/chancery-gateway/chancery/policies"
	policy "github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/runtime/internal/server/webhook"
	"github.com/chancery-gateway/chancery/snapshot"
)

// This file runs the cost check for the edit of a tenant's Policy. The other steps of a review hold locks that all teams share, and
// would run that check while they do.

var errCostTimeout = errors.New("the review has timed out")

// costChecks is the state that the cost checks of all reviews share.
type costChecks struct {
	// collecting guards admitter, which loads only the platform's policies.
	collecting chan struct{}
	admitter   *policies.Admitter
	// checkTurns and dryRunTurns have a channel for each tenant, with an element while one of its Policies is in that step.
	checkTurns, dryRunTurns sync.Map
}

// takeTurn waits until the tenant's earlier reviews have left a step. It reports false if ctx ends first.
func takeTurn(ctx context.Context, turns *sync.Map, tenant string) (endTurn func(), isTaken bool) {
	stored, _ := turns.LoadOrStore(tenant, make(chan struct{}, 1))
	turn := stored.(chan struct{})
	select {
	case turn <- struct{}{}:
		return func() { <-turn }, true
	case <-ctx.Done():
		return func() {}, false
	}
}

func isPolicy(o *snapshot.Object) bool { return o != nil && o.GroupKind() == policy.KindPolicy }

// changesTenantRego reports whether a request can change the cost of loading a tenant's Policies.
func (a *Reviewer) changesTenantRego(q *admissionRequest) bool {
	o := q.subject()
	if !isPolicy(o) || a.isPlatformPolicy(o) {
		return false
	}
	old, _ := decodeRequest(q.OldObject)
	if q.Operation != "UPDATE" || old == nil {
		return true
	}
	return !engine.SameCost(new(policy.SalvageSpec[policy.PolicySpec](old)), new(policy.SalvageSpec[policy.PolicySpec](o)))
}

// checkCostInTurn is checkCost, after the tenant's earlier checks have ended. It then waits for the tenant's earlier dry runs,
// because Rego just below the limit takes that long again there.
func (a *Reviewer) checkCostInTurn(ctx context.Context, q *admissionRequest) (endTurn func(), decided *admissionResponse) {
	endTurn = func() {}
	if !a.changesTenantRego(q) {
		return endTurn, nil
	}
	webhook.ReleaseSlot(ctx)
	checkCtx := ctx
	// The API server would store the Policy after a late rejection, so a pod that lacks CPU gets a wider margin.
	if deadline, hasDeadline := ctx.Deadline(); hasDeadline {
		var cancel context.CancelFunc
		checkCtx, cancel = context.WithTimeoutCause(ctx, time.Until(deadline)*5/6, errCostTimeout)
		defer cancel()
	}
	rego, decided := a.collectRego(checkCtx, q)
	if rego == nil {
		return endTurn, decided
	}
	if failure := a.costs.reviewInTurn(checkCtx, rego, q.subject()); failure != nil {
		return endTurn, costResponse(q, failure)
	}
	// The Rego has passed, so a timeout from here on only skips the dry run, as for any other object.
	endTurn, _ = takeTurn(ctx, &a.costs.dryRunTurns, rego.Tenant())
	return endTurn, nil
}

func (c *costChecks) reviewInTurn(ctx context.Context, rego *engine.TenantRego, edited *snapshot.Object) *snapshot.Diagnostic {
	endTurn, isTaken := takeTurn(ctx, &c.checkTurns, rego.Tenant())
	defer endTurn()
	if !isTaken {
		return new(engine.CostError(edited, errCostTimeout))
	}
	return rego.Review(ctx, edited)
}

// checkCost returns the response to a request that must not get a dry run, or else nil.
func (a *Reviewer) checkCost(ctx context.Context, q *admissionRequest) *admissionResponse {
	if !a.changesTenantRego(q) {
		return nil
	}
	rego, decided := a.collectRego(ctx, q)
	if rego == nil {
		return decided
	}
	return costResponse(q, rego.Review(ctx, q.subject()))
}

// collectRego returns the tenant's Rego after the request, if there is any. It then sets q.cluster, so that the review loads
// exactly that Rego, whatever the tenant stores meanwhile.
func (a *Reviewer) collectRego(ctx context.Context, q *admissionRequest) (rego *engine.TenantRego, timedOut *admissionResponse) {
	o := q.subject()
	cluster := cmp.Or(q.cluster, a.live())
	put := []*snapshot.Object{o}
	var remove []snapshot.Ref
	if q.Operation == "DELETE" {
		put = nil
		remove = []snapshot.Ref{o.Ref}
	}
	collected := runUntilDeadline(ctx, a.costs.collecting, func() **engine.TenantRego {
		if a.costs.admitter == nil {
			a.costs.admitter = a.config().ForDryRun().NewAdmitter()
		}
		return new(a.costs.admitter.TenantRego(cluster.Derive(put, remove, cluster.Findings()), o.Namespace))
	})
	if collected == nil {
		return nil, costResponse(q, new(engine.CostError(o, errCostTimeout)))
	}
	if *collected != nil {
		q.cluster = cluster
	}
	return *collected, nil
}

// costResponse returns nil if there is no failure. A deletion is admitted, because it may be the first step of a fix.
func costResponse(q *admissionRequest, failure *snapshot.Diagnostic) *admissionResponse {
	if failure == nil {
		return nil
	}
	r := &admissionResponse{UID: q.UID, Allowed: true}
	if q.Operation == "DELETE" {
		r.warnAboutDryRun(q, errors.New(failure.Message))
	} else {
		r.addDiagnostic(failure)
	}
	return r
}
