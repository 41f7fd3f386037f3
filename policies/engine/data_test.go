package engine

import (
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

func TestUsableDataSkipsOnlyValuesThatClash(t *testing.T) {
	t.Parallel()
	withRules := loadValid(t, regoFiles("package chancery.lib.l\nlimit := 1", "package company\nlimit := 1"))
	skipped := func(path, other string) string {
		return "warning CH-POLICY-089: the value of data." + path + " in a data file is skipped, because it clashes with " + other
	}
	const ownDocument = "Chancery's own document data.chancery.index"
	for name, c := range map[string]struct {
		set                   *Set
		data, usable, warning string
	}{
		"next to a rule": {set: withRules, data: `{"chancery": {"lib": {"l": {"hosts": ["a"]}}, "count": 1}, "company": 1}`},
		"without rules":  {set: loadValid(t, nil), data: `{"chancery": {"lib": {"l": {"limit": 2}}}}`},
		"at a rule": {withRules, `{"chancery": {"lib": {"l": {"limit": {"a": 2}, "other": 3}}}}`, `{"chancery": {"lib": {"l": {"other": 3}}}}`,
			"p0.rego:2: " + skipped("chancery.lib.l.limit", "a rule")},
		"at a package": {withRules, `{"chancery": {"lib": {"l": 2}}}`, `{"chancery": {"lib": {}}}`, skipped("chancery.lib.l", "the rules below that path")},
		"at the index": {loadValid(t, nil), `{"chancery": {"index": {"a": 1}, "b": 2}}`, `{"chancery": {"b": 2}}`, skipped("chancery.index", ownDocument)},
		"at the root":  {withRules, `{"chancery": 1, "b": 2}`, `{"b": 2}`, skipped("chancery", ownDocument)},
	} {
		t.Run(name, func(t *testing.T) {
			data := objectOf(c.data)
			usable, warnings := c.set.UsableData(data)
			testenv.Same(t, "warnings", strings.Join(summaries(warnings), "\n"), c.warning)
			if c.warning == "" {
				testenv.Same(t, "the argument is returned", usable == data, true)
				return
			}
			testenv.Same(t, "data", usable.String(), objectOf(c.usable).String())
		})
	}
}
