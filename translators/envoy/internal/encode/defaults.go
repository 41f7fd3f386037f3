package encode

import (
	"slices"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/wire"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/ir/protofield"
)

// UnderscoresFilter is the filter that a route with DropUnderscores enables, or its virtual host.
const UnderscoresFilter = "chancery.underscores"

// UnderDefaults converts the encoding of a forwarding route for a virtual host with defaults.
func UnderDefaults(r *ir.Route, route []byte) []byte {
	without := func(message []byte, fields ...protowire.Number) []byte {
		message, _ = wire.WithoutFields(message, fields...) // the back end has encoded it
		return message
	}
	switch {
	case r.IsBuiltIn() && r.Forward.Retry != nil:
		return route
	case r.IsBuiltIn(): // An empty retry policy cancels that of the virtual host.
		return wire.ReplaceFields(route, fieldRouteForward, func(action []byte) []byte {
			return wire.AppendFramed(slices.Clip(action), fieldActionRetryPolicy, nil)
		})
	}
	route = without(route, fieldRouteRequestHeadersToAdd, fieldRouteRequestHeadersToRemove)
	if r.DropUnderscores {
		route = withoutFilterConfig(route, UnderscoresFilter)
	}
	w := Writer{Buffer: wire.ReplaceFields(route, fieldRouteForward, func(action []byte) []byte { return without(action, fieldActionRetryPolicy) })}
	if retriesIdempotent(r) { // On the virtual host, the mark would make Envoy retry probes.
		w.Trusted(fieldRouteRequestHeadersToAdd, markIdempotent)
	}
	return w.Buffer
}

// withoutFilterConfig removes one entry from the typed_per_filter_config of an encoded route.
func withoutFilterConfig(route []byte, filter string) (out []byte) {
	const fieldMapKey = 1
	for f := range protofield.All(route) {
		if f.Number != FieldRouteFilterConfig || string(protofield.First(f.Value, fieldMapKey)) != filter {
			out = append(out, f.Raw...)
		}
	}
	return out
}
