package engine

import "github.com/open-policy-agent/opa/v1/ast"

// OPA's compiler cannot be metered or interrupted, so the cost of a tenant's Rego is estimated from its syntax tree, in steps.
const (
	// tenantCompileSteps limits all Rego modules of a tenant. Compiling is repeated without the packages that have errors,
	// and tenantAttemptSteps limits those attempts together.
	tenantCompileSteps, tenantAttemptSteps = 1_200_000, 2_500_000

	moduleSteps, ruleSteps, statementSteps, termSteps = 8000, 100, 60, 8
	// nestingFactor multiplies the cost for each level of comprehensions, every and template strings after the first.
	nestingFactor = 3
)

// compileSteps estimates the cost of compiling a Rego module.
func compileSteps(m *ast.Module) int64 {
	rules := int64(len(m.Rules))
	n := moduleSteps + 3*rules*rules // the search for recursion starts at each rule
	for _, r := range m.Rules {
		steps := nodeSteps(r, 0)
		if name, _ := r.Head.Ref()[0].Value.(ast.Var); name == "deny" || name == "warn" { // instrument adds a copy
			steps *= 2
		}
		n = min(n+steps, unbounded)
	}
	return n
}

// nodeSteps returns the cost of a rule (depth 0), or of a nested scope in it.
func nodeSteps(root any, depth int) (n int64) {
	var nested int64
	// A call or a reference with variables becomes a statement of its own, so statements are counted for the whole scope.
	statements := int64(0)
	passes := int64(1)
	seen := ast.NewVarSet()
	visit := func(x any) bool {
		switch x := x.(type) {
		case *ast.ArrayComprehension, *ast.SetComprehension, *ast.ObjectComprehension, *ast.Every, *ast.TemplateString:
			if x != root {
				statements++
				nested = min(nested+nodeSteps(x, depth+1), unbounded)
				return true
			}
		case *ast.Rule:
			n += ruleSteps
		case *ast.Expr:
			statements++
			// The compiler reorders a body, and can need one pass for each expression that uses a variable before it is bound.
			known := len(seen)
			seen.Update(x.Vars(ast.VarVisitorParams{SkipClosures: true, SkipRefCallHead: true}))
			usesNewVariable := len(seen) > known
			if usesNewVariable && !x.IsAssignment() && !x.IsSome() {
				passes++
			}
		case ast.Call:
			statements++
		case ast.Ref:
			if len(x) > 1 {
				statements++
			}
		case *ast.Term:
			n += termSteps
		}
		return false
	}
	ast.NewGenericVisitor(visit).Walk(root)
	n += statements*statementSteps + times(statements*statements, 8+passes)/8
	if depth > 1 {
		return times(n+nested, nestingFactor)
	}
	return n + nested
}

// compileSteps returns the cost of compiling the packages that are not broken.
func (u *compileUnit) compileSteps() (n int64) {
	for _, p := range u.packages {
		for _, m := range p.modules {
			if p.broken == nil {
				n += m.compileSteps
			}
		}
	}
	return n
}
