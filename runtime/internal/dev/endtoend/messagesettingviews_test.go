package endtoend

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/access"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/simulator"
)

// expectForwarded compares the status, or else the forwarded path and the written headers, of requests for the URLs.
func expectForwarded(t *testing.T, p *ir.Program, urls, want string) {
	t.Helper()
	for url := range strings.FieldsSeq(urls) {
		request, err := simulator.ParseRequest("GET", "http://"+url, nil)
		if err != nil {
			t.Fatal(err)
		}
		request.Host, _, _ = strings.Cut(request.Host, ":")
		o := simulator.Simulate(p, request).Outcomes[0]
		got := o.Path
		if o.Status != 0 {
			got = fmt.Sprint(o.Status)
		}
		for _, h := range append(o.RequestHeaders.Add, o.ResponseHeaders.Add...) {
			got += " " + h.Value
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", url, got, want)
		}
	}
}

const (
	rewriteToOld = "rewrite: {pattern: '^.*$', substitution: /old}"
	rewriteToNew = "rewrite: {pattern: '^.*$', substitution: /new}"
)

func TestBrokenMessageSettings(t *testing.T) {
	t.Parallel()
	const kept, typo = rewriteToOld + "\n  ", "\n  timeouts: {request: soon}"
	const previous = "/old hsts"
	base := threeAPIs(t)
	good := base.with("p", policyOn("p", allAdmins, rewriteToOld, "responseHeaders: {set: {x-a: hsts}}")).load(t)
	for _, c := range []struct{ fields, running, fresh string }{
		// These fail like guards.
		{"rewrite: {pattern: '(', substitution: /old}", previous, "503"},
		{"rewrite: {pattern: '[a-z]{900}', substitution: /old}", previous, "503"},
		{`rewrite: {pattern: '^.*$', substitution: '/\1'}`, previous, "503"},
		{"rewrite: {pattern: '^.*$', substitution: /$1}", previous, "503"},
		{"rewrit: {pattern: '^.*$', substitution: /old}", previous, "503"},
		{kept + "response: {status: 99}", "503", "503"},
		{kept + "response: {}", "503", "503"},
		{kept + "respons: {status: 403}", "503", "503"},
		{kept + "retry: {response: {status: 403}}", "503", "503"},
		{kept + "requestHeaders: {remove: x-a}", "503", "503"},
		{kept + "requestHeaders: {set: {host: b.test}}", "503", "503"},
		{kept + "requestHeaders: {set: {x-envoy-max-retries: '9'}}", "503", "503"},
		{kept + "requestHeaders: {set: {x-forwarded-client-cert: a}}", "503", "503"},
		{kept + "requestHeaders: {set: {x-a: '%ENVIRONMENT(HOME)%'}}", "503", "503"},
		{kept + "responseHeaders: [x-user]", previous, "503"}, // meant for externalAuth
		{kept + "responseHeaders: {set: {ipAllow: [192.0.2.1]}}", "503", "503"},
		// These are ignored, although they contain words of guards.
		{kept + "responseHeaders: {set: {access-control-allow-credentials: true}}", previous, "/old"},
		{kept + "responseHeaders: {set: {content-security-policy: '%DYNAMIC_METADATA(a)%'}}", previous, "/old"},
		{kept + "errorPages: [{codes: 503, body: 'white-space: pre'}]", previous, "/old"},
		{kept + "errorPages: [{codes: [200], body: a}]", previous, "/old"},
		{kept + "upgrades: [CONNECT]", previous, "/old"},
		{kept + "grpcWeb: {}", previous, "/old"},
		// The previous version would forward other requests than the author asks for.
		{rewriteToNew + typo, "/new", "/new"},
		{kept + "requestHeaders: {set: {x-role: guest}}" + typo, "/old guest", "/old guest"},
		{kept + "response: {status: 404}" + typo, "404", "404"},
	} {
		t.Run(c.fields, func(t *testing.T) {
			broken := base.with("p", policyOn("p", allAdmins, c.fields)).load(t)
			running := newControlPlane(t, "", nil)
			running.serve(good)
			expectForwarded(t, running.serve(broken), adminURLs, c.running)
			expectForwarded(t, newControlPlane(t, "", nil).serve(broken), adminURLs, c.fresh)
		})
	}
	running := newControlPlane(t, "", nil)
	running.serve(good)
	expectForwarded(t, running.serve(base.with("p", policyOn("p", allAdmins, typo)).load(t)), "a.test:8081/admin", "/admin")
}

func TestScopeOfMessageSettings(t *testing.T) {
	t.Parallel()
	const challenge, setUser = "/.well-known/acme-challenge/t", "requestHeaders: {set: {x_user: fixed}}"
	forTenant := func(field string) string {
		return "{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: all, namespace: app}, spec: {targetSelectors: [{tenants: [t]}], " + field + "}}\n"
	}
	tenant := join(tenantRoute, guardSecret(guardKey), inNamespace("t", guardSecret(guardKey)))
	authService := object("AuthService", "auth", "auth_service: auth, allowed_authorization_headers: [x-user]")
	for name, c := range map[string]struct{ documents, urls, want, diagnostic string }{
		"a challenge is not rewritten":             {policyOn("p", "Mapping/acme Host/a", rewriteToNew), "a.test:8080" + challenge, challenge, ""},
		"a challenge keeps its backend":            {policyOn("p", "Mapping/acme Host/a", "response: {status: 503}"), "a.test:8080" + challenge, challenge, ""},
		"a probe keeps its backend":                {policyOn("p", "Host/a", "response: {status: 503}"), "a.test:8080/ambassador/v0/check_alive", "/ambassador/v0/check_alive", ""},
		"a hidden path has no other spelling":      {policyOn("p", allAdmins, "response: {status: 404}"), "a.test:8080//admin a.test:8081//admin", "403", ""},
		"a skip range has no host bits":            {join(guardSecret(guardKey), policyOn("p", allAdmins, withKey, "skipAuthenticationFrom: [192.0.2.7/3]")), "a.test:8081/admin", "/admin", "CH-ATTACH-001 spec.skipAuthenticationFrom[0]"},
		"a denied response closes":                 {join(labelled(policyOn("p", allAdmins, "response: {status: 404}")), denyLabelled), adminURLs, "503", ""},
		"a tenant cannot forge an identity":        {join(tenant, forTenant(withKey), tenantPolicy("p", setUser)), "t.test:8080/admin", "/", "CH-ATTACH-063 spec.requestHeaders"},
		"a tenant's guard cannot replace a header": {join(tenant, forTenant(setUser), tenantPolicy("p", withKey)), "t.test:8080/admin", "503", "CH-ATTACH-063 spec.requestHeaders"},
		"the AuthService keeps its headers":        {join(authService, policyOn("p", allAdmins, setUser)), adminURLs, "503", "CH-ATTACH-001 spec.requestHeaders"},
	} {
		t.Run(name, func(t *testing.T) {
			plane := newControlPlane(t, "", nil)
			expectForwarded(t, plane.serve(threeAPIs(t).with("p", c.documents).load(t)), c.urls, c.want)
			plane.expectDiagnostic(c.diagnostic)
		})
	}
}

func TestAccessDiffSeesMessageSettings(t *testing.T) {
	t.Parallel()
	base := manifests{"all": join(guardedSite{ports: []int{8080, 8081}}.listeners(), service("web", &backend{port: 1}),
		routeOfEachKind("open", "web"), routeOfEachKind("admin", "web"), policyOnEachKind("admin", officeOnly))}
	for _, c := range []struct {
		before, after string
		widens        bool
	}{
		{"", `rewrite: {pattern: '^/open(.*)', substitution: '\1'}`, true},
		{rewriteToOld, rewriteToNew, true},
		{rewriteToOld, "", true},
		{"response: {status: 404}", "", true},
		{"", "upgrades: [spdy/3.1]", true},
		{"", "response: {status: 200}", false},
		{rewriteToOld, rewriteToOld + "\n  grpcWeb: true", false},
	} {
		a, b := newControlPlane(t, "", nil), newControlPlane(t, "", nil)
		a.serve(base.with("p", policyOnEachKind("open", "retry: {}", c.before)).load(t))
		b.serve(base.with("p", policyOnEachKind("open", "retry: {}", c.after)).load(t))
		report, kinds := new(access.Comparer).Diff(a.result, b.result, func(string) string { return "" }), map[string]bool{}
		for _, x := range report.Changes {
			if x.Responsible[0].Kind == "RoutePolicy" {
				kinds[x.Route[0].Kind] = true
			}
		}
		if report.Widens != c.widens || c.widens != (len(kinds) == len(routeKinds)) {
			t.Errorf("%q to %q:\n%s", c.before, c.after, report.Text())
		}
	}
}

func TestRegoAndExplainSeeMessageSettings(t *testing.T) {
	t.Parallel()
	const rule = `{apiVersion: chancery.dev/v1alpha1, kind: Policy, metadata: {name: show, namespace: default}, spec: {rego: 'package chancery.route.show

  warn contains sprintf("%s %v %v %v %v %v", [input.origin.kind, input.route.rewrite.substitution, input.route.header_changes[_].name,
    input.route.error_pages[0].from, input.route.upgrades[_], input.route.grpc_web])

  warn contains sprintf("%s %v %v %v", [input.origin.kind, input.route.action, input.route.status, input.route.response.content_type])'}}
`
	file := manifests{"all": join(guardedSite{ports: []int{8080, 8081}}.listeners(), rule, service("web", &backend{port: 1}),
		routeOfEachKind("all", "web"), policyOnEachKind("all", rewriteToNew, "requestHeaders: {set: {x-in: a}}", "responseHeaders: {remove: [x-out]}",
			"errorPages: [{codes: [503], body: a}]", "upgrades: [derp]", "grpcWeb: true"),
		routeOfEachKind("fixed", "web"), policyOnEachKind("fixed", "response: {status: 503, contentType: text/html}"))}.file(t)
	expect := func(output string, parts ...string) {
		t.Helper()
		for _, want := range parts {
			if !strings.Contains(output, want) {
				t.Errorf("no %q in:\n%s", want, output)
			}
		}
	}
	_, stdout, _ := runCommand(t, "check", file, "--envoy", "none", "--format", "json")
	for _, kind := range routeKinds {
		expect(stdout, kind+" /new x-in Gateway derp true", kind+" /new x-out Gateway derp true", kind+" respond 503 text/html")
	}
	_, stdout, _ = runCommand(t, "explain", file, "--envoy", "none", "--", "GET", "http://a.test:8081/all")
	expect(stdout, "/new", "set x-in: (hidden)", "remove x-out", "503 from Gateway", "derp", "gRPC-Web")
	_, stdout, _ = runCommand(t, "explain", file, "--envoy", "none", "--", "GET", "http://a.test:8081/fixed")
	expect(stdout, "response: 503")
	if strings.Contains(stdout, "problem:") {
		t.Errorf("a fixed response counts as a closed route:\n%s", stdout)
	}
}

func TestBlockedPathStaysBlocked(t *testing.T) {
	t.Parallel()
	const urls = "mapping.test:8080/pub/admin ingress.test:8080/pub/admin a.test:8081/pub/admin"
	admin := strings.ReplaceAll(routeOfEachKind("admin", "web"), "/admin", "/pub/admin")
	base := manifests{"admin": admin, "all": join(guardedSite{ports: []int{8080, 8081}}.listeners(), service("web", &backend{port: 1}),
		routeOfEachKind("pub", "web"), policyOnEachKind("admin", "response: {status: 403}"))}
	plane := newControlPlane(t, "", nil)
	expectForwarded(t, plane.serve(base.load(t)), urls, "403")
	before := plane.result

	plane.serve(base.with("new", object("Mapping", "new", "hostname: mapping.test, prefix: /new, rewrite: /pub/admin, service: web, resolver: endpoint")).load(t))
	if report := (&access.Comparer{AllowNewRoutes: true}).Diff(before, plane.result, func(string) string { return "" }); !report.Widens {
		t.Errorf("a new route rewrites to the blocked path:\n%s", report.Text())
	}

	canary := object("Mapping", "canary", `hostname: mapping.test, prefix: /pub/admin, rewrite: "", service: web, weight: 50`)
	request := simulator.Request{Method: "GET", Host: "mapping.test", Port: 8080, Path: "/pub/admin"}
	for _, o := range simulator.Simulate(plane.serve(base.with("canary", canary).load(t)), request).Outcomes {
		if o.Status != 403 {
			t.Errorf("with a canary, %v responds with %d", o.Origins, o.Status)
		}
	}

	plane.serve(base.load(t))
	for _, renamedOrDeleted := range []string{strings.ReplaceAll(admin, "name: admin", "name: renamed"), ""} {
		p := plane.serve(base.with("admin", renamedOrDeleted).load(t))
		expectForwarded(t, p, urls, "503")
		expectForwarded(t, p, strings.ReplaceAll(urls, "/admin", "/other"), "/pub/other")
	}
}

func TestBackendTLSOfWrongTypeStaysOn(t *testing.T) {
	t.Parallel()
	p := newControlPlane(t, "", nil).serve(threeAPIs(t).with("p", policyOn("p", allAdmins, "backend: {tls: true}")).load(t))
	if !slices.ContainsFunc(p.Clusters, func(c *ir.Cluster) bool { return c.TLS != nil }) {
		t.Error("no cluster has TLS")
	}
}
