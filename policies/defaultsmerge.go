package policies

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/policies/internal/breakers"
	"github.com/chancery-gateway/chancery/policies/merge"
	"github.com/chancery-gateway/chancery/snapshot"
)

// defaultsMerge merges one Mapping's own settings with those that it would inherit from the platform.
type defaultsMerge struct {
	admitter          *Admitter
	claim             *claimState
	mapping, platform *objectState
	// own is the Mapping's spec so far, and inherited has the defaults that the current step decides.
	own, inherited map[string]any
	by             *decidingRule
	fields         []merge.Field
	// onlyBreakers is set for a TCPMapping, and for a Mapping that overrides no default.
	onlyBreakers bool
	// security is the result of askSecurity, if contestsSecurity is set.
	contestsSecurity bool
	security         *mergeResult
}

// decide returns the outcome of the results. It works on a copy of b.
func (b defaultsMerge) decide(results []mergeResult) *claimState {
	ref := b.mapping.object.Ref
	plan := planDefaults(results)
	m := &claimState{key: defaultsKey(ref), overrides: map[snapshot.Ref]*snapshot.Object{}, diags: plan.warnings}
	b.claim = m
	overridden := b.inherited
	if b.contestsSecurity && !b.decidesSecurity(plan.first) {
		b.applySecurity()
	}
	first := plan.first
	if i := slices.IndexFunc(results, mergeResult.abstains); first == nil && i >= 0 && len(plan.added) == 0 && !results[i].boundsOnly {
		first = &results[i] // It changes nothing, but is reported as the deciding policy.
	}
	if first != nil && !m.removes(ref) {
		if !b.onlyBreakers || boundsBreakers(first.answer) {
			b.applyWhole(*first)
		}
	}
	for _, r := range plan.added {
		if !m.removes(ref) {
			b.applyNumbers(r, overridden)
		}
	}
	return m
}

// decidesSecurity reports whether a first result, which may be nil, also applies to the security fields.
func (b *defaultsMerge) decidesSecurity(first *mergeResult) bool {
	if first == nil {
		return false
	}
	if b.security == nil { // Only a policy on trial can have a result then.
		return true
	}
	order := b.admitter.state.mergePolicies
	return slices.Index(order, first.by.policy) <= slices.Index(order, b.security.by.policy)
}

// applySecurity decides the security fields, and removes them from b.inherited.
func (b *defaultsMerge) applySecurity() {
	rest := maps.Clone(b.inherited)
	maps.DeleteFunc(rest, func(name string, _ any) bool { return isSecurityField(name) })
	b.inherited = maps.Clone(b.inherited)
	maps.DeleteFunc(b.inherited, func(name string, _ any) bool { return !isSecurityField(name) })
	r := *cmp.Or(b.security, &mergeResult{answer: &resolution{Default: merge.LastWins}}) // the built-in rule
	if r.answer != nil && r.answer.joins() {
		r.answer = new(*r.answer)
		r.answer.Default = merge.LastWins
		r.answer.Fields = maps.Clone(r.answer.Fields)
		maps.DeleteFunc(r.answer.Fields, func(path string, _ merge.Strategy) bool { return !merge.Secure(path) })
	}
	b.applyWhole(r)
	b.claim.failure = nil // onFailure does not apply to these fields
	b.inherited = rest
}

// begin attributes the next changes to a result. The outcome names the first one.
func (b *defaultsMerge) begin(r mergeResult) {
	b.by = r.by
	if b.claim.outcome != nil {
		return
	}
	outcome := &Merged{Kind: kindDefaults, Claim: b.claim.key.Target, Winner: b.mapping.object.Ref}
	if r.by != nil {
		outcome.Policy = r.by.policy.ID
		outcome.Revision = r.by.policy.Revision
		outcome.Rule = r.by.rule.String()
	}
	if r.answer != nil {
		outcome.Reason = r.answer.Reason
	}
	b.claim.outcome = outcome
}

func (b *defaultsMerge) applyWhole(r mergeResult) {
	b.begin(r)
	failure := r.failure
	if failure == nil {
		failure = b.apply(r.answer, b.platform)
	}
	if failure != nil { // fail closed
		b.set(b.inherited, nil)
		b.reportFailure(failure, snapshot.Error)
	}
}

// applyNumbers applies an added result. overridden are all defaults that the Mapping overrides.
func (b *defaultsMerge) applyNumbers(r mergeResult, overridden map[string]any) {
	b.begin(r)
	b.inherited = nestNumbers(r.namedNumbers(flattenNumbers(overridden)))
	failure := b.join(r.answer.Fields, merge.LastWins)
	if failure != nil { // for example, because a strategy is misspelled
		ceilings := map[string]merge.Strategy{}
		for path := range r.answer.Fields {
			ceilings[path] = merge.ParentCeiling
		}
		b.join(ceilings, merge.LastWins)
	}
	failure = cmp.Or(r.failure, failure)
	if failure != nil {
		b.reportFailure(failure, snapshot.Warning) // An error would remove the Mapping.
	}
	b.claim.outcome.Fields = b.fields
}

func (b *defaultsMerge) reportFailure(failure *engine.Failure, severity snapshot.Severity) {
	message := fmt.Sprintf("merge policy %s failed, so the platform's defaults apply: %s", b.by.policy.ID, failure.Message)
	b.claim.failure = failure
	b.claim.diags = append(b.claim.diags, b.by.attribute(b.mapping.object.About(severity, failure.Code, "", message, "")))
}

// apply carries out the result of a merge policy.
func (b *defaultsMerge) apply(answer *resolution, platform *objectState) *engine.Failure {
	childID, parentID := b.mapping.object.Ref.String(), platform.object.Ref.String()
	invalid := func(format string, args ...any) *engine.Failure {
		return &engine.Failure{Policy: b.by.policy, Code: engine.CodeShape, Message: fmt.Sprintf(format, args...)}
	}
	parentRejected := false
	for _, r := range answer.Reject {
		switch r.ID {
		case childID:
			b.reject("", r.Msg)
			b.claim.outcome.Winner, b.claim.outcome.Losers = platform.object.Ref, losers(b.claim)
			return nil
		case parentID:
			parentRejected = true
		default:
			return invalid("%q is not one of the claims", r.ID)
		}
	}
	switch {
	case parentRejected: // the Mapping's own settings stay
	case answer.joins():
		if failure := b.join(answer.Fields, cmp.Or(answer.Default, merge.LastWins)); failure != nil {
			return failure
		}
	case answer.Winner == parentID:
		b.set(b.inherited, nil)
		b.claim.outcome.Winner = platform.object.Ref
	case answer.Winner != childID && answer.Winner != "":
		return invalid("winner %q is not one of the remaining claims", answer.Winner)
	}
	b.claim.outcome.Losers, b.claim.outcome.Fields = losers(b.claim), b.fields
	return nil
}

// join merges the platform's defaults with the Mapping's own settings of the same fields.
func (b *defaultsMerge) join(fields map[string]merge.Strategy, fallback merge.Strategy) *engine.Failure {
	inherited, own := maps.Clone(b.inherited), map[string]any{}
	// A strategy for a single limit, such as circuit_breakers.max_connections, needs the lists of breakers merged by priority.
	byLimit := breakers.NamesLimit(fields) && (inherited[breakers.Field] != nil || breakers.Escapes(b.admitter.defaults.fields, b.own))
	if byLimit {
		delete(inherited, breakers.Field)
	}
	for name := range inherited {
		own[name] = b.own[name]
	}
	var provenance []merge.Field
	var rejected []merge.Rejection
	var failed error
	parentID, childID := b.admitter.defaults.module.Ref.String(), b.mapping.object.Ref.String()
	combine := func(inherited, own map[string]any) map[string]any {
		spec, from, lost, err := merge.Merge([]merge.Claim{{ID: parentID, Parent: true, Spec: inherited}, {ID: childID, Spec: own}}, fields, fallback)
		provenance = append(provenance, from...)
		rejected = append(rejected, lost...)
		failed = cmp.Or(failed, err)
		return spec
	}
	spec := combine(inherited, own)
	if byLimit && failed == nil {
		spec[breakers.Field] = breakers.Merge(b.admitter.defaults.fields, b.own, combine)
	}
	if failed != nil {
		failure := &engine.Failure{Code: engine.CodeShape, Message: failed.Error()}
		if b.by != nil {
			failure.Policy = b.by.policy
		}
		return failure
	}
	for _, field := range provenance { // A later result replaces the entries of its numbers.
		b.fields = slices.DeleteFunc(b.fields, func(old merge.Field) bool { return old.Path == field.Path })
	}
	b.fields = append(b.fields, provenance...)
	if len(rejected) > 0 {
		b.reject(rejected[0].Path, rejected[0].Message)
		return nil
	}
	b.set(spec, provenance)
	return nil
}

// set overrides the Mapping's fields with the values, and warns about each one that changes.
func (b *defaultsMerge) set(values map[string]any, provenance []merge.Field) {
	spec := maps.Clone(b.own)
	var changed []string
	for _, name := range slices.Sorted(maps.Keys(values)) {
		if !reflect.DeepEqual(spec[name], values[name]) {
			spec[name] = values[name]
			changed = append(changed, name)
		}
	}
	if len(changed) == 0 {
		return
	}
	version, err := withSpec(b.mapping.admitted, spec)
	if err != nil {
		b.reject("", "it cannot be merged with the platform's defaults: "+err.Error())
		return
	}
	b.claim.overrides[b.mapping.object.Ref] = version
	for _, name := range changed {
		path := "spec." + name
		message := fmt.Sprintf("the Mapping's value %s is replaced with %s from the defaults of %s%s",
			jsonText(b.own[name]), jsonText(values[name]), b.admitter.defaults.module.Ref, strategyNote(provenance, path))
		warning := b.mapping.object.About(snapshot.Warning, CodeBound, path, message, "use a value that the platform allows")
		b.claim.diags = append(b.claim.diags, b.by.attribute(warning))
	}
	b.own = spec
}

// reject removes the Mapping, also if an earlier step has changed it.
func (b *defaultsMerge) reject(path, why string) {
	delete(b.claim.overrides, b.mapping.object.Ref)
	b.admitter.rejectClaim(b.claim, b.mapping, nil, b.by, path, why)
}

// strategyNote returns, in parentheses, the strategy that set the field at path or a part of it. It returns "" if none did.
func strategyNote(provenance []merge.Field, path string) string {
	for _, f := range provenance {
		if f.Path == path || strings.HasPrefix(f.Path, path+".") {
			return " (" + string(f.Strategy) + ")"
		}
	}
	return ""
}

func jsonText(v any) string {
	out, err := json.Marshal(v)
	if err != nil {
		return fmt.Sprint(v)
	}
	return string(out)
}

// boundsBreakers reports whether a decision, which may be nil, merges circuit breaker limits and rejects no claim.
func boundsBreakers(answer *resolution) bool {
	return answer != nil && len(answer.Reject) == 0 && breakers.NamesLimit(answer.Fields)
}
