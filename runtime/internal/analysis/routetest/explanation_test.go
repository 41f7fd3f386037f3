package routetest

import (
	"testing"

	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestReasonHidesTheHeaderValuesOfADenyRule(t *testing.T) {
	t.Parallel()
	rule := ir.AuthorizationRule{Headers: []ir.IdentityCondition{{Name: "x-key", Values: []string{"t0ken"}}}}
	features := []*ir.Feature{{Authorization: &ir.Authorization{Deny: []ir.AuthorizationRule{rule}}}}
	got := withoutDeniedValues("the client matches the deny rule "+rule.String(), features)
	if got != "the client matches the deny rule header x-key=(hidden)" || rule.Headers[0].Values[0] != "t0ken" {
		t.Errorf("got %q, and the rule %v", got, rule)
	}
}
