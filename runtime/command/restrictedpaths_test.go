package command

import (
	"strings"
	"testing"
)

var restrictedSite = twoPortGateway + listedRoute("root", "") + listedRoute("shop", "matches: [{path: {value: /shop}}]") +
	policyFor("Gateway", "g", "restrictedPaths: {prefixes: [/metrics, /debug/vars], ipAllow: [192.0.2.0/24]}, optionalGuards: [restrictedPaths]")

func TestDiffReportsUncoveredRestrictedPaths(t *testing.T) {
	edit := func(from, to string) string { return strings.Replace(restrictedSite, from, to, 1) }
	const skip = "skipGuards: [restrictedPaths]"
	for name, c := range map[string]struct{ now, want string }{
		"removed prefix":           {edit("/metrics, ", ""), "root.test/metrics"},
		"longer prefix":            {edit("/metrics", "/metrics/a"), "root.test/metrics"},
		"further client":           {edit("2.0/24", "2.0/23"), "client address 192.0.3.0"},
		"exemption":                {restrictedSite + policyFor("HTTPRoute", "root", skip), "root.test/debug/vars"},
		"shorter prefix":           {edit("/debug/vars", "/Debug"), ""},
		"no client":                {edit(", ipAllow: [192.0.2.0/24]", ""), ""},
		"exemption elsewhere":      {restrictedSite + policyFor("HTTPRoute", "shop", skip), ""},
		"list for the whole route": {restrictedSite + policyFor("HTTPRoute", "root", skip+", ipAllow: [192.0.2.0/24]"), ""},
		"pattern strips a prefix":  {restrictedSite + policyFor("HTTPRoute", "root", "rewrite: {pattern: '^/x/y/', substitution: /}"), ""},
		"rewrite by a pattern":     {restrictedSite + policyFor("HTTPRoute", "root", "rewrite: {pattern: '^/x/y/', substitution: /debug/}"), "root.test/x/y/vars"},
		"rewrite below the prefix": {restrictedSite + policyFor("HTTPRoute", "root", `rewrite: {pattern: '^/x/(.*\.css)$', substitution: '/\1'}`), "root.test/x/metrics/x.css"},
		"harmless pattern":         {restrictedSite + policyFor("HTTPRoute", "root", `rewrite: {pattern: '^/x/([0-9]+\.css)$', substitution: '/\1'}`), ""},
		"filter strips a prefix": {edit("[root.test], rules: [", "[root.test], rules: [{matches: [{path: {value: /x}}], backendRefs: [{name: web, port: 80}], "+
			"filters: [{type: URLRewrite, urlRewrite: {path: {type: ReplacePrefixMatch, replacePrefixMatch: /}}}]}, "), ""},
	} {
		t.Run(name, func(t *testing.T) {
			enterRepository(t, "old.yaml", restrictedSite, "new.yaml", c.now)
			expectCommand(t, "", "diff --access old.yaml new.yaml", min(len(c.want), 1), c.want)
			for _, command := range []string{"check", "routes"} {
				if warns := strings.Contains(expectCommand(t, "", command+" new.yaml", 0), "CH-ATTACH-120"); warns != strings.Contains(name, "rewrite") {
					t.Errorf("%s warns about a rewrite: %t", command, warns)
				}
			}
		})
	}
}

func TestCommandsSeeRestrictedPaths(t *testing.T) {
	enterRepository(t, "in.yaml", restrictedSite, "rules/seen.rego", `package chancery.route.seen
warn contains concat("+", p.prefixes) if { some p in input.route.restricted_paths; input.route.guards == []; input.route.ip_rules.allow == [] }`)
	expectCommand(t, "", "check --policies rules in.yaml", 0, "/metrics+/debug/vars")
	for request, rejected := range map[string]bool{
		"10.0.0.1 //Metrics;x": true, "10.0.0.1 /debug%2Fvars/a": true, "10.0.0.1 /a/../%6Detrics": true,
		"10.0.0.1 /metricsfoo": false, "192.0.2.1 /metrics": false,
	} {
		out := expectCommand(t, "", "explain in.yaml --client-address "+strings.Replace(request, " ", " -- GET http://root.test:81", 1), 0)
		if strings.Contains(out, "the path is restricted") != rejected {
			t.Errorf("%s: want rejected: %t\n%s", request, rejected, out)
		}
	}
}
