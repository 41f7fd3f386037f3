# METADATA
# title: Default timeout
# description: >-
#   An HTTP or gRPC route without a request timeout gets this one. The policy sets spec.timeout_ms of a Mapping. On other kinds it
#   sets the annotation chancery.dev/default-timeout-ms, which the route's own timeout and a RoutePolicy override.
# custom:
#   severity: low
#   match: {kinds: [Mapping, Ingress, HTTPRoute, GRPCRoute]}
#   parameters:
#     type: object
#     additionalProperties: false
#     properties:
#       timeout_ms: {type: integer, minimum: 1, description: the timeout in ms}
#   defaults: {timeout_ms: 10000}
#   writes: [spec.timeout_ms, metadata.annotations.chancery.dev/default-timeout-ms]
#   priority: 10
package chancery.admission.default_timeout

annotated if input.object.kind in {"Ingress", "HTTPRoute", "GRPCRoute"}

mutate contains {"op": "default", "path": "spec.timeout_ms", "value": input.parameters.timeout_ms} if {
	not annotated
	not input.object.spec.host_redirect
}

mutate contains {
	"op": "set",
	"path": "/metadata/annotations/chancery.dev~1default-timeout-ms",
	"value": format_int(input.parameters.timeout_ms, 10),
} if annotated
