# METADATA
# title: Authentication required
# description: >-
#   A route that forwards traffic requires the AuthService, authentication by a RoutePolicy, or a verified client
#   certificate, except on the allowed paths.
#   An allowed prefix covers whole segments of the route's own path; give an exempt Mapping prefix_exact and an empty rewrite, or it
#   forwards more paths.
#   TCP and TLS routes need a client certificate. A route that no listener serves is denied only if
#   it bypasses authorization.
# custom:
#   severity: high
#   parameters:
#     type: object
#     additionalProperties: false
#     properties:
#       allowed: {type: array, items: {type: string}, description: path prefixes that need no authentication}
#   defaults: {allowed: [/healthz, /.well-known/]}
package chancery.route.require_auth

allowed if {
	input.route.match.type != "regex"
	input.route.match.path in input.parameters.allowed
}

# A prefix covers whole path segments: /healthz does not cover /healthz-admin.
allowed if {
	input.route.match.type != "regex"
	some prefix in input.parameters.allowed
	startswith(input.route.match.path, concat("", [trim_suffix(prefix, "/"), "/"]))
}

allowed if {
	input.route.match.type == "segments"
	concat("", [input.route.match.path, "/"]) in input.parameters.allowed
}

field := "auth.bypassed" if input.route.auth.bypassed

else := "auth" if input.route.served

deny contains {"msg": "the route does not require authentication", "path": field} if {
	input.route.auth.required == false
	input.route.action == "forward"
	not allowed
}

warn contains {"msg": "requests are not authenticated while the authorization service is unavailable", "path": "auth"} if {
	input.route.auth.fail_open
	not input.route.auth.client_certificate
}
