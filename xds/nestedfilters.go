package xds

import (
	"bytes"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/ir/protofield"
)

// Envoy frees a split manager a moment after its chain. If an HTTP filter of that manager is updated through ECDS in that moment,
// Envoy uses the freed chain and crashes. A drain can end at any time, so no order of updates is safe. A split manager therefore
// has no such filter: routeResponseFilter gets a fixed configuration, and a manager with any other stays in its listener.

// routeResponseFilter is in every manager. Its extension configuration is an idle filter until a route has error pages, and then an
// empty CustomResponse. That one suits both cases, because only those routes enable the filter.
const routeResponseFilter = ir.FilterCustomResponse + ".route"

const (
	customResponseType = "type.googleapis.com/envoy.extensions.filters.http.custom_response.v3.CustomResponse"
	// compositeActionType is the action of the composite filter, which can load a filter through ECDS.
	compositeActionType = ".ExecuteFilterAction"
)

// fieldDynamicConfig is a field of ExecuteFilterAction. The fields of an HttpFilter have the numbers of a network filter's.
const fieldDynamicConfig protowire.Number = 2

func isRouteResponseSubscription(filter []byte) bool {
	return string(protofield.First(filter, fieldName)) == routeResponseFilter && protofield.First(filter, fieldConfigDiscovery) != nil
}

// hasOtherSubscription reports whether a manager gets an HTTP filter other than routeResponseFilter through ECDS.
func hasOtherSubscription(manager []byte) bool {
	isDynamicAction := func(packed []byte) bool {
		return protofield.First(unpack(packed, compositeActionType), fieldDynamicConfig) != nil
	}
	return slices.ContainsFunc(protofield.Values(manager, fieldHTTPFilters), func(filter []byte) bool {
		if protofield.First(filter, fieldConfigDiscovery) != nil {
			return !isRouteResponseSubscription(filter)
		}
		return bytes.Contains(filter, []byte(compositeActionType)) && refers(filter, isDynamicAction)
	})
}

// withFixedRouteResponses returns a packed manager in which routeResponseFilter has its configuration instead of a subscription.
func withFixedRouteResponses(config []byte) []byte {
	return editAt(config, []protowire.Number{fieldAnyValue, fieldHTTPFilters}, func(filter []byte) []byte {
		if !isRouteResponseSubscription(filter) {
			return filter
		}
		var fixed []byte
		for f := range protofield.All(filter) {
			if f.Number != fieldConfigDiscovery {
				fixed = append(fixed, f.Raw...)
			}
		}
		return appendBytes(fixed, fieldFilterConfig, appendBytes(nil, fieldAnyType, []byte(customResponseType)))
	})
}
