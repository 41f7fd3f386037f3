package engine

import (
	"slices"

	"github.com/open-policy-agent/opa/v1/ast"

	"github.com/chancery-gateway/chancery/snapshot"
)

// OPA's type checker follows the references in the operands of not, and and or, but checks no call or comparison there.
// This file checks a rule with such operands again, as if their expressions were lines of the enclosing body. A comprehension
// around each operand would work too, but OPA's cost doubles with each level of those.

// logicalOperands returns the operands of not, and or or. It returns nil for another expression.
func logicalOperands(e *ast.Expr) []ast.Body {
	switch x := e.Terms.(type) {
	case *ast.Not:
		return []ast.Body{x.Body}
	case *ast.LogicalAnd:
		return []ast.Body{x.Lhs, x.Rhs}
	case *ast.LogicalOr:
		return []ast.Body{x.Lhs, x.Rhs}
	}
	return nil
}

// sourceLine is a line of a Rego module.
type sourceLine struct {
	file string
	row  int
}

// operandErrors returns the type errors in the operands of a compiler's rules. Nothing else may use the compiler meanwhile.
func operandErrors(c *ast.Compiler) ast.Errors {
	// The rules have compiled. If OPA panics on their inlined form, that must not reject them.
	defer func() { _ = recover() }()
	var rules []*ast.Rule
	lines := map[sourceLine]bool{}
	sorted, _ := c.Graph.Sort() // The rules have compiled, so they have no cycle.
	// The check replaces the type of each document with that of the checked rules alone, so a rule's users must come first.
	for _, node := range slices.Backward(sorted) {
		r := node.(*ast.Rule)
		if !addOperandLines(r.Body, lines) {
			continue
		}
		// A copy of the rule would lose the schemas of its METADATA.
		original := r.Body
		defer func() { r.Body = original }()
		r.Body = inlineOperands(original.Copy(), r.Head.Args.Vars())
		rules = append(rules, r)
	}
	if len(rules) == 0 {
		return nil
	}
	return slices.DeleteFunc(c.PassesTypeCheckRules(rules), func(e *ast.Error) bool {
		return e.Location == nil || !lines[sourceLine{e.Location.File, e.Location.Row}]
	})
}

// addOperandLines adds the lines of a body's operands, and reports whether it has any.
func addOperandLines(b ast.Body, lines map[sourceLine]bool) (found bool) {
	add := func(n ast.Node) bool {
		if at := n.Loc(); at != nil {
			lines[sourceLine{at.File, at.Row}] = true
		}
		return false
	}
	ast.WalkExprs(b, func(e *ast.Expr) (skip bool) {
		if logicalOperands(e) == nil {
			return false
		}
		found = true
		ast.WalkNodes(e, add)
		return true
	})
	return found
}

// inlineOperands replaces each not, and, or and every in a body with its expressions. It modifies the body's comprehensions.
func inlineOperands(b ast.Body, parameters ast.VarSet) (inlined ast.Body) {
	for _, e := range b {
		nested := logicalOperands(e)
		if every, isEvery := e.Terms.(*ast.Every); isEvery { // OPA does not check its body, which can have operands.
			member := ast.Equality.Expr(every.Value, ast.RefTerm(every.Domain, every.Key))
			nested = []ast.Body{slices.Insert(every.Body, 0, member)}
		}
		if nested == nil {
			inlineInComprehensions(e, parameters)
			inlined = append(inlined, e)
		}
		for _, inner := range slices.Concat(nested...) {
			inner.With = slices.Concat(e.With, inner.With)
			inlined = append(inlined, preventInference(inner, parameters)...)
			inlined = append(inlined, inlineOperands(ast.Body{inner}, parameters)...)
		}
	}
	return inlined
}

func inlineInComprehensions(e *ast.Expr, parameters ast.VarSet) {
	ast.WalkClosures(e, func(closure any) (skip bool) {
		switch x := closure.(type) {
		case *ast.ArrayComprehension:
			x.Body = inlineOperands(x.Body, parameters)
		case *ast.SetComprehension:
			x.Body = inlineOperands(x.Body, parameters)
		case *ast.ObjectComprehension:
			x.Body = inlineOperands(x.Body, parameters)
		}
		return true
	})
}

// preventInference returns `v = v` for each variable of an expression that another operand can share, which gives the type any
// to a variable without a type. Otherwise, the first operand of `x == 1 or x == "one"` would make the parameter x a number.
func preventInference(e *ast.Expr, parameters ast.VarSet) (statements ast.Body) {
	for _, v := range e.Vars(ast.VarVisitorParams{SkipClosures: true, SkipRefCallHead: true}).Sorted() {
		// The compiler gives a unique name to each declared variable.
		isUndeclared := !v.IsGenerated() && !v.IsWildcard() && !ast.ReservedVars.Contains(v)
		if isUndeclared || parameters.Contains(v) {
			statements = append(statements, ast.Equality.Expr(ast.NewTerm(v), ast.NewTerm(v)))
		}
	}
	return statements
}

// operandWarnings returns the operandErrors of a Rego module. They are only warnings, so that a stored policy keeps loading.
func (u *compileUnit) operandWarnings(m *module) (warnings []snapshot.Diagnostic) {
	for _, e := range u.operandErrors {
		if e.Location.File == m.File {
			_, message, help := explainError(e)
			d := m.diagnostic(codeTypes, e.Location, message, help)
			d.Severity = snapshot.Warning
			warnings = append(warnings, d)
		}
	}
	return warnings
}
