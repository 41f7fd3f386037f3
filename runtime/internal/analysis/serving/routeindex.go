package serving

import (
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/hostnames"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// RouteIndex finds the route objects that could match a request if they were served. It is not safe for concurrent use.
//
// Objects with the same list of hosts form a group, so an Ingress with many hosts and many paths needs no entry for each pair.
type RouteIndex struct {
	objects []*snapshot.Object
	groups  *hostname.Index[hostOfGroup]
	// byPath has the positions in paths, for each group.
	byPath *ir.PathIndex[int]
	paths  []pathOfObject
}

type hostOfGroup struct {
	host  string
	group int
}

type pathOfObject struct {
	pathPattern
	position int
}

// NewRouteIndex indexes the objects. An object without host names has all hosts.
func NewRouteIndex(objects []*snapshot.Object) *RouteIndex {
	x := &RouteIndex{objects: objects}
	var hosts []hostOfGroup
	groupOf := map[string]int{}
	pathsOfGroup := map[int][]int{}
	for position, o := range objects {
		names := hostnames.Of(o)
		if names == nil {
			names = []string{"*"}
		}
		key := strings.Join(names, " ")
		group, isKnown := groupOf[key]
		if !isKnown {
			group = len(groupOf)
			groupOf[key] = group
			for _, name := range slices.Compact(names) {
				hosts = append(hosts, hostOfGroup{name, group})
			}
		}
		for _, pattern := range pathPatternsOf(o) {
			pathsOfGroup[group] = append(pathsOfGroup[group], len(x.paths))
			x.paths = append(x.paths, pathOfObject{pattern, position})
		}
	}
	x.groups = hostname.NewIndex(hosts, func(h hostOfGroup) string { return h.host })
	x.byPath = ir.NewPathIndex(pathsOfGroup, func(i int) string { return x.paths[i].prefix })
	return x
}

// Find returns the objects that have the host, and for which MayMatchPath is true, in their original order.
func (x *RouteIndex) Find(host, path string) (found []*snapshot.Object) {
	var positions []int
	for _, h := range x.groups.Covering(host) {
		for part := range x.byPath.Above(h.group, comparablePath(path)) {
			for _, i := range part {
				if x.paths[i].matches(path) {
					positions = append(positions, x.paths[i].position)
				}
			}
		}
	}
	slices.Sort(positions)
	for _, position := range slices.Compact(positions) {
		found = append(found, x.objects[position])
	}
	return found
}
