package xds

import (
	"bytes"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/chancery-gateway/chancery/snapshot/protofield"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// Envoy frees a split manager a moment after its chain. If an HTTP filter of that manager is updated through ECDS in that moment,
// Envoy uses the freed chain and crashes. A drain can end at any time, so no order of updates is safe. A split manager therefore
// has no such filter: routeResponseFilter gets a fixed configuration, and a manager with any other stays in its listener.

// routeResponseFilter is in every manager. Its extension configuration is an idle filter until a route has error pages, and then an
// empty CustomResponse. That one suits both cases, because only those routes enable the filter.
const routeResponseFilter = ir.FilterCustomResponse + ".route"

const (
	customResponseType = "type.googleapis.com/envoy.extensions.filters.http.custom_response.v3.CustomResponse"
	routerType         = "type.googleapis.com/envoy.extensions.filters.http.router.v3.Router"
	// compositeActionType is the action of the composite filter, which can load a filter through ECDS.
	compositeActionType = ".ExecuteFilterAction"
	// subscriberName is the name of subscriberChain, and a server name that no host has.
	subscriberName = "chancery.invalid"
)

// Field numbers (Envoy docs: ExecuteFilterAction, HttpConnectionManager, FilterChain and FilterChainMatch). An HttpFilter has the
// numbers of a network filter.
const (
	fieldDynamicConfig protowire.Number = 2
	fieldStatPrefix    protowire.Number = 2
	fieldInlineRoutes  protowire.Number = 4
	fieldChainMatch    protowire.Number = 1
	fieldChainName     protowire.Number = 7
	fieldServerNames   protowire.Number = 11
)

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
		return appendBytes(fixed, fieldFilterConfig, packAs(customResponseType, nil))
	})
}

// subscriberChain returns a filter chain without routes that subscribes to routeResponseFilter as a packed manager does, or nil if
// that does not. After a rollback, the whole listener would otherwise wait for the filter while its managers are already removed.
func subscriberChain(config []byte) []byte {
	original := unpack(config, httpManagerType)
	filters := protofield.Values(original, fieldHTTPFilters)
	i := slices.IndexFunc(filters, isRouteResponseSubscription)
	if i < 0 {
		return nil
	}
	router := appendBytes(appendName(nil, "router"), fieldFilterConfig, packAs(routerType, nil))
	manager := appendBytes(nil, fieldStatPrefix, protofield.First(original, fieldStatPrefix)) // Another would add statistics.
	manager = appendBytes(manager, fieldInlineRoutes, nil)
	manager = appendBytes(manager, fieldHTTPFilters, filters[i])
	manager = appendBytes(manager, fieldHTTPFilters, router)
	packed := packAs(string(protofield.First(config, fieldAnyType)), manager)

	chain := appendBytes(nil, fieldChainName, []byte(subscriberName))
	chain = appendBytes(chain, fieldChainMatch, appendBytes(nil, fieldServerNames, []byte(subscriberName)))
	return appendBytes(chain, fieldNetworkFilters, appendBytes(appendName(nil, subscriberName), fieldFilterConfig, packed))
}

// packAs returns an encoded Any.
func packAs(typeURL string, message []byte) []byte {
	packed := appendBytes(nil, fieldAnyType, []byte(typeURL))
	return appendBytes(packed, fieldAnyValue, message)
}
