package hostname

import (
	"slices"
	"testing"
)

func TestIndexAgreesWithComparingAllPairs(t *testing.T) {
	patterns := []string{"*"}
	for _, name := range []string{"a", "b", "ab", "a.b", "b.a", ".b", "a.", "a.a.b", "aa.b", "a.b", ".a.b", "a.b:80"} {
		patterns = append(patterns, name, "*"+name, name+"*")
	}
	exact := []string{"a.b", "a", "a.b"}
	for _, items := range [][]string{patterns, exact, nil} {
		index := NewIndex(items, func(p string) string { return p })
		for _, p := range patterns {
			check := func(query string, got []string, related func(string) bool) {
				if want := slices.DeleteFunc(slices.Clone(items), func(item string) bool { return !related(item) }); !slices.Equal(got, want) {
					t.Errorf("%s(%q) = %q, want %q", query, p, got, want)
				}
			}
			check("Covering", index.Covering(p), func(item string) bool { return Covers(item, p) })
			check("Covered", index.Covered(p), func(item string) bool { return Covers(p, item) })
			check("Overlapping", index.Overlapping(p), func(item string) bool { return Overlaps(p, item) })
		}
	}
}
