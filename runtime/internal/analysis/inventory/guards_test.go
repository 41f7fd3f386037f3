package inventory

import (
	"slices"
	"testing"

	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestEachKindOfGuardIsListedOnceInAnyOrder(t *testing.T) {
	t.Parallel()
	rules := &ir.Feature{Authorization: &ir.Authorization{}}
	token := &ir.Feature{JWT: &ir.JWT{}}
	for name, features := range map[string][]*ir.Feature{
		"adjacent": {token, rules, rules},
		"apart":    {rules, token, rules},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var r Route
			r.setGuards(ir.Guards{Features: features})
			want := []string{"authorization", "jwt"}
			for _, got := range [][]string{r.Guards, r.tableGuards} {
				if !slices.Equal(slices.Sorted(slices.Values(got)), want) {
					t.Errorf("got %q, want %q", got, want)
				}
			}
		})
	}
}
