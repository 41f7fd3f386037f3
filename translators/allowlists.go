package translators

import (
	"slices"
	"strings"

	"github.com/agnivade/levenshtein"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// listsAppliedAnnotation is set by the library policy address_lists, in the same mutation as the ranges.
const listsAppliedAnnotation = v1alpha1.AnnotationAllowLists + "-applied"

var codeListsIgnored = snapshot.Notice.Code("CH-ATTACH-071", "Named address lists are not applied",
	"An object has the annotation "+v1alpha1.AnnotationAllowLists+", but no enforced Policy with the library policy address_lists applies to it. "+
		"A RoutePolicy then admits only its own ipAllow, or every address if it has none.",
	"The annotation needs a RoutePolicy, and a Policy with enforcement: deny as in docs/guides/address-lists.md. Add that Policy to the command's input.")

// warnAboutIgnoredLists adds a warning to the fragments of an object whose named lists no policy has applied.
func warnAboutIgnoredLists(o *snapshot.Object, f *ir.Fragments) *ir.Fragments {
	key := listsKey(o)
	if key == "" || f == nil || o.Withheld || o.Annotations[listsAppliedAnnotation] != "" {
		return f
	}
	const noPolicy = "no Policy with the library policy address_lists applies, so "
	var message string
	switch spec, isPolicy := o.Spec.(*v1alpha1.RoutePolicySpec); {
	case key != v1alpha1.AnnotationAllowLists:
		message = "the annotation restricts no client, because its key must be " + v1alpha1.AnnotationAllowLists
	case !isPolicy:
		message = "the annotation works only on a RoutePolicy, so it restricts no client"
	case spec.IPAllow == nil:
		message = noPolicy + "this RoutePolicy has no allow list and admits every address"
	default:
		message = noPolicy + "only the ranges in spec.ipAllow are admitted"
	}
	warning := o.About(snapshot.Warning, codeListsIgnored, "metadata.annotations."+key, message, codeListsIgnored.Cure)
	out := *f
	out.Diagnostics = append(slices.Clip(f.Diagnostics), warning)
	return &out
}

// listsKey returns the key of the annotation that names lists, even if it is misspelled, or "".
func listsKey(o *snapshot.Object) (found string) {
	const want, maxEdits = v1alpha1.AnnotationAllowLists, 3
	if _, isPresent := o.Annotations[want]; isPresent {
		return want
	}
	for key := range o.Annotations {
		// The prefix keeps the comparison away from the many annotations of other programs.
		if strings.HasPrefix(key, "ch") && levenshtein.ComputeDistance(key, want) <= maxEdits {
			found = max(found, key)
		}
	}
	return found
}
