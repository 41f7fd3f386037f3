package preview

import (
	"strings"
	"sync"

	policy "github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/runtime/internal/input"
	"github.com/chancery-gateway/chancery/runtime/internal/input/plain"
	"github.com/chancery-gateway/chancery/runtime/internal/system/problem"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
)

// This file handles the RoutePolicies whose named address lists are kept elsewhere. They are not gaps themselves, because only the
// clients of the lists are unknown.

const (
	listsField = annotationPath + v1alpha1.AnnotationAllowLists
	listsHelp  = "if the Policy with the lists is kept elsewhere, " + withHelp
)

// markUnknownLists sets unknownLists, and marks the warnings of those RoutePolicies for route tests and replays.
func (r *Result) markUnknownLists() {
	r.unknownLists = map[snapshot.Ref]bool{}
	anyPolicy := refTo(policy.KindPolicy, r.coverage.options.Namespace, "")
	// If another revision has the Policy, the edit adds or deletes it, and the result without it is real.
	lacksPolicy := sync.OnceValue(func() bool { return r.Input.MayExist(anyPolicy) && !r.Input.WasRead(policy.KindPolicy, suppliesLists) })
	for i, d := range r.Diagnostics {
		awaitsPolicy := problem.IsIgnoredLists(d.Code) && d.Object.GroupKind() == v1alpha1.KindRoutePolicy && d.Path == listsField
		if !awaitsPolicy || !lacksPolicy() {
			continue
		}
		r.unknownLists[d.Object] = true
		d.Help = listsHelp + "; otherwise " + d.Help
		if !r.Input.Accepts(input.Gap{Diagnostic: d}) {
			d.Related = anyPolicy
		}
		r.Diagnostics[i] = d
	}
}

func suppliesLists(o *snapshot.Object) bool { return specOf(o)["library"] == "address_lists" }

// editedUnknownLists returns a gap for each such RoutePolicy whose lists or ipAllow are edited.
func (c *Comparison) editedUnknownLists() (gaps []input.Gap) {
	for _, change := range c.changes {
		isUnknown := c.old.unknownLists[change.Ref()] || c.now.unknownLists[change.Ref()]
		// The programs show the effect of a new or deleted RoutePolicy.
		if !isUnknown || change.Old == nil || change.New == nil {
			continue
		}
		if o := change.New; allowListDigest(change.Old) != allowListDigest(o) {
			const message = "the edit of the allowed clients is not checked, because the input lacks the Policy with the named IP lists"
			gaps = append(gaps, c.now.gapOf(o, o.About(snapshot.Warning, codeUnserved, "", message, listsHelp)))
		}
	}
	return gaps
}

// allowListDigest ignores the order of the names, and the spaces between them.
func allowListDigest(o *snapshot.Object) string {
	field, text := api.AllowListsOf(o)
	names := map[string]bool{}
	for name := range strings.SplitSeq(text, ",") {
		names[strings.TrimSpace(name)] = true
	}
	return plain.Digest(field, names, specOf(o)["ipAllow"])
}
