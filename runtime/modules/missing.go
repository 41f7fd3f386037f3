package modules

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// baseline is the last program that was compiled with every required Wasm module.
type baseline struct {
	program  *ir.Program
	required []string
}

// closedRoute returns a route that answers 503 to the requests that r matches.
func closedRoute(r *ir.Route) *ir.Route {
	return &ir.Route{Name: r.Name, Own: true, Match: r.Match, Direct: &ir.DirectResponse{Status: 503}, Origins: r.Origins}
}

// closeUnguarded closes every route in the namespaces of a required module that has no usable version, because the module
// may guard any of them. A route that was served with the same guards before the module was configured keeps serving.
func (r *run) closeUnguarded(p *ir.Program) (*ir.Program, []snapshot.Diagnostic) {
	m, missing := r.modules, unusable(r.set, r.present.snapshot)
	if len(missing) == 0 || m.preview {
		if !m.aside {
			m.baseline.Store(&baseline{p, r.required})
		}
		return p, nil
	}
	served := map[snapshot.Hash]bool{}
	base := m.baseline.Load()
	// A module that was removed since may have been the guard that the missing one replaces.
	usable := base != nil && !slices.ContainsFunc(base.required, func(name string) bool { return !slices.Contains(r.required, name) })
	if usable {
		closeWhere(base.program, func(e exposure) bool {
			served[e.id] = true
			return false
		})
	}
	names := strings.Join(slices.Sorted(maps.Keys(missing)), ", ")
	namespaces := slices.Concat(slices.Collect(maps.Values(missing))...)
	granted := func(o ir.Origin) bool { return slices.Contains(namespaces, o.Namespace) }
	var found []snapshot.Diagnostic
	report := func(object snapshot.Ref, effect string) {
		found = append(found, snapshot.Diagnostic{Severity: snapshot.Error, Code: codeMissing, Object: object, Missing: snapshot.MissingModule,
			Message: fmt.Sprintf("required Wasm module %s has no usable version or cannot list its kinds; %s", names, effect)})
	}
	p = closeWhere(p, func(e exposure) bool {
		if served[e.id] || !slices.Contains(namespaces, "*") && !slices.ContainsFunc(e.origins, granted) {
			return false
		}
		if usable {
			report(firstOrigin(e.origins), "this route fails closed (503) because it is new or its guards changed")
		}
		return true
	})
	if !usable {
		report(snapshot.Ref{}, "routes in its namespaces fail closed (503)")
	}
	return p, found
}

// exposure is one way for traffic to reach a backend: an HTTP route or a TCP filter chain.
type exposure struct {
	// id covers where the route is served and what guards it, but not its destination.
	id snapshot.Hash
	// origins are those of the route, then of its host and its listeners.
	origins []ir.Origin
}

// closeWhere returns a copy of p in which the selected routes answer 503 and the selected TCP filter chains are absent.
func closeWhere(p *ir.Program, selected func(exposure) bool) *ir.Program {
	out := *p
	out.Listeners, out.RouteConfigs = nil, nil
	entries := map[string]exposure{} // by route configuration
	for _, l := range p.Listeners {
		listener := *l
		listener.Chains = slices.DeleteFunc(slices.Clone(l.Chains), func(c *ir.FilterChain) bool {
			if c.HTTP == nil {
				return selected(exposure{hashText(encode([]any{cmp.Or(l.Service, l.Address), l.Port, c})), slices.Concat(c.Origins, l.Origins)})
			}
			e := entries[c.HTTP.RouteConfig]
			entries[c.HTTP.RouteConfig] = exposure{hashText(encode([]any{e.id[:], cmp.Or(l.Service, l.Address), l.Port, c.TLS, c.HTTP})), slices.Concat(e.origins, l.Origins)}
			return false
		})
		if len(listener.Chains) > 0 || len(l.Chains) == 0 && !selected(exposure{hashText(encode(l)), l.Origins}) {
			out.Listeners = append(out.Listeners, &listener)
		}
	}
	for _, c := range p.RouteConfigs {
		config, entry := *c, entries[c.Name]
		config.VirtualHosts = nil
		for _, v := range c.VirtualHosts {
			config.VirtualHosts = append(config.VirtualHosts, closeRoutes(v, func(route *ir.Route) bool {
				guards := *route
				guards.Match.Fraction, guards.RequestHeaders, guards.ResponseHeaders = nil, ir.HeaderChanges{}, ir.HeaderChanges{}
				guards.Forward = nil
				id := hashText(encode([]any{entry.id[:], v.Domains, guards}))
				return !route.Own && selected(exposure{id, slices.Concat(route.Origins, v.Origins, entry.origins)})
			}))
		}
		out.RouteConfigs = append(out.RouteConfigs, &config)
	}
	return &out
}

// closeRoutes returns v, or a copy in which the selected routes answer 503.
func closeRoutes(v *ir.VirtualHost, selected func(*ir.Route) bool) *ir.VirtualHost {
	host := *v
	host.Routes = slices.Clone(v.Routes)
	for i, route := range v.Routes {
		if selected(route) {
			host.Routes[i] = closedRoute(route)
		}
	}
	if slices.Equal(host.Routes, v.Routes) {
		return v
	}
	return &host
}
