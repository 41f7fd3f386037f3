package access

import (
	"fmt"
	"strings"
	"testing"
)

func TestDiffOmitsRejectedSpellings(t *testing.T) {
	admin := func(fields string) string {
		return mapping("admin", "/admin", asIs+fields) + guard("Mapping", "admin", office)
	}
	site, anyCase := mapping("site", "/", asIs), admin(", case_sensitive: false")
	otherSite := mapping("site", "/", asIs+", service: other")
	checkDiffs(t, false, map[string]diffCase{
		"letter case":            {site, anyCase, admin(""), false, ""},
		"before another Service": {site + mapping("rest", "/", asIs+", hostname: '*', service: other"), anyCase, admin(""), false, ""},
		"not rejected":           {otherSite, anyCase, admin(""), true, "reaches other:80 through Mapping/app/site"},
		"rule for that spelling": {site, anyCase, admin("") + mapping("upper", "/ADMIN", asIs), true, "weakened: GET http://a.test/ADMIN "},
		"guard of another path":  {site + admin(""), mapping("x", "/x", asIs) + guard("Mapping", "x", office), "", true, "weakened: GET http://a.test/x "},
		"guard of an exact path": {site, admin(""), admin(", prefix_exact: true"), true, "weakened: GET http://a.test/adminx "},
	})
}

func TestDiffReportsANewRouteForARejectedSpelling(t *testing.T) {
	exact := mapping("site", "/", asIs) + mapping("admin", "/admin", asIs+", prefix_exact: true") + guard("Mapping", "admin", office)
	upper := mapping("new", "/ADMIN/", asIs)
	checkDiffs(t, false, map[string]diffCase{
		"letter case":       {shop, "", upper, true, "weakened: GET http://a.test/ADMIN/ "},
		"longer path":       {shop, "", mapping("new", "/Admin/users", asIs), true, "weakened: GET http://a.test/Admin/users "},
		"a canary inherits": {shop, "", mapping("new", "/admin/", asIs+", case_sensitive: false"), false, ""},
		"final slash":       {exact, "", mapping("new", "/admin/", asIs+", prefix_exact: true"), true, "weakened: GET http://a.test/admin/ "},
		"same guard":        {shop, "", upper + guard("Mapping", "new", office), false, ""},
		"served before":     {shop + upper, "", mapping("users", "/ADMIN/users", asIs), false, ""},
		"below exact path":  {exact, "", mapping("new", "/admin/x", asIs), false, ""},
		"beside exact path": {exact, "", mapping("new", "/admins", asIs), false, ""},
	})
}

func TestRejectionsAreIndexedByGuardedPathAndHost(t *testing.T) {
	var manifests strings.Builder
	for i := range 9 {
		host, name := fmt.Sprintf("h%d.test", i/3), fmt.Sprint("r", i)
		manifests.WriteString(ingressOf(name, host, fmt.Sprintf("/api/p%d", i%3), "web") + guard("Ingress", name, office))
		if i%3 == 0 {
			manifests.WriteString(ingressOf("site-"+name, host, "/", "web"))
		}
	}
	found := 0
	for _, config := range compile(t, manifests.String()).Effective().RouteConfigs {
		for _, host := range config.VirtualHosts {
			for _, route := range host.Routes {
				if !rejectsOtherSpellings(route) {
					continue
				}
				found++
				if r := rejectionRule(route, ""); r.host == "" || !strings.HasPrefix(strings.ToLower(r.prefix), "/api/p") {
					t.Errorf("%+v has the host %q and the prefix %q", route.Match, r.host, r.prefix)
				}
			}
		}
	}
	if found < 9 {
		t.Errorf("got %d rejections, want one for each guarded route", found)
	}
}
