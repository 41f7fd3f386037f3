package status

import (
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// omitAdopted removes the outcomes of objects that are served only through adopted GatewayClasses, because another controller
// writes their status. A route still loses the entries that Chancery wrote before its Gateway changed class.
func omitAdopted(outcomes map[snapshot.Ref]Outcome, statuses []*ir.Status) {
	isOwn := func(p ir.ParentStatus) bool { return !p.Adopted }
	for _, s := range statuses {
		if s.Adopted {
			delete(outcomes, s.Object)
		} else if len(s.Parents) > 0 && !slices.ContainsFunc(s.Parents, isOwn) {
			outcomes[s.Object] = Outcome{APIVersion: s.APIVersion, UID: outcomes[s.Object].UID, Generation: s.Generation, Foreign: true}
		}
	}
}
