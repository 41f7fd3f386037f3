package evaluate

import (
	"slices"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/access"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/strength"
)

// This file limits whose requests an object can close. Without a limit, anyone who may create a broken object could stop the routes
// of other teams. docs/reference/failures.md has the same rules under "Whose routes an object can close".

// claimant is an object on whose behalf requests are to be closed. With only ref, it has the authority of an invalid object.
type claimant struct {
	ref snapshot.Ref
	// denied means that a policy rejected the object, so it was not entitled to what it asks for.
	denied bool
	// customKind means that only a Wasm module can read the object, so it may be a route.
	customKind bool
	// guessedMatch means that its draft may match requests that the author did not mean.
	guessedMatch bool
	// servesEarlier means that an earlier version of the object is served.
	servesEarlier bool
	// actsAsRoute gives a custom object over a limit the authority of the routes that it generates.
	actsAsRoute bool
}

func (by claimant) isRoute() bool { return by.ref.IsRoute() || by.actsAsRoute }

func (in *round) claimantOf(x *rejection) claimant {
	return claimant{
		ref:           x.ref,
		denied:        x.class == snapshot.Denied,
		customKind:    isCustomKind(x.written),
		guessedMatch:  x.hasGuessedMatch(),
		servesEarlier: in.earlierVersion(x) != nil,
		actsAsRoute:   x.isOverLimit() && isCustomKind(x.written),
	}
}

func (x *rejection) hasGuessedMatch() bool {
	return slices.ContainsFunc(x.drafts, func(d *draft) bool { return d.GuessedMatch })
}

// withAuthority returns the rejections that may close the requests of a widening.
func (in *round) withAuthority(rejections []*rejection, w *access.Widening) []*rejection {
	return filter(rejections, func(x *rejection) bool { return in.mayClose(in.claimantOf(x), w) })
}

// mayClose reports whether an object has the authority to close the requests of a widening.
func (in *round) mayClose(by claimant, w *access.Widening) bool {
	if by.ref.IsRoute() && slices.Contains(w.Origins, by.ref) {
		// The route serves these requests itself. If a valid rule of its new version serves GET /shop, that is what the author
		// wrote, and the draft's guess about another rule does not override it.
		return by.servesEarlier
	}
	hasTheseSettings := func(host ir.Origin) bool { return in.settingsOf(host) == by.ref }
	if by.servesEarlier && slices.ContainsFunc(w.Hosts, hasTheseSettings) {
		return true // Client settings apply to every route of their Gateway, including those of tenants.
	}
	owner := in.ownerOf(by.ref)
	reachesOtherTeam := false
	for _, origin := range w.Origins {
		if w.Route == nil && !origin.IsRoute() {
			continue // A TCP connection belongs to its route, not to its listener.
		}
		if by.isRoute() && in.isBuiltInRoute(origin) {
			return false
		}
		other := in.ownerOf(origin)
		if other.isIsolatedFrom(owner) {
			return false
		}
		reachesOtherTeam = reachesOtherTeam || !owner.isSameTeam(other)
	}
	return !reachesOtherTeam || in.mayCloseOtherTeam(by, owner, w)
}

// isBuiltInRoute reports whether a route with this origin is one of Chancery's own. A broken Mapping for / must not close
// GET /ambassador/v0/check_ready, which would take the gateway out of its load balancer.
func (in *round) isBuiltInRoute(origin ir.Origin) bool {
	return origin.Kind == "Module" || in.admitted(origin) == nil
}

// namespaceOwner describes who controls a namespace.
type namespaceOwner struct {
	namespace string
	tenant    string // "" for none
	platform  bool
}

func (in *round) ownerOf(ref snapshot.Ref) namespaceOwner {
	tenant, platform := in.compiler.Owner(ref.Namespace)
	return namespaceOwner{ref.Namespace, tenant, platform}
}

// isSameTeam reports whether both are the same namespace, or belong to the same Tenant.
func (o namespaceOwner) isSameTeam(other namespaceOwner) bool {
	sameTenant := o.tenant != "" && o.tenant == other.tenant
	return sameTenant || o.namespace == other.namespace
}

// isIsolatedFrom reports whether o is a Tenant that the other owner must not affect. Only the tenant shop and the platform can
// make GET shop.test/cart fail. Tenants share a host only through disjoint paths, because overlapping grants are rejected.
func (o namespaceOwner) isIsolatedFrom(other namespaceOwner) bool {
	return o.tenant != "" && o.tenant != other.tenant && !other.platform
}

// mayCloseOtherTeam decides about requests that another team serves, if tenancy does not isolate that team from the claimant.
func (in *round) mayCloseOtherTeam(by claimant, owner namespaceOwner, w *access.Widening) bool {
	switch {
	case takesPortFromHTTP(by, w):
		return false
	case by.ref.IsRoute() && by.guessedMatch:
		// The draft of the regular expression "/(admin" is "/.*", which would close another team's GET /shop.
		return false
	case owner.platform:
		return true
	case by.isRoute():
		// Without its mistake, a route for /admin would take GET /admin from another team's route for /, so closing the request
		// takes nothing more. A denied route would never have received it.
		return !by.denied
	case owner.tenant != "":
		// A tenant's AuthService could not guard another team's GET /shop even if it were valid.
		return false
	case by.denied:
		// A denied AuthService still shows that GET /admin needs a login. But a denial must not give an object the power to
		// close what it tried to take over.
		return !by.customKind && !in.isTakeover(by, w)
	}
	return true
}

// takesPortFromHTTP reports whether a TCPMapping asks for a cleartext port that serves HTTP routes. That is a conflict and not a
// guard, so GET http://a.test:8080/ keeps working next to a broken TCPMapping for port 8080.
func takesPortFromHTTP(by claimant, w *access.Widening) bool {
	return by.ref.Kind == "TCPMapping" && w.Route != nil && !w.Request.TLS
}

// isTakeover reports whether a denied object, of which no version is admitted, competes with an admitted object.
func (in *round) isTakeover(by claimant, w *access.Widening) bool {
	if in.admitted(by.ref) != nil {
		return false
	}
	return onlyReplacesGuards(w) || in.competesForHost(by, w)
}

// onlyReplacesGuards reports whether the requests pass another guard in place of each intended one. If a second AuthService is
// denied, GET /admin keeps working with the login of the first.
func onlyReplacesGuards(w *access.Widening) bool {
	isMissing := func(x strength.Weakening) bool { return !x.Replaced }
	return len(w.Weakenings) > 0 && !slices.ContainsFunc(w.Weakenings, isMissing)
}

// competesForHost reports whether the claimant would displace an admitted object of its kind. A denied second Host for shop.test
// must not close GET shop.test/. It may close that request if only a wildcard Host serves it.
func (in *round) competesForHost(by claimant, w *access.Widening) bool {
	removesHost := w.Baseline == nil && w.BaselineHosts == nil
	contested := w.SameDomain || removesHost
	isRival := func(ref ir.Origin) bool { return ref.Kind == by.ref.Kind && in.admitted(ref) != nil }
	return contested && slices.ContainsFunc(w.Hosts, isRival)
}
