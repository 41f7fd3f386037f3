package access

import (
	"cmp"
	"net/http"
	"reflect"
	"slices"

	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/strength"
)

// This file compares the routes that serve the fixed response of a RoutePolicy. Its author wrote it for the clients that pass the
// route's guards. A new response therefore opens nothing, but an existing one must not lose its guards silently.

// hasFixedResponse reports whether the route has a RoutePolicy's response, or a successful one from a Wasm module, such as that
// of an HTTPRouteFilter. A Wasm module's error status may be its way to close the route.
func hasFixedResponse(r *ir.Route) bool {
	isFromModule := r.Direct != nil && !r.Own && r.Direct.Status < http.StatusMultipleChoices
	return r.HasPolicyResponse() || isFromModule
}

// servesContent reports whether the route gives its clients anything that guards protect.
func servesContent(r *ir.Route) bool { return r.Forward != nil || respondsWithContent(r) }

// respondsWithContent reports whether the route has a fixed response other than a bare error, such as a 404 that hides /admin.
func respondsWithContent(r *ir.Route) bool {
	isBareError := r.Rejects() && r.Direct.Body == ""
	return hasFixedResponse(r) && !isBareError
}

// compareResponse is compareRoute for a route with a fixed response. was is a rule of the table base.
func (c *connection) compareResponse(base *ruleTable, was *rule, now *ir.Route) (Widening, bool) {
	if was.normalization != nil {
		return Widening{}, false // There is no backend that could read GET //admin as /admin.
	}
	w := Widening{Route: now, Origins: now.Origins}
	if i := slices.IndexFunc(was.routes, func(r *ir.Route) bool { return withholds(r, now) }); i >= 0 {
		w.Kind, w.Baseline = Exposed, was.routes[i]
	}
	predecessors := slices.DeleteFunc(slices.Clone(was.routes), func(r *ir.Route) bool { return !isPredecessor(r, now) })
	if w.Baseline == nil && len(predecessors) == 0 {
		// One edit can move a response from /v1 to /v2 and remove its login.
		predecessors = routesWithResponse(base, now)
	}
	for _, old := range predecessors {
		weakenings := c.guardWeakenings(old, now)
		if len(weakenings) == 0 {
			return w, false // The same clients could get the response before.
		}
		w.Kind, w.Baseline, w.Weakenings = Weakened, old, weakenings
	}
	if w.Baseline == nil {
		return w, false
	}
	w.BaselineOrigins = w.Baseline.Origins
	guards := ir.GuardsOf(c.next.chain, now)
	w.Authenticated = strength.AnyAsksEveryClient(guards) || requiresCertificate(guards)
	return w, strength.AllowsSomeClient(guards)
}

// withholds reports whether the baseline route keeps the response of now from all its clients.
func withholds(was, now *ir.Route) bool {
	switch {
	case was.Own && redirectsToHTTPS(was):
		return true // GET http://a.test/ would also avoid the client certificate of https://a.test/.
	case !failsClosed(was) || hasFixedResponse(was):
		return false
	case was.Direct.Reason == ir.ReasonNoBackend:
		return false // A rule without backends is not closed. It is the usual place for a response.
	}
	// The route is closed, for example because its new login lacks a Secret.
	return sameObject(cmp.Or(was.Direct.Replaces, was), now)
}

// isPredecessor reports whether the guards of a baseline route are meant for the response of now. They are not if GET /admin falls
// through from a deleted route to another object's public "not found" page.
func isPredecessor(was, now *ir.Route) bool {
	if hasFixedResponse(was) {
		// An edit can change the body, or rename the route.
		return sameObject(was, now) || sameResponse(was, now)
	}
	// The response replaces the route's backend. Without a body it may be a redirect to HTTPS, which skips the login on purpose.
	return sameObject(was, now) && now.Direct.Body != "" && !withholds(was, now)
}

func sameResponse(was, now *ir.Route) bool {
	if now.Redirect != nil {
		return reflect.DeepEqual(was.Redirect, now.Redirect)
	}
	return hasFixedResponse(was) && was.Direct.Status == now.Direct.Status && was.Direct.Body == now.Direct.Body
}

// routesWithResponse returns the routes of the table with the same object and response as the given route, whatever they match.
func routesWithResponse(t *ruleTable, route *ir.Route) (out []*ir.Route) {
	for _, rule := range t.of(route) {
		for _, r := range rule.routes {
			if sameObject(r, route) && sameResponse(r, route) {
				out = append(out, r)
			}
		}
	}
	return out
}

// isUsersRedirect reports whether a route redirects to an address that its author chose, and that can be confidential.
func isUsersRedirect(r *ir.Route) bool {
	hasLocation := r.Direct != nil && !r.Rejects() && !hasFixedResponse(r) // A Wasm module can write a redirect as a response.
	return !r.Own && (r.Redirect != nil || hasLocation)
}

// keepsAddress reports whether a redirect, which may be nil, changes only the scheme or port of a request for the host.
func keepsAddress(to *ir.Redirect, host string) bool {
	if to == nil {
		return false
	}
	keepsHost := to.Host == "" || hostKey(to.Host) == hostKey(host)
	return keepsHost && to.Path == "" && to.PrefixRewrite == nil && to.RegexRewrite == nil
}

// comparesRedirect is false for the evaluator, which closes only the requests that certainly lose a guard.
func (c *connection) comparesRedirect(r *ir.Route) bool { return c.detailed && isUsersRedirect(r) }

// compareRedirect is compareResponse for a redirect. A new redirect opens nothing, even if it replaces a guarded backend.
func (c *connection) compareRedirect(base *ruleTable, was *rule, now *ir.Route) (Widening, bool) {
	isUnrelated := func(r *ir.Route) bool {
		isSameRedirect := sameObject(r, now) || sameResponse(r, now)
		return !isUsersRedirect(r) || !isSameRedirect
	}
	predecessors := slices.DeleteFunc(slices.Clone(was.routes), isUnrelated)
	if len(predecessors) == 0 && was.normalization == nil {
		predecessors = routesWithResponse(base, now)
	}
	w := Widening{Kind: Weakened, Route: now, Origins: now.Origins}
	for _, old := range predecessors {
		w.Weakenings = slices.DeleteFunc(slices.Clone(c.guardWeakenings(old, now)), concernsOnlyBackends)
		if len(w.Weakenings) == 0 {
			return w, false
		}
		w.Baseline = old
		w.BaselineOrigins = old.Origins
	}
	return w, w.Baseline != nil && strength.AllowsSomeClient(ir.GuardsOf(c.next.chain, now))
}

// concernsOnlyBackends reports whether the weakening shows a redirect to no further client.
func concernsOnlyBackends(w strength.Weakening) bool {
	return admitsSameClients(w) || w.Guard == strength.RequestHeaders || w.Guard == strength.RateLimit || w.Guard == strength.Patch
}
