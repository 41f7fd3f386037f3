package bypass

import (
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/internal/literalpath"
	"github.com/chancery-gateway/chancery/translators/internal/routecache"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/strength"
)

var codeSpellings = snapshot.Notice.Code("CH-ATTACH-010", "Other spellings of a guarded path are not rejected",
	"A request such as //admin/7 reaches a wider route that lacks the guards of /admin/[0-9]+. The route matches a regular expression or a "+
		"very long host name, and the regular expression for its spellings is too large.",
	"Shorten the match, give the wider route the same guards, or raise regexMaxSize in the ConfigMap chancery-defaults, "+
		"or regex_max_size in the Module resource.")

// RejectAmbiguous adds routes that respond with 403 to requests such as "//admin". Envoy does not match these with a guarded or
// closed route for "/admin", but the backend of a wider route can serve them as that path. Where it can, it sends
// another letter case or a final slash to the guarded rule instead.
func (s *Stage) RejectAmbiguous(p *ir.Program) (*ir.Program, []snapshot.Diagnostic) {
	if limit := p.Bootstrap.RegexLimit(); limit != s.spellings.limit {
		s.spellings, s.ambiguous = spellingCache{limit: limit, routes: routecache.New[*rejections]()}, ir.Rewriter[ambiguousTable]{}
	}
	s.chains.Update(p.Listeners)
	x := &spellingPass{Stage: s, services: &serviceFinder{s.policies.Destinations(p)}, program: p}
	var diagnostics []snapshot.Diagnostic
	shared := map[routecache.List]rewrittenList{}
	out := s.ambiguous.Routes(p, func(t *ir.RouteTable[ambiguousTable]) {
		routes, state := t.Host.Routes, &t.State
		if len(routes) == 0 {
			*state = ambiguousTable{}
			return
		}
		hasOtherDotted := x.updateDotted(t)
		isCurrent := !t.Changed && !hasOtherDotted && state.authService == s.chains.AuthService
		if state.authService != s.chains.AuthService {
			state.protected = nil
		}
		switch {
		case isCurrent:
		case len(state.dotted) > 0:
			state.rewrittenList = x.reject(routes, state.dotted, state.protected)
		default:
			key := routecache.ListOf(routes)
			if _, ok := shared[key]; !ok {
				shared[key] = x.reject(routes, nil, state.protected)
			}
			state.rewrittenList = shared[key]
		}
		state.authService = s.chains.AuthService
		t.Routes = state.routes
		diagnostics = append(diagnostics, state.diagnostics...)
	})
	s.spellings.routes.Sweep(p.RouteConfigs)
	return out, snapshot.SortDiagnostics(diagnostics)
}

// spellingPass is one run of RejectAmbiguous.
type spellingPass struct {
	*Stage
	program  *ir.Program
	services *serviceFinder
}

// ambiguousTable is the result for one virtual host, with the inputs other than its routes.
type ambiguousTable struct {
	rewrittenList
	dottedHosts
	authService bool
}

// rewrittenList is the result of a pass for one list of routes.
type rewrittenList struct {
	routes      []*ir.Route
	diagnostics []snapshot.Diagnostic
	// protected is set by RejectAmbiguous, for its next run.
	protected *protectedList
}

func isBlocked(r *ir.Route) bool { return r.Blocking() != ir.NotBlocked }

// isUnavailable separates closed routes and maintenance pages from the 4xx responses that hide a path for good.
func isUnavailable(r *ir.Route) bool {
	isServerError := r.Rejects() && r.Direct.Status >= http.StatusInternalServerError
	return isServerError || r.Blocking() == ir.FailedClosed
}

// bypassesAuthService reports whether the route forwards requests without asking the AuthService, if there is one.
func bypassesAuthService(r *ir.Route) bool {
	auth, _ := r.Filters[ir.FilterExtAuthz].(*ir.ExtAuthzRoute)
	return r.Forward != nil && auth != nil && auth.Disabled && r.Role != ir.RoleProbe
}

// isProtected reports whether the route is closed or may have guards. With authService, that counts as one.
func isProtected(r *ir.Route, authService bool) bool {
	return takesAllRequests(r) && (isBlocked(r) || len(r.Features) > 0 || (authService && needsAuthService(r)))
}

// takesAllRequests is false for a canary, which leaves a share of its requests to the next route.
func takesAllRequests(r *ir.Route) bool {
	return r.Match.Fraction == nil || r.Match.Fraction.Numerator >= r.Match.Fraction.Denominator
}

func needsAuthService(r *ir.Route) bool {
	return r.Forward != nil && !r.Own && !bypassesAuthService(r) && r.Role != ir.RoleProbe
}

func hasSpellings(m *ir.Match) bool { return !matchesAllPaths(m) || hostNameAt(m) >= 0 }

// reject inserts each rejection before the first route that would forward its requests. dotted are protected routes of other
// virtual hosts, whose requests this one receives if the host name ends with a dot. last is the result for an earlier list, or nil.
func (x *spellingPass) reject(own, dotted []*ir.Route, last *protectedList) rewrittenList {
	served := own
	if len(dotted) > 0 {
		served = slices.Concat(dotted, own)
	}
	t := rewrittenList{routes: own, protected: x.protect(served, len(dotted), last)}
	before := insertedRoutes{}
	for _, p := range t.protected.protections {
		t.diagnostics = append(t.diagnostics, p.diagnostics...)
		for _, in := range p.insertions {
			before.add(in.at-len(dotted), in.rejection, in.served...)
		}
	}
	if t.protected.rewriting > 0 {
		x.rejectDotSegments(own, before)
	}
	if len(before) > 0 {
		t.routes = make([]*ir.Route, 0, len(own)+len(t.protected.protections))
		for i, r := range own {
			t.routes = append(append(t.routes, before[i]...), r)
		}
	}
	return t
}

// complete finds the rejections of a protected route. The protections of the earlier routes must be complete.
func (x *routeIndex) complete(p *protection) {
	x.current = p
	r := x.routes[p.position]
	isRejected := x.rejectSpellings(p.position)
	if !isRejected && !isUnavailable(r) && len(r.Origins) > 0 {
		p.diagnostics = append(p.diagnostics, snapshot.Diagnostic{Severity: snapshot.Warning, Code: codeSpellings, Object: r.Origins[0], Help: codeSpellings.Cure,
			Message: fmt.Sprintf("in another spelling, such as with repeated slashes, %q reaches a wider route without this route's guards", r.Match.Path)})
	}
}

func (x *spellingPass) rejectDotSegments(routes []*ir.Route, before insertedRoutes) {
	var lastCopy *ir.Route
	for i, r := range routes {
		if r.Role == ir.RoleCopy {
			lastCopy = r
		}
		if !mayMakeDotSegment(r) {
			continue
		}
		// As /../admin, the request /shop../admin would skip the guard that /shop/admin inherits.
		hasCopy := lastCopy != nil && lastCopy.Name == r.Name && sameRule(lastCopy, r)
		hasGuardedPart := hasCopy || slices.ContainsFunc(r.Features, (*ir.Feature).RestrictsPaths)
		if hasGuardedPart || leavesDirectory(r) {
			before.add(i, x.spellings.of(r).ofDotSegments())
		}
	}
}

func isPartOfCopy(r *ir.Route) bool {
	if r.Direct != nil && r.Direct.Replaces != nil {
		r = r.Direct.Replaces
	}
	return r.Role == ir.RoleCopy
}

// mayMakeDotSegment is a quick test that avoids most calls of dotSegmentRoute.
func mayMakeDotSegment(r *ir.Route) bool {
	if !literalpath.HasRewrite(r) || r.Role == ir.RoleCopy {
		return false
	}
	return r.Forward.RegexRewrite != nil || (r.Match.PathKind == ir.PathPrefix && !strings.HasSuffix(r.Match.Path, "/"))
}

func sameMatch(a, b *ir.Route) bool {
	return a.Match.Path == b.Match.Path && reflect.DeepEqual(&a.Match, &b.Match)
}

// exactHost returns the only host that the route matches, with its port if it has just one, or "".
func exactHost(r *ir.Route) string {
	for _, h := range r.Match.RequiredHosts() {
		if h.Exact() && !h.Regex {
			return h.Name + strings.TrimSuffix(h.Port, ir.AnyPort)
		}
	}
	return ""
}

// lacksGuard reports whether a route may admit a request that a guard of another route on its host rejects.
func lacksGuard(r, other *ir.Route) bool {
	return slices.ContainsFunc(other.Features, func(f *ir.Feature) bool { return !strength.CertainlyHas(r.Features, f, other.Features) })
}
