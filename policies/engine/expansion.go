package engine

import (
	"slices"
	"strings"

	"github.com/open-policy-agent/opa/v1/ast"
	"github.com/open-policy-agent/opa/v1/types"
)

// OPA's type checker gives each value a type as large as the fully expanded value. A few lines that repeatedly pair a value
// with itself take exponential time, and the compiler cannot be interrupted, so sizes are estimated before the type check.
// A rule may expand to freeExpansion plus maxExpansion times the number of terms in its package.
const (
	maxExpansion  = 4
	freeExpansion = 2000
	maxSize       = 1 << 40
)

// expansionErr is the code of the compile error for a rule above that limit.
const expansionErr = "rego_expansion_error"

// typeSize has the size of a value's type, then that of its members' type, and so on. The last entry also bounds the
// deeper levels. For [[1, "a"]], it is {4, 3, 2, 2}.
type typeSize [4]int

func uniformSize(n int) typeSize { return typeSize{n, n, n, n} }

func (s typeSize) member() typeSize { return typeSize{s[1], s[2], s[3], s[3]} }

// collection returns the size of a collection whose members have the size s.
func (s typeSize) collection() typeSize { return typeSize{capped(s[0] + 1), s[0], s[1], s[2]} }

func (s typeSize) plus(other typeSize) typeSize {
	for i := range s {
		s[i] = capped(s[i] + other[i])
	}
	return s
}

func capped(n int) int { return min(n, maxSize) }

// sizeLimit returns the size to which a rule of the package may expand.
func (p *regoPackage) sizeLimit() int {
	terms := 0
	for _, m := range p.modules {
		if m.whole != nil {
			return m.wholeSizeLimit
		}
		ast.WalkTerms(m.parsed, func(*ast.Term) bool {
			terms++
			return false
		})
	}
	return freeExpansion + maxExpansion*terms
}

// limitExpansion returns a compiler stage that rejects the first oversized rule of each Rego module. It needs the bodies
// that OPA has rewritten and ordered, in which `some x in xs` is a reference and each variable is bound before its use.
func (u *compileUnit) limitExpansion() ast.CompilerStageDefinition {
	limits := map[string]int{} // by file
	for _, p := range u.packages {
		limit := p.sizeLimit()
		for _, m := range p.modules {
			limits[m.File] = limit
		}
	}
	stage := func(c *ast.Compiler) *ast.Error {
		x := &expansion{compiler: c, rules: map[*ast.Rule]*ruleSize{}, documents: map[string]typeSize{}}
		var errs ast.Errors
		for file, m := range c.Modules {
			isOversized := func(r *ast.Rule) bool { return x.rule(r).largest > limits[file] }
			if i := slices.IndexFunc(m.Rules, isOversized); i >= 0 {
				const format = "the values of %s expand to more than %d elements"
				errs = append(errs, ast.NewError(expansionErr, m.Rules[i].Location, format, headName(m.Rules[i]), limits[file]))
			}
		}
		if len(errs) == 0 {
			return nil
		}
		c.Errors = append(c.Errors, errs[1:]...) // A stage can return only one error, which ends the compile.
		return errs[0]
	}
	return ast.CompilerStageDefinition{Name: "LimitExpansion", Stage: stage}
}

func headName(r *ast.Rule) string { return strings.Trim(r.Head.Ref()[0].Value.String(), `"`) }

// expansion estimates the sizes of the types of a compiler's rules.
type expansion struct {
	compiler  *ast.Compiler
	rules     map[*ast.Rule]*ruleSize
	documents map[string]typeSize // by their path below data
}

// ruleSize describes a rule with its else branches.
type ruleSize struct {
	// value is the size of the document at the constant part of the rule's path, or of a function's result.
	value typeSize
	// largest is the size of the largest term.
	largest int
}

func (x *expansion) rule(r *ast.Rule) *ruleSize {
	if known := x.rules[r]; known != nil {
		return known
	}
	size := &ruleSize{}
	x.rules[r] = size // ends recursion, which the compiler rejects later
	hasInput := map[string]bool{}
	for branch := r; branch != nil; branch = branch.Else {
		s := &sizeScope{expansion: x, vars: map[ast.Var]typeSize{}, aliases: map[ast.Var]ast.Ref{}}
		s.hasSchema = (&regoPackage{name: dotted(r.Module.Package.Path)}).isPolicy()
		s.body(branch.Body)
		value := s.head(branch.Head)
		size.largest = max(size.largest, s.largest)
		// Branches that return the same part of the input have one type.
		if part := s.returnedInput(branch.Head); part == "" || !hasInput[part] {
			hasInput[part] = true
			size.value = size.value.plus(value)
		}
	}
	return size
}

// document returns the total size of the rules at, above or below a constant path in data.
func (x *expansion) document(path ast.Ref) typeSize {
	total, isKnown := x.documents[path.String()]
	if isKnown {
		return total
	}
	for _, r := range x.compiler.GetRulesDynamicWithOpts(path, ast.RulesOptions{IncludeHiddenModules: true}) {
		size := x.rule(r).value
		depth := len(r.Ref().GroundPrefix())
		for range depth - len(path) {
			size = size.collection()
		}
		for range len(path) - depth {
			size = size.member()
		}
		total = total.plus(size)
	}
	if total[0] == 0 {
		total = uniformSize(1)
	}
	x.documents[path.String()] = total
	return total
}

// sizeScope tracks the sizes of one rule's variables, and the largest size so far.
type sizeScope struct {
	expansion *expansion
	hasSchema bool // for the input
	vars      map[ast.Var]typeSize
	aliases   map[ast.Var]ast.Ref // variables that are bound only to this part of the input
	// replaced is the size that the enclosing with modifiers can add to the input and to data.
	replaced int
	largest  int
}

// head returns ruleSize.value for one branch.
func (s *sizeScope) head(h *ast.Head) typeSize {
	var size typeSize
	if h.RuleKind() == ast.MultiValue {
		size = s.term(h.Key).collection()
	} else if h.Value != nil {
		size = s.term(h.Value)
	}
	for _, key := range slices.Backward(h.Ref()[len(h.Ref().GroundPrefix()):]) {
		size = size.plus(s.term(key)).collection()
	}
	return size
}

// returnedInput returns the path of the input that is a branch's value, or "".
func (s *sizeScope) returnedInput(h *ast.Head) string {
	if h.Value == nil {
		return ""
	}
	return s.inputRef(asRef(h.Value)).String()
}

// body records the sizes of the terms and variables of a rule body.
func (s *sizeScope) body(b ast.Body) {
	outer := s.replaced
	for _, e := range b {
		for _, with := range e.With {
			s.replaced = capped(s.replaced + s.term(with.Value)[0])
		}
		switch terms := e.Terms.(type) {
		case *ast.Term:
			s.term(terms)
		case *ast.Every:
			member := s.term(terms.Domain).member()
			s.bind(terms.Key, member)
			s.bind(terms.Value, member)
			s.body(terms.Body)
		case []*ast.Term:
			s.call(e)
		}
		for _, operand := range logicalOperands(e) {
			s.body(operand)
		}
		s.replaced = outer
	}
}

// call records the variables that get their type from a call. The compiler has made each result a last operand.
func (s *sizeScope) call(e *ast.Expr) {
	operands := e.Operands()
	var sizes []typeSize
	for _, t := range operands {
		sizes = append(sizes, s.term(t))
	}
	switch operator := e.Operator(); {
	case e.IsEquality() && len(operands) == 2:
		s.unify(operands[0], operands[1], sizes[1])
		s.unify(operands[1], operands[0], sizes[0])
	case operator.Equal(ast.Member.Ref()) && len(operands) >= 2: // It gives a type to a function's parameter.
		s.bind(operands[0], sizes[1].member())
	case operator.Equal(ast.MemberWithKey.Ref()) && len(operands) >= 3:
		s.bind(operands[0], sizes[2].member())
		s.bind(operands[1], sizes[2].member())
	case operator.HasPrefix(ast.DefaultRootRef):
		result := s.ref(operator)
		s.largest = max(s.largest, result[0])
		if arity := s.expansion.compiler.GetArity(operator); arity >= 0 && len(operands) > arity {
			s.bind(operands[arity], result)
		}
	}
}

// unify records the variables on one side of an equality. size is that of the other side.
func (s *sizeScope) unify(pattern, other *ast.Term, size typeSize) {
	name, isVar := pattern.Value.(ast.Var)
	isNew := isVar && s.vars[name] == typeSize{}
	s.bind(pattern, size)
	// After `spec := input.object.spec`, spec.prefix has the size of that field, and not of the whole spec.
	if target := s.inputRef(asRef(other)); isNew && target != nil && s.replaced == 0 {
		s.aliases[name] = target
	}
}

// bind raises the size of each variable in a pattern to that of the matched value, which is an upper bound.
func (s *sizeScope) bind(pattern *ast.Term, size typeSize) {
	if pattern == nil {
		return
	}
	name, isVar := pattern.Value.(ast.Var)
	if !isVar {
		for _, t := range membersOf(pattern) {
			s.bind(t, size.member())
		}
		return
	}
	known := s.vars[name]
	if size[0] > known[0] {
		delete(s.aliases, name)
	}
	for i := range known {
		known[i] = max(known[i], size[i])
	}
	s.vars[name] = known
}

// membersOf returns the elements of an array or set, or the keys and values of an object.
func membersOf(t *ast.Term) (members []*ast.Term) {
	switch v := t.Value.(type) {
	case *ast.Array:
		v.Foreach(func(element *ast.Term) { members = append(members, element) })
	case ast.Set:
		members = v.Slice()
	case ast.Object:
		v.Foreach(func(key, value *ast.Term) { members = append(members, key, value) })
	}
	return members
}

// term returns the size of a term's type.
func (s *sizeScope) term(t *ast.Term) typeSize {
	size := uniformSize(1)
	switch v := t.Value.(type) {
	case ast.Var, ast.Ref:
		size = s.ref(asRef(t))
	case *ast.Array, ast.Set, ast.Object:
		size = s.literal(membersOf(t))
	case *ast.ArrayComprehension:
		s.body(v.Body)
		size = s.term(v.Term).collection()
	case *ast.SetComprehension:
		s.body(v.Body)
		size = s.term(v.Term).collection()
	case *ast.ObjectComprehension:
		s.body(v.Body)
		size = s.term(v.Key).plus(s.term(v.Value)).collection()
	}
	s.largest = max(s.largest, size[0])
	return size
}

// literal returns the size of a collection. The type of a member is the union of the members' types, so the rows of a table
// count only once in it.
func (s *sizeScope) literal(members []*ast.Term) typeSize {
	whole := 1
	var union typeSize
	isInUnion := map[string]bool{}
	for _, t := range members {
		size := s.term(t)
		whole = capped(whole + size[0])
		if ast.IsConstant(t.Value) {
			name := types.Sprint(s.expansion.compiler.TypeEnv.GetByValue(t.Value))
			if isInUnion[name] {
				continue
			}
			isInUnion[name] = true
		}
		union = union.plus(size)
	}
	size := union.collection()
	size[0] = whole
	return size
}

// ref returns the size of a variable or reference, and records the variables in its steps.
func (s *sizeScope) ref(r ast.Ref) typeSize {
	size, steps := s.vars[headOf(r)], r[1:]
	switch target := s.inputRef(r); {
	case target != nil && s.replaced == 0:
		return s.inputSize(target)
	case target != nil:
		size = uniformSize(capped(s.inputSize(target)[0] + s.replaced))
	case r[0].Equal(ast.DefaultRootDocument):
		path := r.GroundPrefix()
		size = s.expansion.document(path).plus(uniformSize(s.replaced))
		steps = r[len(path):]
	case headOf(r) == "":
		size = s.term(r[0])
	}
	for _, step := range steps {
		size = size.member()
		s.term(step)
		s.bind(step, size) // The keys of a set are its members.
	}
	size[0] = max(size[0], 1)
	return size
}

// inputRef returns the part of the input that r refers to, directly or through an alias, or nil.
func (s *sizeScope) inputRef(r ast.Ref) ast.Ref {
	if r[0].Equal(ast.InputRootDocument) {
		return r
	}
	if target := s.aliases[headOf(r)]; target != nil {
		return target.Concat(r[1:])
	}
	return nil
}

// inputSize estimates the size of the schema at a path of the input. A list's schema is as large as that of its elements,
// so only the names of fields count.
func (s *sizeScope) inputSize(r ast.Ref) typeSize {
	if !s.hasSchema {
		return uniformSize(1)
	}
	var names []ast.String
	for _, step := range r[1:] {
		if name, isName := step.Value.(ast.String); isName {
			names = append(names, name)
		}
	}
	const object, spec, field, subfield = 1000, 500, 50, 10
	switch {
	case len(names) == 0:
		return typeSize{object, object, spec, subfield}
	case len(names) == 1 && names[0] == "route":
		return typeSize{object, field, subfield, 1}
	case len(names) == 1:
		return typeSize{object, spec, subfield, 1}
	case len(names) == 2 && names[1] == "spec":
		return typeSize{spec, subfield, 1, 1}
	case len(names) == 2:
		return typeSize{field, subfield, 1, 1}
	case len(names) == 3:
		return typeSize{subfield, 1, 1, 1}
	}
	return uniformSize(1)
}
