package translators_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/simulator"
	"github.com/chancery-gateway/chancery/translators/simulator/simtest"
)

func TestGuardReachesOnlyTheRulesOfItsNamespace(t *testing.T) {
	t.Parallel()
	listener := manifestOf("Listener", "default/http", "port: 8080, protocol: HTTP, securityModel: XFP, hostBinding: {namespace: {from: ALL}}")
	admin := manifestOf("Mapping", "admin", "hostname: a.test, prefix: /admin/, rewrite: '', service: web.app")
	policy := policyManifest("office", "Mapping/admin", "ipAllow: [192.0.2.0/24]")
	for namespace, want := range map[string]string{"app": "office", "other": ""} {
		t.Run(namespace, func(t *testing.T) {
			t.Parallel()
			st := newScenario(t, listener+servicesNamed("web")+admin+manifestOf("Mapping", namespace+"/shop", "hostname: a.test, prefix: /shop/, service: web.app"))
			_, r := st.edit(policy) // The rule for /shop/ does not change, so a cached result would be stale.
			request := simulator.Request{Method: "GET", Scheme: "http", Port: 8080, Host: "a.test", Path: "/shop/admin/"}
			if got := guardingPolicies(simulator.Simulate(r.Program, request).Outcomes[0].Matched); got != want {
				t.Errorf("the request passes %q, want %q", got, want)
			}
		})
	}
}

func TestRegexForPreflightsInheritsNoGuard(t *testing.T) {
	t.Parallel()
	for method, want := range map[string]string{"GET": "office", "OPTIONS": ""} {
		r := compileRoutes(t, routeOf("HTTPRoute", "admin", "rules: [{matches: [{path: {value: /admin}}], "+toWeb+"}]")+
			policyManifest("office", "HTTPRoute/admin", "ipAllow: [192.0.2.0/24]")+
			routeOf("HTTPRoute", "all", "rules: [{matches: [{method: "+method+", path: {type: RegularExpression, value: '/.*'}}], "+toWeb+"}]"))
		request := simulator.Request{Method: method, Scheme: "http", Port: 80, Host: "a.test", Path: "/admin/a"}
		if got := guardingPolicies(simulator.Simulate(r.Program, request).Outcomes[0].Matched); got != want {
			t.Errorf("%s passes %q, want %q", method, got, want)
		}
	}
}

func TestAuthServiceCountsAsAGuardForSpellings(t *testing.T) {
	t.Parallel()
	const open = " => web.app:80"
	st := newScenario(t, manifestOf("Listener", "default/http", "port: 8080, protocol: HTTP, securityModel: XFP, hostBinding: {namespace: {from: ALL}}")+
		manifestOf("Mapping", "admin", "hostname: a.test, prefix: /admin, rewrite: '', service: web.app:80")+
		manifestOf("Mapping", "root", "hostname: a.test, prefix: /, service: web.app:80, bypass_auth: true"))
	expectRoutes(t, st.last, "a.test//admin"+open, "a.test/ADMIN"+open)
	_, r := st.edit("---\n{apiVersion: getambassador.io/v3alpha1, kind: AuthService, metadata: {name: auth, namespace: default}, spec: {auth_service: auth}}\n")
	expectRoutes(t, r, "a.test//admin => 403", "a.test/ADMIN => 403", "a.test/admin => asked web.app:80", "a.test//cart"+open)
}

func TestRuleWithTooManyOverlapsFailsClosed(t *testing.T) {
	t.Parallel()
	const count = 60
	var site strings.Builder
	for i := range count {
		name := fmt.Sprint("r", i)
		site.WriteString(routeOf("HTTPRoute", name, "rules: [{matches: [{path: {value: /"+name+"}}], "+toWeb+"}]"))
		site.WriteString(policyManifest(name, "HTTPRoute/"+name, "ipAllow: [192.0.2.0/24]"))
		site.WriteString(routeOf("HTTPRoute", name+"-files", "rules: [{matches: [{path: {type: RegularExpression, value: '.*[.]"+name+"'}}], "+toWeb+"}]"))
	}
	r := compileRoutes(t, site.String())
	routes := 0
	for range ir.AllRoutes(r.Program.RouteConfigs) {
		routes++
	}
	if routes >= count*count || !reportsCode(r, "CH-ATTACH-720") {
		t.Errorf("got %d routes, and %d diagnostics", routes, len(r.Diagnostics))
	}
	for i := range count {
		request := simulator.Request{Method: "GET", Scheme: "http", Port: 80, Host: "a.test", Path: fmt.Sprintf("/r0/a.r%d", i)}
		if matched := simulator.Simulate(r.Program, request).Outcomes[0].Matched; !matched.Rejects() && guardingPolicies(matched) != "r0" {
			t.Errorf("%s is served without the guard", request.Path)
		}
	}
}

const stripsShop = "{matches: [{path: {value: /shop}}], " + toWeb +
	", filters: [{type: URLRewrite, urlRewrite: {path: {type: ReplacePrefixMatch, replacePrefixMatch: /}}}]}"

// compileBeside compiles a rule with the guard "office", and the rules of another HTTPRoute.
func compileBeside(t *testing.T, guarded string, others ...string) *translators.Result {
	t.Helper()
	return compileRoutes(t, servicesNamed("other")+routeOf("HTTPRoute", "admin", "rules: ["+guarded+"]")+
		policyManifest("office", "HTTPRoute/admin", "ipAllow: [192.0.2.0/24]")+
		routeOf("HTTPRoute", "others", "rules: ["+strings.Join(others, ", ")+"]"))
}

// expectGuards checks the result of guardingPolicies for each path, which can have a query.
func expectGuards(t *testing.T, r *translators.Result, port uint32, want map[string]string) {
	t.Helper()
	for target, policies := range want {
		request, err := simtest.Parse(fmt.Sprintf("GET http://a.test:%d%s -H 'Host: a.test'", port, target))
		if err != nil {
			t.Fatal(err)
		}
		for _, outcome := range simulator.Simulate(r.Program, request).Outcomes {
			if got := guardingPolicies(outcome.Matched); got != policies {
				t.Errorf("%s passes %q, want %q", target, got, policies)
			}
		}
	}
}

func TestOnlyARuleForTheSameServiceIsAnException(t *testing.T) {
	t.Parallel()
	r := compileBeside(t, "{matches: [{path: {value: /admin}}], "+toWeb+"}", stripsShop,
		"{matches: [{path: {value: /admin/public}}], "+toWeb+"}",
		"{matches: [{path: {value: /admin/docs}}], backendRefs: [{name: other, port: 80}]}",
		"{matches: [{path: {type: Exact, value: /admin}}], filters: [{type: RequestRedirect, requestRedirect: {hostname: b.test}}]}")
	expectGuards(t, r, 80, map[string]string{"/shop/admin/public": "", "/shop/admin/docs": "office", "/shop/admin": "office"})
}

func TestGuardedRegexDoesNotMatchTheQuery(t *testing.T) {
	t.Parallel()
	guarded := func(pattern string) string {
		return "{matches: [{path: {type: RegularExpression, value: '" + pattern + "'}}], " + toWeb + "}"
	}
	expectGuards(t, compileBeside(t, guarded("^/[^/]+/edit$"), stripsShop), 80,
		map[string]string{"/shop/a/edit": "office", "/shop/a/edit?b?c": "office", "/shop/login?next=/edit": ""})
	// The rule for another Service limits the rejection to /app.
	r := compileBeside(t, guarded("/.*[.]php"), "{matches: [{path: {value: /app}}], "+toWeb+"}", "{backendRefs: [{name: other, port: 80}]}")
	expectGuards(t, r, 80, map[string]string{"/app/a.PHP": "403", "/app/a.PHP?b": "403", "/app/search?q=a.php": ""})
}

func TestRewriteInheritsTheGuardOfALargeRegex(t *testing.T) {
	t.Parallel()
	const id = "0123abcd-0123-4567-89ab-0123456789ab"
	for pattern, paths := range map[string]struct{ guarded, public string }{
		"/api/v[0-9]+/users/[^/]+/admin(/.*)?":                      {"/api/v1/users/anna/admin", "/api/v1/users/anna"},
		"^/api/v[0-9]+/orgs/[^/]+/users/[^/]+/keys$":                {"/api/v1/orgs/a/users/b/keys", "/api/v1/orgs/a/users/b/name"},
		"/orders/[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}/refunds": {"/orders/" + id + "/refunds", "/orders/" + id},
	} {
		r := compileBeside(t, "{matches: [{path: {type: RegularExpression, value: '"+pattern+"'}}], "+toWeb+"}", stripsShop)
		want := map[string]string{"/shop/cart": "", "/shop" + paths.public: "", "/shop/cart?next=" + paths.guarded: ""}
		for _, spelling := range []string{paths.guarded, paths.guarded + "?a", strings.ToUpper(paths.guarded), strings.ReplaceAll(paths.guarded, "/", "//")} {
			want["/shop"+spelling] = "office"
		}
		expectGuards(t, r, 80, want)
	}
}

func TestGuardCoversTheServiceOfItsCanary(t *testing.T) {
	t.Parallel()
	site := manifestOf("Listener", "default/http", "port: 8080, protocol: HTTP, securityModel: XFP, hostBinding: {namespace: {from: ALL}}")
	for name, match := range map[string]string{"admin": "prefix: /admin/, rewrite: ''", "shop": "prefix: /shop/", "root": "prefix: /"} {
		site += manifestOf("Mapping", name, "hostname: a.test, service: web.app, "+match)
		site += manifestOf("Mapping", name+"-canary", "hostname: a.test, service: next.app, weight: 10, "+match)
	}
	_, r := newScenario(t, site+servicesNamed("web", "next")).edit(policyManifest("office", "Mapping/admin", "ipAllow: [192.0.2.0/24]"))
	expectGuards(t, r, 8080, map[string]string{"/admin/": "office", "/shop/admin/": "office", "/ADMIN/": "403", "/shop/cart": ""})
}

func TestWrongPortOfAGuardedRuleOpensNoOtherRule(t *testing.T) {
	t.Parallel()
	for service, want := range map[string]map[string]string{
		"web":     {"/shop/admin": "office", "/ADMIN": "403", "/shop/cart": ""},
		"missing": {"/shop/admin": "", "/ADMIN": ""},
	} {
		r := compileBeside(t, "{matches: [{path: {value: /admin}}], backendRefs: [{name: "+service+", port: 81}]}", stripsShop, "{"+toWeb+"}")
		expectGuards(t, r, 80, want)
	}
}
