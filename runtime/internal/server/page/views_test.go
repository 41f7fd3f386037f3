package page

import (
	"net/url"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/recent"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// site is the state of a listener, the host shop.test and more manifests.
func site(t *testing.T, manifests ...string) State {
	return compiled(t, strings.Join(append(manifests,
		objecttest.Manifest("Listener", "app/l", "port: 8080, protocol: HTTP, securityModel: XFP, hostBinding: {namespace: {from: ALL}}"),
		objecttest.Manifest("Host", "app/shop", "hostname: shop.test, requestPolicy: {insecure: {action: Route}}")), "\n---\n"))
}

func mapping(id, spec string) string {
	return objecttest.Manifest("Mapping", id, "hostname: shop.test, "+spec)
}

func TestQuerySelectsTheView(t *testing.T) {
	t.Parallel()
	for query, want := range map[string]string{
		"": "", "tenant=a&q=b&host=c&url=d": "", "view=unknown": "", "view=object": "", "view=grid": "grid", "view=routes&object=a/b": "object",
		"policy=a&result=failing": "matched", "rp=2": "routes", "fp=2": "findings", "rp=2&fp=2": "",
	} {
		q, err := url.ParseQuery(query)
		if got := viewOf(q); got != want || err != nil {
			t.Errorf("%s: got %q, want %q (error %v)", query, got, want, err)
		}
	}
}

func TestBackendsWith5xxResponses(t *testing.T) {
	t.Parallel()
	s := site(t, mapping("app/cart", "prefix: /cart/, service: cart, stats_name: cart"),
		mapping("other/cart", "prefix: /other/, service: cart, stats_name: cart"),
		mapping("app/pay", "prefix: /pay/, service: pay"), mapping("app/web", "prefix: /, service: web"))
	expectText(t, s, "", "has no running Envoy", "guide on metrics", "!counts no 5xx")
	// Envoy can still count the failures of a backend whose route has stopped.
	for _, query := range []string{"", "?view=backends"} {
		expectText(t, withCounters(t, s, "cluster.gone_app.upstream_rq_5xx: 2\n"), query,
			"The Envoy of pod-1 counts no 5xx responses for the backends that routes use now.")
	}
	s = withCounters(t, s, "cluster.cart.upstream_rq_5xx: 2\ncluster.cart.upstream_rq_completed: 8\ncluster.pay_app.upstream_rq_5xx: 30\n"+
		"cluster.pay_app.upstream_rq_completed: 30\ncluster.web_app.upstream_rq_completed: 5\n")
	expectText(t, s, "", "3 with a failing backend", "Envoy of pod-1, from Envoy's start to 00:01:00 UTC",
		"pay.app:80 30 of 30 30 of 30 Mapping/app/pay cart.app:80, cart.other:80 2 of 8 2 of 8 Mapping/app/cart", "!0 of 5")
	expectText(t, s, "?object=Mapping/app/cart", "cart.app:80 counted together with cart.other:80 2 of 8", "cart.app:80: 5xx in 2 of 8 responses")
	expectText(t, s, "?object=Mapping/app/web", "web.app:80 0 of 5", "!5xx in")
}

func TestRouteViewHasThePathAndTheSources(t *testing.T) {
	t.Parallel()
	s := site(t, mapping("app/cart", "prefix: /cart/, service: cart, timeout_ms: 9000"),
		objecttest.Manifest("TCPMapping", "app/db", "port: 5432, service: 'db:5432'"))
	expectText(t, s, "?object=Mapping/app/cart", "Mapping/app/cart configured", "Listener Listener/app/l port 8080 Host shop.test Guards none Route prefix /cart/ Backends cart.app:80",
		"timeouts.request 9s spec.timeout_ms", "!is not in the input", "!cluster", "!virtual host", "!filter chain")
	expectText(t, s, "?object=TCPMapping/app/db", "port 5432 Host any Guards none Route all connections Backends db.app:5432")
	expectText(t, s, "?object=Host/app/shop", "Generated configuration", "virtual host")
}

func TestPageHidesValuesThatCanBeCredentials(t *testing.T) {
	t.Parallel()
	s := site(t, mapping("app/beta", "prefix: /, service: beta, headers: {x-key: SECRET1}, query_parameters: {key: SECRET2}"),
		mapping("app/web", "prefix: /, service: web, add_request_headers: {authorization: {value: SECRET3}}, add_response_headers: {set-cookie: {value: SECRET4}}"))
	header := ir.IdentityCondition{Name: "x-admin", Values: []string{"SECRET5"}}
	var web *ir.Route
	for _, r := range s.Result.Program.RouteConfigs[0].VirtualHosts[0].Routes {
		if r.Forward != nil && len(r.Origins) > 0 && r.Origins[0].Name == "web" {
			web = r
			r.Features = []*ir.Feature{{Authorization: &ir.Authorization{Deny: []ir.AuthorizationRule{{Headers: []ir.IdentityCondition{header}}}}}}
		}
	}
	for query, shown := range map[string]string{
		"": "x-key", "?view=routes": "authorization", "?url=shop.test:8080/&headers=host:shop.test": "authorization: (hidden)",
		"?object=Mapping/app/beta": "x-key", "?object=Mapping/app/web": "set-cookie", "?object=Host/app/shop": "shop.test",
	} {
		if _, body := load(t, s, query); strings.Contains(body, "SECRET") || !strings.Contains(body, shown) {
			t.Errorf("%s has a secret, or lacks %q:\n%s", query, shown, body[strings.Index(body, "<main"):])
		}
	}
	if got := web.RequestHeaders.Add[0].Value; got != "SECRET3" {
		t.Errorf("the page has changed the served header to %q", got)
	}
}

func TestHostIsAProblemOnlyIfARouteHasOne(t *testing.T) {
	t.Parallel()
	web := mapping("app/web", "prefix: /, service: web")
	expectText(t, site(t, web), "?view=routes", "shop.test 1 public Routes of", "Public routes: 2 of 2 ·")
	invalid := mapping("app/pay", "prefix: /pay/, service: pay, tls: missing")
	expectText(t, site(t, web, invalid), "?view=routes", "shop.test 1 public problem", "2 of 3 , and 1 with unknown access")
}

func TestExplainedRequestHasTheDenialOfARemovedRoute(t *testing.T) {
	t.Parallel()
	s := site(t)
	denied := objecttest.Decode(t, mapping("app/cart", "prefix: /cart/, service: cart"))
	s.Result.Snapshot = s.Result.Snapshot.Derive([]*snapshot.Object{denied}, nil, nil)
	s.Findings = []snapshot.Diagnostic{denied.About(snapshot.Error, testCode, "spec", "too slow", "")}
	expectText(t, s, "?url=shop.test/cart/", "Verdict: status 404", "Problem: Mapping/app/cart: no request is served: spec: too slow")
	expectText(t, s, "?url=shop.test/&client=nowhere", `Invalid request: client address "nowhere"`)
}

func TestOverviewKeepsAWarningAboutTheGateway(t *testing.T) {
	t.Parallel()
	var s State
	for _, name := range strings.Fields("a b c d e f") {
		s.Findings = append(s.Findings, snapshot.Diagnostic{Severity: snapshot.Error, Code: testCode, Object: snapshot.Ref{Name: name}, Message: "invalid " + name})
	}
	s.Findings = append(s.Findings, snapshot.Diagnostic{Severity: snapshot.Warning, Code: testCode, Message: "the API server is unavailable"})
	expectText(t, s, "", "the API server is unavailable", "All 7", "!invalid f")
}

func TestPageWithoutCountsClaimsNoHealth(t *testing.T) {
	t.Parallel()
	s := site(t, mapping("app/web", "prefix: /, service: web"))
	s.DashboardURL = "https://grafana.test/d/chancery"
	expectText(t, s, "", "1 of 1 configured responses unknown: see the dashboard", "!1 of 1 served")
	expectText(t, withCounters(t, s, ""), "", "1 of 1 served", "!responses unknown")
	if _, markup := load(t, s, ""); !strings.Contains(markup, `<li class="unknown">`) || !strings.Contains(markup, `href="`+s.DashboardURL) {
		t.Errorf("the card is not neutral, or lacks the link: %s", markup)
	}
}

func TestDeniedRouteIsAmongTheFailures(t *testing.T) {
	t.Parallel()
	s := site(t, mapping("app/web", "prefix: /, service: web"))
	denial := snapshot.Diagnostic{Severity: snapshot.Error, Code: engine.CodeDenied, Policy: "names", Object: snapshot.Ref{Kind: "Mapping", Namespace: "app", Name: "old"}}
	reported := denial
	reported.Object.Name, reported.KeepServing = "web", true
	s.Findings = []snapshot.Diagnostic{denial, reported}
	expectText(t, s, "?view=incidents", "denied Object denied by a policy: names. Routes: Mapping/app/old", "!Mapping/app/web")
}

func TestTenantSeesNoChangeOfAnotherTeam(t *testing.T) {
	t.Parallel()
	of := func(text, team string) recent.Excerpt {
		return recent.Excerpt{First: []recent.Item{{Text: text, Team: team}}}
	}
	s := site(t)
	s.RecentChanges.Changes = []recent.Change{
		{Cause: recent.Team, Teams: []string{"blog"}, Objects: of("- Service/blog/web", "blog")},
		{Cause: recent.Team, Teams: []string{"shop"}, Objects: of("- Service/shop/web", "shop"), Stopped: of("HTTPRoute/shop/web", "shop")},
		{Cause: recent.Platform, Objects: of("+ Policy/chancery/names", ""), Stopped: of("HTTPRoute/blog/web", "blog")},
		{Cause: recent.Platform, Objects: of("~ Tenant/blog", "blog")},
	}
	expectText(t, s, "?view=changes", "blog - Service/blog/web", "platform + Policy/chancery/names stops HTTPRoute/blog/web", "Tenant/blog")
	expectText(t, s, "?view=changes&tenant=shop", "shop - Service/shop/web stops HTTPRoute/shop/web", "platform + Policy/chancery/names", "!blog")
}

func TestOverviewNamesTheYAMLErrorOfARouteThatIsNotServed(t *testing.T) {
	t.Parallel()
	s := site(t, "apiVersion: getambassador.io/v3alpha1\nkind: Mapping\nmetadata: {name: cart, namespace: app}\nspec:\n  prefix: [/")
	at := s.Findings[0].Position.String()
	expectText(t, s, "", "invalid "+at+": did not find expected ',' or ']'. Routes: Mapping/app/cart", "Errors CH-FILE-001 Mapping/app/cart "+at+": ")
	if got := Incidents(s); len(got) != 1 || got[0].Kind != "invalid" {
		t.Errorf("got the incidents %v", got)
	}
}

func TestPageHidesCredentialsInResponseHeaders(t *testing.T) {
	t.Parallel()
	s := site(t, mapping("app/web", "prefix: /, service: web, add_response_headers: "+
		"{Authorization: {value: t0ken}, x-api-key: {value: t0ken}, set-cookie: {value: t0ken}, x-release: {value: blue}}"))
	for _, query := range []string{"?object=Mapping/app/web", "?url=http://shop.test/"} {
		expectText(t, s, query, "x-api-key", "blue", "!t0ken")
	}
}
