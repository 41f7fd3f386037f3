package evaluate

import (
	"slices"

	"github.com/chancery-gateway/chancery/runtime/internal/system/problem"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
)

// omitFollowUps removes the diagnostics that only describe the missing output of a failed custom object. Its author did not write
// that output, and needs the object's own error. further are the evaluator's diagnostics.
func omitFollowUps(r *translators.Result, further []snapshot.Diagnostic) {
	mayFollow := func(d snapshot.Diagnostic) bool {
		return problem.IsMissingPolicy(d.Code) || problem.IsPolicyFollowUp(d.Code)
	}
	if len(r.Intermediate.Generated) == 0 || !slices.ContainsFunc(r.Diagnostics, mayFollow) {
		return
	}
	hasOwnError := map[snapshot.Ref]bool{}
	for ref, errors := range indexErrors(slices.Concat(r.Diagnostics, further)) {
		hasOwnError[ref] = len(slices.DeleteFunc(errors, mayFollow)) > 0
	}
	// An object that only guards other routes keeps its warnings, because nothing else shows that those close.
	hasRoutes, sources := map[snapshot.Ref]bool{}, map[snapshot.Ref]snapshot.Ref{}
	for _, o := range r.Intermediate.Generated {
		if source := o.Root().Ref; hasOwnError[source] {
			sources[o.Ref] = source
			hasRoutes[source] = hasRoutes[source] || o.IsRoute()
		}
	}
	r.Diagnostics = slices.DeleteFunc(slices.Clone(r.Diagnostics), func(d snapshot.Diagnostic) bool {
		lacksWrittenPolicy := problem.IsMissingPolicy(d.Code) && sources[d.Related] != d.Object
		return hasRoutes[d.Object] && mayFollow(d) && !lacksWrittenPolicy
	})
}
