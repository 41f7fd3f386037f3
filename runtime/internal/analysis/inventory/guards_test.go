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

func TestIPListsHaveTheirFieldNamesOnlyInTables(t *testing.T) {
	t.Parallel()
	office := []ir.AddressRange{{Prefix: "192.0.2.0", Bits: 24}}
	for want, rules := range map[string]*ir.AddressRules{
		"ipAllow":         {Allow: office},
		"ipDeny":          {Deny: office},
		"ipAllow, ipDeny": {Allow: office, Deny: office},
		"IP list":         {Closed: "invalid"},
	} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			var r Route
			r.setGuards(ir.Guards{Addresses: rules})
			if got := list(r.ForTable().Guards); got != want {
				t.Errorf("table: got %q, want %q", got, want)
			}
			if got := list(r.Guards); got != "addresses" {
				t.Errorf("JSON and CSV: got %q, want addresses", got)
			}
		})
	}
}
