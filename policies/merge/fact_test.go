package merge

import (
	"fmt"
	"strings"
	"testing"
)

func TestMergeOfSpecialFieldsAndSeveralParents(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		path     string
		strategy Strategy
		// specs are sorted by age. The first ones, as many as parents, are the platform's.
		specs   []string
		parents int
		want    string
	}{
		"absent field has no value for first-wins": {"spec.bypass_auth", FirstWins, []string{`{}`, `{"bypass_auth": true}`}, 0, `{"bypass_auth":true}`},
		"lowest ceiling":      {"spec.n", ParentCeiling, []string{`{"n": 5}`, `{"n": 3}`, `{"n": 7}`, `{"n": 9}`}, 3, `{"n":3}`},
		"highest floor":       {"spec.n", ParentFloor, []string{`{"n": 5}`, `{"n": 7}`, `{"n": 3}`, `{"n": 1}`}, 3, `{"n":7}`},
		"path without spec":   {"n", Min, []string{`{"n": 1}`}, 0, `"n" is not a spec field; use a path such as spec.timeout_ms`},
		"word without a rank": {"spec.a", DenyOverrides, []string{`{"a": "Reject"}`, `{"a": "Drop"}`}, 0, "spec.a: deny-overrides: c1: Reject and Drop cannot be compared"},
		"object and list":     {"spec.a", Union, []string{`{"a": {"b": 1}}`, `{"a": [1]}`}, 0, "spec.a: union: c1 has no object"},
	} {
		t.Run(name, func(t *testing.T) {
			var claims []Claim
			for i, text := range c.specs {
				claims = append(claims, Claim{ID: fmt.Sprint("c", i), Parent: i < c.parents, Spec: spec(t, text)})
			}
			merged, _, _, err := Merge(claims, map[string]Strategy{c.path: c.strategy}, "")
			got := canonical(merged)
			if err != nil {
				got = err.Error()
			}
			if got != c.want {
				t.Errorf("got %s, want %s", got, c.want)
			}
		})
	}
}

func TestUnknownDefaultStrategyFailsEvenIfNoFieldUsesIt(t *testing.T) {
	t.Parallel()
	_, _, _, err := Merge([]Claim{{ID: "a", Spec: spec(t, `{"n": 1}`)}}, map[string]Strategy{"spec.n": Min}, "first")
	if want := `strategy "first" must be one of ["first-wins" `; !strings.HasPrefix(fmt.Sprint(err), want) {
		t.Errorf("got %v, want %s...", err, want)
	}
}
