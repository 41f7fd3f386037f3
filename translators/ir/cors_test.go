package ir

import (
	"slices"
	"testing"
)

func TestCORSForEveryOriginKeepsTheBackendsAllowedOrigin(t *testing.T) {
	t.Parallel()
	c := &CORS{Origins: []string{"*"}, Exclusive: true}
	if got := c.RemovedHeaders(); !slices.Equal(got, []string{"access-control-allow-credentials"}) {
		t.Errorf("the policy removes %q", got)
	}
}
