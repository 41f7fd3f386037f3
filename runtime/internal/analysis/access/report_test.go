package access

import (
	"strings"
	"testing"
)

const asIs = `rewrite: ""`

// shop has an open site and guarded administration pages on one Service.
var shop = mapping("site", "/", asIs) + mapping("admin", "/admin/", asIs) + guard("Mapping", "admin", office)

type diffCase struct {
	common, old, now string
	widens           bool
	want             string
}

func checkDiffs(t *testing.T, allowNewRoutes bool, cases map[string]diffCase) {
	for name, c := range cases {
		comparer := Comparer{AllowNewRoutes: allowNewRoutes}
		report := comparer.Diff(compile(t, c.common+c.old), compile(t, c.common+c.now), noTenant)
		if report.Widens != c.widens || !strings.Contains(report.Text(), c.want) {
			t.Errorf("%s: want widens=%t and %q, got:\n%s", name, c.widens, c.want, report.Text())
		}
	}
}

func TestDiffComparesBackendPaths(t *testing.T) {
	assets := func(fields string) string { return mapping("assets", "/assets/", fields) }
	static, regex := assets("rewrite: /static/"), assets(`regex_rewrite: {pattern: "^/assets/(.*)", substitution: '/\1'}`)
	gateway := httpRoute("site", "/", "web", "") + httpRoute("admin", "/admin", "web", "") + guard("HTTPRoute", "admin", office)
	const admin = "the backend receives /admin/, which is guarded on Mapping/app/admin; client address 198.51.100.1 is no longer rejected"
	// A route with its own guard does not inherit those of /admin/.
	own := func(kind, name string) string { return guard(kind, name, "ipAllow: [198.51.100.0/24]") }
	checkDiffs(t, false, map[string]diffCase{
		"inherited guard":           {shop, "", mapping("m", "/m/", ""), false, ""},
		"inherited by an HTTPRoute": {gateway, "", httpRoute("m", "/m", "web", "/"), false, ""},
		"default rewrite":           {shop + own("Mapping", "assets"), static, assets(""), true, "weakened: GET http://a.test/assets/admin/ (port 8080)\n    reaches web:80 through Mapping/app/assets; " + admin},
		"new route":                 {shop, "", mapping("m", "/m/", "") + own("Mapping", "m"), true, admin},
		"prefix without slash":      {shop, "", mapping("m", "/m", "") + own("Mapping", "m"), true, "GET http://a.test/madmin/ "},
		"new host":                  {shop, "", mapping("m", "/", "hostname: b.test"), true, admin},
		"open paths":                {shop, static, assets("rewrite: /files/"), false, ""},
		"fewer paths":               {"", static, assets("rewrite: /static/v2/"), false, ""},
		"more paths":                {"", static, assets("rewrite: /"), true, "the backend receives /, which these clients could not reach"},
		"only other methods":        {mapping("site", "/", "method: GET"), static, assets("rewrite: /files/"), true, "exposed: POST "},
		"only other hosts":          {mapping("site", "/", "hostname: b.test"), static, assets("rewrite: /files/"), true, "receives /files/"},
		"guarded again":             {shop, "", mapping("m", "/m/", "") + mapping("ma", "/m/admin/", "rewrite: /admin/") + guard("Mapping", "ma", office), false, ""},
		"a rejected spelling":       {shop, "", mapping("m", "/m/", "case_sensitive: false") + own("Mapping", "m") + mapping("ma", "/m/admin/", "rewrite: /admin/") + guard("Mapping", "ma", office), false, ""},
		"same guards":               {shop + guard("Mapping", "assets", office), static, assets("rewrite: /admin/"), false, ""},
		"uncovered route":           {shop + mapping("m", "/m/", "") + own("Mapping", "m"), mapping("ma", "/m/admin/", "rewrite: /static/"), "", true, admin},
		"guarded by a pattern":      {mapping("site", "/", "") + mapping("p", "/v[0-9]/admin", "prefix_regex: true, "+asIs) + guard("Mapping", "p", office), static, assets("rewrite: /v"), true, "/assets/1/admin "},
		"regex rewrite":             {shop, static, regex, true, "may widen: "},
		"regex, a path was taken":   {mapping("site", "/", ""), static, regex, true, "may widen: "},
		"regex, all is open":        {mapping("m", "/m/", ""), static, regex, false, ""},
		"regex beside a guard":      {shop, "", mapping("m", "/m/", `regex_rewrite: {pattern: "^/m/", substitution: /}`), true, "may receive a path that is guarded on Mapping/app/admin"},
		"same regex":                {shop, regex, strings.Replace(regex, "service: web", "service: web, timeout_ms: 9", 1), false, ""},
		"removed prefix":            {gateway, "", httpRoute("m", "/m", "web", "/") + own("HTTPRoute", "m"), true, "GET http://a.test/m/admin "},
		"full path":                 {gateway, httpRoute("m", "/m", "web", "=/index"), httpRoute("m", "/m", "web", "=/admin/users"), true, "receives /admin/users, which is guarded"},
		"other open full path":      {gateway, httpRoute("m", "/m", "web", "=/index"), httpRoute("m", "/m", "web", "=/home"), false, ""},
		"paths no longer taken":     {mapping("site", "/", ""), mapping("x", "/metrics", "service: other"), "", true, "may widen: GET http://a.test/metrics "},
	})
}

func TestDiffOfMovedRoutes(t *testing.T) {
	tcp := func(service string) string {
		return object(emissaryAPI, "TCPMapping", "db", "port: 5432, service: "+service)
	}
	const moved = "the route is open, and the new backend may serve more"
	limited := guard("Mapping", "m", "ipAllow: [192.0.0.0/8]")
	checkDiffs(t, false, map[string]diffCase{
		"Mapping":        {"", mapping("m", "/", ""), mapping("m", "/", "service: other"), true, moved},
		"HTTPRoute":      {"", httpRoute("m", "/", "web", ""), httpRoute("m", "/", "other", ""), true, moved},
		"Ingress":        {"", ingressOf("m", "a.test", "/", "web"), ingressOf("m", "a.test", "/", "other"), true, moved},
		"TCP":            {"", tcp("db:5432"), tcp("admin:5432"), true, "may widen: TCP connection"},
		"TCP respelled":  {"", tcp("web:80"), tcp("web.app.svc.cluster.local:80"), false, ""},
		"another port":   {"", mapping("m", "/", ""), mapping("m", "/", "service: web:9090"), true, moved},
		"only a limit":   {guard("Mapping", "m", "localRateLimit: {requests: 5, unit: Second}"), mapping("m", "/", ""), mapping("m", "/", "service: other"), true, moved},
		"guarded":        {limited, mapping("m", "/", ""), mapping("m", "/", "service: other"), false, ""},
		"weaker than it": {shop + limited, mapping("m", "/m/", "service: other"), mapping("m", "/m/", ""), true, "weakened: GET http://a.test/m/admin/ "},
	})
}

func TestAllowNewRoutes(t *testing.T) {
	site, blog := mapping("site", "/site/", ""), mapping("blog", "/blog/", "service: other")
	guarded := site + guard("Mapping", "site", office)
	const listed, newHost = "new route: GET http://a.test/blog", "counts because its host had no route"
	everywhere := mapping("site", "/", `hostname: "*"`)
	checkDiffs(t, true, map[string]diffCase{
		"host below *":        {everywhere, "", blog, true, newHost},
		"host below *.test":   {mapping("site", "/", `hostname: "*.test"`), "", blog, true, newHost},
		"Ingress below *":     {ingressOf("site", "''", "/", "web"), "", ingressOf("blog", "a.test", "/blog", "other"), true, newHost},
		"both for all hosts":  {everywhere, "", mapping("blog", "/blog/", `hostname: "*", service: other`), false, "new route: "},
		"open host":           {site, "", blog, false, listed},
		"HTTPRoute":           {httpRoute("site", "/", "web", ""), "", httpRoute("blog", "/blog", "other", ""), false, listed},
		"Ingress":             {ingressOf("site", "a.test", "/", "web"), "", ingressOf("blog", "a.test", "/blog", "other"), false, listed},
		"same guards":         {guarded, "", blog + guard("Mapping", "blog", office), false, listed},
		"stricter guards":     {guarded, "", blog + guard("Mapping", "blog", "ipAllow: [192.0.2.7]"), false, listed},
		"guards of elsewhere": {site + mapping("b", "/b/", "hostname: b.test") + guard("Mapping", "b", office), "", blog, false, listed},
		"no guards":           {guarded, "", blog, true, ""},
		"weaker guards":       {guarded, "", blog + guard("Mapping", "blog", "ipAllow: [192.0.0.0/8]"), true, ""},
		"one guarded route":   {shop, "", blog, true, "counts because its guards are weaker than those of Mapping/app/admin on the same host: client address"},
		"closed route":        {site + mapping("c", "/c/", "") + guard("Mapping", "c", "basicAuth: {secretRef: {name: absent}}"), "", blog, true, "counts because its host has a closed route, whose guards are unknown: Mapping/app/c"},
		"replaced route":      {"", guarded, blog, true, ""},
		"new host":            {site, "", mapping("blog", "/", "hostname: b.test, service: other"), true, "counts because its host had no route"},
		"new Ingress host":    {ingressOf("site", "a.test", "/", "web"), "", ingressOf("blog", "b.test", "/", "other"), true, ""},
		"all hosts":           {site, "", mapping("blog", "/blog/", `hostname: "*", service: other`), true, ""},
		"wider match":         {site, mapping("blog", "/blog/", "service: other, headers: {x-key: k}"), blog, true, "counts because it changes the match"},
		"guarded backend":     {site + mapping("b", "/", "hostname: b.test, service: other") + guard("Mapping", "b", office), "", blog, true, "is guarded on Mapping/app/b"},
		"new guarded backend": {site, "", blog + mapping("b", "/", "hostname: b.test, service: other") + guard("Mapping", "b", office), true, "is guarded on Mapping/app/b"},
		"TCP":                 {site, "", object(emissaryAPI, "TCPMapping", "db", "port: 5432, service: db"), true, "counts because it is not an HTTP route"},
	})
}

func TestWiderMatchIsNotANewRoute(t *testing.T) {
	const wider, listed = "counts because its match contains a narrower one", "new route: "
	hook := mapping("m", "/api/hook/", asIs)
	checkDiffs(t, true, map[string]diffCase{
		"Mapping":            {"", hook, mapping("m", "/api/", asIs), true, wider},
		"HTTPRoute":          {"", httpRoute("r", "/hook", "web", ""), httpRoute("r", "/", "web", ""), true, wider},
		"Ingress":            {"", ingressOf("i", "a.test", "/hook", "web"), ingressOf("i", "a.test", "/", "web"), true, wider},
		"second object":      {hook, "", mapping("next", "/api/", asIs), true, wider},
		"regular expression": {"", hook, mapping("m", "/api/.*", asIs+", prefix_regex: true"), true, wider},
		"without its method": {"", mapping("next", "/api/hook/", asIs+", method: POST"), hook, true, wider},
		"sibling":            {hook, "", mapping("next", "/api/docs/", asIs), false, listed},
		"another backend":    {hook, "", mapping("next", "/api/", "service: other"), false, listed},
		"another host":       {hook + mapping("b", "/b/", "hostname: b.test"), "", mapping("next", "/api/", "hostname: b.test"), false, listed},
	})
}

func TestReportNamesGatewayGuardsAndField(t *testing.T) {
	route := httpRoute("r", "/", "web", "")
	set := object(gatewayAPI, "ListenerSet", "team", "parentRef: {name: edge}, listeners: [{name: h, port: 8082, protocol: HTTP}]")
	checkDiffs(t, false, map[string]diffCase{
		"policy": {route, guard("HTTPRoute", "r", office+", ipDeny: [192.0.2.7]"), guard("HTTPRoute", "r", office), true,
			"    edit: spec.ipDeny of RoutePolicy/app/r\n    served by Gateway/app/edge\n    remaining guards: client addresses: allow 192.0.2.0/24\n"},
		"list entry":  {"", route, httpRoute("r", "/", "other", ""), true, "edit: spec.rules[0].backendRefs[0].name of HTTPRoute/app/r\n"},
		"deletion":    {mapping("m", "/", ""), guard("Mapping", "m", office), "", true, "RoutePolicy/app/m is removed\n    served by Listener/app/http\n    remaining guards: none\n"},
		"ListenerSet": {set, "", strings.Replace(route, "{name: edge}", "{kind: ListenerSet, name: team}", 1), true, "served by Gateway/app/edge, ListenerSet/app/team\n"},
	})
}

// The server closes the requests that Compare finds, so a rewrite or a move must not count there.
func TestCompareIgnoresRewrites(t *testing.T) {
	old, now := compile(t, shop+mapping("m", "/m/", "rewrite: /static/")), compile(t, shop+mapping("m", "/m/", ""))
	var c Comparer
	if !c.Diff(old, now, noTenant).Widens {
		t.Error("Diff does not report the rewrite")
	}
	if found := c.Compare(old.Effective(), now.Effective()); len(found) > 0 {
		t.Errorf("Compare found %d widenings", len(found))
	}
}
