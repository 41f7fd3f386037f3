package attach

import (
	"strings"
	"testing"

	gw "sigs.k8s.io/gateway-api/apis/v1"
	"sigs.k8s.io/yaml"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/translators/internal/pass/passtest"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestRuleThatOnlyAddsHeadersGetsTheGuardsOfItsOriginal(t *testing.T) {
	t.Parallel()
	const (
		both    = "backendRefs: [{name: web, port: 80}, {name: canary, port: 80}]"
		canary  = "backendRefs: [{name: canary, port: 80}]"
		header  = "headers: [{name: x-canary, value: always}]"
		admin   = "matches: [{path: {value: /admin}}], " + both
		testers = "matches: [{path: {value: /admin}, " + header + "}], "
		auth    = "filters: [{type: ExternalAuth, externalAuth: {protocol: HTTP, backendRef: {name: auth}}}], "
	)
	for name, c := range map[string]struct {
		original, copied string
		own              []*ir.Feature
		want             string
	}{
		"a copy":               {admin, testers + canary, nil, "basicAuth localRateLimit"},
		"a trailing slash":     {admin, "matches: [{path: {value: /admin/}, " + header + "}], " + canary, nil, "basicAuth localRateLimit"},
		"no matches":           {both, "matches: [{" + header + "}], " + canary, nil, "basicAuth localRateLimit"},
		"a copied auth filter": {auth + admin, auth + testers + canary, nil, "basicAuth localRateLimit"},
		"its own rate limit":   {admin, testers + canary, []*ir.Feature{limitGuard}, "basicAuth localRateLimit"}, // A limit is no guard of its own.
		"its own guard":        {admin, testers + canary, []*ir.Feature{allowGuard}, "ipAllow"},
		"its own auth filter":  {admin, auth + testers + canary, nil, ""},
		"both backends":        {admin, testers + both, nil, ""},
		"another port":         {admin, testers + "backendRefs: [{name: canary, port: 81}]", nil, ""},
		"no further header":    {admin, "matches: [{path: {value: /admin}}], " + canary, nil, ""},
		"another path":         {admin, "matches: [{path: {value: /cart}, " + header + "}], " + canary, nil, ""},
		"a query parameter":    {admin, "matches: [{path: {value: /admin}, queryParams: [{name: v, value: b}], " + header + "}], " + canary, nil, ""},
	} {
		t.Run(name, func(t *testing.T) {
			var spec gw.HTTPRouteSpec
			rules := "rules: [{name: admin, " + c.original + "}, {name: testers, " + c.copied + "}, {name: other}]"
			if err := yaml.UnmarshalStrict([]byte(rules), &spec); err != nil {
				t.Fatal(err)
			}
			p := passWith(&snapshot.Object{Ref: httpRef, Spec: &spec})
			p.byTarget[httpRef] = []ir.Attachment{
				{Section: "admin", Policy: layerWith(levelRule, "admin", passwordGuard, limitGuard).RoutePolicy},
				{Section: "testers", Policy: layerWith(levelRule, "testers", c.own...).RoutePolicy},
				{Section: "other", Policy: layerWith(levelRule, "other", denyGuard).RoutePolicy},
			}
			r := passtest.QueryRule("testers", 2)
			var got []string
			for _, f := range p.withGuards(r, p.layers(r, nil)).route.Features {
				got = append(got, strings.TrimPrefix(f.At, "spec."))
			}
			if strings.Join(got, " ") != c.want {
				t.Errorf("got the guards %q, want %q", got, c.want)
			}
		})
	}
}

func TestRouteThatMatchesNoRuleGetsOnlyThePoliciesOfItsObject(t *testing.T) {
	t.Parallel()
	for name, origin := range map[string]ir.Origin{"a removed rule": httpRef, "a deleted object": refTo(api.KindHTTPRoute, "deleted")} {
		t.Run(name, func(t *testing.T) {
			p := newPass(ir.Attachment{Target: origin, Policy: policy("route")}, ir.Attachment{Target: origin, Section: "first", Policy: policy("rule")})
			r := with(forwarding(ir.PathPrefix, "/", origin), func(r *ir.Route) { r.Rule = 9 })
			if got := p.layers(r, nil); len(got) != 1 || got[0].Origin.Name != "route" {
				t.Errorf("got the layers %v", got)
			}
		})
	}
}
