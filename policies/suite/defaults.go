package suite

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/open-policy-agent/opa/v1/ast"
)

// defaultsModule merges a test's parameters over the defaults. As in a Policy, a parameter replaces its whole default.
const defaultsModule = `package %s

given[name] := value if some name, value in input.parameters

parameters := object.union(object.remove(%s, object.keys(given)), given)
`

var inputParameters = ast.MustParseRef("input.parameters")

// applyDefaults makes each package see the custom.defaults of its METADATA in input.parameters. It edits the policies, because a
// test replaces the whole input with "with input as". modules are keyed by file name.
func applyDefaults(modules map[string]*ast.Module) error {
	written := slices.Sorted(maps.Keys(modules))
	for i, annotated := range written {
		defaults := defaultsOf(modules[annotated])
		if defaults == nil {
			continue
		}
		text, err := json.Marshal(defaults)
		if err != nil {
			return err
		}
		name := fmt.Sprint("chancery_defaults_", i)
		modules[name], err = ast.ParseModule(name, fmt.Sprintf(defaultsModule, name, text))
		if err != nil {
			return err
		}
		for _, file := range written {
			if modules[file].Package.Equal(modules[annotated].Package) && !strings.HasSuffix(file, "_test.rego") {
				replaceParameters(modules[file], ast.MustParseRef("data."+name+".parameters"))
			}
		}
	}
	return nil
}

func defaultsOf(m *ast.Module) any {
	for _, a := range m.Annotations {
		if a.Scope == "package" {
			return a.Custom["defaults"]
		}
	}
	return nil
}

// replaceParameters makes a Rego module read merged in place of input.parameters.
func replaceParameters(m *ast.Module, merged ast.Ref) {
	var visitor *ast.GenericVisitor
	visitor = ast.NewGenericVisitor(func(node any) (skip bool) {
		switch node := node.(type) {
		case *ast.With: // its target must stay in the input
			visitor.Walk(node.Value)
			return true
		case *ast.Term:
			if ref, ok := node.Value.(ast.Ref); ok && ref.HasPrefix(inputParameters) {
				node.Value = merged.Concat(ref[len(inputParameters):])
			}
		}
		return false
	})
	visitor.Walk(m)
	// Shared functions and object.get(input, ...) read the parameters without such a reference.
	for _, rule := range m.Rules {
		for branch := rule; branch != nil; branch = branch.Else {
			for _, e := range branch.Body {
				e.With = slices.Insert(e.With, 0, &ast.With{Target: ast.NewTerm(inputParameters.Copy()), Value: ast.NewTerm(merged.Copy()), Location: e.Location})
			}
		}
	}
}
