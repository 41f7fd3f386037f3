package policies_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/policies"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestWildcardRouteClosesOnlyOnTheHostsThatCauseADenial(t *testing.T) {
	t.Parallel()
	const onAdmin = `deny contains "no" if { input.origin.name == "all"; "admin.test" in input.route.hosts }`
	const tooMany = `deny contains "too many" if count(input.route.hosts) > 2`
	const caused = "warning 040 all: on admin.test, which another route names, this route "
	for name, c := range map[string]struct {
		rules, options, closed string
		want                   []string
	}{
		"one host": {onAdmin + "\n" + `warn contains "note" if input.origin.name == "all"`, "", "admin.test",
			[]string{caused + "responds with 503: no", "warning 041 all: note"}},
		"hosts together":             {tooMany, "", "", []string{"error 040 all: too many"}},
		"report":                     {onAdmin + "\n" + tooMany, "onDeny: report", "", []string{"error 040 all: too many", caused + "violates the policy: no"}},
		"report of an own violation": {`deny contains "no" if input.origin.name == "all"`, "onDeny: report", "", []string{"error 040 all: no"}},
	} {
		t.Run(name, func(t *testing.T) {
			in := install(t, policies.Options{}, clearTextPlatform+regoPolicy("platform/p", "route", c.rules, c.options)+
				routeAt("HTTPRoute", "shop/all", "*", "/")+routeAt("HTTPRoute", "bank/a", "admin.test", "/a")+routeAt("HTTPRoute", "bank/b", "bank.test", "/b"))
			in.expect(c.want...)
			var closed []string
			for _, config := range in.result.Program.RouteConfigs {
				for _, host := range config.VirtualHosts {
					if slices.ContainsFunc(host.Routes, func(r *ir.Route) bool { return r.Direct != nil && r.Direct.Status == 503 }) {
						closed = append(closed, host.Domains...)
					}
				}
			}
			testenv.EqualLines(t, closed, strings.Fields(c.closed)...)
		})
	}
}
