package guards

import (
	"slices"
	"strconv"

	xdsmatcherv3 "github.com/cncf/xds/go/xds/type/matcher/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	matchingv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/common/matching/v3"
	authzv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/ext_authz/v3"
	"google.golang.org/protobuf/types/known/anypb"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/build"
)

// A route slot is a composite filter of the listener that runs one filter from the route's settings. Each route has a copy of the
// filter, so route slots take only the filters that do not fit elsewhere.

// RouteSlotPrefix starts the name of each route slot.
const RouteSlotPrefix = FeaturePrefix + "route/"

var (
	// loginRouteSlots hold the two filters of the login before a route's last, and stepRouteSlots follow the steps.
	loginRouteSlots = routeSlotNames("login", 2)
	stepRouteSlots  = routeSlotNames("step", 5)
	RouteSlots      = slices.Concat(loginRouteSlots, stepRouteSlots)
)

func routeSlotNames(kind string, n int) (names []string) {
	for i := range n {
		names = append(names, RouteSlotPrefix+kind+strconv.Itoa(i))
	}
	return names
}

// routeSlotSetting makes a composite filter run a filter for all requests of a route.
func routeSlotSetting(name string, config *anypb.Any) *anypb.Any {
	return build.Pack(&matchingv3.ExtensionWithMatcherPerRoute{XdsMatcher: &xdsmatcherv3.Matcher{OnNoMatch: build.Execute(name, config)}})
}

// fitsOlderRouteSlot reports whether Envoy 1.36 can build the filter from a route's settings.
func fitsOlderRouteSlot(config *anypb.Any) bool { return config.MessageIs(&authzv3.ExtAuthz{}) }

// editRouteSlots edits the filters in the route slots of a route.
func editRouteSlots(r *routev3.Route, edit func(*corev3.TypedExtensionConfig)) {
	for _, name := range RouteSlots {
		if setting := unpackRouteSlot(r, name); setting != nil {
			build.EditFilters(setting.XdsMatcher, "", edit)
			r.TypedPerFilterConfig[name] = build.Pack(setting)
		}
	}
}

// unpackRouteSlot returns the route's setting for a route slot, or nil.
func unpackRouteSlot(r *routev3.Route, name string) *matchingv3.ExtensionWithMatcherPerRoute {
	setting := &matchingv3.ExtensionWithMatcherPerRoute{}
	if r.TypedPerFilterConfig[name].UnmarshalTo(setting) != nil {
		return nil
	}
	return setting
}
