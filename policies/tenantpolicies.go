package policies

import (
	"slices"

	"github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/policies/index"
	"github.com/chancery-gateway/chancery/policies/internal/batch"
	"github.com/chancery-gateway/chancery/snapshot"
)

// A tenant's policies share a budget, so a decision on one object can depend on the tenant's other objects. They are
// therefore evaluated by an engine.Ledger, after the platform's policies.

// BeginRound implements translators.RoundObserver.
func (a *Admitter) BeginRound(repeated bool) { a.repeated = repeated }

// round returns the arguments for a ledger. input builds the input document of the ledger's stage.
func (a *Admitter) round(input func(*engine.Subject, *index.Document) engine.InputFunc) engine.Round {
	ps := a.state
	return engine.Round{
		Set:      ps.set,
		Store:    ps.store,
		Policies: ps.byTenant,
		Input:    input,
		Parallel: batch.Parallel,
		Repeated: a.repeated,
		Enforced: func(p *engine.Policy) bool { return ps.enforcement(p) == api.EnforceDeny },
	}
}

// observeForTenants passes changes to the ledgers of both stages.
func (a *Admitter) observeForTenants(changes []snapshot.Change, keys map[index.Key]struct{}) {
	a.ledger.Invalidate(keys)
	if a.guardrails != nil {
		a.guardrails.ledger.Invalidate(keys)
	}
	for _, c := range changes {
		if c.New == nil {
			a.ledger.Submit(c.Ref(), nil)
		}
		wasWithheld := c.Old != nil && c.Old.Withheld
		isWithheld := c.New != nil && c.New.Withheld
		if a.guardrails != nil && wasWithheld && !isWithheld {
			a.guardrails.ledger.Submit(c.Ref(), nil) // Check submits its routes again if it has any
		}
	}
}

// evaluateTenantPolicies adds the decisions of tenants' admission policies to the evaluated objects. It returns these objects
// and all others whose decisions changed.
func (a *Admitter) evaluateTenantPolicies(evaluated []*objectState) []*objectState {
	for _, e := range evaluated {
		var subjects []engine.Subject
		if own := e.policies().tenant; len(own) > 0 {
			subjects = []engine.Subject{a.subject(e.mutated, own)}
		}
		a.ledger.Submit(e.object.Ref, subjects)
	}
	input := func(s *engine.Subject, d *index.Document) engine.InputFunc { return a.input(s.Object, d, true) }
	changed := a.ledger.Settle(a.round(input))
	if len(changed) == 0 {
		return evaluated
	}
	for _, ref := range changed {
		e := a.objects[ref]
		answer := withTenantAnswer(engine.Answer{Results: e.results, Failures: e.failures}, a.ledger.Answer(ref, 0))
		e.results, e.failures = answer.Results, answer.Failures
		a.recordReads(e, a.findCreationDenials(e, e.policies().tenant))
		evaluated = append(evaluated, e)
	}
	slices.SortFunc(evaluated, compareByRef)
	return slices.Compact(evaluated)
}

// evaluateTenantRoutePolicies adds the decisions of tenants' route and host policies to the pending decisions. It adds all
// other decisions that changed to pending.
func (a *Admitter) evaluateTenantRoutePolicies(pending map[snapshot.Ref]*routeDecision) {
	g, ps := a.guardrails, a.state
	for ref, d := range pending {
		var subjects []engine.Subject
		if len(ps.byTenant[d.routes.owner]) > 0 {
			scope := ps.scopeOf(d.object).id
			for i := range d.evaluations {
				e := &d.evaluations[i]
				subjects = append(subjects, engine.Subject{Object: d.object, JSON: e.ForTenants, Scope: scope, Policies: d.selectionFor(e).tenant})
			}
		}
		// A withheld object has no routes. It stays charged, because a new process would evaluate them.
		if o := a.last.Get(ref.GroupKind(), ref.Namespace, ref.Name); o == nil || !o.Withheld {
			g.ledger.Submit(ref, subjects)
		}
	}
	input := func(s *engine.Subject, d *index.Document) engine.InputFunc { return ps.routeInput(s.Object, d, s.JSON) }
	changed := g.ledger.Settle(a.round(input))
	for _, ref := range changed {
		d := g.decisions[ref]
		if d == nil {
			continue
		}
		pending[ref] = d
		for i := range d.evaluations {
			d.evaluations[i].answer = withTenantAnswer(d.evaluations[i].answer, g.ledger.Answer(ref, i))
		}
	}
}

// withTenantAnswer returns a copy of an answer in which the decisions of a tenant's policies are replaced.
func withTenantAnswer(answer, tenant engine.Answer) engine.Answer {
	results := slices.DeleteFunc(slices.Clone(answer.Results), func(r engine.Result) bool { return r.Policy.Tenant != "" })
	failures := slices.DeleteFunc(slices.Clone(answer.Failures), func(f engine.Failure) bool { return f.Policy.Tenant != "" })
	answer.Results = append(results, tenant.Results...)
	answer.Failures = append(failures, tenant.Failures...)
	return answer
}

// subject returns an object as the admission ledger receives it.
func (a *Admitter) subject(o *snapshot.Object, policies []*engine.Policy) engine.Subject {
	s := engine.Subject{Object: o, JSON: a.textOf(o), Scope: a.state.scopeOf(o).id, Policies: policies}
	if r := a.review; r != nil && r.ref == o.Ref {
		s.Request = r.String()
	}
	if o.Parent != nil {
		s.Request += o.Parent.Hash.String() // input.source can change while the object stays the same.
	}
	return s
}

// String identifies the request for the ledger.
func (r *review) String() string {
	if r.old == nil {
		return r.operation
	}
	return r.operation + " " + r.old.String()
}
