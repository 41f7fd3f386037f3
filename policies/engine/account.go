package engine

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/open-policy-agent/opa/v1/ast"

	"github.com/chancery-gateway/chancery/policies/index"
	"github.com/chancery-gateway/chancery/snapshot"
)

// account holds the decisions and costs of one tenant's policies in one stage. It has no lock: Ledger.Settle updates accounts
// in parallel, but each from one goroutine.
type account struct {
	tenant string
	// compiled is set for the stage of route and host policies.
	compiled bool
	// Policies that are not enforced have a pool of their own, so that they cannot change what is served.
	enforced, advisory pool
	usages             map[string]*policyUsage // by revision
	fields             *index.Fields           // the input fields that the policies read

	current map[snapshot.Ref]*submission
	// replaced are the versions that fallbacks have replaced since the tenant's last edit.
	replaced map[snapshot.Ref][]*submission
	// incomplete are the objects whose current version lacks an outcome.
	incomplete map[snapshot.Ref]bool
	// visible caches the index entries that outcomes depend on, as the tenant sees them.
	visible map[index.Key]ast.Value
	// sizeAfterEviction is the size of visible after the last eviction.
	sizeAfterEviction int
	// dirty is set if update has work to do. edited is set if the cause is an edit, and not only a fallback.
	dirty, edited bool
}

// pool is a budget. Each policy has a share of its own; the policies that need more draw on the common steps, and are all
// over budget if those run out. So an expensive policy does not stop a cheap one.
type pool struct {
	limit, share, common int64
	drawn                int64
}

// policyUsage holds the cost and the outcomes of one policy revision.
type policyUsage struct {
	policy *Policy
	plan   *plan
	pool   *pool // nil once the revision is no longer active
	steps  int64
	// invalidated is the part of steps for outcomes that a fallback invalidated by changing the index.
	invalidated int64
	stopped     bool
	// Subjects that agree in these fields share an outcome, unless the policy reads more than fields can describe.
	fields               []int
	readsScope, readsAll bool
	outcomes             map[index.Print]*outcome
	// used is the number of outcomes that have users. The others are a cache.
	used int
}

// outcome is the result of one evaluation. It is charged once for all its users.
type outcome struct {
	usage  *policyUsage
	answer Answer
	reads  []index.Key
	// steps is a lower bound until the evaluation is complete.
	steps           int64
	complete, stale bool
	users           int
}

// charge is the cost of one policy for one subject.
type charge struct {
	usage   *policyUsage
	outcome *outcome // nil while the policy is over budget
	// resultSteps is charged for the diagnostics.
	resultSteps int64
}

func newAccount(tenant string, compiled bool) *account {
	return &account{tenant: tenant, compiled: compiled, usages: map[string]*policyUsage{}, current: map[snapshot.Ref]*submission{}, replaced: map[snapshot.Ref][]*submission{},
		incomplete: map[snapshot.Ref]bool{}, visible: map[index.Key]ast.Value{}}
}

// configure divides the tenant's budget among its active policies. Policies with the same revision keep their outcomes.
func (a *account) configure(r *Round) {
	inStage := func(p *Policy, compiled bool) bool {
		return p.Broken == nil && (p.Inputs.Compiled() == compiled || len(p.Inputs.Kinds) > 0)
	}
	previous, active := a.usages, r.Policies[a.tenant]
	a.usages, a.fields, a.dirty = map[string]*policyUsage{}, &index.Fields{}, true
	advisorySteps := int64(tenantSteps)
	if slices.ContainsFunc(active, r.Enforced) {
		advisorySteps -= tenantEnforcedSteps
	}
	divide := func(into *pool, enforced bool, limit int64) {
		inPool := slices.DeleteFunc(slices.Clone(active), func(p *Policy) bool { return r.Enforced(p) != enforced })
		if slices.ContainsFunc(inPool, func(p *Policy) bool { return inStage(p, !a.compiled) }) {
			limit /= 2
		}
		inPool = slices.DeleteFunc(inPool, func(p *Policy) bool { return !inStage(p, a.compiled) })
		*into = pool{limit: limit, share: limit / 2 / int64(max(len(inPool), 1)), common: limit / 2}
		for _, p := range inPool {
			t := previous[p.Revision]
			if t == nil {
				t, a.edited = &policyUsage{outcomes: map[index.Print]*outcome{}}, true
			}
			delete(previous, p.Revision)
			t.policy, t.plan, t.pool, a.usages[p.Revision] = p, nil, into, t
			t.project(a.fields)
			into.drawn += t.excess()
		}
	}
	divide(&a.enforced, true, tenantEnforcedSteps)
	divide(&a.advisory, false, advisorySteps)
	for _, t := range previous {
		a.setStopped(t, false)
		t.pool, t.plan, a.edited = nil, nil, true
	}
}

// project records the fields that the policy can read. Unlike the key of a Memory, they include the fields of rules that
// will not hold, because OPA's rule index reads them, and equal keys must mean equal costs.
func (t *policyUsage) project(fields *index.Fields) {
	reads := t.policy.reads
	t.fields, t.readsScope, t.readsAll = nil, reads.readsScope, reads.readsAll
	for _, path := range reads.paths {
		t.fields = append(t.fields, fields.Add(path))
	}
}

// outcome returns the outcome for a subject, which is new if no equivalent subject was evaluated.
func (t *policyUsage) outcome(s *Subject, fingerprints []index.Print) *outcome {
	buf := make([]byte, 0, 256)
	if t.readsAll || fingerprints == nil {
		buf = fmt.Appendf(buf, "%q%q%s", s.Scope, s.Request, s.JSON)
	} else {
		for _, slot := range t.fields {
			buf = binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(buf, fingerprints[slot][0]), fingerprints[slot][1])
		}
		if t.readsScope {
			buf = append(buf, s.Scope...)
		}
	}
	key := index.PrintOf(buf)
	if t.outcomes[key] == nil {
		t.outcomes[key] = &outcome{usage: t}
	}
	return t.outcomes[key]
}

func (t *policyUsage) excess() int64 { return max(t.steps-t.pool.share, 0) }

func (t *policyUsage) add(steps int64) {
	if t.pool == nil {
		return
	}
	t.pool.drawn -= t.excess()
	t.steps += steps
	t.pool.drawn += t.excess()
}

// available returns the steps that the policy can still use.
func (t *policyUsage) available() int64 {
	return max(t.pool.share-t.steps, 0) + max(t.pool.common-t.pool.drawn, 0)
}

func (t *policyUsage) overBudget() bool { return t.excess() > 0 && t.pool.drawn > t.pool.common }

// setStopped publishes whether the policy is over budget, and reports whether that changed.
func (a *account) setStopped(t *policyUsage, stopped bool) (flipped bool) {
	t.policy.Stats.overBudget(a.compiled).Store(stopped)
	flipped, t.stopped = t.stopped != stopped, stopped
	return flipped
}

// lookupSteps is charged for each subject, even if it shares an outcome.
func (t *policyUsage) lookupSteps() int64 { return subjectSteps + int64(len(t.fields))/4 }

func (c *charge) attach(o *outcome) {
	if c.outcome == o {
		return
	}
	c.detach()
	if c.outcome, o.users = o, o.users+1; o.users == 1 {
		c.usage.used++
		c.usage.add(o.steps)
	}
}

func (c *charge) detach() {
	o := c.outcome
	if o == nil {
		return
	}
	if o.users--; o.users == 0 {
		c.usage.used--
		c.usage.add(-o.steps)
	}
	c.usage.add(-c.resultSteps)
	c.outcome, c.resultSteps = nil, 0
}

func (c *charge) chargeResults() {
	answer := c.outcome.answer
	c.resultSteps = diagnosticSteps * int64(len(answer.Results)+len(answer.Failures))
	for i := range answer.Results {
		c.resultSteps += int64(len(answer.Results[i].Message)) / bytesPerStep
		answer.Results[i].recordHit()
	}
	c.usage.add(c.resultSteps)
}

func (v *submission) release() {
	for _, charges := range v.charges {
		for i := range charges {
			charges[i].detach()
			charges[i].usage.add(-charges[i].usage.lookupSteps())
		}
	}
}

// submit replaces the current version of an object. No subjects remove the object.
func (a *account) submit(ref snapshot.Ref, subjects []Subject, repeated bool) {
	if v := a.current[ref]; v != nil {
		if v.equals(subjects, a) {
			v.subjects = subjects
			return
		}
		a.replaced[ref] = append(a.replaced[ref], v)
	}
	a.dirty, a.edited = true, a.edited || !repeated
	if len(subjects) == 0 {
		delete(a.current, ref)
		delete(a.incomplete, ref)
		return
	}
	a.incomplete[ref] = true
	if i := slices.IndexFunc(a.replaced[ref], func(v *submission) bool { return v.equals(subjects, a) }); i >= 0 {
		a.current[ref] = a.replaced[ref][i]
		a.current[ref].subjects, a.replaced[ref] = subjects, slices.Delete(a.replaced[ref], i, i+1)
		return
	}
	v := &submission{subjects: subjects, charges: make([][]charge, len(subjects))}
	for i, s := range subjects {
		for _, p := range s.Policies {
			t := a.usages[p.Revision]
			v.charges[i] = append(v.charges[i], charge{usage: t})
			t.add(t.lookupSteps())
		}
	}
	a.current[ref] = v
}

// invalidate drops the outcomes that read index entries whose content has changed for this tenant.
func (a *account) invalidate(r *Round, mayHaveChanged func(index.Key) bool) {
	changed := map[index.Key]bool{}
	for key, before := range a.visible {
		if !mayHaveChanged(key) {
			continue
		}
		now := r.Store.Visible(key, a.tenant)
		if (now == nil) != (before == nil) || now != nil && now.Compare(before) != 0 {
			changed[key] = true
			delete(a.visible, key)
		}
	}
	if len(changed) == 0 {
		return
	}
	for _, t := range a.usages {
		for key, o := range t.outcomes {
			if o.stale = slices.ContainsFunc(o.reads, func(k index.Key) bool { return changed[k] }); !o.stale {
				continue
			}
			delete(t.outcomes, key)
			if o.users > 0 {
				t.invalidated += o.steps
				t.add(o.steps)
				a.edited = a.edited || !r.Repeated
			}
		}
	}
	for ref, v := range a.current {
		if v.detachStale() {
			a.incomplete[ref] = true
		}
	}
	for _, versions := range a.replaced {
		for _, v := range versions {
			v.detachStale()
		}
	}
}

func (v *submission) detachStale() (found bool) {
	for _, charges := range v.charges {
		for i := range charges {
			if c := &charges[i]; c.outcome != nil && c.outcome.stale {
				c.detach()
				found = true
			}
		}
	}
	return found
}

// update evaluates the incomplete objects as far as the budget allows, and returns those whose answers may have changed.
func (a *account) update(r *Round) (changed []snapshot.Ref) {
	if a.edited {
		for _, versions := range a.replaced {
			for _, v := range versions {
				v.release()
			}
		}
		a.replaced = map[snapshot.Ref][]*submission{}
		for _, t := range a.usages {
			t.add(-t.invalidated)
			t.invalidated = 0
		}
	}
	a.dirty, a.edited = false, false
	for _, ref := range slices.SortedFunc(maps.Keys(a.incomplete), snapshot.Ref.Compare) {
		progress, complete := a.evaluate(r, a.current[ref])
		if progress {
			changed = append(changed, ref)
		}
		if complete {
			delete(a.incomplete, ref)
		}
	}
	a.evict()
	flipped := false
	for _, t := range a.usages {
		flipped = a.setStopped(t, t.overBudget()) || flipped
	}
	if flipped {
		return slices.Collect(maps.Keys(a.current))
	}
	return changed
}

// evict bounds the outcomes that no subject uses, and the index entries that no outcome read.
func (a *account) evict() {
	const spare = 256
	evicted := false
	for _, t := range a.usages {
		if len(t.outcomes) > 2*t.used+spare {
			maps.DeleteFunc(t.outcomes, func(_ index.Print, o *outcome) bool { return o.users == 0 })
			evicted = true
		}
	}
	if !evicted && len(a.visible) <= 2*a.sizeAfterEviction+spare {
		return
	}
	read := map[index.Key]ast.Value{}
	for _, t := range a.usages {
		for _, o := range t.outcomes {
			for _, key := range o.reads {
				read[key] = a.visible[key]
			}
		}
	}
	a.visible, a.sizeAfterEviction = read, len(read)
}

func (a *account) overBudgetMessage(t *policyUsage) string {
	return fmt.Sprintf("the policies of tenant %s exceed their budget of %d steps for all of the tenant's objects, which no deadline raises", a.tenant, t.pool.limit)
}

func compareKeys(a, b index.Key) int {
	return cmp.Or(strings.Compare(a.Table, b.Table), strings.Compare(a.Name, b.Name))
}
