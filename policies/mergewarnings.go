package policies

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/policies/merge"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
)

// This file reports the merge policies that do less than their text suggests.

func warningAbout(p *engine.Policy, c *snapshot.Code, path, message, help string) snapshot.Diagnostic {
	d := p.About(c, path, message, help)
	d.Severity = snapshot.Warning
	return d
}

// overruledWarning names no object, so that a policy gets one warning however many claims there are.
func overruledWarning(r, earlier mergeResult, kind string) snapshot.Diagnostic {
	message := fmt.Sprintf("for some %s claims, policy %s comes first and overrules this policy's result, or a part of it", kind, earlier.by.policy.ID)
	return warningAbout(r.by.policy, codeOverruled, "", message, "separate the policies with match or input.kind, or combine their rules")
}

// checkMergePolicy adds the diagnostics that need no claim.
func (ps *policyState) checkMergePolicy(p *engine.Policy) {
	ps.checkOrderIndependence(p)
	if p.Broken != nil {
		consequence := "the merge policy fails on each claim that it matches, so the oldest object or the inherited number wins"
		if ps.isOff(p) {
			consequence = "the merge policy is off, so later policies or the built-in rules decide"
		}
		known := *p.Broken
		if !slices.Contains(ps.diags, known) {
			ps.diags = append(ps.diags, warningAbout(p, engine.CodeNoEffect, "", known.Message+"; "+consequence, known.Help))
		}
		for i := range ps.diags {
			if ps.diags[i] == known {
				ps.diags[i].Message += "; " + consequence
			}
		}
		return
	}
	if !p.Mentions(kindDefaults) && slices.ContainsFunc([]string{"Default", "defaults"}, p.Mentions) && isCeiling(p) {
		ps.diags = append(ps.diags, warningAbout(p, engine.CodeNoEffect, "", `input.kind is "Defaults" for a ceiling, but the rule has another spelling`, "correct it"))
	}
	if isCeiling(p) {
		// A failure on synthetic claims means nothing.
		answer, _, _ := ps.evaluateMerge(p, &claimState{key: defaultsKey(snapshot.Ref{})}, syntheticClaims("Mapping")[:2])
		ps.diags = append(ps.diags, ps.checkDefaultsFields(p, answer)...)
		ps.limitedFields[p.ID] = limitedFields(p, answer)
		if len(ps.limitedFields[p.ID]) == 0 {
			ps.unknownFields[p.ID] = unknownFields(answer)
		}
	}
}

// isCeiling reports whether the policy was written for Defaults. One without a condition on input.kind receives those too.
func isCeiling(p *engine.Policy) bool {
	return slices.ContainsFunc(ceilingWords, p.Mentions)
}

var ceilingWords = []string{kindDefaults, string(merge.ParentCeiling), string(merge.ParentFloor)}

// checkDefaultsFields returns warnings about the fields of a result for Defaults, which may be nil.
func (ps *policyState) checkDefaultsFields(p *engine.Policy, answer *resolution) (out []snapshot.Diagnostic) {
	if answer == nil || !isCeiling(p) {
		return nil
	}
	for _, path := range slices.Sorted(maps.Keys(answer.Fields)) {
		name := strings.TrimPrefix(path, "spec.")
		switch {
		case !slices.Contains(merge.Strategies, answer.Fields[path]):
			out = append(out, failedCeilingWarning(p, fmt.Sprintf("strategy %q of %s must be one of %q", answer.Fields[path], path, merge.Strategies)))
		case isBound(answer.Fields[path]) && !slices.Contains(numberFields, name) && !isModuleField(path):
			message := fmt.Sprintf("%s is not a number that routes inherit, so it has no ceiling or floor", path)
			out = append(out, warningAbout(p, engine.CodeNoEffect, "", message, suggestNumberField(name)))
		case merge.Secure(path):
			out = append(out, ps.securityWarning(p)...)
		}
	}
	return out
}

// isModuleField reports whether a field is meant for competing Module resources.
func isModuleField(path string) bool {
	return strings.HasPrefix(strings.TrimPrefix(path, "spec."), "config.")
}

// failedCeilingWarning is for the Policy's owner. The warnings about the replaced numbers reach only the teams.
func failedCeilingWarning(p *engine.Policy, reason string) snapshot.Diagnostic {
	return warningAbout(p, engine.CodeNoEffect, "", "the policy fails for Defaults: "+reason,
		"correct the rule; while an enforced ceiling fails, the inherited numbers replace those of the routes")
}

// securityWarning is for a policy that decides a security field of Defaults.
func (ps *policyState) securityWarning(p *engine.Policy) []snapshot.Diagnostic {
	hasOptions := selectsByObject(&p.Spec.Match) || p.Spec.OnDeny == onDenyReport || ps.hasException(p)
	if !hasOptions || !takesModuleDefaults(&p.Spec.Match) {
		return nil
	}
	const message = "this policy decides a security field of Defaults, such as spec.cors, for all tenants: " +
		"exceptions, onDeny and the keys of match other than kinds do not apply to that field"
	return []snapshot.Diagnostic{warningAbout(p, engine.CodeNoEffect, "", message, "test the claim's tenant in the rule instead")}
}

// misdirectedCeilings returns warnings about the ceilings whose match selects the source of the limit instead of the routes.
func (a *Admitter) misdirectedCeilings() (out []snapshot.Diagnostic) {
	for _, p := range a.state.mergePolicies {
		if p.Broken == nil && isCeiling(p) && a.selectsOnlyParents(p) {
			const message = "match selects the source of a limit, such as a RoutePolicy, but no route, so the ceiling limits nothing"
			out = append(out, warningAbout(p, engine.CodeNoEffect, "spec.match", message, "select the routes to limit"))
		}
	}
	return out
}

func (a *Admitter) selectsOnlyParents(p *engine.Policy) bool {
	var hasRoutes, selectsParent bool
	for ref, e := range a.objects {
		switch {
		case ref.IsRoute() && a.state.mergeSelects(p, e.mutated):
			return false
		case ref.IsRoute():
			hasRoutes = true
		case ref.GroupKind() == v1alpha1.KindRoutePolicy, ref.Kind == "Module":
			selectsParent = selectsParent || a.state.matches(&p.Spec.Match, e.mutated, e.selection.owner)
		}
	}
	return hasRoutes && selectsParent // A platform's repository has no routes.
}
