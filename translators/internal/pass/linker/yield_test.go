package linker

import (
	"testing"

	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestRouteYieldsToTheHostsThatOtherRoutesName(t *testing.T) {
	t.Parallel()
	from := func(s ir.HostSource) func(*routeF) { return func(f *routeF) { f.HostSource = s } }
	yielding := func(to ir.Yield) *routeF {
		return mapping("app/any", "*", ingressRule, from(0), func(f *routeF) { f.Yields = to })
	}
	toIngresses, toOthers := yielding(ir.YieldToIngresses), yielding(ir.YieldToOtherNamespaces)
	rule := mapping("other/web", "a.test", ingressRule)
	alias, ownRule := with(rule, from(ir.HostFromAnnotation)), mapping("app/own", "a.test", ingressRule)
	listed := mapping("app/any", "a.test", ingressRule, from(ir.HostFromTLS))
	below := func(name string) *routeF {
		return mapping("app/any", name, ingressRule, func(f *routeF) { f.Yields = ir.YieldToIngresses })
	}
	wide := input{httpListener(), host("gw/h", "*")}
	const excluded = "(!a.test)(!a.test:)(!a.test.)(!a.test.:)"
	runScenarios(t, map[string]scenario{
		"an Ingress":                   {wide.and(toIngresses, rule), "any" + excluded},
		"a wildcard of an Ingress":     {wide.and(toIngresses, mapping("other/web", "*.test", ingressRule)), `any(!(?i)[^.]+\.test\.?(?::[0-9]*)?)`},
		"a name that it does not have": {wide.and(below("*.example"), rule), "any(.example)"},
		"a route that yields too":      {wide.and(toIngresses, with(rule, func(f *routeF) { f.Yields = ir.YieldToIngresses })), "any"},
		"a shadow":                     {wide.and(toOthers, mapping("other/web", "a.test", shadow)), "any"},
		"a solver":                     {wide.and(toIngresses, with(rule, challenge)), "any"},
		"the host of the Ingress":      {input{httpListener(), host("gw/h", "a.test"), toIngresses, rule}, ""},
		"the wildcard host of the Ingress": {input{httpListener(), host("gw/h", "*.test"), toIngresses, mapping("other/web", "*.test", ingressRule)},
			`any(!(?i)[^.]+\.test\.?(?::[0-9]*)?)`},

		"a name of both namespaces":     {wide.and(toOthers, rule, ownRule), "any"},
		"an alias of another namespace": {wide.and(toOthers, alias, ownRule), "any" + excluded},
		"an alias of its namespace":     {wide.and(toOthers, with(ownRule, from(ir.HostFromAnnotation))), "any"},
		"a name in tls and a rule":      {wide.and(listed, rule), "any(a.test)"},
		"a name in tls and an alias":    {wide.and(listed, alias), "any(a.test)" + excluded},
		"a solver and an alias":         {wide.and(with(listed, challenge), alias), "any(a.test)"},
		"a wildcard rule and an alias": {
			input{httpListener(), host("gw/h", "*", synthesized, ingressRulesOnly), host("gw/b", "b.example"), mapping("app/any", "*.test", ingressRule), alias},
			"any(.test)"},
	}, func(l Linked) (lines []string) {
		for r := range ir.AllRoutes(l.Program.RouteConfigs) {
			if r.Name == "any" {
				lines = append(lines, describeRoute(r))
			}
		}
		return lines
	})
}
