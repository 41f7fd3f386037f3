package access

import (
	"slices"
	"sync"

	"github.com/chancery-gateway/chancery/snapshot/listutil"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// pathMoves finds the routes whose object the baseline serves under another path instead. A baseline with /v2 in place of /v1 has
// moved the path. One with /api/public in place of /api has restricted it, so GET /api/private must not stay open.
type pathMoves struct {
	*connection
	solver *solver
	tables *tablePair
	// byObject has the results of droppedRules, by the names of the routes' origins.
	byObject map[string][]droppedRule
}

// droppedRule is a baseline rule whose path its object lacks in the next table.
type droppedRule struct {
	*rule
	route *ir.Route
	// isOutside reports whether the rule has a path outside all of the object's paths in the next table.
	isOutside func() bool
}

// includes reports whether a new route of the next table has moved.
func (m *pathMoves) includes(r *rule, route *ir.Route) bool {
	isForFallback := m.removal == nil && !m.detailed // Only Widening.Opens reads the result.
	if !isForFallback || route.Forward == nil {
		return false
	}
	object := names(route.Origins)
	if _, known := m.byObject[object]; !known {
		if m.byObject == nil {
			m.byObject = map[string][]droppedRule{}
		}
		m.byObject[object] = m.droppedRules(route)
	}
	return slices.ContainsFunc(m.byObject[object], func(other droppedRule) bool {
		// A baseline that also requires a further header or guard is a restriction too.
		return listutil.Subset(other.conditions[1:], r.conditions[1:]) && other.isOutside() && !m.isWeaker(other.route, route)
	})
}

func (m *pathMoves) droppedRules(route *ir.Route) (dropped []droppedRule) {
	isOwn := func(x *ir.Route) bool { return x.Forward != nil && sameObject(x, route) }
	var outside []constraint
	isKept := map[condition]bool{}
	for _, r := range m.tables.next.of(route) {
		if path := r.conditions[0]; !isKept[path] && slices.ContainsFunc(r.routes, isOwn) {
			outside = append(outside, constraint{path, false})
			isKept[path] = true
		}
	}
	for _, r := range m.tables.base.of(route) {
		i := slices.IndexFunc(r.routes, isOwn)
		if i < 0 || isKept[r.conditions[0]] {
			continue
		}
		dropped = append(dropped, droppedRule{r, r.routes[i], sync.OnceValue(func() bool {
			return m.solver.assign(request{}, pathField, append([]constraint{{r.conditions[0], true}}, outside...)) == found
		})})
	}
	return dropped
}
