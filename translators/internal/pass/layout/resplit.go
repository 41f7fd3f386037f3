package layout

import (
	"cmp"
	"reflect"

	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// maxDifferences is the number of added and removed routes above which a virtual host is split from scratch.
const maxDifferences = 256

// lastSplit is a split in which each member got its own virtual host.
type lastSplit struct {
	// head is the virtual host without its routes.
	head       ir.VirtualHost
	ignorePort bool
	list       routeList
	// groups has the exact names whose routes the virtual host no longer needs.
	groups map[string]*routeGroup
	// parts is the result for source, which is nil after a change of the domain for one of names.
	source *ir.VirtualHost
	parts  []*ir.VirtualHost
	names  map[string]*routeGroup
}

// unchangedSplit returns the parts of the last split if only other virtual hosts have changed, or nil.
func (t *table) unchangedSplit(v *ir.VirtualHost) []*ir.VirtualHost {
	last := t.splits[cmp.Or(v.Domains...)]
	if last == nil || last.source != v || last.ignorePort != t.config.IgnorePort {
		return nil
	}
	return last.parts
}

// evict removes the results that depend on whether a virtual host has the exact name.
func (s *lastSplit) evict(name string) {
	if s.names[name] != nil {
		s.source = nil
		delete(s.groups, name)
	}
}

func headOf(v *ir.VirtualHost) ir.VirtualHost {
	head := *v
	head.Routes = nil
	return head
}

// keepSplit records a split. kept is the result of takeLastSplit.
func (t *table) keepSplit(v *ir.VirtualHost, list routeList, members []*member, byName, kept map[string]*routeGroup, parts []*ir.VirtualHost) {
	if kept == nil {
		kept = make(map[string]*routeGroup, len(members))
	}
	for _, m := range members {
		if g := byName[m.name]; g.kept == nil && !g.remains && !hostname.IsWildcard(g.name) {
			kept[g.name] = &routeGroup{name: g.name, kept: &member{name: m.name, host: m.host, weight: m.weight}}
		}
	}
	for name, g := range byName {
		isUnused := g.kept == nil && len(g.domains) == 0 && !g.remains
		if isUnused && !g.isServedElsewhere && !hostname.IsWildcard(name) {
			kept[name] = &routeGroup{name: name, isServedElsewhere: true}
		}
	}
	if t.splits == nil {
		t.splits = map[string]*lastSplit{}
	}
	t.splits[v.Domains[0]] = &lastSplit{headOf(v), t.config.IgnorePort, list, kept, v, parts, byName}
}

// takeLastSplit returns the routes of v, and the groups of its last split that are still valid. It removes that split.
func (t *table) takeLastSplit(v *ir.VirtualHost) (routeList, map[string]*routeGroup) {
	if len(v.Domains) > 0 {
		last := t.splits[v.Domains[0]]
		delete(t.splits, v.Domains[0])
		if last != nil && last.ignorePort == t.config.IgnorePort && reflect.DeepEqual(last.head, headOf(v)) {
			if list, ok := t.dropChanged(last, v.Routes); ok {
				return list, last.groups
			}
		}
	}
	list, _ := t.newRouteList(v.Routes)
	return list, nil
}

// dropChanged removes the groups whose routes differ from last. It returns false if the difference can affect every group.
func (t *table) dropChanged(last *lastSplit, routes []*ir.Route) (routeList, bool) {
	drop := func(info *routeInfo) {
		delete(last.groups, info.host.Name)
		delete(last.groups, info.host.Name+".")
	}
	old, list := last.list, routeList{routes, make([]*routeInfo, 0, len(routes))}
	// keep copies the analysis of the unchanged routes before a position in each list.
	keep := func(oldEnd, newEnd int) {
		unchanged := newEnd - len(list.infos)
		list.infos = append(list.infos, old.infos[oldEnd-unchanged:oldEnd]...)
	}
	differences := 0
	for change := range ir.DiffRoutes(old.routes, routes) {
		keep(change.Old, change.New)
		if change.New > 0 {
			drop(list.infos[change.New-1]) // twins are merged only if no other host's route is between them
		}
		var changed *routeInfo
		if change.Added {
			changed = t.inspect(change.Route)
			list.infos = append(list.infos, changed)
		} else {
			changed = old.infos[change.Old]
		}
		differences++
		if differences > maxDifferences || hostname.IsWildcard(changed.host.Name) {
			return list, false
		}
		drop(changed)
	}
	keep(len(old.routes), len(routes))
	return list, true
}
