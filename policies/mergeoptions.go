package policies

import (
	"fmt"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/policies/internal/claimkey"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
)

// This file applies the options of merge policies: match, enforcement, onDeny, onFailure and exceptions.

// mergeResult is the answer or the failure of one merge policy for one claim.
type mergeResult struct {
	by      *decidingRule
	answer  *resolution
	failure *engine.Failure
	// isActive is false for a policy on trial.
	isActive bool
	// waived are the objects with an exception.
	waived []*snapshot.Object
	// boundsOnly is set for Defaults if match.kinds lacks the parent's kind.
	boundsOnly bool
}

// abstains reports whether the result is only an empty list of rejections, which leaves the decision to later policies.
func (r mergeResult) abstains() bool {
	return r.failure == nil && r.answer.Reject != nil && len(r.answer.Reject) == 0 && r.answer.Winner == "" && !r.answer.joins()
}

func (r mergeResult) waives(ref snapshot.Ref) bool {
	return slices.ContainsFunc(r.waived, func(o *snapshot.Object) bool { return o.Ref == ref })
}

// isOff reports whether a merge policy does not load, and is skipped. Any other such policy fails on each claim that it matches.
// A tenant's is always off, because tenants may not decide claims.
func (ps *policyState) isOff(p *engine.Policy) bool {
	failsClosed := p.Tenant == "" && ps.enforcement(p) == api.EnforceDeny && !p.Spec.FailsOpen()
	return p.Broken != nil && !failsClosed
}

// isOffForDefaults is isOff for the claims between a route and its parents. Every route has those, so an error in a policy for
// conflicts must not make them fail.
func (ps *policyState) isOffForDefaults(p *engine.Policy) bool {
	if p.Broken == nil {
		return false
	}
	mayBeCeiling := isCeiling(p)
	if isUnparsed := len(p.Rules) == 0; isUnparsed {
		inText := func(word string) bool { return strings.Contains(p.Spec.Rego, word) }
		mayBeCeiling = p.Spec.Rego == "" || slices.ContainsFunc(ceilingWords, inText)
	}
	return ps.isOff(p) || !mayBeCeiling
}

// askMerge evaluates a merge policy, and adds its reads to m. subjects are the objects whose exceptions count.
func (a *Admitter) askMerge(p *engine.Policy, m *claimState, claims []*objectState, subjects ...*snapshot.Object) (r mergeResult, hasResult bool) {
	answer, rule, failure := a.state.evaluateMerge(p, m, claims)
	if answer == nil && failure == nil {
		return r, false
	}
	r = mergeResult{by: &decidingRule{policy: p}, answer: answer, failure: failure}
	switch {
	case failure == nil:
		r.by.rule = rule.Position
	case len(p.Rules) > 0:
		r.by.rule = p.Rules[0].Position
	}
	r.isActive = a.state.enforcement(p) == api.EnforceDeny && p.Spec.OnDeny != onDenyReport
	for _, o := range subjects {
		if x, _ := a.state.exceptionFor(p, o, nil, a.options.Now()); x != nil {
			r.waived = append(r.waived, o)
		}
	}
	return r, true
}

// decideMerge returns the outcome of the active results, with diagnostics about what the others would change. decide must have no side
// effect. newest is the object on which a skipped policy is reported.
func (a *Admitter) decideMerge(results []mergeResult, newest *snapshot.Object, decide func([]mergeResult) *claimState) *claimState {
	results, notes := a.skipFailures(results, newest, decide)
	decideActive := func(results []mergeResult) *claimState {
		return decide(slices.DeleteFunc(slices.Clone(results), func(r mergeResult) bool { return !r.isActive }))
	}
	m := decideActive(results)
	for i, r := range results {
		if r.isActive && len(r.waived) == 0 {
			continue
		}
		assumed := slices.Clone(results)
		assumed[i] = r.enforced()
		notes = append(notes, a.describeWithheld(r, m, decideActive(assumed))...)
	}
	m.diags = append(m.diags, notes...)
	return m
}

func (r mergeResult) enforced() mergeResult {
	r.isActive = true
	r.waived = nil
	return r
}

// preventsConflict reports whether onDeny or an exception would withhold a join of objects that cannot be served side by side, such
// as two Hosts with one hostname. The built-in rule would then reject the newer object, and lose its security fields.
func (a *Admitter) preventsConflict(m *claimState, r mergeResult, entries, claims []*objectState) bool {
	isWithheld := !r.isActive || len(r.waived) > 0
	isEnforcedJoin := r.failure == nil && r.answer.joins() && a.state.enforcement(r.by.policy) == api.EnforceDeny
	if !isWithheld || !isEnforcedJoin || m.canCoexist(entries) {
		return false
	}
	joined := a.applyMerge(m, r.enforced(), entries, claims)
	isRejection := func(d snapshot.Diagnostic) bool { return d.Severity == snapshot.Error }
	return joined.outcome.Winner == entries[0].object.Ref && !slices.ContainsFunc(joined.diags, isRejection)
}

// canCoexist reports whether the built-in rule and the linker reject none of the competing objects.
func (m *claimState) canCoexist(entries []*objectState) bool {
	if m.routes != nil {
		return true
	}
	hasOtherTenant := func(e *objectState) bool { return e.selection.owner != entries[0].selection.owner }
	return claimkey.IsShared(m.key.Kind) && !slices.ContainsFunc(entries, hasOtherTenant)
}

func joinWarning(p *engine.Policy) snapshot.Diagnostic {
	const message = "this policy merges objects that would otherwise conflict: exceptions and onDeny do not apply to that merge"
	return warningAbout(p, engine.CodeNoEffect, "", message, "use enforcement: warn to try the policy, or exempt objects in the rule")
}

// skipFailures replaces the failures that must not change anything with warnings.
func (a *Admitter) skipFailures(results []mergeResult, o *snapshot.Object, decide func([]mergeResult) *claimState) (rest []mergeResult, warnings []snapshot.Diagnostic) {
	for _, r := range results {
		p := r.by.policy
		var failure *engine.Failure
		if p.Spec.FailsOpen() || a.state.enforcement(p) != api.EnforceDeny {
			failure = decide([]mergeResult{r.enforced()}).failure // An answer can also fail when it is applied.
		}
		if failure == nil {
			rest = append(rest, r)
			continue
		}
		message := fmt.Sprintf("merge policy %s failed, so it is skipped: %s", p.ID, failure.Message)
		warnings = append(warnings, r.by.attribute(o.About(snapshot.Warning, failure.Code, "", message, failureHelp(p))))
	}
	return rest, warnings
}

// describeWithheld returns the differences between the actual outcome, and that with r enforced and without its exceptions.
func (a *Admitter) describeWithheld(r mergeResult, actual, assumed *claimState) (out []snapshot.Diagnostic) {
	p := r.by.policy
	for _, d := range assumed.diags {
		if slices.Contains(actual.diags, d) {
			continue
		}
		// A ceiling's diagnostic can be about a RoutePolicy of the waived route.
		i := slices.IndexFunc(r.waived, func(o *snapshot.Object) bool { return o.Ref == d.Object || actual.key.Kind == kindDefaults })
		switch {
		case d.Policy == p.ID && i >= 0:
			note := r.by.attribute(r.waived[i].About(snapshot.Info, d.Code, d.Path, "without the exception: "+d.Message, ""))
			note.Detail = d.Detail
			a.state.waive(&note, p, &objectState{object: r.waived[i]}, a.options.Now())
			out = append(out, note)
		case r.isActive:
		case d.Policy == p.ID:
			d.Message = "if enforced: " + d.Message
			out = append(out, a.state.onTrial(d, p))
		case d.Code == codeOverruled:
			d.Message = fmt.Sprintf("if policy %s is enforced: %s", p.ID, d.Message)
			out = append(out, d)
		}
	}
	// A new winner would count as failing, and the diagnostic about the loser already shows the change.
	hasNewLoser := len(out) > 0 && actual.key.Kind != kindDefaults
	if r.isActive || len(r.waived) > 0 || hasNewLoser {
		return out
	}
	return append(out, a.describeLifted(r, actual, assumed)...)
}

// describeLifted returns the limits and rejections that would end if r were enforced.
func (a *Admitter) describeLifted(r mergeResult, actual, assumed *claimState) (out []snapshot.Diagnostic) {
	for _, d := range actual.diags {
		stays := slices.ContainsFunc(assumed.diags, func(other snapshot.Diagnostic) bool {
			isSameSetting := other.Path == d.Path && other.Detail == d.Detail
			return other.Object == d.Object && isSameSetting
		})
		if !stays && d.Code != codeOverruled && !assumed.removes(d.Object) {
			d.Severity = snapshot.Warning
			d.Message = "if enforced, this no longer applies: " + d.Message
			d.Help = "no action is needed"
			out = append(out, a.state.onTrial(r.by.attribute(d), r.by.policy))
		}
	}
	return out
}

// onTrial gives a diagnostic the severity and code for a policy that changes nothing.
func (ps *policyState) onTrial(d snapshot.Diagnostic, p *engine.Policy) snapshot.Diagnostic {
	mode := ps.enforcement(p)
	switch {
	case mode == api.EnforceDryRun || mode == api.EnforceAudit:
		d.Severity = snapshot.Info
		d.Code = engine.CodeDryRun
	case mode == api.EnforceDeny && d.Severity == snapshot.Error && ps.routePoint != api.PointCompile:
		d.KeepServing = true // With onDeny: report, commands and the webhook still see the error.
	default:
		d.Severity = snapshot.Warning
		d.Code = engine.CodeWarned
	}
	return d
}

// selectsAnyKind reports whether a match selects an object, or its custom object, regardless of match.kinds.
func (ps *policyState) selectsAnyKind(m api.Match, o *snapshot.Object) bool {
	if !selectsByObject(&m) {
		return true // also for an object that a command only assumes
	}
	m.Kinds = nil
	tenant := ps.tenancy.Name(o.Namespace)
	return ps.matches(&m, o, tenant) || ps.matchesSource(&m, o, tenant)
}

// selectsByObject reports whether a match has a key other than kinds.
func selectsByObject(m *api.Match) bool {
	return len(m.Namespaces)+len(m.ExcludedNamespaces)+len(m.Labels)+len(m.Tenants) > 0 || m.NamespaceSelector != nil
}

// takesModuleDefaults reports whether match.kinds selects the claims between the Module resource and a tenant. A rule that bounds
// Mappings also bounds RoutePolicies and other routes, which could otherwise lift the bound.
func takesModuleDefaults(m *api.Match) bool {
	return m.TakesKind(v3alpha1.KindModule) && m.TakesKind(v3alpha1.KindMapping)
}

// mergeSelects reports whether an object can have a claim that the merge policy decides.
func (ps *policyState) mergeSelects(p *engine.Policy, o *snapshot.Object) bool {
	m := &p.Spec.Match
	var takesKind bool
	switch {
	case o.IsRoute():
		takesKind = m.TakesKind(o.GroupKind()) || takesModuleDefaults(m)
	case o.Group == snapshot.EmissaryGroup:
		takesKind = m.TakesKind(o.GroupKind()) && slices.Contains(claimKinds, o.Kind)
	}
	return takesKind && !o.Assumed && ps.selectsAnyKind(*m, o)
}

// changesMergeSelection reports whether a Namespace enters or leaves the namespaceSelector of a merge policy.
func (ps *policyState) changesMergeSelection(c snapshot.Change) bool {
	if c.Ref().GroupKind() != snapshot.KindNamespace {
		return false
	}
	member := &snapshot.Object{Ref: snapshot.Ref{Namespace: c.Ref().Name}}
	labelsOf := func(namespace *snapshot.Object) map[string]string {
		if !describesNamespace(namespace) {
			return nil
		}
		return namespace.Labels
	}
	return slices.ContainsFunc(ps.mergePolicies, func(p *engine.Policy) bool {
		return p.Spec.Match.TakesNamespace(member, labelsOf(c.Old)) != p.Spec.Match.TakesNamespace(member, labelsOf(c.New))
	})
}

func (ps *policyState) hasException(p *engine.Policy) bool {
	return slices.ContainsFunc(ps.exceptions, func(x *api.Exception) bool { return x.Spec.Policy == p.ID })
}
