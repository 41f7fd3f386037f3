package policies

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/open-policy-agent/opa/v1/ast"

	policy "github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/policies/index"
	"github.com/chancery-gateway/chancery/policies/internal/claimkey"
	"github.com/chancery-gateway/chancery/policies/internal/patch"
	"github.com/chancery-gateway/chancery/policies/merge"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/jsonerror"
)

// resolution is the result of a resolve rule.
type resolution struct {
	Winner  string                     `json:"winner"`
	Reason  string                     `json:"reason"`
	Reject  []struct{ ID, Msg string } `json:"reject"`
	Fields  map[string]merge.Strategy  `json:"fields"`
	Default merge.Strategy             `json:"default"`
}

// joins reports whether the competing objects are merged field by field.
func (r *resolution) joins() bool { return len(r.Fields) > 0 || r.Default != "" }

// applyMergePolicies decides a claim with the merge policies that match all the kinds and one of the objects, or else with the built-in
// rule. entries are all competing objects, and claims has one for each group that shares the claim.
func (a *Admitter) applyMergePolicies(m *claimState, entries, claims []*objectState, kinds ...snapshot.GroupKind) {
	ps := a.state
	var objects []*snapshot.Object
	for _, e := range entries {
		objects = append(objects, e.candidate)
	}
	var results []mergeResult
	var warnings []snapshot.Diagnostic
	for _, p := range ps.mergePolicies {
		takesKinds := !slices.ContainsFunc(kinds, func(k snapshot.GroupKind) bool { return !p.Spec.Match.TakesKind(k) })
		selects := func(o *snapshot.Object) bool { return ps.selectsAnyKind(p.Spec.Match, o) }
		if a.state.isOff(p) || !takesKinds || !slices.ContainsFunc(objects, selects) {
			continue
		}
		r, hasResult := a.askMerge(p, m, claims, objects...)
		if !hasResult {
			continue
		}
		if a.preventsConflict(m, r, entries, claims) {
			warnings = append(warnings, joinWarning(p))
			r = r.enforced()
		}
		if ps.point == policy.PointWebhook { // Under onDeny: report, the built-in rule must not reject the policy's winner.
			r.isActive = ps.enforcement(p) == policy.EnforceDeny
		}
		results = append(results, r)
	}
	*m = *a.decideMerge(results, objects[len(objects)-1], func(results []mergeResult) *claimState {
		return a.decideClaim(m, results, entries, claims)
	})
	m.diags = append(m.diags, warnings...)
}

// undecided returns a copy of the claim without an outcome.
func (m *claimState) undecided() *claimState {
	out := &claimState{key: m.key, members: m.members, reads: m.reads, overrides: map[snapshot.Ref]*snapshot.Object{}}
	if m.routes != nil {
		out.routes = &routeMerge{fragments: m.routes.fragments}
	}
	return out
}

// decideClaim returns the outcome of the first result that does not abstain. If all do, the oldest claim wins.
func (a *Admitter) decideClaim(claim *claimState, results []mergeResult, entries, claims []*objectState) *claimState {
	if len(results) == 0 {
		m := claim.undecided()
		a.resolveByAge(m, entries)
		return m
	}
	first := max(0, slices.IndexFunc(results, func(r mergeResult) bool { return !r.abstains() }))
	m := a.applyMerge(claim, results[first], entries, claims)
	for _, later := range results[first+1:] {
		if later.abstains() {
			continue
		}
		other := a.applyMerge(claim, later, entries, claims).outcome
		agrees := slices.Equal(other.Losers, m.outcome.Losers) && reflect.DeepEqual(other.Fields, m.outcome.Fields)
		if !agrees {
			m.diags = append(m.diags, overruledWarning(later, results[first], m.key.Kind))
		}
	}
	return m
}

// applyMerge returns the outcome of one result. If the policy fails, all claims but the first are rejected.
func (a *Admitter) applyMerge(claim *claimState, r mergeResult, entries, claims []*objectState) *claimState {
	m := claim.undecided()
	m.failure = r.failure
	if m.failure == nil {
		if err := a.applyResolution(m, r.by, r.answer, entries, claims); err != nil {
			m.failure = &engine.Failure{Code: engine.CodeShape, Message: err.Error()}
		}
	}
	if m.failure != nil {
		a.keepFirstClaim(m, r.by, m.failure, entries, claims[0])
	}
	a.restoreExempt(m, r, entries)
	return m
}

// restoreExempt returns the objects that the policy may not remove to the claim, for the built-in rule.
func (a *Admitter) restoreExempt(m *claimState, r mergeResult, entries []*objectState) {
	// A newcomer chooses its own labels, and must not use them to displace an object that the policy was not meant for.
	sparesOldest := !a.state.selectsAnyKind(policy.Match{Labels: r.by.policy.Spec.Match.Labels}, entries[0].candidate)
	var left []*objectState
	hasRestored := false
	for _, e := range entries {
		ref := e.object.Ref
		isSpared := sparesOldest && m.sameSplit(entries[0], e)
		isExempt := isSpared || r.waives(ref)
		if isExempt && m.removes(ref) {
			hasRestored = true
			delete(m.overrides, ref)
			m.diags = slices.DeleteFunc(m.diags, func(d snapshot.Diagnostic) bool { return d.Object == ref })
		}
		if !m.removes(ref) {
			left = append(left, e)
		}
	}
	if hasRestored {
		a.resolveByAge(m, left)
		m.outcome.Winner = left[0].object.Ref
		m.outcome.Losers = losers(m)
		m.outcome.Reason = "the policy may not remove an object, so the built-in rule decides among those left"
	}
}

// keepFirstClaim is the outcome if a merge policy fails. It discards any part of the policy's result that was already applied.
func (a *Admitter) keepFirstClaim(m *claimState, by *decidingRule, failure *engine.Failure, entries []*objectState, first *objectState) {
	m.overrides, m.diags = map[snapshot.Ref]*snapshot.Object{}, nil
	why := fmt.Sprintf("merge policy %s failed, so the first claim takes precedence: %s", by.policy.ID, failure.Message)
	for _, e := range entries {
		if !m.sameSplit(first, e) {
			a.rejectClaim(m, e, first, by, "", why)
		}
	}
	m.diags[0].Code = failure.Code
	m.outcome = &Merged{Kind: m.key.Kind, Claim: m.key.Target, Winner: first.object.Ref, Losers: losers(m)}
}

// applyResolution carries out the result of a merge policy. It returns an error if the result is invalid for these claims.
func (a *Admitter) applyResolution(m *claimState, by *decidingRule, answer *resolution, entries, claims []*objectState) error {
	p := by.policy
	byID := map[string]*objectState{}
	for _, e := range claims {
		byID[e.object.Ref.String()] = e
	}
	remaining := slices.Clone(claims)
	for _, r := range answer.Reject {
		e := byID[r.ID]
		if e == nil {
			return fmt.Errorf("%q is not one of the claims", r.ID)
		}
		a.rejectClaim(m, e, claims[0], by, "", r.Msg)
		remaining = slices.DeleteFunc(remaining, func(s *objectState) bool { return s == e })
	}
	m.outcome = &Merged{Kind: m.key.Kind, Claim: m.key.Target, Policy: p.ID, Revision: p.Revision, Rule: by.rule.String(), Reason: answer.Reason}

	var winner *objectState
	if len(remaining) > 0 {
		winner = remaining[0]
	}
	if answer.Winner != "" {
		winner = byID[answer.Winner]
		if winner == nil || !slices.Contains(remaining, winner) {
			return fmt.Errorf("winner %q is not one of the remaining claims", answer.Winner)
		}
	}
	if winner != nil {
		m.outcome.Winner = winner.object.Ref
		if answer.joins() {
			if err := a.join(m, by, winner, remaining, entries, answer); err != nil {
				return err
			}
		}
	}

	for _, e := range entries {
		switch {
		case winner != nil && m.sameSplit(winner, e): // the winner and its canaries stay
		case winner == nil:
			a.rejectClaim(m, e, nil, by, "", fmt.Sprintf("policy %s rejects every claim", p.ID))
		default:
			why := fmt.Sprintf("%s takes precedence", winner.object.Ref)
			if answer.Reason != "" {
				why += ": " + answer.Reason
			}
			a.rejectClaim(m, e, winner, by, "", why)
		}
	}
	m.outcome.Losers = losers(m)
	return nil
}

// join merges the fields of the remaining claims into the winner, and into each object that shares the winner's claim.
func (a *Admitter) join(m *claimState, by *decidingRule, winner *objectState, remaining, entries []*objectState, answer *resolution) error {
	if m.routes != nil {
		return a.joinRoutes(m, by, winner, remaining, entries, answer)
	}
	claims := make([]merge.Claim, len(remaining))
	for i, e := range remaining {
		claims[i] = claimFor(e)
	}
	spec, fields, rejected, err := merge.Merge(claims, answer.Fields, answer.Default)
	if err != nil {
		return err
	}
	for _, r := range rejected {
		for _, e := range remaining {
			if e.object.Ref.String() == r.ID {
				a.rejectClaim(m, e, remaining[0], by, r.Path, r.Message)
			}
		}
	}
	if _, lost := m.overrides[winner.object.Ref]; lost {
		return fmt.Errorf("%s was selected as the winner, but %s", winner.object.Ref, rejected[0].Message)
	}
	m.overrides[winner.object.Ref], err = withSpec(winner.candidate, spec)
	if err != nil {
		return err
	}
	m.outcome.Fields = fields
	at := slices.Index(remaining, winner)
	for _, e := range entries {
		isCanary := e != winner && m.sameSplit(winner, e)
		if !isCanary {
			continue
		}
		// A canary of the winner is merged with the same strategies, in the winner's position.
		branch := slices.Clone(claims)
		branch[at] = claimFor(e)
		spec, _, rejected, err := merge.Merge(branch, answer.Fields, answer.Default)
		if err != nil {
			return err
		}
		if len(rejected) > 0 {
			why := fmt.Sprintf("%s conflicts with %s: %s", e.object.Ref, winner.object.Ref, rejected[0].Message)
			a.rejectClaim(m, e, winner, by, rejected[0].Path, why)
			continue
		}
		for _, own := range []string{"service", "weight"} { // a canary keeps these
			delete(spec, own)
			if v, has := branch[at].Spec[own]; has {
				spec[own] = v
			}
		}
		m.overrides[e.object.Ref], err = withSpec(e.candidate, spec)
		if err != nil {
			return err
		}
	}
	m.reportJoined(by, winner, remaining)
	return nil
}

func claimFor(e *objectState) merge.Claim {
	return merge.Claim{ID: e.object.Ref.String(), Parent: e.selection.owner == "", Spec: specOf(e.candidate)}
}

func specOf(o *snapshot.Object) map[string]any {
	doc, _ := patch.Decode(o.Raw).(map[string]any)
	spec, _ := doc["spec"].(map[string]any)
	return spec
}

// withSpec returns a copy of the object with another spec, validated like any other object.
func withSpec(original *snapshot.Object, spec map[string]any) (*snapshot.Object, error) {
	doc, ok := patch.Decode(original.Raw).(map[string]any)
	if !ok {
		return nil, fmt.Errorf("%s cannot be read", original.Ref)
	}
	doc["spec"] = spec
	text, err := json.Marshal(doc)
	if err != nil {
		return nil, err
	}
	o, diags := api.Decode(text, original.Source, nil)
	if o == nil {
		return nil, fmt.Errorf("the merged object is invalid: %s", diags[0].Message)
	}
	o.Parent, o.APIVersion = original.Parent, original.APIVersion
	return o, nil
}

// evaluateMerge evaluates the policy with the claims in several orders, and fails if the results differ.
func (ps *policyState) evaluateMerge(p *engine.Policy, m *claimState, claims []*objectState) (*resolution, *engine.Rule, *engine.Failure) {
	if p.Broken != nil {
		return nil, nil, &engine.Failure{Policy: p, Code: engine.CodeBroken, Message: p.Broken.Message}
	}
	reversed := slices.Clone(claims)
	slices.Reverse(reversed)
	orders := [][]*objectState{claims, reversed}
	if len(claims) > 2 { // two claims have no third order
		rotated := append(slices.Clone(claims[1:]), claims[0])
		orders = append(orders, rotated)
	}
	var first *engine.Result
	for i, order := range orders {
		result, reads, failure := ps.evaluateInOrder(p, m.key, claims, order)
		m.reads = append(m.reads, reads...)
		if failure != nil {
			return nil, nil, failure
		}
		if i == 0 {
			first = result
		} else if !sameResult(result, first) {
			return nil, nil, &engine.Failure{Policy: p, Code: engine.CodeOrder, Message: "its result depends on the order of the claims"}
		}
	}
	if first == nil {
		return nil, nil, nil
	}
	var r resolution
	if err := json.Unmarshal(first.Value, &r); err != nil {
		message := "resolve must return {winner, reason, reject, fields, default}: " + jsonerror.Explain(err).Error()
		return nil, nil, &engine.Failure{Policy: p, Code: engine.CodeShape, Message: message}
	}
	return &r, first.Rule, nil
}

func sameResult(x, y *engine.Result) bool {
	if x == nil || y == nil {
		return x == y
	}
	return string(x.Value) == string(y.Value) || withSortedRejections(x.Value) == withSortedRejections(y.Value)
}

// withSortedRejections returns a result for comparison. An array comprehension lists the rejections in the order of the claims.
func withSortedRejections(result []byte) string {
	var r resolution
	if json.Unmarshal(result, &r) != nil {
		return string(result)
	}
	slices.SortFunc(r.Reject, func(x, y struct{ ID, Msg string }) int {
		return cmp.Or(cmp.Compare(x.ID, y.ID), cmp.Compare(x.Msg, y.Msg))
	})
	return jsonText(r)
}

// evaluateInOrder evaluates the policy with the claims in the given order. claims is sorted by age.
func (ps *policyState) evaluateInOrder(p *engine.Policy, key claimkey.Key, claims, order []*objectState) (*engine.Result, []index.Key, *engine.Failure) {
	terms := make([]*ast.Term, len(order))
	for i, e := range order {
		terms[i] = ast.NewTerm(claimValue(e, slices.Index(claims, e)))
	}
	q := ps.set.Prepare(engine.Resolve, []*engine.Policy{p})
	input := func(parameters *ast.Term) (ast.Value, error) {
		return ast.NewObject(
			ast.Item(ast.StringTerm("kind"), ast.StringTerm(key.Kind)),
			ast.Item(ast.StringTerm("claim"), ast.StringTerm(key.Target)),
			ast.Item(ast.StringTerm("claims"), ast.ArrayTerm(terms...)),
			ast.Item(ast.StringTerm("parameters"), parameters),
		), nil
	}
	ps.recordMerge(mergeInput{p, input}, claims)
	answer := q.Ask(context.Background(), input, ps.store)
	switch {
	case len(answer.Failures) > 0:
		return nil, answer.Reads, &answer.Failures[0]
	case len(answer.Results) == 0:
		return nil, answer.Reads, nil
	}
	return &answer.Results[0], answer.Reads, nil
}

// claimValue returns one element of input.claims. age is the claim's rank, starting at 0.
func claimValue(e *objectState, age int) ast.Value {
	object, err := index.Value(e.candidate.Raw)
	if err != nil {
		object = ast.NewObject()
	}
	created := ""
	if !e.object.Created.IsZero() {
		created = e.object.Created.UTC().Format(time.RFC3339)
	}
	return ast.NewObject(
		ast.Item(ast.StringTerm("object"), ast.NewTerm(object)),
		ast.Item(ast.StringTerm("id"), ast.StringTerm(e.object.Ref.String())),
		ast.Item(ast.StringTerm("tenant"), ast.StringTerm(e.selection.owner)),
		ast.Item(ast.StringTerm("created"), ast.StringTerm(created)),
		ast.Item(ast.StringTerm("age"), ast.IntNumberTerm(age)),
	)
}
