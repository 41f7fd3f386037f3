package policies_test

import (
	"strings"
	"testing"

	"github.com/open-policy-agent/opa/v1/ast"
)

func TestRulesWithoutEffectAreReported(t *testing.T) {
	const admission, route = "package chancery.admission.p\n", "package chancery.route.p\n"
	const deny = `deny contains "x" if `
	custom := func(fields, head string) string {
		return "# METADATA\n# custom: {" + fields + "}\n" + head + deny + "true"
	}
	atPoints := func(points string) string {
		return "# METADATA\n# custom: {points: [" + points + "]}\n" + admission + deny
	}
	for _, c := range []struct{ rego, want string }{
		{"package kubernetes.admission\n" + deny + "true", "no policy uses package kubernetes.admission"},
		{"package chancery.lib.other\nviolation contains 1", "no policy uses package"},
		{admission + deny + "true\ndeyn contains 1", "rule deyn is never evaluated"},
		{admission + deny + "true\nallow := false", "rule allow is never evaluated"},
		{admission + deny + "data.teams.shpo", "data.teams.shpo is always undefined"},
		{admission + "import data.chancery.lib.l\n" + deny + "l.strikt", "data.chancery.lib.l.strikt is always undefined"},
		{admission + deny + `data.chancery.index.services["a/b"].namspace == "a"`, `field "namspace"`},
		{admission + deny + "{ some s in data.chancery.index.services; some p in s.ports; p.number == 1 }", `field "number"`},
		{route + deny + `input.route.protocol == "HTTP"`, `never has the value "HTTP"`},
		{route + deny + `input.route.protocol in {"grpc", "HTTP"}`, `never has the value "HTTP"`},
		{route + deny + `"JWT" in input.route.auth.methods`, `never has the value "JWT"`},
		{route + deny + `input.route.guards[_].type == "ipAllow"`, `never has the value "ipAllow"`},
		{route + deny + `input.route.header_changes[_].name == "X-Foo"`, `never has the value "X-Foo"`},
		{admission + deny + `input.operation == "DELETE"`, `never has the value "DELETE"`},
		{admission + deny + `input.operation in {"CREATE", "UPDATE", "DELETE"}`, `never has the value "DELETE"`},
		{route + deny + `input.point == "serve"`, `never has the value "serve"`},
		{admission + deny + `input.point == "serve"`, `never has the value "serve"`},
		{route + deny + `input.origin.kind == "mapping"`, `never has the value "mapping"`},
		{admission + deny + `input.object.kind in ["Ingresses"]`, `never has the value "Ingresses"`},
		{route + deny + `input.route.timeout_ms > "30000"`, `comparing it with the string "30000"`},
		{"package chancery.host.p\n" + deny + `input.host.tls.min_version < 1.2`, `comparing it with the number 1.2`},
		{route + deny + `input.route.timeout_ms > input.parameters.max`, `field "max"`},
		{"# METADATA\n# custom: {defaults: {max: 1}}\n" + admission + deny + `input.parameters.mxa`, `field "mxa"`},
		{route + "g(b) if b.externl\nf(b) if g(b)\n" + deny + "{ some b in input.route.backends; f(b) }", `field "externl"`},
		{route + deny + `object.get(input.route, ["retry", "attempts"], 0) > 3`, `field "retry" does not exist, so object.get`},
		{route + deny + `object.get(object.get(input.route, "retries", {}), "atempts", 0) > 3`, `field "atempts"`},
		{route + deny + `{ some b in input.route.backends; object.get(b, "externl", false) }`, `field "externl"`},
		{admission + deny + `object.get(input, ["object", "metadata", "lables"], {}) == {}`, `field "lables"`},
		{"# METADATA\n# custom: {match: {kinds: [Mapping, Host]}}\n" + admission + deny + `object.get(input.object.spec, "timout_ms", 0) > 1`, `field "timout_ms"`},
		{route + deny + "not input.route.rate_limit", "write not input.route.rate_limit.enabled, or test"},
		{route + deny + "not input.route.ip_rules.allow", "write count(input.route.ip_rules.allow) == 0"},
		{route + "import input.route as r\n" + deny + "not r.auth", "write not r.auth.required"},
		{route + deny + "{ some b in input.route.backends; not b.service }", `write b.service == ""`},
		{route + deny + "{ guards := input.route.guards; not guards }", "write count(guards) == 0"},
		{"package chancery.host.p\n" + deny + "not input.host.parents", "write count(input.host.parents) == 0"},
		{admission + deny + "not input.tenant", `write input.tenant.name == ""`},
		{route + deny + "data.inventory.namespace.a.v1.ConfigMap.b.data.hosts", "only the ConfigMaps and keys"},
		{route + deny + "{ some n in data.inventory.namespace; n[_].Deployment }", "in a data file"},
		{route + deny + "data.inventory.namespace[_].v1.Secret", "in a data file"},
		{route + deny + "data.inventory.cluster.v1.Namespace[_].status.phase", "have no status"},
		{custom("match: {kinds: [Secret]}", admission), "policies do not receive it"},
		{custom("match: {kinds: [Deployment]}", admission), "evaluated only in files"},
		{custom("match: {kinds: [ConfigMap]}", admission), "evaluated only in files"},
		{custom("match: {kinds: [AuthService]}", route), "declares no routes"},
		{custom("match: {kinds: [Mapping]}", "package chancery.host.p\n"), "declares no hosts"},
		{custom("match: {tenants: [shpo]}", route), `Tenant "shpo" does not exist`},
		{custom("match: {namespaces: [a], excludedNamespaces: ['*']}", route), "also excluded"},
		{custom("points: [admission]", route), "not an enforcement point"},
		{"# METADATA\n# custom: {onDeny: keepLastGood}\npackage chancery.merge.p\nresolve := {}", "merge policy keeps no previous version"},
		{atPoints("compile") + `input.operation == "UPDATE"`, "needs an UPDATE"},
		{atPoints("compile, audit") + `count(input.old.metadata.labels) > 1`, "needs an UPDATE"},

		{atPoints("compile, cli") + `input.operation == "UPDATE"`, ""},
		{atPoints("compile") + `{ input.operation in {"CREATE", "UPDATE"}; not input.old }`, ""},
		{atPoints("compile") + `count([l | some l in input.old.metadata.labels]) == 0`, ""},
		{route + deny + `object.get(input.route, ["retries", "attempts"], 0) > object.get(input.parameters, "max", 3)`, ""},
		{route + deny + `object.get(input.route, ["backends", 0, "service"], "") == object.get(input.origin.labels, "a", "")`, ""},
		{route + deny + `object.get(object.get(input.route, "retries", {"off": true}), "off", false)`, ""},
		{admission + deny + `object.get(input.object, ["spec", "clusterIP"], "") == object.get(input, ["old", "spec", "any"], "")`, ""},
		{route + deny + `input.point == "audit"`, ""},
		{admission + deny + `input.point == "audit"`, ""},
		{route + deny + "{ not input.route.retries.on; not input.route.auth.required; not input.route.guards[0]; not input.origin.labels.a }", ""},
		{"# METADATA\n# custom: {inputs: [route, host]}\n" + route + deny + "not input.route", ""},
		{route + deny + "not input.route.auth with input as {}", ""},
		{route + deny + "{ data.inventory.namespace[_][_].Ingress[_].spec; data.inventory.cluster[_][_][_].metadata }", ""},
		{admission + deny + "count(violation) > 0\nviolation contains 1", ""},
		{admission + deny + "{ data.teams.shop; data.chancery.lib.l.strict; data.teams[_] }", ""},
		{admission + deny + `data.chancery.index.services["a/b"].labels.any == "a"`, ""},
		{route + deny + `{ input.origin.kind in {"Mapping", "UDPMapping", "Page"}; input.route.guards[_].type == "jwt"; input.route.timeout_ms > 1 }`, ""},
		{route + deny + `{ input.route.header_changes[_].value == "X"; input.route.match.query[_].name == "X" }`, ""},
		{"# METADATA\n# custom: {defaults: {max: 1}}\n" + route + deny + `input.parameters.max`, ""},
		{"# METADATA\n# custom: {parameters: {type: object, properties: {max: {type: number}}}}\n" + route + deny + `input.parameters.max`, ""},
		{route + "big if input.parameters.max\n" + deny + "big with input.parameters.max as 1", ""},
		{route + "f(x) if x.external\nf(x) if x.fail_open\n" + deny + "{ f(input.route.backends[_]); f(input.route.guards[_]) }", ""},
		{route + "f(x) if x.other\n" + deny + `{ f(input.route.auth); f({"other": true}) }`, ""},
		{custom("match: {kinds: [Greeting, Ingress], tenants: [shop]}", route), ""},
	} {
		supply := rules("p.rego", c.rego, "l.rego", "package chancery.lib.l\nstrict := true")
		supply.Data = ast.MustParseTerm(`{"teams": {"shop": true}}`).Value.(ast.Object)
		_, found := admitter(supply).Admit(snapshotOf(t, twoTenants))
		got := lines(found)
		hasWarning := len(found) == 1 && strings.Contains(got, "warning CH-POLICY-037") && strings.Contains(got, c.want)
		unexpected := c.want == "" && got != ""
		missing := c.want != "" && !hasWarning
		if unexpected || missing {
			t.Errorf("%s\ngot %q, want %q", c.rego, got, c.want)
		}
	}
	if _, found := admitter(fullLibrary()).Admit(snapshotOf(t, "")); len(found) > 0 {
		t.Errorf("the library has diagnostics:\n%s", lines(found))
	}
}

func TestWebhookOnlyMutationWarnsUnlessItTestsForStoredKinds(t *testing.T) {
	const header = "# METADATA\n# custom: {points: [webhook], writes: [metadata.labels]}\npackage chancery.admission.p\n"
	const mutate = `mutate contains {"op": "default", "path": "metadata.labels.a", "value": "b"} if `
	const isMapping = `input.object.kind == "Mapping"`
	for condition, warns := range map[string]bool{
		isMapping:                    false,
		`"Host" = input.object.kind`: false,
		`{ input.object.metadata.name == "a"; input.object.kind in {"Mapping", "RoutePolicy"} }`: false,
		"ours\ndefault ours := false\nours if " + isMapping:                                      false,
		"true":                                                  true,
		"not " + isMapping:                                      true,
		`input.object.kind != "Mapping"`:                        true,
		`input.object.kind == "HTTPRoute"`:                      true,
		`input.object.kind == "Service"`:                        true,
		isMapping + "\n" + mutate + "true":                      true,
		"ours\nours contains 1 if " + isMapping:                 true,
		`input.object.kind in ["Mapping", "Ingress"]`:           true,
		"ours\ndefault ours := true\nours if " + isMapping:      true,
		"ours\nours if input.object.spec\nours if " + isMapping: true,
	} {
		_, found := admitter(rules("p.rego", header+mutate+condition)).Admit(snapshotOf(t, ""))
		got := lines(found)
		if strings.Contains(got, "without the point compile") != warns || strings.Contains(got, "error") {
			t.Errorf("%s\ngot %q, want a warning: %t", condition, got, warns)
		}
	}
}

func TestExceptionWithoutEffectIsReported(t *testing.T) {
	for _, target := range []string{"kind: mapping", "group: getambassador.io/v3alpha1, kind: Mapping"} {
		manifest := strings.Replace(exception("platform", "slow", "one", "2027-01-01T00:00:00Z"), "kind: Mapping", target, 1)
		if _, found := admitter(rules("slow.rego", slowRule)).Admit(snapshotOf(t, manifest)); len(found) != 1 || found[0].Code.ID != "CH-POLICY-037" {
			t.Errorf("%s: %s", target, lines(found))
		}
	}
}

func TestMessageWithManyInputFieldsLoads(t *testing.T) {
	const fields = `sprintf("%v", [[r.protocol, r.hosts, r.ports, r.match, r.backends, r.timeout_ms]])`
	for _, rule := range []string{
		"deny contains " + fields + " if r := input.route",
		"deny contains msg if {\nr := input.route\nb := r.backends[0]\nknown := [b.service, object.get(r, \"action\", 0)]\nmsg := " + fields + "\n}",
		"deny contains msg if {\nr := input.route\nb := r.backends[0]\nmsg := {\"msg\": b.service, \"details\": [r.hosts, r.ports]}\n" + fields + "\n}",
		"import input.route as r\ndeny contains " + fields,
		"deny contains " + strings.ReplaceAll(fields, "r.", "input.route."),
	} {
		if _, found := admitter(rules("p.rego", "package chancery.route.p\n"+rule)).Admit(snapshotOf(t, "")); len(found) > 0 {
			t.Errorf("%s\n%s", rule, lines(found))
		}
	}
}
