package bypass

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/strength"
)

var codeOtherKindUnguarded = snapshot.Notice.Code("CH-ATTACH-710", "HTTPRoute and GRPCRoute reach the same pods with different guards",
	"An HTTPRoute and a GRPCRoute share a host and a Service or its pods, and one lacks a guard of the other. A client selects the route with its path and Content-Type. "+
		"Only a GRPCRoute's rule without a method match inherits guards, from the HTTPRoute's rule for / with the same Service.",
	"Add both routes to the targetRefs of the guard's policy, or give them different pods or hostnames.")

// missingGuard is a kind of guard that one route to a Service has and another lacks.
type missingGuard struct {
	open, guarded  ir.Origin
	backend, guard string
}

// sharedHost has the Services of a virtual host's HTTPRoutes and GRPCRoutes. It is empty without a GRPCRoute.
type sharedHost struct {
	http, grpc []*routedService
	compared   map[[2]*routedService][]missingGuard
}

// routedService is a Service with the routes of one kind that forward to it.
type routedService struct {
	namespace, name string
	routes          []*ir.Route
	// selector has the "key=value" pairs of object, which may be nil.
	selector []string
	object   *snapshot.Object
}

func newSharedHost(p *ir.Program, routes []*ir.Route) sharedHost {
	grpc := routedServices(p, routes, "GRPCRoute")
	if len(grpc) == 0 {
		return sharedHost{}
	}
	return sharedHost{routedServices(p, routes, "HTTPRoute"), grpc, map[[2]*routedService][]missingGuard{}}
}

// CheckSharedHosts warns about each HTTPRoute that reaches the pods of a GRPCRoute on its host without that route's guards, and
// about the reverse.
func (s *Stage) CheckSharedHosts(objects *snapshot.Snapshot, p *ir.Program) (warnings []snapshot.Diagnostic) {
	if objects.Len(api.KindGRPCRoute) == 0 {
		s.sharedHosts = ir.Rewriter[sharedHost]{}
		return nil
	}
	s.sharedHosts.Routes(p, func(t *ir.RouteTable[sharedHost]) {
		if t.Changed {
			t.State = newSharedHost(p, t.Routes)
		}
		for _, m := range t.State.missingGuards(objects) {
			if o := objects.Get(m.open.GroupKind(), m.open.Namespace, m.open.Name); o != nil {
				message := fmt.Sprintf("the route reaches %s without the %s guard that %s has on the same host", m.backend, m.guard, m.guarded)
				warnings = append(warnings, o.About(snapshot.Warning, codeOtherKindUnguarded, "spec.rules", message, codeOtherKindUnguarded.Cure))
			}
		}
	})
	return snapshot.SortDiagnostics(warnings)
}

// missingGuards compares the routes of the Services that have the same pods now. An edit of a selector does not change the routes.
func (h sharedHost) missingGuards(objects *snapshot.Snapshot) (found []missingGuard) {
	for _, s := range slices.Concat(h.http, h.grpc) {
		s.readSelector(objects)
	}
	for _, grpc := range h.grpc {
		for _, http := range h.http {
			if !http.sharesPods(grpc) {
				continue
			}
			pair := [2]*routedService{http, grpc}
			if _, known := h.compared[pair]; !known {
				h.compared[pair] = slices.Concat(http.guardsMissingFrom(grpc), grpc.guardsMissingFrom(http))
			}
			found = append(found, h.compared[pair]...)
		}
	}
	return found
}

func (s *routedService) readSelector(objects *snapshot.Snapshot) {
	o := objects.Get(snapshot.KindService, s.namespace, s.name)
	if o == s.object {
		return
	}
	s.object, s.selector = o, nil
	if o == nil {
		return
	}
	if selector, err := snapshot.ServiceSelector(o); err == nil {
		for key, value := range selector {
			s.selector = append(s.selector, key+"="+value)
		}
	}
}

func (s *routedService) sharesPods(other *routedService) bool {
	if s.namespace != other.namespace {
		return false
	}
	return s.name == other.name || s.selectsPodsOf(other) || other.selectsPodsOf(s)
}

// selectsPodsOf reports whether s has all pods of other, as {app: web} has those of {app: web, track: stable}.
func (s *routedService) selectsPodsOf(other *routedService) bool {
	isExtra := func(label string) bool { return !slices.Contains(other.selector, label) }
	return len(s.selector) > 0 && !slices.ContainsFunc(s.selector, isExtra)
}

// guardsMissingFrom returns, for each route of open, a guard that it lacks and a route of s has.
func (s *routedService) guardsMissingFrom(open *routedService) (found []missingGuard) {
	backend := "Service " + s.namespace + "/" + s.name
	if open.name != s.name {
		backend = "the pods of " + backend + " through Service " + open.name
	}
	for _, r := range open.routes {
		for _, guarded := range s.routes {
			if guard := lackedGuard(r, guarded); guard != "" {
				found = append(found, missingGuard{r.Origins[0], guarded.Origins[0], backend, guard})
				break
			}
		}
	}
	return found
}

// routedServices ignores ports, because the HTTP and gRPC ports of a Service often have the same target.
func routedServices(p *ir.Program, routes []*ir.Route, kind string) (out []*routedService) {
	byName := map[[2]string][]*ir.Route{}
	for _, r := range routes {
		if r.Forward == nil || cmp.Or(r.Origins...).Kind != kind {
			continue
		}
		for _, target := range r.Forward.Clusters {
			if c := ir.Find(p.Clusters, target.Cluster); c != nil && c.Service != "" {
				name := [2]string{c.Namespace, c.Service}
				byName[name] = append(byName[name], r)
			}
		}
	}
	for name, routes := range byName {
		out = append(out, &routedService{namespace: name[0], name: name[1], routes: routes})
	}
	return out
}

// lackedGuard returns the kind of the first guard of other that r lacks, or "". An equal guard of another policy counts.
func lackedGuard(r, other *ir.Route) string {
	for _, guard := range other.Features {
		if wouldProtect(guard.Traits(), &r.Match) && !strength.CertainlyHas(r.Features, guard, other.Features) {
			kind, _ := guard.Config()
			return kind
		}
	}
	return ""
}

// wouldProtect reports whether a guard would protect a request for the paths. A route for /shop.Cart/ needs no guard for /metrics.
func wouldProtect(guard ir.Traits, paths *ir.Match) bool {
	if guard.Guard != ir.GuardPaths {
		return guard.Protects()
	}
	return slices.ContainsFunc(guard.Paths, func(prefix string) bool {
		m, _ := ir.RestrictedMatch(prefix)
		return m.MayOverlap(paths)
	})
}
