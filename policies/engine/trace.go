package engine

import (
	"slices"
	"strings"

	"github.com/open-policy-agent/opa/v1/ast"
	"github.com/open-policy-agent/opa/v1/topdown"

	"github.com/chancery-gateway/chancery/snapshot/abbreviate"
)

// maxTracedValues limits the values that are kept for one expression, which a loop evaluates many times. maxTracedText limits each.
const maxTracedValues, maxTracedText = 8, 160

// tracer records how far a replay got in each body, and the values that the expressions read.
type tracer struct {
	compiler *ast.Compiler
	// values has an entry for each compiled expression that was evaluated.
	values map[*ast.Expr][]string
	// completed has the first expression of each rule or comprehension that had a result.
	completed map[*ast.Expr]bool
}

func newTracer(c *ast.Compiler) *tracer {
	return &tracer{compiler: c, values: map[*ast.Expr][]string{}, completed: map[*ast.Expr]bool{}}
}

// Enabled implements topdown.QueryTracer.
func (*tracer) Enabled() bool { return true }

// Config implements topdown.QueryTracer.
func (*tracer) Config() topdown.TraceConfig { return topdown.TraceConfig{} }

// TraceEvent implements topdown.QueryTracer.
func (t *tracer) TraceEvent(e topdown.Event) {
	body, _ := e.Node.(ast.Body)
	if rule, ok := e.Node.(*ast.Rule); ok {
		body = rule.Body
	}
	if e.Op == topdown.ExitOp && len(body) > 0 {
		t.completed[body[0]] = true
	}
	if expr, ok := e.Node.(*ast.Expr); ok && e.Op == topdown.EvalOp && len(t.values[expr]) < maxTracedValues {
		t.values[expr] = appendNew(t.values[expr], t.valuesIn(&e, expr)...)
	}
}

func (t *tracer) evaluated(e *ast.Expr) bool {
	_, found := t.values[e]
	return found
}

// valuesIn describes the input fields and the bound variables of an expression.
func (t *tracer) valuesIn(e *topdown.Event, expr *ast.Expr) (values []string) {
	ast.WalkTerms(expr.NoWith(), func(term *ast.Term) bool {
		r := asRef(term)
		if headOf(r) == "" {
			return ast.IsComprehension(term.Value) // Its expressions have their own events.
		}
		root, name := e.Plug(r[0]), t.writtenName(r[0])
		if r[0].Equal(ast.InputRootDocument) {
			root = e.Input()
		}
		if root != nil && root.IsGround() && name != "" {
			values = appendNew(values, describeValues(e, ast.Ref{ast.VarTerm(name)}, root.Value, r[1:])...)
		}
		return true
	})
	return values[:min(len(values), maxTracedValues)]
}

// writtenName returns a variable's name in the source. For one that the compiler added, that is the call or reference that it holds.
func (t *tracer) writtenName(variable *ast.Term) string {
	v := variable.Value.(ast.Var)
	if original, renamed := t.compiler.RewrittenVars[v]; renamed {
		v = original
	}
	if !v.IsGenerated() && !v.IsWildcard() {
		return string(v)
	}
	return sourceText(variable.Location)
}

// describeValues follows the steps of a reference into the value with the given name. An unbound step stands for each list element.
func describeValues(e *topdown.Event, name ast.Ref, value ast.Value, steps ast.Ref) (values []string) {
	whole := func() string { return name.String() + " = " + abbreviated(value) }
	if len(steps) == 0 {
		return []string{whole()}
	}
	if key := e.Plug(steps[0]); key.IsGround() {
		if member, err := value.Find(ast.Ref{key}); err == nil {
			return describeValues(e, name.Append(key), member, steps[1:])
		}
		values = []string{name.Append(key).String() + " is undefined"}
		if len(value.String()) <= maxTracedText { // The other labels, for example, show a misspelling.
			values = append(values, whole())
		}
		return values
	}
	list, isList := value.(*ast.Array)
	if !isList || list.Len() == 0 || len(steps) == 1 {
		return []string{whole()}
	}
	for i := range min(list.Len(), maxTracedValues) {
		values = append(values, describeValues(e, name.Append(ast.IntNumberTerm(i)), list.Elem(i).Value, steps[1:])...)
	}
	return values
}

// abbreviated leaves out the last members of a long value. It never cuts a string, because a part of a secret would not be redacted.
func abbreviated(value ast.Value) string {
	text := value.String()
	if len(text) > maxTracedText {
		if rest, _, found := strings.Cut(text[maxTracedText:], `, "`); found {
			return text[:maxTracedText] + rest + ", ..."
		}
	}
	return text
}

// sourceText returns the text at a location, which may be nil, on one line.
func sourceText(at *ast.Location) string {
	if at == nil {
		return ""
	}
	return abbreviate.Text(strings.Join(strings.Fields(string(at.Text)), " "), maxTracedText)
}

func appendNew[T comparable](list []T, more ...T) []T {
	for _, item := range more {
		if !slices.Contains(list, item) {
			list = append(list, item)
		}
	}
	return list
}
