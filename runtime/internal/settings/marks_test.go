package settings

import (
	"slices"
	"testing"
)

func TestEachSettingHasOneMark(t *testing.T) {
	t.Parallel()
	counts := map[string]int{}
	for _, names := range marks {
		for _, name := range names {
			counts[name]++
			if !slices.ContainsFunc(definitions, func(d *Definition) bool { return d.Name == name }) {
				t.Errorf("%s has a mark, but is not a setting", name)
			}
		}
	}
	for _, d := range definitions {
		if counts[d.Name] != 1 {
			t.Errorf("%s has %d marks; give it one in marks.go", d.Name, counts[d.Name])
		}
	}
}

func TestDecisionsFollowThePrecedenceOfSettings(t *testing.T) {
	t.Parallel()
	got := DecisionsOf([]string{"entrypoint", "--unknown=1", "--policies", "a", "--policies=b", "--platform-namespaces=edge", "--log-level=debug"},
		map[string]string{"CHANCERY_POLICIES": "c", "CHANCERY_NAMESPACE": "own", "AMBASSADOR_NAMESPACE": "other", "AMBASSADOR_SINGLE_NAMESPACE": "yes"})
	for name, want := range map[string]Decision{
		"policies":            {Mark: DecidesRules, Text: "a,b", IsFlag: true},
		"platform-namespaces": {Mark: DecidesTenancy, Text: "edge", IsFlag: true},
		"namespace":           {Mark: DecidesTenancy, Text: "own", Variable: "CHANCERY_NAMESPACE"},
		"single-namespace":    {Mark: DecidesAccess, Text: "true", Variable: "AMBASSADOR_SINGLE_NAMESPACE"},
		"tenancy":             {Mark: DecidesTenancy, Text: "enforce"},
		"log-level":           {},
	} {
		if got[name] != want {
			t.Errorf("%s: got %+v, want %+v", name, got[name], want)
		}
	}
}
