package ir

import (
	"cmp"
	"net/http"
	"slices"
)

// Closed returns a route that responds to the requests of r with the status, so that they do not fall through to a wider
// route. It keeps only the match and the identity of r. If own is set, the AuthService and RoutePolicies do not apply to
// the route; see Route.Own.
func (r *Route) Closed(status uint32, own bool) *Route {
	return &Route{Name: r.Name, Match: r.Match, Direct: &DirectResponse{Status: status}, Own: own, Role: r.Role, Rule: r.Rule, Origins: r.Origins}
}

// Rejects reports whether the route responds to all its requests with an error status.
func (r *Route) Rejects() bool { return r.Direct != nil && r.Direct.Status >= http.StatusBadRequest }

// Close returns a copy of the program in which the selected routes respond with 503 and the selected filter chains are
// removed. Other nodes keep their pointers.
func (p *Program) Close(routes func(*VirtualHost, *Route) bool, chains func(*Listener, *FilterChain) bool) *Program {
	return new(Rewriter[struct{}]).Close(new(*p), func(_ *RouteConfig, v *VirtualHost, r *Route) bool { return routes(v, r) }, chains)
}

// Close returns the program with the selected routes responding with 503, and without the selected filter chains. A listener
// that loses its last filter chain is removed. Close visits all chains before the first route. Do not use the same Rewriter for
// other rewrites: Close assumes that every route that the Rewriter replaced is closed.
func (w *Rewriter[State]) Close(p *Program, routes func(*RouteConfig, *VirtualHost, *Route) bool, chains func(*Listener, *FilterChain) bool) *Program {
	p = w.Listeners(p, func(l *Listener) *Listener {
		open := slices.DeleteFunc(slices.Clone(l.Chains), func(c *FilterChain) bool { return chains(l, c) })
		switch len(open) {
		case len(l.Chains):
			return l
		case 0:
			return nil
		}
		out := *l
		out.Chains = open
		return &out
	})
	return w.Routes(p, func(t *RouteTable[State]) {
		rest := t.Routes
		t.Routes = Replace(t.Host.Routes, func(r *Route) *Route {
			last := rest[0]
			rest = rest[1:]
			switch {
			case !routes(t.Config, t.Host, r):
				return r
			case last != r: // the last call closed it too
				return last
			}
			return r.Closed(http.StatusServiceUnavailable, true).Because(cmp.Or(w.Reason, ReasonDenied))
		})
	})
}

// CloseOnChains is Close for the routes of the selected HTTP filter chains. The chains stay open.
func (w *Rewriter[State]) CloseOnChains(p *Program, chains func(*Listener, *FilterChain) bool, routes func(*FilterChain, *VirtualHost, *Route) bool) *Program {
	byConfig := map[string]*FilterChain{}
	for _, l := range p.Listeners {
		for _, c := range l.Chains {
			if c.HTTP != nil && chains(l, c) {
				byConfig[c.HTTP.RouteConfig] = c
			}
		}
	}
	if len(byConfig) == 0 {
		*w = Rewriter[State]{}
		return p
	}
	w.Reason = ReasonFailClosed
	return w.Close(p, func(config *RouteConfig, v *VirtualHost, r *Route) bool {
		chain := byConfig[config.Name]
		return chain != nil && routes(chain, v, r)
	}, func(*Listener, *FilterChain) bool { return false })
}

// CloseObjects closes the routes, hosts and TCP filter chains of the objects.
func (w *Rewriter[State]) CloseObjects(p *Program, objects map[Origin]bool) *Program {
	if len(objects) == 0 {
		*w = Rewriter[State]{}
		return p
	}
	closed := func(origins []Origin) bool {
		return slices.ContainsFunc(origins, func(ref Origin) bool { return objects[ref] })
	}
	return w.Close(p, func(_ *RouteConfig, v *VirtualHost, r *Route) bool {
		if closed(r.Origins) || closed(v.Origins) {
			return true
		}
		return r.Forward != nil && slices.ContainsFunc(r.Forward.Mirrors, func(m Mirror) bool { return closed(m.Origins) })
	}, func(_ *Listener, chain *FilterChain) bool { return chain.TCP != nil && closed(chain.Origins) })
}

// ClosedCluster names the cluster without endpoints to which a closed filter chain sends its connections.
const ClosedCluster = "chancery/fail-closed"

var closedCluster = &Cluster{Name: ClosedCluster, Discovery: DiscoveryEDS, EndpointSet: ClosedCluster, ConnectTimeoutMillis: 1000, LoadBalancer: "round_robin"}

// ClosedProxy returns the proxy of a filter chain that closes its connections.
func ClosedProxy() *TCPChain {
	return &TCPChain{StatPrefix: "fail_closed", Clusters: []WeightedCluster{{Cluster: ClosedCluster, Weight: 1}}}
}

// WithClosedCluster returns the sorted clusters with ClosedCluster. The program also needs an empty EndpointSet of that name.
func WithClosedCluster(clusters []*Cluster) []*Cluster { return Insert(clusters, closedCluster) }
