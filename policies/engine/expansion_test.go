package engine

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

// doublings returns 30 lines. In the format, %[1]s is a new variable, and %[2]s the previous one.
func doublings(format string) (lines []string) {
	for i := range 30 {
		lines = append(lines, fmt.Sprintf(format, fmt.Sprint("a", i+1), fmt.Sprint("a", i)))
	}
	return lines
}

func codesOfTenantRule(text string, shared ...string) (codes []string) {
	rego := shopHead + "import rego.v2\n" + text
	for _, d := range NewLoader().Load(sourcesOf(regoFiles(shared...), policyIn("shop", "a", api.PolicySpec{Rego: rego}))).Findings {
		codes = append(codes, d.Code.ID)
	}
	return codes
}

func TestEachFormOfDoublingIsRejected(t *testing.T) {
	t.Parallel()
	rule := func(lines []string) string {
		return "deny contains \"no\" if {\na0 = 1\n" + strings.Join(lines, "\n") + "\n}"
	}
	rules := func(first, format string) string {
		return denyAll + first + "\n" + strings.Join(doublings(format), "\n")
	}
	reversed := doublings("%s = [%s, %[2]s]")
	slices.Reverse(reversed)
	assignments := strings.Join(doublings("%s := [%s, %[2]s]"), "\n")
	parameters := "f(" + strings.Join(doublings("%[1]s"), ", ") + ") if {\na0 := 1\n"
	for name, text := range map[string]string{
		"assignment":          rule(doublings("%s := [%s, %[2]s]")),
		"some in":             rule(doublings("some %s in [[%s, %[2]s]]")),
		"union of members":    rule(doublings(`some %s in [[%s, 1], [%[2]s, "x"]]`)),
		"key of a set":        rule(doublings("{[%[2]s, %[2]s]}[%[1]s]")),
		"key of an object":    rule(doublings("some %s, _ in {[%s, %[2]s]: 1}")),
		"pattern":             rule(doublings(`{"k": [%s]} := {"k": [[%s, %[2]s]]}`)),
		"deep member":         rule(doublings("%s := [[[[[[%s, %[2]s]]]]]][0][0][0][0][0]")),
		"comprehension":       rule(doublings("%s := [[%s, %[2]s] | true]")),
		"replaced input":      rule(doublings("%s := input.a.b.c.d with input.a.b.c.d as [%s, %[2]s]")),
		"reverse order":       rule(reversed),
		"not":                 rule([]string{"not {", assignments, "}"}),
		"or":                  rule([]string{"false or {", assignments, "}"}),
		"every":               rule([]string{"every _ in [1] {", assignments, "}"}),
		"compared parameters": denyAll + parameters + strings.Join(doublings("%s == [%s, %[2]s]"), "\n") + "\n}",
		"member parameters":   denyAll + parameters + strings.Join(doublings("%s in [[%s, %[2]s]]"), "\n") + "\n}",
		"rules":               rules("a0 := 1", "%s := [%s, %[2]s]"),
		"else":                rules("a0 := 1", "%s := 1 if false else := [%s, %[2]s]"),
		"sets":                rules("a0 contains 1", "%s contains [x, x] if some x in %s"),
		"keys of heads":       rules("a0[1] := 1", "%s[[x, x]] := 1 if some x, _ in %s"),
		"functions":           rules("a0(_) := 1", "%s(x) := [%s(x), %[2]s(x)]"),
	} {
		t.Run(name, func(t *testing.T) {
			testenv.EqualLines(t, codesOfTenantRule(text), codeTooBig.ID)
		})
	}
}

func TestMembersOfLargeValuesAreSmall(t *testing.T) {
	t.Parallel()
	var rows []string
	for i := range 200 {
		rows = append(rows, fmt.Sprintf(`{"host": "h%d", "port": %[1]d}`, i))
	}
	table := "package chancery.lib.l\nzones := {\"prod\": [" + strings.Join(rows, ", ") + "]}"
	copies := func(term string) string { return "count([" + strings.Repeat(term+", ", 60) + "]) > 0" }
	for name, body := range map[string]string{
		"rows of a table":       "some r in data.chancery.lib.l.zones.prod\n" + copies("r"),
		"element of the input":  "some r in input.route.backends\n" + copies("r.address"),
		"compared alias":        "r := input.route\nr == input.route\ncount([r.hosts, r.hosts, r.hosts, r.hosts]) > 0",
		"member test in a list": "r := {\"host\": \"h\", \"port\": 1}\nr in data.chancery.lib.l.zones.prod\n" + copies("r"),
	} {
		t.Run(name, func(t *testing.T) {
			testenv.EqualLines(t, codesOfTenantRule("deny contains \"no\" if {\n"+body+"\n}", table))
		})
	}
}

func TestPartsOfTheInputStaySmallBehindARule(t *testing.T) {
	t.Parallel()
	const deny = "\ndeny contains sprintf(\"%v %v %v %v %v\", "
	for name, text := range map[string]string{
		"route": "route := input.route" + deny + "[i, b.service, b.namespace, b.port, route.hosts]) if some i, b in route.backends",
		"set":   "all contains input.route" + deny + "[i, b.service, b.port, r.hosts, r.ports]) if { some r in all; some i, b in r.backends }",
		"list":  deny + "[r.hosts, r.ports, r.match, r.parents, r.served]) if some r in [input.route]",
		"else": "route := input.route if false else := input.route if false else := input.route" +
			deny + "[r.hosts, 1, 2, 3, 4]) if r := route",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			testenv.EqualLines(t, codesOfTenantRule(text))
		})
	}
}

func TestTenantDoesNotCompileAnOversizedRuleOfABrokenLibrary(t *testing.T) {
	t.Parallel()
	// The syntax of "with" ends the platform's compile before the estimate.
	library := "package chancery.lib.l\nbroken if true with unknown as 1\na0 := 1\n" + strings.Join(doublings("%s := [%s, %[2]s]"), "\n")
	if codes := codesOfTenantRule(`deny contains "no" if data.chancery.lib.l.a30`, library); !slices.Contains(codes, codeTooBig.ID) {
		t.Errorf("got %v, want %s", codes, codeTooBig.ID)
	}
}
