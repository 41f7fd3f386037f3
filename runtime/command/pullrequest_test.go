package command

import (
	"regexp"
	"strings"
	"testing"
)

const slowRule = "package chancery.route.slow\ndeny contains \"too slow\" if input.route.timeout_ms > 30000\n"

func slowMapping(namespace, name string) string {
	return yamlObject(emissaryV3, "Mapping", "namespace: "+namespace+", name: "+name,
		"spec: {hostname: shop.example.com, prefix: /"+name+"/, service: web, timeout_ms: 60000}")
}

func TestBaselineExcusesOnlyUnchangedObjects(t *testing.T) {
	slow := slowMapping("default", "old")
	for name, problem := range map[string]string{
		"denied":     slow,
		"unreadable": strings.Replace(slow, "60000", "soon", 1),
		"syntax":     strings.Replace(slow, "60000", "[", 1),
		"duplicate":  strings.Replace(slowMapping("default", "shop"), "60000", "1", 1),
		"schema":     yamlObject(gatewayV1, "HTTPRoute", "name: r", "spec: {rules: [{backendRefs: [{name: web}]}]}"),
	} {
		t.Run(name, func(t *testing.T) {
			enterRepository(t, "rules/slow.rego", slowRule, "base/a.yaml", working+problem,
				"moved/a.yaml", "# a comment\n\n"+working+strings.Replace(problem, "---\n", "---\n# another\n", 1),
				"edited/a.yaml", working+strings.Replace(problem, "web", "other", 1),
				"added/a.yaml", working+problem+slowMapping("default", "new"))
			const check = "check --policies rules --baseline base "
			expectCommand(t, "", "check --policies rules moved", 1)
			expectCommand(t, "", check+"--fail-on-warning moved", 0, "the baseline excuses", "changes to --policies were not checked")
			expectCommand(t, "", check+"edited", 1)
			expectCommand(t, "", check+"added", 1, "1 error", "Mapping/default/new")
			if out := expectCommand(t, "", "diff --policies rules base moved", 1); strings.Contains(out, "new: ") || strings.Contains(out, "resolved: ") {
				t.Errorf("diff reports an unchanged diagnostic:\n%s", out)
			}
		})
	}
}

func TestBaselineDoesNotExcuseNewOrBrokenRules(t *testing.T) {
	routes := working + slowMapping("default", "old")
	enterRepository(t, "rules/slow.rego", slowRule, "renamed.yaml", routes, "base/a.yaml", routes, "base/rules/slow.rego", "\n\n"+slowRule,
		"empty/.keep", "", "broken/slow.rego", slowRule+"deny contains")
	expectCommand(t, "", "check --policies rules --baseline base --baseline-policies base/rules .", 0)
	expectCommand(t, "", "check --policies rules --baseline base --baseline-policies empty .", 1, "too slow")
	expectCommand(t, "", "check --policies broken --baseline base .", 3)
	expectCommand(t, "", "check --baseline-policies rules .", 2, "requires --baseline")
	expectCommand(t, "", "check --baseline none .", 2)
}

//test:race
func TestDiffOfOneRouteIsShort(t *testing.T) {
	platform := working + yamlObject(gatewayV1, "GatewayClass", "name: vendor", "spec: {controllerName: example.com/other}") +
		vendorGateway("lan") + vendorGateway("public") + yamlObject("v1", "Service", "name: web", "spec: {clusterIP: 10.0.0.1, ports: [{port: 80}]}") +
		yamlObject("apps/v1", "Deployment", "name: a", "spec: {}")
	route := func(gateway string) string {
		return yamlObject(gatewayV1, "HTTPRoute", "name: r", "spec: {parentRefs: [{name: "+gateway+"}], hostnames: [a.test, b.test], rules: "+
			"[{backendRefs: [{name: web, port: 80}], matches: [{path: {value: /a}}, {path: {value: /b}}, {path: {value: /c}}, {method: PUT}, {method: POST}]}]}")
	}
	host := yamlObject(emissaryV3, "Host", "name: h", "spec: {hostname: c.test, requestPolicy: {insecure: {action: Route}}}") +
		yamlObject(emissaryV3, "Mapping", "name: m", "spec: {hostname: c.test, prefix: /, service: web}")
	var repository []string
	for dir, text := range map[string]string{"base": "", "added": route("lan") + yamlObject("apps/v1", "Deployment", "name: b", "spec: {}"), "moved": route("public"), "host": host} {
		repository = append(repository, dir+"/all.yaml", platform+text,
			dir+"/chart/Chart.yaml", "name: c", dir+"/chart/templates/j.yaml", yamlObject("batch/v1", "Job", "name: j", "spec:\n  parallelism: {{ .Values.n }}"))
	}
	enterRepository(t, repository...)
	for _, c := range []struct {
		arguments     string
		exit          int
		outcome, once string
	}{
		{"base added", 0, "Routing changes.", "HTTPRoute/default/r on Gateway/default/lan"},
		{"added moved", 0, "Routing changes.", "moves from Gateway/default/lan to Gateway/default/public"},
		{"base host", 0, "Routing changes.", "c.test (prefix /)"},
		{"--format markdown base added", 0, "**Routing changes.**", "\n    routes\n"},
		{"--access base added", 1, "Access widens (changes: 1).", "exposed:"},
		{"--access added moved", 1, "Access widens (changes: 1).", "served by Gateway/default/public"},
		{"--access base host", 1, "Access widens (changes: 1).", "exposed:"},
		{"--access --format markdown base added", 1, "**Access widens", "| exposed |"},
	} {
		out := expectCommand(t, "", "diff --adopt-gateway-classes vendor "+c.arguments, c.exit, "1 unchanged part")
		noise := regexp.MustCompile(`resolved|Chart.yaml|/ambassador/`).FindString(out)
		if !strings.HasPrefix(out, c.outcome) || strings.Count(out, c.once) != 1 || strings.Count(out, "\n") > 16 || noise != "" {
			t.Errorf("%s: want %q first, %q once, no %q and at most 16 lines:\n%s", c.arguments, c.outcome, c.once, noise, out)
		}
	}
	expectCommand(t, "", "diff --access --publish-diagnostics base host", 1, "c.test/ambassador/v0/ ")
	expectCommand(t, "", "diff --access --format json base host", 1, "Chart.yaml")
}

func TestDiffResolvesOnlyFixedDiagnostics(t *testing.T) {
	enterRepository(t, "old/a.yaml", working+brokenMapping, "fixed/a.yaml", working, "masked/a.yaml", working+brokenMapping+"  timeout_ms: soon\n")
	expectCommand(t, "", "diff old fixed", 0, "resolved: old/a.yaml")
	if out := expectCommand(t, "", "diff old masked", 1, "new: masked/a.yaml"); strings.Contains(out, "resolved") {
		t.Errorf("a masked error counts as resolved:\n%s", out)
	}
}

func TestBaselineDoesNotExcuseStricterEnforcement(t *testing.T) {
	routes := working + slowMapping("default", "old")
	policy := func(onDeny string) string {
		return yamlObject("chancery.dev/v1alpha1", "Policy", "name: slow", "spec: {package: chancery.route.slow"+onDeny+"}")
	}
	enterRepository(t, "rules/slow.rego", slowRule, "base/a.yaml", routes+policy(", onDeny: report"), "head/a.yaml", routes+policy(""))
	expectCommand(t, "", "check --policies rules --baseline base base", 0)
	expectCommand(t, "", "check --policies rules --baseline base head", 1, "too slow")
}

func TestAccessDiffFailsWithoutRegoOfPolicy(t *testing.T) {
	const v1alpha1 = "chancery.dev/v1alpha1"
	routes := working + yamlObject(v1alpha1, "Policy", "name: slow", "spec: {package: chancery.route.slow}")
	guard := yamlObject(v1alpha1, "RoutePolicy", "name: office", "spec: {targetRefs: [{group: getambassador.io, kind: Mapping, name: shop}], ipAllow: [192.0.2.1]}")
	enterRepository(t, "rules/slow.rego", slowRule, "base/a.yaml", routes+guard, "head/a.yaml", routes)
	expectCommand(t, "", "diff --access base head", 1, "may widen", "load its Rego with --policies")
	expectCommand(t, "", "diff --access --policies rules base head", 1, "Access widens")
	expectCommand(t, "", "diff --access base base", 0)
}
