package endtoend

import "testing"

var adminNeedsAuth = join(guardSecret(guardKey), regoPolicy("route", `{ input.origin.name == "admin"; not input.route.auth.required }`, ""))

func TestRouteIsEvaluatedWithThePreviousVersionOfItsParent(t *testing.T) {
	base := shop(t).with("auth", "").with("admin", "").with("rule", adminNeedsAuth).with("p", policyOn("p", "Gateway/admin", withKey))
	plane := newControlPlane(t, "", nil)
	for _, settings := range []string{"trustedHops: 1", "trustedHop: 1", "trustedHops: -1"} {
		plane.serve(base.with("gateway", gatewayWithSettings("admin", 8081, "HTTP", settings)).load(t))
		plane.expectTreatment(plane.result.Program, "admin.test:8081/", "p.apiKey")
	}
	unguarded := base.with("p", "").with("gateway", gatewayWithSettings("admin", 8081, "HTTP", "x: 1"))
	plane.expectTreatment(plane.serve(unguarded.load(t)), "admin.test:8081/", "404")
}

func TestRegoSeesTheGuardsOfAnUnservedRoute(t *testing.T) {
	base := manifests{"all": join(guardSecret(guardKey), regoPolicy("route", "{ not input.route.served; not input.route.auth.required }", ""),
		object("Listener", "l", "port: 8080, protocol: HTTP, securityModel: XFP, hostBinding: {selector: {matchLabels: {a: b}}}"), object("Host", "b", "hostname: b.test"),
		object("Mapping", "admin", "hostname: a.test, prefix: /admin, service: web"))}
	plane := newControlPlane(t, "", nil)
	for _, c := range []struct {
		field  string
		errors int
	}{{withKey, 0}, {officeOnly, 1}, {"externalAuth: {http: {url: 'http://auth'}}", 0}} {
		if plane.serve(base.with("p", policyOn("p", "Mapping/admin", c.field)).load(t)); plane.result.Errors() != c.errors {
			t.Errorf("%s: want %d errors, got %v", c.field, c.errors, plane.result.Diagnostics)
		}
	}
}

func TestDenialKeepsTheTargetOfABrokenPolicyClosed(t *testing.T) {
	s := threeAPIs(t).with("rule", adminNeedsAuth).with("p", policyOn("p", allAdmins, "apiKey: {secretRef: {name: absent}}")).load(t)
	plane := newControlPlane(t, "", nil)
	plane.expectTreatment(plane.serve(s), adminURLs, "503", "a.test:8080/", "")
}
