package linker

import (
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestHostSelectsRoutesByNameAndLabels(t *testing.T) {
	t.Parallel()
	red := host("gw/h", "a.test", selecting("team", "red"))
	either := with(red, func(h *hostF) { h.SelectAny = true })
	limited := host("gw/h", "*", synthesized, ingressRulesOnly, func(h *hostF) { h.ExceptNames = []string{"*.taken.test"} })
	type row struct {
		host  *hostF
		route *routeF
		want  bool
	}
	runRows(t, map[string]row{
		"no selector and no hostname":  {host("gw/h", "a.test"), mapping("app/r", "*", hostKind(ir.HostNone)), false},
		"a label and no hostname":      {red, mapping("app/r", "*", hostKind(ir.HostNone), labeled("team", "red")), true},
		"only the name":                {red, mapping("app/r", "a.test"), false},
		"either: the name":             {either, mapping("app/r", "a.test"), true},
		"either: the label":            {either, mapping("app/r", "b.test", labeled("team", "red")), true},
		"either: another value":        {either, mapping("app/r", "b.test", labeled("team", "blue")), false},
		"either: a missing label":      {with(either, selecting("team", "")), mapping("app/r", "b.test"), false},
		"a solver Ingress":             {red, mapping("app/r", "a.test", ingressRule, challenge), true},
		"a solver for another name":    {red, mapping("app/r", "b.test", ingressRule, challenge), false},
		"a solver with a pattern":      {red, mapping("app/r", "a.test", ingressRule, challenge, hostKind(ir.HostRegex)), false},
		"another Ingress":              {red, mapping("app/r", "a.test", ingressRule), false},
		"a solver Mapping and a Host":  {red, mapping("app/r", "a.test", challenge), false},
		"a solver Mapping and Ingress": {with(red, ofIngress), mapping("app/r", "a.test", challenge), true},

		"limited: a rule":                {limited, mapping("app/r", "a.test", ingressRule), true},
		"limited: an added host":         {limited, mapping("app/r", "a.test", func(f *routeF) { f.HostSource = ir.HostFromAnnotation }), true},
		"limited: the name of a Host":    {limited, mapping("app/r", "a.taken.test", ingressRule), false},
		"limited: a solver for a Host":   {limited, mapping("app/r", "a.taken.test", ingressRule, challenge), false},
		"limited: a Mapping":             {limited, mapping("app/r", "a.test"), false},
		"limited copy: a Mapping":        {with(limited, ofIngress), mapping("app/r", "a.test"), false},
		"limited copy: a solver Mapping": {with(limited, ofIngress), mapping("app/r", "a.test", challenge), true},
	}, func(t *testing.T, c row) { testenv.Equal(t, "result", hostSelects(c.host, c.route), c.want) })
}

func TestLimitedDefaultHostHidesMappings(t *testing.T) {
	t.Parallel()
	limited := input{httpListener(), host("gw/default", "*", synthesized, ingressRulesOnly)}
	web := mapping("app/web", "a.test", ingressRule)
	olderRule := mapping("a/web", "a.test", ingressRule, sameMatch)
	runScenarios(t, map[string]scenario{
		"a Mapping":                   {limited.and(web, mapping("app/admin", "a.test")), "*: admin(a.test)=404 web(a.test)"},
		"a Mapping with a pattern":    {limited.and(mapping("app/admin", "a.+", hostKind(ir.HostRegex))), "*: admin(a.+)=404"},
		"a Mapping for any port":      {limited.and(mapping("app/admin", "a.test", anyPort, func(f *routeF) { f.Sole = true })), "*: admin(a.test)=404 admin(a.test:)=404"},
		"a shadow":                    {limited.and(mapping("app/admin", "a.test", shadow)), "*:"},
		"a solver":                    {limited.and(mapping("app/admin", "a.test", challenge)), "*:"},
		"a route without an object":   {limited.and(mapping("app/admin", "a.test", func(f *routeF) { f.Origin = nil })), "*:"},
		"an Ingress without a host":   {limited.and(mapping("app/admin", "*", ofKind("Ingress"))), "*:"},
		"an older rule has its match": {limited.and(olderRule, mapping("b/admin", "a.test", sameMatch)), "*: web(a.test)"},
		"a Host has the rule's name":  {limited.and(web, host("shop/h", "a.test"), enforced()), "*:; a.test: web"},
		"an Ingress has the name":     {limited.and(web, host("app/web", "a.test", ofIngress)), "*: web(a.test); a.test: web"},
		"a default host has the name": {limited.and(web, host("gw/h", "a.test", synthesized)), "*: web(a.test); a.test: web"},
		"a Host is below a wildcard": {limited.and(mapping("app/web", "*.test", ingressRule), host("gw/a", "*.a.test"), host("gw/b", "b.example")),
			`*: web(.test)(!(?i).+\.a\.test\.?(?::[0-9]*)?); *.a.test: web(.test); b.example:`},
		"the full default host replaces only the catch-all": {
			limited.and(host("gw/full", "*", synthesized), host("gw/named", "a.test", synthesized, ingressRulesOnly), mapping("app/admin", "a.test")),
			"*: admin(a.test); a.test: admin=404"},
	}, hostsOf(""))
}

func TestFallbackHostServesOnlyUncoveredNamesInClearText(t *testing.T) {
	t.Parallel()
	solver := host("app/solver", "a.test", fallback)
	limited := host("gw/default", "*", synthesized, ingressRulesOnly)
	type row struct {
		listener         *listenerF
		hosts, fallbacks []*hostF
		want             int
	}
	runRows(t, map[string]row{
		"clear text":              {httpListener(), nil, []*hostF{solver}, 1},
		"two solvers of one name": {httpListener(), nil, []*hostF{solver, solver}, 1},
		"HTTP/3":                  {httpListener(overQUIC), nil, []*hostF{solver}, 0},
		"only TLS":                {httpsListener(), nil, []*hostF{solver}, 0},
		"another namespace":       {httpListener(onlyNamespace("gw")), nil, []*hostF{solver}, 0},
		"a limited default host":  {httpListener(), []*hostF{limited}, []*hostF{solver}, 1},
		"two covering hosts":      {httpListener(), []*hostF{limited, host("gw/h", "*.test")}, []*hostF{solver}, 0},
	}, func(t *testing.T, c row) {
		testenv.Equal(t, "result", len(withFallbacks(c.hosts, c.fallbacks, c.listener))-len(c.hosts), c.want)
	})
}

func TestGRPCRouteLeavesOtherRequestsToAnHTTPRoute(t *testing.T) {
	t.Parallel()
	gateway := input{enforced(), section("gw/g", "a.test")}
	web := mapping("shop/web", "a.test", onSection("gw/g", "HTTPRoute"))
	grpc := mapping("shop/grpc", "a.test", onSection("gw/g", "GRPCRoute"), onPath(ir.PathPrefix, "/"))
	runScenarios(t, map[string]scenario{
		"all methods":      {gateway.and(web, grpc), "a.test: grpc(application/grpc) web"},
		"routes of a Host": {input{httpListener(), host("gw/h", "a.test"), with(web, onSection("", "HTTPRoute")), with(grpc, onSection("", "GRPCRoute"))}, "a.test: grpc web"},
		"one service":      {gateway.and(web, with(grpc, onPath(ir.PathPrefix, "/shop.Cart/"))), "a.test: grpc web"},
		"an exact path":    {gateway.and(web, with(grpc, onPath(ir.PathExact, "/"))), "a.test: grpc web"},
		"a solver":         {gateway.and(with(web, challenge), grpc), "a.test: grpc web"},
		"no object":        {gateway.and(with(web, func(f *routeF) { f.Origin = nil }), grpc), "a.test: grpc web"},
		"another tenant":   {gateway.and(mapping("blog/web", "a.test", onSection("gw/g", "HTTPRoute")), grpc), "a.test: grpc(application/grpc) web"},
	}, hostsOf(""))
}

func TestRoutesOfAHostWithASelector(t *testing.T) {
	t.Parallel()
	red := host("gw/h", "a.test", selecting("team", "red"))
	routes := input{mapping("app/byname", "a.test"), mapping("app/bylabel", "*", hostKind(ir.HostNone), labeled("team", "red"))}
	twoListeners := input{httpListener(onlyNamespace("gw")), httpsListener(onlyNamespace("app"), func(l *listenerF) { l.TLS = false })}
	runScenarios(t, map[string]scenario{
		"both must match":  {routes.and(httpListener(), red), "a.test: bylabel"},
		"either may match": {routes.and(httpListener(), with(red, func(h *hostF) { h.SelectAny = true })), "a.test: bylabel byname"},
		"a solver Mapping and two kinds of hosts": {
			twoListeners.and(red, host("app/web", "a.test", ofIngress, selecting("team", "red")), mapping("app/solver", "a.test", challenge)), "a.test:; a.test: solver"},
	}, hostsOf(""))
}

func TestPatternThatLooksLikeTheHostStillNeedsItsCondition(t *testing.T) {
	t.Parallel()
	testenv.Equal(t, "result", needsAuthority(host("gw/h", "a.test"), mapping("app/web", "a.test", hostKind(ir.HostRegex))), true)
}

func TestOnlyAWiderHostNeedsTheConditionOfARoute(t *testing.T) {
	t.Parallel()
	in := input{httpListener(), host("gw/wide", "*"), host("gw/a", "a.test"), mapping("app/web", "a.test")}
	testenv.Equal(t, "result", hostsOf("")(in.link()), []string{"*: web(a.test)", "a.test: web"})
}
