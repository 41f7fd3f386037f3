package engine

import (
	"errors"
	"strings"
	"testing"

	"github.com/open-policy-agent/opa/v1/ast"

	"github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

func TestQueryReturnsTheResultsOrAFailure(t *testing.T) {
	t.Parallel()
	const withDefault = mergeHead + "default resolve := \"default\"\nresolve := \"host\" if input.kind == \"Host\""
	for name, c := range map[string]struct {
		text, input string
		phase       Phase
		want        string
	}{
		"default resolve rule":    {withDefault, `{"kind": "Listener"}`, Resolve, `"default"`},
		"rule before the default": {withDefault, `{"kind": "Host"}`, Resolve, `"host"`},
		"oversized result": {
			admissionHead + "deny contains input.object.kind", `{"object": {"kind": "` + strings.Repeat("a", maxResultSize) + `"}}`, Judge,
			"CH-POLICY-046: a result of deny is too large",
		},
		"costly builtin of the platform": {
			admissionHead + `deny contains sprintf("%2000000000d", [1])`, "{}", Judge, "CH-POLICY-044: exceeded its budget of 400000 steps (deadline 100ms)",
		},
		"input that is not an object": {admissionHead + "deny contains \"no\" if not input.object", "[]", Judge, `"no"`},
	} {
		t.Run(name, func(t *testing.T) {
			s := loadValid(t, regoFiles(c.text))
			q := s.Prepare(c.phase, s.Policies).Remember(NewMemory())
			testenv.EqualLines(t, outcomesOf(q.About(t.Context(), nil, "", constantInput(c.input), storeWith("{}"))), c.want)
		})
	}
}

func TestQueryThatDoesNotCompileFailsAndIsNotCached(t *testing.T) {
	t.Parallel()
	s := loadValid(t, regoFiles(admissionHead+denyAll))
	q := s.Prepare(Judge, s.Policies)
	q.plans[0].err = errors.New("invalid query")
	testenv.Same(t, "cache", q.Remember(NewMemory()).caches[0], nil)
	testenv.EqualLines(t, outcomesOf(q.Ask(t.Context(), constantInput("{}"), storeWith("{}"))), "CH-POLICY-045: invalid query")
}

func TestMemoryLeavesATenantsPolicyToTheLedger(t *testing.T) {
	t.Parallel()
	s := loadValid(t, nil, policyIn("shop", "a", api.PolicySpec{Rego: shopHead + denyAll}))
	testenv.Same(t, "cache", s.Prepare(Judge, s.Policies).Remember(NewMemory()).caches[0], nil)
}

func TestFieldInALiteralForObjectGetIsReadWhole(t *testing.T) {
	t.Parallel()
	s := loadValid(t, regoFiles(admissionHead+`deny contains "no" if { spec := input.object.spec; object.get({"a": spec}, "a", {}) == {} }`))
	fields := findFields(s.compile(Judge, s.Policies[0]))
	testenv.Same(t, "whole", fields.root.members["object"].members["spec"].whole, true)
}

func TestDecisionCacheIsBoundedAndIgnoresAnotherOrderOfReads(t *testing.T) {
	t.Parallel()
	a, b := &inputField{path: ast.Ref{ast.StringTerm("a")}}, &inputField{path: ast.Ref{ast.StringTerm("b")}}
	input := func(text string) *cacheInput { return &cacheInput{value: ast.MustParseTerm(text)} }
	first := &cachedDecision{}
	c := &decisionCache{children: map[branch]*decisionNode{}}
	c.put(input(`{"a": 1}`), []*inputField{a}, first)
	c.put(input(`{"b": 2}`), []*inputField{b}, &cachedDecision{})
	testenv.Same(t, "decision for the same value in another field", c.get(input(`{"a": 2}`)), nil)
	testenv.Same(t, "first decision", c.get(input(`{"a": 1}`)), first)
	c.decisions = maxCachedDecisions
	c.put(input(`{"a": 3}`), []*inputField{a}, &cachedDecision{})
	testenv.Same(t, "first decision after the cache was full", c.get(input(`{"a": 1}`)), nil)
}
