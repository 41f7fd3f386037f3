package losttarget

import (
	"encoding/json"
	"maps"
	"slices"

	"github.com/chancery-gateway/chancery/runtime/internal/evaluate/object"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// An edit that replaces the target "admin" with "amdin" ends a binding, but probably not on purpose. The former target therefore
// stays lost while an entry of targetRefs or targetSelectors that the edit added has no match. An entry is identified by its JSON.

// selection describes the targets of a policy in the round.
type selection struct {
	// routes are those that its selectors match.
	routes map[snapshot.Ref]bool
	// unmatched are the entries without a match, and added is the part of them that the baseline lacks, sorted.
	unmatched map[string]bool
	added     []string
}

// maxAwaited limits the entries that one edit adds to each record.
const maxAwaited = 16

func (in *Round) selectionOf(policy snapshot.Ref) *selection {
	if s := in.selections[policy]; s != nil {
		return s
	}
	if in.selections == nil {
		in.selections = map[snapshot.Ref]*selection{}
	}
	s := &selection{unmatched: map[string]bool{}}
	in.selections[policy] = s
	now := in.guardingPolicy(policy)
	if now == nil {
		return s
	}
	var unmatched []int
	s.routes, unmatched = in.Result.Intermediate.Compiler.Selection(policy)
	for _, i := range unmatched {
		s.unmatched[entryOf(specOf(now).TargetSelectors[i])] = true
	}
	for _, ref := range specOf(now).TargetRefs {
		if !in.hasMatch(policy.Namespace, ref) {
			s.unmatched[entryOf(ref)] = true
		}
	}
	if earlier := in.earlierPolicy(policy); earlier != nil {
		known := entriesOf(specOf(earlier))
		s.added = slices.DeleteFunc(slices.Sorted(maps.Keys(s.unmatched)), func(entry string) bool { return known[entry] })
	}
	return s
}

// addsUnmatched reports whether the policy has gained an entry without a match since the baseline.
func (in *Round) addsUnmatched(policy snapshot.Ref) bool {
	return object.IsRoutePolicy(policy) && in.isEdited(policy) && len(in.selectionOf(policy).added) > 0
}

// earlierPolicy returns the baseline's version of a RoutePolicy, without its guards, or nil.
func (in *Round) earlierPolicy(ref snapshot.Ref) *ir.RoutePolicy {
	o := object.Get(in.Baseline.Admitted, ref)
	if o == nil {
		return nil
	}
	if _, isRead := o.Spec.(*v1alpha1.RoutePolicySpec); !isRead {
		return nil
	}
	return &ir.RoutePolicy{Origin: o}
}

func entryOf(referenceOrSelector any) string {
	text, _ := json.Marshal(referenceOrSelector) // It holds only plain values.
	return string(text)
}

func entriesOf(spec *v1alpha1.RoutePolicySpec) map[string]bool {
	entries := map[string]bool{}
	for _, ref := range spec.TargetRefs {
		entries[entryOf(ref)] = true
	}
	for _, selector := range spec.TargetSelectors {
		entries[entryOf(selector)] = true
	}
	return entries
}

// hasMatch reports whether the object of a reference exists, with the rule or listener that it names.
func (in *Round) hasMatch(namespace string, ref v1alpha1.TargetRef) bool {
	o := in.existing(snapshot.Ref{Group: ref.Group, Kind: ref.Kind, Namespace: namespace, Name: ref.Name})
	if o == nil && namespace == "default" { // A custom object in a file may have none.
		o = in.existing(snapshot.Ref{Group: ref.Group, Kind: ref.Kind, Name: ref.Name})
	}
	if o == nil || ref.SectionName == "" {
		return o != nil
	}
	type section struct{ Name string }
	var document struct {
		Spec struct{ Rules, Listeners []section }
	}
	_ = json.Unmarshal(o.Raw, &document) // An unreadable list has no sections.
	return slices.Contains(slices.Concat(document.Spec.Rules, document.Spec.Listeners), section{ref.SectionName})
}

// withAwaited returns the record with the entries that keep its target lost in this round.
func (in *Round) withAwaited(l *record) *record {
	if l.Awaits == nil && !in.addsUnmatched(l.Policy) {
		return l
	}
	updated := *l
	updated.Awaits = nil
	if !in.isDroppedByEdit(l) {
		return &updated
	}
	s := in.selectionOf(l.Policy)
	for _, entry := range slices.Concat(l.Awaits, s.added[:min(len(s.added), maxAwaited)]) {
		if s.unmatched[entry] && !slices.Contains(updated.Awaits, entry) {
			updated.Awaits = append(updated.Awaits, entry)
		}
	}
	return &updated
}

// isDroppedByEdit reports whether the policy no longer has the target, and no edit of the target explains that.
func (in *Round) isDroppedByEdit(l *record) bool {
	policy := in.guardingPolicy(l.Policy)
	if policy == nil || l.By == byAnnotation {
		return false
	}
	if refersTo(policy, l.Target) || in.selectionOf(l.Policy).routes[l.Target.Object] {
		return false
	}
	o := in.existing(l.Target.Object)
	if o == nil || l.By != bySelector {
		return true
	}
	// The selector that read the label may be gone, so the removal of any label counts.
	for key := range l.Labels {
		if _, isKept := o.Labels[key]; !isKept {
			return false
		}
	}
	return !isRelabeled(policy, l.Labels, o.Labels)
}
