package engine

import (
	"fmt"
	"strings"

	"github.com/open-policy-agent/opa/v1/ast"
)

// OPA's type checker gives each value a type as large as the fully expanded value. A few lines that repeatedly pair a value
// with itself take exponential time, and the compiler cannot be interrupted, so sizes are estimated before compiling. A rule
// may expand to freeExpansion plus maxExpansion times the number of terms in its package.
const (
	maxExpansion  = 4
	freeExpansion = 2000
	maxSize       = 1 << 40
)

// expansion estimates the sizes of the types of a unit's rules.
type expansion struct {
	rules    map[string][]*ast.Rule // by package and name
	moduleOf map[*ast.Rule]*module
	sizes    map[string]int
}

func (u *compileUnit) expansion() *expansion {
	x := &expansion{rules: map[string][]*ast.Rule{}, moduleOf: map[*ast.Rule]*module{}, sizes: map[string]int{}}
	for _, p := range u.packages {
		for _, m := range p.modules {
			for _, r := range m.parsed.Rules {
				x.moduleOf[r] = m
				key := dotted(m.parsed.Package.Path) + "." + headName(r)
				x.rules[key] = append(x.rules[key], r)
			}
		}
	}
	return x
}

func headName(r *ast.Rule) string { return strings.Trim(r.Head.Ref()[0].Value.String(), `"`) }

// findOversized returns the first rule of the package that expands beyond the limit. message is "" if there is none.
func (x *expansion) findOversized(p *regoPackage) (m *module, at *ast.Location, message string) {
	nodes := 0
	for _, m := range p.modules {
		ast.WalkTerms(m.parsed, func(*ast.Term) bool {
			nodes++
			return false
		})
	}
	limit := freeExpansion + maxExpansion*nodes
	for _, m := range p.modules {
		for _, r := range m.parsed.Rules {
			if n := x.ruleSize(r); n > limit {
				return m, r.Location, fmt.Sprintf("the values of %s expand to more than %d elements", headName(r), limit)
			}
		}
	}
	return nil, nil, ""
}

// ruleSetSize returns the total size of the rules with one name in a package.
func (x *expansion) ruleSetSize(pkg, name string) int {
	key := pkg + "." + name
	if n, known := x.sizes[key]; known {
		return n
	}
	x.sizes[key] = 1 // ends recursion, which the compiler rejects later
	n := 0
	for _, r := range x.rules[key] {
		n = capped(n + x.ruleSize(r))
	}
	x.sizes[key] = max(n, 1)
	return x.sizes[key]
}

func capped(n int) int { return min(n, maxSize) }

// ruleSize returns the size of the largest term in a rule.
func (x *expansion) ruleSize(r *ast.Rule) int {
	pkg := dotted(x.moduleOf[r].parsed.Package.Path) // module.pkg of an imported rule includes the rule's name.
	s := &sizeScope{expansion: x, pkg: pkg, vars: map[ast.Var]int{}, aliases: map[ast.Var]ast.Ref{}}
	for _, i := range x.moduleOf[r].parsed.Imports {
		if to, ok := i.Path.Value.(ast.Ref); ok && to[0].Equal(ast.InputRootDocument) {
			s.vars[i.Name()] = s.inputSize(to)
			s.aliases[i.Name()] = to
		}
	}
	for branch := r; branch != nil; branch = branch.Else {
		s.body(branch.Body)
		for _, t := range []*ast.Term{branch.Head.Key, branch.Head.Value} {
			if t != nil {
				s.term(t)
			}
		}
	}
	return s.largest
}

// sizeScope tracks the sizes of one rule's variables, and the largest size so far.
type sizeScope struct {
	expansion *expansion
	pkg       string
	vars      map[ast.Var]int
	aliases   map[ast.Var]ast.Ref // variables that are bound only to this part of the input
	largest   int
}

// body records the sizes of the terms and variables of a rule body.
func (s *sizeScope) body(b ast.Body) {
	for _, e := range b {
		switch terms := e.Terms.(type) {
		case *ast.Term:
			s.term(terms)
		case *ast.Every:
			s.term(terms.Domain)
			s.body(terms.Body)
		case []*ast.Term:
			for _, t := range terms[1:] {
				s.term(t)
			}
			if (e.IsAssignment() || e.IsEquality()) && len(terms) == 3 {
				s.unify(e, terms[1], terms[2])
			}
		}
	}
}

// unify records the variables that an assignment or equality binds, on either side.
func (s *sizeScope) unify(e *ast.Expr, left, right *ast.Term) {
	name, isVar := left.Value.(ast.Var)
	definesVariable := isVar && s.vars[name] == 0 && e.IsAssignment()
	s.bind(left, s.term(right))
	s.bind(right, s.term(left))
	// After `spec := input.object.spec`, spec.prefix has the size of that field, and not of the whole spec.
	if target, isRef := right.Value.(ast.Ref); isRef && definesVariable && s.ruleSize(string(name)) == 1 {
		s.aliases[name] = s.inputRef(target)
	}
}

// bind raises the size of each variable in a pattern to that of the matched value, which is an upper bound.
func (s *sizeScope) bind(pattern *ast.Term, size int) {
	ast.NewGenericVisitor(func(x any) (skip bool) {
		switch v := x.(type) {
		case ast.Ref, ast.Call: // `x := [r.hosts, count(r)]` reads r, and does not bind it
			return true
		case ast.Var:
			if !v.IsWildcard() {
				s.vars[v] = max(size, s.vars[v])
				delete(s.aliases, v)
			}
		}
		return false
	}).Walk(pattern)
}

// term returns the size of a term's type.
func (s *sizeScope) term(t *ast.Term) int {
	n := s.size(t)
	s.largest = max(s.largest, n)
	return n
}

// size is term without the update of largest for t itself.
func (s *sizeScope) size(t *ast.Term) int {
	n := 1
	add := func(t *ast.Term) { n = capped(n + s.term(t)) }
	switch v := t.Value.(type) {
	case ast.Var:
		if t.Equal(ast.InputRootDocument) {
			return s.inputSize(ast.Ref{t})
		}
		return max(1, s.vars[v], s.ruleSize(string(v)))
	case ast.Ref:
		for _, step := range v[1:] {
			s.term(step)
		}
		switch {
		case v[0].Equal(ast.DefaultRootDocument):
			return s.expansion.dataSize(dotted(v))
		case s.inputRef(v) != nil:
			return s.inputSize(s.inputRef(v))
		}
		return s.term(v[0])
	case *ast.Array:
		v.Foreach(add)
	case ast.Object:
		v.Foreach(func(key, value *ast.Term) {
			add(key)
			add(value)
		})
	case ast.Set:
		v.Foreach(add)
	case *ast.ArrayComprehension:
		s.body(v.Body)
		add(v.Term)
	case *ast.SetComprehension:
		s.body(v.Body)
		add(v.Term)
	case *ast.ObjectComprehension:
		s.body(v.Body)
		add(v.Key)
		add(v.Value)
	case ast.Call: // the result has the type of the function's value
		for _, a := range v[1:] {
			s.term(a)
		}
		return s.term(v[0])
	}
	return n
}

// ruleSize returns the size of the package's rules with the name, or 1 if the name is not that of a rule.
func (s *sizeScope) ruleSize(name string) int {
	if len(s.expansion.rules[s.pkg+"."+name]) == 0 {
		return 1
	}
	return s.expansion.ruleSetSize(s.pkg, name)
}

// inputRef returns the part of the input that r refers to, directly or through an alias, or nil.
func (s *sizeScope) inputRef(r ast.Ref) ast.Ref {
	if r[0].Equal(ast.InputRootDocument) {
		return r
	}
	if name, ok := r[0].Value.(ast.Var); ok && s.aliases[name] != nil {
		return s.aliases[name].Concat(r[1:])
	}
	return nil
}

// inputSize estimates the size of the schema at a path of the input.
func (s *sizeScope) inputSize(r ast.Ref) int {
	if !(&regoPackage{name: s.pkg}).isPolicy() {
		return 1 // only policy packages have an input schema
	}
	switch names := len(constantPrefix(r[1:], 4)); names {
	case 0, 1: // input or input.object
		return 1000
	case 2:
		if !r[2].Equal(ast.StringTerm("spec")) {
			return 50
		}
		return 500
	case 3:
		return 10
	}
	return 1
}

// dataSize returns the total size of the rules at, above or below a path in data.
func (x *expansion) dataSize(path string) (n int) {
	for key := range x.rules {
		if overlaps(path, key) {
			i := strings.LastIndexByte(key, '.')
			n = capped(n + x.ruleSetSize(key[:i], key[i+1:]))
		}
	}
	return max(n, 1)
}
