package suite

import (
	"slices"
	"strings"

	"github.com/open-policy-agent/opa/v1/ast"

	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/snapshot"
)

// withPolicyRules adds the Rego modules that Policies embed or take from the library.
func withPolicyRules(files []engine.Module, set *engine.Set) []engine.Module {
	all := slices.Clone(files)
	for _, m := range set.Modules() {
		if !slices.ContainsFunc(files, func(file engine.Module) bool { return file.File == m.File }) {
			m.Generated = m.Object == nil // The library has its own tests.
			all = append(all, m)
		}
	}
	return all
}

// testedRefs returns the references in the tests, with imports and local names resolved.
func testedRefs(modules []engine.Module, compiler *ast.Compiler) (refs []ast.Ref) {
	for _, m := range modules {
		if compiled := compiler.Modules[m.File]; m.IsTest() && compiled != nil {
			ast.WalkRefs(compiled, func(ref ast.Ref) bool {
				refs = append(refs, ref)
				return false
			})
		}
	}
	return refs
}

func namesRule(refs []ast.Ref, rule *ast.Rule) bool {
	path := rule.Ref().GroundPrefix()
	return slices.ContainsFunc(refs, func(ref ast.Ref) bool { return ref.HasPrefix(path) })
}

// positionOf returns the file and line of a rule, as in engine.Replay.Covered.
func positionOf(m *engine.Module, rule *ast.Rule) string {
	file := m.File
	if m.Object != nil {
		file = strings.TrimSuffix(file, "#"+m.Object.Ref.String())
	}
	return snapshot.Position{File: file, Line: m.Line + rule.Location.Row}.String()
}
