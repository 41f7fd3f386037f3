package filters

import (
	"slices"
	"strings"

	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	"google.golang.org/protobuf/proto"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/encode"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/guards"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// Envoy selects a request's filters by its first route. A route enables guards.CheckFilter and the CORS filter by configuring them, so other routes
// do not pay for them. But if a filter can change the route, a request could reach a guarded route without them.

// keepsRoute lists the installation's filters that never change a request's route.
var keepsRoute = []string{
	ir.FilterCORS, ir.FilterRateLimit, ir.FilterRBAC, ir.FilterBuffer, ir.FilterCompressor, ir.FilterGRPCWeb, ir.FilterGRPCBridge,
	ir.FilterGRPCStats, ir.FilterCustomResponse, RouteResponseFilter, KeptHeadersFilter, FixedCORSFilter, TraversalFilterName, RouterFilter,
	encode.UnderscoresFilter,
}

// mayReroute reports whether a filter can change the route of an unguarded request, as the AuthService, a script or a Wasm module's filter can.
func mayReroute(x *hcmv3.HttpFilter) bool {
	isRouteFeature := guards.FixedFilters()[x.Name] != nil || strings.HasPrefix(x.Name, routeCompressorPrefix)
	return !isRouteFeature && !slices.Contains(keepsRoute, x.Name)
}

// FollowReroutes enables guards.CheckFilter and the CORS filter for all requests if another filter can change their route.
func FollowReroutes(filters []*hcmv3.HttpFilter) {
	if !slices.ContainsFunc(filters, mayReroute) {
		return
	}
	for i, x := range filters {
		if x.Name == guards.CheckFilter || x.Name == ir.FilterCORS {
			filters[i] = proto.CloneOf(x)
			filters[i].Disabled = false
		}
	}
}
