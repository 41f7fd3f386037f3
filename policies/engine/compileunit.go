package engine

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/chancery-gateway/chancery/snapshot"
)

// compileOrReuse compiles a tenant's unit, unless a cached one has the same sources.
func (b *builder) compileOrReuse(tenant string) {
	u := b.set.units[tenant]
	var parts []string
	for _, name := range slices.Sorted(maps.Keys(u.packages)) {
		for _, m := range u.packages[name].modules {
			parts = append(parts, fmt.Sprintf("%s %x %d", name, m.digest, m.Line))
		}
		for _, o := range b.byPackage[tenant+" "+name] {
			parts = append(parts, fmt.Sprintf("%s %q", name, o.Spec.Match.Kinds))
		}
	}
	slices.Sort(parts)
	key := strings.Join(parts, "\n")
	last := b.loader.units[tenant]
	if tenant != "" && last != nil && last.previous != nil && last.previous.key == key {
		earlier := last.previous
		last.previous, earlier.previous = nil, last
		last, b.loader.units[tenant] = earlier, earlier
		b.recordLastGood(last.unit)
	}
	if last != nil && last.key == key {
		b.set.units[tenant] = last.unit
		b.report(last.diags...)
		return
	}
	known := len(b.set.Findings)
	b.compileWithFallback(u)
	b.loader.Compiled++
	if last != nil {
		last.previous = nil
	}
	b.loader.units[tenant] = &cachedUnit{key, u, slices.Clone(b.set.Findings[known:]), last}
}

// recordLastGood records the valid packages of a compiled unit as their last known good versions.
func (b *builder) recordLastGood(u *compileUnit) {
	for name, p := range u.packages {
		if p.broken == nil {
			b.loader.lastGood[u.tenant+" "+name] = p.modules
		}
	}
}

// compileWithFallback validates and compiles the packages of a unit. A broken package falls back to its last known good
// version.
func (b *builder) compileWithFallback(u *compileUnit) {
	for _, name := range slices.Sorted(maps.Keys(u.packages)) {
		b.prepare(u, u.packages[name])
	}
	sizes := u.expansion()
	for _, name := range slices.Sorted(maps.Keys(u.packages)) {
		p := u.packages[name]
		if m, at, message := sizes.findOversized(p); message != "" && p.broken == nil {
			d := m.diagnostic(codeTooBig, at, message, "avoid nesting repeated copies of a value")
			p.broken = &d
			b.report(d)
		}
	}
	b.report(u.compile()...)
	b.recordLastGood(u)
	replaced := false
	for _, name := range slices.Sorted(maps.Keys(u.packages)) {
		p, key := u.packages[name], u.tenant+" "+name
		if p.broken == nil {
			continue
		}
		if last := b.loader.lastGood[key]; last != nil && !slices.EqualFunc(last, p.modules, func(a, b *module) bool { return a.digest == b.digest }) {
			d := *p.broken
			d.Severity, d.Code, d.Message = snapshot.Warning, codeLastKnownGood, "the last known good revision of the policy stays active: "+d.Message
			old := &regoPackage{name: name, modules: last}
			if b.prepare(u, old); old.broken == nil {
				b.report(d)
				u.packages[name], replaced = old, true
			}
		}
	}
	if replaced {
		b.report(u.compile()...)
	}
	for _, p := range u.packages {
		all := u.closure(p)
		p.digest = digest(all)
		if p.isPolicy() && u.tenant != "" {
			p.reads = project(p.modules, u.modulesAt)
		}
		for _, r := range p.rules {
			r.reads = new(sync.OnceValue(func() inputReads { return collectReads(r.source, all) }))
		}
	}
}

func (b *builder) prepare(u *compileUnit, p *regoPackage) {
	slices.SortFunc(p.modules, func(a, b *module) int { return strings.Compare(a.File, b.File) })
	if !p.isPolicy() {
		return
	}
	var diags []snapshot.Diagnostic
	if p.meta, diags = parseMetadata(p.modules); len(diags) == 0 {
		p.rules, p.hasEntry, p.instrumented, diags = instrument(p.modules)
	}
	if p.inputs = inputsOf(p.name, p.modules); p.inputs.Compiled() && p.hasEntry["mutate"] {
		diags = append(diags, p.modules[0].diagnostic(codeEntry, p.modules[0].parsed.Package.Location, "route and host policies cannot mutate", "move the rule to a package chancery.admission.<name>"))
	}
	if u.tenant != "" && (p.hasEntry["mutate"] || p.hasEntry["resolve"]) {
		diags = append(diags, p.modules[0].diagnostic(codeTenantMutation, p.modules[0].parsed.Package.Location, "a tenant's package may not mutate or merge", "keep deny and warn only"))
	}
	if len(diags) > 0 {
		b.report(diags...)
		p.broken = &diags[0]
	}
	p.kinds = p.meta.Spec.Match.Kinds
	for _, k := range p.kinds {
		if message, help := misspelledKind(k); message != "" {
			d := p.modules[0].diagnostic(codeKind, p.modules[0].parsed.Package.Location, message, help)
			d.Severity = snapshot.Warning
			b.report(d)
		}
	}
	objects := b.byPackage[u.tenant+" "+p.name]
	if len(p.kinds) == 0 && len(objects) > 0 {
		all := true
		for _, o := range objects {
			all = all && len(o.Spec.Match.Kinds) > 0
			p.kinds = append(p.kinds, o.Spec.Match.Kinds...)
		}
		if !all {
			p.kinds = nil
		}
	}
	slices.Sort(p.kinds)
	p.kinds = slices.Compact(p.kinds)
}

// closure returns the modules of the package and of all packages that it refers to, directly or not.
func (u *compileUnit) closure(p *regoPackage) (out []*module) {
	seen := map[*regoPackage]bool{}
	var visit func(*regoPackage)
	visit = func(current *regoPackage) {
		if seen[current] {
			return
		}
		seen[current] = true
		for _, m := range current.modules {
			for _, to := range m.dataRefs {
				if strings.HasPrefix(to, "chancery.index.") || to == "chancery.index" {
					continue
				}
				for name, other := range u.packages {
					if to == name || strings.HasPrefix(to, name+".") || strings.HasPrefix(name, to+".") {
						visit(other)
					}
				}
			}
			if m.dynamicRef != nil {
				for _, other := range u.packages {
					visit(other)
				}
			}
		}
	}
	visit(p)
	for current := range seen {
		out = append(out, current.modules...)
	}
	return out
}

// modulesAt returns the Rego modules of the packages that a path may refer to, and of their transitive dependencies.
func (u *compileUnit) modulesAt(path string) (out []*module) {
	for name, p := range u.packages {
		if path == name || strings.HasPrefix(path, name+".") || strings.HasPrefix(name, path+".") {
			out = append(out, u.closure(p)...)
		}
	}
	return out
}

// digest hashes Rego modules regardless of their order.
func digest(mods []*module) string {
	var sums []string
	for _, m := range mods {
		sums = append(sums, hex.EncodeToString(m.digest[:]))
	}
	slices.Sort(sums)
	sum := sha256.Sum256([]byte(strings.Join(sums, "\n")))
	return hex.EncodeToString(sum[:])
}
