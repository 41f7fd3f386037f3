package access

import (
	"slices"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// MatchSet answers Contains for many matches, without comparing each pair. It is not safe for concurrent use.
type MatchSet struct {
	table *ruleTable
}

// NewMatchSet indexes the matches by host and path.
func NewMatchSet(matches []*ir.Match) *MatchSet {
	var rules []*rule
	isKnown := map[string]bool{}
	for _, m := range matches {
		r := newRule(m, "")
		if !isKnown[r.key] {
			isKnown[r.key] = true
			rules = append(rules, r)
		}
	}
	return &MatchSet{table: newRuleTable(rules)}
}

// Contains reports whether one match of the set certainly matches every request that narrow matches.
func (s *MatchSet) Contains(narrow *ir.Match) bool {
	r := newRule(narrow, "")
	containsNarrow := func(i int) bool { return new(solver).exceeds(r.conditions, s.table.rules[i].conditions) == impossible }
	for part := range s.table.related(r.host, r.prefix) {
		if slices.ContainsFunc(part, containsNarrow) {
			return true
		}
	}
	return false
}
