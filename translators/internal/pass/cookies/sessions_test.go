package cookies

import (
	"testing"

	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestCookiesOfLaterEditAreSeparated(t *testing.T) {
	t.Parallel()
	program := func(features ...*ir.Feature) *ir.Program {
		host := &ir.VirtualHost{Name: "shop"}
		for _, cluster := range []string{"api", "web"} {
			host.Routes = append(host.Routes, &ir.Route{Features: features, Forward: &ir.Forward{Clusters: []ir.WeightedCluster{{Cluster: cluster}}}})
		}
		return &ir.Program{RouteConfigs: []*ir.RouteConfig{{Name: "http", VirtualHosts: []*ir.VirtualHost{host}}}}
	}
	var sessions Sessions
	if plain := program(); sessions.Separate(plain) != plain {
		t.Error("a program without cookies was copied")
	}
	edited := program(&ir.Feature{Origins: []ir.Origin{{Kind: "RoutePolicy"}}, SessionPersistence: &ir.SessionPersistence{Cookie: "id"}})
	for range 2 {
		routes := sessions.Separate(edited).RouteConfigs[0].VirtualHosts[0].Routes
		api, web := routes[0].Features[0].SessionPersistence.Cookie, routes[1].Features[0].SessionPersistence.Cookie
		if api == "id" || web != "id" {
			t.Errorf("the cookies are %q and %q", api, web)
		}
	}
}
