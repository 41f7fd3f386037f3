package wasmroutes

import (
	"net/http"
	"slices"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// behindCA is a node with the trust anchors that all connections to it are verified with, or "".
type behindCA[T any] struct {
	node *T
	ca   string
}

// linkCache keeps the pointers of unchanged results, which later stages compare.
type linkCache struct {
	configs map[behindCA[ir.RouteConfig]]*ir.RouteConfig
	hosts   map[behindCA[ir.VirtualHost]]*ir.VirtualHost
}

// Link enforces the two rules that depend on other objects:
//
//   - A route that requires a client certificate answers 403 wherever the connection does not enforce it.
//   - Routes that a module put before a route disappear with it, for example if it loses a conflict.
func (s *Stage) Link(p *ir.Program) *ir.Program {
	if !slices.ContainsFunc(s.records, func(r *record) bool { return len(r.clientCA)+len(r.precedes) > 0 }) {
		s.linked = linkCache{}
		return p
	}
	enforced, last := enforcedCAs(p), s.linked
	s.linked = linkCache{map[behindCA[ir.RouteConfig]]*ir.RouteConfig{}, map[behindCA[ir.VirtualHost]]*ir.VirtualHost{}}
	configs := slices.Clone(p.RouteConfigs)
	for i, c := range configs {
		hosts := slices.Clone(c.VirtualHosts)
		for j, v := range hosts {
			key := behindCA[ir.VirtualHost]{v, enforced[c.Name]}
			if hosts[j] = last.hosts[key]; hosts[j] == nil {
				hosts[j] = s.linkHost(v, key.ca)
			}
			s.linked.hosts[key] = hosts[j]
		}
		if slices.Equal(hosts, c.VirtualHosts) {
			continue
		}
		key := behindCA[ir.RouteConfig]{c, enforced[c.Name]}
		if configs[i] = last.configs[key]; configs[i] == nil {
			configs[i] = new(*c)
			configs[i].VirtualHosts = hosts
		}
		s.linked.configs[key] = configs[i]
	}
	if slices.Equal(configs, p.RouteConfigs) {
		return p
	}
	out := *p
	out.RouteConfigs = configs
	return &out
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
			if tls := c.TLS; tls != nil && tls.RequireClientCertificate && !tls.AcceptUntrusted {
				ca = tls.Validation
			}
			if other, seen := enforced[c.HTTP.RouteConfig]; seen && other != ca {
				ca = ""
			}
			enforced[c.HTTP.RouteConfig] = ca
		}
	}
	return enforced
}

func (s *Stage) linkHost(v *ir.VirtualHost, ca string) *ir.VirtualHost {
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
		rejects := r.Direct != nil && r.Direct.Status >= http.StatusBadRequest
		if required := s.records[i].clientCA[r.Name]; required != "" && required != ca && r.Redirect == nil && !rejects {
			routes[n] = closedRoute(r, http.StatusForbidden)
		}
	}
	if slices.Equal(routes, v.Routes) {
		return v
	}
	out := *v
	out.Routes = slices.DeleteFunc(routes, func(r *ir.Route) bool { return r == nil })
	return &out
}
