package engine

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/agnivade/levenshtein"
	"github.com/open-policy-agent/opa/v1/ast"
	"github.com/open-policy-agent/opa/v1/types"

	"github.com/chancery-gateway/chancery/policies/schema"
	"github.com/chancery-gateway/chancery/snapshot"
)

// compileUnit holds the Rego modules that are compiled together: the platform's, or one tenant's.
type compileUnit struct {
	tenant   string
	packages map[string]*regoPackage
	compiler *ast.Compiler
	// spentSteps is the cost of all attempts to compile a tenant's unit so far.
	spentSteps int64
	// printCompiler keeps print calls. It is created on first use.
	printCompiler *ast.Compiler
	printOnce     sync.Once
}

// regoPackage is one Rego package of a compileUnit.
type regoPackage struct {
	name         string
	modules      []*module
	rules        []*Rule
	hasEntry     map[string]bool
	instrumented map[*module]*ast.Module
	meta         *Meta
	// kinds are the object kinds that the rules are type-checked against.
	kinds  []string
	inputs Inputs
	// enforced is set if a module comes from a file or from an enforced Policy.
	enforced bool
	broken   *snapshot.Diagnostic
	digest   string
	reads    projection
	// declaredSchemas are the schemas that the package's own METADATA declares.
	declaredSchemas []*ast.SchemaAnnotation
}

// isPolicy reports whether the package is a policy, as opposed to shared code.
func (p *regoPackage) isPolicy() bool {
	return slices.ContainsFunc([]string{admissionRoot, routeRoot, hostRoot, mergeRoot, tenantsRoot}, func(root string) bool { return strings.HasPrefix(p.name, root) })
}

// compile compiles the unit. It marks the packages that cause errors as broken, and retries without them.
func (u *compileUnit) compile() []snapshot.Diagnostic {
	var diags []snapshot.Diagnostic
	for {
		c, errs := u.compileWithinLimit(u)
		if len(errs) == 0 {
			u.compiler = c
			return diags
		}
		attributed := false
		byFile := map[string]int{}
		for _, e := range errs {
			if e.Location != nil && u.tenant != "" {
				if byFile[e.Location.File]++; byFile[e.Location.File] > maxTenantErrors {
					continue
				}
			}
			d, p := u.attributeError(e)
			if p == nil || slices.Contains(diags, d) {
				continue
			}
			diags = append(diags, d)
			if p.broken == nil {
				p.broken, attributed = &d, true
			}
		}
		if !attributed {
			// No error points to a package, so exclude each policy package that does not compile alone.
			for _, name := range slices.Sorted(maps.Keys(u.packages)) {
				if p := u.packages[name]; p.broken == nil && p.isPolicy() {
					single := &compileUnit{tenant: u.tenant, packages: map[string]*regoPackage{name: p}}
					if _, errs := u.compileWithinLimit(single); len(errs) > 0 {
						d := p.modules[0].diagnostic(codeCompile, errs[0].Location, firstLine(errs[0].Message), "")
						p.broken, attributed = &d, true
						diags = append(diags, d)
					}
				}
			}
		}
		if !attributed {
			for _, name := range slices.Sorted(maps.Keys(u.packages)) {
				if p := u.packages[name]; p.broken == nil {
					d := p.modules[0].diagnostic(codeCompile, nil, firstLine(errs[0].Message), "")
					p.broken = &d
					diags = append(diags, d)
				}
			}
		}
	}
}

// maxTenantErrors is the number of compile errors that are reported for one Rego module of a tenant.
const maxTenantErrors = 20

// compileWithinLimit compiles the unit or a part of it, unless that exceeds the tenant's limit.
func (u *compileUnit) compileWithinLimit(part *compileUnit) (*ast.Compiler, ast.Errors) {
	steps := part.compileSteps()
	if steps > 0 && u.spentSteps+steps > tenantAttemptSteps {
		return nil, ast.Errors{ast.NewError(ast.CompileErr, nil, "not compiled, because the errors in other policies of tenant %s used up its limit for compiling", u.tenant)}
	}
	u.spentSteps += steps
	return part.compileOnce()
}

// compileOnce compiles every package that is not broken.
func (u *compileUnit) compileOnce() (*ast.Compiler, ast.Errors) {
	set := ast.NewSchemaSet()
	modules := map[string]*ast.Module{}
	for _, p := range u.packages {
		if p.broken != nil {
			continue
		}
		annotated := false
		for _, m := range p.modules {
			parsed := m.parsed
			if p.instrumented != nil {
				parsed = p.instrumented[m]
			}
			addExportedSchemas(set, parsed)
			if p.isPolicy() && !annotated {
				for _, a := range parsed.Annotations {
					if a.Scope == "package" {
						if p.declaredSchemas == nil {
							p.declaredSchemas = append([]*ast.SchemaAnnotation{}, a.Schemas...)
						}
						a.Schemas = append(slices.Clip(p.declaredSchemas), p.schemas(set)...)
						annotated = true
						break
					}
				}
			}
			modules[m.File] = parsed
		}
		if p.isPolicy() && !annotated {
			// The parser binds annotations to their package line, so a generated Rego module carries this one.
			text := "# METADATA\n# scope: package\n# title: schemas\n" + p.modules[0].parsed.Package.String() + "\n"
			carrier, err := ast.ParseModuleWithOpts(p.name+" (schemas)", text, ast.ParserOptions{ProcessAnnotation: true, RegoVersion: ast.RegoV1})
			if err == nil {
				carrier.Annotations[0].Schemas = p.schemas(set)
				modules[p.name+" (schemas)"] = carrier
			}
		}
	}
	c := ast.NewCompiler().WithCapabilities(Capabilities()).WithSchemas(set).WithUseTypeCheckAnnotations(true).WithDefaultRegoVersion(ast.RegoV1)
	c.SetErrorLimit(0)
	// OPA's compiler cannot be interrupted, so its goroutine is abandoned on a timeout.
	done := make(chan ast.Errors, 1)
	go func() {
		defer func() {
			if r := recover(); r != nil { // report a panic as a compile error
				done <- ast.Errors{ast.NewError(ast.CompileErr, nil, "the compiler failed: %v", r)}
			}
		}()
		c.Compile(modules)
		done <- c.Errors
	}()
	timeout := time.NewTimer(compileTimeout)
	defer timeout.Stop()
	select {
	case errs := <-done:
		return c, errs
	case <-timeout.C:
		return nil, ast.Errors{ast.NewError(ast.CompileErr, nil, "compiling takes longer than %s", compileTimeout)}
	}
}

// compileTimeout limits the wall-clock time for compiling a unit.
const compileTimeout = 20 * time.Second

// exportedSchemas are the schemas that `chancery policy export` writes, by name.
var exportedSchemas = sync.OnceValue(schema.All)

// addExportedSchemas adds the schemas that a Rego module's METADATA names. OPA names a schema by its path below the directory of
// --schema, so only the last step counts: schema.route and schema.schemas.route are both route.json.
func addExportedSchemas(set *ast.SchemaSet, m *ast.Module) {
	for _, a := range m.Annotations {
		for _, declared := range a.Schemas {
			ref := declared.Schema
			if len(ref) < 2 {
				continue
			}
			name, _ := ref[len(ref)-1].Value.(ast.String)
			if s, exported := exportedSchemas()[string(name)]; exported {
				set.Put(ref, any(s))
			}
		}
	}
}

// schemas returns the annotations that bind the package's documents to their schemas.
func (p *regoPackage) schemas(set *ast.SchemaSet) []*ast.SchemaAnnotation {
	bind := func(path ast.Ref, name string, s schema.Schema) *ast.SchemaAnnotation {
		ref := ast.SchemaRootRef.Append(ast.StringTerm(name))
		if set.Get(ref) == nil {
			set.Put(ref, any(s))
		}
		return &ast.SchemaAnnotation{Path: path, Schema: ref}
	}
	var out []*ast.SchemaAnnotation
	if slices.ContainsFunc(p.modules, func(m *module) bool { return m.refersTo("chancery.index") }) { // each schema costs the type checker a walk over all rules
		path := ast.DefaultRootRef.Append(ast.StringTerm("chancery")).Append(ast.StringTerm("index"))
		out = append(out, bind(path, "index", schema.Index()))
	}
	name, input := p.inputSchema()
	return append(out, bind(ast.InputRootRef, name, input))
}

// attributeError converts a compile error to a diagnostic, and returns the package that caused it, or nil.
func (u *compileUnit) attributeError(e *ast.Error) (snapshot.Diagnostic, *regoPackage) {
	if e.Location == nil {
		return snapshot.Diagnostic{}, nil
	}
	for _, name := range slices.Sorted(maps.Keys(u.packages)) {
		for _, m := range u.packages[name].modules {
			if m.File == e.Location.File {
				code, message, help := explainError(e)
				if code == codeTypes && !u.packages[name].inputs.Compiled() && len(u.packages[name].kinds) == 0 && strings.HasPrefix(message, "undefined ref: input.object") {
					help += "; to use a kind other than Emissary's, list it in match.kinds"
				}
				return m.diagnostic(code, e.Location, message, help), u.packages[name]
			}
		}
	}
	return snapshot.Diagnostic{}, nil
}

// explainError returns the diagnostic code, message and help text for a compile error.
func explainError(e *ast.Error) (*snapshot.Code, string, string) {
	message := strings.ReplaceAll(firstLine(e.Message), entrySuffix, "") // generated rules repeat the errors of the author's rules
	bad, _ := e.Details.(*ast.RefErrInvalidDetail)
	switch {
	case bad != nil:
		help := ""
		if len(bad.OneOf) > 0 {
			help = "known fields: " + suggestFields(bad)
		}
		return codeTypes, message, help
	case e.Code == ast.TypeErr && strings.Contains(message, "undefined function"):
		name := strings.TrimPrefix(message, "undefined function ")
		if _, exists := ast.BuiltinMap[name]; exists {
			return codeBuiltin, fmt.Sprintf("rules may not call %s", name), "use only the built-in functions of the profile " + Profile + "; policies can read only input, data files and data.chancery.index"
		}
		return codeNoFunction, message, "correct the name, or define the function"
	case e.Code == ast.TypeErr && (strings.Contains(message, "undefined ref") || strings.Contains(message, "match error") || strings.Contains(message, "invalid argument")):
		return codeTypes, describeTypes(message, e.Details), ""
	case e.Code == ast.TypeErr && strings.HasPrefix(message, "undefined schema"):
		return codeCompile, message, "name one of schema." + strings.Join(slices.Sorted(maps.Keys(exportedSchemas())), ", schema.")
	case e.Code == ast.UnsafeVarErr:
		return codeCompile, message, "assign the variable in the rule's body"
	}
	return codeCompile, describeTypes(message, e.Details), ""
}

// describeTypes adds the types to OPA's summary of a type error, such as "match error".
func describeTypes(summary string, details ast.ErrorDetails) string {
	switch d := details.(type) {
	case *ast.UnificationErrDetail:
		return fmt.Sprintf("mismatched types %s and %s", typeNames(d.Left), typeNames(d.Right))
	case *ast.ArgErrDetail:
		want := d.Want.Args
		if strings.Contains(summary, "invalid argument") { // OPA lists the result as a last argument.
			want = want[:min(len(want), len(d.Have))]
		}
		return fmt.Sprintf("%s: expected (%s), found (%s)", summary, typeNames(want...), typeNames(d.Have...))
	}
	return summary
}

// typeNames lists types without their members, because the type of an object can be as long as its schema.
func typeNames(list ...types.Type) string {
	var names []string
	for _, t := range list {
		if named, ok := t.(*types.NamedType); ok {
			t = named.Type
		}
		name := "any"
		if union, _ := t.(types.Any); len(union) > 0 {
			name = strings.ReplaceAll(typeNames(union...), ", ", " or ")
		} else if t != nil {
			name = t.String()
			name = name[:strings.IndexAny(name+"<", "<[")]
		}
		names = append(names, name)
	}
	return strings.Join(names, ", ")
}

// suggestFields lists up to five valid field names, the most similar to the unknown one first.
func suggestFields(e *ast.RefErrInvalidDetail) string {
	var names []string
	for _, v := range e.OneOf {
		if s, ok := v.(ast.String); ok {
			names = append(names, string(s))
		}
	}
	unknown := ""
	if e.Pos < len(e.Ref) {
		if s, ok := e.Ref[e.Pos].Value.(ast.String); ok {
			unknown = string(s)
		}
	}
	slices.Sort(names)
	names = slices.Compact(names)
	distances := map[string]int{}
	for _, name := range names {
		distances[name] = levenshtein.ComputeDistance(unknown, name)
	}
	slices.SortStableFunc(names, func(a, b string) int { return distances[a] - distances[b] })
	if len(names) > 5 {
		return strings.Join(names[:5], ", ") + ", ..."
	}
	return strings.Join(names, ", ")
}
