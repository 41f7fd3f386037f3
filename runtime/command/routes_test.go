package command

import (
	"encoding/json"
	"net/url"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/inventory"
	"github.com/chancery-gateway/chancery/runtime/internal/dev/guidetest"
	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/snapshot/testenv/shapes"
)

var twoPortGateway = yamlObject(gatewayV1, "GatewayClass", "name: c", "spec: {controllerName: chancery.dev/gateway-controller}") +
	yamlObject(gatewayV1, "Gateway", "name: g", "spec: {gatewayClassName: c, listeners: [{name: a, port: 81, protocol: HTTP}, "+
		"{name: b, port: 82, protocol: HTTP}, {name: db, port: 83, protocol: TCP}]}") +
	yamlObject("v1", "Service", "name: web", "spec: {ports: [{port: 80}]}")

// listedRoute returns a route of twoPortGateway for NAME.test.
func listedRoute(name, rule string) string {
	return yamlObject(gatewayV1, "HTTPRoute", "name: "+name,
		"spec: {parentRefs: [{name: g}], hostnames: ["+name+".test], rules: [{backendRefs: [{name: web, port: 80}], "+rule+"}]}")
}

func policyFor(kind, name, fields string) string {
	return yamlObject("chancery.dev/v1alpha1", "RoutePolicy", "name: "+name,
		"spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: "+kind+", name: "+name+"}], "+fields+"}")
}

//test:race
func TestRoutesListsGuardsWithoutValues(t *testing.T) {
	const providers = "providers: [{issuer: a, audiences: [a], remoteJwks: {url: 'http://127.0.0.1:1'}, requiredClaims: [{name: c, values: [s3cret]}]}]"
	input := working + twoPortGateway + redirectRoute("orphan", "name: elsewhere") + redirectRoute("moved", "name: g") +
		listedRoute("open", "matches: [{path: {value: '/a;=1'}, headers: [{name: x-key, value: s3cret}], queryParams: [{name: k, value: s3cret}]}]") +
		yamlObject(gatewayV1, "TCPRoute", "name: db", "spec: {parentRefs: [{name: g}], rules: [{backendRefs: [{name: web, port: 80}]}]}")
	for name, guard := range map[string]string{
		"login": "jwt: {" + providers + "}", "optional": "jwt: {optional: true, " + providers + "}", "office": "ipAllow: [192.0.2.0/24]",
		"skip": "jwt: {" + providers + "}, skipAuthenticationFrom: [10.0.0.0/8]", "lax": "externalAuth: {failOpen: true, http: {url: 'http://127.0.0.1:1'}}",
	} {
		input += listedRoute(name, "") + policyFor("HTTPRoute", name, guard)
	}
	enterRepository(t, "=a.yaml", input)
	const web = `,"http:81, http:82",/,,web.default:80,`
	public := expectCommand(t, "", "routes --public --format csv =a.yaml", 0,
		"office.test"+web+"public,addresses,allow 192.0.2.0/24,,HTTPRoute/default/office,'=a.yaml:",
		"optional.test"+web+"public,jwt (optional)", "no jwt for 10.0.0.0/8", "public,externalAuth (fails open)", `/a;'=1,"header x-key, query k"`,
		"*,tcp:83,,,web.default:80,public", "orphan.test,,,,,unknown", "shop.example.com,http:8080,/shop/,")
	if strings.Contains(public, "login.test") || strings.Contains(public, "moved.test") || strings.Count(public, "[CH-") != 1 {
		t.Errorf("want no login, no redirect and one gap:\n%s", public)
	}
	for _, format := range inventory.Formats {
		// Without a path, the gap sets the exit code.
		if all := expectCommand(t, "", "routes --format "+format, 2, "authenticated"); strings.Contains(all, "s3cret") {
			t.Errorf("a value is printed:\n%s", all)
		}
	}
	expectCommand(t, twoPortGateway+listedRoute("a", "")+policyFor("HTTPRoute", "a", "ipAllow: [x]"), "routes --public --format wide -", 1, "closed 503  unknown")
	expectCommand(t, "", "routes --format wide", 2, "redirect 302")
	expectCommand(t, "", "routes --public =a.yaml", 0, "tcp:83")
	oneListener := strings.Replace(policyFor("Gateway", "g", "jwt: {"+providers+"}"), "name: g}]", "name: g, sectionName: a}]", 1)
	expectCommand(t, twoPortGateway+listedRoute("a", "")+oneListener, "routes --format csv -", 0,
		"http:81,/,,web.default:80,authenticated", "http:82,/,,web.default:80,public")
}

func TestRoutesNamesAccessForPeopleAndForPrograms(t *testing.T) {
	quiet(t)
	guarded := func(fields string) string {
		const jwt = "jwt: {providers: [{issuer: a, audiences: [a], remoteJwks: {url: 'http://127.0.0.1:1'}}]"
		return listedRoute("a", "") + policyFor("HTTPRoute", "a", jwt+fields)
	}
	responding := func(status string) string {
		return listedRoute("a", "") + policyFor("HTTPRoute", "a", "response: {status: "+status+"}")
	}
	for name, c := range map[string]struct{ input, table, csv string }{
		"redirect":         {redirectRoute("a", "name: g"), " redirect HTTPRoute", ",none,"},
		"error":            {responding("410"), " error HTTPRoute", ",none,"},
		"fixed content":    {responding("200"), " public HTTPRoute", ",public,"},
		"one range skips":  {guarded("}, skipAuthenticationFrom: [192.0.2.0/24]"), " partly public jwt (except 192.0.2.0/24) ", ",public,jwt (optional),"},
		"two ranges skip":  {guarded("}, skipAuthenticationFrom: [10.0.0.0/8, 192.0.2.0/24]"), " partly public jwt (except 10.0.0.0/8 and 1 more) ", ",public,jwt (optional),"},
		"all clients skip": {guarded("}, skipAuthenticationFrom: [0.0.0.0/0]"), " public jwt (optional) ", ",public,jwt (optional),"},
		"optional token":   {guarded(", optional: true}"), " public jwt (optional) ", ",public,jwt (optional),"},
	} {
		t.Run(name, func(t *testing.T) {
			input := twoPortGateway + c.input
			for _, format := range []string{"text", "wide"} {
				out := expectCommand(t, input, "routes - --format "+format, 0)
				words := strings.ReplaceAll(strings.Join(strings.Fields(out), " "), " - ", " ")
				if !strings.Contains(words, c.table) {
					t.Errorf("the format %s lacks %q:\n%s", format, c.table, out)
				}
			}
			expectCommand(t, input, "routes - --format csv", 0, c.csv)
		})
	}
}

func TestRoutesTextIsNarrow(t *testing.T) {
	quiet(t)
	input := working + twoPortGateway + redirectRoute("lost", "name: elsewhere") + redirectRoute("orphan", "name: elsewhere") +
		listedRoute("closed", "") + policyFor("HTTPRoute", "closed", "ipAllow: [x]") +
		listedRoute("methods", "matches: [{method: GET}, {method: PUT}]") +
		policyFor("HTTPRoute", "methods", "restrictedPaths: {prefixes: [/metrics], ipAllow: [192.0.2.0/24]}") +
		listedRoute("own", "matches: [{path: {value: /ambassador/v0/check_ready}}]")
	text := expectCommand(t, input, "routes --public -", 1,
		"GET", "PUT", "/metrics", "HTTPRoute/default/own", "unknown (fails closed)", "unknown (not checked: CH-", "\n    likewise: ")
	omitted := []string{"PORTS", "BACKEND", "  FILE", "check_alive"}
	for _, part := range omitted {
		if strings.Contains(text, part) {
			t.Errorf("the text has %q:\n%s", part, text)
		}
	}
	expectCommand(t, input, "routes --public --format wide -", 1, omitted...)
	expectCommand(t, input, "routes --format csv -", 1, "check_alive")
	expectCommand(t, input, "routes --format json -", 1, "check_alive")
}

func TestRoutesHasOneRowForEachHostAndPath(t *testing.T) {
	quiet(t)
	for _, shape := range shapes.All() {
		if out := expectCommand(t, shape.Manifests(3), "routes --public --format csv -", 0); strings.Count(out, "\napp-") != 12 {
			t.Errorf("%s: want 12 rows:\n%s", shape, out)
		}
	}
}

func TestDiscoveryNamesUnrenderedRoutes(t *testing.T) {
	enterRepository(t, "d/kustomization.yaml", "resources: [used.yaml]", "d/used.yaml", twoPortGateway+listedRoute("a", ""),
		"d/x/kustomization.yaml", "resources: [lost.yaml]", "d/x/lost.yaml", listedRoute("b", ""), "d/other.yaml", yamlObject("v1", "ConfigMap", "name: c", ""))
	for _, line := range []string{"routes", "check --fail-on-warning", "explain --discover -- GET http://a.test:81/"} {
		if out := expectCommand(t, "", line, 0, "note: d/x/lost.yaml has a route"); strings.Count(out, "no environment renders") != 1 {
			t.Errorf("want one note:\n%s", out)
		}
	}
}

var (
	serveArguments = regexp.MustCompile(`^chancery serve ([^>&]+)`)
	credentialFlag = regexp.MustCompile(`(?i)authorization|api-key| (-u|--user|-b|--cookie\S*|--cert) `)
	gatewayURL     = regexp.MustCompile(`https?://[\w.]*localhost:\d+/[\w/.-]*`)
)

// expectReachedRoutesArePublic compares chancery routes --public with each request of a guide that reaches the backend without credentials.
func expectReachedRoutesArePublic(t *testing.T, shell *guidetest.Shell) {
	input := ""
	shell.AfterStep = func(command, output string) {
		if match := serveArguments.FindStringSubmatch(command); match != nil {
			input = match[1]
		}
		address, err := url.Parse(gatewayURL.FindString(command))
		isAnonymous := strings.HasPrefix(command, "curl ") && !credentialFlag.MatchString(command)
		if err != nil || address.Host == "" || !isAnonymous || !strings.Contains(output, " got ") {
			return
		}
		process := exec.CommandContext(t.Context(), "sh", "-c", "chancery routes --public --format json --envoy none "+input)
		process.Dir, process.Env = shell.Dir, shell.Env
		text, exit := process.Output() // Some guides have deliberate errors.
		var list inventory.Report
		covers := func(r inventory.Route) bool {
			hasPath := strings.HasPrefix(address.Path, r.Path) || slices.Contains(r.Match, "regex")
			return hasPath && hostname.Covers(r.Host, address.Hostname())
		}
		if json.Unmarshal(text, &list) != nil || !slices.ContainsFunc(list.Routes, covers) {
			t.Errorf("%s reaches the backend, but is not public (%v):\n%s", command, exit, text)
		}
	}
}

// BenchmarkRoutes compares the CPU time of routes with that of check, for 10,000 routes and without Envoy.
func BenchmarkRoutes(b *testing.B) {
	for _, shape := range shapes.All() {
		b.Run(shape.String(), func(b *testing.B) {
			b.Chdir(b.TempDir())
			writeTexts(b, fileTexts{"in.yaml": shape.Manifests(2500)})
			var routes, check float64
			for b.Loop() {
				routes += cpuSecondsToExit(b, 0, "routes", "in.yaml")
				check += cpuSecondsToExit(b, 0, "check", "in.yaml")
			}
			b.ReportMetric(routes/check, "x-check")
		})
	}
}
