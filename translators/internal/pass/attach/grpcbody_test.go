package attach

import (
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/translators/internal/pass/passtest"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestAuthThatWaitsForTheBodyOfAGRPCCallIsReported(t *testing.T) {
	t.Parallel()
	const hangs = " makes Envoy wait for the end of the request body, so a streaming gRPC call hangs"
	grpcRef := refTo(api.KindGRPCRoute, "cart")
	to := func(cluster string, origins ...ir.Origin) *ir.Route {
		r := forwarding(ir.PathPrefix, "/", origins...)
		r.Forward.Clusters = []ir.WeightedCluster{{Cluster: cluster}}
		return r
	}
	noBackend := ir.DirectResponse{Status: 500, Reason: ir.ReasonNoBackend}
	auth := guardOf("p", "externalAuth", ir.Feature{ExternalAuth: &ir.ExternalAuth{Body: &ir.ExtAuthzBody{}}})
	for name, c := range map[string]struct {
		route *ir.Route
		warns bool
	}{
		"a Mapping with HTTP/2":           {to("h2", mappingRef), true},
		"a Mapping with HTTP/1":           {to("h1", mappingRef), false},
		"a missing cluster":               {to("missing", mappingRef), false},
		"an HTTPRoute":                    {to("h2", httpRef), false},
		"no origin":                       {to("h2"), false},
		"a deleted Mapping":               {to("h2", canaryRef), false},
		"a GRPCRoute without its Service": {responding(to("", grpcRef), noBackend), true},
		"a Mapping without its Service":   {responding(to("", mappingRef), noBackend), false},
		"a closed GRPCRoute":              {to("", grpcRef).Closed(503, false), false},
		"a redirect":                      {&ir.Route{Redirect: &ir.Redirect{}, Origins: []ir.Origin{grpcRef}}, false},
	} {
		t.Run(name, func(t *testing.T) {
			p := passWith(&snapshot.Object{Ref: grpcRef}, &snapshot.Object{Ref: refTo(v3alpha1.KindAuthService, "auth")})
			chain := &ir.FilterChain{HTTP: &ir.HTTPChain{RouteConfig: "routes", Filters: []*ir.Filter{{Config: &ir.ExtAuthz{Body: &ir.ExtAuthzBody{}}}}}}
			p.linked = passtest.ServedBy(c.route, &ir.FilterChain{TCP: &ir.TCPChain{}}, chain)
			p.linked.Clusters = []*ir.Cluster{{Name: "h1"}, {Name: "h2", HTTP2: true}}
			p.linked.RouteConfigs[0].VirtualHosts = append(p.linked.RouteConfigs[0].VirtualHosts, &ir.VirtualHost{Name: "empty"})
			var ofPolicy, ofService string
			if c.warns {
				ofPolicy = "maxBodyBytes of RoutePolicy/app/p" + hangs
				ofService = "include_body of the AuthService" + hangs
			}
			a := &attachedRoute{route: c.route.WithFeatures(auth, &ir.Feature{ExternalAuth: auth.ExternalAuth})}
			p.checkAuthBody(a)
			wantMessages(t, a.diagnostics, ofPolicy)
			wantMessages(t, CheckAuthServiceBody(p.snapshot, p.linked), ofService)

			firstHost(p.linked).Routes[0] = with(c.route, func(r *ir.Route) { r.Filters = ir.RouteFilters{ir.FilterExtAuthz: &ir.ExtAuthzRoute{Disabled: true}} })
			wantMessages(t, CheckAuthServiceBody(p.snapshot, p.linked))
			firstHost(p.linked).Routes[0] = with(c.route, func(r *ir.Route) { r.Filters = ir.RouteFilters{ir.FilterExtAuthz: &ir.ExtAuthzRoute{}} })
			wantMessages(t, CheckAuthServiceBody(p.snapshot, p.linked), ofService)
			chain.HTTP.Filters = []*ir.Filter{{Config: &ir.ExtAuthz{}}}
			wantMessages(t, CheckAuthServiceBody(p.snapshot, p.linked))
		})
	}
}
