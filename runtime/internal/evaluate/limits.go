package evaluate

import (
	"slices"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/access"
	"github.com/chancery-gateway/chancery/runtime/internal/evaluate/object"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
)

// This file adds the objects over a Tenant's limit to the intended configuration, so that GET /admin does not fall through from such
// a route to the public one for /. No other version of them would be served either, so only the access check has their rejections.

// updateOverLimit sets the rejections of the objects that a limit removed in this round. An unchanged object keeps its drafts.
func (c *comparison) updateOverLimit() {
	last := map[*snapshot.Object]*rejection{}
	for _, x := range c.check.overLimit {
		last[x.written] = x
	}
	c.check.overLimit = nil
	for _, ref := range slices.SortedFunc(slices.Values(c.result.Intermediate.OverLimit), snapshot.Ref.Compare) {
		o := c.beforeAdmission(ref)
		isRemoved := o != nil && c.admitted(ref) == nil // A Host stays, and is closed.
		if !isRemoved || c.hasDrafts(o) {
			continue
		}
		x := last[o]
		if x == nil {
			x = &rejection{ref: ref, class: snapshot.Forbidden, action: drop, written: o}
		}
		x.closed = closedRequests{}
		// A RoutePolicy closes its targets anyway, but only its draft shows the guards of a route that is not served either.
		if c.needsDraft(x) || object.IsRoutePolicy(ref) {
			c.check.overLimit = append(c.check.overLimit, x)
		}
	}
}

// beforeAdmission returns a written or generated object of the round, or nil.
func (in *round) beforeAdmission(ref snapshot.Ref) *snapshot.Object {
	if o := object.Get(in.result.Snapshot, ref); o != nil {
		return o
	}
	generated := in.result.Intermediate.Generated
	if i, found := slices.BinarySearchFunc(generated, ref, (*snapshot.Object).Compare); found {
		return generated[i]
	}
	return nil
}

// hasDrafts reports whether another error already puts the object into the intended configuration.
func (c *comparison) hasDrafts(o *snapshot.Object) bool {
	return slices.ContainsFunc(c.drafted, func(x *rejection) bool {
		generatesIt := x.ref == o.Root().Ref && len(x.generated) > 0
		return x.ref == o.Ref || generatesIt
	})
}

func (x *rejection) isOverLimit() bool { return x.class == snapshot.Forbidden }

func isTooLarge(d snapshot.Diagnostic) bool { return d.Code == tenancy.CodeRouteSize }

// withoutHarmlessExcess removes the objects over a limit from the causes of a widening in which no guard is weaker. A copy of
// a served Ingress must not stop GET /, although it displaces the original in the intended configuration.
func withoutHarmlessExcess(causes []*rejection, w *access.Widening) []*rejection {
	losesProtection := w.Kind == access.Exposed && !w.KeepsGuards
	if losesProtection || len(w.Weakenings) > 0 {
		return causes
	}
	return filter(causes, func(x *rejection) bool {
		isUnservedExcess := x.action != usePrevious && slices.ContainsFunc(x.errors, isTooLarge)
		return !x.isOverLimit() && !isUnservedExcess
	})
}

// reportOverLimit reports the closed requests. A generated object is in no manifest, so its source gets the warning.
func (a *accessCheck) reportOverLimit() (out []snapshot.Diagnostic) {
	for _, x := range a.overLimit {
		if !x.closed.isEmpty() {
			out = append(out, x.written.Root().About(snapshot.Warning, CodeClosed, "", x.closed.message(), "delete an object, or raise spec.limits of the Tenant"))
		}
	}
	return out
}
