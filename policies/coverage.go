package policies

import (
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/snapshot"
	kinds "github.com/chancery-gateway/chancery/snapshot/api"
)

// This file reports which objects a policy covers, and why it covers none.

var codeEmptyMatch = snapshot.Notice.Code("CH-POLICY-120", "Policy matches no object",
	"The policy's match selects none of the present objects, so its rules check nothing. "+
		"For a tenant's Policy, only that tenant's objects count.",
	"Correct the key of match that the message names. No action is needed if the objects are created later.")

// Evaluates reports whether an active policy is valid, is not quarantined, and runs at this enforcement point.
func (a *Admitter) Evaluates(p *engine.Policy) bool {
	return p.Broken == nil && !p.Quarantined() && a.state.enforcement(p) != ""
}

// Decisions is a cheaper form of Verdicts. The decisions have no Inputs and no order.
func (a *Admitter) Decisions() iter.Seq[*Verdict] {
	return func(yield func(*Verdict) bool) {
		for ref, e := range a.objects {
			if !e.object.Assumed && !yield(a.verdictWithoutInputs(ref)) {
				return
			}
		}
	}
}

// EmptyMatches returns a note, by policy ID, for each of these active policies whose match selects no object.
func (a *Admitter) EmptyMatches(policies ...*engine.Policy) map[string]snapshot.Diagnostic {
	if len(policies) == 0 {
		return nil
	}
	// A tenant reads the note about its Policy, which must not reveal the namespaces and labels of others.
	visibleTo := map[string][]*objectState{}
	for _, e := range a.objects {
		visibleTo[""] = append(visibleTo[""], e)
		if tenant := e.selection.owner; tenant != "" {
			visibleTo[tenant] = append(visibleTo[tenant], e)
		}
	}
	notes := map[string]snapshot.Diagnostic{}
	for _, p := range policies {
		if p.Broken != nil {
			continue
		}
		if note := a.emptyMatch(p, visibleTo[p.Tenant]); note != nil {
			notes[p.ID] = *note
		}
	}
	return notes
}

// emptyMatch applies one key of the match after another, and names the key that excludes the last objects.
func (a *Admitter) emptyMatch(p *engine.Policy, visible []*objectState) *snapshot.Diagnostic {
	note := func(path, reason, help string) *snapshot.Diagnostic {
		d := p.About(codeEmptyMatch, path, "the policy matches no object: "+reason, help)
		d.Severity = snapshot.Info
		return &d
	}
	left := slices.DeleteFunc(slices.Clone(visible), func(e *objectState) bool { return !a.canReceive(p, e.object) })
	if len(left) == 0 {
		return note("", "there is none that its rules can evaluate", "no action is needed if the objects are created later")
	}
	for _, key := range matchKeys(&p.Spec.Match) {
		selected := slices.DeleteFunc(slices.Clone(left), func(e *objectState) bool { return !a.state.keySelects(p, &key, e) })
		if len(selected) == 0 {
			reason := fmt.Sprintf("match.%s is %s, which excludes everything", key.name, compactJSON(key.value))
			return note("spec.match."+key.name, reason, a.state.suggestMatch(&key.alone, left))
		}
		left = selected
	}
	return nil
}

// keySelects reports whether one key of the policy's match selects the version of an object that the policy receives.
func (ps *policyState) keySelects(p *engine.Policy, key *matchKey, e *objectState) bool {
	switch {
	case p.IsMerge():
		return ps.mergeSelects(&engine.Policy{Spec: api.PolicySpec{Match: key.alone}}, e.mutated)
	case p.Inputs.Compiled():
		return ps.matchesKey(p, key, e.mutated, e.selection.owner)
	}
	return ps.matchesKey(p, key, e.object, e.selection.owner) || ps.matchesKey(p, key, e.mutated, e.selection.owner)
}

// canReceive reports whether the policy would receive the object, or its routes or hosts, with an empty match.
func (a *Admitter) canReceive(p *engine.Policy, o *snapshot.Object) bool {
	if o.Assumed {
		return false
	}
	if p.IsMerge() {
		return a.state.mergeSelects(&engine.Policy{}, o)
	}
	if suppliesInput(o, p.Inputs) {
		return true
	}
	// An Ingress can define a host, and a Wasm module can add a route to any host.
	d := a.guardrails.decisionOn(o)
	return d != nil && slices.ContainsFunc(d.evaluations, func(e evaluation) bool {
		if e.IsHost {
			return p.Inputs.Hosts
		}
		return p.Inputs.Routes
	})
}

// suggestMatch returns a hint at a value of the objects that resembles one in a match with a single key, or "".
func (ps *policyState) suggestMatch(m *api.Match, objects []*objectState) string {
	present := map[string]bool{}
	for _, e := range objects {
		for _, value := range ps.comparedValues(m, e) {
			present[value] = true
		}
	}
	known := slices.Sorted(maps.Keys(present))
	for _, wanted := range slices.Concat(m.Kinds, m.Namespaces, m.Tenants, labelTerms(m.Labels), selectorTerms(m.NamespaceSelector)) {
		if present[wanted] {
			continue
		}
		if hint := kinds.DidYouMean(wanted, known); hint != "" {
			return hint
		}
		// Swapped letters, as in "shpo", are too many edits for a short name.
		for _, value := range known {
			if sortedLetters(value) == sortedLetters(wanted) {
				return fmt.Sprintf("did you mean %q?", value)
			}
		}
	}
	return ""
}

// comparedValues returns the values of an object that a match with a single key tests.
func (ps *policyState) comparedValues(m *api.Match, e *objectState) []string {
	o := e.object
	switch {
	case m.Kinds != nil:
		return []string{o.Kind}
	case m.Tenants != nil:
		return []string{e.selection.owner}
	case m.Labels != nil:
		return labelTerms(o.Labels)
	case m.NamespaceSelector != nil:
		return labelTerms(kinds.NamespaceLabels(o.Namespace, ps.labels[o.Namespace]))
	}
	return []string{o.Namespace}
}

// labelTerms returns "key" and "key=value" for each label.
func labelTerms(labels map[string]string) (terms []string) {
	for _, key := range slices.Sorted(maps.Keys(labels)) {
		terms = append(terms, key, key+"="+labels[key])
	}
	return terms
}

// selectorTerms is labelTerms for a selector, which may be nil.
func selectorTerms(s *metav1.LabelSelector) []string {
	if s == nil {
		return nil
	}
	terms := labelTerms(s.MatchLabels)
	for _, x := range s.MatchExpressions {
		terms = append(terms, x.Key)
		for _, value := range x.Values {
			terms = append(terms, x.Key+"="+value)
		}
	}
	return terms
}

func sortedLetters(s string) string {
	return strings.Join(slices.Sorted(strings.SplitSeq(s, "")), "")
}
