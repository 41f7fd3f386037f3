package wasmroutes

import (
	"fmt"
	"slices"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

var ingressRef = snapshot.Ref{Group: "networking.k8s.io", Kind: "Ingress", Namespace: "shop", Name: "i"}

func ingressRoute(name string) *ir.Route {
	return &ir.Route{Name: name, Forward: &ir.Forward{}, Origins: []ir.Origin{ingressRef}}
}

func httpChain(tls *ir.DownstreamTLS) *ir.FilterChain {
	return &ir.FilterChain{TLS: tls, HTTP: &ir.HTTPChain{RouteConfig: "routes"}}
}

func programOf(routes []*ir.Route, chains ...*ir.FilterChain) *ir.Program {
	return &ir.Program{Listeners: []*ir.Listener{{Chains: chains}}, RouteConfigs: []*ir.RouteConfig{{Name: "routes", VirtualHosts: []*ir.VirtualHost{{Routes: routes}}}}}
}

func TestRouteThatRequiresAClientCertificate(t *testing.T) {
	// One stage sees all programs with the same route table, so a result that is cached for other chains would show.
	s := &Stage{records: []*record{{object: ingressRef, clientCA: map[string]string{"private": "ca"}}}}
	configs := programOf([]*ir.Route{ingressRoute("private"), ingressRoute("public")}).RouteConfigs
	strict := httpChain(&ir.DownstreamTLS{Validation: "ca", RequireClientCertificate: true})
	for _, c := range []struct {
		name   string
		chains []*ir.FilterChain
		served bool
	}{
		{"the CA is required", []*ir.FilterChain{strict, strict}, true},
		{"clear text", []*ir.FilterChain{httpChain(nil)}, false},
		{"another CA", []*ir.FilterChain{httpChain(&ir.DownstreamTLS{Validation: "other", RequireClientCertificate: true})}, false},
		{"an optional certificate", []*ir.FilterChain{httpChain(&ir.DownstreamTLS{Validation: "ca"})}, false},
		{"untrusted certificates", []*ir.FilterChain{httpChain(&ir.DownstreamTLS{Validation: "ca", RequireClientCertificate: true, AcceptUntrusted: true})}, false},
		{"one of three chains is open", []*ir.FilterChain{strict, httpChain(nil), strict}, false},
		{"the CA is required again", []*ir.FilterChain{strict}, true},
	} {
		p := programOf(nil, c.chains...)
		p.RouteConfigs = configs
		routes := s.Link(p).RouteConfigs[0].VirtualHosts[0].Routes
		if private := routes[0]; (private.Forward != nil) != c.served || !c.served && private.Direct.Status != 403 || routes[1].Forward == nil {
			t.Errorf("%s: private = %+v, public = %+v", c.name, private, routes[1])
		}
	}
}

func TestAddedRouteDisappearsWithItsOriginal(t *testing.T) {
	winner := ingressRoute("original")
	winner.Origins = []ir.Origin{{Kind: "Ingress", Namespace: "other", Name: "i"}}
	for next, want := range map[*ir.Route]int{ingressRoute("original"): 2, ingressRoute("unrelated"): 1, winner: 1} {
		s := &Stage{records: []*record{{object: ingressRef, precedes: map[string]string{"added": "original"}}}}
		routes := s.Link(programOf([]*ir.Route{ingressRoute("added"), next})).RouteConfigs[0].VirtualHosts[0].Routes
		if len(routes) != want || routes[want-1] != next {
			t.Errorf("before %s of %v: %d routes, want %d", next.Name, next.Origins, len(routes), want)
		}
	}
}

func TestPassthroughDoesNotBypassGuards(t *testing.T) {
	open, guard := ingressRoute("r"), &ir.Feature{BasicAuth: &ir.BasicAuth{}}
	foreign := open.WithFeatures(guard)
	foreign.Origins = []ir.Origin{{Kind: "Mapping", Namespace: "shop", Name: "m"}}
	for name, c := range map[string]struct {
		route       *ir.Route
		authService bool
		passes      bool
		codes       string
	}{
		"no guard":               {open.WithFeatures(&ir.Feature{SessionPersistence: &ir.SessionPersistence{}}), false, true, "[]"},
		"another object's guard": {foreign, false, true, "[]"},
		"a guard":                {open.WithFeatures(guard), false, false, "[CH-EXTEND-019]"},
		"a closed route":         {open.Closed(503, false), false, false, "[CH-EXTEND-019]"},
		"an AuthService":         {open, true, true, "[CH-EXTEND-018]"},
	} {
		s := &Stage{records: []*record{{object: ingressRef, source: &snapshot.Object{Ref: ingressRef}, passthrough: true}}}
		terminating, passthrough := httpChain(nil), &ir.FilterChain{TCP: &ir.TCPChain{}, Origins: []ir.Origin{ingressRef}}
		if c.authService {
			terminating.HTTP.Filters = []*ir.Filter{{Name: ir.FilterExtAuthz, Config: &ir.ExtAuthz{}}}
		}
		p, diagnostics := s.RestrictPassthrough(programOf([]*ir.Route{c.route}, terminating, passthrough))
		var codes []string
		for _, d := range diagnostics {
			codes = append(codes, d.Code.ID)
		}
		chains := p.Listeners[0].Chains
		if slices.Contains(chains, passthrough) != c.passes || !slices.Contains(chains, terminating) || fmt.Sprint(codes) != c.codes {
			t.Errorf("%s: %d chains and %v, want passthrough = %t and %s", name, len(chains), codes, c.passes, c.codes)
		}
	}
}
