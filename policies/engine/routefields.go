package engine

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/open-policy-agent/opa/v1/ast"
)

// RouteFields returns those of the candidates, dotted fields of input.route, that can change the result. They are the fields
// that its rule reads, directly or through other rules. If the result has a path that is not a candidate, there are none.
// isCandidate decides that for a path.
func (r *Result) RouteFields(candidates []string, isCandidate func(path string) bool) []string {
	var explicit struct{ Path string } // Result.Path may be derived from the rule
	if json.Unmarshal(r.Value, &explicit) == nil && explicit.Path != "" && !isCandidate(explicit.Path) {
		return nil
	}
	reads := (*r.Rule.reads)()
	return slices.DeleteFunc(slices.Clone(candidates), func(field string) bool { return !reads.includes("route." + field) })
}

// Reads reports whether a deny, warn or mutate rule reads a field of the input, directly or through other rules. The field is
// dotted and has no indexes, as in "route.backends.address".
func (r *Rule) Reads(field string) bool {
	if r.ignoresNamespace && isWithin(field, "namespace") {
		return field == "namespace.name"
	}
	return r.source != nil && (*r.reads)().includes(field)
}

// DataReads returns the references of a deny, warn or mutate rule to data, including those of the rules that it uses. They are
// dotted and have no variable steps, as in "chancery.index.services.labels".
func (r *Rule) DataReads() []string {
	if r.source == nil {
		return nil
	}
	return (*r.reads)().data
}

// inputReads holds the references of a rule and of the rules that it uses, as dotted names without their variable steps.
type inputReads struct {
	// absolute references start at input. relative ones start at a variable or a rule, which may hold any part of the input.
	absolute, relative map[string]bool
	data               []string
	// dataPrefixes has the references to data up to their first variable step.
	dataPrefixes []ast.Ref
}

// includes reports whether the references reach the field, or a part of it. Reading an object as a whole does not read its fields.
func (r inputReads) includes(field string) bool { return r.reach(r.absolute, field) }

// reach reports whether one of the references names the field, either alone or continued by relative references. For example,
// `some b in input.route.backends` and `b.address` together reach "route.backends.address".
func (r inputReads) reach(references map[string]bool, field string) bool {
	for name := range references {
		if name == field || strings.HasPrefix(name, field+".") {
			return true
		}
		if rest, ok := strings.CutPrefix(field, name+"."); ok && r.reach(r.relative, rest) {
			return true
		}
	}
	// "" is the input as a whole, from which any relative reference may start.
	return references[""] && r.reach(r.relative, field)
}

// readCollector walks rules and collects their references.
type readCollector struct {
	inputReads
	// pending holds the rules that were not visited yet, by their dotted path. A visited path keeps an empty entry.
	pending map[string][]*ast.Rule
}

// collectReads returns the references of some rules. modules are those that they can refer to.
func collectReads(modules []*module, rules ...*ast.Rule) inputReads {
	c := readCollector{
		inputReads: inputReads{absolute: map[string]bool{}, relative: map[string]bool{}},
		pending:    map[string][]*ast.Rule{},
	}
	for _, m := range modules {
		for _, r := range m.parsed.Rules {
			path := dotted(m.parsed.Package.Path) + "." + string(headOf(r.Head.Ref()))
			c.pending[path] = append(c.pending[path], r)
		}
	}
	for _, rule := range rules {
		c.visit(rule)
	}
	delete(c.relative, "") // a bare variable adds no step, and would make reach recurse forever
	return c.inputReads
}

func (c *readCollector) visit(rule *ast.Rule) {
	var v *ast.GenericVisitor
	v = ast.NewGenericVisitor(func(x any) bool {
		switch x := x.(type) {
		case *ast.Expr:
			terms, _ := x.Terms.([]*ast.Term)
			c.addKey(terms)
		case *ast.Term:
			switch value := x.Value.(type) {
			case ast.Call:
				c.addKey(value)
			case ast.Var:
				c.add(rule.Module, ast.Ref{x})
			case ast.Ref:
				c.add(rule.Module, value)
				if headOf(value) == "" {
					v.Walk(value[0])
				}
				walkSteps(v, value)
				return true
			}
		}
		return false
	})
	v.Walk(rule)
	v.Walk(headKeys(rule))
}

// addKey records the key of a call of object.get.
func (c *readCollector) addKey(call []*ast.Term) {
	if len(call) < 4 || call[0].Value.String() != ast.ObjectGet.Name {
		return
	}
	steps := call[2:3]
	if path, ok := call[2].Value.(*ast.Array); ok {
		steps = nil
		path.Foreach(func(t *ast.Term) { steps = append(steps, t) })
	}
	c.relative[strings.Join(stepNames(steps), ".")] = true
}

// add records a reference in a Rego module, and visits the rules that it refers to.
func (c *readCollector) add(m *ast.Module, r ast.Ref) {
	r = resolveImport(m, r)
	names := stepNames(r[1:])
	if r[0].Equal(ast.InputRootDocument) {
		c.absolute[strings.Join(names, ".")] = true
		return
	}
	// Split the reference into the path of a rule and the steps into that rule's value.
	path, rest := dotted(m.Package.Path)+"."+string(headOf(r)), names
	if r[0].Equal(ast.DefaultRootDocument) {
		c.data = append(c.data, strings.Join(names, "."))
		c.dataPrefixes = append(c.dataPrefixes, r[:1+len(constantPrefix(r[1:], len(r)))])
		path = ""
		for len(rest) > 0 && c.pending[path] == nil {
			path = strings.TrimPrefix(path+"."+rest[0], ".")
			rest = rest[1:]
		}
	}
	c.relative[strings.Join(rest, ".")] = true
	if rules := c.pending[path]; len(rules) > 0 {
		c.pending[path] = []*ast.Rule{}
		for _, rule := range rules {
			c.visit(rule)
		}
	}
}

// resolveImport replaces the name of an import at the start of a reference with its path.
func resolveImport(m *ast.Module, r ast.Ref) ast.Ref {
	for _, i := range m.Imports {
		if path, ok := i.Path.Value.(ast.Ref); ok && i.Name() == headOf(r) {
			return path.Concat(r[1:])
		}
	}
	return r
}

// stepNames returns the steps that are constant strings.
func stepNames(steps []*ast.Term) (names []string) {
	for _, t := range steps {
		if s, ok := t.Value.(ast.String); ok {
			names = append(names, string(s))
		}
	}
	return names
}
