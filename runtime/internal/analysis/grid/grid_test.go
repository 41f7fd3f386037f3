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
			g.Add(team, Rule{ID: rule}, result)
		}
	}
	add(TeamOf("books", "b"), "auth", Passing, Waived)
	add(TeamOf("books", "b"), "own", Passing)
	add(TeamOf("", "books"), "auth", Skipped)
	add(TeamOf("shop", "s"), "timeouts", Failing, Skipped, Passing)
	table := g.Table(g.Teams(), 2, plainLinks{})
	const want = "[{shop [[{failing shop/timeouts 1 false} {skipped shop/timeouts 1 false}] []]} " +
		"{namespace books [[] [{skipped /auth 1 true}]]} {books [[] [{waived books/auth 1 true} {passing books/auth 1 true}]]}]"
	if got := fmt.Sprint(table.Rows); got != want || table.MoreRules != 1 {
		t.Errorf("got %s and %d more rules\nwant %s and 1", got, table.MoreRules, want)
	}
}
