package attach

import (
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/translators/ir"
)

var codeAuthWaitsForStream = snapshot.Notice.Code("CH-ATTACH-702", "External auth waits for the body of a gRPC call",
	"Envoy calls the auth server only when the request body has ended or reached the limit. A gRPC client that keeps its stream open "+
		"until it gets a reply therefore hangs. Unary calls work.",
	"Remove maxBodyBytes or include_body, or use a guard without it for the streaming methods.")

// checkAuthBody warns if a guard of a gRPC route waits for the request body.
func (p *pass) checkAuthBody(a *attachedRoute) {
	for _, f := range a.route.Features {
		if f.ExternalAuth != nil && f.ExternalAuth.Body != nil && len(f.Origins) > 0 {
			a.diagnostics = warnIfGRPC(a.diagnostics, p.snapshot, p.linked, a.route, "maxBodyBytes of "+f.Origins[0].String())
		}
	}
}

// CheckAuthServiceBody warns about the gRPC routes for whose request bodies the AuthService waits.
func CheckAuthServiceBody(s *snapshot.Snapshot, p *ir.Program) (warnings []snapshot.Diagnostic) {
	if s.Len(v3alpha1.KindAuthService) == 0 {
		return nil
	}
	waitsForBody := func(x *ir.Filter) bool {
		auth, ok := x.Config.(*ir.ExtAuthz)
		return ok && auth.Body != nil
	}
	configs := map[string]bool{}
	for _, l := range p.Listeners {
		for _, c := range l.Chains {
			if c.HTTP != nil && slices.ContainsFunc(c.HTTP.Filters, waitsForBody) {
				configs[c.HTTP.RouteConfig] = true
			}
		}
	}
	seen := map[**ir.Route]bool{} // Virtual hosts share their lists of routes.
	for _, config := range p.RouteConfigs {
		for _, host := range config.VirtualHosts {
			if !configs[config.Name] || len(host.Routes) == 0 || seen[&host.Routes[0]] {
				continue
			}
			seen[&host.Routes[0]] = true
			for _, r := range host.Routes {
				if auth, _ := r.Filters[ir.FilterExtAuthz].(*ir.ExtAuthzRoute); auth == nil || !auth.Disabled {
					warnings = warnIfGRPC(warnings, s, p, r, "include_body of the AuthService")
				}
			}
		}
	}
	return snapshot.SortDiagnostics(warnings)
}

func warnIfGRPC(warnings []snapshot.Diagnostic, s *snapshot.Snapshot, p *ir.Program, r *ir.Route, setting string) []snapshot.Diagnostic {
	if !forwardsGRPC(p, r) {
		return warnings
	}
	source := s.Get(r.Origins[0].GroupKind(), r.Origins[0].Namespace, r.Origins[0].Name)
	if source == nil {
		return warnings
	}
	message := setting + " makes Envoy wait for the end of the request body, so a streaming gRPC call hangs"
	return append(warnings, source.About(snapshot.Warning, codeAuthWaitsForStream, "", message, codeAuthWaitsForStream.Cure))
}

// forwardsGRPC reports whether the route is meant for gRPC. Other APIs than Gateway API declare that by a backend with HTTP/2.
func forwardsGRPC(p *ir.Program, r *ir.Route) bool {
	switch {
	case len(r.Origins) == 0, r.Origins[0].Kind == "HTTPRoute":
		return false
	case r.Forward == nil: // The input may lack the Service.
		return r.Origins[0].Kind == "GRPCRoute" && r.Direct != nil && r.Direct.Reason == ir.ReasonNoBackend
	}
	return slices.ContainsFunc(r.Forward.Clusters, func(target ir.WeightedCluster) bool {
		c := ir.Find(p.Clusters, target.Cluster)
		return c != nil && c.HTTP2
	})
}
