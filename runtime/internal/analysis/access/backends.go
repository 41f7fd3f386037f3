package access

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/xdswrites"
	"github.com/chancery-gateway/chancery/snapshot/listutil"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/strength"
)

// service is like target, but has one spelling for a port of a Kubernetes Service, whichever API or resolver names it.
func (s side) service(cluster string) string {
	if c := s.cluster(cluster); c.Service != "" && c.Host != "" {
		return fmt.Sprintf("%s/%s/%d", c.Namespace, c.Service, c.Port)
	} else if len(c.More) > 0 {
		return spellTarget(ir.Target{Host: c.Host, Port: c.Port})
	}
	return strings.TrimPrefix(s.program.Target(cluster), ir.ServiceSetPrefix)
}

// clusters returns those of a route, or of the TCP chain if the route is nil.
func (s side) clusters(r *ir.Route) []ir.WeightedCluster {
	switch {
	case forwards(r):
		return r.Forward.Clusters
	case r == nil && s.chain != nil && s.chain.TCP != nil:
		return s.chain.TCP.Clusters
	}
	return nil
}

// services lists the backends of a route, or of the TCP chain if the route is nil.
func (s side) services(r *ir.Route) (out []string) {
	clusters := s.clusters(r)
	for _, c := range clusters {
		out = append(out, s.service(c.Cluster))
	}
	for _, c := range clusters { // These come last, so that the others have the index of their cluster.
		out = append(out, s.furtherTargets(c.Cluster)...)
		if _, standby := s.cluster(c.Cluster).SplitStandby(); standby != nil {
			out = append(out, strings.TrimPrefix(standby.EndpointSet, ir.ServiceSetPrefix))
		}
	}
	return out
}

// servedRoute is a route on a filter chain.
type servedRoute struct {
	side
	route *ir.Route
}

func (r servedRoute) guards() ir.Guards { return ir.GuardsOf(r.chain, r.route) }

// guardKey is equal only for routes whose guards have the same settings.
func (r servedRoute) guardKey() string {
	g := r.guards()
	parts := []any{g.Auth, g.AuthContext, g.Addresses, g.RateLimit}
	if requiresCertificate(g) {
		parts = append(parts, g.TLS.Validation, g.TLS.VerifySAN)
	}
	for _, f := range g.Features {
		kind, config := f.Config()
		if f.Addresses != nil && strength.IsLong(f.Addresses) { // Its routes share it, and need not repeat its text.
			parts = append(parts, fmt.Sprintf("%p", f))
			continue
		}
		parts = append(parts, kind, config, f.SkipFrom, f.AwaitedLists)
	}
	for _, p := range r.routePatches(r.route) {
		if p.IsUnlisted() {
			parts = append(parts, p.Key)
		} else if p.ChangesRequestHeader() { // It counts only between the routes of one backend.
			parts = append(parts, p.Key, r.services(r.route))
		}
	}
	text, _ := json.Marshal(parts) // the IR is plain data
	return string(text)
}

// describeGuards lists the guards that a request must pass.
func (r servedRoute) describeGuards() (out []string) {
	g := r.guards()
	if requiresCertificate(g) {
		out = append(out, "client certificate")
	}
	if g.Addresses != nil {
		out = append(out, g.Addresses.String())
	}
	if g.Auth != nil {
		out = append(out, "authentication service "+strings.TrimPrefix(r.program.Target(g.Auth.Cluster), ir.ServiceSetPrefix))
	}
	if strength.IsMandatory(g.RateLimit) {
		out = append(out, "rate limit service")
	}
	for _, f := range g.Features {
		out = append(out, f.String())
	}
	return out
}

// hasGuards reports whether a request must pass a guard, or a patch that can be one.
func (r servedRoute) hasGuards() bool {
	g := r.guards()
	hasChainGuard := requiresCertificate(g) || g.Addresses != nil || g.Auth != nil || strength.IsMandatory(g.RateLimit)
	return hasChainGuard || len(g.Features) > 0 || len(r.guardingPatches(r.route)) > 0
}

func requiresCertificate(g ir.Guards) bool { return g.TLS != nil && g.TLS.RequireClientCertificate }

// lacks returns the guards of another route, which may be on another host or port, that r does not have.
func (r servedRoute) lacks(other servedRoute) []strength.Weakening {
	c := connection{base: other.side, next: r.side, betweenRoutes: true}
	c.weakenings = c.chainWeakenings()
	out := slices.DeleteFunc(c.routeWeakenings(other.route, r.route), admitsSameClients)
	// For a clear-text chain, chainWeakenings reports only the loss of TLS, which was just removed.
	if r.chain.TLS == nil && requiresCertificate(other.guards()) {
		out = append(out, strength.Weakening{Guard: strength.ClientCertificate, Detail: strength.NoCertificate})
	}
	return out
}

// admitsSameClients reports whether the weakening concerns only how clients reach a backend. A route for http://a.test/ bypasses
// no guard of an open route for https://b.test/.
func admitsSameClients(w strength.Weakening) bool {
	return w.Guard == strength.TLS || w.Guard == strength.UpstreamTLS || w.Guard == strength.Upgrade || w.Guard == strength.CORS
}

// backendIndex holds the forwarding routes of a program by service. It is filled on first use.
type backendIndex struct {
	program *ir.Program
	patches *xdswrites.Index
	routes  map[string][]servedRoute
	// guarded and authenticated cache the results of guardedRoutes and requiresAuthentication.
	guarded       map[string]forwarders
	authenticated map[string]bool
	byGuards      map[string][]servedRoute // see routesByGuards
	// clusters has a cluster for each service, and withGuards caches guardedServices.
	clusters   map[string]*ir.Cluster
	withGuards []string
	// places is nil unless the comparison follows Services to their places.
	places *placeIndex
}

func (x *backendIndex) routesTo(service string) []servedRoute {
	if x.routes != nil {
		return x.routes[service]
	}
	x.routes, x.guarded, x.authenticated = map[string][]servedRoute{}, map[string]forwarders{}, map[string]bool{}
	x.clusters = map[string]*ir.Cluster{}
	x.byGuards = map[string][]servedRoute{}
	seen := map[*ir.RouteConfig]bool{}
	for _, l := range x.program.Listeners {
		for _, chain := range l.Chains {
			s := side{program: x.program, listener: l, patches: x.patches}.with(chain)
			if seen[s.config] {
				continue
			}
			seen[s.config] = true
			for _, v := range s.config.VirtualHosts {
				s.host = v.Name
				for _, r := range v.Routes {
					if r.IsForSpellings() {
						continue
					}
					for _, m := range mirrorsOf(r) {
						x.clusters[s.service(m.Cluster)] = s.cluster(m.Cluster)
					}
					for i, name := range s.services(r) {
						if i < len(r.Forward.Clusters) {
							x.clusters[name] = s.cluster(r.Forward.Clusters[i].Cluster)
						}
						x.routes[name] = append(x.routes[name], servedRoute{s, r})
					}
				}
			}
		}
	}
	return x.routes[service]
}

// clusterOf returns a cluster that leads to the service. It is empty if no route or mirror does.
func (x *backendIndex) clusterOf(service string) *ir.Cluster {
	x.routesTo("") // fills the index
	if x.clusters[service] == nil {
		return &ir.Cluster{}
	}
	return x.clusters[service]
}

// guardedServices returns the sorted services that have a route with guards.
func (x *backendIndex) guardedServices() []string {
	if x.withGuards == nil {
		x.routesTo("") // fills the index
		x.withGuards = slices.AppendSeq([]string{}, maps.Keys(x.routes))
		x.withGuards = slices.DeleteFunc(x.withGuards, func(service string) bool {
			return !slices.ContainsFunc(x.routes[service], servedRoute.hasGuards)
		})
		slices.Sort(x.withGuards)
	}
	return x.withGuards
}

// requiresAuthentication reports whether the service has routes, all of which require authentication.
func (x *backendIndex) requiresAuthentication(service string) bool {
	routes := x.routesTo(service)
	all, cached := x.authenticated[service]
	if !cached {
		all = len(routes) > 0 && listutil.Every(routes, func(r servedRoute) bool { return strength.AnyAsksEveryClient(r.guards()) })
		x.authenticated[service] = all
	}
	return all
}

// guardedRoutes returns the routes to the service that have guards. Of those with equal guards and paths, it keeps the first.
func (x *backendIndex) guardedRoutes(service string) forwarders {
	routes := x.routesTo(service)
	list, cached := x.guarded[service]
	if cached {
		return list
	}
	seen := map[string]bool{}
	for _, r := range routes {
		if !r.hasGuards() {
			continue
		}
		path, swaps := conditions(&r.route.Match, "")[0], swapsOf(r.route)
		if id := fmt.Sprint(path, swaps, r.guardKey()); !seen[id] {
			seen[id] = true
			list = list.add("", forwarder{servedRoute: r, path: path}, swaps)
		}
	}
	x.guarded[service] = list.sorted()
	return list
}
