# METADATA
# title: Authentication required
# description: |-
#   A route that forwards traffic must authenticate its clients with a RoutePolicy, the AuthService or a verified client certificate.
#
#   - ACME challenges are exempt, because they inherit no guards.
#   - The prefixes in `allowed` are exempt. They cover whole segments of the route's own path, so `/healthz` does not cover `/healthz-admin`.
#   - An exempt route is denied if it rewrites its prefix to the backend's root, and gets a warning for another path that is not allowed. A Mapping rewrites to `/` by default, so give it `prefix_exact` or an empty `rewrite`.
#   - An optional JWT counts only with `allowOptionalJWT`. A login with `skipAuthenticationFrom` counts only if `allowSkipFrom` covers its ranges.
#   - TCP and TLS routes need a client certificate.
#   - A route that no listener serves is denied only if it turns the AuthService off.
# custom:
#   severity: high
#   parameters:
#     type: object
#     additionalProperties: false
#     properties:
#       allowed: {type: array, items: {type: string}, description: path prefixes that need no authentication}
#       denyRootRewrite: {type: array, items: {type: string}, description: "path prefixes on which an exempt route that forwards to the backend's root is denied; on others, it gets a warning"}
#       allowOptionalJWT: {type: boolean, description: "accept an optional JWT, although requests without a token pass"}
#       allowSkipFrom: {type: array, items: {type: string}, description: CIDR ranges whose clients may skip a login}
#   defaults: {allowed: [/healthz, /.well-known/], denyRootRewrite: [/], allowOptionalJWT: false, allowSkipFrom: []}
package chancery.route.require_auth

allowed if {
	input.route.match.type != "regex"
	input.route.match.path in input.parameters.allowed
}

# A prefix covers whole path segments: /healthz does not cover /healthz-admin.
allowed if {
	input.route.match.type != "regex"
	below_allowed(input.route.match.path)
}

below_allowed(path) if {
	some prefix in input.parameters.allowed
	startswith(path, concat("", [trim_suffix(prefix, "/"), "/"]))
}

allowed if {
	input.route.match.type == "segments"
	concat("", [input.route.match.path, "/"]) in input.parameters.allowed
}

accepted_optional contains guard if {
	some guard in input.route.auth.optional
	not admits_too_many(guard)
}

admits_too_many(guard) if {
	guard.anonymous
	not input.parameters.allowOptionalJWT
}

admits_too_many(guard) if {
	some clients in guard.skip_from
	not may_skip(clients)
}

may_skip(clients) if net.cidr_contains(input.parameters.allowSkipFrom[_], clients)

unauthenticated if {
	input.route.auth.required == false
	count(accepted_optional) == 0
}

field := "auth.bypassed" if input.route.auth.bypassed

else := "auth" if input.route.served

deny contains {"msg": "the route does not require authentication", "path": field} if {
	unauthenticated
	input.route.action == "forward"
	not allowed
	not solver
}

# cert-manager's solver never turns the AuthService off.
solver if {
	input.route.challenge
	not input.route.auth.bypassed
}

warn contains {"msg": "requests are not authenticated while the authorization service is unavailable", "path": "auth"} if fails_open

fails_open if {
	input.route.auth.fail_open
	not input.route.auth.client_certificate
}

fails_open if {
	input.route.auth.required == false
	{guard.fail_open | some guard in accepted_optional} == {true}
}

exempt if {
	field
	unauthenticated
	input.route.action == "forward"
	allowed
}

# The path that the backend receives for PREFIX/any/path. It is undefined if the route keeps the path or matches it exactly.
backend_path := regex.replace(sample, input.route.rewrite.pattern, substitution) if {
	input.route.match.type != "exact"
	sample := concat("/", [trim_suffix(input.route.match.path, "/"), "any/path"])
	substitution := regex.replace(input.route.rewrite.substitution, `\\(\d)`, "$${$1}")
}

else := concat("/", [trim_suffix(input.route.rewrite.prefix, "/"), "any/path"]) if input.route.match.type != "exact"

# A Mapping replaces its prefix with "/" by default, so /healthz/admin would reach the backend's /admin.
exposes_root if trim_left(backend_path, "/") == "any/path"

# If "/" is allowed, every path of the backend may be public.
denies_root if {
	not "/" in input.parameters.allowed
	startswith(concat("", [input.route.match.path, "/"]), input.parameters.denyRootRewrite[_])
}

root_result := {
	"msg": sprintf("%s is rewritten to the backend's root, which exposes all its paths without authentication; keep the path or match it exactly", [input.route.match.path]),
	"path": "rewrite",
}

deny contains root_result if {
	exempt
	exposes_root
	denies_root
}

warn contains root_result if {
	exempt
	exposes_root
	not denies_root
}

# With /healthz rewritten to /actuator, /healthz/env reaches /actuator/env without the login of the route for that path.
warn contains {"msg": msg, "path": "rewrite"} if {
	exempt
	not exposes_root
	target := regex.replace(backend_path, `/+`, "/")
	not below_allowed(concat("", [target, "/"]))
	msg := sprintf(
		"%s is rewritten to %s, which exposes paths outside the allowed ones without authentication; keep the path or match it exactly",
		[input.route.match.path, trim_suffix(target, "/any/path")],
	)
}
