package engine

import (
	"slices"

	"github.com/open-policy-agent/opa/v1/ast"
)

// inputField is a node in the tree of the constant paths below input that a plan names.
type inputField struct {
	path ast.Ref // relative to input
	// whole is set if a rule does more with the value than look up members by constant names. For example, it compares the
	// value, iterates over it or passes it to a function.
	whole   bool
	members map[ast.String]*inputField
}

// descend follows a path as far as it consists of constant strings, and adds the missing fields.
func (f *inputField) descend(path ast.Ref) *inputField {
	for _, step := range path {
		name, constant := step.Value.(ast.String)
		if !constant {
			break
		}
		if f.members[name] == nil {
			f.members[name] = &inputField{path: f.path.Append(step), members: map[ast.String]*inputField{}}
		}
		f = f.members[name]
	}
	return f
}

// descendants returns every field below f that an evaluation can read.
func (f *inputField) descendants() (all []*inputField) {
	if f.whole {
		return nil
	}
	for _, member := range f.members {
		all = slices.Concat(all, []*inputField{member}, member.descendants())
	}
	return all
}

// fieldFinder builds the tree from compiled rules, in which imports are resolved and nested calls are separate expressions.
type fieldFinder struct {
	compiler *ast.Compiler
	root     *inputField
	// rules are those that the plan can reach.
	rules map[*ast.Rule]bool
}

func findFields(p *plan) *fieldFinder {
	f := &fieldFinder{
		compiler: p.moduleCompiler,
		root:     &inputField{members: map[ast.String]*inputField{}},
		rules:    map[*ast.Rule]bool{},
	}
	f.walk(p.body)
	return f
}

// walk adds the fields of a rule or query, and of the rules that it refers to. Every use of a field marks it as whole, except
// for the definition of an alias and the lookup of a constant name.
func (f *fieldFinder) walk(node any) {
	aliases, definitions := f.aliases(node)
	use := func(r ast.Ref) {
		if field := aliases[headOf(r)]; field != nil {
			field.descend(r[1:]).whole = true
		} else if r[0].Equal(ast.DefaultRootDocument) {
			f.walkRules(r)
		}
	}
	var v *ast.GenericVisitor
	v = ast.NewGenericVisitor(func(x any) (skip bool) {
		switch x := x.(type) {
		case *ast.With: // can copy the input or replace object.get
			f.root.whole = true
		case *ast.Head: // the visitor omits the keys in p[a][b]
			walkSteps(v, x.Ref())
		case *ast.Expr:
			if len(x.With) > 0 {
				return false
			}
			if member := objectGetMember(x); member != nil {
				use(member)
				v.Walk(ast.Args(x.Operands()[1:]))
				return true
			}
			return definitions[x]
		case ast.Ref:
			use(x)
			walkSteps(v, x)
			return true
		case ast.Var:
			use(ast.Ref{ast.NewTerm(x)})
		}
		return false
	})
	v.Walk(node)
}

// walkRules walks, once each, the rules that a reference into data can refer to.
func (f *fieldFinder) walkRules(r ast.Ref) {
	for _, rule := range f.compiler.GetRulesDynamicWithOpts(r, ast.RulesOptions{IncludeHiddenModules: true}) {
		if !f.rules[rule] {
			f.rules[rule] = true
			f.walk(rule)
		}
	}
}

// aliases returns the variables that name a field, as in `spec := input.object.spec`, and the first such expression for each.
// If that expression is really a comparison, the variable is bound elsewhere, and that use marks the field as whole.
func (f *fieldFinder) aliases(node any) (aliases map[ast.Var]*inputField, definitions map[*ast.Expr]bool) {
	aliases = map[ast.Var]*inputField{headOf(ast.InputRootRef): f.root}
	definitions = map[*ast.Expr]bool{}
	ast.WalkExprs(node, func(e *ast.Expr) bool {
		if !e.IsEquality() {
			return false
		}
		name, isVar := e.Operand(0).Value.(ast.Var)
		target, isRef := e.Operand(1).Value.(ast.Ref)
		namesField := isRef && isConstantRef(target) && aliases[headOf(target)] != nil
		if isVar && namesField && aliases[name] == nil {
			aliases[name] = aliases[headOf(target)].descend(target[1:])
			definitions[e] = true
		}
		return false
	})
	return aliases, definitions
}

// objectGetMember returns x.name for object.get(x, "name", ...) and object.get(x, ["name", ...], ...), and otherwise nil.
func objectGetMember(e *ast.Expr) ast.Ref {
	if !e.IsCall() || !e.Operator().Equal(ast.ObjectGet.Ref()) {
		return nil
	}
	key := e.Operand(1)
	if path, isPath := key.Value.(*ast.Array); isPath && path.Len() > 0 {
		key = path.Elem(0)
	}
	member := ast.Ref{e.Operand(0), key}
	if headOf(member) == "" || !isConstantRef(member) {
		return nil
	}
	return member
}
