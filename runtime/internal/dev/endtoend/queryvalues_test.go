package endtoend

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/routetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/simulator"
)

// queryRoute has a rule for the path, which also requires the parameter q unless value is "".
func queryRoute(name, path, value, service string) string {
	query := ""
	if value != "" {
		query = fmt.Sprintf(", queryParams: [{name: q, value: %q}]", value)
	}
	return gatewayRoute("HTTPRoute", name, "", "http",
		fmt.Sprintf("rules: [{matches: [{path: {value: %s}%s}], backendRefs: [{name: %s, port: 80}]}]", path, query, service))
}

func TestQueryMatchTakesEncodedValues(t *testing.T) {
	t.Parallel()
	s, long := guardedSite{t, porttest.Free(t, 2)}, strings.Repeat("a@", 80)
	documents := []string{s.listeners(), patientModule, guardSecret(guardKey), routeOfEachKind("ready", "rest"),
		service("rule", newBackend(t, "rule", nil)), service("rest", newBackend(t, "rest", nil))}
	// Each path has a rule for a value and a wider one, with these policies.
	for name, c := range map[string]struct{ value, own, wider string }{
		"mail": {value: "anna@example.com"}, "path": {value: "/v2/users"}, "space": {value: "red team"}, "city": {value: "Köln"},
		"plus": {value: "a+b"}, "percent": {value: "100%"}, "plain": {value: "admin"}, "long": {value: long}, "listed": {value: "a@b"},
		"sibling": {value: "a@b"}, "and": {value: "R&D #1"},
		"guarded": {"a@b", officeOnly, ""},
		"exempt":  {"a@b", "", officeOnly},
		"lenient": {"a@b", "ipDeny: [192.0.2.7]", officeOnly},
		"both":    {"a@b", withKey, officeOnly},
		"closed":  {"a@b", "", "apiKey: {secretRef: {name: absent}}"},
		"broken":  {"a@b", "apiKey: {secretRef: {name: absent}}", ""},
	} {
		documents = append(documents, queryRoute(name, "/"+name, c.value, "rule"), queryRoute(name+"-wider", "/"+name, "", "rest"))
		for target, field := range map[string]string{name: c.own, name + "-wider": c.wider} {
			if field != "" {
				documents = append(documents, policyOn(target, "HTTPRoute/"+target, field))
			}
		}
	}
	documents = append(documents, queryRoute("listed-encoded", "/listed", "a%40b", "rest"),
		queryRoute("sibling-other", "/sibling", "c@d", "rest"), policyOn("other", "HTTPRoute/sibling-other", officeOnly),
		queryRoute("root", "/", "", "rest"), policyOn("root", "HTTPRoute/root", officeOnly))
	start(t, map[string]string{"all.yaml": join(documents...)})
	s.await("/ready", 200)

	var tests []routetest.Test
	for want, targets := range map[string]string{
		"rule": "/mail?q=anna@example.com /mail?q=anna%40example.com /path?q=%2Fv2%2fusers /path?q=/v2%2Fusers /space?q=red+team " +
			"/space?q=red%20team /city?q=K%C3%B6ln /city?q=K%c3%b6ln /plus?q=a+b /plus?q=a%2Bb /percent?q=100%25 /plain?q=admin " +
			"/and?q=R%26D+%231 /listed?q=a@b /sibling?q=a%40b /exempt?q=a@b /closed?q=a@b /long?q=" + long,
		"rest": "/mail?q=ANNA%40example.com /mail?q=anna%40exampleXcom /mail?q=anna%2540example.com /plus?q=a%20b /plain?q=%61dmin " +
			"/listed?q=a%40b /long?q=" + strings.ReplaceAll(long, "@", "%40"),
		"401": "/both?q=a%40b",
		"403": "/guarded?q=a%40b /exempt?q=a%40b /lenient?q=a%40b /sibling?q=c%40d",
		"503": "/closed?q=a%40b /broken?q=a%40b",
	} {
		for target := range strings.FieldsSeq(targets) {
			a := s.get("HTTPRoute", target)
			if a.echo.Backend != want && fmt.Sprint(a.status) != want {
				t.Errorf("%s gets %d from %q, want %s", target, a.status, a.echo.Backend, want)
			}
			url, _ := s.address("HTTPRoute", target)
			tests = append(tests, routetest.Test{Name: target, Request: routetest.Request{URL: url, ClientAddress: "127.0.0.1"}, Expect: expectationOf(a)})
		}
	}
	// For `test`, a missing Secret is a gap in the input, so it gets the site without the closed routes.
	complete := manifests{"all": strings.ReplaceAll(join(documents...), "{name: absent}", "{name: credentials}")}
	tests = slices.DeleteFunc(tests, func(test routetest.Test) bool { return test.Expect.Status == 503 })
	if code, out, errs := runCommand(t, "test", "--envoy", "none", complete.file(t), "--tests", writeTests(t, tests)); code != 0 {
		t.Errorf("exit code %d\n%s\n%s", code, out, errs)
	}

	plane := newControlPlane(t, "", nil)
	plane.serve(manifests{"all": join(documents...)}.load(t))
	var noted []string
	for _, d := range plane.result.Diagnostics {
		if d.Code.ID == "CH-ATTACH-066" {
			noted = append(noted, d.Object.Name)
		}
	}
	if slices.Sort(noted); strings.Join(noted, " ") != "closed exempt lenient listed long" {
		t.Errorf("CH-ATTACH-066 names %v", noted)
	}
}

func TestAccessDiffSeesEncodedQueryValues(t *testing.T) {
	t.Parallel()
	site := manifests{"site": join(guardedSite{ports: []int{8080, 8081}}.listeners(), service("web", &backend{port: 1}), queryRoute("rest", "/", "", "web"),
		policyOn("office", "HTTPRoute/admin", officeOnly))}
	exact := site.with("admin", queryRoute("admin", "/", "a@b", "web"))
	pattern := exact.edited(t, "admin", `value: "a@b"`, `type: RegularExpression, value: "a@b"`)
	if code, out, errs := runCommand(t, "diff", "--access", "--envoy", "none", exact.file(t), pattern.file(t)); code != 1 || !strings.Contains(out, "/?xxxxx") {
		t.Errorf("the loss of the encoded value gives exit code %d\n%s\n%s", code, out, errs)
	}
	if code, out, errs := runCommand(t, "diff", "--access", "--envoy", "none", pattern.file(t), exact.file(t)); code != 0 {
		t.Errorf("guarding the encoded value gives exit code %d\n%s\n%s", code, out, errs)
	}
}

func TestRejectedRouteClosesOnlyItsQueryValues(t *testing.T) {
	t.Parallel()
	single := manifests{"site": join(guardedSite{ports: []int{8080, 8081}}.listeners(), service("web", &backend{port: 1})),
		"value": queryRoute("value", "/", "a@b", "web"), "wider": queryRoute("wider", "/", "", "web")}
	// A backend with a rewrite needs its own route.
	split := single.edited(t, "value", "port: 80}", "port: 80}, {name: web, port: 80, filters: [{type: URLRewrite, urlRewrite: {hostname: b.test}}]}")
	for name, c := range map[string]struct {
		site   manifests
		routes int
	}{"single": {single, 1}, "split": {split, 2}} {
		// want lists whether the written value, the encoded value and another value get a backend.
		for rejected, want := range map[string]string{"wider": "true false false", "value": "false false true"} {
			t.Run(name+" "+rejected, func(t *testing.T) {
				t.Parallel()
				input := c.site.edited(t, rejected, "backendRefs:", "timeouts: soon, backendRefs:").with("p", policyOn("p", "HTTPRoute/"+rejected, officeOnly))
				p := newControlPlane(t, "", nil).serve(input.load(t))
				var got []string
				for _, value := range []string{"a@b", "a%40b", "c"} {
					request, err := simulator.ParseRequest("GET", "http://a.test:8081/?q="+value, nil)
					if err != nil {
						t.Fatal(err)
					}
					outcomes := simulator.Simulate(p, request).Outcomes
					isServed := len(outcomes[0].Clusters) > 0
					for _, o := range outcomes {
						if isServed != (len(o.Clusters) > 0) {
							t.Errorf("only a share of the requests for %s gets a backend", value)
						}
					}
					got = append(got, fmt.Sprint(isServed))
				}
				if strings.Join(got, " ") != want {
					t.Errorf("got %v, want %s", got, want)
				}
			})
		}
		var routes int
		for r := range ir.AllRoutes(newControlPlane(t, "", nil).serve(c.site.load(t)).RouteConfigs) {
			routes += len(r.Match.Query)
		}
		if routes != c.routes {
			t.Errorf("%s: without a rejection, %d routes match the query, want %d", name, routes, c.routes)
		}
	}
}

// While a guarded route is rejected, each request goes where it would go next to the valid route, or fails if that route would get it.
func TestRejectedRouteLeavesEncodedRequestsToLaterRules(t *testing.T) {
	t.Parallel()
	site := manifests{"site": join(guardedSite{ports: []int{8080, 8081}}.listeners(), service("web", &backend{port: 1})),
		"value": queryRoute("a-value", "/", "a@b", "web"), "rest": queryRoute("z-rest", "/", "", "web"),
		"other": strings.Replace(queryRoute("c-other", "/", "1", "web"), "name: q", "name: x", 1)}
	const plain = "a-value c-other "
	// want has the route that forwards each request, or "-".
	for guarded, want := range map[string]string{"": plain + "c-other - -", "a%40b": plain + "- - z-rest"} {
		t.Run("guarded value "+guarded, func(t *testing.T) {
			t.Parallel()
			broken := strings.Replace(queryRoute("b-guarded", "/", guarded, "web"), "backendRefs:", "timeouts: soon, backendRefs:", 1)
			plane := newControlPlane(t, "", nil)
			routesOf := func(input manifests) string {
				p := plane.serve(input.load(t))
				var names []string
				for _, query := range []string{"q=a@b&x=1", "x=1", "q=a%40b&x=1", "q=a%40b", "q=c"} {
					request, err := simulator.ParseRequest("GET", "http://a.test:8081/?"+query, nil)
					if err != nil {
						t.Fatal(err)
					}
					name := "-"
					if o := simulator.Simulate(p, request).Outcomes[0]; len(o.Clusters) > 0 {
						name = o.Matched.Origins[0].Name
					}
					names = append(names, name)
				}
				return strings.Join(names, " ")
			}
			if got := routesOf(site.with("guarded", broken).with("p", policyOn("p", "HTTPRoute/b-guarded", officeOnly))); got != want {
				t.Errorf("got %s, want %s", got, want)
			}
			if got, want := routesOf(site), plain+"a-value a-value z-rest"; got != want {
				t.Errorf("without the rejected route: got %s, want %s", got, want)
			}
		})
	}
}

func TestClosedBranchTakesNoEncodedRequestsFromAGuardedRoute(t *testing.T) {
	t.Parallel()
	const unknownFilter = "filters: [{type: ExtensionRef, extensionRef: {group: example.com, kind: X, name: x}}]"
	input := manifests{"site": join(guardedSite{ports: []int{8080, 8081}}.listeners(), service("web", &backend{port: 1})),
		"value": queryRoute("value", "/", "a@b", "web"), "wider": queryRoute("wider", "/", "", "web"),
		"p": policyOn("p", "HTTPRoute/wider", officeOnly)}
	input = input.edited(t, "value", "port: 80}", "port: 80}, {name: web, port: 80, "+unknownFilter+"}")
	p := newControlPlane(t, "", nil).serve(input.load(t))
	for value, want := range map[string]string{"a@b": "value value", "a%40b": "wider"} {
		request, err := simulator.ParseRequest("GET", "http://a.test:8081/?q="+value, nil)
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, o := range simulator.Simulate(p, request).Outcomes {
			got = append(got, o.Matched.Origins[0].Name)
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s reaches %v, want %s", value, got, want)
		}
	}
}
