package engine

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/open-policy-agent/opa/v1/ast"
	"github.com/open-policy-agent/opa/v1/topdown"

	"github.com/chancery-gateway/chancery/policies/index"
	"github.com/chancery-gateway/chancery/snapshot"
)

// Phase is one of the questions that are asked about an object.
type Phase string

// The phases.
const (
	// Judge asks for deny and warn; Mutate for operations; Resolve a merge policy about claims.
	Judge   Phase = "judge"
	Mutate  Phase = "mutate"
	Resolve Phase = "resolve"
)

func (p Phase) entries() []string {
	switch p {
	case Judge:
		return []string{"deny", "warn"}
	case Mutate:
		return []string{"mutate"}
	}
	return []string{"resolve"}
}

// Has reports whether the policy has anything to say in the phase.
func (p *Policy) Has(ph Phase) bool {
	return slices.ContainsFunc(ph.entries(), func(e string) bool { return p.has[e] })
}

// Result is one thing that a rule said.
type Result struct {
	Policy *Policy
	Rule   *Rule
	// Message and Path are those of deny and warn; Path may be "".
	Message, Path string
	// Value is the whole result as JSON.
	Value []byte
}

// Failure is a policy that could not answer about one object.
type Failure struct {
	Policy  *Policy
	Code    *snapshot.Code
	Message string
}

// Answer is what the policies of one owner said about one object.
type Answer struct {
	Results  []Result
	Failures []Failure
	// Reads are the entries of the index that the answer depends on.
	Reads []index.Key
}

// Query is a question to several policies of one owner, compiled. It is safe for concurrent use.
type Query struct {
	phase    Phase
	policies []*Policy
	plans    []*plan // one for each policy
	recall   *recall // nil for a query that remembers nothing
}

// InputFunc makes the input document for a parameters document.
type InputFunc func(parameters *ast.Term) (ast.Value, error)

// Prepare compiles a question. Policies that have nothing to say in the phase are left out; the others must not be
// broken. It returns nil when none is left.
func (s *Set) Prepare(ph Phase, policies []*Policy) *Query {
	q := &Query{phase: ph}
	for _, p := range policies {
		if p.Has(ph) {
			q.policies, q.plans = append(q.policies, p), append(q.plans, s.compile(ph, p))
		}
	}
	if len(q.policies) == 0 {
		return nil
	}
	return q
}

// Ask evaluates each policy separately, under its own budget. The results are in the order of the policies.
func (q *Query) Ask(ctx context.Context, input InputFunc, store *index.Store) Answer {
	var a Answer
	if q == nil {
		return a
	}
	for _, p := range q.plans {
		one, _ := p.evaluate(ctx, input, store)
		a.take(one)
	}
	return a
}

var errOverBudget = errors.New("step budget exceeded")

// take adds an answer and books its results.
func (a *Answer) take(b Answer) {
	for i := range b.Results {
		b.Results[i].count()
	}
	a.Results, a.Failures, a.Reads = append(a.Results, b.Results...), append(a.Failures, b.Failures...), append(a.Reads, b.Reads...)
}

func (p *Policy) failure(err error, m *meter) Failure {
	if errors.Is(err, errOverBudget) {
		p.Stats.Timeouts.Add(1)
		if m.tooCostly() && p.Tenant != "" {
			return Failure{p, CodeTimeout, fmt.Sprintf("exceeded the limit of %d steps for one evaluation of a tenant's policy, which no deadline raises", p.costLimit())}
		}
		return Failure{p, CodeTimeout, fmt.Sprintf("exceeded its budget of %d steps (deadline %s)", p.stepLimit(), p.Spec.TimeLimit())}
	}
	message := firstLine(err.Error())
	var e *topdown.Error
	if errors.As(err, &e) {
		message = strings.Join(strings.Fields(goFunction.ReplaceAllString(e.Message, "")), " ")
		if e.Location != nil {
			message = fmt.Sprintf("%s (%s)", message, p.place(e.Location))
		}
	}
	return Failure{p, CodeFailed, message}
}

// goFunction matches the Go function name in the error of a built-in function such as to_number.
var goFunction = regexp.MustCompile(`strconv\.\w+: `)

// place translates a location in the policy's modules.
func (p *Policy) place(l *ast.Location) snapshot.Position {
	for _, m := range p.modules {
		if m.File == l.File {
			return m.at(l)
		}
	}
	return snapshot.Position{File: l.File, Line: l.Row}
}
