package command

import (
	"fmt"
	"strings"
	"testing"
)

//test:race
func TestEnforcedRulesReadTheirMetadata(t *testing.T) {
	const route, titled = "package chancery.route.p\n", "# METADATA\n# title: first\n"
	const denyTitle = "deny contains sprintf(\"<%s>\", [object.get(rego.metadata.rule(), \"title\", \"none\")]) if true\n"
	for name, c := range map[string]struct {
		rego string
		want []string
	}{
		"each rule its own": {route + titled + denyTitle + denyTitle + "# METADATA\n# title: third\n" + denyTitle, []string{"<first>", "<none>", "<third>"}},
		"document scope": {route + titled + "# scope: document\n" + denyTitle + "deny contains rego.metadata.chain()[1].annotations.title if true",
			[]string{"<none>", "error: first"}},
		"warn": {route + titled + "warn contains rego.metadata.rule().title if true", []string{"warning: first"}},
		"mutate": {"# METADATA\n# custom: {writes: [metadata.labels]}\npackage chancery.admission.p\n" + titled +
			`mutate contains {"op": "set", "path": "metadata.labels.a", "value": rego.metadata.rule().title} if true` +
			"\ndeny contains input.object.metadata.labels.a if true", []string{"error: first"}},
		"resolve": {"package chancery.merge.p\n" + titled +
			`resolve := {"reject": [{"id": c.id, "msg": upper(rego.metadata.rule().title)}]} if { some c in input.claims; c.age == 1 }`, []string{"FIRST"}},
	} {
		t.Run(name, func(t *testing.T) {
			enterRepository(t, "p.rego", c.rego, "in.yaml", everyAPI+exampleRoute("a", "", "1s")+exampleRoute("b", "", "2s"))
			_, out := runText(t, "policy", "check", "p.rego", "--from", "in.yaml")
			for _, want := range c.want {
				if !strings.Contains(out, want) {
					t.Errorf("the output lacks %q:\n%s", want, out)
				}
			}
		})
	}
}

func TestUnitTestsSeeInlineRules(t *testing.T) {
	const header, slow = "package chancery.route.p\n", "deny contains \"slow\" if {\ninput.route.timeout_ms > 5\n}\n"
	const rule, cleartext = header + slow, " contains \"clear\" if {\ninput.route.cleartext\n}\n"
	const test = "package t\nimport data.chancery.route.p\ntest_slow if p.deny == {\"slow\"} with input.route.timeout_ms as 9"
	const noFile = "package chancery.lib.none"
	policy := func(name, spec string) string {
		return yamlObject("chancery.dev/v1alpha1", "Policy", "name: "+name, "spec:\n  "+spec)
	}
	inline := func(name, rego string) string {
		return policy(name, "rego: |"+strings.ReplaceAll("\n"+rego, "\n", "\n    "))
	}
	for name, c := range map[string]struct {
		file, policies string
		exit           int
		want           string
	}{
		"tested":            {noFile, inline("a", rule), 0, "100.0 % of 1 rule"},
		"named, not run":    {noFile, inline("a", rule+"deny"+cleartext), 1, "rules/p.yaml:11: not covered"},
		"rule not named":    {noFile, inline("a", rule+"warn"+cleartext), 0, "100.0 % of 1 rule"},
		"package not named": {rule, inline("a", "package chancery.route.q\n"+slow), 0, "100.0 % of 1 rule"},
		"copy of a file":    {rule, inline("a", rule), 0, "100.0 % of 1 rule"},
		"name of a file":    {rule, inline("a", header+`deny contains "other"`), 0, "CH-POLICY-039"},
		"name of a Policy":  {noFile, inline("a", rule) + inline("b", header+`deny contains "other"`), 0, "CH-POLICY-039"},
		"shared function": {"package chancery.lib.l\nslow(r) if r.timeout_ms > 5",
			inline("a", header+`deny contains "slow" if data.chancery.lib.l.slow(input.route)`), 0, "100.0 % of 2 rules"},
		"library":           {rule, policy("a", "library: require_auth"), 0, "100.0 % of 1 rule"},
		"package elsewhere": {rule, policy("a", "package: chancery.route.absent"), 0, "100.0 % of 1 rule"},
		"invalid":           {noFile, inline("a", rule+"deny contains input.route.absent"), 3, "input.route.absent"},
	} {
		t.Run(name, func(t *testing.T) {
			enterRepository(t, "rules/p.rego", c.file, "rules/p.yaml", c.policies, "rules/p_test.rego", test)
			expectCommand(t, "", "policy test rules --threshold 100", c.exit, c.want)
		})
	}
	t.Run("covered by a manifest", func(t *testing.T) {
		enterRepository(t, "rules/p.yaml", inline("a", rule+"deny"+cleartext), "rules/p_test.rego", test,
			"base.yaml", everyAPI, "in.yaml", exampleRoute("a", "chancery.dev/expect-deny: a", "1s"))
		expectCommand(t, "", "policy test rules --from in.yaml --with base.yaml", 0, "100.0 % of 2 rules")
	})
}

func TestExampleNeedsTheNamespaceOfASelector(t *testing.T) {
	const byLabel, missing = "namespaceSelector: {matchLabels: {env: prod}}", "policy p selects by the labels of Namespace/default"
	route, namespace := exampleRoute("a", "", "1s"), yamlObject("v1", "Namespace", "name: default", "")
	orphan := strings.Replace(route, "name: gw", "name: absent", 1)
	service := yamlObject("v1", "Service", "name: other, namespace: default", "spec: {ports: [{port: 80}]}")
	for name, c := range map[string]struct {
		input, match, examples, flags string
		exit                          int
		want                          string
	}{
		"guardrail":          {"route", byLabel, route, "", 1, missing},
		"admission policy":   {"admission", byLabel, orphan, "", 1, missing},
		"Service":            {"admission", byLabel, service, "", 1, missing},
		"with the Namespace": {"admission", byLabel, orphan + namespace, "", 0, "2 of 2"},
		"other kind":         {"route", byLabel + ", kinds: [Ingress]", route, "", 0, "1 of 1"},
		"selector by name":   {"route", "namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: b}}", route, "", 0, "1 of 1"},
		"accepted":           {"route", byLabel, route + service, "--allow-unchecked HTTPRoute/default/a", 0, "1 of 2 tests passed, 1 skipped"},
	} {
		t.Run(name, func(t *testing.T) {
			rego := fmt.Sprintf("# METADATA\n# custom: {match: {%s}}\npackage chancery.%s.p\ndeny contains \"x\"", c.match, c.input)
			enterRepository(t, "p.rego", rego, "base.yaml", everyAPI, "in.yaml", c.examples)
			expectCommand(t, "", "policy test p.rego --from in.yaml --with base.yaml "+c.flags, c.exit, c.want)
		})
	}
}

func TestPassingTestsShowPrints(t *testing.T) {
	enterRepository(t, "base.yaml", everyAPI, "in.yaml", exampleRoute("a", "chancery.dev/expect-deny: p", "1s"),
		"rules/p.rego", "package chancery.route.p\ndeny contains \"x\" if print(\"timeout\", input.route.timeout_ms)",
		"rules/p_test.rego", "package t\ntest_p if data.chancery.route.p.deny with input.route.timeout_ms as 7")
	for _, format := range []string{"text", "json", "junit", "tap", "github"} {
		expectCommand(t, "", "policy test rules --from in.yaml --with base.yaml --format "+format, 0, "timeout 7", "rules/p.rego:2: timeout 1000")
	}
}

// The meter stops a huge quantity before OPA parses it. If it charged only for the text, the error would be that of OPA.
func TestUnitsAreChargedByTheirDigits(t *testing.T) {
	for call, want := range map[string]string{
		`units.parse("10m") == 0.01`:            "error: parsed",
		`units.parse_bytes("10Mi") == 10485760`: "error: parsed",
		`units.parse_bytes("1.5E")`:             "error: parsed",
		`units.parse("1e299900")`:               "CH-POLICY-044",
		`units.parse("1e-299900E")`:             "CH-POLICY-044",
		`units.parse_bytes("1e2\"99900KiB")`:    "CH-POLICY-044",
	} {
		t.Run(call, func(t *testing.T) {
			enterRepository(t, "p.rego", "package chancery.route.p\ndeny contains \"parsed\" if "+call, "in.yaml", everyAPI+exampleRoute("a", "", "1s"))
			if code, out := runText(t, "policy", "check", "p.rego", "--from", "in.yaml"); code == 0 || !strings.Contains(out, want) {
				t.Errorf("exit code %d, want a failure with %q:\n%s", code, want, out)
			}
		})
	}
}
