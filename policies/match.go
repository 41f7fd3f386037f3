package policies

import (
	"encoding/json"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/labels"

	"github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/snapshot"
	kinds "github.com/chancery-gateway/chancery/snapshot/api"
)

// matches reports whether a policy's spec.match selects an object of the tenant.
func (ps *policyState) matches(m *api.Match, o *snapshot.Object, tenant string) bool {
	takes := func(o *snapshot.Object, tenant string) bool {
		return !o.Assumed && m.Takes(o, tenant) && m.TakesNamespace(o, ps.labels[o.Namespace])
	}
	if takes(o, tenant) {
		return true
	}
	// An embedded object can name any namespace, so the policies for its author's namespace select it too.
	author := o.Root().Namespace
	if author == o.Namespace || author == "" {
		return false
	}
	asAuthor := *o
	asAuthor.Namespace = author
	return takes(&asAuthor, ps.tenancy.Name(author))
}

// matchesSource reports whether the match selects a generated object once the kind and labels of its custom object count too.
func (ps *policyState) matchesSource(m *api.Match, o *snapshot.Object, tenant string) bool {
	source := kinds.SourceOf(o)
	if source == o {
		return false
	}
	// The namespace stays, or excludedNamespaces would not cover the routes of a cluster-scoped object.
	combined := *o
	combined.Labels = labels.Merge(o.Labels, source.Labels)
	if m.TakesKind(source.GroupKind()) {
		combined.Group, combined.Kind = source.Group, source.Kind
	}
	return ps.matches(m, &combined, tenant)
}

// onlyBySource reports whether the policy is in bySource. It takes an ID, because a cached result can be from an earlier set.
func (sel *policySelection) onlyBySource(id string) bool {
	return slices.ContainsFunc(sel.bySource, func(p *engine.Policy) bool { return p.ID == id })
}

// MayMatch reports whether an active policy applies to an object, provided that its namespaceSelector selects the object's Namespace.
func (a *Admitter) MayMatch(p *engine.Policy, o *snapshot.Object) bool {
	ps := a.state
	tenant := ps.tenancy.Name(o.Namespace)
	ofOtherTenant := p.Tenant != "" && p.Tenant != tenant
	if ofOtherTenant || ps.enforcement(p) == "" || !suppliesInput(o, p.Inputs) {
		return false
	}
	match := p.Spec.Match
	match.NamespaceSelector = nil
	bySource := p.Inputs.Compiled() && ps.matchesSource(&match, o, tenant)
	return bySource || ps.matches(&match, o, tenant)
}

// WhySkipped returns the reason why an active policy was not evaluated on an object.
func (a *Admitter) WhySkipped(p *engine.Policy, o *snapshot.Object) string {
	ps := a.state
	switch {
	case !Judged(o.GroupKind()):
		return "policies do not receive the kind " + o.Kind
	case ps.enforcement(p) == "":
		return fmt.Sprintf("points is %s, without %q", compactJSON(p.Spec.Points), ps.point)
	case p.Tenant != "" && p.Tenant != ps.tenancy.Name(o.Namespace):
		return "it applies only to tenant " + p.Tenant
	}
	if part := ps.unmatchedPart(p, o); part != "" {
		return part
	}
	switch {
	case p.IsMerge() && ps.isOff(p):
		return "it has an error, so it is off"
	case p.IsMerge():
		return "it is a merge policy, and the object has no claim"
	case p.Inputs.Routes:
		return "it evaluates routes, and none was compiled from this object"
	case p.Inputs.Hosts:
		return "it evaluates hosts, and none was compiled from this object"
	}
	return "its match does not select the object"
}

// unmatchedPart describes the first field of the policy's match that does not select the object, or returns "".
func (ps *policyState) unmatchedPart(p *engine.Policy, o *snapshot.Object) string {
	tenant := ps.tenancy.Name(o.Namespace)
	found := map[string]any{
		"kinds":              o.GroupKind().String(),
		"namespaces":         o.Namespace,
		"excludedNamespaces": o.Namespace,
		"namespaceSelector":  nonNilMap(ps.labels[o.Namespace]),
		"labels":             nonNilMap(o.Labels),
		"tenants":            tenant,
	}
	for _, key := range matchKeys(&p.Spec.Match) {
		if !ps.matchesKey(p, &key, o, tenant) {
			return fmt.Sprintf("match.%s is %s, found %s", key.name, compactJSON(key.value), compactJSON(found[key.name]))
		}
	}
	return ""
}

// matchKey is one key of a match. alone is a match with only that key.
type matchKey struct {
	name  string
	alone api.Match
	value any
}

func matchKeys(m *api.Match) []matchKey {
	return []matchKey{
		{"kinds", api.Match{Kinds: m.Kinds}, m.Kinds},
		{"namespaces", api.Match{Namespaces: m.Namespaces}, m.Namespaces},
		{"excludedNamespaces", api.Match{ExcludedNamespaces: m.ExcludedNamespaces}, m.ExcludedNamespaces},
		{"namespaceSelector", api.Match{NamespaceSelector: m.NamespaceSelector}, m.NamespaceSelector},
		{"labels", api.Match{Labels: m.Labels}, m.Labels},
		{"tenants", api.Match{Tenants: m.Tenants}, m.Tenants},
	}
}

// matchesKey reports whether one key of the policy's match selects an object of the tenant.
func (ps *policyState) matchesKey(p *engine.Policy, key *matchKey, o *snapshot.Object, tenant string) bool {
	bySource := p.Inputs.Compiled() && ps.matchesSource(&key.alone, o, tenant)
	return bySource || ps.matches(&key.alone, o, tenant)
}

func compactJSON(v any) []byte {
	text, _ := json.Marshal(v) // only strings and collections of them
	return text
}
