// Package coverage lists the objects that pass, fail, are waived or are skipped for each policy of a running gateway.
package coverage

import (
	"cmp"
	"slices"

	"github.com/chancery-gateway/chancery/policies"
	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/classes"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/translators"
)

// Outcome is a policy's result for an object. If there are several, the greatest takes precedence.
type Outcome int

// The outcomes.
const (
	Passing Outcome = iota
	Waived
	// Skipped means that the policy has not checked the whole object. Object.Reason has the cause.
	Skipped
	// Undecided means that the policy could not evaluate the object. A Report lists such an object as Failing.
	Undecided
	Failing
)

// OutcomeOf returns the meaning of a policy's diagnostic about an object.
func OutcomeOf(d *snapshot.Diagnostic) Outcome {
	switch d.Code {
	case engine.CodeWaived:
		return Waived
	case engine.CodeDenied, engine.CodeWarned, engine.CodeDryRun, policies.CodeLost, policies.CodeBound:
		return Failing
	}
	if d.Code.Class == snapshot.Denied {
		return Undecided
	}
	return Passing // a note, such as that of a mutation
}

// Counts are the numbers of a policy's objects. Matched includes the others.
type Counts struct {
	Matched int `json:"matched"`
	Failing int `json:"failing"`
	Waived  int `json:"waived"`
	Skipped int `json:"skipped"`
}

// Object is a matched object. Source is the custom object from which it was generated, or else the object itself.
type Object struct {
	Ref, Source snapshot.Ref
	// Reason explains why the object is Skipped. The policy's diagnostics explain the other outcomes.
	Reason string

	findings []snapshot.Diagnostic
}

// Messages returns the messages of a policy's results for the object.
func (o *Object) Messages(policy string) (messages []string) {
	for i := range o.findings {
		if d := &o.findings[i]; d.Policy == policy {
			messages = append(messages, d.Message)
		}
	}
	return messages
}

// Policy has the objects of one policy.
type Policy struct {
	// Objects are in no order.
	Objects map[Outcome][]*Object
	// EmptyMatch is set if the policy's match selects no object.
	EmptyMatch *snapshot.Diagnostic

	unevaluated map[snapshot.Ref]bool
}

// StatusFailing is the status of a policy that compiles, but has Unevaluated objects.
const StatusFailing = "failing"

// Unevaluated counts the objects for which the evaluation fails, also if the policy fails open. p may be nil.
func (p *Policy) Unevaluated() int {
	if p == nil {
		return 0
	}
	return len(p.unevaluated)
}

var evaluationErrors = []*snapshot.Code{engine.CodeTimeout, engine.CodeFailed, engine.CodeCaps, engine.CodeShape}

// Counts returns nil for a nil Policy.
func (p *Policy) Counts() *Counts {
	if p == nil {
		return nil
	}
	c := &Counts{Failing: len(p.Objects[Failing]), Waived: len(p.Objects[Waived]), Skipped: len(p.Objects[Skipped])}
	c.Matched = len(p.Objects[Passing]) + c.Failing + c.Waived + c.Skipped
	return c
}

// Report describes one compile. It is immutable.
type Report struct {
	// Set is nil without policies.
	Set *engine.Set
	// Policies has the evaluated policies by ID.
	Policies map[string]*Policy
}

// AdmitterOf returns the policy stage that produced a result, or nil. Its state is that of its compiler's last compile.
func AdmitterOf(r *translators.Result) *policies.Admitter {
	if r.Intermediate.Compiler == nil {
		return nil
	}
	a, _ := r.Intermediate.Compiler.Admitter().(*policies.Admitter)
	return a
}

// Of returns the report for a compiler's last result, given the diagnostics of all stages. It evaluates no policy.
func Of(r *translators.Result, diagnostics []snapshot.Diagnostic) Report {
	a := AdmitterOf(r)
	if a == nil || len(a.Policies()) == 0 {
		return Report{}
	}
	report := Report{Set: a.Set(), Policies: map[string]*Policy{}}
	for _, p := range a.Policies() {
		if a.Evaluates(p) {
			report.Policies[p.ID] = &Policy{Objects: map[Outcome][]*Object{}, unevaluated: map[snapshot.Ref]bool{}}
		}
	}
	unchecked := a.Unchecked()
	served := classes.Of(r)
	for v := range a.Decisions() {
		report.addDecision(v, unchecked, served)
	}
	report.addUncompiled(a, r.Snapshot, diagnostics, served)
	report.addReplaced(diagnostics)
	for i := range diagnostics {
		if d := &diagnostics[i]; report.Policies[d.Policy] != nil && slices.Contains(evaluationErrors, d.Code) {
			report.Policies[d.Policy].unevaluated[d.Object] = true
		}
	}
	var unused []*engine.Policy
	for _, p := range a.Policies() {
		if c := report.Policies[p.ID].Counts(); c != nil && c.Matched == 0 {
			unused = append(unused, p)
		}
	}
	for id, note := range a.EmptyMatches(unused...) {
		report.Policies[id].EmptyMatch = &note
	}
	return report
}

func (r Report) addDecision(v *policies.Verdict, unchecked map[string]map[snapshot.Ref]string, served *classes.Lookup) {
	object := &Object{Ref: v.Object.Ref, Source: v.Source, findings: slices.Clone(v.Findings)}
	for _, id := range v.Asked {
		outcome := Passing
		for i := range v.Findings {
			if d := &v.Findings[i]; d.Policy == id {
				outcome = max(outcome, OutcomeOf(d))
			}
		}
		if outcome == Undecided {
			outcome = Failing
		}
		reason := unchecked[id][object.Ref]
		switch p := r.Policies[id]; {
		case p == nil:
		case reason == "" || outcome == Failing:
			p.Objects[outcome] = append(p.Objects[outcome], object)
		case served.IsForeign(v.Object): // A ceiling also matches other controllers' routes, which would stay skipped forever.
		default:
			p.Objects[Skipped] = append(p.Objects[Skipped], &Object{Ref: object.Ref, Source: object.Source, Reason: reason})
		}
	}
}

// addUncompiled lists the objects that a problem keeps from a matching policy, such as a route whose host its Tenant does not grant.
func (r Report) addUncompiled(a *policies.Admitter, s *snapshot.Snapshot, diagnostics []snapshot.Diagnostic, served *classes.Lookup) {
	for ref, cause := range gravestProblems(diagnostics) {
		// An unreadable object is in no snapshot.
		o := cmp.Or(s.Get(ref.GroupKind(), ref.Namespace, ref.Name), &snapshot.Object{Ref: ref})
		if served.IsForeign(o) {
			continue
		}
		for _, id := range a.Skipped(o) {
			if p := r.Policies[id]; p != nil {
				p.Objects[Skipped] = append(p.Objects[Skipped], &Object{Ref: ref, Source: api.SourceOf(o).Ref, Reason: cause.Message})
			}
		}
	}
}

// gravestProblems returns the first error of each object, or else its first warning.
func gravestProblems(diagnostics []snapshot.Diagnostic) map[snapshot.Ref]*snapshot.Diagnostic {
	problems := map[snapshot.Ref]*snapshot.Diagnostic{}
	for i := range diagnostics {
		d := &diagnostics[i]
		if d.Object.Name == "" || d.Severity == snapshot.Info {
			continue
		}
		if first := problems[d.Object]; first == nil || d.Severity < first.Severity { // Error is the lowest value.
			problems[d.Object] = d
		}
	}
	return problems
}

// addReplaced lists the denied objects that the last compile has not seen, because the evaluator dropped them or put their
// previous version in their place. Only the diagnostics have those denials.
func (r Report) addReplaced(diagnostics []snapshot.Diagnostic) {
	denied := map[*Policy]map[snapshot.Ref]bool{}
	for i := range diagnostics {
		d := &diagnostics[i]
		p := r.Policies[d.Policy]
		if p == nil || d.Code.Class != snapshot.Denied || !policies.Judged(d.Object.GroupKind()) {
			continue
		}
		if denied[p] == nil {
			denied[p] = map[snapshot.Ref]bool{}
		}
		denied[p][d.Object] = true
	}
	for p, refs := range denied {
		for _, o := range p.Objects[Failing] {
			delete(refs, o.Ref)
			delete(refs, o.Source)
		}
		isReplaced := func(o *Object) bool { return refs[o.Ref] || refs[o.Source] }
		for _, outcome := range []Outcome{Passing, Waived, Skipped} {
			p.Objects[outcome] = slices.DeleteFunc(p.Objects[outcome], isReplaced)
		}
		for ref := range refs {
			p.Objects[Failing] = append(p.Objects[Failing], &Object{Ref: ref, Source: ref})
		}
	}
}
