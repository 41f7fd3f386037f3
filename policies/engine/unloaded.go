package engine

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/open-policy-agent/opa/v1/ast"

	"github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/snapshot"
	kinds "github.com/chancery-gateway/chancery/snapshot/api"
)

// RegoVersion returns the version of the language in which the Rego module is written.
func (m *Module) RegoVersion() ast.RegoVersion {
	switch {
	case m.RegoV0:
		return ast.RegoV0
	case m.RegoV2:
		return ast.RegoV2
	}
	return ast.RegoV1
}

var packageLine = regexp.MustCompile(`(?m)^[ \t]*package[ \t].*$`)

// parseHeader parses a Rego module up to its package line. It returns the package name, or "", and the readable METADATA.
func parseHeader(m Module) (string, *Meta) {
	at := packageLine.FindIndex(m.Text)
	if at == nil {
		return "", &Meta{}
	}
	// If the METADATA before it is invalid, the package line alone still has the name.
	withMetadata, lineOnly := m.Text[:at[1]], m.Text[at[0]:at[1]]
	for _, text := range [][]byte{withMetadata, lineOnly} {
		m.Text = text
		if parsed, _ := parse(&m); parsed != nil {
			meta, _ := parseMetadata([]*module{parsed})
			return parsed.pkg, meta
		}
	}
	return "", &Meta{}
}

// PackageError returns the syntax error of a Rego module that has no readable package line, or nil. Such a file could hold any policy.
func (m *Module) PackageError() *snapshot.Diagnostic {
	if name, _ := parseHeader(*m); name != "" || m.IsTest() {
		return nil
	}
	if parsed, diags := parse(m); parsed == nil {
		return &diags[0]
	}
	return nil
}

// failClosed adds a broken policy in place of a file that did not load, so that the objects it matches are not admitted unchecked.
func (b *builder) failClosed(m *Module, cause *snapshot.Diagnostic) {
	name, meta := parseHeader(*m)
	p := &Policy{
		ID:      m.File,
		Package: name,
		Meta:    meta,
		Spec:    specWithDefaults(api.PolicySpec{}, meta.Spec),
		Broken:  cause,
		selects: m.Selects,
	}
	if m.Generated {
		p.ID = cmp.Or(meta.ID, p.ID)
	}
	b.unloaded = append(b.unloaded, p)
}

// placeholders returns the broken policies that replace unloaded files and sources.
func (b *builder) placeholders() (out []*Policy) {
	for _, p := range b.unloaded {
		if !mayDenyObjects(p.Package) && !p.IsMerge() {
			continue // see brokenDependency
		}
		// A Policy object that names a missing package fails closed itself, with its own match.
		platform := b.set.units[""]
		isPartlyLoaded := platform != nil && platform.packages[p.Package] != nil
		hasPolicyObject := len(b.byPackage[ownedName("", p.Package)]) > 0
		if !hasPolicyObject || isPartlyLoaded {
			out = append(out, p)
		}
	}
	if d := b.in.Incomplete; d != nil {
		id := cmp.Or(d.Position.File, "--policies")
		out = append(out, &Policy{ID: id, Meta: &Meta{}, Spec: api.PolicySpec{Enforcement: api.EnforceDeny}, Broken: d})
	}
	return out
}

// mayDenyObjects reports whether a package with this name can be a policy that denies. Package main is that of conftest.
func mayDenyObjects(name string) bool {
	if strings.HasPrefix(name, libRoot) || strings.HasPrefix(name, mergeRoot) {
		return false
	}
	return name == "main" || strings.HasPrefix(name, "chancery.")
}

// brokenDependency returns the error of a package that p refers to, or nil. The rules of such a package are undefined, so p would
// deny nothing.
func (b *builder) brokenDependency(u *compileUnit, p *regoPackage) *snapshot.Diagnostic {
	var causes []*snapshot.Diagnostic
	for _, m := range u.closure(p) {
		if other := u.packages[m.pkg]; other != nil && other.broken != nil {
			causes = append(causes, other.broken)
		}
		for _, missing := range b.unloaded {
			platformNeedsIt := u.tenant == "" && m.refersTo(missing.Package)
			tenantNeedsIt := u.isImported(missing.Package) && m.usesPackage(missing.Package)
			if platformNeedsIt || tenantNeedsIt {
				causes = append(causes, missing.Broken)
			}
		}
	}
	if len(causes) == 0 {
		return nil
	}
	return slices.MinFunc(causes, func(x, y *snapshot.Diagnostic) int { return x.Compare(*y) })
}

// inferMatch completes a Policy whose rules did not load with the package and METADATA of the rules that it most likely refers
// to.
func (b *builder) inferMatch(p *Policy) {
	mods := []Module{{File: p.ID, Text: []byte(p.Spec.Rego)}}
	for _, name := range b.in.LibraryNames {
		if p.Spec.Library != "" && kinds.DidYouMean(p.Spec.Library, []string{name}) != "" {
			mods, _ = b.in.Library(name)
		}
	}
	if len(mods) == 0 {
		return
	}
	name, meta := parseHeader(mods[0])
	p.Spec = specWithDefaults(p.Spec, meta.Spec)
	if p.Tenant == "" {
		p.Package = name
	}
}

// Kept returns the warning that the last accepted version of a policy object or source is enforced because of the error d.
func Kept(d snapshot.Diagnostic) snapshot.Diagnostic {
	d.Severity, d.Code = snapshot.Warning, CodeLastKnownGood
	d.Message = "the last accepted version stays active"
	d.Help, d.Document = "", ""
	return d
}

// DependsOnMatch reports whether the policy failed its type check without naming any kinds. A Policy object from another source
// can supply them.
func (p *Policy) DependsOnMatch() bool {
	failsOnObjectField := p.Broken != nil && p.Broken.Code == codeTypes && strings.Contains(p.Broken.Message, "input.object")
	return failsOnObjectField && p.Object == nil && len(p.Spec.Match.Kinds) == 0
}

// CodeIncomplete reports a file of a policy source that cannot be decoded.
var CodeIncomplete = snapshot.Notice.Code("CH-POLICY-084", "Invalid file in a policy source",
	"A YAML or JSON file in --policies cannot be decoded, so policies or their data may be missing; or a Gatekeeper constraint or its template is invalid.", "Correct the file.")
