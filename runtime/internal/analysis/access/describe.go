package access

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/matchtext"
	"github.com/chancery-gateway/chancery/snapshot/listutil"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/strength"
)

// This file decides which widenings `diff --access` reports, and as which kind of change.

// describe returns the change that a widening stands for, if it is one.
func (d *differ) describe(w *Widening) (c Change, widens bool) {
	c = Change{Kind: w.Kind, Certain: !w.Uncertain, Request: &w.Request, Route: w.Origins, Protocol: protocol(d.paths.next.program, w),
		Message: "reaches " + describeDestination(w) + " through " + names(w.Origins)}
	c.destination = describeDestination(w)
	widens = true
	switch w.Kind {
	case Weakened:
		c.weaken(w.Weakenings)
		if w.onlyRedirects() {
			c.Certain = false // Most redirects lead to a public address.
			widens = !keepsAddress(w.Route.Redirect, w.Request.Host)
		}
	case Exposed:
		before := rejection(w.Baseline)
		if isUnknown := d.comparer.HasUnknownResponse; isUnknown != nil && slices.ContainsFunc(w.BaselineOrigins, isUnknown) {
			before, c.Certain = "Chancery could not translate its route", false
		}
		c.Message += "; before, " + before
		d.addGuardedPath(&c, w, w.site.conn.next.services(w.Route))
		d.addBypass(&c, w)
		c.wasDenied = w.wasDenied()
		c.IsNewAddress = w.Baseline == nil && c.Certain && len(c.Guards) == 0
	default:
		widens = d.describeRerouted(&c, w)
		mayBypass := d.addBypass(&c, w)
		if mayBypass && !widens {
			c.Kind = Weakened
			c.Certain = false
			widens = true
		}
	}
	return c, widens
}

// describeRerouted reports whether a new destination widens access, although the guards are no weaker.
func (d *differ) describeRerouted(c *Change, w *Widening) bool {
	services, before := w.site.conn.next.services(w.Route), w.site.conn.base.services(w.Baseline)
	kept := slices.DeleteFunc(slices.Clone(services), func(name string) bool { return !slices.Contains(before, name) })
	hasNewBackend := len(kept) < len(services)
	reached := "; before, it reached " + targets(w.BaselineBackends)
	switch {
	case !hasNewBackend:
		return d.describeRewrite(c, w, kept)
	case d.keepsApplication(w):
		return false
	case w.Baseline.IsBuiltIn():
		// GET /ambassador/v0/check_alive reached no user's backend before.
		c.Kind = Exposed
		c.Message += "; before, it reached Chancery's probes or diagnostics"
	case d.changesTenant(w):
		c.Message += "; before, it reached another tenant's backend, " + targets(w.BaselineBackends)
	case w.NewRoute || w.Route.IsBuiltIn():
		// A new route for /metrics publishes its backend, even though the route for / took GET /metrics before.
		c.Kind = Exposed
		c.Message += reached
		d.addGuardedPath(c, w, services)
	case d.opensPrivateBackend(w, services):
		c.Kind = Exposed
		c.Message += reached + ", and every route to the new backend required authentication"
	default:
		c.Message += reached
		return d.describeRewrite(c, w, kept) || d.describeMove(c, w, services)
	}
	return true
}

// changesTenant reports whether a further tenant receives the requests. With POST /login, it would receive passwords.
func (d *differ) changesTenant(w *Widening) bool {
	if w.Route.IsBuiltIn() {
		return false
	}
	now := owners(w.Backends, w.Origins, d.tenant)
	was := owners(w.BaselineBackends, w.BaselineOrigins, d.tenant)
	return !listutil.Subset(now, was)
}

// opensPrivateBackend reports whether a route without authentication reaches a backend that always required it, as when the open
// route for / changes its Service from web to admin.
func (d *differ) opensPrivateBackend(w *Widening, services []string) bool {
	isAnonymous := w.Route != nil && !strength.AnyAsksEveryClient(w.served().guards())
	return isAnonymous && slices.ContainsFunc(services, d.paths.base.requiresAuthentication)
}

// describeRewrite reports whether the route forwards a path to one of the services that the same clients could not reach before.
func (d *differ) describeRewrite(c *Change, w *Widening, services []string) bool {
	if w.Route == nil || sameRewrite(w.Baseline, w.Route) {
		return false
	}
	path := d.paths.newPath(w, services)
	if path == nil {
		return false
	}
	// Of all new paths, a guarded one is the best example: GET /assets/admin/ now reaches /admin/.
	if guarded := d.paths.guardedPath(w, services, &d.paths.base); guarded != nil {
		c.Kind, path = Weakened, guarded
	} else {
		c.Kind = Exposed
	}
	c.setPath(w, path)
	return true
}

// describeMove reports whether requests that go to another backend of the same tenant may widen access.
func (d *differ) describeMove(c *Change, w *Widening, services []string) bool {
	if w.Route != nil {
		if path := d.paths.guardedPath(w, services, &d.paths.base); path != nil {
			c.Kind = Weakened
			c.setPath(w, path)
			return true
		}
	}
	// Moving from web-v1 to web-v2 behind a login is routine. On an open route, anyone gets whatever web-v2 serves.
	if !strength.MayAdmitStrangers(w.served().guards()) {
		return false
	}
	c.Kind, c.Certain = Exposed, false
	fallsThrough := w.Route != nil && !slices.Equal(w.Origins, w.BaselineOrigins)
	if !fallsThrough {
		c.Message += "; the route is open, and the new backend may serve more"
		c.IsOtherBackend = true
		return true
	}
	// Without the route for /metrics, GET /metrics reaches the backend of /, which may have its own page there.
	path := d.paths.newPath(w, services)
	if path != nil {
		c.setPath(w, path)
	}
	return path != nil
}

// addGuardedPath adds to a change that the route also reaches a path that another route guards.
func (d *differ) addGuardedPath(c *Change, w *Widening, services []string) {
	if !d.complete || w.Route == nil || w.Route.IsBuiltIn() {
		return
	}
	for _, index := range []*backendIndex{&d.paths.base, &d.paths.next} {
		if path := d.paths.guardedPath(w, services, index); path != nil {
			certain := c.Certain // The route is exposed even if the path is uncertain.
			c.setPath(w, path)
			c.Certain = certain
			return
		}
	}
}

// weaken records the guards that are weaker.
func (c *Change) weaken(guards []strength.Weakening) {
	onlyReplaced := listutil.Every(guards, func(x strength.Weakening) bool { return x.Replaced })
	c.Certain = c.Certain && !onlyReplaced
	c.Guards = guards
	for _, x := range guards {
		c.Message += "; " + x.Detail
	}
}

// setPath records a path that the backend now receives, and makes the request for it the example.
func (c *Change) setPath(w *Widening, p *backendPath) {
	if p.request != nil {
		c.Request = new(w.site.conn.example(p.request))
	}
	c.BackendPath = p.path
	if path, _, hasQuery := strings.Cut(p.path, "?"); hasQuery { // The query of a rewrite can have a token.
		c.BackendPath = path + "?" + matchtext.Mask
	}
	c.Certain = c.Certain && p.certain
	c.Request.Client = exampleClient(p.lacking)
	if p.path == "" {
		c.Message += "; the backend may receive a path that "
	} else {
		c.Message += "; the backend receives " + c.BackendPath + ", which "
	}
	if p.guardedBy == nil {
		c.Message += "these clients could not reach on this host before"
		return
	}
	c.Message += "is guarded on " + names(p.guardedBy)
	if p.sharesPlace {
		c.Message += ", whose backend " + p.alias + " leads to the same Pods or addresses"
	} else if p.alias != "" {
		c.Message += ", if " + p.alias + " is the same backend"
	}
	c.weaken(p.lacking)
}

// owners returns the tenant of each backend. A backend outside the cluster belongs to the tenant of its route.
func owners(backends []Backend, origins []ir.Origin, tenant func(string) string) (out []string) {
	for _, b := range backends {
		if b.Namespace == "" && len(origins) > 0 {
			b.Namespace = origins[len(origins)-1].Namespace
		}
		out = append(out, cmp.Or(tenant(b.Namespace), "namespace "+b.Namespace))
	}
	return out
}

// wasDenied reports whether the baseline's fixed response did the job of a guard, which the exposed route lacks.
func (w *Widening) wasDenied() bool {
	if w.Baseline == nil || w.Baseline.Direct == nil {
		return false
	}
	response := w.Baseline.Direct
	if response.Reason == ir.ReasonInvalidPolicy { // A login without its Secret may be repaired, but not dropped.
		return strength.MayAdmitStrangers(w.served().guards())
	}
	return response.Status == http.StatusUnauthorized || response.Status == http.StatusForbidden
}

func rejection(r *ir.Route) string {
	switch {
	case r == nil:
		return "no route matched"
	case r.Direct != nil:
		return fmt.Sprintf("it got status %d", r.Direct.Status)
	case redirectsToHTTPS(r):
		return "it was redirected to HTTPS"
	}
	return "it was redirected"
}

// onlyRedirects reports whether the route of a widening is a redirect that no patch can have turned into something else.
func (w *Widening) onlyRedirects() bool {
	return w.Route != nil && isUsersRedirect(w.Route) && !w.site.conn.next.mayServeByPatch(w.Route)
}

// describeDestination names the backends of a widening or its fixed response. It omits the body, which may be confidential.
func describeDestination(w *Widening) string {
	if w.Route != nil && hasFixedResponse(w.Route) {
		return fmt.Sprintf("a fixed response (status %d)", w.Route.Direct.Status)
	}
	if w.onlyRedirects() {
		return "a redirect"
	}
	if w.Route != nil && w.Route.Forward == nil {
		return "a patched route"
	}
	return targets(w.Backends)
}
