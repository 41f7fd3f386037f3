package access

import (
	"cmp"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot/listutil"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/strength"
)

// This file finds the mirrors and host rewrites by which a request may bypass the guards of another route to a backend. A mirror's
// response is discarded, but POST /admin/delete still takes effect. With "Host: admin.test", a backend may serve its guarded site.

// mirrors returns the backends that get copies of the requests of a route, which may be nil.
func (s side) mirrors(r *ir.Route) (services []string) {
	for _, m := range mirrorsOf(r) {
		if m.Fraction == nil || m.Fraction.Numerator > 0 {
			services = append(services, s.service(m.Cluster))
		}
	}
	return services
}

func mirrorsOf(r *ir.Route) []ir.Mirror {
	if !forwards(r) {
		return nil
	}
	return r.Forward.Mirrors
}

// newMirrors returns the backends that get copies through the forwarding route now, and did not get the same requests through was.
func (c *connection) newMirrors(was, now *ir.Route) []string {
	mirrors := c.next.mirrors(now)
	if len(mirrors) == 0 || !forwards(was) || !sameRewrite(was, now) {
		return mirrors
	}
	return slices.DeleteFunc(mirrors, listutil.Membership(slices.Concat(c.base.mirrors(was), c.base.services(was))))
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
			effect, bypassed = d.bypassByHost(w, index)
		}
		if bypassed != nil {
			c.Message += "; " + effect + ", and is guarded on " + names(bypassed.guardedBy)
			client := cmp.Or(exampleClient(bypassed.lacking), c.Request.Client)
			if bypassed.request != nil {
				c.Request = new(w.site.conn.example(bypassed.request))
			}
			c.Request.Client = client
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

// bypassByHost ignores the hosts of the guarded routes, because only the backend knows the names of its sites.
func (d *differ) bypassByHost(w *Widening, index *backendIndex) (effect string, bypassed *backendPath) {
	if !rewritesToOtherHost(w.Baseline, w.Route) {
		return "", nil
	}
	var services []string
	for _, own := range w.site.conn.next.services(w.Route) {
		services = append(services, own)
		services = append(services, d.paths.sharingPlaces(own, index)...)
	}
	for _, service := range services {
		bypassed, isAlwaysGuarded := index.stricterRoute(w.served(), service)
		if bypassed != nil && !isAlwaysGuarded {
			bypassed = d.paths.pathOfStricterRoute(w, service, index)
		}
		if bypassed != nil {
			return service + " gets " + rewrittenHost(w.Route), bypassed
		}
	}
	return "", nil
}

// pathOfStricterRoute returns a request of the widening whose path the service also gets through a stricter route, or nil.
// A rule for / has none if the guarded rule for /admin of its own host takes those requests first.
func (x *pathSearch) pathOfStricterRoute(w *Widening, service string, index *backendIndex) *backendPath {
	compared := 0
	for _, own := range (forwarders{}).add("", forwarder{path: w.site.rule().conditions[0]}, swapsOf(w.Route)) {
		for other := range index.guardedRoutes(service).matching("", own.key, true) {
			p := &backendPath{guardedBy: other.route.Origins, lacking: w.served().lacksAccessGuards(other.servedRoute)}
			if len(p.lacking) == 0 {
				continue
			}
			compared++
			if own.opaque || other.opaque || own.respells(other) || compared > maxGuardedRoutes {
				return p
			}
			required, ok := x.forwardsAlike(&own, other)
			if !ok {
				continue
			}
			r, result := w.site.confirm(x.solver, slices.Concat(own.swap.domain(), required), nil)
			if result == impossible {
				continue
			}
			if !isUncertain(r, result) {
				p.request = r
			}
			return p
		}
	}
	return nil
}

// respells reports whether f forwards a path of other in another letter case, or with another final slash. Many backends ignore both.
func (f *forwarder) respells(other *forwarder) bool {
	path, guarded := f.swap.image(f.path.literalPrefix()), other.swap.image(other.path.literalPrefix())
	isWithin := func(path, prefix string) bool {
		return strings.HasPrefix(strings.TrimRight(path, "/")+"/", strings.TrimRight(prefix, "/")+"/")
	}
	if other.path.kind == ir.ValueExact {
		return path != guarded && strings.EqualFold(strings.TrimRight(path, "/"), strings.TrimRight(guarded, "/"))
	}
	return !isWithin(path, guarded) && isWithin(strings.ToLower(path), strings.ToLower(guarded))
}

// lacksAccessGuards returns the guards of another route that r lacks, unless that route controls no access.
func (r servedRoute) lacksAccessGuards(other servedRoute) []strength.Weakening {
	lacking := r.lostRestrictions(other)
	if guards := other.guards(); !strength.MayAdmitStrangers(guards) || slices.ContainsFunc(guards.Features, (*ir.Feature).ControlsAccess) {
		lacking = append(lacking, r.lacks(other)...)
	}
	return lacking
}

// stricterRoute returns a route to the service that controls access with a guard that r lacks. It returns nil
// if there is none. isEvery reports whether all routes to the service are like that.
func (x *backendIndex) stricterRoute(r servedRoute, service string) (first *backendPath, isEvery bool) {
	isEvery = true
	for _, other := range x.routesByGuards(service) {
		lacking := r.lacksAccessGuards(other)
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
