package wasmroutes

import (
	"net/http"
	"slices"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// Link enforces the two rules that depend on other objects:
//
//   - A route that requires a client certificate answers 403 wherever the connection does not enforce it.
//   - Routes that a module put before a route disappear with it, for example if it loses a conflict.
func (s *Stage) Link(p *ir.Program) *ir.Program {
	if !slices.ContainsFunc(s.records, func(r *record) bool { return len(r.clientCA)+len(r.precedes) > 0 }) {
		s.linked = ir.Rewriter[string]{}
		return p
	}
	enforced := enforcedCAs(p)
	return s.linked.Routes(p, func(t *ir.RouteTable[string]) {
		if ca := enforced[t.Config.Name]; t.Changed || t.State != ca {
			t.Routes, t.State = s.linkRoutes(t.Host, ca), ca
		}
	})
}

// enforcedCAs returns the trust anchors that every filter chain of a route configuration requires, by its name.
func enforcedCAs(p *ir.Program) map[string]string {
	enforced := map[string]string{}
	for _, l := range p.Listeners {
		for _, c := range l.Chains {
			if c.HTTP == nil {
				continue
			}
			ca := ""
			if c.TLS.VerifiesClients() {
				ca = c.TLS.Validation
			}
			if other, seen := enforced[c.HTTP.RouteConfig]; seen && other != ca {
				ca = ""
			}
			enforced[c.HTTP.RouteConfig] = ca
		}
	}
	return enforced
}

// linkRoutes returns the routes of v behind the trust anchors ca, which is "" if the connection does not enforce any.
func (s *Stage) linkRoutes(v *ir.VirtualHost, ca string) []*ir.Route {
	type routeID struct {
		record int
		name   string
	}
	served := map[routeID]bool{}
	routes := slices.Clone(v.Routes)
	for n, r := range slices.Backward(routes) {
		if len(r.Origins) == 0 {
			continue
		}
		i, found := s.find(r.Origins[0])
		if !found {
			continue
		}
		if next := s.records[i].precedes[r.Name]; next != "" && !served[routeID{i, next}] {
			routes[n] = nil
			continue
		}
		served[routeID{i, r.Name}] = true
		if required := s.records[i].clientCA[r.Name]; required != "" && required != ca && r.Redirect == nil && !r.Rejects() {
			routes[n] = r.Closed(http.StatusForbidden, true).Because(ir.ReasonClientCA)
		}
	}
	return slices.DeleteFunc(routes, func(r *ir.Route) bool { return r == nil })
}
