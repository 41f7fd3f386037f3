package status

import (
	"fmt"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/serving"
	"github.com/chancery-gateway/chancery/runtime/internal/system/problem"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/frontend/gatewayapi"
)

// addMissingParents records the parents of each route that do not exist. No controller owns such a parent, so none may write a
// condition for it, and only an Event can report it. The caller holds w.mu.
func (w *Writer) addMissingParents(o selection) {
	for i := range o.Findings {
		d := &o.Findings[i]
		out, known := w.wanted[d.Object]
		if !known || !reportsMissingParent(o.whole.Snapshot, d) {
			continue
		}
		out.missingParents = join(out.missingParents, serving.Sentence(d))
		w.wanted[d.Object] = out
		if w.stored[d.Object].missingParents == "" { // the Gateway may be part of the same apply
			w.waiting[d.Object] = max(w.waiting[d.Object], problemDelay)
		}
	}
}

// reportsMissingParent is false for a parent that exists but was rejected, which addOrphans reports.
func reportsMissingParent(s *snapshot.Snapshot, d *snapshot.Diagnostic) bool {
	route := s.Get(d.Object.GroupKind(), d.Object.Namespace, d.Object.Name)
	if route == nil || !problem.IsNotAttached(d.Code) {
		return false
	}
	for i, ref := range gatewayapi.ParentRefs(route.Spec) {
		if d.Path == fmt.Sprintf("spec.parentRefs[%d]", i) {
			parent := gatewayapi.Parent(route, &ref).Ref()
			return s.Get(parent.GroupKind(), parent.Namespace, parent.Name) == nil
		}
	}
	return false
}
