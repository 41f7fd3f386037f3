// Package discovery completes JWT and OIDC guards with the URLs from their issuers' discovery documents. It runs after tenants and
// guardrails have been checked, so those give the same result without the documents, as in the admission webhook.
package discovery

import (
	"net/http"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/envoy"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// Stage keeps the pointers of unchanged nodes between compiles. The zero value is ready to use.
type Stage struct {
	rewriter ir.Rewriter[routeList]
	guards   completedGuards
}

// completedGuards maps a guard that uses discovery to its copy with the URLs, or to nil if its routes must close.
type completedGuards map[*ir.Feature]*ir.Feature

// routeList is the result for the routes of a virtual host.
type routeList struct {
	routes []*ir.Route
	guards completedGuards
	copies map[*ir.Route]*ir.Route
}

// Result is the output of Apply.
type Result struct {
	Program *ir.Program
	// Sources are the documents to fetch. They include those of the routes that Apply has closed.
	Sources     []envoy.KeySource
	Diagnostics []snapshot.Diagnostic
}

// Documents returns the last good document of a source as a JSON object of strings, or nil.
type Documents func(*ir.Program, envoy.KeySource) []byte

// pass is one call of Apply.
type pass struct {
	Result
	objects            *snapshot.Snapshot
	documents          Documents
	guards, lastGuards completedGuards
}

// Apply adds the discovered URLs to the guards, and closes the routes whose guards cannot work without a missing URL.
func (s *Stage) Apply(objects *snapshot.Snapshot, program *ir.Program, documents Documents) Result {
	p := &pass{Result: Result{Program: program}, objects: objects, documents: documents, guards: completedGuards{}, lastGuards: s.guards}
	// Virtual hosts that share a list of routes must keep sharing it.
	type listKey struct {
		first  **ir.Route
		length int
	}
	shared := map[listKey]routeList{}
	p.Program = s.rewriter.Routes(program, func(t *ir.RouteTable[routeList]) {
		if !t.Changed && p.isCurrent(t.State) {
			return
		}
		routes := t.Host.Routes
		if len(routes) == 0 {
			t.State = routeList{}
			return
		}
		key := listKey{&routes[0], len(routes)}
		if _, ok := shared[key]; !ok {
			shared[key] = p.completeRoutes(routes, t.State)
		}
		t.State, t.Routes = shared[key], shared[key].routes
	})
	s.guards = p.guards
	p.Diagnostics = snapshot.SortDiagnostics(p.Diagnostics)
	return p.Result
}

func (p *pass) isCurrent(list routeList) bool {
	for guard, completed := range list.guards {
		if p.complete(guard) != completed {
			return false
		}
	}
	return true
}

func (p *pass) completeRoutes(routes []*ir.Route, last routeList) routeList {
	now := routeList{guards: completedGuards{}, copies: map[*ir.Route]*ir.Route{}}
	now.routes = ir.Replace(routes, func(r *ir.Route) *ir.Route {
		if !slices.ContainsFunc(r.Features, usesDiscovery) {
			return r
		}
		for _, f := range r.Features {
			if usesDiscovery(f) {
				now.guards[f] = p.complete(f)
			}
		}
		hasChanged := func(f *ir.Feature) bool { return now.guards[f] != last.guards[f] }
		now.copies[r] = last.copies[r]
		if now.copies[r] == nil || slices.ContainsFunc(r.Features, hasChanged) {
			now.copies[r] = now.guards.applyTo(r)
		}
		return now.copies[r]
	})
	return now
}

func (guards completedGuards) applyTo(r *ir.Route) *ir.Route {
	out := *r
	out.Features = slices.Clone(r.Features)
	for i, f := range r.Features {
		completed, ok := guards[f]
		if !ok {
			continue
		}
		if completed == nil {
			closed := r.Closed(http.StatusServiceUnavailable, false).Because(ir.ReasonInvalidPolicy)
			// The route's status names the first policy as the cause.
			others := slices.DeleteFunc(slices.Clone(r.Policies), func(o ir.Origin) bool { return slices.Contains(f.Origins, o) })
			closed.Policies = slices.Concat(f.Origins, others)
			return closed
		}
		out.Features[i] = completed
	}
	return &out
}
