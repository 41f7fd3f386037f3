package policies_test

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

// costly takes about 11,000 steps for each Mapping and never denies.
func costly(custom string) string {
	return "# METADATA\n# custom: {match: {kinds: [Mapping]}, " + custom + "}\npackage chancery.admission.costly\n\n" +
		"d := [0, 1, 2, 3, 4, 5, 6, 7, 8, 9]\n\ndeny contains \"x\" if count([1 | some a in d; some b in d; some c in d; some e in d]) < 0\n"
}

const cheap = "package chancery.admission.cheap\n\ndeny contains \"no\" if input.object.metadata.name == \"m0\"\n"

func manyMappings(n int) string {
	var b strings.Builder
	for i := range n {
		b.WriteString(mapping("x", fmt.Sprintf("m%d", i), ""))
	}
	return b.String()
}

func TestBudgetBelongsToOnePolicy(t *testing.T) {
	testenv.Integration(t)
	s := snapshotOf(t, manyMappings(300))
	for mode, quarantined := range map[string]bool{"dryrun": true, "warn": true, "audit": true, "deny": false} {
		a := admitter(rules("cheap.rego", cheap, "costly.rego", costly("enforcement: "+mode)))
		out, _ := a.Admit(s)
		if n := len(strings.Fields(mappings(out))); n != 299 {
			t.Errorf("%s: %d Mappings admitted, want 299", mode, n)
		}
		for _, p := range a.Policies() {
			if want := quarantined && p.ID == "costly"; p.Quarantined() != want {
				t.Errorf("%s: policy %s quarantined: %t, want %t", mode, p.ID, p.Quarantined(), want)
			}
		}
	}
}

// The smallest sufficient deadline is exact to one step, which no clock could reproduce.
func TestDeadlineCountsSteps(t *testing.T) {
	s := snapshotOf(t, manyMappings(1))
	passes := func(nanos int) bool {
		rego := strings.Replace(costly(fmt.Sprintf("deadline: %dns", nanos)), "; some c in d; some e in d", "", 1)
		out, _ := admitter(rules("p.rego", rego)).Admit(s)
		return mappings(out) != ""
	}
	low, high := 1, 1<<20
	for high-low > 1 {
		if middle := (low + high) / 2; passes(middle) {
			high = middle
		} else {
			low = middle
		}
	}
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(0))
	for procs := 1; procs <= 4; procs++ {
		runtime.GOMAXPROCS(procs)
		if passes(low) || !passes(high) {
			t.Errorf("with %d threads the limit is not between %d and %d ns", procs, low, high)
		}
	}
}

func TestAdvisoryPoliciesNeverChangeTheResult(t *testing.T) {
	objects := manyMappings(3)
	for _, mode := range []string{"dryrun", "warn", "audit"} {
		module := func(custom, body string) string {
			return "# METADATA\n# custom: {enforcement: " + mode + custom + "}\npackage chancery.admission.advice\n\n" + body + "\n"
		}
		inline := func(name, rego string) string {
			return inlinePolicy("platform", name, "  priority: 9\n  enforcement: "+mode+"\n", rego)
		}
		for name, c := range map[string]struct{ module, manifest string }{
			"denial":            {module: module("", `deny contains "x"`)},
			"type error":        {module: module("", `deny contains "x" if input.objct`)},
			"runtime error":     {module: module("", `deny contains "x" if to_number(input.object.kind)`)},
			"invalid METADATA":  {module: module(", on_deny: remove", `deny contains "x"`)},
			"invalid mutation":  {module: module("", `mutate contains {"op": "x"}`)},
			"mutation scope":    {module: module("", `mutate contains {"op": "set", "path": "spec.prefix", "value": "/"}`)},
			"its parameters":    {module: module(", defaults: {strict: true}", `deny contains "x"`)},
			"the same package":  {manifest: inline("next", "package chancery.admission.cheap\ndeny contains \"x\"")},
			"the same ID":       {manifest: inline("cheap", "package chancery.admission.next\ndeny contains \"x\"")},
			"unparsable inline": {manifest: inline("next", "not rego")},
		} {
			files := []string{"cheap.rego", cheap + "deny contains \"strict\" if input.parameters.strict\n"}
			if c.module != "" {
				files = append(files, "advice.rego", c.module)
			}
			if out, found := admitter(rules(files...)).Admit(snapshotOf(t, objects+c.manifest)); mappings(out) != "x/m1 x/m2" {
				t.Errorf("%s, %s: admitted %q\n%s", mode, name, mappings(out), lines(found))
			}
		}
	}
}
