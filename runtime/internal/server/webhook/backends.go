package webhook

import (
	"context"
	"slices"

	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/coverage"
	"github.com/chancery-gateway/chancery/runtime/internal/input/assume"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
)

// assumeBackends replaces a route's violations under onDeny: report with those that it has once its Services exist. Until then,
// it responds with 500, which require_auth does not deny, and the arrival of a Service gets no review.
func (w *workspace) assumeBackends(ctx context.Context, e Edit, r *translators.Result, out *Outcome) error {
	live, o := w.baseSnapshot, e.Object
	if e.Deletion || !hasReportingPolicy(r) {
		return nil
	}
	// The stored version counts too, or the correction of a misspelled backend would be a new violation.
	services := assume.MissingServices(live, o, w.stored(o))
	if len(services) == 0 {
		return nil
	}
	before, err := w.evaluate(ctx, live.Derive(services, nil, live.Findings()))
	if err != nil {
		return err
	}
	after, err := w.evaluate(ctx, live.Derive(append(services, o), nil, live.Findings()))
	if err != nil {
		return err
	}
	isReported := func(d snapshot.Diagnostic) bool { return d.Object == o.Ref && d.Compiled && leavesObjectActive(&d) }
	out.Own = slices.DeleteFunc(out.Own, isReported)
	old := violationsOf(before)
	for _, d := range after.Diagnostics {
		if isReported(d) {
			out.Own = append(out.Own, e.tolerate(d, old))
		}
	}
	return nil
}

func hasReportingPolicy(r *translators.Result) bool {
	a := coverage.AdmitterOf(r)
	return a != nil && slices.ContainsFunc(a.Policies(), func(p *engine.Policy) bool { return p.Spec.OnDeny == "report" })
}
