package attach

import (
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestPoliciesThatSkipATranslatedGuard(t *testing.T) {
	t.Parallel()
	in := func(namespace string, l layer) layer {
		return changed(l, func(p *ir.RoutePolicy) {
			p.Origin = new(*p.Origin)
			p.Origin.Namespace = namespace
			p.Platform = namespace == "edge" || namespace == "security"
			if !p.Platform {
				p.Namespaces = []string{namespace, namespace + "-staging"}
			}
		})
	}
	translated := func(l layer) layer {
		return generatedFrom(&snapshot.Object{Ref: refTo(api.KindSecurityPolicy, "source")}, l)
	}
	guard := optionalLayer(layerWith(levelHost, "office", allowGuard))
	skip := skippingLayer(layerWith(levelRoute, "public"), "ipAllow")
	for name, c := range map[string]struct {
		guard, skip layer
		isSkipped   bool
	}{
		"a team's RoutePolicy":          {translated(in("edge", guard)), in("shop", skip), false},
		"another team's RoutePolicy":    {translated(in("bank", guard)), in("shop", skip), false},
		"the platform's RoutePolicy":    {translated(in("edge", guard)), in("security", skip), true},
		"the route's SecurityPolicy":    {translated(in("edge", guard)), translated(in("shop", skip)), true},
		"the team's own guard":          {translated(in("shop", guard)), in("shop", skip), true},
		"the tenant's own guard":        {translated(in("shop", guard)), in("shop-staging", skip), true},
		"a hand-written optional guard": {in("edge", guard), in("shop", skip), true},
	} {
		t.Run(name, func(t *testing.T) {
			a := newPass().withGuards(&ir.Route{}, []layer{c.guard, c.skip})
			isReported := len(a.diagnostics) == 1 && a.diagnostics[0].Code == codeRequired
			if isSkipped := len(a.route.Features) == 0; isSkipped != c.isSkipped || isReported == c.isSkipped {
				t.Errorf("got the guards %v and %v, want them skipped: %t", a.route.Features, a.diagnostics, c.isSkipped)
			}
		})
	}
}
