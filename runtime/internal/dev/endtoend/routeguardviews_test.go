package endtoend

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/access"
	"github.com/chancery-gateway/chancery/translators/strength"
)

func TestAccessDiffSeesRouteGuards(t *testing.T) {
	const (
		jwt      = "jwt: {providers: [{remoteJwks: {url: 'https://id.test/keys'}%s}]}"
		external = "externalAuth: {http: {url: 'http://auth'%s}%s}"
		limit    = "localRateLimit: {unit: Minute, requests: "
	)
	anyToken, admins := fmt.Sprintf(jwt, ""), fmt.Sprintf(jwt, ", issuer: a, requiredClaims: [{name: role, values: [admin]}]")
	base := threeAPIs(t).with("credentials", guardSecret(guardKey))
	diff := func(before, after manifests) access.Report {
		a, b := newControlPlane(t, "", nil), newControlPlane(t, "", nil)
		a.serve(before.load(t))
		b.serve(after.load(t))
		return new(access.Comparer).Diff(a.result, b.result, func(string) string { return "" })
	}
	with := func(field string) manifests { return base.with("p", policyOn("p", allAdmins, "retry: {}", field)) }
	for _, c := range []struct {
		strict, loose string
		guard         strength.Guard
		certain       bool
	}{
		{officeOnly, "", strength.IPRules, true},
		{officeOnly, "ipAllow: [192.0.0.0/16]", strength.IPRules, true},
		{officeOnly + "\n  ipDeny: [192.0.2.7]", officeOnly, strength.IPRules, true},
		{withKey + "\n  " + admins, admins, strength.Authentication, true},
		{admins, anyToken, strength.Authentication, false},
		{fmt.Sprintf(external, ", timeout: 1s", ""), fmt.Sprintf(external, "", ", failOpen: true"), strength.Authentication, true},
		{fmt.Sprintf(external, "", ", require200: true, statusOnError: 503"), fmt.Sprintf(external, "", ""), strength.Authentication, false},
		{limit + "5}", limit + "6}", strength.RateLimit, true},
		{limit + "5}", limit + "5, perHeader: x-id}", strength.RateLimit, true},
	} {
		if report := diff(with(c.loose), with(c.strict)); report.Widens {
			t.Errorf("%q to %q:\n%s", c.loose, c.strict, report.Text())
		}
		report, kinds := diff(with(c.strict), with(c.loose)), map[string]bool{}
		for _, x := range report.Changes {
			if len(x.Guards) == 1 && x.Guards[0].Guard == c.guard && x.Certain == c.certain && x.Responsible[0].Kind == "RoutePolicy" {
				kinds[x.Route[0].Kind] = true
			}
		}
		if len(kinds) != len(routeKinds) {
			t.Errorf("%q to %q:\n%s", c.strict, c.loose, report.Text())
		}
	}
	for _, edit := range [][2]string{
		{", pathPrefix: /a/", ", pathPrefix: /a"},
		{", exactUrl: true, keepMethodAndHost: true", ", exactUrl: true"},
		{", exactUrl: true, signInUrl: /a", ", exactUrl: true, signInUrl: /b"},
	} {
		if !diff(with(fmt.Sprintf(external, "", edit[0])), with(fmt.Sprintf(external, "", edit[1]))).Widens {
			t.Errorf("the edit %q is not reported", edit)
		}
	}
	report := diff(with(withKey), with(withKey).with("credentials", guardSecret("another-key")))
	if !report.Widens || report.Changes[0].Responsible[0].Kind != "Secret" || strings.Contains(report.Text(), "another-key") {
		t.Errorf("a new API key:\n%s", report.Text())
	}
}

func TestRegoAndExplainSeeRouteGuards(t *testing.T) {
	const rule = `{apiVersion: chancery.dev/v1alpha1, kind: Policy, metadata: {name: show, namespace: default}, spec: {rego: 'package chancery.route.show

  warn contains sprintf("%s %v %v %v %v %v %v", [input.origin.kind, input.route.auth.required, input.route.auth.fail_open, concat("+", input.route.auth.methods),
    concat("+", input.route.ip_rules.allow), input.route.rate_limit.local[0].requests, input.route.guards[_].services[0].address])'}}
`
	file := manifests{"all": join(guardedSite{ports: []int{8080, 8081}}.listeners(), rule, guardSecret(guardKey), service("web", &backend{port: 1}), routeOfEachKind("admin", "web"),
		policyOn("wide", "Mapping/admin Gateway/edge", "ipAllow: [192.0.0.0/8, 10.0.0.0/8]"),
		policyOnEachKind("admin", withKey, officeOnly, "localRateLimit: {requests: 7, unit: Hour}", "externalAuth: {http: {url: 'http://auth.example.com'}, failOpen: true}"))}.file(t)
	_, stdout, stderr := runCommand(t, "check", file, "--envoy", "none", "--format", "json")
	for _, kind := range routeKinds {
		if want := kind + " true false apiKey+externalAuth 192.0.2.0/24 7 auth.example.com"; !strings.Contains(stdout, want) {
			t.Fatalf("no warning %q in:\n%s%s", want, stdout, stderr)
		}
	}
	_, stdout, _ = runCommand(t, "explain", file, "--envoy", "none", "--", "GET", "http://a.test:8081/admin")
	for _, want := range []string{"10.0.0.0/8", "192.0.2.0/24", "Secret app/credentials", "7 requests", "auth.example.com", "RoutePolicy/app/wide"} {
		if !strings.Contains(stdout, want) {
			t.Errorf("explain lacks %q:\n%s", want, stdout)
		}
	}
}

func TestExplainLinksRoutesAndRoutePolicies(t *testing.T) {
	for field, action := range map[string]string{"retry: {}": "forwarded", withKey: "response: 503"} {
		file := manifests{"all": join(guardedSite{ports: []int{8080, 8081}}.listeners(), service("web", &backend{port: 1}),
			routeOfEachKind("admin", "web"), policyOnEachKind("admin", field))}.file(t)
		_, stdout, _ := runCommand(t, "explain", file, "--envoy", "none", "--", "GET", "http://a.test:8081/admin")
		if !strings.Contains(stdout, action) || !strings.Contains(stdout, "RoutePolicy/app/admin") {
			t.Errorf("%s: want %q and the policy in:\n%s", field, action, stdout)
		}
		if closed := field == withKey; strings.Contains(stdout, "problem: requests get status 503 because of RoutePolicy/app/admin") != closed {
			t.Errorf("%s: want the cause only for a closed route in:\n%s", field, stdout)
		}
		_, stdout, _ = runCommand(t, "explain", file, "--envoy", "none", "--object", "RoutePolicy/app/admin")
		for _, kind := range routeKinds {
			if !strings.Contains(stdout, "\n  "+kind+"/app/admin: ") {
				t.Errorf("%s: no route of the %s in:\n%s", field, kind, stdout)
			}
		}
	}
}

func TestBasicAuthWithBearerTokenIsReported(t *testing.T) {
	base := threeAPIs(t).with("parent", join(guardSecret(guardKey), policyOn("h", "Host/a Gateway/edge", "basicAuth: {secretRef: {name: credentials}}")))
	for from, want := range map[string]string{"": "p spec.jwt", ", from: [{header: Authorization}]": "p spec.jwt", ", from: [{cookie: token}]": ""} {
		plane := newControlPlane(t, "", nil)
		plane.serve(base.with("p", policyOn("p", allAdmins, "jwt: {providers: [{remoteJwks: {url: 'https://id.test/keys'}"+from+"}]}")).load(t))
		got := ""
		for _, d := range plane.result.Diagnostics {
			if d.Code.ID == "CH-ATTACH-009" {
				got += d.Object.Name + " " + d.Path
			}
		}
		if got != want {
			t.Errorf("%q: warnings on %q, want %q", from, got, want)
		}
	}
}

func TestAccessDiffOfRedundantGuards(t *testing.T) {
	base := manifests{"all": join(guardedSite{ports: []int{8080, 8081}}.listeners(), guardSecret(guardKey), service("web", &backend{port: 1}), routeOfEachKind("admin", "web"))}
	second := policyOn("second", "Mapping/admin Ingress/admin HTTPRoute/admin", withKey)
	global := inPlatformNamespace(object("Module", "ambassador", "config: {ip_allow: [{remote: 192.0.0.0/16}]}"))
	for _, c := range []struct{ kept, removed, want string }{
		{withKey, second, ""},
		{officeOnly + "\n  ipDeny: [192.0.0.0/16]", second, ""},
		{"apiKey: {secretRef: {name: credentials}}", second, "clients can set the identity header x-user"},
		{officeOnly, global, ""},
		{"ipAllow: [192.0.0.0/8]", global, "is no longer rejected"},
	} {
		after := base.with("kept", policyOnEachKind("admin", c.kept))
		code, out, errs := runCommand(t, "diff", "--access", "--envoy", "none", after.with("removed", c.removed).file(t), after.file(t))
		if code > 1 || strings.Contains(out, "through HTTPRoute/app/admin") != (c.want != "") || !strings.Contains(out, c.want) {
			t.Errorf("%s: want %q in:\n%s%s", c.kept, c.want, out, errs)
		}
	}
}

func TestGuardsThatCannotWorkAreReported(t *testing.T) {
	oidc := func(fields string) string {
		return "oidc: {authorizationUrl: 'https://id.test/a', token: {url: 'https://id.test/t'}, clientId: c, clientSecretRef: {name: credentials}, " + fields + "}"
	}
	const basic = "basicAuth: {secretRef: {name: credentials}}"
	base := threeAPIs(t).with("secret", guardSecret(guardKey))
	for _, c := range []struct{ parent, policy, want string }{
		{officeOnly, oidc("logoutPath: /admin/i/out"), ""},
		{officeOnly, oidc("redirectPath: /callback"), "062 spec.oidc.redirectPath"},
		{officeOnly, oidc("logoutPath: /logout"), "062 spec.oidc.logoutPath"},
		{officeOnly, oidc("cookieDomain: example.com"), "062 spec.oidc.cookieDomain"},
		{oidc(""), oidc(""), ""},
		{oidc(""), oidc("scopes: [email]"), "062 spec.oidc"},
		{oidc("") + "\n  optionalGuards: [oidc]", oidc("scopes: [email]") + "\n  skipGuards: [oidc]", ""},
		{basic, oidc(""), ""},
		{basic, oidc("forwardAccessToken: true"), "009 spec.oidc"},
		{basic, "apiKey: {secretRef: {name: credentials}, from: [{header: authorization}]}", "009 spec.apiKey"},
		{officeOnly, "apiKey: {secretRef: {name: credentials}, clientHeader: x-api-key}", "009 spec.apiKey"},
	} {
		plane := newControlPlane(t, "", nil)
		plane.serve(base.with("policies", join(policyOn("parent", "Host/a Gateway/edge", c.parent), policyOn("p", allAdmins, c.policy))).load(t))
		found := map[string]bool{}
		for _, d := range plane.result.Diagnostics {
			if d.Object.Kind == "RoutePolicy" && d.Object.Name == "p" {
				found[strings.TrimPrefix(d.Code.ID, "CH-ATTACH-")+" "+d.Path] = true
			}
		}
		if got := strings.Join(slices.Sorted(maps.Keys(found)), ", "); got != c.want {
			t.Errorf("%s below %s: got %q, want %q", c.policy, c.parent, got, c.want)
		}
	}
}

func TestAccessDiffOfLogins(t *testing.T) {
	base := manifests{"all": join(guardedSite{ports: []int{8080, 8081}}.listeners(), guardSecret(guardKey), service("web", &backend{port: 1}), routeOfEachKind("admin", "web"))}
	const (
		keys   = "issuer: a, remoteJwks: {url: 'https://id.test/k'}"
		login  = "oidc: {authorizationUrl: 'https://id.test/a', token: {url: 'https://id.test/t'}, clientId: c, clientSecretRef: {name: credentials}"
		anyone = login + "}"
		admins = login + ", idToken: {" + keys + ", requiredClaims: [{name: groups, values: [admins]}]}}"
		tokens = "\n  jwt: {providers: [{" + keys + "}]}"
	)
	for _, c := range []struct {
		before, after string
		wider         bool
	}{{anyone, admins, false}, {admins, anyone, true}, {admins, admins + tokens, true}, {admins + tokens, admins, false}, {admins + tokens, anyone + tokens, true}} {
		file := func(fields string) string { return base.with("p", policyOnEachKind("admin", fields)).file(t) }
		code, out, errs := runCommand(t, "diff", "--access", "--envoy", "none", file(c.before), file(c.after))
		if code > 1 || strings.Contains(out, "through HTTPRoute/app/admin") != c.wider {
			t.Errorf("%s to %s: want wider=%t in:\n%s%s", c.before, c.after, c.wider, out, errs)
		}
	}
}
