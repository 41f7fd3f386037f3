package policies_test

import (
	"strings"
	"testing"
)

func TestSharedPackageGetsAWarningForAFieldOfNoInput(t *testing.T) {
	t.Parallel()
	const (
		route    = "package chancery.route.p\ndeny contains \"no\" if data.chancery.lib.l.matches"
		anyKind  = "package chancery.admission.p\ndeny contains \"no\" if data.chancery.lib.l.matches"
		mappings = "# METADATA\n# custom: {match: {kinds: [Mapping]}}\n" + anyKind
		services = "# METADATA\n# custom: {match: {kinds: [Service]}}\n" + anyKind
		unused   = "package chancery.route.p\ndeny contains \"no\" if false"
	)
	for _, c := range []struct{ policy, condition, field string }{
		{route, "input.route.parent", "parent"},
		{route, "input.rout.parents", "rout"},
		{route, "{ some p in input.route.parents; p.gatway }", "gatway"},
		{route, "input.host.tsl", "tsl"},
		{unused, "input.route.parent", "parent"},
		{mappings, "input.object.spec.prefx", "prefx"},
		{anyKind, "input.object.metadata.lables", "lables"},

		{route, "{ input.route.parents; input.host.tls; input.claims; input.old.spec.any; input.parameters.any }", ""},
		{mappings, "{ input.object.spec.prefix; input.object.spec.rules[_].backendRefs; input.object.spec.rules[_].http }", ""},
		{services, "input.object.spec.type", ""},
		{anyKind, "input.object.spec.type", ""},
		{route + ` with input as {"own": 1}`, "input.own", ""},
	} {
		_, found := admitter(rules("p.rego", c.policy, "l.rego", "package chancery.lib.l\nmatches if "+c.condition)).Admit(snapshotOf(t, twoTenants))
		got := lines(found)
		warns := len(found) == 1 && strings.Contains(got, "warning CH-POLICY-037") && strings.Contains(got, `field "`+c.field+`"`)
		if warns != (c.field != "") || len(found) > 1 {
			t.Errorf("%s\nwith %s: got %q, want a warning about %q", c.policy, c.condition, got, c.field)
		}
	}
}

func TestMetadataCanNameAnExportedSchema(t *testing.T) {
	t.Parallel()
	metadata := func(binding string) string { return "# METADATA\n# schemas:\n# - " + binding + "\n" }
	const route, slow = "package chancery.route.p\n", `deny contains "slow" if input.route.timeout_ms > 1`
	for _, c := range []struct{ rego, want string }{
		{metadata("input: schema.route") + route + slow, ""},
		{metadata("input: schema.schemas.route") + route + slow, ""},
		{route + metadata("input: schema.route") + slow, ""},
		{metadata("input: schema.host") + "package chancery.host.p\ndeny contains 1 if input.host.tls", ""},
		{metadata("input: schema.input") + "package chancery.admission.p\ndeny contains 1 if input.object.spec.port == 1", ""},
		{metadata("data.chancery.index: schema.index") + route + `deny contains "x" if data.chancery.index.services.a`, ""},
		{metadata("input: schema.route") + route + `deny contains "slow" if input.route.timeout`, "undefined ref: input.route.timeout"},
		{metadata("input: schema.routes") + route + slow, "name one of schema.host, schema.index"},
	} {
		_, found := admitter(rules("p.rego", c.rego)).Admit(snapshotOf(t, twoTenants))
		if got := lines(found); !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s\ngot %q, want %q", c.rego, got, c.want)
		}
	}
}

func TestFieldsOfTheOldObjectAreTypeChecked(t *testing.T) {
	t.Parallel()
	const header = "# METADATA\n# custom: {match: {kinds: [Mapping]}}\npackage chancery.admission."
	// This policy has the same kinds, and does not read the old object.
	const other = header + "other\ndeny contains 1 if input.object.spec.weight == 1"
	for _, rego := range []string{
		`deny contains 1 if input.old.spec.prefx`,
		`deny contains 1 if input["old"].spec.prefx`,
		`deny contains 1 if { all := input; all.old.spec.prefx }`,
		"import input.old as before\ndeny contains 1 if before.spec.prefx",
	} {
		_, found := admitter(rules("other.rego", other, "p.rego", header+"p\n"+rego)).Admit(snapshotOf(t, twoTenants))
		if got := lines(found); !strings.Contains(got, "undefined ref") || !strings.Contains(got, "prefx") {
			t.Errorf("%s\ngot %q, want an error about prefx", rego, got)
		}
	}
}
