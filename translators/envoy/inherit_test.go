package envoy

import (
	"testing"

	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	"google.golang.org/protobuf/proto"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// Envoy would apply an inherited limit to the requests that the AuthService moves to a route without one.
func TestRouteConfigurationHasABodyLimitOnlyIfEveryHostHasOne(t *testing.T) {
	t.Parallel()
	host := func(features string) []*ir.Route { return []*ir.Route{featureRoute(t, "a", features)} }
	for name, c := range map[string]struct {
		lastHost string
		want     bool
	}{
		"the same limit": {smallBodies, true},
		"another limit":  {`{"bodyLimit": {"maxBytes": 5}}`, true},
		"no limit":       {"", false},
	} {
		t.Run(name, func(t *testing.T) {
			out := clean(t, emit(t, hostProgram(host(smallBodies), host(smallBodies), host(c.lastHost))))
			var config routev3.RouteConfiguration
			if err := proto.Unmarshal(out.Resources[ir.TypeRouteConfig][0].Value, &config); err != nil {
				t.Fatal(err)
			}
			if got := len(config.TypedPerFilterConfig) > 0; got != c.want {
				t.Errorf("the route configuration has the settings %v, want a limit: %t", config.TypedPerFilterConfig, c.want)
			}
		})
	}
}
