package engine

import (
	"fmt"
	"slices"

	"github.com/open-policy-agent/opa/v1/ast"

	"github.com/chancery-gateway/chancery/snapshot"
)

// Before version 2, Rego evaluates the arguments of a negated call outside the negation. If the label is absent,
// `not input.object.metadata.labels.tier in {"a", "b"}` is therefore undefined instead of true, and the rule does not fire.

var codeAbsent = snapshot.Notice.Code("CH-POLICY-121", "Negation passes an absent value",
	"A negated call, such as `not startswith(x, \"a\")` or `not x in list`, has a label, annotation or parameter as an argument. "+
		"If that is absent, Rego v1 makes the whole expression undefined, so the rule does not fire. "+
		"There is no warning if the rule tests that the value is present, or if a rule of the file tests that it is absent.",
	"Add `import rego.v2`, in which the negation is true for an absent value. If the value is optional, also test it on a line of its own.")

// absentCheck finds such negations in the rules of one Rego module, as they are written.
type absentCheck struct {
	*module
	// policies are those that evaluate the Rego module.
	policies []*Policy
	// aliases are the references that the imports and the variables of the current rule stand for.
	aliases map[ast.Var]ast.Ref
	// tested has the references whose presence or absence the author has considered.
	tested map[string]bool
}

// absentArguments returns the warnings for a Rego module. users are the policy packages that evaluate it.
func (s *Set) absentArguments(u *compileUnit, m *module, users []*regoPackage) (out []snapshot.Diagnostic) {
	c := &absentCheck{module: m}
	for _, p := range s.Policies {
		if p.Tenant == u.tenant && p.Broken == nil && slices.Contains(users, u.packages[p.compiledAs]) {
			c.policies = append(c.policies, p)
		}
	}
	absenceTests := map[string]bool{}
	for _, rule := range m.parsed.Rules {
		c.enter(rule)
		ast.WalkExprs(rule, func(e *ast.Expr) bool {
			if t, isTerm := e.Terms.(*ast.Term); isTerm && e.Negated {
				absenceTests[c.resolve(t).String()] = true
			}
			return false
		})
	}
	for _, rule := range m.parsed.Rules {
		c.enter(rule)
		for _, t := range negatedArguments(rule) {
			if r := c.resolve(t); !absenceTests[r.String()] && c.mayBeAbsent(r) && t.Location != nil {
				out = append(out, c.absentWarning(t))
			}
		}
	}
	return out
}

func (c *absentCheck) absentWarning(t *ast.Term) snapshot.Diagnostic {
	field := string(t.Location.Text)
	message := fmt.Sprintf("if %s is absent, this negation is undefined instead of true, so the rule does not fire", field)
	help := fmt.Sprintf("add `import rego.v2` below the package line; if the value is optional, also add the condition `%s`", field)
	d := c.diagnostic(codeAbsent, t.Location, message, help)
	d.Severity = snapshot.Warning
	return d
}

// enter sets aliases and tested for a rule.
func (c *absentCheck) enter(rule *ast.Rule) {
	c.aliases = map[ast.Var]ast.Ref{}
	c.tested = map[string]bool{}
	for _, i := range c.parsed.Imports {
		c.aliases[i.Name()] = asRef(i.Path)
	}
	ast.WalkExprs(rule, func(e *ast.Expr) bool {
		if e.Negated {
			return true
		}
		if e.IsAssignment() {
			if name, isVar := e.Operand(0).Value.(ast.Var); isVar {
				c.aliases[name] = c.resolve(e.Operand(1))
			}
		}
		ast.WalkTerms(e, func(t *ast.Term) bool {
			if _, isRef := t.Value.(ast.Ref); isRef {
				c.tested[c.resolve(t).String()] = true
			}
			return ast.IsComprehension(t.Value)
		})
		return false
	})
}

// resolve returns a term as a reference in which an alias is replaced.
func (c *absentCheck) resolve(t *ast.Term) ast.Ref {
	r := asRef(t)
	if target := c.aliases[headOf(r)]; target != nil {
		return target.Concat(r[1:])
	}
	return r
}

// mayBeAbsent reports whether a reference names a label, annotation or parameter that neither the rule nor its policies require.
func (c *absentCheck) mayBeAbsent(r ast.Ref) bool {
	if len(r) < 3 || !r[0].Equal(ast.InputRootDocument) || c.tested[r.String()] {
		return false
	}
	if r[1].Equal(ast.StringTerm("parameters")) {
		path := r[2:].GroundPrefix()
		return slices.ContainsFunc(c.policies, func(p *Policy) bool {
			_, err := p.parameters.Value.Find(path)
			return err != nil
		})
	}
	parent := r[:len(r)-1]
	name, _ := parent[len(parent)-1].Value.(ast.String)
	if name != "labels" && name != "annotations" {
		return false
	}
	key, isConstant := r[len(r)-1].Value.(ast.String)
	if !isConstant {
		return !c.tested[parent.String()] // The key can come from `some key, _ in labels`.
	}
	isOfObject := name == "labels" && !r[1].Equal(ast.StringTerm("namespace"))
	selectsWithout := func(p *Policy) bool { return p.Spec.Match.Labels[string(key)] == "" }
	return !isOfObject || len(c.policies) == 0 || slices.ContainsFunc(c.policies, selectsWithout)
}

// negatedArguments returns the references that OPA evaluates before a negation. In version 2, no expression has Negated.
func negatedArguments(rule *ast.Rule) (found []*ast.Term) {
	ast.WalkExprs(rule, func(e *ast.Expr) bool {
		if !e.Negated {
			return false
		}
		// The references in `not x` and `not x == y` stay inside, but not their computed keys.
		inside := e.Operands()
		if t, isTerm := e.Terms.(*ast.Term); isTerm {
			inside = []*ast.Term{t}
		} else if !e.IsEquality() && !e.Operator().Equal(ast.Equal.Ref()) {
			inside = nil
		}
		ast.WalkTerms(e, func(t *ast.Term) bool {
			if _, isRef := t.Value.(ast.Ref); isRef && !slices.Contains(inside, t) {
				found = append(found, t)
			}
			return ast.IsComprehension(t.Value)
		})
		return false
	})
	return found
}
