// Package suite runs the tests in *_test.rego files, and reports their coverage.
package suite

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/open-policy-agent/opa/v1/ast"
	"github.com/open-policy-agent/opa/v1/cover"
	"github.com/open-policy-agent/opa/v1/storage"
	"github.com/open-policy-agent/opa/v1/storage/inmem"
	"github.com/open-policy-agent/opa/v1/tester"

	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/snapshot"
)

// Options say what to run.
type Options struct {
	// Run is a regex over "package.test"; "" for all.
	Run string
	// Timeout is for one test; 5 s when zero.
	Timeout time.Duration
	// Data is data for the tests, beside what they set with `with`.
	Data map[string]any
	// Loaded, if set, was loaded from the same Rego modules and from Policy objects. The tests then see those Policies' rules too.
	Loaded *engine.Set
}

// Outcome is what became of one test.
type Outcome struct {
	Package  string            `json:"package"`
	Name     string            `json:"name"`
	Result   string            `json:"result"` // pass, fail, error or skip
	Position snapshot.Position `json:"-"`
	At       string            `json:"at"`
	Message  string            `json:"message,omitempty"`
	Output   string            `json:"output,omitempty"`
	Took     time.Duration     `json:"nanos"`
}

// Rule is one rule of a policy and whether any test went into it.
type Rule struct {
	Package string `json:"package"`
	Name    string `json:"name"`
	At      string `json:"at"`
	Covered bool   `json:"covered"`
}

// Report is the outcome of a run.
type Report struct {
	Tests []Outcome `json:"tests"`
	// Coverage is the part of the rules (tests left out) that some test went into, in percent; 100 when there are none.
	Coverage float64 `json:"coverage"`
	Rules    []Rule  `json:"rules"`
	// NeverFired lists the policies without a result on any example manifest.
	NeverFired []string `json:"neverFired,omitempty"`
	// Findings say why modules could not be loaded; nothing of theirs was run.
	Findings []snapshot.Diagnostic `json:"-"`
}

// Failed returns the number of tests that did not pass.
func (r *Report) Failed() (n int) {
	for _, t := range r.Tests {
		if t.Result == "fail" || t.Result == "error" {
			n++
		}
	}
	return n
}

// Run runs the tests of the modules. The error is about the run as a whole (a bad filter); a module that does not load is a finding.
func Run(ctx context.Context, modules []engine.Module, o Options) (*Report, error) {
	r := &Report{}
	if o.Loaded == nil {
		o.Loaded = engine.NewLoader().Load(engine.Input{Modules: slices.Clone(modules)})
	}
	var broken bool
	r.Findings, broken = check(modules, o.Loaded)
	if broken {
		return r, nil
	}
	modules = withPolicyRules(modules, o.Loaded)
	parsed := map[string]*ast.Module{}
	for _, m := range modules {
		p, err := ast.ParseModuleWithOpts(m.File, string(m.Text), ast.ParserOptions{ProcessAnnotation: true, RegoVersion: m.RegoVersion(), Capabilities: engine.TestCapabilities()})
		if err != nil {
			return nil, err
		}
		parsed[m.File] = p
	}
	if err := applyDefaults(parsed); err != nil {
		return nil, err
	}
	coverage := cover.New()
	if o.Data == nil {
		o.Data = map[string]any{}
	}
	store := inmem.NewFromObject(o.Data)
	compiler := engine.NewCompiler(engine.TestCapabilities()).WithEnablePrintStatements(true)
	runner := tester.NewRunner().SetCompiler(compiler).SetStore(store).SetModules(parsed).CapturePrintOutput(true).RaiseBuiltinErrors(true).
		SetTimeout(cmp.Or(o.Timeout, 5*time.Second)).SetCoverageQueryTracer(coverage).Filter(o.Run)
	txn, err := store.NewTransaction(ctx, storage.WriteParams)
	if err != nil {
		return nil, err
	}
	defer store.Abort(ctx, txn)
	results, err := runner.RunTests(ctx, txn)
	if err != nil {
		return nil, err
	}
	for t := range results {
		r.Tests = append(r.Tests, outcome(t))
	}
	slices.SortFunc(r.Tests, func(a, b Outcome) int {
		return cmp.Or(strings.Compare(a.Position.File, b.Position.File), cmp.Compare(a.Position.Line, b.Position.Line))
	})
	r.cover(coverage.Report(parsed), modules, parsed, testedRefs(modules, compiler))
	return r, nil
}

// check returns the diagnostics of the Rego, so that no test passes for rules that the gateway would reject.
func check(modules []engine.Module, set *engine.Set) (found []snapshot.Diagnostic, broken bool) {
	for _, d := range set.Findings {
		// A Policy's other fields do not affect a unit test. Its package, for example, can be in another directory.
		if d.Object.Kind != "" && d.Path != "spec.rego" {
			continue
		}
		// A tenant's Policy has a package that is invalid in a policy source. It must not stop the directory's other tests.
		if d.Object.Kind != "" && d.Code == engine.CodePackage {
			d.Severity = snapshot.Warning
		}
		found = append(found, d)
		broken = broken || d.Severity == snapshot.Error
	}
	for i := range modules {
		if m := &modules[i]; m.IsTest() {
			if ds := engine.Syntax(m); len(ds) > 0 {
				found, broken = append(found, ds...), true
			}
		}
	}
	return found, broken
}

func outcome(t *tester.Result) Outcome {
	o := Outcome{Package: strings.TrimPrefix(t.Package, "data."), Name: t.Name, Result: "pass", Took: t.Duration, Output: string(t.Output)}
	if t.Location != nil {
		o.Position = snapshot.Position{File: t.Location.File, Line: t.Location.Row}
		o.At = o.Position.String()
	}
	switch {
	case t.Error != nil:
		o.Result, o.Message = "error", t.Error.Error()
	case t.Skip:
		o.Result = "skip"
	case t.Fail:
		o.Result, o.Message = "fail", "the test is false or undefined"
	}
	return o
}

// cover works out which rules were gone into: those of which a line of the body, or the head of one without body, was covered.
func (r *Report) cover(c cover.Report, modules []engine.Module, parsed map[string]*ast.Module, tested []ast.Ref) {
	for i := range modules {
		m := &modules[i]
		if m.IsTest() || m.Generated {
			continue
		}
		file := c.Files[m.File]
		for _, rule := range parsed[m.File].Rules {
			if rule.Default {
				continue
			}
			one := Rule{Package: strings.TrimPrefix(parsed[m.File].Package.Path.String(), "data."), Name: rule.Head.Ref().String(), At: positionOf(m, rule)}
			one.Covered = file != nil && file.IsCovered(rule.Location.Row)
			isUntested := !one.Covered && !namesRule(tested, rule)
			if m.Object != nil && isUntested {
				continue // A directory's --threshold does not require tests for the Policies in it.
			}
			r.Rules = append(r.Rules, one)
		}
	}
	r.Cover(nil)
}

// Cover marks further rules as covered, by their At, and updates Coverage.
func (r *Report) Cover(positions []string) {
	covered := 0
	for i := range r.Rules {
		rule := &r.Rules[i]
		rule.Covered = rule.Covered || slices.Contains(positions, rule.At)
		if rule.Covered {
			covered++
		}
	}
	r.Coverage = 100
	if len(r.Rules) > 0 {
		r.Coverage = 100 * float64(covered) / float64(len(r.Rules))
	}
}
