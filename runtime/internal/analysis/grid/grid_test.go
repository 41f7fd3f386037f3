package grid

import (
	"fmt"
	"testing"
)

type plainLinks struct{}

func (plainLinks) Link(team Team, rule, _ string) string { return team.Tenant + "/" + rule }

func TestTableStartsWithTheFailingTeamsAndRules(t *testing.T) {
	t.Parallel()
	g := New()
	add := func(team Team, rule string, results ...string) {
		for _, result := range results {
			g.Add(team, Rule{ID: rule, Enforcement: "deny"}, result)
		}
	}
	add(TeamOf("books", "b"), "auth", Passing, Waived)
	add(TeamOf("books", "b"), "own", Passing)
	add(TeamOf("", "books"), "auth", Skipped)
	add(TeamOf("shop", "s"), "timeouts", Failing, Skipped, Passing)
	table := g.Table(g.Teams(), 2, plainLinks{})
	const want = "[{shop [[{failing shop/timeouts 1 false false} {skipped shop/timeouts 1 false false}] []]} " +
		"{namespace books [[] [{skipped /auth 1 true false}]]} {books [[] [{waived books/auth 1 true false} {passing books/auth 1 true false}]]}]"
	if got := fmt.Sprint(table.Rows); got != want || table.MoreRules != 1 {
		t.Errorf("got %s and %d more rules\nwant %s and 1", got, table.MoreRules, want)
	}
}

func TestOnlyAnEnforcedRuleWithoutReportRemoves(t *testing.T) {
	for rule, want := range map[Rule]bool{
		{Enforcement: "deny", OnDeny: "remove"}: false, {Enforcement: "deny", OnDeny: "keepLastGood"}: false,
		{Enforcement: "deny", OnDeny: "report"}: true, {Enforcement: "warn", OnDeny: "remove"}: true, {Enforcement: "dryrun", OnDeny: "remove"}: true,
	} {
		if rule.OnlyReports() != want {
			t.Errorf("%v only reports: want %t", rule, want)
		}
	}
}
