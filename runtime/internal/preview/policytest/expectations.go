package policytest

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode"

	"github.com/chancery-gateway/chancery/policies"
	"github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/snapshot"
)

const annotationPrefix = "chancery.dev/expect"

// actions are the rules that each annotation expects to fire.
var actions = map[string]string{annotationPrefix + "-deny": "deny", annotationPrefix + "-warn": "warn"}

type expectation struct{ policy, action string }

// check returns the result of the example's test, and the reasons unless it passes.
func (x *example) check(byID map[string]*engine.Policy) (result string, problems []string) {
	expected, problems := x.expectations(byID)
	problems = append(problems, x.checkMutated()...)
	switch {
	case x.accepted && len(expected)+len(problems) == 0:
		return "skip", x.unchecked
	case len(x.unchecked) > 0 && !x.accepted:
		return "fail", append(problems, x.unchecked...)
	}
	met := map[expectation]bool{}
	for _, v := range x.decisions {
		for _, d := range v.Findings {
			fired, failed := effectOf(d, byID[d.Policy])
			isExpected := d.Code == engine.CodeWaived
			for _, action := range fired {
				met[expectation{d.Policy, action}] = true
				isExpected = isExpected || slices.Contains(expected, expectation{d.Policy, action})
			}
			if failed {
				problems = append(problems, d.Message)
			} else if len(fired) > 0 && !isExpected && needsAnnotation(d, byID[d.Policy]) {
				problems = append(problems, fmt.Sprintf("policy %s was not expected to %s: %s", d.Policy, fired[0], d.Message))
			}
		}
	}
	for _, e := range expected {
		if !met[e] {
			problems = append(problems, fmt.Sprintf("policy %s did not %s (see chancery policy explain)", e.policy, e.action))
		}
	}
	if len(problems) > 0 {
		return "fail", slices.Compact(problems)
	}
	return "pass", nil
}

// expectations reads the annotations.
func (x *example) expectations(byID map[string]*engine.Policy) (expected []expectation, problems []string) {
	isSeparator := func(c rune) bool { return c == ',' || unicode.IsSpace(c) }
	for _, key := range slices.Sorted(maps.Keys(x.annotations)) {
		if !strings.HasPrefix(key, annotationPrefix) || key == expectMutated {
			continue
		}
		if actions[key] == "" {
			problems = append(problems, fmt.Sprintf("unknown annotation %s (use one of %q)", key, append(slices.Sorted(maps.Keys(actions)), expectMutated)))
			continue
		}
		for id := range strings.FieldsFuncSeq(x.annotations[key], isSeparator) {
			if byID[id] == nil {
				problems = append(problems, fmt.Sprintf("%s: there is no policy %q (use one of %q)", key, id, slices.Sorted(maps.Keys(byID))))
			} else {
				expected = append(expected, expectation{id, actions[key]})
			}
		}
	}
	return expected, problems
}

// needsAnnotation reports whether an unexpected result fails a test. Like a mutation, a merge policy may adjust the examples of other rules.
func needsAnnotation(d snapshot.Diagnostic, p *engine.Policy) bool {
	return !p.IsMerge() || d.Severity == snapshot.Error
}

// effectOf returns the actions that a diagnostic of the policy counts as, or whether the policy could not be evaluated. p may be nil.
func effectOf(d snapshot.Diagnostic, p *engine.Policy) (fired []string, failed bool) {
	if p == nil {
		return nil, false
	}
	switch d.Code {
	case engine.CodeWaived:
		if p.Spec.Enforcement != api.EnforceDeny { // An exception for a rule on trial must not fail that rule's examples.
			return []string{"deny", "warn"}, false
		}
		return nil, false
	case policies.CodeBound:
		return []string{"warn"}, false
	case engine.CodeDenied:
		return []string{"deny"}, false
	case engine.CodeWarned, engine.CodeDryRun:
		// A deny rule that is not enforced yet counts as either, so that one example lasts through the rollout.
		if slices.ContainsFunc(p.Rules, func(r *engine.Rule) bool { return r.Name != "warn" && r.Name != "mutate" && r.Position == d.Rule }) {
			return []string{"deny", "warn"}, false
		}
		return []string{"warn"}, false
	}
	if d.Code.Class == snapshot.Conflict { // a merge policy rejects the claim
		return []string{"deny"}, false
	}
	return nil, d.Code.Class == snapshot.Denied
}
