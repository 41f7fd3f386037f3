package engine

import (
	"fmt"
	"slices"
	"strings"

	"github.com/open-policy-agent/opa/v1/ast"

	"github.com/chancery-gateway/chancery/snapshot"
)

// This file gives a tenant the platform's rules below chancery.lib. They are compiled into the tenant's unit, so they read data
// with the tenant's rights. Their Rego modules have no compileSteps, so they are outside the tenant's limit.
//
// In that unit, the rules with one name form a regoPackage of their own, such as chancery.lib.limits.longest. Dependencies and
// errors are tracked by package, so a rule that a Policy does not reach has no effect on it.

// isImported reports whether a package of the unit is a copy of the platform's rules.
func (u *compileUnit) isImported(name string) bool {
	return u.tenant != "" && strings.HasPrefix(name, libRoot)
}

// usesPackage reports whether a rule refers to the package. An import alone does not count: an error in a shared package must
// affect only the tenants that need it.
func (m *module) usesPackage(name string) bool {
	return slices.ContainsFunc(m.usedRefs, func(to string) bool { return overlaps(to, name) })
}

// usedDataRefs returns the value of module.usedRefs.
func usedDataRefs(m *ast.Module) (paths []string) {
	record := func(r ast.Ref) {
		r = resolveImport(m, r)
		if r[0].Equal(ast.DefaultRootDocument) && dotted(r) != "" {
			paths = append(paths, dotted(r))
		}
	}
	var visit func(*ast.Term) bool
	visit = func(t *ast.Term) bool {
		switch value := t.Value.(type) {
		case ast.Var:
			record(ast.Ref{t})
		case ast.Ref:
			record(value)
			for i, step := range value {
				if i > 0 || headOf(value) == "" { // The head can be a call, as in lib.a.f(x).b.
					ast.WalkTerms(step, visit)
				}
			}
			return true
		}
		return false
	}
	for _, r := range m.Rules {
		ast.WalkTerms(r, visit)
		ast.WalkTerms(headKeys(r), visit)
	}
	slices.Sort(paths)
	return slices.Compact(paths)
}

// parts returns a copy of each Rego module for each of its rule names, with only those rules.
func (p *regoPackage) parts() (parts []*module) {
	paths := map[ast.Var]string{}
	for _, m := range p.modules {
		byName := map[ast.Var][]*ast.Rule{}
		for _, r := range m.parsed.Rules {
			name := headOf(r.Head.Ref())
			byName[name] = append(byName[name], r)
		}
		for name, rules := range byName {
			parsed := *m.parsed
			parsed.Rules = rules
			paths[name] = p.name + "." + string(name)
			parts = append(parts, &module{Module: m.Module, parsed: &parsed, pkg: paths[name], digest: m.digest, whole: m})
		}
		// This part has the package's own name, so it comes with each of the package's rules.
		if len(byName) == 0 || slices.ContainsFunc(m.parsed.Annotations, describesPackage) {
			header := *m.parsed
			header.Rules = nil
			parts = append(parts, &module{Module: m.Module, parsed: &header, pkg: p.name, digest: m.digest, whole: m})
		}
	}
	for _, part := range parts {
		part.collectDataRefs()
		addSibling := func(v ast.Var) bool {
			if path := paths[v]; path != "" && path != part.pkg {
				part.usedRefs = append(part.usedRefs, path)
			}
			return false
		}
		for _, r := range part.parsed.Rules {
			ast.WalkVars(r, addSibling)
			ast.WalkVars(headKeys(r), addSibling)
		}
		part.usedRefs = slices.Compact(slices.Sorted(slices.Values(part.usedRefs)))
		part.dataRefs = part.usedRefs // The imports belong to the whole file.
	}
	return parts
}

func describesPackage(a *ast.Annotations) bool {
	return a.Scope == "package" || a.Scope == "subpackages"
}

// covers reports whether a position is in the file of a part, and not in one of the other rules.
func (m *module) covers(at snapshot.Position) bool {
	row := 0 // It stays 0 for the package line and the imports.
	for _, r := range m.whole.parsed.Rules {
		if m.Line+r.Location.Row <= at.Line {
			row = r.Location.Row
		}
	}
	isInOwnRule := slices.ContainsFunc(m.parsed.Rules, func(r *ast.Rule) bool { return r.Location.Row == row })
	return m.position(nil).File == at.File && (row == 0 || isInOwnRule)
}

// addModule adds a Rego module to the input of OPA's compiler. The parts of one file are joined again, because they share METADATA.
func addModule(modules map[string]*ast.Module, file string, m *ast.Module) {
	if other := modules[file]; other != nil {
		joined := *m
		joined.Rules = slices.Concat(other.Rules, m.Rules)
		slices.SortFunc(joined.Rules, func(a, b *ast.Rule) int { return a.Location.Compare(b.Location) })
		m = &joined
	}
	modules[file] = m
}

// imports returns the paths that the unit's rules refer to, and that can lead to shared rules.
func (u *compileUnit) imports() (paths []string) {
	for _, p := range u.packages {
		for _, m := range p.modules {
			paths = append(paths, m.usedRefs...)
		}
	}
	return slices.DeleteFunc(paths, func(path string) bool { return !overlaps(path, "chancery.lib") })
}

// importLibraries adds the shared rules that a tenant's rules refer to, directly or not. The platform's unit must be compiled.
func (b *builder) importLibraries(u *compileUnit) {
	if u.tenant == "" {
		return
	}
	for name, p := range b.set.sharedLibrary().usedBy(u.imports()) {
		u.packages[name] = &regoPackage{name: name, modules: slices.Clone(p.modules), broken: p.broken}
	}
}

// compileAndReport compiles a unit. An error in an imported rule goes to the tenant's Policies that use it, because the
// platform's file can be valid, as when it calls a function outside chancery.lib.
func (b *builder) compileAndReport(u *compileUnit) {
	diags := u.compile()
	if u.tenant == "" {
		b.report(diags...)
		return
	}
	b.report(slices.DeleteFunc(diags, func(d snapshot.Diagnostic) bool { return d.Object == snapshot.Ref{} })...)
	for _, name := range u.packageNames() {
		p := u.packages[name]
		if !p.isPolicy() {
			continue
		}
		for _, m := range u.closure(p) {
			if u.isImported(m.pkg) && b.failsOnlyForTenant(u, m) {
				message := fmt.Sprintf("rule %s does not compile for tenant %s: %s", m.pkg, u.tenant, u.packages[m.pkg].broken.Message)
				b.report(p.modules[0].packageError(codeForeignReference, message, "ask the platform team to move the code that it needs to chancery.lib"))
			}
		}
	}
}

func (b *builder) failsOnlyForTenant(u *compileUnit, part *module) bool {
	return u.packages[part.pkg].broken != nil && b.set.units[""].packages[part.whole.pkg].broken == nil
}

// hiddenData warns about the rules of a tenant's package that use shared code which reads the platform's data.
func (u *compileUnit) hiddenData(p *regoPackage) (out []snapshot.Diagnostic) {
	all := u.closure(p)
	if !slices.ContainsFunc(all, func(m *module) bool { return u.isImported(m.pkg) }) {
		return nil
	}
	for _, m := range p.modules {
		for _, prefix := range collectReads(all, m.parsed.Rules...).dataPrefixes {
			path := dotted(prefix)
			hasRule := len(u.compiler.GetRules(prefix)) > 0
			if path == "" || overlaps(path, indexPath) || isWithin(path, tenantsRoot+u.tenant) || hasRule {
				continue
			}
			message := fmt.Sprintf("data.%s is always undefined for tenant %s, also in chancery.lib", path, u.tenant)
			out = append(out, m.noEffect(m.parsed.Package.Location, message, "ask the platform team to define the value as a rule in chancery.lib"))
		}
	}
	return out
}
