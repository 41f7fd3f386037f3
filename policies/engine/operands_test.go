package engine

import (
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

func TestTypeErrorsInOperandsAreWarnings(t *testing.T) {
	t.Parallel()
	const wrongCall = `endswith(input.route.hosts, "x")`
	const (
		notString = ": warning CH-POLICY-023: endswith: invalid argument(s): expected (string, string), found (array, string)"
		notNumber = ": warning CH-POLICY-023: mismatched types number and string"
	)
	for name, c := range map[string]struct {
		// body starts at line 4, and helpers follow the rule.
		body, helpers string
		want          []string
	}{
		"not":              {body: "not " + wrongCall, want: []string{"p0.rego:4" + notString}},
		"and":              {body: "true and " + wrongCall, want: []string{"p0.rego:4" + notString}},
		"both sides of or": {body: "{input.route.timeout_ms == \"0\"} or {\n" + wrongCall + "}", want: []string{"p0.rego:4" + notNumber, "p0.rego:5" + notString}},
		"local variable":   {body: "not {\nh := input.route.hosts\nendswith(h, \"x\")\n}", want: []string{"p0.rego:6" + notString}},
		"outer variable":   {body: "h := input.route.hosts\nnot endswith(h, \"x\")", want: []string{"p0.rego:5" + notString}},
		"comprehension":    {body: "count([1 | not " + wrongCall + "]) > 0", want: []string{"p0.rego:4" + notString}},
		"every":            {body: "every p in input.route.ports {\nnot p == \"443\"\n}", want: []string{"p0.rego:5" + notNumber}},
		"function":         {body: "f(1)", helpers: "f(_) if not " + wrongCall, want: []string{"p0.rego:6" + notString}},
		"else":             {body: "a", helpers: "a if false\nelse if not " + wrongCall, want: []string{"p0.rego:7" + notString}},
		"long chain":       {body: strings.Repeat("false or ", 60) + wrongCall, want: []string{"p0.rego:4" + notString}},
		"deep blocks": {
			body: strings.Repeat("not {true; ", 40) + wrongCall + strings.Repeat("}", 40), want: []string{"p0.rego:4" + notString},
		},

		"parameter of two types":    {body: "f(1)", helpers: `f(x) if x == 1 or x == "one"`},
		"type guard":                {body: "f(1)", helpers: "f(x) if {\nnot startswith(x, \"a\")\nnot x.name == 1\n}"},
		"one name in two operands":  {body: `{x = 1; x > 0} or {x = "a"; startswith(x, "a")}`},
		"rule with two definitions": {body: `not a == "x"`, helpers: "a := 1 if not input.route.cleartext\na := \"x\" if input.route.cleartext"},
		"replaced value":            {body: `not a == "x" with a as "x"`, helpers: "a := 1"},
		"result of a wrong function": {
			body: "r := f(1)\nnot r.a == 1", helpers: `f(_) := {"a": 1} if not ` + wrongCall, want: []string{"p0.rego:7" + notString},
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := loadValid(t, regoFiles(routeHead+"import rego.v2\ndeny contains \"no\" if {\n"+c.body+"\n}\n"+c.helpers))
			testenv.EqualLines(t, states(s), "p")
			testenv.EqualLines(t, summaries(s.Unreachable(func(string, []string) bool { return true })), c.want...)
		})
	}
}

func TestCheckOfOperandsLeavesTheRulesAsTheyAre(t *testing.T) {
	t.Parallel()
	translator, err := CompileTranslator(translatorHead + "import rego.v2\n" +
		"deny contains 1 if not input.object.n == 1\ndeny contains 2 if count([1 | input.object.n == 1 or input.object.n == 2]) == 1")
	if err != nil {
		t.Fatal(err)
	}
	results, _, err := translator.Evaluate(t.Context(), []byte(`{"object": {"n": 2}}`), 10_000)
	if err != nil {
		t.Fatal(err)
	}
	testenv.Same(t, "denials", len(results["deny"]), 2)
}
