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
	// Policies that are not enforced have a pool of their own, so that they cannot change the served configuration.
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
	plan   *plan // compiled on first use
	pool   *pool // nil once the revision is no longer active
	steps  int64
	// invalidated is the part of steps for outcomes that a fallback invalidated by changing the index.
	invalidated int64
	// stopped is the value of overBudget after the last update.
	stopped bool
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
	return &account{
		tenant:     tenant,
		compiled:   compiled,
		usages:     map[string]*policyUsage{},
		current:    map[snapshot.Ref]*submission{},
		replaced:   map[snapshot.Ref][]*submission{},
		incomplete: map[snapshot.Ref]bool{},
		visible:    map[index.Key]ast.Value{},
	}
}

// runsInStage reports whether the policy is evaluated on routes and hosts if compiled is set, and otherwise on source objects.
// A route or host policy that also receives source objects runs in both stages.
func (p *Policy) runsInStage(compiled bool) bool {
	return p.Broken == nil && (p.Inputs.Compiled() == compiled || len(p.Inputs.Kinds) > 0)
}

// configure divides the tenant's budget among its active policies. Policies with the same revision keep their outcomes.
func (a *account) configure(r *Round) {
	active := r.Policies[a.tenant]
	previous := a.usages
	a.usages = map[string]*policyUsage{}
	a.fields = &index.Fields{}
	a.dirty = true

	divide := func(into *pool, enforced bool, limit int64) {
		inPool := slices.DeleteFunc(slices.Clone(active), func(p *Policy) bool { return r.Enforced(p) != enforced })
		sharedWithOtherStage := slices.ContainsFunc(inPool, func(p *Policy) bool { return p.runsInStage(!a.compiled) })
		if sharedWithOtherStage {
			limit /= 2
		}
		inPool = slices.DeleteFunc(inPool, func(p *Policy) bool { return !p.runsInStage(a.compiled) })
		// One half is divided into equal shares, and the other half is common.
		*into = pool{limit: limit, share: limit / 2 / int64(max(len(inPool), 1)), common: limit / 2}
		for _, p := range inPool {
			a.activate(p, previous[p.Revision], into)
			delete(previous, p.Revision)
		}
	}
	advisoryLimit := int64(tenantSteps)
	if slices.ContainsFunc(active, r.Enforced) {
		advisoryLimit -= tenantEnforcedSteps
	}
	divide(&a.enforced, true, tenantEnforcedSteps)
	divide(&a.advisory, false, advisoryLimit)

	for _, u := range previous { // the revisions that are no longer active
		a.setStopped(u, false)
		u.pool, u.plan = nil, nil
		a.edited = true
	}
}

// activate adds a policy to a pool. u is its usage under the previous set, or nil for a new revision.
func (a *account) activate(p *Policy, u *policyUsage, into *pool) {
	if u == nil {
		u = &policyUsage{outcomes: map[index.Print]*outcome{}}
		a.edited = true
	}
	u.policy, u.pool = p, into
	u.plan = nil // it belongs to the previous set
	u.project(a.fields)
	a.usages[p.Revision] = u
	into.drawn += u.excess()
}

// project records the fields that the policy can read. Unlike the key of a Memory, they include the fields of rules that
// will not hold, because OPA's rule index reads them, and equal keys must mean equal costs.
func (u *policyUsage) project(fields *index.Fields) {
	reads := u.policy.reads
	u.readsScope, u.readsAll = reads.readsScope, reads.readsAll
	u.fields = nil
	for _, path := range reads.paths {
		u.fields = append(u.fields, fields.Add(path))
	}
}

// outcome returns the outcome for a subject, which is new if no equivalent subject was evaluated.
func (u *policyUsage) outcome(s *Subject, fingerprints []index.Print) *outcome {
	buf := make([]byte, 0, 256)
	if u.readsAll || fingerprints == nil {
		buf = fmt.Appendf(buf, "%q%q%s", s.Scope, s.Request, s.JSON)
	} else {
		for _, slot := range u.fields {
			buf = binary.LittleEndian.AppendUint64(buf, fingerprints[slot][0])
			buf = binary.LittleEndian.AppendUint64(buf, fingerprints[slot][1])
		}
		if u.readsScope {
			buf = append(buf, s.Scope...)
		}
	}
	key := index.PrintOf(buf)
	if u.outcomes[key] == nil {
		u.outcomes[key] = &outcome{usage: u}
	}
	return u.outcomes[key]
}

// excess returns the steps beyond the policy's own share, which it draws from the common steps.
func (u *policyUsage) excess() int64 { return max(u.steps-u.pool.share, 0) }

// add charges steps to the policy, or refunds them if the number is negative.
func (u *policyUsage) add(steps int64) {
	if u.pool == nil {
		return
	}
	u.pool.drawn -= u.excess()
	u.steps += steps
	u.pool.drawn += u.excess()
}

// available returns the steps that the policy can still use.
func (u *policyUsage) available() int64 {
	return max(u.pool.share-u.steps, 0) + max(u.pool.common-u.pool.drawn, 0)
}

func (u *policyUsage) overBudget() bool { return u.excess() > 0 && u.pool.drawn > u.pool.common }

// setStopped publishes whether the policy is over budget, and reports whether that changed.
func (a *account) setStopped(u *policyUsage, stopped bool) (flipped bool) {
	u.policy.Stats.overBudget(a.compiled).Store(stopped)
	flipped = u.stopped != stopped
	u.stopped = stopped
	return flipped
}

// lookupSteps is charged for each subject, even if it shares an outcome.
func (u *policyUsage) lookupSteps() int64 { return subjectSteps + int64(len(u.fields))/4 }

// attach makes the subject a user of the outcome. Only the first user pays for the evaluation.
func (c *charge) attach(o *outcome) {
	if c.outcome == o {
		return
	}
	c.detach()
	c.outcome = o
	o.users++
	if o.users == 1 {
		c.usage.used++
		c.usage.add(o.steps)
	}
}

// detach undoes attach and chargeResults.
func (c *charge) detach() {
	o := c.outcome
	if o == nil {
		return
	}
	o.users--
	if o.users == 0 {
		c.usage.used--
		c.usage.add(-o.steps)
	}
	c.usage.add(-c.resultSteps)
	c.outcome, c.resultSteps = nil, 0
}

// chargeResults charges for the diagnostics. Each subject gets its own, even if it shares the outcome.
func (c *charge) chargeResults() {
	answer := c.outcome.answer
	c.resultSteps = diagnosticSteps * int64(len(answer.Results)+len(answer.Failures))
	for i := range answer.Results {
		c.resultSteps += int64(len(answer.Results[i].Message)) / bytesPerStep
		answer.Results[i].recordHit()
	}
	c.usage.add(c.resultSteps)
}

// release refunds all charges of a version.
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
	a.dirty = true
	a.edited = a.edited || !repeated
	if len(subjects) == 0 {
		delete(a.current, ref)
		delete(a.incomplete, ref)
		return
	}
	a.incomplete[ref] = true
	// If a fallback ends, the object returns to a version that is still charged.
	if i := slices.IndexFunc(a.replaced[ref], func(v *submission) bool { return v.equals(subjects, a) }); i >= 0 {
		restored := a.replaced[ref][i]
		restored.subjects = subjects
		a.current[ref] = restored
		a.replaced[ref] = slices.Delete(a.replaced[ref], i, i+1)
		return
	}
	v := &submission{subjects: subjects, charges: make([][]charge, len(subjects))}
	for i, s := range subjects {
		for _, p := range s.Policies {
			u := a.usages[p.Revision]
			v.charges[i] = append(v.charges[i], charge{usage: u})
			u.add(u.lookupSteps())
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
		if !sameValue(r.Store.Visible(key, a.tenant), before) {
			changed[key] = true
			delete(a.visible, key)
		}
	}
	if len(changed) == 0 {
		return
	}
	for _, u := range a.usages {
		for key, o := range u.outcomes {
			o.stale = slices.ContainsFunc(o.reads, func(k index.Key) bool { return changed[k] })
			if !o.stale {
				continue
			}
			delete(u.outcomes, key)
			if o.users > 0 {
				// detachStale refunds these steps. Charge them again, so that they count until the tenant's next edit.
				u.invalidated += o.steps
				u.add(o.steps)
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

// sameValue reports whether two values, which may be nil, are equal.
func sameValue(a, b ast.Value) bool {
	if a == nil || b == nil {
		return a == nil && b == nil
	}
	return a.Compare(b) == 0
}

// detachStale detaches the version from its stale outcomes, and reports whether it had any.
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
		a.refundEarlierRounds()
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
	for _, u := range a.usages {
		if a.setStopped(u, u.overBudget()) {
			flipped = true
		}
	}
	if flipped { // a policy that stops or resumes can change the answer for any object
		return slices.Collect(maps.Keys(a.current))
	}
	return changed
}

// refundEarlierRounds refunds the versions and outcomes that were replaced or invalidated. See Round.Repeated.
func (a *account) refundEarlierRounds() {
	for _, versions := range a.replaced {
		for _, v := range versions {
			v.release()
		}
	}
	a.replaced = map[snapshot.Ref][]*submission{}
	for _, u := range a.usages {
		u.add(-u.invalidated)
		u.invalidated = 0
	}
}

// evict bounds the outcomes that no subject uses, and the index entries that no outcome read.
func (a *account) evict() {
	const spare = 256
	evicted := false
	for _, u := range a.usages {
		if len(u.outcomes) > 2*u.used+spare {
			maps.DeleteFunc(u.outcomes, func(_ index.Print, o *outcome) bool { return o.users == 0 })
			evicted = true
		}
	}
	if !evicted && len(a.visible) <= 2*a.sizeAfterEviction+spare {
		return
	}
	read := map[index.Key]ast.Value{}
	for _, u := range a.usages {
		for _, o := range u.outcomes {
			for _, key := range o.reads {
				read[key] = a.visible[key]
			}
		}
	}
	a.visible, a.sizeAfterEviction = read, len(read)
}

func (a *account) overBudgetMessage(u *policyUsage) string {
	return fmt.Sprintf("the policies of tenant %s exceed their budget of %d steps for all of the tenant's objects, which no deadline raises",
		a.tenant, u.pool.limit)
}

func compareKeys(a, b index.Key) int {
	return cmp.Or(strings.Compare(a.Table, b.Table), strings.Compare(a.Name, b.Name))
}
