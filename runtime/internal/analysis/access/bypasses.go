package access

import (
	"cmp"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// This file finds the mirrors and host rewrites by which a request may bypass the guards of another route to a backend. A mirror's
// response is discarded, but POST /admin/delete still takes effect. With "Host: admin.test", a backend may serve its guarded site.

// mirrors returns the backends that get copies of the requests of a route, which may be nil.
func (s side) mirrors(r *ir.Route) (services []string) {
	if r == nil || r.Forward == nil {
		return nil
	}
	for _, m := range r.Forward.Mirrors {
		if m.Fraction == nil || m.Fraction.Numerator > 0 {
			services = append(services, s.service(m.Cluster))
		}
	}
	return services
}

// newMirrors returns the backends that get copies through the forwarding route now, and did not get the same requests through was.
func (c *connection) newMirrors(was, now *ir.Route) []string {
	mirrors := c.next.mirrors(now)
	if len(mirrors) == 0 || !forwards(was) || !sameRewrite(was, now) {
		return mirrors
	}
	return slices.DeleteFunc(mirrors, membership(slices.Concat(c.base.mirrors(was), c.base.services(was))))
}

func forwards(r *ir.Route) bool { return r != nil && r.Forward != nil }

// rewrittenHost describes the Host that a route, which may be nil, sends in place of the client's. It is "" without a rewrite.
func rewrittenHost(r *ir.Route) string {
	switch {
	case !forwards(r):
		return ""
	case r.Forward.AutoHostRewrite:
		return "its own name as Host"
	case r.Forward.HostRewrite != "":
		return "the Host " + strings.ToLower(r.Forward.HostRewrite)
	}
	return ""
}

func rewritesToOtherHost(was, now *ir.Route) bool {
	host := rewrittenHost(now)
	return host != "" && host != rewrittenHost(was)
}

// addBypass adds to a change that a new mirror or host rewrite may bypass guards, and reports whether one does.
func (d *differ) addBypass(c *Change, w *Widening) bool {
	namesGuards := len(c.Guards) > 0
	if namesGuards || !forwards(w.Route) {
		return false
	}
	for _, index := range []*backendIndex{&d.paths.base, &d.paths.next} {
		effect, bypassed := d.bypassByMirror(w, index)
		if bypassed == nil {
			effect, bypassed = bypassByHost(w, index)
		}
		if bypassed != nil {
			c.Message += "; " + effect + ", and is guarded on " + names(bypassed.guardedBy)
			c.Request.Client = cmp.Or(exampleClient(bypassed.lacking), c.Request.Client)
			c.IsOtherBackend = false
			certain := c.Certain // A route can be exposed, whatever its backend does.
			c.weaken(bypassed.lacking)
			c.Certain = certain
			return true
		}
	}
	return false
}

func (d *differ) bypassByMirror(w *Widening, index *backendIndex) (effect string, bypassed *backendPath) {
	for _, service := range w.site.conn.newMirrors(w.Baseline, w.Route) {
		bypassed, isAlwaysGuarded := index.stricterRoute(w.served(), service)
		if !isAlwaysGuarded { // A copy of GET /shop is harmless for a backend that guards only /admin.
			bypassed = d.paths.guardedPath(w, []string{service}, index)
		}
		if bypassed != nil {
			return service + " gets a copy from a mirror", bypassed
		}
	}
	return "", nil
}

// bypassByHost ignores the paths and hosts of the guarded routes, because only the backend knows the names of its sites.
func bypassByHost(w *Widening, index *backendIndex) (effect string, bypassed *backendPath) {
	if !rewritesToOtherHost(w.Baseline, w.Route) {
		return "", nil
	}
	for _, service := range w.site.conn.next.services(w.Route) {
		if bypassed, _ := index.stricterRoute(w.served(), service); bypassed != nil {
			return service + " gets " + rewrittenHost(w.Route), bypassed
		}
	}
	return "", nil
}

// stricterRoute returns a route to the service that controls access with a guard that r lacks. It returns nil
// if there is none. isEvery reports whether all routes to the service are like that.
func (x *backendIndex) stricterRoute(r servedRoute, service string) (first *backendPath, isEvery bool) {
	isEvery = true
	for _, other := range x.routesByGuards(service) {
		lacking := r.lostRestrictions(other)
		if guards := other.guards(); !isOpen(guards) || slices.ContainsFunc(guards.Features, (*ir.Feature).ControlsAccess) {
			lacking = append(lacking, r.lacks(other)...)
		}
		if len(lacking) == 0 {
			isEvery = false
		} else if first == nil {
			first = &backendPath{guardedBy: other.route.Origins, lacking: lacking}
		}
	}
	return first, isEvery && first != nil
}

// routesByGuards returns one route to the service for each set of guards.
func (x *backendIndex) routesByGuards(service string) []servedRoute {
	routes := x.routesTo(service)
	if _, cached := x.byGuards[service]; !cached {
		seen := map[string]bool{}
		for _, r := range routes {
			if key := r.guardKey(); !seen[key] {
				seen[key] = true
				x.byGuards[service] = append(x.byGuards[service], r)
			}
		}
	}
	return x.byGuards[service]
}
