package evaluate

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/snapshot"
)

// Each letter of a state is a Mapping on which the policy is slow (s) or quick (q).
//
//test:norace
func TestQuarantineDependsOnlyOnTheInput(t *testing.T) {
	// This counts as about 11,000 steps, and takes little time.
	work := `text := "` + strings.Repeat("x", 7000) + `"; concat(text, split("` + strings.Repeat("0", 101) + `", "")) == ""`
	type step struct {
		mappings    string
		quarantined bool
	}
	many := strings.Repeat("q", 30)
	overruns := []step{{many, false}, {"ssss" + many, false}, {"ssssq", true}, {"ssssqq", true}, {"sssqqq", false}, {"ssssqq", true}, {"ssssqqqqqqqq", false}, {"sssssssss", true}, {"sss", false}}
	slow := func(n int) string { return strings.Repeat("s", n) }
	for stage, timeout := range map[string]string{"admission": "input.object.spec.timeout_ms", "route": "input.route.timeout_ms"} {
		for fields, steps := range map[string][]step{
			"deadline: 100us":                  overruns,
			"deadline: 100us, onFailure: open": overruns,
			"enforcement: warn":                {{slow(120), false}, {slow(240), true}, {slow(239), true}, {slow(120), false}},
		} {
			t.Run(stage+", "+fields, func(t *testing.T) {
				policy := policyLine("p", stage, "match: {kinds: [Mapping]}, "+fields, `deny contains "no" if { `+timeout+" == 9; "+work+" }")
				running := newTestReplica(t, nil)
				for _, step := range steps {
					lines := policy
					for i, cost := range step.mappings {
						lines += emissaryLine("Mapping", fmt.Sprintf("m%03d", i), fmt.Sprintf("hostname: '*', prefix: /%d/, service: a, timeout_ms: %d", i, map[rune]int{'s': 9, 'q': 8}[cost]))
					}
					s := clusterState(t, lines)
					want := running.serve(s)
					stored, _ := running.Exchange(nil)
					newPod := newTestReplica(t, nil)
					newPod.Exchange(stored)
					for i, r := range []*testReplica{running, newPod} {
						got := r.serve(s)
						quarantined := slices.ContainsFunc(r.diagnostics, func(d snapshot.Diagnostic) bool { return d.Code == engine.CodeQuarantined })
						if got != want || quarantined != step.quarantined || !slices.Equal(r.reported(), running.reported()) {
							t.Fatalf("%s, process %d: quarantined: %t; same configuration: %t; reports %v and %v", step.mappings, i, quarantined, got == want, r.reported(), running.reported())
						}
					}
					if !step.quarantined && slices.Contains(running.reported(), "error CH-POLICY-048 Mapping") {
						t.Fatalf("%s: a Mapping stays rejected after the quarantine", step.mappings)
					}
				}
			})
		}
	}
}
