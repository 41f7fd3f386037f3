package suite

import (
	"cmp"
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

func file(name, text string) engine.Module { return engine.Module{File: name, Text: []byte(text)} }

const limitRules = `# METADATA
# custom:
#   defaults: {max: 1}
package chancery.admission.limit

default unused := false

deny contains "too many" if count(input.object.metadata.labels) > input.parameters.max

untested if input.point == "cli"
`

func run(t *testing.T, o Options, modules ...engine.Module) *Report {
	t.Helper()
	o.Timeout = cmp.Or(o.Timeout, time.Minute) // The default is too short for a stalled machine.
	r, err := Run(t.Context(), modules, o)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func results(r *Report) (lines []string) {
	for _, o := range r.Tests {
		lines = append(lines, o.At+" "+o.Name+" "+o.Result)
	}
	return lines
}

func TestReportHasEachResultAndTheCoverage(t *testing.T) {
	t.Parallel()
	r := run(t, Options{Data: map[string]any{"team": "shop"}}, file("limit.rego", limitRules), file("limit_test.rego", `package chancery.admission.limit
test_default if count(deny) == 1 with input as {"object": {"metadata": {"labels": {"a": "", "b": ""}}}}
test_data if data.team == "shop"
test_own_input if not input.parameters
test_false if false
test_error if to_number("x")
todo_test_later if false
`))
	testenv.Equal(t, "results", results(r), []string{
		"limit_test.rego:2 test_default pass", "limit_test.rego:3 test_data pass", "limit_test.rego:4 test_own_input pass",
		"limit_test.rego:5 test_false fail", "limit_test.rego:6 test_error error", "limit_test.rego:7 todo_test_later skip",
	})
	testenv.Equal(t, "failed", r.Failed(), 2)
	testenv.Equal(t, "rules", r.Rules, []Rule{
		{"chancery.admission.limit", "deny", "limit.rego:8", true}, {"chancery.admission.limit", "untested", "limit.rego:10", false},
	})
	testenv.Equal(t, "coverage", r.Coverage, 50)

	empty := &Report{}
	empty.Cover(nil)
	testenv.Equal(t, "coverage without rules", empty.Coverage, 100)
}

func TestDefaultsApplyOnlyToTheRulesOfTheirPackage(t *testing.T) {
	t.Parallel()
	r := run(t, Options{Loaded: &engine.Set{}},
		file("limit.rego", limitRules+"\nmaximum := input.parameters.max\n\ncomputed[input.parameters.max] := true\n"),
		file("other.rego", "package other\n\n# METADATA\n# custom:\n#   defaults: {max: 2}\nparameters := input.parameters\n"),
		file("a_test.rego", `package a
test_default if data.chancery.admission.limit.maximum == 1
test_given if data.chancery.admission.limit.maximum == 5 with input.parameters.max as 5
test_other if not data.other.parameters
`))
	testenv.Equal(t, "results", results(r), []string{"a_test.rego:2 test_default pass", "a_test.rego:3 test_given pass", "a_test.rego:4 test_other pass"})
}

func TestOnlyErrorsInRegoStopTheTests(t *testing.T) {
	t.Parallel()
	policy := snapshot.Ref{Kind: "Policy", Name: "p"}
	for name, c := range map[string]struct {
		diagnostic      snapshot.Diagnostic
		reported, tests int
	}{
		"Rego of a Policy":        {snapshot.Diagnostic{Object: policy, Path: "spec.rego"}, 1, 0},
		"other field of a Policy": {snapshot.Diagnostic{Object: policy, Path: "spec.package"}, 0, 1},
		"package of a Policy":     {snapshot.Diagnostic{Object: policy, Path: "spec.rego", Code: engine.CodePackage}, 1, 1},
		"package of a file":       {snapshot.Diagnostic{Code: engine.CodePackage}, 1, 0},
	} {
		c.diagnostic.Severity = snapshot.Error
		r := run(t, Options{Loaded: &engine.Set{Findings: []snapshot.Diagnostic{c.diagnostic}}}, file("a_test.rego", "package a\ntest_true if true\n"))
		testenv.Equal(t, name, []int{len(r.Findings), len(r.Tests)}, []int{c.reported, c.tests})
	}
	for _, name := range []string{"a.rego", "a_test.rego"} {
		r := run(t, Options{}, file(name, "package a\nrule if {\n"))
		testenv.Equal(t, "syntax error in "+name, []int{len(r.Findings), len(r.Tests)}, []int{1, 0})
	}
}

func TestCoverageCountsOnlyTheTestedRulesOfAPolicyObject(t *testing.T) {
	t.Parallel()
	policy := &snapshot.Object{Ref: snapshot.Ref{Kind: "Policy", Name: "p"}}
	inline := file("p.yaml#Policy/p", "package inline\ntested if input.a\nuntested if input.b\n")
	inline.Object = policy
	inline.Line = 10
	library := file("library.rego", "package library\nrule if data.inline.untested\n")
	library.Generated = true
	r := run(t, Options{Loaded: &engine.Set{}}, inline, library, file("a_test.rego", "package a\ntest_a if data.inline.tested with input.a as true\n"))
	testenv.Equal(t, "rules", r.Rules, []Rule{{"inline", "tested", "p.yaml:12", true}})
}
