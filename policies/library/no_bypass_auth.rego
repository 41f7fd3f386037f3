# METADATA
# title: No authentication bypass
# description: >-
#   A route turns the AuthService off only on the allowed paths, or if it has one of the accepted authentication methods.
# custom:
#   severity: high
#   parameters:
#     type: object
#     additionalProperties: false
#     properties:
#       allowed: {type: array, items: {type: string}, description: path prefixes on which bypass_auth is allowed}
#       methods: {type: array, items: {type: string}, description: "RoutePolicy guards that may replace the AuthService, such as jwt or oidc"}
#   defaults: {allowed: [/healthz, /.well-known/], methods: []}
package chancery.route.no_bypass_auth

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

allowed if {
	some guard in input.route.guards
	guard.type in input.parameters.methods
	not guard.fail_open
}

deny contains {"msg": sprintf("bypass_auth is not allowed on %s", [input.route.match.path]), "path": "auth.bypassed"} if {
	input.route.auth.bypassed
	not allowed
}
