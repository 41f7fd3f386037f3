package policies_test

import (
	"slices"
	"strings"
	"testing"
)

// TestMisspelledNames: a likely typo in METADATA or match.kinds is reported, because a policy that matches nothing, or is not
// enforced as intended, looks like one without violations. Custom names are not reported.
func TestMisspelledNames(t *testing.T) {
	head := func(custom string) string {
		return "# METADATA\n# custom:\n#   " + custom + "\npackage chancery.admission.p\n\ndeny contains \"x\"\n"
	}
	object := func(kinds string) string {
		return "---\napiVersion: chancery.dev/v1alpha1\nkind: Policy\nmetadata: {name: p, namespace: platform}\nspec: {package: chancery.admission.p, match: {kinds: " + kinds + "}}\n"
	}
	for name, c := range map[string]struct{ custom, manifest, code, wantMessage string }{
		"kind":               {"match: {kinds: [Maping]}", "", "CH-POLICY-036", `unknown kind "Maping"`},
		"case of a kind":     {"match: {kinds: [Host, mapping]}", "", "CH-POLICY-036", `unknown kind "mapping"`},
		"kind in an object":  {"severity: low", object("[Maping]"), "CH-POLICY-036", `did you mean "Mapping"?`},
		"own kind":           {"match: {kinds: [Greeting, Greeting.example.com, Maping.example.com]}", "", "", ""},
		"field":              {"enforcment: dryrun", "", "CH-POLICY-033", `unknown field custom.enforcment; did you mean "enforcement"?`},
		"field in camels":    {"on_deny: keepLastGood", "", "CH-POLICY-033", `did you mean "onDeny"?`},
		"field of one's own": {"ticket: 12", "", "", ""},
	} {
		_, found := admitter(rules("p.rego", head(c.custom))).Admit(snapshotOf(t, c.manifest))
		output := lines(found)
		for _, d := range found {
			output += d.Help + "\n"
		}
		unexpected := c.code == "" && (strings.Contains(output, "CH-POLICY-033") || strings.Contains(output, "CH-POLICY-036"))
		missing := c.code != "" && (!slices.Contains(codes(found), c.code) || !strings.Contains(output, c.wantMessage))
		if unexpected || missing {
			t.Errorf("%s: want %s %s\n%s", name, c.code, c.wantMessage, output)
		}
	}
}
