package engine

import (
	"fmt"
	"slices"
	"strings"

	"github.com/open-policy-agent/opa/v1/ast"

	"github.com/chancery-gateway/chancery/snapshot"
)

// CodeNoEffect reports a policy, rule or condition that loads but can never apply.
var CodeNoEffect = snapshot.Notice.Code("CH-POLICY-037", "Policy or rule has no effect",
	"A rule is never evaluated, reads data that does not exist in a cluster, negates a field that is always present, or compares a field with an impossible value; a policy matches nothing; or an option is in the wrong place of METADATA. "+
		"It also reports a constraint's undeclared parameter, a rule for updates at a point that sees none, and another engine's policy in --policies. "+
		"The check does not follow a value through a rule's result, into another Rego module, or into a function whose callers pass different types.",
	"Correct the name or value that the message identifies, or remove the rule.")

// Unreachable returns warnings about rules that can never fire. hasData reports whether a path below data has a value.
func (s *Set) Unreachable(hasData func(tenant string, path []string) bool) (out []snapshot.Diagnostic) {
	for _, u := range s.units {
		users := u.users()
		for _, p := range u.packages {
			if p.broken != nil || u.isImported(p.name) { // The platform's unit has the warnings of an imported package.
				continue
			}
			out = append(out, u.hiddenData(p)...)
			for _, m := range p.modules {
				if p.isPolicy() || users[m] == nil {
					out = append(out, u.unevaluatedRules(p, m)...)
				}
				compiled := u.compiler.Modules[m.File]
				if m.Generated || compiled == nil {
					continue
				}
				out = append(out, u.operandWarnings(m)...)
				if users[m] != nil {
					out = append(out, m.misplacedOptions()...)
					out = append(out, u.missingData(m, compiled, hasData)...)
				}
				// The platform can publish a shared package before any policy uses it.
				if users[m] != nil || strings.HasPrefix(p.name, libRoot) {
					input := s.knownInput(u, p, users[m])
					out = append(out, u.schemaMismatches(m, compiled, input)...)
					out = append(out, u.unknownKeys(p, m, compiled, input)...)
					if input != nil { // Otherwise the input is not Chancery's, as in a Gatekeeper template.
						out = append(out, s.absentArguments(u, m, users[m])...)
					}
				}
			}
		}
	}
	return snapshot.SortDiagnostics(out)
}

// users returns the policy packages that evaluate each Rego module, directly or not.
func (u *compileUnit) users() map[*module][]*regoPackage {
	users := map[*module][]*regoPackage{}
	for _, p := range u.packages {
		if p.isPolicy() {
			for _, m := range u.closure(p) {
				users[m] = append(users[m], p)
			}
		}
	}
	return users
}

func (m *module) noEffect(at *ast.Location, message, help string) snapshot.Diagnostic {
	d := m.diagnostic(CodeNoEffect, at, message, help)
	d.Severity = snapshot.Warning
	return d
}

// unevaluatedRules reports rules that look like entry points but are neither that nor used by another rule.
func (u *compileUnit) unevaluatedRules(p *regoPackage, m *module) (out []snapshot.Diagnostic) {
	for _, r := range m.parsed.Rules {
		name := string(headOf(r.Head.Ref()))
		if p.hasEntry[name] || !resemblesEntryPoint(r, p) {
			continue
		}
		if !p.isPolicy() {
			message := fmt.Sprintf("rule %s is never evaluated, because no policy uses package %s", name, p.name)
			help := "rename the package to chancery.route.<name>, chancery.host.<name> or chancery.admission.<name>"
			return []snapshot.Diagnostic{m.noEffect(r.Location, message, help)}
		}
		compiled := u.compiler.GetRulesWithPrefix(m.parsed.Package.Path.Append(ast.StringTerm(name)))
		used := slices.ContainsFunc(compiled, func(c *ast.Rule) bool { return len(u.compiler.Graph.Dependents(c)) > 0 })
		if !used {
			message := fmt.Sprintf("rule %s is never evaluated: it is not an entry point of package %s, and no rule uses it", name, p.name)
			out = append(out, m.noEffect(r.Location, message, "rename it, or use it in another rule"))
		}
	}
	return out
}

// resemblesEntryPoint reports whether the author probably expects the rule to be evaluated. That holds for the names that
// Chancery and other OPA tools evaluate, for a set such as deny_root, and for any set in a policy package.
func resemblesEntryPoint(r *ast.Rule, p *regoPackage) bool {
	if isFunction := len(r.Head.Args) > 0; isFunction {
		return false
	}
	usualNames := []string{"deny", "warn", "mutate", "resolve", "violation", "allow"}
	name := string(headOf(r.Head.Ref()))
	if slices.Contains(usualNames, name) {
		return true
	}
	stem, _, _ := strings.Cut(name, "_")
	return r.Head.RuleKind() == ast.MultiValue && (p.isPolicy() || slices.Contains(usualNames, stem))
}

// missingData reports references to data that neither a rule nor a data file provides.
func (u *compileUnit) missingData(m *module, compiled *ast.Module, hasData func(string, []string) bool) (out []snapshot.Diagnostic) {
	for _, rule := range compiled.Rules {
		ast.WalkTerms(rule, func(t *ast.Term) bool {
			r, ok := t.Value.(ast.Ref)
			if !ok || !r[0].Equal(ast.DefaultRootDocument) {
				return false
			}
			path := constantPrefix(r[1:], len(r))
			// The index and the inventory follow the cluster, so a missing entry may appear later.
			if isWithin(dotted(r), indexPath) || len(path) == 0 {
				return false
			}
			if path[0] == "inventory" {
				path = path[:1]
			}
			hasRule := len(u.compiler.GetRules(r[:len(path)+1])) > 0
			if !hasRule && !hasData(u.tenant, path) {
				message := fmt.Sprintf("data.%s is always undefined: no rule or data file provides it", strings.Join(path, "."))
				out = append(out, m.noEffect(t.Location, message, "correct the name, or load the data with --policies"))
			}
			return false
		})
	}
	return out
}
