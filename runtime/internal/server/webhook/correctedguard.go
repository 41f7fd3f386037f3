package webhook

import (
	"context"
	"slices"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/access"
	"github.com/chancery-gateway/chancery/runtime/internal/system/problem"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/translators"
)

// A route that an invalid guard closes has no backend, and so lacks the violations that onDeny: report had let it keep. They return
// when the guard is corrected. This file keeps them from rejecting that correction.

// withoutHiddenViolations removes the reported violations of the routes that the edit of a guard serves again, if they would also
// have them without the RoutePolicy. Its deletion is never rejected, so this admits no further violation.
func (w *workspace) withoutHiddenViolations(ctx context.Context, e Edit, r *translators.Result, found []snapshot.Diagnostic) ([]snapshot.Diagnostic, error) {
	if !e.Update || !api.HasGuard(e.Object) {
		return found, nil
	}
	isServedAgain := map[snapshot.Ref]bool{}
	mayBeHidden := func(d snapshot.Diagnostic) bool {
		if _, isKnown := isServedAgain[d.Object]; !isKnown {
			isServedAgain[d.Object] = access.Serving(r, d.Object) > access.Serving(w.base, d.Object)
		}
		return leavesObjectActive(&d) && isServedAgain[d.Object]
	}
	if !slices.ContainsFunc(found, mayBeHidden) {
		return found, nil
	}
	live := w.baseSnapshot
	// A stored version that cannot be decoded closes its targets through its diagnostics.
	others := slices.DeleteFunc(slices.Clone(live.Findings()), func(d snapshot.Diagnostic) bool { return d.Object == e.Object.Ref })
	deleted, err := w.evaluate(ctx, live.Derive(nil, []snapshot.Ref{e.Object.Ref}, others))
	if err != nil {
		return nil, err
	}
	afterDeletion := violationsOf(deleted)
	return slices.DeleteFunc(found, func(d snapshot.Diagnostic) bool {
		return afterDeletion[problem.ViolationKeyOf(&d)] && mayBeHidden(d)
	}), nil
}
