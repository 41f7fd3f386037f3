package translators

import (
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// listsAppliedAnnotation is set by the library policy address_lists, in the same mutation as the ranges.
const listsAppliedAnnotation = v1alpha1.AnnotationAllowLists + "-applied"

var codeListsIgnored = snapshot.Notice.Code("CH-ATTACH-071", "Named address lists are not applied",
	"An object has the annotation "+v1alpha1.AnnotationAllowLists+", but no enforced Policy with the library policy address_lists applies to it. "+
		"A RoutePolicy then admits only its own ipAllow, or every address if it has none.",
	"Put the annotation on a RoutePolicy. Create the Policy as in docs/guides/address-lists.md, or add it to the command's input.")

// warnAboutIgnoredLists adds a warning to the fragments of an object whose named lists no policy has applied.
func warnAboutIgnoredLists(o *snapshot.Object, f *ir.Fragments) *ir.Fragments {
	_, namesLists := o.Annotations[v1alpha1.AnnotationAllowLists]
	if !namesLists || f == nil || o.Withheld || o.Annotations[listsAppliedAnnotation] != "" {
		return f
	}
	const noPolicy = "no Policy with the library policy address_lists applies, so "
	var message string
	switch spec, isPolicy := o.Spec.(*v1alpha1.RoutePolicySpec); {
	case !isPolicy:
		message = "the annotation works only on a RoutePolicy, so it restricts no client"
	case spec.IPAllow == nil:
		message = noPolicy + "this RoutePolicy has no allow list and admits every address"
	default:
		message = noPolicy + "only the ranges in spec.ipAllow are admitted"
	}
	warning := o.About(snapshot.Warning, codeListsIgnored, "metadata.annotations."+v1alpha1.AnnotationAllowLists, message, codeListsIgnored.Cure)
	out := *f
	out.Diagnostics = append(slices.Clip(f.Diagnostics), warning)
	return &out
}
