package plan

import (
	"cmp"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// This file finds the objects whose routes can differ, so that a gateway does not describe all routes after each edit. It relies on
// unchanged nodes keeping their pointers. Between the results of two compilers, it finds every object.

// objectSet is nil for all objects.
type objectSet map[snapshot.Ref]bool

func (s objectSet) has(ref snapshot.Ref) bool { return s == nil || s[ref] }

func (s objectSet) isEmpty() bool { return s != nil && len(s) == 0 }

func (s objectSet) addOwners(routes []*ir.Route, selects func(*ir.Route) bool) {
	for _, r := range routes {
		if selects(r) && isUsers(r) {
			s[first(r.Origins)] = true
		}
	}
}

// objectsToCompare returns whole objects, because a change of hosts or matches follows from all routes of an object.
func (c *comparer) objectsToCompare() objectSet {
	// An unchanged route can take over the requests of a removed one, and a patch changes no node of the IR.
	if c.followsRequests || c.hasPatches() {
		return nil
	}
	objects := objectSet{}
	oldConfigs, configs := servedConfigs(c.old.program), servedConfigs(c.now.program)
	for old, now := range ir.HostChanges(oldConfigs, configs) {
		objects.addDifferences(cmp.Or(old, &ir.VirtualHost{}), cmp.Or(now, &ir.VirtualHost{}))
	}
	if c.hasChangedParts() {
		for _, config := range configs {
			for _, host := range config.VirtualHosts {
				objects.addOwners(host.Routes, c.usesChangedPart)
			}
		}
	}
	if c.hasChangedParts() || !ir.SameNodes(c.old.program.Listeners, c.now.program.Listeners) {
		objects.addStreams(c.old.program)
		objects.addStreams(c.now.program)
	}
	// A route needs a partner on the other side, so the usual new or deleted object needs no search for its placements.
	if c.allAre("added", objects) || c.allAre("removed", objects) {
		clear(objects)
	}
	return objects
}

// allAre takes a result of changeOf.
func (c *comparer) allAre(change string, objects objectSet) bool {
	for ref := range objects {
		if c.changeOf(ref) != change {
			return false
		}
	}
	return true
}

// addDifferences adds the owners of the routes that can differ between two versions of a virtual host.
func (s objectSet) addDifferences(old, now *ir.VirtualHost) {
	hasOtherDomains := !slices.Equal(old.Domains, now.Domains)
	// The share of a canary also depends on the route before it.
	dependsOnHost := func(r *ir.Route) bool { return hasOtherDomains || r.Match.Fraction != nil }
	s.addOwners(old.Routes, dependsOnHost)
	s.addOwners(now.Routes, dependsOnHost)
	for change := range ir.DiffRoutes(old.Routes, now.Routes) {
		if isUsers(change.Route) {
			s[first(change.Route.Origins)] = true
		}
	}
}

// addStreams adds the owner of every TCP filter chain. Those need no match, so pairing them costs little.
func (s objectSet) addStreams(p *ir.Program) {
	for _, l := range p.Listeners {
		for _, chain := range l.Chains {
			if chain.TCP != nil {
				s[first(streamOrigins(l, chain))] = true
			}
		}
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
