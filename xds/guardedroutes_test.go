package xds

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/cespare/xxhash/v2"
	core "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	hcm "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	tlsv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/transport_sockets/tls/v3"
	discovery "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	matcherv3 "github.com/envoyproxy/go-control-plane/envoy/type/matcher/v3"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// chainWith returns a filter chain that uses the route configuration "routes".
func chainWith(t *testing.T, filters ...*hcm.HttpFilter) *listenerv3.FilterChain {
	manager := &hcm.HttpConnectionManager{HttpFilters: filters, RouteSpecifier: &hcm.HttpConnectionManager_Rds{Rds: &hcm.Rds{RouteConfigName: "routes"}}}
	return &listenerv3.FilterChain{Filters: []*listenerv3.Filter{{Name: "hcm", ConfigType: &listenerv3.Filter_TypedConfig{TypedConfig: anyOf(t, manager)}}}}
}

func siteWith(t *testing.T, routesVersion string, chains ...*listenerv3.FilterChain) ir.ResourceSet {
	return setOf(pack(t, "web", &listenerv3.Listener{Name: "web", FilterChains: chains}), res(ir.TypeRouteConfig, "routes", routesVersion))
}

// routeNamesOf decodes a listener with the generated types, which checks the field numbers of this package.
func routeNamesOf(t *testing.T, r *ir.Resource) (names []string) {
	var listener listenerv3.Listener
	if err := proto.Unmarshal(r.Value, &listener); err != nil {
		t.Fatal(err)
	}
	for _, chain := range listener.FilterChains {
		var manager hcm.HttpConnectionManager
		if err := chain.Filters[0].GetTypedConfig().UnmarshalTo(&manager); err != nil {
			t.Fatal(err)
		}
		names = append(names, manager.GetRds().GetRouteConfigName())
	}
	return names
}

func TestRoutesAreNamedAfterTheGuardsOfTheirChain(t *testing.T) {
	withCertificates := func(required bool) *listenerv3.FilterChain {
		chain := chainWith(t)
		context := anyOf(t, &tlsv3.DownstreamTlsContext{RequireClientCertificate: wrapperspb.Bool(required)})
		chain.TransportSocket = &core.TransportSocket{ConfigType: &core.TransportSocket_TypedConfig{TypedConfig: context}}
		return chain
	}
	authService := func(config string) *hcm.HttpFilter {
		return &hcm.HttpFilter{Name: ir.FilterExtAuthz, ConfigType: &hcm.HttpFilter_TypedConfig{TypedConfig: anyOf(t, wrapperspb.String(config))}}
	}
	unguarded := []*listenerv3.FilterChain{
		chainWith(t), withCertificates(false),
		chainWith(t, &hcm.HttpFilter{Name: ir.FilterCompressor}, &hcm.HttpFilter{Name: "chancery.check"}, &hcm.HttpFilter{Name: "per-route", Disabled: true}),
	}
	guarded := []*listenerv3.FilterChain{
		chainWith(t, authService("a")), chainWith(t, authService("b")), chainWith(t, &hcm.HttpFilter{Name: "from-a-wasm-module"}), withCertificates(true),
	}
	s := newServer(Options{})
	s.Publish(siteWith(t, "1", slices.Concat(unguarded, guarded)...))
	names := routeNamesOf(t, s.newest().set[ir.TypeListener][0])
	for i, name := range names {
		if ir.RouteConfigName(name) != "routes" || (name == "routes") != (i < len(unguarded)) {
			t.Errorf("chain %d uses the routes %q", i, name)
		}
	}
	slices.Sort(names)
	names = slices.Compact(names)
	if got := namesOf(s.newest().set[ir.TypeRouteConfig]); !slices.Equal(got, names) || len(got) != 1+len(guarded) {
		t.Errorf("the published routes are %v, and the chains use %v", got, names)
	}
	if got := namesOf(s.Served()[ir.TypeRouteConfig]); !slices.Equal(got, []string{"routes"}) {
		t.Errorf("the routes to store are %v, want the given name", got)
	}
}

func TestRoutesAreNamedAfterCertificateNames(t *testing.T) {
	published := func(names ...string) string {
		rules := &tlsv3.CertificateValidationContext{}
		for _, name := range names {
			exact := &matcherv3.StringMatcher{MatchPattern: &matcherv3.StringMatcher_Exact{Exact: name}}
			rules.MatchTypedSubjectAltNames = append(rules.MatchTypedSubjectAltNames, &tlsv3.SubjectAltNameMatcher{Matcher: exact})
		}
		combined := &tlsv3.CommonTlsContext_CombinedValidationContext{
			CombinedValidationContext: &tlsv3.CommonTlsContext_CombinedCertificateValidationContext{DefaultValidationContext: rules},
		}
		context := anyOf(t, &tlsv3.DownstreamTlsContext{
			RequireClientCertificate: wrapperspb.Bool(true), CommonTlsContext: &tlsv3.CommonTlsContext{ValidationContextType: combined},
		})
		chain := chainWith(t)
		chain.TransportSocket = &core.TransportSocket{ConfigType: &core.TransportSocket_TypedConfig{TypedConfig: context}}
		given := siteWith(t, "1", chain)[ir.TypeListener][0]
		return routeNamesOf(t, newGuardedListener(given).resource)[0]
	}
	// An Envoy that outlives an upgrade has this name.
	released := fmt.Sprintf("routes%s%016x", ir.GuardsMark, xxhash.Sum64String("client certificate"))
	if routes := published(); routes != released {
		t.Errorf("without names, the routes are %s", routes)
	}
	if one, two := published("anna"), published("anna", "ben"); one == released || one == two {
		t.Errorf("with names, the routes are %s and %s", one, two)
	}
}

func TestDrainingChainKeepsTheRoutesOfItsGuards(t *testing.T) {
	bothProtocols(t, func(t *testing.T, delta bool) {
		open, guarded := chainWith(t), chainWith(t, &hcm.HttpFilter{Name: ir.FilterRBAC})
		s := newServer(Options{RemovalGrace: testTimeout})
		c := drive(t, s, siteWith(t, "own guard", open), delta)

		s.Publish(siteWith(t, "no guard", guarded))
		c.pass(0)
		listeners := c.sends(ir.TypeListener)[0]
		c.ack(listeners)
		name := routeNamesOf(t, listeners.resources[0])[0]
		if delta {
			c.subscribe(ir.TypeRouteConfig, name)
		} else {
			c.subscribe(ir.TypeRouteConfig, "routes", name)
		}
		held := c.st.subs[ir.TypeRouteConfig].sent
		if held["routes"].Version != "own guard" || held[name].Version != "no guard" {
			t.Fatalf("the old chain has the routes with %s, and the new one those with %s", held["routes"].Version, held[name].Version)
		}

		// The draining chain still has the name, so Envoy would not wait for the routes of a listener that returns to it.
		s.Publish(siteWith(t, "another guard", open))
		c.pass(0)
		routes := c.sends(ir.TypeRouteConfig)[0]
		if got := namesOf(routes.resources); !slices.Equal(got, []string{"routes"}) {
			t.Fatalf("the routes %v are sent", got)
		}
		c.ack(routes)
		c.sends(ir.TypeListener)
	})
}

func TestRouteEditUnderAChainGuardSendsNoListener(t *testing.T) {
	guarded := chainWith(t, &hcm.HttpFilter{Name: ir.FilterRBAC})
	s := newServer(Options{})
	c := drive(t, s, siteWith(t, "1", guarded), true)
	c.subscribe(ir.TypeRouteConfig, namesOf(s.newest().set[ir.TypeRouteConfig])...)
	s.Publish(siteWith(t, "2", guarded))
	c.pass(0)
	sent := c.sends(ir.TypeRouteConfig)[0].resources
	if len(sent) != 1 || !strings.HasPrefix(sent[0].Name, "routes"+ir.GuardsMark) {
		t.Errorf("the routes %v are sent", namesOf(sent))
	}
}

// Envoy rejects a route configuration whose own name differs from the one that it asked for.
func TestGuardedRoutesAreSentWithTheirNames(t *testing.T) {
	given := pack(t, "routes", &routev3.RouteConfiguration{Name: "routes", VirtualHosts: []*routev3.VirtualHost{{Name: "shop"}}})
	set := siteWith(t, "", chainWith(t), chainWith(t, &hcm.HttpFilter{Name: ir.FilterRBAC}), chainWith(t, &hcm.HttpFilter{Name: ir.FilterExtAuthz}))
	set[ir.TypeRouteConfig] = []*ir.Resource{given}
	s := newServer(Options{})
	s.Publish(set)
	published := s.newest().set[ir.TypeRouteConfig]
	if len(published) != 3 {
		t.Fatalf("the published routes are %v", namesOf(published))
	}
	var response discovery.DiscoveryResponse
	decodeReply(t, (&reply{resources: published}).encode(false), &response)
	for i, r := range published {
		var sent routev3.RouteConfiguration
		if err := response.Resources[i].UnmarshalTo(&sent); err != nil || sent.Name != r.Name || len(sent.VirtualHosts) != 1 {
			t.Errorf("%s is sent as %v: %v", r.Name, &sent, err)
		}
		if &r.Value[0] != &given.Value[0] {
			t.Errorf("%s has its own copy of the routes", r.Name)
		}
	}
}

func TestEnvoyWithOwnListenersGetsRoutesByTheirGivenName(t *testing.T) {
	s := newServer(Options{})
	s.Publish(siteWith(t, "1", chainWith(t, &hcm.HttpFilter{Name: ir.FilterRBAC})))
	c := connect(t, serve(t, s), true)
	c.subscribe(ir.TypeRouteConfig, "routes")
	c.expect(ir.TypeRouteConfig, []string{"routes"})
}
