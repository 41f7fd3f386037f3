// Package heaplimit keeps the routes of each Tenant within a limit for Envoy's heap.
//
// Suppose that a RoutePolicy has 64 CORS origins, and that twelve HTTPRoutes with 128 paths each use it. Envoy keeps the origins
// 1,536 times. A charge (charge.go) is the part of one route's estimate that its tenant wrote, and a ledger (ledger.go) adds up the
// charges of each route object and tenant. The Stage then closes the heaviest HTTPRoutes until the others fit.
package heaplimit

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/translators/internal/routecache"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// plannedTolerance is the multiple of the limit up to which copies are built. Near the limit, their exact weight decides.
const plannedTolerance = 1.5

// Stage caches the estimates for one set of grants. The zero value is ready for use. It is not safe for concurrent use.
type Stage struct {
	charges *charger
	// planned is the ledger before the copies with inherited guards are built, and built the one after that.
	planned, built *ledger
	tables         ir.Rewriter[struct{}]
	// result is that of the last Apply, and closed has its closed objects.
	result Result
	closed map[ir.Origin]bool
}

// Result is the result of Apply. Callers must not change it.
type Result struct {
	Program     *ir.Program
	Diagnostics []snapshot.Diagnostic
	// Heap has the estimate of each Tenant with routes, by its name.
	Heap map[string]tenancy.RouteHeap
}

// Copy is a route that a pass is about to make from a rule. Equal copies of the rule have the same ID, which is not 0.
type Copy struct {
	Rule *ir.Route
	ID   uint64
}

func (s *Stage) use(grants *tenancy.Grants) {
	if s.charges == nil || s.charges.grants != grants {
		charges := &charger{grants: grants, routes: routecache.New[*charge]()}
		*s = Stage{charges: charges, planned: newLedger(charges, plannedTolerance), built: newLedger(charges, 1)}
	}
}

// Unbuilt returns the objects whose copies are not worth building, because their tenant is far above its limit. The next Apply closes
// them. plan returns the copies that a virtual host would get. grants may be nil.
func (s *Stage) Unbuilt(grants *tenancy.Grants, p *ir.Program, plan func(*ir.VirtualHost) []Copy) map[ir.Origin]bool {
	if !grants.Enforced() {
		return nil
	}
	s.use(grants)
	s.planned.update(p.RouteConfigs, plan)
	unbuilt, bytes := map[ir.Origin]bool{}, map[ir.Origin]int64{}
	for _, a := range s.planned.accounts {
		for _, o := range a.excess {
			if o.plannedBytes > 0 {
				unbuilt[o.ref] = true
				bytes[o.ref] = o.plannedBytes
			}
		}
	}
	s.built.setUnbuilt(bytes)
	return unbuilt
}

// Apply closes the heaviest route objects of each tenant until its others fit. Unchanged nodes keep their pointers. grants may be nil.
func (s *Stage) Apply(grants *tenancy.Grants, p *ir.Program) Result {
	if grants == nil {
		*s = Stage{}
		return Result{Program: p}
	}
	s.use(grants)
	lastClosed := s.closed
	if s.built.update(p.RouteConfigs, func(*ir.VirtualHost) []Copy { return nil }) {
		s.decide(grants.Enforced())
	}
	result := s.result
	result.Program = s.close(p, !maps.Equal(lastClosed, s.closed))
	s.charges.routes.Sweep(p.RouteConfigs)
	return result
}

// decide sets result and closed.
func (s *Stage) decide(isEnforced bool) {
	s.result = Result{Heap: make(map[string]tenancy.RouteHeap, len(s.built.accounts))}
	s.closed = map[ir.Origin]bool{}
	for tenant, a := range s.built.accounts {
		heap := a.heap()
		s.result.Heap[tenant.Name] = heap
		for _, o := range a.excess {
			d := snapshot.Diagnostic{Severity: snapshot.Error, Code: tenancy.CodeRouteHeap, Object: o.ref, Help: tenancy.HelpRouteHeap}
			d.Message = fmt.Sprintf("the object responds with 503, because the routes of %s need %s; it needs %s of that, mostly for %s",
				tenant, heap, tenancy.MiB(o.bytes), o.largest)
			d.Detail = o.largest
			if isEnforced {
				s.closed[o.ref] = true
			} else {
				d.Severity = snapshot.Warning
				d.Message = "with --tenancy=enforce: " + d.Message
			}
			s.result.Diagnostics = append(s.result.Diagnostics, d)
		}
	}
	s.result.Diagnostics = snapshot.SortDiagnostics(s.result.Diagnostics)
}

func (s *Stage) close(p *ir.Program, hasOtherObjects bool) *ir.Program {
	if len(s.closed) == 0 {
		s.tables = ir.Rewriter[struct{}]{}
		return p
	}
	shared := map[routecache.List][]*ir.Route{}
	return s.tables.Routes(p, func(t *ir.RouteTable[struct{}]) {
		isCurrent := !t.Changed && !hasOtherObjects
		if isCurrent || len(t.Host.Routes) == 0 {
			return
		}
		key := routecache.ListOf(t.Host.Routes)
		if shared[key] == nil {
			shared[key] = ir.Replace(t.Host.Routes, s.closeRoute)
		}
		t.Routes = shared[key]
	})
}

// closeRoute returns nil for a copy. Its rule follows it directly, and matches all of its requests.
func (s *Stage) closeRoute(r *ir.Route) *ir.Route {
	switch {
	case r.Own || !s.closed[cmp.Or(r.Origins...)]:
		return r
	case r.Role == ir.RoleCopy:
		return nil
	}
	c := s.charges.of(r)
	if c.closed == nil {
		c.closed = r.Closed(http.StatusServiceUnavailable, false).Because(ir.ReasonNotGranted)
		// If the route is deleted while it is closed, its guards have still lost their target.
		c.closed.Policies = r.Policies
	}
	return c.closed
}
