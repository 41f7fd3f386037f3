package engine

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

// describeStops returns a line for each Stop, with its causes indented below it.
func describeStops(stops []Stop, indent string) (out []string) {
	for _, s := range stops {
		verb := "stops at"
		if s.Holds {
			verb = "holds at"
		}
		line := fmt.Sprintf("%s%s %s %s: %s", indent, s.Rule, verb, s.At, s.Expression)
		out = append(out, strings.Join(append([]string{line}, s.Values...), " | "))
		out = append(out, describeStops(s.Causes, indent+"  ")...)
	}
	return out
}

func replayFirst(t *testing.T, modules []Module, spec, data string) Replay {
	t.Helper()
	s := loadValid(t, modules)
	return s.Replay(t.Context(), Judge, s.Policies[0], constantInput(`{"object": {"spec": `+spec+`}}`), storeWith(data))
}

// anyKindHead starts a policy whose objects have no schema. Its rules start at line 4.
const anyKindHead = "# METADATA\n# custom: {match: {kinds: [App]}}\n" + admissionHead

func TestReplayShowsWhereARuleStopped(t *testing.T) {
	t.Parallel()
	const denyIf = `deny contains "no" if `
	long := strings.Repeat("x", maxTracedText)
	for name, c := range map[string]struct {
		rules, spec string
		want        []string
	}{
		"rule with a result": {denyIf + "input.object.spec.a == 1", `{"a": 1}`, nil},
		"error":              {denyIf + "to_number(input.object.spec.a) == 1", `{"a": "x"}`, nil},
		"furthest expression": {denyIf + "{\ninput.object.spec.a == 1\ninput.object.spec.b == 1\ninput.object.spec.c == 1\n}", `{"a": 1, "b": 2}`,
			[]string{"deny stops at p0.rego:6: input.object.spec.b == 1 | input.object.spec.b = 2"}},
		"undefined field": {denyIf + "input.object.spec.a", `{"b": 1}`,
			[]string{`deny stops at p0.rego:4: input.object.spec.a | input.object.spec.a is undefined | input.object.spec = {"b": 1}`}},
		"undefined field of a long object": {denyIf + "input.object.spec.a", `{"b": "` + long + `"}`,
			[]string{"deny stops at p0.rego:4: input.object.spec.a | input.object.spec.a is undefined"}},
		"variable and call": {denyIf + "{\nlist := input.object.spec.a\ncount(list) > 1\n}", `{"a": [1]}`,
			[]string{"deny stops at p0.rego:6: count(list) > 1 | list = [1] | count(list) = 1"}},
		"field of each item": {denyIf + "input.object.spec.a[_].b == 3", `{"a": [{"b": 1}, {"b": 2}]}`,
			[]string{"deny stops at p0.rego:4: input.object.spec.a[_].b == 3 | input.object.spec.a[0].b = 1 | input.object.spec.a[1].b = 2"}},
		"each item": {denyIf + "input.object.spec.a[_] == 3", `{"a": [1, 2]}`,
			[]string{"deny stops at p0.rego:4: input.object.spec.a[_] == 3 | input.object.spec.a = [1, 2]"}},
		"empty list": {denyIf + "input.object.spec.a[_].b", `{"a": []}`,
			[]string{"deny stops at p0.rego:4: input.object.spec.a[_].b | input.object.spec.a = []"}},
		"members of an object": {denyIf + "input.object.spec[_].b", `{"a": {}}`,
			[]string{`deny stops at p0.rego:4: input.object.spec[_].b | input.object.spec = {"a": {}}`}},
		"long list": {denyIf + "input.object.spec.a == 1", `{"a": ["` + long + `", "b"]}`,
			[]string{`deny stops at p0.rego:4: input.object.spec.a == 1 | input.object.spec.a = ["` + long + `", ...`}},
		"long loop": {denyIf + "{\nsome n in input.object.spec.a\nn == 0\n}", `{"a": [1, 1, 2, 3, 4, 5, 6, 7, 8, 9]}`,
			[]string{"deny stops at p0.rego:6: n == 0 | n = 1 | n = 2 | n = 3 | n = 4 | n = 5 | n = 6 | n = 7 | n = 8"}},
		"helper": {denyIf + "slow\ndefault slow := false\nslow if input.object.spec.a > 1", `{"a": 1}`,
			[]string{"deny stops at p0.rego:4: slow", "  slow stops at p0.rego:6: input.object.spec.a > 1 | input.object.spec.a = 1"}},
		"negated helper": {denyIf + "not fast\nfast if input.object.spec.a == 2\nfast if input.object.spec.a == 1", `{"a": 1}`,
			[]string{"deny stops at p0.rego:4: not fast", "  fast holds at p0.rego:6: fast if input.object.spec.a == 1 | input.object.spec.a = 1"}},
		"comprehension behind a variable": {denyIf + "{\nlarge := [n | some n in input.object.spec.a; n > 1]\ncount(large) > 0\n}", `{"a": [1]}`,
			[]string{"deny stops at p0.rego:6: count(large) > 0 | large = [] | count(large) = 0", "  the loop stops at p0.rego:5: n > 1 | n = 1"}},
		"helper that is used twice": {denyIf + "count(large) + count(large) > 0\nlarge contains 1 if input.object.spec.a == 2", `{"a": 1}`,
			[]string{
				"deny stops at p0.rego:4: count(large) + count(large) > 0 | large = set() | count(large) = 0 | count(large) + count(large) = 0",
				"  large stops at p0.rego:5: input.object.spec.a == 2 | input.object.spec.a = 1",
			}},
	} {
		t.Run(name, func(t *testing.T) {
			testenv.EqualLines(t, describeStops(replayFirst(t, regoFiles(anyKindHead+c.rules), c.spec, "{}").Stops, ""), c.want...)
		})
	}
}

func TestReplayOfAGeneratedPolicyExplainsTheAuthorsRule(t *testing.T) {
	t.Parallel()
	modules := regoFiles(
		anyKindHead+"deny contains text if {\nsome text in data.main.deny\nnot input.object.spec.exempt\n}",
		"package main\ndeny contains \"no\" if input.object.spec.a == 1")
	modules[0].Generated = true
	for spec, want := range map[string]string{
		`{"a": 2}`:                 "deny stops at p1.rego:2: input.object.spec.a == 1 | input.object.spec.a = 2",
		`{"a": 1, "exempt": true}`: "deny stops at p0.rego:6: not input.object.spec.exempt | input.object.spec.exempt = true",
	} {
		t.Run(spec, func(t *testing.T) {
			testenv.EqualLines(t, describeStops(replayFirst(t, modules, spec, "{}").Stops, ""), want)
		})
	}
}

func TestReplayCoversOnlyRulesWithAResult(t *testing.T) {
	t.Parallel()
	const rules = "deny contains \"a\" if not slow\nwarn contains \"b\" if slow\ndefault slow := false\nslow if input.object.spec.a > 1"
	testenv.EqualLines(t, replayFirst(t, regoFiles(anyKindHead+rules), `{"a": 1}`, "{}").Covered, "p0.rego:4")
}

func TestReplayRecordsPrintsAndTheDataThatWasRead(t *testing.T) {
	t.Parallel()
	const data = `{"company": {"hosts": ["a", "b"], "limit": 1, "unused": 2}}`
	for name, c := range map[string]struct{ body, prints, data string }{
		"item of a list":              {`print("host", data.company.hosts[1])`, "p0.rego:4: host b", `{"company":{"hosts":["a","b"]}}`},
		"two values":                  {"data.company.hosts; data.company.limit", "", `{"company":{"hosts":["a","b"],"limit":1}}`},
		"missing value":               {"data.company.missing", "", "{}"},
		"print that does not compile": {"data.company.limit; print(undeclared)", "", `{"company":{"limit":1}}`},
	} {
		t.Run(name, func(t *testing.T) {
			r := replayFirst(t, regoFiles(anyKindHead+`deny contains "no" if { `+c.body+" }"), "{}", data)
			text, err := json.Marshal(r.Data)
			if err != nil {
				t.Fatal(err)
			}
			testenv.Same(t, "data", string(text), c.data)
			testenv.Same(t, "prints", strings.Join(r.Prints, "\n"), c.prints)
		})
	}
}

func TestOnlyRegoWithPrintCallsIsCompiledAgain(t *testing.T) {
	t.Parallel()
	for rule, isCompiledAgain := range map[string]bool{
		`deny contains sprintf("%s", [input.object.kind]) if true`:        false,
		`deny contains "no" if print(input.object.kind)`:                  true,
		`deny contains "no" if count([1 | print(input.object.kind)]) > 1`: true,
	} {
		s := loadValid(t, nil, tenantPolicy(newTenant(), "p", rule))
		u := s.units[s.Policies[0].Tenant]
		testenv.Same(t, rule+" is compiled again", u.withPrints() != u.compiler, isCompiledAgain)
	}
}
