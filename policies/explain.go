package policies

import (
	"context"
	"encoding/json"
	"github.com/chancery-gateway/chancery/policies/api"
	"slices"

	"github.com/open-policy-agent/opa/v1/ast"

	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/policies/index"
	"github.com/chancery-gateway/chancery/policies/internal/part"
	"github.com/chancery-gateway/chancery/snapshot"
	kinds "github.com/chancery-gateway/chancery/snapshot/api"
)

// Verdict is the combined decision of all policies on one object.
type Verdict struct {
	Object *snapshot.Object
	// Source is the custom object from which a Wasm module generated Object, or else Object itself.
	Source snapshot.Ref
	// Form is the version that the front ends receive. It is nil if the object was denied and no previous version was kept.
	Form   *snapshot.Object
	Tenant string
	Denied bool
	// Asked lists the IDs of the evaluated policies, and Broken those of the matching policies that are broken or quarantined.
	Asked, Broken []string
	Findings      []snapshot.Diagnostic
	// Changes are the fields that policies set.
	Changes []Change
	// Mutated is the object's JSON after the Changes, including the fields that Chancery does not read. Only Review sets it.
	Mutated json.RawMessage
	// Inputs are the object's routes and hosts as route and host policies receive them.
	Inputs []json.RawMessage
}

// Verdict returns the decision of the last Admit on the object, or nil if the object was not subject to policies.
func (a *Admitter) Verdict(r snapshot.Ref) *Verdict {
	v := a.verdictWithoutInputs(r)
	if v == nil {
		return nil
	}
	if d := a.guardrails.decisionOn(v.Object); d != nil {
		for i := range d.evaluations {
			v.Inputs = append(v.Inputs, part.ExpandJSON(d.evaluations[i].JSON))
		}
	}
	return v
}

func (a *Admitter) verdictWithoutInputs(r snapshot.Ref) *Verdict {
	e := a.objects[r]
	if e == nil {
		return nil
	}
	v := &Verdict{
		Object:   e.object,
		Source:   kinds.SourceOf(e.object).Ref,
		Form:     a.out.Get(r.GroupKind(), r.Namespace, r.Name),
		Tenant:   e.selection.owner,
		Denied:   e.decision.denied,
		Findings: e.decision.diags,
		Changes:  e.mutation.changes,
		Mutated:  e.mutation.text,
	}
	for _, m := range a.claimsInvolving(e) {
		if m == nil {
			continue
		}
		for _, d := range m.diags {
			if d.Object == r {
				v.Findings = append(slices.Clip(v.Findings), d)
			}
		}
		if m.removes(r) {
			v.Denied = true // it lost the claim
		}
	}
	for _, p := range slices.Concat(e.policies().platform, e.policies().tenant) {
		v.Asked = append(v.Asked, p.ID)
	}
	for _, p := range e.policies().broken {
		v.Broken = append(v.Broken, p.ID)
	}
	a.addMergePolicies(v, e)
	a.guardrails.addTo(v)
	// A denial counts even if the object keeps serving, as it does with onDeny: report.
	deniesButServes := func(d snapshot.Diagnostic) bool { return d.KeepServing && d.Severity == snapshot.Error }
	v.Denied = v.Denied || slices.ContainsFunc(v.Findings, deniesButServes)
	return v
}

// addMergePolicies adds the diagnostics of ceilings, and the merge policies that match the object or have an effect on it.
func (a *Admitter) addMergePolicies(v *Verdict, e *objectState) {
	ref := e.object.Ref
	if a.routeClaims != nil {
		for _, d := range slices.Concat(a.routeClaims.bounded[ref], a.bounded()[ref]) {
			if d.Object == ref {
				v.Findings = append(slices.Clip(v.Findings), d)
			}
		}
	}
	for _, p := range a.state.mergePolicies {
		hasEffect := slices.ContainsFunc(v.Findings, func(d snapshot.Diagnostic) bool { return d.Policy == p.ID })
		applies := hasEffect || a.state.mergeSelects(p, e.mutated)
		if applies && p.Broken == nil {
			v.Asked = append(v.Asked, p.ID)
		}
	}
}

// Reads returns the entries of the index and of the inventory that the decision on an object depends on, whether or not they exist.
func (a *Admitter) Reads(r snapshot.Ref) []index.Key {
	e := a.objects[r]
	if e == nil {
		return nil
	}
	keys := slices.Concat(e.reads, a.ledger.Answer(r, 0).Reads)
	if d := a.guardrails.decisionOn(e.object); d != nil {
		keys = append(keys, d.reads...)
		for i := range d.evaluations {
			keys = append(keys, a.guardrails.ledger.Answer(r, i).Reads...)
		}
	}
	return keys
}

// Replays repeats the evaluations of an object's routes and hosts, and then those of the object itself. It is meant for commands.
// At the audit point, those of merge policies follow.
func (a *Admitter) Replays(ctx context.Context, r snapshot.Ref) (out []engine.Replay) {
	e, ps := a.objects[r], a.state
	if e == nil {
		return nil
	}
	replay := func(policies []*engine.Policy, ph engine.Phase, input engine.InputFunc) {
		for _, p := range policies {
			if p.Has(ph) {
				out = append(out, ps.set.Replay(ctx, ph, p, input, ps.store))
			}
		}
	}
	if d := a.guardrails.decisionOn(e.object); d != nil {
		for _, eval := range d.evaluations {
			sel := d.selectionFor(&eval)
			replay(sel.platform, engine.Judge, ps.routeInput(d.object, index.NewDocument(eval.JSON), eval.JSON))
			replay(sel.tenant, engine.Judge, ps.routeInput(d.object, index.NewDocument(eval.ForTenants), eval.ForTenants))
		}
	}
	matching := slices.Concat(e.policies().platform, e.policies().tenant)
	replay(matching, engine.Judge, a.input(e.mutated, index.NewDocument(a.textOf(e.mutated)), false))
	replay(matching, engine.Mutate, a.input(e.object, index.NewDocument(a.textOf(e.object)), false))
	for _, m := range ps.mergeInputs[r] {
		out = append(out, ps.set.Replay(ctx, engine.Resolve, m.policy, m.input, ps.store))
	}
	return out
}

// mergeInput is one evaluation of a merge policy.
type mergeInput struct {
	policy *engine.Policy
	input  engine.InputFunc
}

func (ps *policyState) recordMerge(m mergeInput, claims []*objectState) {
	if ps.point != api.PointAudit {
		return
	}
	ps.mu.Lock()
	defer ps.mu.Unlock()
	if ps.mergeInputs == nil {
		ps.mergeInputs = map[snapshot.Ref][]mergeInput{}
	}
	for _, e := range claims {
		ps.mergeInputs[e.object.Ref] = append(ps.mergeInputs[e.object.Ref], m)
	}
}

// Verdicts returns the decisions on all objects that are subject to policies, sorted by reference.
func (a *Admitter) Verdicts() []*Verdict {
	var out []*Verdict
	for r, e := range a.objects {
		if !e.object.Assumed {
			out = append(out, a.Verdict(r))
		}
	}
	slices.SortFunc(out, func(x, y *Verdict) int { return x.Object.Ref.Compare(y.Object.Ref) })
	return out
}

// Tenant returns the tenant that a namespace belongs to, "" for none. It is safe for concurrent use, and a may be nil.
func (a *Admitter) Tenant(namespace string) string {
	if t := a.tenantOf(namespace); t != nil {
		return t.Object.Name
	}
	return ""
}

// review is the admission request that Review is evaluating.
type review struct {
	ref       snapshot.Ref
	old       ast.Value
	oldLabels map[string]string
	operation string
}

// newReview returns the request for an object. old may be nil.
func (a *Admitter) newReview(ref snapshot.Ref, old *snapshot.Object, operation string) *review {
	r := &review{ref: ref, operation: operation}
	if old != nil {
		r.oldLabels = old.Labels
		if v, err := index.Value(a.textOf(old)); err == nil {
			r.old = v
		}
	}
	return r
}

// Review decides on a request to create or update o in the snapshot s. old is the stored version, or nil for a new object.
// Afterwards the Admitter is in the same state as if it had admitted s with o.
func (a *Admitter) Review(s *snapshot.Snapshot, o, old *snapshot.Object, operation string) *Verdict {
	a.review = a.newReview(o.Ref, old, operation)
	defer func() { a.review = nil }()
	if e := a.objects[o.Ref]; e != nil {
		e.stale = true // input.operation and input.old can change the decision on an unchanged object
	}
	a.Admit(s.Derive([]*snapshot.Object{o}, nil, s.Findings()))
	if v := a.Verdict(o.Ref); v != nil {
		return v
	}
	return &Verdict{Object: o, Form: o}
}

// Policies returns the active policies, or nil.
func (a *Admitter) Policies() []*engine.Policy {
	if s := a.Set(); s != nil {
		return s.Policies
	}
	return nil
}
