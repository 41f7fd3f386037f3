package engine

import (
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

// A field that the projection misses would let objects that differ in it share one decision.
func TestProjectionHasEveryFieldThatARuleCanRead(t *testing.T) {
	t.Parallel()
	const usesShared = "data.chancery.lib.l.a"
	for name, c := range map[string]struct{ body, shared, want string }{
		"object.get with a key":          {`object.get(input.object.spec, "a", 0)`, "", "spec.a"},
		"object.get with an empty path":  {`object.get(input.object.spec, [], 0)`, "", "spec"},
		"object.get with a variable key": {`k := "a"; object.get(input.object.spec, k, 0)`, "", "spec"},
		"object.get of a variable":       {`s := input.object.spec; object.get(s, "a", 0)`, "", "spec"},
		"object.get of a computed item":  {`object.get(input.object.spec.list[input.object.spec.n], "a", 0)`, "", "spec.list spec.n"},
		"constant keys":                  {`some k in ["a", "b"]; input.object.spec[k]`, "", "spec.a spec.b"},
		"any key":                        {"input.object.spec[k]", "", "spec"},
		"key that every declares again":  {`some k in ["a"]; every k, v in {"b": 1} { input.object.spec[k] }`, "", "spec"},
		"all data":                       {"data[x]", "", "everything"},
		"all of chancery":                {"data.chancery[x]", "", "everything"},
		"shared rule":                    {usesShared, "a := input.object.spec.a", "spec.a"},
		"shared rule with an import":     {usesShared, "import input.object.spec\na := spec.a", "spec"},
		"shared rule with all data":      {usesShared, "a := count(data)", "everything"},
		"shared rule with all packages":  {usesShared, "a := data.chancery[_]", "everything"},
	} {
		t.Run(name, func(t *testing.T) {
			texts := regoFiles(shopHead+`deny contains "no" if { `+c.body+" }", "package chancery.lib.l\n"+c.shared)
			shared := []*module{parseValid(t, texts[1])}
			reads := project([]*module{parseValid(t, texts[0])}, func(string) []*module { return shared })
			var got []string
			for _, path := range reads.paths {
				got = append(got, strings.TrimRight(strings.Join(path[:], "."), "."))
			}
			if reads.readsAll {
				got = []string{"everything"}
			}
			testenv.EqualLines(t, got, strings.Fields(c.want)...)
		})
	}
}

func TestRuleReportsItsReads(t *testing.T) {
	t.Parallel()
	modules := regoFiles(
		"package chancery.admission.a\ndeny contains input.namespace.labels.team if input.object.kind == data.company.kind",
		"package chancery.admission.b\ndeny contains input.namespace.labels.team if input.object.kind",
		mergeHead+"resolve := {} if input.kind == data.company.kind")
	modules[1].IgnoresNamespace = true
	s := loadValid(t, modules)
	for i, c := range []struct{ fields, data string }{
		{"object.kind namespace.labels", "company.kind"},
		{"object.kind namespace.name", ""},
		{"", ""},
	} {
		t.Run(s.Policies[i].ID, func(t *testing.T) {
			rule := s.Policies[i].Rules[0]
			fields := []string{"object.kind", "object.spec", "namespace.name", "namespace.labels"}
			testenv.EqualLines(t, slices.DeleteFunc(fields, func(field string) bool { return !rule.Reads(field) }), strings.Fields(c.fields)...)
			testenv.EqualLines(t, rule.DataReads(), strings.Fields(c.data)...)
		})
	}
}

func TestPolicyMentionsTheStringsOfItsParameters(t *testing.T) {
	t.Parallel()
	p := loadValid(t, regoFiles("# METADATA\n# custom: {defaults: {kind: Defaults}}\n"+mergeHead+"resolve := {}")).Policies[0]
	testenv.Same(t, "parameter", p.Mentions("Defaults"), true)
	testenv.Same(t, "other string", p.Mentions("Host"), false)
}
