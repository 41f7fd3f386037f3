package endtoend

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// guardSample is a guard that rejects or counts an anonymous GET /metrics from outside 192.0.2.0/24, with its expected facts.
type guardSample struct {
	value string
	// onlyLimits is set if the guard protects no content.
	onlyLimits bool
	// widerScope is set if the guard covers only /metrics. It also covers /other, in a field with a typo.
	widerScope string
	// listed and addresses are the guard's cells in the route list.
	listed, addresses string
	// lenient is a field with which the guard admits some requests without credentials.
	lenient string
	// input is the list in Rego's input.route that has the guard, unless that is "guards".
	input string
	// needs counts the guard's servers, Secrets and identity headers.
	needs [3]int
}

var guardSamples = map[string]guardSample{
	"ipAllow": {value: "[192.0.2.0/24]", listed: "public [addresses]", addresses: "allow 192.0.2.0/24"},
	"ipDeny":  {value: "[203.0.113.0/24]", listed: "public [addresses]", addresses: "deny 203.0.113.0/24"},
	"restrictedPaths": {
		value: "{prefixes: [/metrics], ipAllow: [192.0.2.0/24]}", widerScope: "{prefixs: [/metrics, /other], ipAllow: [192.0.2.0/24]}",
		listed: "public [restrictedPaths]", addresses: "/metrics only for 192.0.2.0/24", input: "restricted_paths",
	},
	"authorization": {
		value:  "{allow: [{addresses: [192.0.2.0/24]}], deny: [{addresses: [192.0.2.9]}]}",
		listed: "public [authorization]", addresses: "a rule allows 192.0.2.0/24; a rule denies 192.0.2.9/32",
	},
	"jwt": {
		value:  "{providers: [{issuer: a, remoteJwks: {url: 'http://127.0.0.1:1'}, claimsToHeaders: [{claim: sub, header: x-user}]}]}",
		listed: "authenticated [jwt]", lenient: "optional: true", needs: [3]int{1, 0, 1},
	},
	"oidc": {
		value:  "{authorizationUrl: 'https://id.test/a', token: {url: 'https://127.0.0.1:1/t'}, clientId: a, clientSecretRef: {name: credentials}}",
		listed: "authenticated [oidc]", needs: [3]int{1, 1, 0},
	},
	"apiKey":    {value: "{secretRef: {name: credentials}, clientHeader: x-user}", listed: "authenticated [apiKey]", needs: [3]int{0, 1, 1}},
	"basicAuth": {value: "{secretRef: {name: credentials}, userHeader: x-user}", listed: "authenticated [basicAuth]", needs: [3]int{0, 1, 1}},
	"externalAuth": {
		value:  "{http: {url: 'http://127.0.0.1:1'}, responseHeaders: [x-user]}",
		listed: "authenticated [externalAuth]", lenient: "failOpen: true", needs: [3]int{1, 0, 1},
	},
	"localRateLimit":  {value: "{requests: 1, unit: Second}", onlyLimits: true, listed: "public [localRateLimit]", input: "rate_limit.local"},
	"globalRateLimit": {value: "{descriptors: [{entries: [{key: k, value: a}]}]}", onlyLimits: true, listed: "public [globalRateLimit]", input: "rate_limit.descriptors"},
}

// TestEveryGuardHasItsEffects takes each guard through the code that reads its ir.Traits and its entry in v1alpha1.Fields.
func TestEveryGuardHasItsEffects(t *testing.T) {
	t.Parallel()
	open := manifests{"fixed": join(
		"{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: ours}, spec: {controllerName: chancery.dev/gateway-controller}}\n",
		v1Object("Gateway", "edge", "gatewayClassName: ours, listeners: [{name: http, port: 8081, protocol: HTTP}]"),
		service("web", &backend{port: 1}), guardSecret(guardKey), defaultsMap(limitServer, "")),
		"route": gatewayRoute("HTTPRoute", "site", "", "http", "hostnames: [a.test]", "rules: [{"+toWeb+"}]")}
	for _, name := range v1alpha1.FieldNames(v1alpha1.ClassGuard) {
		sample, found := guardSamples[name]
		if !found {
			t.Fatalf("%s has no entry in guardSamples", name)
		}
		g := sampledGuard{guardSample: sample, name: name, open: open}
		g.guarded = g.with(name + ": " + g.value)
		t.Run(name+"/lost target", g.testLostTarget)
		t.Run(name+"/address check", g.testAddressCheck)
		t.Run(name+"/route list", g.testRouteList)
		t.Run(name+"/fallback", g.testFallback)
		t.Run(name+"/comparison", g.testComparison)
		t.Run(name+"/prediction", g.testPrediction)
		t.Run(name+"/shared host", g.testSharedHost)
		t.Run(name+"/guardrail", g.testGuardrail)
		t.Run(name+"/needs", g.testNeeds)
	}
}

// sampledGuard has a site without and with the guard.
type sampledGuard struct {
	guardSample
	name          string
	open, guarded manifests
}

func (g sampledGuard) with(fields ...string) manifests {
	return g.open.with("policy", policyOn("p", "HTTPRoute/site", fields...))
}

func (g sampledGuard) protectsAllPaths() bool { return !g.onlyLimits && g.widerScope == "" }

// expectClosed checks whether a path gets 503 after the versions.
func expectClosed(t *testing.T, path string, want bool, versions ...manifests) {
	t.Helper()
	r := evaluateVersions(t, versions...)
	if got := treatment(t, r.Effective(), "a.test:8081"+path); (got == "503") != want {
		t.Errorf("%s gets %q; want it closed: %t\n%v", path, got, want, r.Diagnostics)
	}
}

// runOn runs a command line on the versions, without Envoy.
func runOn(t *testing.T, line string, versions ...manifests) (code int, stdout, stderr string) {
	args := strings.Fields(line + " --envoy none --namespace app")
	for _, m := range versions {
		args = append(args, tempFile(t, "site.yaml", m.String()))
	}
	return runCommand(t, args...)
}

func (g sampledGuard) testLostTarget(t *testing.T) {
	renamed := g.guarded.edited(t, "route", "name: site", "name: v2")
	expectClosed(t, "/metrics", !g.onlyLimits, g.guarded, renamed)
	expectClosed(t, "/other", g.protectsAllPaths(), g.guarded, renamed)
}

// Without valid trusted proxies, a proxy's address would count as the client's.
func (g sampledGuard) testAddressCheck(t *testing.T) {
	expectClosed(t, "/metrics", g.addresses != "", g.guarded.with("proxies", object("Module", "ambassador", "config: {trusted_proxies: [x]}")))
}

func (g sampledGuard) testRouteList(t *testing.T) {
	_, out, errs := runOn(t, "routes --format json", g.guarded)
	var list struct {
		Routes []struct {
			Access            string
			Guards, Addresses []string
		}
	}
	if err := json.Unmarshal([]byte(out), &list); err != nil || len(list.Routes) != 1 {
		t.Fatal(err, out, errs)
	}
	if r := list.Routes[0]; fmt.Sprint(r.Access, " ", r.Guards) != g.listed || strings.Join(r.Addresses, "; ") != g.addresses {
		t.Errorf("got %+v\n%s", r, errs)
	}
	if g.lenient == "" {
		return
	}
	lenient := g.with(g.name + ": {" + g.lenient + ", " + g.value[1:])
	if code, out, errs := runOn(t, "routes --public", lenient); code != 0 || !strings.Contains(out, g.name+" (") {
		t.Errorf("with %s, the route is not public\n%s%s", g.lenient, out, errs)
	}
}

// A typo keeps the previous version, unless that is more open than the edit.
func (g sampledGuard) testFallback(t *testing.T) {
	misspelled := g.with(g.name[:1] + g.name + ": " + g.value)
	expectClosed(t, "/metrics", false, g.guarded, misspelled)
	expectClosed(t, "/metrics", true, g.with("retry: {}"), misspelled)
	if g.widerScope != "" {
		expectClosed(t, "/other", true, g.guarded, g.with(g.name+": "+g.widerScope))
		expectClosed(t, "/other", true, g.guarded, g.with(g.name+": "+g.value, "ipAlow: [192.0.2.0/24]"))
	}
}

func (g sampledGuard) testComparison(t *testing.T) {
	for want, next := range []manifests{g.guarded, g.open} {
		if code, out, errs := runOn(t, "diff --access", g.guarded, next); code != want {
			t.Errorf("exit %d, want %d\n%s%s", code, want, out, errs)
		}
	}
}

func (g sampledGuard) testPrediction(t *testing.T) {
	outcome := func(isRejected bool) string {
		return map[bool]string{true: "1 failed", false: "1 of 1 test passed"}[isRejected]
	}
	withoutAddress := outcome(!g.onlyLimits)
	if g.addresses != "" {
		withoutAddress = "1 undecided"
	}
	for request, want := range map[string]string{
		"url: 'http://a.test:8081/metrics', clientAddress: 203.0.113.1": outcome(!g.onlyLimits),
		"url: 'http://a.test:8081/other', clientAddress: 203.0.113.1":   outcome(g.protectsAllPaths()),
		"url: 'http://a.test:8081/metrics'":                             withoutAddress,
	} {
		tests := tempFile(t, "tests.yaml", "tests: [{name: a, request: {"+request+"}, expect: {backend: 'web.app:80'}}]")
		if _, out, errs := runOn(t, "test --tests "+tests, g.guarded); !strings.Contains(out+errs, want) {
			t.Errorf("%s: want %s\n%s%s", request, want, out, errs)
		}
	}
}

// A rule without a method match inherits the guard.
func (g sampledGuard) testSharedHost(t *testing.T) {
	for matches, want := range map[string]bool{"": false, "matches: [{method: {service: other}}], ": g.protectsAllPaths()} {
		calls := gatewayRoute("GRPCRoute", "calls", "", "http", "hostnames: [a.test]", "rules: [{"+matches+toWeb+"}]")
		got := fmt.Sprint(evaluateVersions(t, g.guarded.with("calls", calls)).Diagnostics)
		if strings.Contains(got, "CH-ATTACH-710") != want {
			t.Errorf("%swant a warning: %t\n%s", matches, want, got)
		}
	}
}

// The webhook admits a route before its RoutePolicy only if the denial states what is missing.
func (g sampledGuard) testGuardrail(t *testing.T) {
	rule := fmt.Sprintf("package chancery.route.needed\ndeny contains `no` if count(input.route.%s) == 0", cmp.Or(g.input, "guards"))
	policy := document("chancery.dev/v1alpha1", "Policy", "app/needed", "", fmt.Sprintf("rego: %q", rule))
	want := snapshot.MissingGuard
	if g.onlyLimits {
		want = snapshot.MissingSetting
	}
	for i, m := range []manifests{g.open, g.guarded} {
		got := evaluateVersions(t, m.with("guardrail", policy)).Diagnostics
		if slices.ContainsFunc(got, func(d snapshot.Diagnostic) bool { return d.Missing == want }) != (i == 0) {
			t.Errorf("with %d guards, got %v", i, got)
		}
	}
}

func (g sampledGuard) testNeeds(t *testing.T) {
	var got ir.Traits
	policy := snapshot.Ref{Group: "chancery.dev", Kind: "RoutePolicy", Namespace: "app", Name: "p"}
	for _, guard := range evaluateVersions(t, g.guarded).Intermediate.Compiler.RoutePolicy(policy).Guards {
		got = guard.Feature.Traits()
	}
	if needs := [3]int{len(got.Services), len(got.Secrets), len(got.IdentityHeaders)}; needs != g.needs {
		t.Errorf("got %v, want %v", needs, g.needs)
	}
}
