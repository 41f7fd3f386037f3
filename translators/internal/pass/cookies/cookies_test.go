package cookies

import (
	"testing"

	"github.com/chancery-gateway/chancery/translators/internal/pass/passtest"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestOnlyTheCookiesOfPoliciesOnForwardingRoutesAreRenamed(t *testing.T) {
	t.Parallel()
	route := func(cluster string, origins ...ir.Origin) *ir.Route {
		session := &ir.Feature{SessionPersistence: &ir.SessionPersistence{Cookie: "id"}, Origins: origins}
		return &ir.Route{Features: []*ir.Feature{session}, Forward: &ir.Forward{Clusters: []ir.WeightedCluster{{Cluster: cluster}}}}
	}
	owner := passtest.PolicyRef("p")
	for name, c := range map[string]struct {
		route   *ir.Route
		renamed bool
	}{
		"another backend":  {route("api", owner), true},
		"the same backend": {route("web", owner), false},
		"an annotation":    {route("api", ir.Origin{Kind: "Ingress", Namespace: "app", Name: "i"}), false},
		"no origin":        {route("api"), false},
		"a fixed response": {passtest.Responding(route("api", owner), ir.DirectResponse{Status: 200}), false},
	} {
		t.Run(name, func(t *testing.T) {
			got := passtest.OnlyRoute(new(Sessions).Separate(passtest.ProgramOf(c.route, route("web", owner)))).Features[0].SessionPersistence.Cookie
			if (got != "id") != c.renamed {
				t.Errorf("the cookie is %q, want it renamed: %t", got, c.renamed)
			}
		})
	}
	t.Run("a route that becomes the owner", func(t *testing.T) {
		var s Sessions
		unchanged := route("api", owner)
		s.Separate(passtest.ProgramOf(unchanged, route("web", owner)))
		if got := passtest.OnlyRoute(s.Separate(passtest.ProgramOf(unchanged))).Features[0].SessionPersistence.Cookie; got != "id" {
			t.Errorf("the cookie is %q", got)
		}
	})
}
