package engine

import "github.com/open-policy-agent/opa/v1/ast"

// NewCompiler returns a Rego compiler that checks the types in a function's body once, instead of again for the arguments of each
// call. That second check rejects a helper that is merely undefined for one caller, and its cost can double with each nested call,
// which compileSteps does not see. OPA has no option for it, but finds the bodies in the rule tree, so they are hidden meanwhile.
func NewCompiler(capabilities *ast.Capabilities) *ast.Compiler {
	hidden := map[*ast.TreeNode][]*ast.Rule{}
	hide := func(c *ast.Compiler) *ast.Error {
		c.RuleTree.DepthFirst(func(node *ast.TreeNode) (stop bool) {
			if isFunction := len(node.Values) > 0 && len(node.Values[0].Head.Args) > 0; isFunction {
				hidden[node], node.Values = node.Values, nil
			}
			return false
		})
		return nil
	}
	restore := func(*ast.Compiler) *ast.Error {
		for node, rules := range hidden {
			node.Values = rules
		}
		clear(hidden)
		return nil
	}
	return ast.NewCompiler().
		WithCapabilities(capabilities).
		WithDefaultRegoVersion(ast.RegoV1).
		WithStageAfterID(ast.StageCheckRecursion, ast.CompilerStageDefinition{Name: "HideFunctions", Stage: hide}).
		WithStageAfterID(ast.StageCheckTypes, ast.CompilerStageDefinition{Name: "RestoreFunctions", Stage: restore})
}
