package engine

import (
	"testing"

	"github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/policies/index"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

func TestCheckpointQuarantinesAnExpensivePlatformPolicy(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		namespace       string
		mode            api.Enforcement
		overruns, steps int64
		want            bool
	}{
		"tolerated overruns":    {"platform", api.EnforceDeny, toleratedOverruns, 0, false},
		"one more overrun":      {"platform", api.EnforceDeny, toleratedOverruns + 1, 0, true},
		"advisory, over budget": {"platform", api.EnforceWarn, 0, advisorySteps + 1, true},
		"tenant":                {"shop", api.EnforceDeny, toleratedOverruns + 1, 0, false},
	} {
		t.Run(name, func(t *testing.T) {
			head := map[string]string{"platform": admissionHead, "shop": shopHead}[c.namespace]
			s := loadValid(t, nil, policyIn(c.namespace, "a", api.PolicySpec{Rego: head + denyAll, Enforcement: c.mode}))
			p := s.Policies[0]
			q := s.Prepare(Judge, s.Policies).Remember(NewMemory())
			ask := func() []string {
				return outcomesOf(q.About(t.Context(), nil, "", constantInput("{}"), storeWith("{}")))
			}
			testenv.EqualLines(t, ask(), `"no"`)
			p.Stats.usage.overruns.Store(c.overruns)
			p.Stats.usage.steps.Store(c.steps)
			s.Checkpoint(api.PointCompile)
			testenv.Same(t, "quarantined", p.Quarantined(), c.want)
			if c.want { // The cached decision no longer counts.
				testenv.EqualLines(t, ask(), "CH-POLICY-044: the policy is quarantined")
			}
		})
	}
}

func TestOnlyAnAdvisoryPolicyHasABudgetForAllSubjects(t *testing.T) {
	t.Parallel()
	s := loadValid(t, regoFiles(admissionHead+denyAll))
	for name, c := range map[string]struct {
		isEnforced bool
		steps      int64
		want       bool
	}{
		"advisory, at the budget": {false, advisorySteps, false},
		"advisory, above it":      {false, advisorySteps + 1, true},
		"enforced, above it":      {true, advisorySteps + 1, false},
	} {
		t.Run(name, func(t *testing.T) {
			r := roundOf(s, storeWith("{}"))
			r.Enforced = func(*Policy) bool { return c.isEnforced }
			subjects := []Subject{{JSON: []byte("{}")}}
			m := &measurements{costs: map[index.Print]subjectCost{}}
			for i := range 20 { // earlier versions of the subject
				m.costs[index.Print{uint64(i)}] = subjectCost{}
			}
			m.needsQuarantine(&r, s.Policies[0], subjects)
			testenv.Same(t, "cached costs", len(m.costs), 1)
			for key := range m.costs {
				m.costs[key] = subjectCost{steps: c.steps}
			}
			testenv.Same(t, "quarantined", m.needsQuarantine(&r, s.Policies[0], subjects), c.want)
		})
	}
}
