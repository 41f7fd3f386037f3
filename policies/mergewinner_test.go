package policies_test

import (
	"slices"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
)

func TestResultWithAWinnerAmongSeveralMergePolicies(t *testing.T) {
	t.Parallel()
	const (
		newestAndEmptyReject = `{"winner": c.id, "reject": []} if { some c in input.claims; c.age == 1 }`
		routeWins            = `{"winner": c.id} if { input.kind == "Defaults"; some c in input.claims; contains(c.id, "/shop/") }`
	)
	for name, c := range map[string]struct{ first, second, objects, want string }{
		"an empty reject next to a winner does not abstain": {newestAndEmptyReject, onlyOldest,
			rootMapping("bank/x"+older, ", timeout_ms: 1000") + rootMapping("shop/x"+newer, ", timeout_ms: 2000"), "shop 2s"},
		"a ceiling overrules a later winner": {timeoutCeiling, routeWins,
			platformModule("cluster_request_timeout_ms: 30000") + rootMapping("shop/x", ", timeout_ms: 90000"), "shop 30s"},
	} {
		t.Run(name, func(t *testing.T) {
			input := platform() + twoTenants + mergePolicy("a", c.first, "") + mergePolicy("b", c.second, "") + c.objects
			r := compiler(admitter(nil)).Compile(snapshotOf(t, input))
			if got := forwarded(r); got != c.want {
				t.Errorf("got %q, want %q with\n%s", got, c.want, lines(r.Diagnostics))
			}
			overrulesSecond := func(d snapshot.Diagnostic) bool { return d.Code.ID == "CH-POLICY-074" && d.Object.Name == "b" }
			if !slices.ContainsFunc(r.Diagnostics, overrulesSecond) {
				t.Errorf("the second policy has no warning CH-POLICY-074 in\n%s", lines(r.Diagnostics))
			}
		})
	}
}
