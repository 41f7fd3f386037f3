# METADATA
# title: Bounded retries
# description: >-
#   A route retries at most max times. A larger default in the Module resource is denied there, so that it does
#   not affect the routes that would inherit it. The request headers x-envoy-retry-on, x-envoy-retry-grpc-on and
#   x-envoy-max-retries count if the route adds them. A number that depends on the request counts as unlimited.
#   The default of a Wasm module is allowed. With maxBodyBytes, the policy also limits retry.maxBodyBytes of a
#   RoutePolicy, which Envoy keeps in memory for each request in flight. Retries without a per-try timeout
#   get a warning.
# custom:
#   severity: medium
#   inputs: [route, Module]
#   parameters:
#     type: object
#     additionalProperties: false
#     properties:
#       max: {type: integer, minimum: 0, description: maximum number of retries}
#       maxBodyBytes: {type: integer, minimum: 0, description: "largest retry.maxBodyBytes; the default is the maximum of that field"}
#   defaults: {max: 3, maxBodyBytes: 16777216}
package chancery.route.retries_bounded

module_default if "retries" in input.route.module_defaults

attempts["retries.attempts"] := input.route.retries.attempts if not module_default

attempts["spec.config.retry_policy.num_retries"] := input.object.spec.config.retry_policy.num_retries

deny contains {"msg": sprintf("%d retries exceed the limit of %d", [n, input.parameters.max]), "path": path} if {
	some path, n in attempts
	n > input.parameters.max
}

deny contains {"msg": msg, "path": "retries.max_body_bytes"} if {
	bytes := input.route.retries.max_body_bytes
	bytes > input.parameters.maxBodyBytes
	msg := sprintf("retry.maxBodyBytes %d exceeds the limit of %d", [bytes, input.parameters.maxBodyBytes])
}

warn contains {"msg": "retries without a per-try timeout share one timeout, which the first slow try uses up", "path": "retries"} if {
	input.route.retries.attempts > 0
	not input.route.retries.per_try_timeout_ms
	not module_default
}
