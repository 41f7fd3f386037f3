package engine

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"

	"github.com/chancery-gateway/chancery/policies/index"
)

// A platform policy is quarantined in a stage if one of these holds for the subjects that it matches now:
//
//   - It exceeds its deadline on more than toleratedOverruns and more than half of an evenly spaced sample.
//   - It is not enforced, and needs more than advisorySteps for all of them.
//
// The process's counters only select the policies to measure. They include every current subject once that is evaluated, so
// they reach each limit no later than the measurement does.

const sampleSize = 8

// measurements caches the costs of one platform policy.
type measurements struct {
	plans []*plan
	costs map[index.Print]subjectCost
	// obsolete is the part of the policy's step counter that is known not to belong to current subjects.
	obsolete int64
}

// subjectCost is the cost of all phases of a policy for one subject.
type subjectCost struct {
	// steps excludes freeSteps.
	steps   int64
	overrun bool
	reads   []index.Key
}

// QuarantinedIn reports whether the policy is quarantined for routes and hosts if compiled is set, and otherwise for admission.
func (p *Policy) QuarantinedIn(compiled bool) bool { return p.Stats.overBudget(compiled).Load() }

// overBudget returns the flag of a stage.
func (s *Stats) overBudget(compiled bool) *atomic.Bool {
	if compiled {
		return &s.routesOverBudget
	}
	return &s.objectsOverBudget
}

// Quarantine returns a function that starts or ends the quarantine of platform policies, and reports whether it did. Call it
// before and between batches of evaluations, and after the last. subjects returns all that a policy matches, in a fixed order.
func (l *Ledger) Quarantine(r Round, subjects func(*Policy) []Subject) func() (changed bool) {
	if l.store != r.Store {
		l.measured = map[*Policy]*measurements{}
	}
	decided := map[*Policy]bool{}
	return func() (changed bool) {
		for _, p := range r.Set.Policies {
			canBeQuarantined := p.Tenant == "" && p.Broken == nil && !p.IsMerge()
			if !canBeQuarantined || decided[p] {
				continue
			}
			if l.measured[p] == nil {
				l.measured[p] = &measurements{costs: map[index.Print]subjectCost{}}
			}
			m := l.measured[p]
			wasQuarantined := p.QuarantinedIn(l.compiled)
			if !wasQuarantined && !m.isSuspect(&r, p) {
				continue
			}
			quarantined := m.needsQuarantine(&r, p, subjects(p))
			p.Stats.overBudget(l.compiled).Store(quarantined)
			decided[p] = true
			if quarantined != wasQuarantined {
				changed = true
			}
		}
		return changed
	}
}

// isSuspect reports whether the process's counters are high enough to measure the policy.
func (m *measurements) isSuspect(r *Round, p *Policy) bool {
	u := &p.Stats.usage
	// Half of the budget leaves a margin, because the counter is from recorded evaluations, and the measurement is not.
	costly := !r.Enforced(p) && u.steps.Load()-m.obsolete > advisorySteps/2
	return costly || u.overruns.Load() > toleratedOverruns
}

// needsQuarantine measures the policy on the subjects that it matches.
func (m *measurements) needsQuarantine(r *Round, p *Policy, subjects []Subject) bool {
	if len(m.costs) > 2*len(subjects)+sampleSize { // most cached costs are those of earlier versions
		clear(m.costs)
	}
	if m.mostlyOverruns(r, p, subjects) {
		return true
	}
	return !r.Enforced(p) && m.exceedsBudget(r, p, subjects)
}

func (m *measurements) mostlyOverruns(r *Round, p *Policy, subjects []Subject) bool {
	size := min(len(subjects), sampleSize)
	overruns := 0
	for i := range size {
		if m.cost(r, p, &subjects[i*len(subjects)/size]).overrun {
			overruns++
		}
		if overruns > max(toleratedOverruns, size/2) {
			return true
		}
	}
	return false
}

func (m *measurements) exceedsBudget(r *Round, p *Policy, subjects []Subject) bool {
	var steps int64
	for i := range subjects {
		steps += m.cost(r, p, &subjects[i]).steps
		if steps > advisorySteps {
			return true
		}
	}
	m.obsolete = p.Stats.usage.steps.Load() - steps
	return false
}

// cost evaluates the policy alone on a subject, unless the cost is cached.
func (m *measurements) cost(r *Round, p *Policy, s *Subject) subjectCost {
	key := index.PrintOf(fmt.Appendf(nil, "%q%q%s", s.Scope, s.Request, s.JSON))
	c, found := m.costs[key]
	if found {
		return c
	}
	if m.plans == nil {
		for _, phase := range []Phase{Mutate, Judge} {
			if p.Has(phase) {
				m.plans = append(m.plans, r.Set.compile(phase, p))
			}
		}
	}
	for _, plan := range m.plans {
		meter := newMeter(p, p.costLimit())
		input := r.Input(s, index.NewDocument(s.JSON))
		answer := plan.evaluateWith(context.Background(), input, r.Store, &index.Reading{}, meter)
		c.steps += max(min(meter.steps, meter.deadline)-freeSteps, 0)
		c.overrun = c.overrun || meter.exhausted()
		c.reads = append(c.reads, answer.Reads...)
	}
	m.costs[key] = c
	return c
}

// invalidate drops the costs that depend on changed index entries.
func (m *measurements) invalidate(keys map[index.Key]struct{}) {
	maps.DeleteFunc(m.costs, func(_ index.Print, c subjectCost) bool {
		return slices.ContainsFunc(c.reads, func(key index.Key) bool {
			_, changed := keys[key]
			return changed
		})
	})
}
