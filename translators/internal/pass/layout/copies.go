package layout

import (
	"fmt"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

const (
	// manyCopies is the number of virtual hosts from which a route counts toward the warning.
	manyCopies = 4 * maxShards
	// reportedCopies is the number of copies above which they are reported, whatever their cause.
	reportedCopies = 2 * maxCopies
)

var codeCopies = snapshot.Notice.Code("CH-ENVOY-025", "Routes for all hosts have many copies",
	"Many hosts have their own copy of many routes, which costs Envoy memory. Certificates share routes only with --shared-route-configs. "+
		"Hosts cannot share a route if they have different RoutePolicies or client CA Secrets, or while a Wasm module reads listeners or "+
		"route configurations. A rejected or lost guard for all hosts also adds a route to each.",
	"Set --shared-route-configs if the diagnostic recommends a value, or lower it if it is above 1. "+
		"Otherwise, give the routes hostnames, or give the hosts the same RoutePolicies and client CA.")

// Copies reports programs that consist mostly of copies of a few routes. The zero value is ready to use.
type Copies struct {
	// checked are the route configurations of the last call. routes and longHosts are their totals.
	checked           []*ir.RouteConfig
	routes, longHosts int
	// uses counts the routes of the long virtual hosts. It is empty unless isLarge is true.
	uses        routeUses
	diagnostics []snapshot.Diagnostic
}

func isLong(v *ir.VirtualHost) bool { return len(v.Routes) >= minRoutes }

func (c *Copies) isLarge() bool { return c.routes > reportedCopies && c.longHosts >= manyCopies }

// update reads the virtual hosts that changed since the last call, or all of them when the program becomes large.
func (c *Copies) update(configs []*ir.RouteConfig) {
	var counted []*ir.RouteConfig
	if c.isLarge() {
		counted = c.checked
	}
	for v, delta := range hostDeltas(ir.HostChanges(c.checked, configs)) {
		c.routes += delta * len(v.Routes)
		if isLong(v) {
			c.longHosts += delta
		}
	}
	c.checked = configs
	if !c.isLarge() {
		c.uses = routeUses{}
		return
	}
	for v, delta := range hostDeltas(ir.HostChanges(counted, configs)) {
		if isLong(v) {
			c.uses.count(v.Routes, delta, manyCopies, keyHash)
		}
	}
}

// Check returns the warning for the program that the back end receives, or nil.
func (c *Copies) Check(p *ir.Program) []snapshot.Diagnostic {
	if ir.SameNodes(p.RouteConfigs, c.checked) {
		return c.diagnostics
	}
	c.update(p.RouteConfigs)
	c.diagnostics = nil
	if c.uses.copies > reportedCopies && 2*c.uses.copies > c.routes {
		c.diagnostics = []snapshot.Diagnostic{{Severity: snapshot.Warning, Code: codeCopies, Object: c.example(), Help: codeCopies.Cure,
			Message: fmt.Sprintf("%d routes for many hosts, such as this object's, each have about %d copies", c.uses.frequent, c.uses.copies/c.uses.frequent)}}
	}
	return c.diagnostics
}

// isUserRoute reports whether the route comes from a user's object.
func isUserRoute(r *ir.Route) bool { return len(r.Origins) > 0 && !r.IsBuiltIn() }

// example returns the object of the first route with many copies.
func (c *Copies) example() ir.Origin {
	for r := range ir.AllRoutes(c.checked) {
		if isUserRoute(r) && c.uses.byHash[keyHash(r)] >= manyCopies {
			return r.Origins[0]
		}
	}
	return ir.Origin{}
}
