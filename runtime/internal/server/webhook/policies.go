package webhook

import (
	"github.com/chancery-gateway/chancery/policies"
	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/coverage"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
)

// The functions in this file read the state of a result's compiler, so they must run before its next compile.

// emptyMatchWarnings returns a warning if the edited object is a Policy that matches nothing.
func emptyMatchWarnings(r *translators.Result, edited snapshot.Ref) (warnings []snapshot.Diagnostic) {
	a := coverage.AdmitterOf(r)
	if a == nil {
		return nil
	}
	for _, note := range a.EmptyMatches(policiesOf(a, edited)...) {
		note.Severity = snapshot.Warning
		warnings = append(warnings, note)
	}
	return warnings
}

// policiesOf returns the policies that a Policy object defines.
func policiesOf(a *policies.Admitter, object snapshot.Ref) (own []*engine.Policy) {
	for _, p := range a.Policies() {
		if p.Object != nil && p.Object.Ref == object {
			own = append(own, p)
		}
	}
	return own
}

// unevaluatedPolicies returns the ID of each valid policy that the dry run skips, by its Policy and by its PolicyExceptions.
func unevaluatedPolicies(r *translators.Result) map[snapshot.Ref]string {
	a := coverage.AdmitterOf(r)
	if a == nil {
		return nil
	}
	ids := map[snapshot.Ref]string{}
	for _, p := range a.Policies() {
		// The dry run does show the effect of a policy that fails.
		if p.Broken != nil || p.Quarantined() || a.Evaluates(p) {
			continue
		}
		if p.Object != nil {
			ids[p.Object.Ref] = p.ID
		}
		for _, x := range a.Exceptions() {
			if x.Spec.Policy == p.ID {
				ids[x.Object.Ref] = p.ID
			}
		}
	}
	return ids
}
