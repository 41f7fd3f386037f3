package engine

import (
	"slices"

	"github.com/open-policy-agent/opa/v1/ast"
)

// ReadsRequest reports whether the result of the rule can differ between the creation and the update of an object.
func (r *Rule) ReadsRequest() bool { return r.Reads("operation") || r.Reads("old") }

// ReadsRequest reports whether Rule.ReadsRequest holds for one of the policy's rules.
func (p *Policy) ReadsRequest() bool { return slices.ContainsFunc(p.Rules, (*Rule).ReadsRequest) }

// UpdateRules returns the rules that can fire only for an update. It misses those that test the operation in another rule.
func (p *Policy) UpdateRules() (rules []*Rule) {
	for _, r := range p.Rules {
		if r.source != nil && p.runs(r) && slices.ContainsFunc(r.source.Body, requiresUpdate) {
			rules = append(rules, r)
		}
	}
	return rules
}

// requiresUpdate reports whether an expression is false or undefined for every creation.
func requiresUpdate(expr *ast.Expr) bool {
	if !isPlainTest(expr) {
		return false
	}
	if term, isTerm := expr.Terms.(*ast.Term); isTerm {
		return needsOld(term)
	}
	operands := expr.Operands()
	if slices.ContainsFunc(operands, needsOld) {
		return true
	}
	if len(operands) != 2 {
		return false
	}
	left, right := operands[0], operands[1]
	if isOperation(right) {
		left, right = right, left
	}
	isOnly := func(operation string, terms ...*ast.Term) bool {
		return isOperation(left) && slices.Equal(constantStrings(terms...), []string{operation})
	}
	switch operator := expr.Operator(); {
	case expr.IsEquality(), operator.Equal(ast.Equal.Ref()):
		return isOnly("UPDATE", right)
	case operator.Equal(ast.NotEqual.Ref()):
		return isOnly("CREATE", right)
	case operator.Equal(ast.Member.Ref()):
		return isOnly("UPDATE", elementsOf(right)...)
	}
	return false
}

// needsOld reports whether a term is undefined without input.old. A comprehension is not: it is empty then.
func needsOld(t *ast.Term) bool {
	switch value := t.Value.(type) {
	case ast.Ref:
		path := inputPath(value)
		return len(path) > 0 && path[0] == "old"
	case ast.Call:
		return slices.ContainsFunc(value[1:], needsOld)
	}
	return false
}

func isOperation(t *ast.Term) bool {
	ref, isRef := t.Value.(ast.Ref)
	return isRef && slices.Equal(inputPath(ref), []string{"operation"})
}
