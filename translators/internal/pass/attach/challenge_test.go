package attach

import (
	"testing"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// A Wasm module can give the policy of an unchanged object other settings.
func TestChallengeFollowsAChangedTimeoutOfTheSamePolicyObject(t *testing.T) {
	t.Parallel()
	p := newPass()
	p.routes = map[routeKey]*attachedRoute{}
	key := routeKey{route: forwarding(ir.PathPrefix, "/.well-known/acme-challenge/", httpRef)}
	origin := policy("slow").Origin
	for _, millis := range []int64{1000, 2000} {
		parent := &ir.RoutePolicy{Origin: origin, Settings: ir.TrafficSettings{TimeoutMillis: &millis}}
		a := p.attachRoute(key, []layer{{RoutePolicy: parent, level: levelHost}})
		if got := a.route.Forward.TimeoutMillis; got != millis {
			t.Errorf("the timeout is %d ms, want %d", got, millis)
		}
	}
}
