package evaluate

import (
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/access"
	"github.com/chancery-gateway/chancery/runtime/internal/evaluate/object"
	"github.com/chancery-gateway/chancery/runtime/internal/system/problem"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// causes returns the rejected objects that explain a widening. It returns only the closest ones, because each cause loses its
// previous version: a broken Mapping that opens GET /admin must not take down a broken Listener whose fallback works.
func (c *comparison) causes(w *access.Widening) []*rejection {
	if found := c.guardCauses(w); len(found) > 0 {
		return found
	}
	if found := c.routingCauses(w); len(found) > 0 {
		return found
	}
	if found := c.splitCauses(w); len(found) > 0 {
		return found
	}
	if found := c.addedHostCauses(w); len(found) > 0 {
		return found
	}
	if found := c.listenerCauses(w); len(found) > 0 {
		return found
	}
	return c.hostPortCauses(w)
}

// guardCauses returns the rejections of the objects that set the weakened guards, such as the AuthService whose login GET /admin skips.
func (c *comparison) guardCauses(w *access.Widening) []*rejection {
	var origins [][]ir.Origin
	for _, weakening := range w.Weakenings {
		origins = append(origins, weakening.Origins)
	}
	// If the intended route does not forward, one of its RoutePolicies may have closed it.
	if w.Baseline != nil && w.Baseline.Forward == nil {
		origins = append(origins, w.Baseline.Policies)
	}
	return c.rejectedAmong(w, origins...)
}

// routingCauses explains a widening in which no guard is weaker, but the requests take another route than intended.
func (c *comparison) routingCauses(w *access.Widening) []*rejection {
	if len(w.Weakenings) > 0 {
		return nil
	}
	// Start with the object that was meant to handle the requests. A redirect of GET http://a.test/ to HTTPS is the host's
	// decision, whichever route it was derived from.
	hostResponds := w.Baseline != nil && w.Baseline.Own
	var meant []*rejection
	if !hostResponds {
		meant = c.rejectedAmong(w, w.BaselineOrigins)
	}
	if len(meant) == 0 {
		meant = c.rejectedAmong(w, w.BaselineHosts, w.Hosts)
	}
	// A route that the intended configuration lacks is explained by its own object first. If a broken edit removes the rule for
	// /debug, GET /debug passes because of that route's previous version, even if its Gateway is broken too.
	servedRouteComesFirst := w.NewRoute && !hostResponds
	if servedRouteComesFirst || len(meant) == 0 {
		if serving := c.withAuthority(c.rejectedAmong(w, w.Origins), w); len(serving) > 0 {
			return serving
		}
	}
	return meant
}

// splitCauses explains a canary that lacks the guards that it should inherit. If the main Mapping for /admin has no route, its
// RoutePolicy covers nothing, and the canary takes all requests.
func (c *comparison) splitCauses(w *access.Widening) []*rejection {
	if w.Baseline == nil {
		return nil
	}
	return filter(c.rejectedAmong(w, w.Baseline.Split), func(x *rejection) bool { return !c.contributes(x.ref) })
}

// addedHostCauses explains the requests for an Ingress' alias that only the intended configuration skips, as it does if a broken
// Mapping has the original host.
func (c *comparison) addedHostCauses(w *access.Widening) []*rejection {
	var obstacles []ir.Origin
	for _, d := range c.intendedDiagnostics {
		if problem.IsIgnoredAnnotation(d.Code) && d.Detail == hostname.WithoutPort(w.Request.Host) {
			obstacles = append(obstacles, d.Related)
		}
	}
	return c.rejectedAmong(w, obstacles)
}

// listenerCauses returns the rejections of the objects that configure the connection, such as a Listener whose previous version
// accepts GET / without TLS.
func (c *comparison) listenerCauses(w *access.Widening) []*rejection {
	isRejected := func(ref ir.Origin) bool { return c.rejections[ref] != nil }
	if w.NewRoute && slices.ContainsFunc(w.Origins, isRejected) {
		return nil // A rejected route differs from its own draft, which is not the listener's doing.
	}
	if found := c.rejectedAmong(w, w.Listeners); len(found) > 0 {
		return found
	}
	if found := c.rejectedAmong(w, w.Port); len(found) > 0 {
		return found
	}
	return c.indirectCauses(w)
}

// indirectCauses returns all rejections that could affect a connection without being the origin of an IR node. An example is the
// TLSContext through which a Host asks GET https://a.test/ for a client certificate.
func (c *comparison) indirectCauses(w *access.Widening) []*rejection {
	candidates := filter(c.drafted, func(x *rejection) bool { return mayConfigureHosts(x.ref) })
	// An object that is missing from the program is the more likely cause.
	absent := filter(candidates, func(x *rejection) bool { return !c.contributes(x.ref) })
	if found := c.withAuthority(absent, w); len(found) > 0 {
		return found
	}
	return candidates
}

// mayConfigureHosts excludes the routes, except for Ingresses, which have TLS settings.
func mayConfigureHosts(ref snapshot.Ref) bool {
	isRoute := ref.IsRoute() || object.IsMapping(ref)
	return !isRoute || ref.Kind == "Ingress"
}

// hostPortCauses explains a widening of requests such as GET a.test:8080/. Dropping a Mapping can uncover an Ingress with the same
// match, which makes the listener ignore ports in hosts.
func (c *comparison) hostPortCauses(w *access.Widening) []*rejection {
	if !strings.Contains(w.Request.Host, ":") {
		return nil
	}
	return filter(c.drafted, func(x *rejection) bool { return object.IsMapping(x.ref) && !c.contributes(x.ref) })
}

// rejectedAmong returns the rejections of the origins, each once. An object without a draft has the same routes in both
// configurations, so it can only explain a widening of whole connections.
func (c *comparison) rejectedAmong(w *access.Widening, lists ...[]ir.Origin) (out []*rejection) {
	for _, origins := range lists {
		for _, ref := range origins {
			// The previous settings come first: a Gateway that waits for them is released when they are withdrawn.
			x := c.rejections[c.settingsOf(ref)]
			if x == nil || x.action != usePrevious {
				x = c.rejectionOf(ref)
			}
			if x == nil || slices.Contains(out, x) {
				continue
			}
			if x.drafts != nil || w.Route == nil {
				out = append(out, x)
			}
		}
	}
	return out
}

// rejectionOf returns the rejection of an object, or of the object from which a Wasm module generated it, or nil.
func (c *comparison) rejectionOf(ref snapshot.Ref) *rejection {
	if x := c.rejections[ref]; x != nil {
		return x
	}
	return c.check.intent.generators[ref]
}

// preferGuards narrows the causes to the previous versions of objects that guard routes, if there are any. If a route and its
// RoutePolicy are both broken, withdrawing the policy may be enough to serve GET /admin safely. If not, the next round shows it.
func preferGuards(causes []*rejection) []*rejection {
	guards := filter(causes, func(x *rejection) bool { return !x.ref.IsRoute() && x.action == usePrevious })
	if len(guards) > 0 {
		return guards
	}
	return causes
}
