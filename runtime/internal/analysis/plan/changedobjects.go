package plan

import (
	"cmp"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// This file finds the objects whose routes can differ, so that a gateway does not describe all routes after each edit. It relies on
// unchanged nodes keeping their pointers. Between the results of two compilers, it finds every object.

// selection has some objects, with all their routes in both programs and the route configurations of those. nil selects everything.
type selection struct {
	objects map[snapshot.Ref]bool
	// Comparing pointers is much faster than reading the origin of each route.
	routes map[*ir.Route]bool
	tables textSet
}

func (s *selection) hasRoute(r *ir.Route) bool { return s == nil || s.routes[r] }
func (s *selection) hasTable(name string) bool { return s == nil || s.tables[name] }

func (s *selection) add(r *ir.Route) {
	if closesInFront(r) { // The open route stays the same node.
		s.objects[first(r.Causes())] = true
	}
	if isUsers(r) {
		s.objects[first(r.Origins)] = true
		s.routes[r] = true
	}
}

func (s *selection) addOwners(routes []*ir.Route, selects func(*ir.Route) bool) {
	for _, r := range routes {
		if selects(r) {
			s.add(r)
		}
	}
}

// tableRoute is an HTTP route in a route configuration.
type tableRoute struct {
	table string
	route *ir.Route
}

// routeIndex has the HTTP routes of each object.
type routeIndex map[snapshot.Ref][]tableRoute

// update takes all placements of some objects.
func (x routeIndex) update(old, now []*placement) {
	for _, p := range old {
		delete(x, p.object)
	}
	isListed := map[*servedRoute]bool{}
	for _, p := range now {
		if p.route != nil && !isListed[p.servedRoute] {
			isListed[p.servedRoute] = true
			x[p.object] = append(x[p.object], tableRoute{p.table, p.route})
		}
	}
}

// objectsToCompare returns whole objects, because a change of hosts or matches follows from all routes of an object.
func (c *comparer) objectsToCompare() *selection {
	// An unchanged route can take over the requests of a removed one, and a patch changes no node of the IR.
	if c.followsRequests || c.hasPatches() || c.changesChainGuards() {
		return nil
	}
	s := &selection{objects: map[snapshot.Ref]bool{}, routes: map[*ir.Route]bool{}, tables: textSet{}}
	oldConfigs, configs := c.old.program.RouteConfigs, c.now.program.RouteConfigs
	if !ir.SameNodes(c.old.program.Listeners, c.now.program.Listeners) { // A configuration can gain or lose its filter chains.
		oldConfigs = servedConfigs(c.old.program)
		configs = servedConfigs(c.now.program)
	}
	for _, config := range ir.Changes(oldConfigs, configs) {
		if config != nil {
			s.tables.add(config.Name)
		}
	}
	for old, now := range ir.HostChanges(oldConfigs, configs) {
		s.addDifferences(cmp.Or(old, &ir.VirtualHost{}), cmp.Or(now, &ir.VirtualHost{}))
	}
	if c.hasChangedParts() {
		for _, config := range configs {
			for _, host := range config.VirtualHosts {
				s.addOwners(host.Routes, c.usesChangedPart)
			}
		}
	}
	for object := range s.objects {
		for _, known := range c.oldRoutes[object] {
			s.routes[known.route] = true
			s.tables.add(known.table)
		}
	}
	return s
}

// addDifferences adds the owners of the routes that can differ between two versions of a virtual host.
func (s *selection) addDifferences(old, now *ir.VirtualHost) {
	hasOtherDomains := !slices.Equal(old.Domains, now.Domains)
	// The share of a canary also depends on the route before it.
	dependsOnHost := func(r *ir.Route) bool { return hasOtherDomains || r.Match.Fraction != nil }
	s.addOwners(old.Routes, dependsOnHost)
	s.addOwners(now.Routes, dependsOnHost)
	for change := range ir.DiffRoutes(old.Routes, now.Routes) {
		s.add(change.Route)
	}
}

// servedConfigs returns the route configurations that a filter chain refers to, sorted by name.
func servedConfigs(p *ir.Program) []*ir.RouteConfig {
	names := textSet{}
	for _, l := range p.Listeners {
		for _, chain := range l.Chains {
			if chain.HTTP != nil {
				names.add(chain.HTTP.RouteConfig)
			}
		}
	}
	return slices.DeleteFunc(slices.Clone(p.RouteConfigs), func(c *ir.RouteConfig) bool { return !names[c.Name] })
}
