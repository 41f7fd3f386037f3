package wasmroutes

import (
	"maps"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
	"github.com/chancery-gateway/chancery/translators/ir"
)

var codeGuardedPassthrough = snapshot.Closed.Code("CH-EXTEND-019", "TLS passthrough would bypass a guard",
	"A RoutePolicy or a translator guards or closes a route of the Ingress. HTTP guards cannot apply to encrypted connections, so TLS is not passed through.",
	"Remove the guard and enforce it in the backend, or let Chancery terminate TLS.")

var codeUnguardedPassthrough = snapshot.Notice.Code("CH-EXTEND-018", "TLS passthrough bypasses a gateway-wide guard",
	"The AuthService, ip_allow and ip_deny are HTTP filters. They do not apply to TLS connections that are passed through.",
	"Enforce the restriction in the backend, or let Chancery terminate TLS.")

// passThrough sends the TLS connections of a host to the cluster.
func (t *translation) passThrough(host string, c *resolvedCluster) {
	t.addDependencies(&c.needs)
	name := t.streamCluster(c.name, host)
	t.fragments.TCPRoutes = append(t.fragments.TCPRoutes, &ir.TCPRouteFragment{Origin: t.source, SNI: host, Cluster: name, Passthrough: true})
}

// streamCluster adds a copy of a cluster whose name survives edits of its settings, and returns that name.
func (t *translation) streamCluster(name, host string) string {
	i := slices.IndexFunc(t.fragments.Clusters, func(c *ir.Cluster) bool { return c.Name == name })
	if i < 0 {
		return name // the back end reports it
	}
	stream := *t.fragments.Clusters[i]
	stream.TrafficDefaults = false
	stream.UseStreamDefaults()
	stream.Name = emissary.StreamClusterName(&stream, t.source.Ref, host)
	needs := ir.Fragments{Clusters: []*ir.Cluster{&stream}}
	if slices.Contains(t.fragments.ModuleClusters, name) {
		needs.ModuleClusters = []string{stream.Name}
	}
	t.addDependencies(&needs)
	return stream.Name
}

// closePassthrough ends passthrough for the hosts on which the front end closes a path.
func (t *translation) closePassthrough(checked []*ir.RouteFragment) {
	t.fragments.TCPRoutes = slices.DeleteFunc(t.fragments.TCPRoutes, func(f *ir.TCPRouteFragment) bool {
		return len(t.failed) > 0 || slices.ContainsFunc(checked, func(r *ir.RouteFragment) bool { return r.Hosts.Value == f.SNI && r.Route.Direct != nil })
	})
	t.passthrough = len(t.fragments.TCPRoutes) > 0
}

// RestrictPassthrough ends passthrough for each Ingress with a guarded or closed route, because its connections would bypass the
// guard. RoutePolicies are known only after linking.
func (s *Stage) RestrictPassthrough(p *ir.Program) (*ir.Program, []snapshot.Diagnostic) {
	open := map[snapshot.Ref]*snapshot.Object{}
	for _, r := range s.records {
		if r.passthrough {
			open[r.object] = r.source
		}
	}
	if len(open) == 0 {
		return p, nil
	}
	var diagnostics []snapshot.Diagnostic
	for _, c := range p.RouteConfigs {
		for _, v := range c.VirtualHosts {
			for _, r := range v.Routes {
				if len(r.Origins) > 0 && open[r.Origins[0]] != nil && restricts(r) {
					diagnostics = append(diagnostics, open[r.Origins[0]].About(snapshot.Error, codeGuardedPassthrough, "spec.rules",
						"a route of this Ingress has a guard or fails closed, so TLS is not passed through", "enforce the restriction in the backend instead"))
					delete(open, r.Origins[0])
				}
			}
		}
	}
	warnings := bypassedGuards(p, open)
	if len(diagnostics) == 0 {
		return p, warnings
	}
	return p.Close(func(*ir.VirtualHost, *ir.Route) bool { return false }, func(_ *ir.Listener, c *ir.FilterChain) bool {
		return c.TCP != nil && slices.ContainsFunc(diagnostics, func(d snapshot.Diagnostic) bool { return slices.Contains(c.Origins, d.Object) })
	}), append(warnings, diagnostics...)
}

// bypassedGuards warns about the Ingresses that pass TLS through although the gateway guards HTTP requests.
func bypassedGuards(p *ir.Program, open map[snapshot.Ref]*snapshot.Object) (warnings []snapshot.Diagnostic) {
	guarded := func(c *ir.FilterChain) bool {
		g := ir.GuardsOf(c, &ir.Route{})
		return g.Auth != nil || g.Addresses != nil
	}
	if !slices.ContainsFunc(p.Listeners, func(l *ir.Listener) bool { return slices.ContainsFunc(l.Chains, guarded) }) {
		return nil
	}
	for _, o := range slices.SortedFunc(maps.Values(open), snapshot.OldestFirst) {
		warnings = append(warnings, o.About(snapshot.Warning, codeUnguardedPassthrough, "spec.rules",
			"TLS connections are passed through, so the gateway's AuthService, ip_allow and ip_deny do not apply to them", codeUnguardedPassthrough.Cure))
	}
	return warnings
}

func restricts(r *ir.Route) bool {
	// Like a TLSRoute, the connection ignores restricted paths.
	guardsRoute := func(f *ir.Feature) bool { return f.Traits().Guard != "" && f.Traits().Guard != ir.GuardPaths }
	return r.Rejects() || slices.ContainsFunc(r.Features, guardsRoute)
}
