package routepolicy

import (
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/translators/internal/targets"
	"github.com/chancery-gateway/chancery/translators/ir"
)

const (
	listsField = "metadata.annotations." + v1alpha1.AnnotationAllowLists
	// listsAppliedAnnotation is set by the library policy address_lists, in the same mutation as the ranges.
	listsAppliedAnnotation = v1alpha1.AnnotationAllowLists + "-applied"
	// noClient fills an allow list without clients, because an empty one would admit all of them.
	noClient = "0.0.0.0/32"
)

// unsuppliedLists returns the field that names address lists which no Policy has added to ipAllow, or "".
func (t *translation) unsuppliedLists(s *v1alpha1.RoutePolicySpec) string {
	field, _ := api.AllowListsOf(t.object)
	isSupplied := field == listsField && s.IPAllow != nil && t.object.Annotations[listsAppliedAnnotation] != ""
	if isSupplied {
		return ""
	}
	return field
}

// hasAllowList also counts the names of lists. Otherwise the deletion of their Policy would open the routes.
func (t *translation) hasAllowList(s *v1alpha1.RoutePolicySpec) bool {
	return s.IPAllow != nil || t.unsuppliedLists(s) != ""
}

// ipAllow adds the guard for the written ranges and the named lists.
func (t *translation) ipAllow(path string, s *v1alpha1.RoutePolicySpec) {
	ranges, effect := s.IPAllow, "only the ranges in spec.ipAllow are allowed"
	if ranges == nil {
		ranges, effect = []string{noClient}, "every client gets 403"
	}
	t.addGuard(path, ir.Feature{Addresses: &ir.AddressRules{Allow: allowList(t, path, ranges, t.addressRange)}})

	switch field := t.unsuppliedLists(s); field {
	case "":
	case listsField:
		guard := t.policy.Guards[len(t.policy.Guards)-1].Feature
		guard.At = field // See ir.Feature.AwaitsLists.
		guard.AwaitedLists = sortedNames(t.object.Annotations[v1alpha1.AnnotationAllowLists])
		t.report(snapshot.Warning, targets.CodeListsIgnored, field, "no Policy with the library policy address_lists applies, so "+effect,
			"create an enforced Policy as in docs/reference/route-guards.md#allow-the-office-or-a-partner, or remove the annotation")
	default:
		t.report(snapshot.Warning, targets.CodeListsIgnored, field, "the lists are not applied from this field, so "+effect,
			"name them in the annotation "+v1alpha1.AnnotationAllowLists)
	}
}

// sortedNames returns "office,vpn" for "vpn, office".
func sortedNames(annotation string) string {
	names := strings.Split(annotation, ",")
	for i, name := range names {
		names[i] = strings.TrimSpace(name)
	}
	slices.Sort(names)
	return strings.Join(slices.Compact(names), ",")
}
