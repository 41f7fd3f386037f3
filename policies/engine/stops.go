package engine

import (
	"cmp"
	"slices"
	"strings"

	"github.com/open-policy-agent/opa/v1/ast"
)

// Stop explains why a rule had no result.
type Stop struct {
	Rule string `json:"rule"`
	// At and Expression are the furthest expression that the evaluation reached. If Holds is set, they are instead a whole rule that
	// had a result, and that its user negates.
	At         string `json:"at"`
	Expression string `json:"expression"`
	Holds      bool   `json:"holds,omitempty"`
	// Values describe the input fields and variables that the expression read.
	Values []string `json:"values,omitempty"`
	// Causes are the rules and comprehensions behind those values.
	Causes []Stop `json:"causes,omitempty"`
}

// stopFinder derives Stops from a finished trace.
type stopFinder struct {
	*tracer
	modules map[string]*module // by file
	// explained has the first expression of each body that the current Stop covers, because many paths can lead to one rule.
	explained map[*ast.Expr]bool
}

func newStopFinder(t *tracer, u *compileUnit, p *Policy) *stopFinder {
	f := &stopFinder{tracer: t, modules: map[string]*module{}}
	for _, m := range u.closure(u.packages[p.compiledAs]) {
		f.modules[m.File] = cmp.Or(m.whole, m)
	}
	return f
}

// covered returns the rules that had a result, as "file:row".
func (f *stopFinder) covered() (rules []string) {
	for file, m := range f.modules {
		for _, rule := range f.rulesOf(file) {
			if slices.ContainsFunc(branchesOf(rule), f.holds) {
				rules = append(rules, m.position(rule.Location).String())
			}
		}
	}
	return rules
}

func (f *stopFinder) rulesOf(file string) []*ast.Rule {
	return cmp.Or(f.compiler.Modules[file], &ast.Module{}).Rules
}

func (f *stopFinder) holds(r *ast.Rule) bool { return !r.Default && f.completed[r.Body[0]] }

func branchesOf(r *ast.Rule) (branches []*ast.Rule) {
	for ; r != nil; r = r.Else {
		branches = append(branches, r)
	}
	return branches
}

// stops explains each entry point of the policy that was evaluated without a result.
func (f *stopFinder) stops(p *Policy) (stops []Stop) {
	for _, m := range p.modules {
		for _, rule := range f.rulesOf(m.File) {
			if !strings.HasSuffix(string(headOf(rule.Head.Ref())), entrySuffix) {
				continue
			}
			for _, written := range f.unwrapped(rule) {
				f.explained = map[*ast.Expr]bool{}
				stops = append(stops, f.stopIn(nameOf(written), written.Body)...)
			}
		}
	}
	return stops
}

// unwrapped returns the rules of conftest or Gatekeeper that a generated entry point evaluated, or else the entry point itself.
func (f *stopFinder) unwrapped(entryPoint *ast.Rule) (rules []*ast.Rule) {
	isGenerated := func(r *ast.Rule) bool { return f.moduleAt(r.Location).Generated }
	if isGenerated(entryPoint) {
		rules = slices.DeleteFunc(f.rulesUsedBy(entryPoint.Body), isGenerated)
	}
	// A conftest exception stops the entry point although a rule holds.
	isExcepted := !f.holds(entryPoint) && slices.ContainsFunc(rules, f.holds)
	if len(rules) == 0 || isExcepted {
		rules = append(rules, entryPoint)
	}
	return rules
}

func nameOf(r *ast.Rule) string { return strings.TrimSuffix(string(headOf(r.Head.Ref())), entrySuffix) }

// rulesUsedBy returns the evaluated rules that an expression or body refers to, in the order of the source.
func (f *stopFinder) rulesUsedBy(node any) (rules []*ast.Rule) {
	ast.WalkRefs(node, func(r ast.Ref) bool {
		if r[0].Equal(ast.DefaultRootDocument) {
			for _, rule := range f.compiler.GetRulesDynamicWithOpts(r, ast.RulesOptions{}) {
				rules = appendNew(rules, branchesOf(rule)...)
			}
		}
		return false
	})
	slices.SortFunc(rules, func(a, b *ast.Rule) int { return a.Location.Compare(b.Location) })
	return slices.DeleteFunc(rules, func(r *ast.Rule) bool { return !f.evaluated(r.Body[0]) })
}

// stopIn returns the Stop of a body, or none if the body had a result or was not evaluated.
func (f *stopFinder) stopIn(name string, body ast.Body) []Stop {
	reached := slices.DeleteFunc(slices.Clone(body), func(e *ast.Expr) bool { return !f.evaluated(e) })
	if len(reached) == 0 || f.completed[body[0]] || f.explained[body[0]] {
		return nil
	}
	f.explained[body[0]] = true
	written := f.asWritten(reached[len(reached)-1].Location)
	// The compiler splits an expression such as count(x) > 0 into several.
	parts := slices.DeleteFunc(slices.Clone(reached), func(e *ast.Expr) bool { return f.asWritten(e.Location) != written })
	stop := f.describe(name, written, parts)
	stop.Causes = f.causes(reached)
	return []Stop{stop}
}

func (f *stopFinder) describe(name string, at *ast.Location, parts ast.Body) Stop {
	stop := Stop{Rule: name, At: f.moduleAt(at).position(at).String(), Expression: sourceText(at)}
	for _, e := range parts {
		stop.Values = appendNew(stop.Values, f.values[e]...)
	}
	return stop
}

// causes explains the rules and comprehensions that the last of the expressions uses, directly or through variables.
func (f *stopFinder) causes(reached ast.Body) (causes []Stop) {
	variablesOf := func(e *ast.Expr) ast.VarSet {
		return e.Vars(ast.VarVisitorParams{SkipRefCallHead: true}).Diff(ast.ReservedVars)
	}
	last := reached[len(reached)-1]
	needed := variablesOf(last)
	for _, e := range slices.Backward(reached) {
		bindsNeeded := !isNegation(e) && len(variablesOf(e).Intersect(needed)) > 0
		if e == last || bindsNeeded {
			needed.Update(variablesOf(e))
			causes = append(causes, f.causesIn(e)...)
		}
	}
	return causes
}

func (f *stopFinder) causesIn(e *ast.Expr) (causes []Stop) {
	if not, isV2 := e.Terms.(*ast.Not); isV2 {
		for _, inner := range not.Body { // This body is no loop, and its failure is not the cause.
			negated := *inner
			negated.Negated = true
			causes = append(causes, f.causesIn(&negated)...)
		}
		return causes
	}
	ast.WalkBodies(e, func(inner ast.Body) bool {
		causes = append(causes, f.stopIn("the loop", inner)...)
		return true
	})
	for _, rule := range f.rulesUsedBy(e) {
		if !e.Negated {
			causes = append(causes, f.stopIn(nameOf(rule), rule.Body)...)
		} else if f.holds(rule) {
			cause := f.describe(nameOf(rule), rule.Location, rule.Body)
			cause.Holds = true
			causes = append(causes, cause)
		}
	}
	return causes
}

// isNegation covers both versions of Rego. In version 2, a negation has a body of its own.
func isNegation(e *ast.Expr) bool {
	_, isV2 := e.Terms.(*ast.Not)
	return e.Negated || isV2
}

// asWritten returns the location of the innermost source expression around a compiled one. In a rule's head, that is at itself.
func (f *stopFinder) asWritten(at *ast.Location) *ast.Location {
	written := at
	ast.WalkExprs(f.moduleAt(at).parsed, func(e *ast.Expr) bool {
		if l := e.Location; l != nil && l.Offset <= at.Offset && at.Offset < l.Offset+len(l.Text) {
			written = l
		}
		return false
	})
	return written
}

// moduleAt returns an empty Rego module for code without a location.
func (f *stopFinder) moduleAt(at *ast.Location) *module {
	if at == nil || f.modules[at.File] == nil {
		return &module{Module: &Module{}, parsed: &ast.Module{Package: &ast.Package{}}}
	}
	return f.modules[at.File]
}
