package gateway

import (
	"slices"
	"testing"

	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/xds"
)

func TestRejectedSlotIsBlamedOnTheEditedPolicy(t *testing.T) {
	policy := func(namespace string) []ir.Origin {
		return []ir.Origin{{Kind: "RoutePolicy", Namespace: namespace, Name: "guard"}}
	}
	program := func(features ...*ir.Feature) *ir.Program {
		return &ir.Program{RouteConfigs: []*ir.RouteConfig{{VirtualHosts: []*ir.VirtualHost{{Routes: []*ir.Route{{Features: features}}}}}}}
	}
	unchanged, g := &ir.Feature{Origins: policy("a")}, &Gateway{}
	g.programs.accepted = program(unchanged, &ir.Feature{Origins: policy("b")})
	g.programs.published = program(unchanged, &ir.Feature{Origins: policy("b")}, &ir.Feature{Origins: policy("in-another-slot")})
	if got := g.blame(&xds.NACK{Type: ir.TypeExtension, Origins: slices.Concat(policy("a"), policy("b"))}); !slices.Equal(got, policy("b")) {
		t.Errorf("blamed %v", got)
	}
}

func TestRejectedSharedRouteConfigIsBlamedOnTheEditedRoute(t *testing.T) {
	config := func(name string) *ir.RouteConfig {
		return &ir.RouteConfig{Name: name, VirtualHosts: []*ir.VirtualHost{{Routes: []*ir.Route{{Origins: []ir.Origin{{Name: name}}}}}}}
	}
	unchanged, g := config("https/tls/a"), &Gateway{}
	g.programs.accepted = &ir.Program{RouteConfigs: []*ir.RouteConfig{unchanged}}
	g.programs.published = &ir.Program{RouteConfigs: []*ir.RouteConfig{config("https/clear"), unchanged, config("https/tls/b")}}
	if got := g.blame(&xds.NACK{Type: ir.TypeRouteConfig, Names: []string{"https/tls/#1"}}); !slices.Equal(got, []ir.Origin{{Name: "https/tls/b"}}) {
		t.Errorf("blamed %v", got)
	}
}
