package running

import (
	"regexp"
	"strings"

	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// owner is a route or a listener, with the objects that the IR has for it. The running side has only Envoy's names.
type owner struct {
	// name is "route NAME" or "listener NAME". It stands for the objects if there are none.
	name    string
	isRoute bool
	// isPart is set if the differences affect only some of the route's requests.
	isPart bool
	// origins define the route or listener, and policies apply to the route.
	origins, policies []ir.Origin
}

// ownerIndex finds the owners in the compiled side.
type ownerIndex struct {
	result *translators.Result
	// routes are in Envoy's order, and chains are keyed by listener and label. Both are built on first use.
	routes map[routeKey][]*ir.Route
	chains map[[2]string]*ir.FilterChain
}

func (x *ownerIndex) listenerOwner(name string) *owner {
	o := &owner{name: "listener " + name}
	if l := ir.Find(x.result.Program.Listeners, name); l != nil {
		o.origins = l.Origins
	}
	return o
}

// chainOwner returns the routes of a TCP chain, the objects that need a TLS chain, or else the listener.
func (x *ownerIndex) chainOwner(listenerName, label string, listener *owner) *owner {
	if x.chains == nil {
		x.indexChains()
	}
	c := x.chains[[2]string{listenerName, strings.TrimRight(label, "+")}]
	switch {
	case c == nil:
	case c.TCP != nil:
		routes := c.RouteOrigins(ir.Find(x.result.Program.Listeners, listenerName))
		if len(routes) == 0 { // A TCPMapping has opened the port.
			routes = c.Origins
		}
		return &owner{name: "route " + c.Name, isRoute: true, origins: routes}
	case c.TLS != nil:
		return &owner{name: listener.name, origins: c.Origins}
	}
	return listener
}

func (x *ownerIndex) indexChains() {
	x.chains = map[[2]string]*ir.FilterChain{}
	for _, l := range x.result.Program.Listeners {
		for _, c := range l.Chains {
			for _, label := range labelsOf(c.Match.ServerNames, c.Match.Transport) {
				x.chains[[2]string{l.Name, label}] = c
			}
		}
	}
}

// site is the place of a route in Envoy. The zero value stands for any place.
type site struct{ table, domain string }

type routeKey struct {
	site
	name string
}

// routeOwner returns the owner of the nth route that has a name at a site. Names alone are not enough: all rejections of other
// spellings have the same name, and objects of two kinds can give their routes the same name.
func (x *ownerIndex) routeOwner(at site, name string, nth int) *owner {
	if x.routes == nil {
		x.indexRoutes()
	}
	found := x.routes[routeKey{at, name}]
	if found == nil {
		return x.removedOwner(at, name)
	}
	// The back end encodes some routes as several.
	r := found[min(nth, len(found)-1)]
	o := &owner{name: "route " + name, isRoute: true, origins: r.Causes(), policies: r.Policies}
	if len(o.origins) == 0 { // The gateway's own response for a whole host, such as 421.
		o.name += " on " + at.domain
	}
	return o
}

// ruleNumbers end the names of the routes of an Ingress, an HTTPRoute and a GRPCRoute.
var ruleNumbers = regexp.MustCompile(`-\d+-\d+$`)

// removedOwner returns the owner of a route that only the running side has at a site.
func (x *ownerIndex) removedOwner(at site, name string) *owner {
	o := &owner{name: "route " + name, isRoute: true}
	if name == ir.AmbiguousRouteName {
		o.name += " on " + at.domain
		return o
	}
	for _, key := range []routeKey{{at, name}, {site{}, name}} {
		if found := x.routes[key]; found != nil {
			o.origins = found[0].Origins
			o.policies = found[0].Policies
			o.isPart = true // The rule still has a route.
			return o
		}
	}
	// The IR has no record of an object that is no longer served, such as an Ingress without a class. Only the name is left.
	o.origins = x.routeObjects(name)
	if o.origins == nil {
		o.origins = x.routeObjects(ruleNumbers.ReplaceAllString(name, ""))
	}
	return o
}

// routeObjects returns the objects of the input that have the given "NAMESPACE/NAME" and define routes.
func (x *ownerIndex) routeObjects(qualified string) (found []ir.Origin) {
	namespace, name, _ := strings.Cut(qualified, "/")
	for _, kind := range x.result.Snapshot.Kinds() {
		if o := x.result.Snapshot.Get(kind, namespace, name); o != nil && o.IsRoute() {
			found = append(found, o.Ref)
		}
	}
	return found
}

func (x *ownerIndex) indexRoutes() {
	x.routes = map[routeKey][]*ir.Route{}
	for _, config := range x.result.Intermediate.Arranged.RouteConfigs {
		for _, h := range config.VirtualHosts {
			sites := []site{{}}
			for _, domain := range h.Domains {
				sites = append(sites, site{config.Name, domain})
			}
			for _, at := range sites {
				for _, r := range h.Routes {
					key := routeKey{at, r.Name}
					x.routes[key] = append(x.routes[key], r)
				}
			}
		}
	}
}
