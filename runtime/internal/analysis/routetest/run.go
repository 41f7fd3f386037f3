package routetest

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/serving"
	"github.com/chancery-gateway/chancery/runtime/report"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// Report is the result of a run, and the JSON output of `chancery test`.
type Report struct {
	Tests   []TestResult `json:"tests"`
	Summary Summary      `json:"summary"`
	// Coverage is nil unless it was asked for.
	Coverage *Coverage `json:"coverage,omitempty"`
}

// Summary counts the tests by their result, and states how much of the input was checked.
type Summary struct {
	Tests     int `json:"tests"`
	Passed    int `json:"passed"`
	Failed    int `json:"failed"`
	Undecided int `json:"undecided"`
	*report.Coverage
}

// TestResult is the result of one test. The fields after Expected are empty if it passes.
type TestResult struct {
	Name     string       `json:"name"`
	Position string       `json:"position"`
	Result   string       `json:"result"`
	Expected Expectation  `json:"expected"`
	Actual   *Expectation `json:"actual,omitempty"`
	// Reason explains the actual result, or why it is unknown. Problems are the errors in the input that cause it.
	Reason    string   `json:"reason,omitempty"`
	Problems  []string `json:"problems,omitempty"`
	DecidedBy *Source  `json:"decidedBy,omitempty"`
	// Explain is the command that traces the request.
	Explain string `json:"explain,omitempty"`
	// Ignored are the translators whose patches the result assumes to be absent. It is also set if the test passes.
	Ignored []string `json:"ignoredTranslators,omitempty"`
	// Environments are those with this result, if the input has several.
	Environments []string `json:"environments,omitempty"`

	position snapshot.Position
}

// Coverage lists the route rules that no test reaches.
type Coverage struct {
	Rules     int    `json:"rules"`
	Unreached []Rule `json:"unreached"`

	isReached map[ruleID]bool
}

// Rule is a rule of an HTTPRoute or GRPCRoute, a path of an Ingress, or a whole object with a single rule.
type Rule struct {
	Source
	Field string `json:"field,omitempty"`

	id ruleID
}

// Options configure a run.
type Options struct {
	// Explain is the start of the command that traces a request on the same input.
	Explain  []string
	Coverage bool
}

// ruleID is a Rule without its position.
type ruleID struct {
	object snapshot.Ref
	field  string
}

// Run evaluates the tests.
func (p *Predictor) Run(tests []Test, o Options) (*Report, error) {
	r, reached := &Report{}, map[ruleID]bool{}
	for i := range tests {
		t := &tests[i]
		parsed, err := t.Request.Parse()
		if err != nil {
			return nil, fmt.Errorf("%s: %w", t.Position, err)
		}
		parsed.Brief = true
		prediction, err := p.predict(&t.Request, parsed, t.Expect.AuthRequest != "")
		if err != nil {
			return nil, fmt.Errorf("%s: %w", t.Position, err)
		}
		result := p.evaluate(t, prediction, o.Explain)
		r.Tests = append(r.Tests, result)
		prediction.markReached(reached)
	}
	r.count()
	if o.Coverage {
		r.Coverage = p.coverage(reached)
	}
	return r, nil
}

func (r *Report) count() {
	counts := map[string]int{}
	for _, t := range r.Tests {
		counts[t.Result]++
	}
	r.Summary = Summary{Tests: len(r.Tests), Passed: counts[passed], Failed: counts[failed], Undecided: counts[undecided]}
}

func (p *Predictor) evaluate(t *Test, prediction *Prediction, explain []string) TestResult {
	result, shares, deciding := p.compare(&t.Expect, prediction)
	out := TestResult{Name: t.Name, Position: t.Position.String(), Result: result, Expected: t.Expect, Ignored: p.ignored, position: t.Position}
	if result == passed {
		return out
	}
	out.Reason, out.DecidedBy = deciding.reason, p.decidingObject(&prediction.Trace, deciding)
	out.Explain = commandLine(slices.Concat(explain, t.Request.explainArguments()))
	if result == undecided {
		return out
	}
	out.Actual = summarize(shares)
	switch {
	case deciding.backend != "" && t.Expect.Status != 0:
		out.Reason = "the request is forwarded, so the gateway sends no status of its own"
	case deciding.backend != "" && out.Actual.Path == "": // The backends of a split get different paths.
		out.Reason = deciding.backend + " receives the path " + deciding.path
	case deciding.reason != "" && out.Actual.Backends != nil:
		out.Reason = fmt.Sprintf("for %.4g %% of the requests, %s", deciding.percent, deciding.reason)
	}
	isGuardDecision := deciding.rejectedBy != "" && deciding.rejectedBy != "closed"
	if deciding.backend == "" && !isGuardDecision {
		if p.explainer == nil {
			// A test assumes Services and their endpoints, so their absence never causes a failure.
			p.explainer = serving.NewExplainer(p.result).Hiding(func(snapshot.Ref) bool { return true })
		}
		out.Problems = p.explainer.Request(&prediction.Trace)
	}
	return out
}

var plainWord = regexp.MustCompile(`^[\w@%+=:,./-]+$`)

// commandLine quotes words for a POSIX shell.
func commandLine(words []string) string {
	quoted := slices.Clone(words)
	for i, word := range words {
		if !plainWord.MatchString(word) {
			quoted[i] = "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
		}
	}
	return strings.Join(quoted, " ")
}

// markReached adds the rules that match the request, whatever their guards decide.
func (p *Prediction) markReached(reached map[ruleID]bool) {
	for i := range p.Trace.Outcomes {
		o := &p.Trace.Outcomes[i]
		if redirectsToHTTPS := o.Matched != nil && o.Matched.Own && o.Matched.Redirect != nil; redirectsToHTTPS {
			continue
		}
		object, field := sourceOf(o)
		reached[ruleID{object, field}] = true
		for _, mirror := range o.Mirrors {
			for _, origin := range mirror.Origins {
				if origin != object { // a shadow Mapping
					reached[ruleID{origin, ""}] = true
				}
			}
		}
	}
}

// coverage reads the rules from their objects, because a rule that is shadowed or rejected can be missing from the program.
func (p *Predictor) coverage(reached map[ruleID]bool) *Coverage {
	var objects []snapshot.Ref
	for r := range ir.AllRoutes(p.program.RouteConfigs) {
		objects = append(append(objects, r.Origins...), r.Split...)
	}
	for _, status := range p.result.Statuses {
		objects = append(objects, status.Object)
	}
	slices.SortFunc(objects, snapshot.Ref.Compare)
	c := &Coverage{Unreached: []Rule{}, isReached: map[ruleID]bool{}}
	for _, ref := range slices.Compact(objects) {
		for _, field := range rulesOf(p.object(ref)) {
			c.Rules++
			id := ruleID{ref, field}
			c.isReached[id] = reached[id] || reached[ruleID{ref, ""}]
			if !c.isReached[id] {
				c.Unreached = append(c.Unreached, Rule{*p.locate(ref, field), field, id})
			}
		}
	}
	return c
}

// rulesOf returns the fields of an object's HTTP rules. o may be nil.
func rulesOf(o *snapshot.Object) (fields []string) {
	if o == nil {
		return nil
	}
	count := 0
	switch spec := o.Spec.(type) {
	case *gw.HTTPRouteSpec:
		count = max(len(spec.Rules), 1) // the default rule
	case *gw.GRPCRouteSpec:
		count = len(spec.Rules)
	}
	for i := range count {
		fields = append(fields, fmt.Sprintf("spec.rules[%d]", i))
	}
	switch {
	case o.GroupKind() == ingress.Kind:
		return ingressPaths(o)
	case o.Kind == "Mapping", o.GroupKind() == snapshot.KindKnativeIngress, !api.Known(o.GroupKind()): // or a Wasm module's kind
		return []string{""}
	}
	return fields
}

func ingressPaths(o *snapshot.Object) (fields []string) {
	spec := ingress.Spec(o)
	for i, rule := range spec.Rules {
		if rule.HTTP == nil {
			continue
		}
		for j := range rule.HTTP.Paths {
			fields = append(fields, fmt.Sprintf("spec.rules[%d].http.paths[%d]", i, j))
		}
	}
	if spec.DefaultBackend != nil {
		fields = append(fields, "spec.defaultBackend")
	}
	return fields
}
