package encode

import (
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// Envoy's retry policy cannot limit a single condition to some methods. A route with RetryPolicy.Idempotent therefore marks its
// requests with a retry condition that Envoy ignores, and its route configuration appends "reset" if the method allows it. The
// CEL expression is not on the route, because compiling it takes longer than loading a route. Envoy removes the header.
// The expression reads request.method once, because each read costs Envoy about 1,000 instructions.
var (
	markIdempotent = &corev3.HeaderValueOption{
		Header:       &corev3.HeaderValue{Key: "x-envoy-retry-on", Value: "idempotent"},
		AppendAction: corev3.HeaderValueOption_OVERWRITE_IF_EXISTS_OR_ADD,
	}
	RetryMarkedRequests = []*corev3.HeaderValueOption{{Header: &corev3.HeaderValue{
		Key: "x-envoy-retry-on",
		Value: `%CEL('x-envoy-retry-on' in request.headers && request.headers['x-envoy-retry-on'] == 'idempotent' && ` +
			`!(request.method in ['POST', 'PATCH', 'LOCK']) ? 'reset' : '')%`,
	}}}
)

func retriesIdempotent(r *ir.Route) bool {
	return r.Forward != nil && r.Forward.Retry != nil && r.Forward.Retry.Idempotent
}

func CountIdempotent(routes []*ir.Route) (n int) {
	for _, r := range routes {
		if retriesIdempotent(r) {
			n++
		}
	}
	return n
}
