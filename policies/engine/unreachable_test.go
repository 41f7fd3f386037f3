package engine

import (
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/policies/schema"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

func TestUnreachableReportsOnlyRulesWithoutEffect(t *testing.T) {
	t.Parallel()
	const callsShared = `deny contains "no" if data.chancery.lib.l.a`
	const shared = "package chancery.lib.l\n"
	const severity = routeHead + "# METADATA\n# custom: {severity: high}\n"
	generated := func(texts ...string) []Module {
		modules := regoFiles(texts...)
		modules[0].Generated = true
		return modules
	}
	matching := func(kind string) string {
		return "# METADATA\n# custom: {match: {kinds: [" + kind + "]}}\n" + admissionHead
	}
	for name, c := range map[string]struct {
		modules []Module
		want    string
	}{
		"option outside custom": {regoFiles("# METADATA\n# enforcement: warn\n" + routeHead + denyAll), "METADATA: enforcement has no effect outside custom"},
		"option on a rule":      {regoFiles(severity + denyAll), "METADATA: severity has no effect on a rule"},
		"option on a document": {
			regoFiles(routeHead + "# METADATA\n# scope: document\n# custom: {onDeny: report}\n" + denyAll), "METADATA: onDeny has no effect on a rule",
		},
		"rule that reads its severity": {regoFiles(severity + "deny contains rego.metadata.rule().custom.severity"), ""},
		"negation of an unknown value": {regoFiles(routeHead + `deny contains "no" if { flag := data.company.flag; not flag }`), ""},
		"lower-case header":            {regoFiles(routeHead + `deny contains "no" if input.route.header_changes[_].name == "x-user"`), ""},
		"computed key of data":         {regoFiles(routeHead + `deny contains "no" if data[input.point].closed`), ""},
		"unused set named like deny": {
			regoFiles("package company\ndeny_root contains 1"), "rule deny_root is never evaluated, because no policy uses package company",
		},
		"misspelled key in shared code": {
			regoFiles(routeHead+callsShared, shared+`a if object.get(input.route, "timeout_m", 0) > 1`),
			`field "timeout_m" does not exist, so object.get always returns its default`,
		},
		"package main for a route policy": {regoFiles(routeHead+`deny contains "no" if data.main.a`, "package main\na if input.route.cleartext"), ""},
		"route in a conftest rule": {
			generated(admissionHead+`deny contains "no" if data.main.a with input as input.object`, "package main\na if input.route.cleartext"),
			`field "route" does not exist, so the reference is always undefined`,
		},
		"own input of a template":     {generated(admissionHead+callsShared, shared+"a if input.review.object"), ""},
		"generated rule":              {generated(admissionHead + `deny contains "no" if input.operation == "DELETE"`), ""},
		"known kind in another group": {regoFiles(matching("Gateway.networking.istio.io")+callsShared, shared+"a if input.object.spec.servers"), ""},
		"field that no known kind has": {
			regoFiles(matching("Gateway.gateway.networking.k8s.io")+callsShared, shared+"a if input.object.spec.servers"),
			`field "servers" does not exist, so the reference is always undefined`,
		},
	} {
		t.Run(name, func(t *testing.T) {
			var got []string
			for _, d := range loadValid(t, c.modules).Unreachable(func(string, []string) bool { return true }) {
				got = append(got, d.Message)
			}
			testenv.Same(t, "warnings", strings.Join(got, "\n"), c.want)
		})
	}
}

func TestFieldThatIsAListInOnlyOneKindAllowsAnything(t *testing.T) {
	t.Parallel()
	text := schema.Schema{"type": "string"}
	if got := eitherSchema(schema.Schema{"items": text}, text); len(got) > 0 {
		t.Errorf("got %v, want an empty schema", got)
	}
}
