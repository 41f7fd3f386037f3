package page

import (
	"slices"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/serving"
	"github.com/chancery-gateway/chancery/snapshot"
)

// incidentRow is an incident with links to its routes.
type incidentRow struct {
	Kind, Message string
	Routes        someLinks
	// rank counts the earlier incidents of the same kind.
	rank int
}

// incidentRows returns the incidents of the selected tenant's routes. The kinds take turns, so that many incidents of one kind
// cannot push the others out of the overview.
func (v *view) incidentRows(incidents []serving.Incident) (rows []incidentRow) {
	ofKind := map[string]int{}
	for _, x := range incidents {
		routes := slices.DeleteFunc(slices.Clone(x.Routes), func(r snapshot.Ref) bool { return !v.tenant.selects(r) })
		if len(routes) > 0 {
			rows = append(rows, incidentRow{x.Kind, x.Message, v.someLinks("incidents", sources(routes)), ofKind[x.Kind]})
			ofKind[x.Kind]++
		}
	}
	slices.SortStableFunc(rows, func(a, b incidentRow) int { return a.rank - b.rank })
	return rows
}

// hasAllServices reports whether a Service of the namespace that the snapshot lacks does not exist. With files, DNS may know it.
func (s *State) hasAllServices(namespace string) bool {
	isWatched := !s.SingleNamespace || namespace == s.Namespace
	return s.InCluster && isWatched
}
