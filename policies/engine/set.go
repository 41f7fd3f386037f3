package engine

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/open-policy-agent/opa/v1/version"

	"github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
)

// Input holds the sources of a Set.
type Input struct {
	// Modules are the platform's files. Each admission package among them that no Policy names is a policy of its own.
	Modules []Module
	// Policies are the Policy objects.
	Policies []*api.Policy
	// Owner returns the tenant that owns a Policy object, or "" for the platform. ok is false if its namespace may not define
	// policies.
	Owner func(o *snapshot.Object) (tenant string, ok bool)
	// MaxPolicies is how many policies a tenant may have.
	MaxPolicies func(tenant string) int
	// Library returns the Rego module of a library policy, followed by its dependencies.
	Library func(name string) ([]Module, bool)
	// Data is the digest of the data that came with the modules.
	Data string
	// LibraryNames are the names that Library accepts.
	LibraryNames []string
	// Incomplete, if set, is the reason why unknown policies may be missing. Every object then fails closed.
	Incomplete *snapshot.Diagnostic
	// NoFallback leaves a broken package broken, instead of replacing it with the last one that this Loader compiled.
	NoFallback bool
}

// Set is an immutable set of compiled policies. It is safe for concurrent use.
type Set struct {
	// Policies are all instances, those of the platform first, then by priority (highest first) and id.
	Policies []*Policy
	// Digest identifies everything other than the input that a decision depends on.
	Digest   string
	Findings []snapshot.Diagnostic

	units map[string]*compileUnit
}

// Loader builds sets. Between loads, it caches parsed Rego modules, compiled units and the last known good version of each
// package. It is not safe for concurrent use.
type Loader struct {
	parsed   map[[32]byte]*module
	lastGood map[string][]*module   // "tenant package" → modules
	stats    map[string]*Stats      // by tenant, id and revision
	files    map[string]*module     // the last version that parsed
	units    map[string]*cachedUnit // by tenant
	// Compiled is the number of units that were compiled: the platform's, and one for each tenant.
	Compiled int
}

// cachedUnit is a unit of the last set with its diagnostics. key identifies its sources.
type cachedUnit struct {
	key   string
	unit  *compileUnit
	diags []snapshot.Diagnostic
	// previous is the unit that this one replaced. While a Policy is invalid, loads alternate between it and its previous
	// version.
	previous *cachedUnit
}

// NewLoader returns a loader with empty caches.
func NewLoader() *Loader {
	return &Loader{parsed: map[[32]byte]*module{}, lastGood: map[string][]*module{}, stats: map[string]*Stats{}, files: map[string]*module{}, units: map[string]*cachedUnit{}}
}

// Load builds a set. Errors are reported in its Findings, and the valid policies are active.
func (l *Loader) Load(in Input) *Set {
	if in.NoFallback {
		clear(l.lastGood)
		clear(l.files)
	}
	b := &builder{loader: l, in: in, set: &Set{units: map[string]*compileUnit{}}, used: map[[32]byte]*module{}, files: map[string]*module{}, packageOf: map[*api.Policy]string{}, byPackage: map[string][]*api.Policy{}}
	b.collect()
	for _, tenant := range slices.Sorted(maps.Keys(b.set.units)) {
		b.compileOrReuse(tenant)
	}
	maps.DeleteFunc(l.units, func(tenant string, _ *cachedUnit) bool { return b.set.units[tenant] == nil })
	b.buildPolicies()
	b.set.Digest = b.digest()
	b.set.Findings = snapshot.SortDiagnostics(b.set.Findings)
	l.cacheParsed(b.used)
	l.files = b.files
	return b.set
}

// cacheParsed caches the parsed Rego modules of this set. It keeps those of earlier sets while they are few, so that a
// rollback needs no parsing.
func (l *Loader) cacheParsed(used map[[32]byte]*module) {
	if len(l.parsed) > 4*len(used)+100 {
		l.parsed = used
		return
	}
	maps.Copy(l.parsed, used)
}

// builder holds the state of one Load.
type builder struct {
	loader      *Loader
	in          Input
	set         *Set
	used        map[[32]byte]*module
	files       map[string]*module
	packageOf   map[*api.Policy]string   // the package of each Policy object
	byPackage   map[string][]*api.Policy // "tenant package" → objects
	tenants     map[*api.Policy]string   // owners
	policyCount map[string]int           // policies by tenant
	unparsed    map[*api.Policy]*snapshot.Diagnostic
	unloaded    []*Policy
	// compileSteps is the cost of each tenant's modules so far.
	compileSteps map[string]int64
	// advisory is set while the modules of policies that are not enforced are added.
	advisory bool
}

// advisoryRank returns 1 for a policy that never denies, and 0 otherwise. It is a sort key.
func advisoryRank(s *api.PolicySpec) int {
	if cmp.Or(s.Enforcement, api.EnforceDeny) == api.EnforceDeny {
		return 0
	}
	return 1
}

func (b *builder) report(ds ...snapshot.Diagnostic) { b.set.Findings = append(b.set.Findings, ds...) }

// collect parses every module and puts it into its unit.
func (b *builder) collect() {
	b.tenants, b.policyCount, b.unparsed = map[*api.Policy]string{}, map[string]int{}, map[*api.Policy]*snapshot.Diagnostic{}
	b.compileSteps = map[string]int64{}
	if len(b.in.Modules) > maxModules {
		b.report(b.in.Modules[0].diagnostic(codeTooBig, nil, fmt.Sprintf("%d modules", len(b.in.Modules)), fmt.Sprintf("the limit is %d", maxModules)))
		b.in.Modules = b.in.Modules[:maxModules]
	}
	for i := range b.in.Modules {
		if m := &b.in.Modules[i]; m.Broken != nil {
			b.report(*m.Broken)
			b.failClosed(m, m.Broken)
		} else if !m.IsTest() {
			if _, failed := b.add(m); failed != nil {
				b.failClosed(m, failed)
			}
		}
	}
	library := map[string]string{} // package by file
	// Enforced policies come first, so that the others cannot take their package or their place in a tenant's limit.
	for _, p := range slices.SortedStableFunc(slices.Values(b.in.Policies), func(x, y *api.Policy) int { return advisoryRank(&x.Spec) - advisoryRank(&y.Spec) }) {
		b.advisory = advisoryRank(&p.Spec) > 0
		tenant, ok := b.in.Owner(p.Object)
		if !ok {
			b.report(p.Object.About(snapshot.Error, codeNamespace, "metadata.namespace",
				fmt.Sprintf("namespace %q is not authorized to define policies", p.Object.Root().Namespace), codeNamespace.Cure))
			continue
		}
		if b.policyCount[tenant]++; tenant != "" && b.policyCount[tenant] > b.in.MaxPolicies(tenant) {
			b.report(p.Object.About(snapshot.Error, codeTooBig, "", fmt.Sprintf("tenant %s has more than %d policies", tenant, b.in.MaxPolicies(tenant)), "remove a Policy, or raise spec.maxPolicies of the Tenant"))
			continue
		}
		b.tenants[p] = tenant
		for i, k := range p.Spec.Match.Kinds {
			if message, help := misspelledKind(k); message != "" {
				b.report(p.Object.About(snapshot.Warning, codeKind, fmt.Sprintf("spec.match.kinds[%d]", i), message, help))
			}
		}
		switch {
		case p.Spec.Rego != "":
			m := Module{File: inlineName(p.Object), Text: []byte(p.Spec.Rego), Line: inlineLine(p.Object), Tenant: tenant, Object: p.Object}
			if parsed, failed := b.add(&m); parsed != nil {
				b.packageOf[p] = parsed.pkg
			} else {
				b.unparsed[p] = failed
			}
		case p.Spec.Library != "":
			mods, ok := b.in.Library(p.Spec.Library)
			if !ok || tenant != "" {
				d := p.Object.About(snapshot.Error, codeMissingPackage, "spec.library", fmt.Sprintf("the library has no policy %q", p.Spec.Library), "`chancery policy docs` lists them")
				if tenant != "" {
					d.Message, d.Help = "a tenant's Policy cannot use spec.library", "write the rule in spec.rego, or use a platform Policy with match.tenants"
				}
				b.report(d)
				b.unparsed[p] = &d
				continue
			}
			for i := range mods {
				if library[mods[i].File] == "" {
					if parsed, _ := b.add(&mods[i]); parsed != nil {
						library[mods[i].File] = parsed.pkg
					}
				}
			}
			b.packageOf[p] = library[mods[0].File]
		case p.Spec.Package == "":
			b.unparsed[p] = p.Invalid
		default:
			b.packageOf[p] = p.Spec.Package
		}
		if name := b.packageOf[p]; name != "" {
			key := tenant + " " + name
			b.byPackage[key] = append(b.byPackage[key], p)
		}
	}
}

func inlineName(o *snapshot.Object) string {
	file := o.Source.Position.File
	if o.Parent != nil && file == "" {
		file = o.Parent.Source.Position.File
	}
	return cmp.Or(file, "object") + "#" + o.Ref.String()
}

// inlineLine is the line of "rego: |", before the first line of the text.
func inlineLine(o *snapshot.Object) int {
	d := o.About(snapshot.Error, codeSyntax, "spec.rego", "", "")
	manifest.Resolve(o.Source, &d)
	return d.Position.Line
}

func parseKey(m *Module) [sha256.Size]byte {
	return sha256.Sum256([]byte(m.Tenant + "\x00" + m.File + "\x00" + fmt.Sprint(m.Line, m.RegoV0) + "\x00" + string(m.Text)))
}

// add parses a Rego module and adds it to its unit. If it is invalid, add returns nil and the first error.
func (b *builder) add(m *Module) (*module, *snapshot.Diagnostic) {
	key := parseKey(m)
	parsed := b.loader.parsed[key]
	if parsed == nil {
		var diags []snapshot.Diagnostic
		if parsed, diags = parse(m); parsed == nil {
			b.report(diags...)
			last := b.loader.files[m.Tenant+" "+m.File]
			if last == nil {
				return nil, &diags[0]
			}
			warning := diags[0]
			warning.Severity, warning.Code, warning.Message = snapshot.Warning, codeLastKnownGood, "the last known good revision of the Rego module stays active"
			b.report(warning)
			m, parsed = last.Module, last
			key = parseKey(m)
		}
	}
	parsed.Module = m
	b.files[m.Tenant+" "+m.File] = parsed
	b.used[key] = parsed
	message, help := parsed.validatePackage()
	var diags []snapshot.Diagnostic
	if message != "" {
		diags = append(diags, m.diagnostic(codePackage, parsed.parsed.Package.Location, message, help))
	}
	if m.Tenant != "" {
		diags = append(diags, parsed.foreignReferences()...)
	}
	if total := b.compileSteps[m.Tenant] + parsed.compileSteps; total > tenantCompileSteps {
		diags = append(diags, m.diagnostic(codeTooBig, nil, fmt.Sprintf("compiling the Rego of tenant %s would take %d steps, %d of them for this policy; the limit is %d", m.Tenant, total, parsed.compileSteps, tenantCompileSteps),
			"remove rules, split long rule bodies, or nest fewer comprehensions"))
	}
	if len(diags) > 0 {
		b.report(diags...)
		return nil, &diags[0]
	}
	b.compileSteps[m.Tenant] += parsed.compileSteps
	u := b.set.units[m.Tenant]
	if u == nil {
		u = &compileUnit{tenant: m.Tenant, packages: map[string]*regoPackage{}}
		b.set.units[m.Tenant] = u
	}
	p := u.packages[parsed.pkg]
	if p == nil {
		p = &regoPackage{name: parsed.pkg}
		u.packages[parsed.pkg] = p
	}
	if b.advisory && p.enforced && m.Object != nil {
		d := m.diagnostic(codePackage, parsed.parsed.Package.Location, fmt.Sprintf("package %s belongs to another policy, which would enforce these rules", parsed.pkg), "rename the package")
		b.report(d)
		return nil, &d
	}
	p.modules, p.enforced = append(p.modules, parsed), p.enforced || !b.advisory
	return parsed, nil
}

// buildPolicies fills Set.Policies.
func (b *builder) buildPolicies() {
	all := b.placeholders()
	for _, o := range b.in.Policies {
		if tenant, ok := b.tenants[o]; ok {
			if p := b.buildPolicy(o, tenant); p != nil {
				all = append(all, p)
			}
		}
	}
	if u := b.set.units[""]; u != nil {
		for _, name := range slices.Sorted(maps.Keys(u.packages)) {
			p := u.packages[name]
			if !p.isPolicy() || len(b.byPackage[" "+name]) > 0 {
				continue
			}
			policy := &Policy{Package: name, Meta: p.meta, ID: cmp.Or(p.meta.ID, name[strings.LastIndexByte(name, '.')+1:]), Spec: specWithDefaults(api.PolicySpec{}, p.meta.Spec)}
			all = append(all, b.bind(policy, p))
		}
	}
	slices.SortStableFunc(all, func(a, b *Policy) int {
		return cmp.Or(strings.Compare(a.Tenant, b.Tenant), cmp.Compare(b.Spec.Priority, a.Spec.Priority), strings.Compare(a.ID, b.ID))
	})
	ids, stats := map[string]bool{}, map[string]*Stats{}
	for _, p := range all {
		key := p.Tenant + " " + p.ID
		displaces := advisoryRank(&p.Spec) > 0 && slices.ContainsFunc(all, func(o *Policy) bool { return o.ID == p.ID && advisoryRank(&o.Spec) == 0 })
		if ids[key] || displaces {
			b.report(duplicateID(p, all))
			continue
		}
		ids[key] = true
		if p.modules == nil { // the rules did not load
			p.Inputs = inputsOf(p.Package, nil)
		}
		key += "@" + p.Revision
		if p.Stats = b.loader.stats[key]; p.Stats == nil {
			p.Stats = &Stats{}
		}
		stats[key] = p.Stats
		b.set.Policies = append(b.set.Policies, p)
	}
	b.loader.stats = stats
}

func (b *builder) buildPolicy(o *api.Policy, tenant string) *Policy {
	p := &Policy{ID: o.Object.Name, Tenant: tenant, Object: o.Object, Spec: o.Spec, Package: b.packageOf[o], Meta: &Meta{}, Broken: o.Invalid}
	if tenant != "" {
		p.ID = tenant + "/" + o.Object.Name
	}
	if d := b.unparsed[o]; d != nil {
		p.Broken = d
		b.inferMatch(p)
		return p
	}
	u := b.set.units[tenant]
	if u == nil || u.packages[p.Package] == nil {
		if o.Spec.Library != "" {
			return nil // reported
		}
		d := o.Object.About(snapshot.Error, codeMissingPackage, "spec.package", fmt.Sprintf("no Rego module of package %q was loaded", p.Package), "load it with --policies")
		b.report(d)
		p.Broken = &d
		return p
	}
	pkg := u.packages[p.Package]
	if !pkg.isPolicy() {
		d := o.Object.About(snapshot.Error, codePackage, "spec.package", fmt.Sprintf("package %q holds no policy", p.Package), "name a package below chancery.route, chancery.host, chancery.admission or chancery.merge")
		b.report(d)
		p.Broken = &d
		return p
	}
	p.Meta = pkg.meta
	p.Spec = specWithDefaults(o.Spec, pkg.meta.Spec)
	return b.bind(p, pkg)
}

// bind completes a policy with the rules of its package.
func (b *builder) bind(p *Policy, pkg *regoPackage) *Policy {
	p.Rules, p.hasEntry, p.Broken = pkg.rules, pkg.hasEntry, cmp.Or(p.Broken, pkg.broken, b.brokenDependency(b.set.units[p.Tenant], pkg))
	p.modules, p.reads, p.Inputs, p.selects = pkg.modules, pkg.reads, pkg.inputs, pkg.modules[0].Selects
	if d := p.resolveParameters(pkg.digest); d != nil && p.Broken == nil {
		b.report(*d)
		p.Broken = d
	}
	return p
}

func (b *builder) digest() string {
	h := sha256.New()
	fmt.Fprintln(h, ProfileDigest(), version.Version, b.in.Data)
	for _, p := range b.set.Policies {
		fmt.Fprintln(h, p.Tenant, p.ID, p.Revision, p.Broken != nil)
	}
	return hex.EncodeToString(h.Sum(nil)[:16])
}
