package envoy

import (
	"fmt"
	"testing"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/filters"
	"github.com/chancery-gateway/chancery/translators/internal/pass/cookies"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestSessionsAddFewVariantsAndCookies(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		kind                               string
		backends, variants, backendCookies int
	}{
		"one backend": {"RoutePolicy", 1, 9 + 2, 1},
		"weights":     {"RoutePolicy", 2, 9*5 + 3, 10},
		"annotation":  {"Ingress", 1, 10, 0},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			session := &ir.SessionPersistence{Cookie: "s"}
			var routes []*ir.Route
			for i := range 10 {
				r := &ir.Route{Forward: &ir.Forward{}, Features: []*ir.Feature{{Origins: []ir.Origin{{Kind: c.kind}}, SessionPersistence: session}}}
				for n := range c.backends {
					r.Forward.Clusters = append(r.Forward.Clusters, ir.WeightedCluster{Cluster: fmt.Sprint(i, "-", n), Weight: 1})
				}
				routes = append(routes, r)
			}
			p := &ir.Program{RouteConfigs: []*ir.RouteConfig{{Name: "http", VirtualHosts: []*ir.VirtualHost{{Name: "shop", Routes: routes}}}}}
			var variants, withCookie int
			for _, r := range new(cookies.Sessions).Separate(p).RouteConfigs[0].VirtualHosts[0].Routes {
				all := filters.VariantsOf(r)
				variants += max(1, len(all))
				for _, v := range all {
					withCookie += len(v.ResponseHeaders.Add) + len(v.Forward.Clusters[0].ResponseHeaders.Add)
				}
			}
			if variants != c.variants || withCookie != c.backendCookies {
				t.Errorf("got %d variants and %d backend withCookie, want %d and %d", variants, withCookie, c.variants, c.backendCookies)
			}
		})
	}
}
