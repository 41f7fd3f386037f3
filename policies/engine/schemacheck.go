package engine

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/open-policy-agent/opa/v1/ast"

	"github.com/chancery-gateway/chancery/policies/schema"
	"github.com/chancery-gateway/chancery/snapshot"
	kinds "github.com/chancery-gateway/chancery/snapshot/api"
)

// Keywords that only the schemas in this file have.
const (
	// keyKind marks a string that holds the kind of an object.
	keyKind = "x-kind"
	// keyAbsent marks a field that never exists. Its value is the help text.
	keyAbsent = "x-absent"
	// keyMessage replaces the message about a field with keyAbsent.
	keyMessage = "x-message"
	// keyPresent lists the fields that an object always has.
	keyPresent = "x-present"
	// keyHelp is the help text for an unknown field that resembles no known one.
	keyHelp = "x-help"
)

// openObject returns the schema of an object that may have further properties.
func openObject(properties schema.Schema) schema.Schema {
	return schema.Schema{"properties": properties, "additionalProperties": schema.Schema{}}
}

// knownInput returns the part of a package's input schema that is certain, or nil. users are the policy packages that evaluate it.
func (s *Set) knownInput(u *compileUnit, p *regoPackage, users []*regoPackage) schema.Schema {
	kind := schema.Schema{keyKind: true}
	object := openObject(schema.Schema{"kind": kind})
	inputIsReplaced := slices.ContainsFunc(append(slices.Clip(users), p), func(user *regoPackage) bool {
		return slices.ContainsFunc(u.closure(user), (*module).replacesInput)
	})
	hasAuthoredUser := slices.ContainsFunc(users, func(user *regoPackage) bool { return !user.modules[0].Generated })
	var input schema.Schema
	switch {
	case p.inputs.Compiled():
		input = schema.CompiledInput(true, true, p.inputs.Kinds, nil)
		origin := input["properties"].(schema.Schema)["origin"].(schema.Schema)
		origin["properties"].(schema.Schema)["kind"] = kind
	case inputIsReplaced:
		return nil
	case strings.HasPrefix(p.name, mergeRoot):
		input = openObject(schema.Schema{})
	case p.isPolicy():
		input = openObject(schema.Schema{"object": object, "point": schema.Point(), "operation": anyInputProperties()["operation"]})
	case p.name == "main" && !hasAuthoredUser: // a conftest policy
		for _, name := range []string{"route", "host", "origin", "object", "review"} {
			object["properties"].(schema.Schema)[name] = schema.Schema{keyAbsent: "in package main, input is the source object; " +
				"for other input, use chancery.route.<name>, chancery.host.<name> or chancery.admission.<name>"}
		}
		return object
	default:
		return sharedInput(users)
	}
	if inputIsReplaced {
		return input
	}
	markInput(input, users)
	if parameters := s.suppliedParameters(u, users); parameters != nil {
		input["properties"].(schema.Schema)["parameters"] = parameters
	}
	return input
}

// replacesInput reports whether an author's rule evaluates an expression "with input as" something else.
func (m *module) replacesInput() (found bool) {
	ast.WalkWiths(m.parsed, func(w *ast.With) bool {
		found = found || strings.HasPrefix(w.Target.String(), "input")
		return found
	})
	return found && !m.Generated
}

// suppliedParameters returns the schema of the parameters that the policies of the packages have. It returns nil if one of them
// is broken, or declares a schema, which OPA's type checker uses.
func (s *Set) suppliedParameters(u *compileUnit, packages []*regoPackage) schema.Schema {
	names := schema.Schema{}
	for _, p := range s.Policies {
		if p.Tenant != u.tenant || !slices.Contains(packages, u.packages[p.compiledAs]) {
			continue
		}
		if p.Broken != nil || p.Meta.Parameters != nil {
			return nil
		}
		for _, key := range p.parameters.Value.(ast.Object).Keys() {
			names[string(key.Value.(ast.String))] = schema.Schema{}
		}
	}
	return schema.Schema{"properties": names, keyHelp: "declare the parameter under custom.defaults or custom.parameters in the METADATA"}
}

// schemaMismatches reports the mistakes that OPA's type checker ignores: in the entries of maps, in the arguments of functions,
// and impossible values.
func (u *compileUnit) schemaMismatches(m *module, compiled *ast.Module, input schema.Schema) []snapshot.Diagnostic {
	index := openObject(schema.Schema{"chancery": openObject(schema.Schema{"index": schema.Index()}), "inventory": inventorySchema()})
	c := &schemaCheck{module: m}
	u.checkRules(c, compiled, map[ast.Var]schema.Schema{"data": index, "input": input})
	return c.diags
}

// checkRules runs a check on each rule of a Rego module, given the schemas of the root documents.
func (u *compileUnit) checkRules(c *schemaCheck, compiled *ast.Module, roots map[ast.Var]schema.Schema) {
	c.arguments = map[argument]schema.Schema{}
	visited := map[*ast.Rule]bool{}
	var visit func(*ast.Rule)
	visit = func(rule *ast.Rule) {
		if visited[rule] {
			return
		}
		visited[rule] = true
		// The arguments of a function are known once all its callers have been checked.
		callersKnown := true
		for node := range u.compiler.Graph.Dependents(rule) {
			if caller, _ := node.(*ast.Rule); slices.Contains(compiled.Rules, caller) {
				visit(caller)
			} else {
				callersKnown = false
			}
		}
		c.variables = maps.Clone(roots)
		for i, parameter := range rule.Head.Args {
			if v, ok := parameter.Value.(ast.Var); ok && callersKnown {
				function := compiled.Package.Path.Extend(rule.Head.Ref()).String()
				c.variables[v] = c.arguments[argument{function, i}]
			}
		}
		ast.WalkExprs(rule, c.expression)
	}
	for _, rule := range compiled.Rules {
		visit(rule)
	}
}

// schemaCheck follows schemas through the variables of compiled rules.
type schemaCheck struct {
	*module
	variables map[ast.Var]schema.Schema
	// arguments holds the schema on which all calls agree, or nil.
	arguments map[argument]schema.Schema
	diags     []snapshot.Diagnostic
	// With checksKeys, keyDiags receives the diagnostics about the keys in object.get.
	checksKeys bool
	keyDiags   []snapshot.Diagnostic
}

type argument struct {
	function string
	position int
}

func (c *schemaCheck) warn(at *ast.Location, help, format string, args ...any) {
	c.diags = append(c.diags, c.noEffect(at, fmt.Sprintf(format, args...), help))
}

// expression checks the operands of an expression, and records those that it passes to a Rego function.
func (c *schemaCheck) expression(e *ast.Expr) bool {
	if t, ok := e.Terms.(*ast.Term); ok {
		c.schemaOf(t, e.Location)
		if e.Negated {
			c.negation(t, e.Location)
		}
	}
	if not, isV2 := e.Terms.(*ast.Not); isV2 && len(not.Body) == 1 && !not.Body[0].Negated {
		if t, isTerm := not.Body[0].Terms.(*ast.Term); isTerm {
			c.negation(t, e.Location)
		}
	}
	if c.checksKeys && e.IsCall() && e.Operator().Equal(ast.ObjectGet.Ref()) {
		c.objectGet(e)
	}
	operands := e.Operands()
	for i, t := range operands {
		s := c.schemaOf(t, e.Location)
		operator := e.Operator().String()
		if callsRegoFunction := strings.HasPrefix(operator, "data."); callsRegoFunction {
			key := argument{operator, i}
			if earlier, called := c.arguments[key]; called && !reflect.DeepEqual(earlier, s) {
				s = nil
			}
			c.arguments[key] = s
		} else if s != nil && len(operands) == 2 {
			c.comparison(e, s, i)
		}
	}
	return false
}

// comparison checks an expression with two operands, of which the one at the position has the schema.
func (c *schemaCheck) comparison(e *ast.Expr, s schema.Schema, position int) {
	other := e.Operand(1 - position)
	switch e.Operator().String() {
	case ast.Equality.Name, ast.NotEqual.Name:
		mayBind := e.IsEquality() && !e.Negated
		if v, isVar := other.Value.(ast.Var); isVar && mayBind && c.variables[v] == nil {
			c.variables[v] = s
		}
		c.value(s, other, e.Location)
	case ast.Member.Name:
		if position == 1 { // the field is the list in `"a" in list`
			items, _ := s["items"].(schema.Schema)
			c.value(items, other, e.Location)
		} else if list, ok := other.Value.(interface{ Foreach(func(*ast.Term)) }); ok {
			list.Foreach(func(t *ast.Term) { c.value(s, t, e.Location) })
		}
	case ast.LessThan.Name, ast.LessThanEq.Name, ast.GreaterThan.Name, ast.GreaterThanEq.Name:
		// Rego orders values of different types by their type.
		have, found := s["type"], ast.ValueName(other.Value)
		numberWithString := have == "number" && found == "string"
		stringWithNumber := have == "string" && found == "number"
		if numberWithString || stringWithNumber {
			c.warn(e.Location, fmt.Sprintf("compare it with a %s", have),
				"the field is a %s, so comparing it with the %s %s always has the same result", have, found, other)
		}
	}
}

// value reports a constant string that a field with the schema cannot have.
func (c *schemaCheck) value(s schema.Schema, t *ast.Term, at *ast.Location) {
	constant, ok := t.Value.(ast.String)
	if !ok {
		return
	}
	text, help := string(constant), ""
	if values, ok := s["enum"].([]any); ok && !slices.Contains(values, any(text)) {
		help = fmt.Sprintf("use one of %q", values)
	} else if s["pattern"] == schema.LowerCase && text != strings.ToLower(text) {
		help = "write it in lower case"
	} else if s[keyKind] != nil {
		help = schema.KindHint(text)
	}
	if help != "" {
		c.warn(at, help, "the field never has the value %s", constant)
	}
}

// schemaOf returns the schema of a variable or reference, or nil if it is unknown. It reports fields that do not exist.
func (c *schemaCheck) schemaOf(t *ast.Term, at *ast.Location) schema.Schema {
	r := asRef(t)
	return c.descend(c.variables[headOf(r)], r[1:], at, "the reference is always undefined")
}

// descend returns the schema at a path below s, or nil. It reports a field that does not exist, together with the effect.
func (c *schemaCheck) descend(s schema.Schema, path ast.Ref, at *ast.Location, effect string) schema.Schema {
	for _, step := range path {
		name, constant := step.Value.(ast.String)
		properties, _ := s["properties"].(schema.Schema)
		var next schema.Schema
		// The last candidate that exists is the most specific one.
		for _, candidate := range []any{s["items"], s["additionalProperties"], properties[string(name)]} {
			if found, ok := candidate.(schema.Schema); ok {
				next = found
			}
		}
		help, absent := next[keyAbsent].(string)
		if isUnknownField := next == nil && constant && properties != nil; isUnknownField {
			absent = true
			help = kinds.DidYouMean(string(name), slices.Sorted(maps.Keys(properties)))
			if help == "" {
				help, _ = s[keyHelp].(string)
			}
		}
		if message, ok := next[keyMessage].(string); ok {
			c.warn(at, help, "%s", message)
		} else if absent {
			c.warn(at, help, "field %s does not exist, so %s", name, effect)
		}
		s = next
	}
	return s
}
