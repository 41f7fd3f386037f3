package engine

import (
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

func TestNegationThatPassesAnAbsentValueIsReported(t *testing.T) {
	t.Parallel()
	const tier = "input.object.metadata.labels.tier"
	const unknownTier = `not ` + tier + ` in {"a", "b"}`
	deny := func(body string) string { return admissionHead + `deny contains "no" if { ` + body + " }\n" }
	withMeta := func(custom, text string) string { return "# METADATA\n# custom: {" + custom + "}\n" + text }
	const usesParameter = `not input.object.kind in input.parameters.kinds`
	const declared = "parameters: {type: object, properties: {kinds: {type: array}}}"
	for name, c := range map[string]struct{ text, want string }{
		"membership":         {deny(unknownTier), "121"},
		"annotation":         {deny(`not startswith(input.object.metadata.annotations["a/b"], "x")`), "121"},
		"nested call":        {deny(`not lower(` + tier + `) == "a"`), "121"},
		"computed key":       {deny(`known := {"a": true}; not known[` + tier + `]`), "121"},
		"variable":           {deny(`labels := input.object.metadata.labels; not labels.tier in {"a"}`), "121"},
		"label of a route":   {routeHead + `deny contains "no" if not input.origin.labels.tier in {"a"}`, "121"},
		"required keys":      {deny(`some key in ["a"]; not startswith(input.object.metadata.labels[key], "x")`), "121"},
		"optional parameter": {withMeta(declared, deny(usesParameter)), "121"},

		"parameter with a default": {withMeta(declared+", defaults: {kinds: [Mapping]}", deny(usesParameter)), ""},
		"version 2":                {admissionHead + "import rego.v2\n" + `deny contains "no" if ` + unknownTier, ""},
		"plain negation":           {deny("not " + tier), ""},
		"negated equality":         {deny("not " + tier + ` == "a"`), ""},
		"tested presence":          {deny(tier + "; " + unknownTier), ""},
		"rule for the absence":     {deny(unknownTier) + `deny contains "missing" if not ` + tier, ""},
		"selected by the label":    {withMeta("match: {labels: {tier: a}}", deny(unknownTier)), ""},
		"existing keys":            {deny(`some key, _ in input.object.metadata.labels; not startswith(input.object.metadata.labels[key], "x")`), ""},
		"default value":            {deny(`not object.get(input.object, ["metadata", "labels", "tier"], "") in {"a"}`), ""},

		"present field in version 2": {routeHead + "import rego.v2\n" + `deny contains "no" if not input.route.rate_limit`, "037"},
	} {
		t.Run(name, func(t *testing.T) {
			var got []string
			for _, d := range loadValid(t, regoFiles(c.text)).Unreachable(func(string, []string) bool { return true }) {
				got = append(got, strings.TrimPrefix(d.Code.ID, "CH-POLICY-"))
			}
			testenv.Same(t, "warnings", strings.Join(got, " "), c.want)
		})
	}
}
