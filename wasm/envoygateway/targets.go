package main

import (
	"cmp"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/wasm/sdk"
)

// target is an object of the Gateway API, or one of its rules or listeners. Its JSON is an entry of targetRefs.
type target struct {
	Group     string `json:"group"`
	Kind      string `json:"kind"`
	Namespace string `json:"-"`
	Name      string `json:"name"`
	Section   string `json:"sectionName,omitempty"`
}

func (t target) isRoute() bool { return strings.HasSuffix(t.Kind, "Route") }

func (t target) whole() target { return t.section("") }

func (t target) section(name string) target {
	t.Section = name
	return t
}

// readTargets resolves selectors to names, because a RoutePolicy's selector has another precedence, and cannot select a Gateway.
func (p *policy) readTargets(x *index) (targets []target) {
	refs := p.spec.At("targetRefs").List()
	if ref := p.spec.At("targetRef"); ref.IsSet() {
		if len(refs) > 0 {
			p.unsupported(p.spec.At("targetRefs"), "targetRef is set too", "list all targets in targetRefs")
		}
		refs = []*sdk.Field{ref}
	}
	for _, ref := range refs {
		t := target{groupGatewayAPI, p.targetKind(ref), p.Namespace, p.required(ref.At("name")), ref.At("sectionName").Text()}
		// Early versions of the API had a namespace, which had to be the policy's.
		isLocal := p.oneOf(ref.At("namespace"), p.Namespace) != ""
		if isLocal && t.Kind != "" && t.Name != "" {
			targets = append(targets, t)
		}
	}
	selectors := p.spec.At("targetSelectors").List()
	for _, selector := range selectors {
		targets = append(targets, p.selected(selector, x)...)
	}
	if len(refs)+len(selectors) == 0 {
		p.unsupported(p.spec.At("targetRefs"), "the policy names no target", "write a list in targetRefs or targetSelectors")
	}
	for _, name := range bindingFields {
		p.reportUnread(p.spec.At(name))
	}
	seen := map[target]bool{}
	return slices.DeleteFunc(targets, func(t target) bool {
		isDuplicate := seen[t]
		seen[t] = true
		return isDuplicate
	})
}

// bindingFields decide where a policy applies, and are never merged.
var bindingFields = []string{"targetRef", "targetRefs", "targetSelectors", "mergeType"}

// targetKind returns "" for a kind that the translation cannot target.
func (p *policy) targetKind(ref *sdk.Field) string {
	table, kind := tables[p.Kind], ref.At("kind")
	if lists(table.ignoredTargets, kind.Text()) {
		markRead(ref.At("group"))
		p.warn(kind, "not applied: the policy has no effect on a "+kind.Text(), "target Gateways or HTTP routes, or write a RoutePolicy")
		return ""
	}
	p.oneOf(ref.At("group"), groupGatewayAPI)
	if p.required(kind) == "" {
		return ""
	}
	return p.oneOf(kind, strings.Fields(table.targets)...)
}

func (p *policy) selected(selector *sdk.Field, x *index) (targets []target) {
	kind := p.targetKind(selector)
	requirements := p.labelRequirements(selector)
	namespaces := selector.At("namespaces")
	if from := cmp.Or(namespaces.At("from").Text(), "Same"); from != "Same" {
		p.unsupported(namespaces, "a translated policy cannot select routes of other namespaces",
			"copy the policy to each namespace, or replace it with a RoutePolicy in a platform namespace that has a namespaceSelector")
		if from != "All" {
			return nil // The policy's own namespace may not be selected.
		}
	}
	for _, candidate := range x.list(kind, p.Namespace) {
		labels := candidate.labels()
		if !slices.ContainsFunc(requirements, func(r labelRequirement) bool { return !r.matches(labels) }) {
			targets = append(targets, target{groupGatewayAPI, kind, p.Namespace, candidate.Name, ""})
		}
	}
	return targets
}

type labelRequirement struct {
	key, operator string
	values        []string
}

func (p *policy) labelRequirements(selector *sdk.Field) (all []labelRequirement) {
	labels := selector.At("matchLabels")
	for _, key := range labels.Keys() {
		all = append(all, labelRequirement{key, "In", []string{labels.At(key).Text()}})
	}
	for _, e := range selector.At("matchExpressions").List() {
		r := labelRequirement{key: p.required(e.At("key")), values: texts(e.At("values"))}
		r.operator = p.oneOf(e.At("operator"), "In", "NotIn", "Exists", "DoesNotExist")
		needsValues := r.operator == "In" || r.operator == "NotIn"
		if needsValues != (len(r.values) > 0) {
			p.unsupported(e, "the values do not fit the operator", "set values for In and NotIn, and for no other operator")
			r.operator = ""
		}
		all = append(all, r)
	}
	return all
}

func (r labelRequirement) matches(labels map[string]string) bool {
	value, exists := labels[r.key]
	isListed := exists && slices.Contains(r.values, value)
	switch r.operator {
	case "In":
		return isListed
	case "NotIn":
		return !isListed
	case "Exists":
		return exists
	case "DoesNotExist":
		return !exists
	}
	return false
}
