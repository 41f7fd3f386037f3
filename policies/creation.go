package policies

import (
	"context"
	"slices"

	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/policies/index"
	"github.com/chancery-gateway/chancery/snapshot"
)

// In a compile, rules receive every object as a creation. A rule such as `deny ... if input.operation == "CREATE"` is meant
// for new objects, so it must not remove the stored ones. This file recognizes such denials by evaluating an unchanged update too.

// findCreationDenials sets e.deniesOnlyCreation for the policies, whose results e must have. It returns the index entries that it read.
func (a *Admitter) findCreationDenials(e *objectState, policies []*engine.Policy) (reads []index.Key) {
	isUpdate := a.review != nil && a.review.ref == e.object.Ref && a.review.old != nil
	if isUpdate || len(e.results) == 0 {
		return nil
	}
	for _, p := range policies {
		delete(e.deniesOnlyCreation, p.ID)
		mayEndWithUpdate := func(r engine.Result) bool { return r.Policy.ID == p.ID && isDenial(r) && r.Rule.ReadsRequest() }
		if p.Spec.OnDeny != "" || !slices.ContainsFunc(e.results, mayEndWithUpdate) {
			continue
		}
		old, err := index.Value(a.textOf(e.object))
		if err != nil {
			continue // The denial stays, as it does if the evaluation fails.
		}
		input := a.requestInput(e.mutated, index.NewDocument(a.textOf(e.mutated)), false, "UPDATE", old)
		update := a.state.set.Prepare(engine.Judge, []*engine.Policy{p}).Ask(context.Background(), input, a.state.store)
		reads = append(reads, update.Reads...)
		if len(update.Failures) > 0 || slices.ContainsFunc(update.Results, isDenial) {
			continue
		}
		if e.deniesOnlyCreation == nil {
			e.deniesOnlyCreation = map[string]bool{}
		}
		e.deniesOnlyCreation[p.ID] = true
	}
	return reads
}

func isDenial(r engine.Result) bool { return r.Rule.Name == "deny" }

// reportForCreation marks an error of a policy that denies only the creation of the object, as onDeny: report would.
func (ps *policyState) reportForCreation(d *snapshot.Diagnostic, p *engine.Policy) {
	ps.reportOnly(d, p)
	if d.Severity != snapshot.Error {
		d.Help = "the object is served because the policy denies only its creation; onDeny: remove would stop it"
	}
}
