package rulediff

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/snapshot"
)

func policiesByID(side Side) map[string]*engine.Policy {
	byID := map[string]*engine.Policy{}
	for _, p := range side.Admitter.Policies() {
		byID[p.ID] = p
	}
	return byID
}

func (c *comparison) comparePolicies() {
	old, now := policiesByID(c.old), policiesByID(c.now)
	// A package is a policy of its own until a Policy names it, which then usually has another ID.
	replaced := map[string]*engine.Policy{}
	for id, p := range old {
		if p.Object == nil && now[id] == nil {
			replaced[p.Package] = p
		}
	}
	for _, id := range keysOf(old, now) {
		p := now[id]
		isNew := p != nil && old[id] == nil
		if !isNew || p.Tenant != "" || replaced[p.Package] == nil {
			continue
		}
		defaults := replaced[p.Package]
		change := c.changeOfPolicy(nil, p)
		change.needApproval("it replaces the defaults of package " + p.Package)
		change.Fields = policyFields(defaults, p)
		c.addPolicyEffects(change, id)
		delete(old, defaults.ID)
		delete(now, id)
	}
	for _, id := range keysOf(old, now) {
		c.comparePolicy(old[id], now[id])
	}
}

// comparePolicy compares two policies with one ID. Either may be nil.
func (c *comparison) comparePolicy(old, now *engine.Policy) {
	fields := policyFields(old, now)
	if len(fields) == 0 {
		return
	}
	p := cmp.Or(now, old)
	change := c.changeOfPolicy(old, now)
	change.Fields = fields
	c.addPolicyEffects(change, p.ID)
	changesOthers := slices.ContainsFunc(fields, func(f Field) bool { return f.Name != "enforcement" && f.Name != "onDeny" })
	switch {
	case p.Tenant != "": // A tenant's policy only restricts that tenant.
	case now == nil:
		change.needApproval("policy " + p.ID + " no longer applies")
	case now.Has(engine.Mutate), now.IsMerge(): // Its result can make a violation pass.
		change.needApproval("the policy mutates or merges objects")
	case old == nil:
	case changesOthers:
		change.needApproval("the policy changes in more than enforcement and onDeny")
	case strictness(now) < strictness(old):
		change.needApproval("the policy is enforced less strictly")
	}
}

// changeOfPolicy returns the entry of the Policy object, or else that of the package.
func (c *comparison) changeOfPolicy(old, now *engine.Policy) *Change {
	for _, p := range []*engine.Policy{now, old} {
		if p != nil && p.Object != nil {
			return c.changeOf(p.Object.Ref)
		}
	}
	change := c.named("policy " + cmp.Or(now, old).ID)
	change.Change = kindOfChange(old != nil, now != nil)
	return change
}

func (c *comparison) addPolicyEffects(change *Change, id string) {
	for _, e := range c.effects.byPolicy[id] {
		change.addEffect(e)
	}
}

// policyFields returns the changed fields, with the defaults of METADATA. Either policy may be nil.
func policyFields(old, now *engine.Policy) []Field {
	hasSameRules := old != nil && now != nil && old.RulesDigest == now.RulesDigest && old.RulesDigest != ""
	specOf := func(p *engine.Policy) *api.PolicySpec {
		if p == nil {
			return nil
		}
		spec := p.Spec
		if hasSameRules { // A Policy can name the package that was a policy of its own.
			spec.Rego, spec.Package, spec.Library = "", "", ""
		} else if old != nil && now != nil { // The rules also change with a helper that another Policy shares.
			spec.Rego += p.RulesDigest
		}
		return &spec
	}
	fields := changedFields(specOf(old), specOf(now), "match", "parameters")
	for i, f := range fields {
		if f.Name == "rego" || strings.HasPrefix(f.Name, "parameters") {
			fields[i] = Field{Name: f.Name, IsHidden: true}
		}
	}
	return fields
}

// strictness orders enforcement and onDeny together, because onDeny has no effect on a policy that only warns.
func strictness(p *engine.Policy) int {
	switch spec := p.Spec; {
	case spec.Enforcement == api.EnforceWarn:
		return 1
	case spec.Enforcement != api.EnforceDeny:
		return 0
	case spec.OnDeny == "report":
		return 2
	case spec.KeepsLastGood():
		return 3
	case spec.OnDeny == "" && p.ReadsRequest(): // Only a written "remove" stops the objects whose creation alone is denied.
		return 4
	}
	return 5
}

// compareNamespaces finds the Namespaces whose labels take them out of the match of a platform policy.
func (c *comparison) compareNamespaces() {
	before := policiesByID(c.old)
	old, now := c.oldLabels, c.newLabels
	for _, name := range keysOf(old, now) {
		if c.isRetired(name) || maps.Equal(old[name], now[name]) {
			continue
		}
		for _, p := range c.now.Admitter.Policies() {
			was := before[p.ID]
			if p.Tenant != "" || was == nil {
				continue
			}
			// Both calls use the old match, because a changed match is listed with its policy.
			if was.SelectsNamespace(name, old[name]) && !was.SelectsNamespace(name, now[name]) {
				change := c.changeOf(snapshot.Ref{Kind: snapshot.KindNamespace.Kind, Name: name})
				change.needApproval("its labels take it out of the match of policy " + p.ID)
				change.Fields = changedFields(map[string]any{"labels": old[name]}, map[string]any{"labels": now[name]}, "labels")
			}
		}
	}
}

// isRetired reports whether the edit deletes a Namespace and leaves no route there. Routes in another repository cannot
// escape a selector that way: they are deleted with the Namespace, which otherwise keeps its labels. Those of an unrendered release
// can, because its deployer may create the Namespace again.
func (c *comparison) isRetired(namespace string) bool {
	_, existed := c.oldLabels[namespace]
	_, exists := c.newLabels[namespace]
	return existed && !exists && !c.hasRoutes[namespace] && !c.now.UncheckedNamespaces[namespace]
}

func namespaceLabels(side Side) map[string]map[string]string {
	labels := map[string]map[string]string{}
	for o := range side.Objects.List(snapshot.KindNamespace) {
		if !o.Assumed && o.Parent == nil { // An annotation cannot label a namespace.
			labels[o.Name] = map[string]string{}
			maps.Copy(labels[o.Name], o.Labels)
		}
	}
	return labels
}
