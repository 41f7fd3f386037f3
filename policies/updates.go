package policies

import (
	"context"
	"slices"
	"time"

	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/policies/index"
	"github.com/chancery-gateway/chancery/snapshot"
)

// A command that knows the stored version of an object reports the diagnostics that the webhook would return for its update.
// The gateway still evaluates every object as a creation, so that evaluation alone decides which objects are compiled.

// Update is the request that applies an object over its stored version.
type Update struct {
	// Old and New are the same pointer if the object is unchanged. Old is nil for a new object.
	Old, New *snapshot.Object
}

// ruleKey identifies a rule of a policy. The rule is zero for the diagnostics about the whole policy.
type ruleKey struct {
	policy string
	rule   snapshot.Position
}

// asUpdate returns the diagnostics for the update of an object, given those for its creation.
func (a *Admitter) asUpdate(e *objectState, created []snapshot.Diagnostic, now time.Time) []snapshot.Diagnostic {
	if a.options.Update == nil {
		return created
	}
	dependsOnRequest := map[string]bool{}
	for _, p := range slices.Concat(e.selection.platform, e.selection.tenant, e.selection.labelCandidates()) {
		if p.ReadsRequest() {
			dependsOnRequest[p.ID] = true
		}
	}
	if len(dependsOnRequest) == 0 {
		return created
	}
	// A denial that removes the object from the gateway stays, even if the webhook would admit the update.
	isReplaceable := func(d snapshot.Diagnostic) bool {
		removesObject := d.Severity == snapshot.Error && !d.KeepServing
		return dependsOnRequest[d.Policy] && isRuleResult(d) && !removesObject
	}
	update := a.options.Update(e.object)
	switch {
	case update.Old == nil:
		return created
	case update.Old == update.New && !slices.ContainsFunc(created, isReplaceable):
		return created
	}
	updated := a.evaluateUpdate(e, update, now)
	if update.Old == update.New { // The webhook skips an unchanged object, so it gets no further diagnostic.
		return withoutCreationResults(created, updated, isReplaceable)
	}
	diags := slices.DeleteFunc(created, isReplaceable)
	isListed := map[snapshot.Diagnostic]bool{}
	for _, d := range diags {
		isListed[resultOf(d)] = true
	}
	for _, d := range updated {
		if dependsOnRequest[d.Policy] && d.Code != codeMutated && !isListed[resultOf(d)] {
			d.KeepServing = true
			diags = append(diags, d)
		}
	}
	return diags
}

// withoutCreationResults removes the replaceable results of the rules that do not fire for an unchanged update. It compares rules
// and not messages, because a message can quote input.operation.
func withoutCreationResults(created, updated []snapshot.Diagnostic, isReplaceable func(snapshot.Diagnostic) bool) []snapshot.Diagnostic {
	fires := map[ruleKey]bool{}
	for _, d := range updated {
		fires[ruleKey{d.Policy, d.Rule}] = true
	}
	return slices.DeleteFunc(created, func(d snapshot.Diagnostic) bool {
		hasFailed := fires[ruleKey{policy: d.Policy}]
		return isReplaceable(d) && !hasFailed && !fires[ruleKey{d.Policy, d.Rule}]
	})
}

func isRuleResult(d snapshot.Diagnostic) bool {
	return slices.Contains([]*snapshot.Code{engine.CodeDenied, engine.CodeWarned, engine.CodeDryRun, engine.CodeWaived}, d.Code)
}

// resultOf returns the fields of a diagnostic that do not depend on its enforcement.
func resultOf(d snapshot.Diagnostic) snapshot.Diagnostic {
	return snapshot.Diagnostic{Code: d.Code, Policy: d.Policy, Rule: d.Rule, Path: d.Path, Message: d.Message}
}

// evaluateUpdate returns the diagnostics of the admission policies for an update. Unlike Review, it changes no decision.
func (a *Admitter) evaluateUpdate(e *objectState, update Update, now time.Time) []snapshot.Diagnostic {
	a.review = a.newReview(e.object.Ref, update.Old, "UPDATE")
	defer func() { a.review = nil }()
	request := &objectState{object: update.New, selection: e.selection}
	a.evaluate(request)
	if own := request.policies().tenant; len(own) > 0 { // The ledger holds only one evaluation of each object.
		input := a.input(request.mutated, index.NewDocument(a.textOf(request.mutated)), false)
		answer := a.state.set.Prepare(engine.Judge, own).Ask(context.Background(), input, a.state.store)
		request.results = append(request.results, answer.Results...)
		request.failures = append(request.failures, answer.Failures...)
		request.reads = append(request.reads, answer.Reads...)
	}
	a.recordReads(e, request.reads)
	return a.state.enforce(request, now).diags
}
