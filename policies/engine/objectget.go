package engine

import (
	"bytes"
	"maps"

	"github.com/open-policy-agent/opa/v1/ast"

	"github.com/chancery-gateway/chancery/policies/schema"
	"github.com/chancery-gateway/chancery/snapshot"
)

// unknownKeys reports the constant keys in object.get that input never has. OPA's type checker ignores them, so they need the
// whole schema of a policy's input, instead of known, which is the result of knownInput.
func (u *compileUnit) unknownKeys(p *regoPackage, m *module, compiled *ast.Module, known schema.Schema) []snapshot.Diagnostic {
	if known == nil || !bytes.Contains(m.Text, []byte(ast.ObjectGet.Name)) {
		return nil
	}
	c := &schemaCheck{module: m, checksKeys: true}
	u.checkRules(c, compiled, map[ast.Var]schema.Schema{"input": p.keySchema(known)})
	return c.keyDiags
}

// keySchema returns the schema of input for unknownKeys.
func (p *regoPackage) keySchema(known schema.Schema) schema.Schema {
	if !p.isPolicy() {
		return known
	}
	// Unlike known, this allows every parameter unless METADATA declares them. object.get is the way to read an optional one.
	_, input := p.inputSchema()
	properties := maps.Clone(input["properties"].(schema.Schema))
	for _, name := range []string{"object", "old"} {
		object := property(input, name)
		alternatives, _ := object["anyOf"].([]any)
		switch {
		case object == nil:
		case p.takesUnknownKind():
			properties[name] = openObject(schema.Schema{"metadata": property(anyKnownObject(), "metadata")})
		case len(alternatives) > 0:
			union := alternatives[0].(schema.Schema)
			for _, other := range alternatives[1:] {
				union = eitherSchema(union, other.(schema.Schema))
			}
			properties[name] = union
		}
	}
	return schema.Schema{"properties": properties}
}

// objectGet checks a compiled call, whose operands are the object, the key or path, the default, and perhaps the result.
func (c *schemaCheck) objectGet(e *ast.Expr) {
	path := ast.Ref{e.Operand(1)}
	switch key := e.Operand(1).Value.(type) {
	case ast.String:
	case *ast.Array:
		path = nil
		key.Foreach(func(step *ast.Term) { path = append(path, step) })
	default:
		return // A variable can hold a path of any length.
	}
	object := c.schemaOf(e.Operand(0), e.Location)
	// Other checks report the direct references, so only the diagnostics about the path are kept.
	c.diags = nil
	found := c.descend(object, path, e.Location, "object.get always returns its default")
	c.keyDiags = append(c.keyDiags, c.diags...)

	// A default with content can have fields of its own.
	hasEmptyDefault := e.Operand(2).Equal(ast.ObjectTerm()) || e.Operand(2).Equal(ast.ArrayTerm())
	if result := e.Operand(3); result != nil && hasEmptyDefault {
		if name, isVar := result.Value.(ast.Var); isVar {
			c.variables[name] = found
		}
	}
}
