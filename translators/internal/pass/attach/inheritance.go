package attach

import (
	"iter"
	"maps"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/internal/routecache"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// inheritanceReader is a Merger that combines the numbers of RoutePolicies with those of the Module resource.
type inheritanceReader interface {
	// ModuleNumbers returns the numbers of the Module resource that can be ceilings for the route.
	ModuleNumbers(route *snapshot.Object) map[string]int64
	// SetInheritance receives the routes of each pass with the numbers of their parents. The sequence is valid until the next compile.
	SetInheritance(iter.Seq2[*ir.Route, map[string]int64])
}

// inheritance returns the routes of the last pass, with their policies applied, and the numbers of their parents. A route can appear
// once for each set of parents. Nothing is computed until the sequence is read, so an edit does not pay for it.
func (s *Stage) inheritance(objects *snapshot.Snapshot, linked *ir.Program) iter.Seq2[*ir.Route, map[string]int64] {
	return func(yield func(*ir.Route, map[string]int64) bool) {
		p := &pass{Stage: s, snapshot: objects}
		visited := map[listKey]bool{}
		for _, config := range linked.RouteConfigs {
			for _, host := range config.VirtualHosts {
				if len(host.Routes) == 0 {
					continue
				}
				list := listKey{routecache.ListOf(host.Routes), keyOf(p.inheritedLayers(host))}
				if visited[list] {
					continue
				}
				visited[list] = true
				for _, r := range host.Routes {
					if !yield(s.withParentNumbers(routeKey{r, list.inherited})) {
						return
					}
				}
			}
		}
	}
}

func (s *Stage) withParentNumbers(key routeKey) (*ir.Route, map[string]int64) {
	a := s.routes[key]
	if a == nil { // no policy applies
		return key.route, nil
	}
	numbers := map[string]int64{}
	for _, l := range a.settings {
		if l.hasSettingsFor(a.route) && l.isParent() {
			maps.Copy(numbers, numbersOf(l.Settings))
		}
	}
	return a.route, numbers
}

// isParent reports whether the policy's numbers can be ceilings for the route's own.
func (l layer) isParent() bool { return l.level < levelSplit }
