# METADATA
# title: No authentication bypass
# description: >-
#   A route turns the AuthService off only on the allowed paths, or if it has one of the accepted authentication methods.
#   On an allowed path, it is denied if it rewrites its prefix to the backend's root, which is the default of a Mapping.
# custom:
#   severity: high
#   parameters:
#     type: object
#     additionalProperties: false
#     properties:
#       allowed: {type: array, items: {type: string}, description: path prefixes on which bypass_auth is allowed}
#       methods: {type: array, items: {type: string}, description: "RoutePolicy guards that may replace the AuthService, such as jwt or oidc"}
#       denyRootRewrite: {type: array, items: {type: string}, description: "path prefixes on which an exempt route that forwards to the backend's root is denied; on others, it gets a warning"}
#   defaults: {allowed: [/healthz, /.well-known/], methods: [], denyRootRewrite: [/]}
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

guarded if {
	some guard in input.route.guards
	guard.type in input.parameters.methods
	not guard.fail_open
}

deny contains {"msg": sprintf("bypass_auth is not allowed on %s", [input.route.match.path]), "path": "auth.bypassed"} if {
	input.route.auth.bypassed
	not allowed
	not guarded
}

exempt if {
	input.route.auth.bypassed
	input.route.action == "forward"
	allowed
	not guarded
}

# A Mapping replaces its prefix with "/" by default, so /healthz/admin would reach the backend's /admin.
exposes_root if {
	input.route.match.type != "exact"
	trim(input.route.rewrite.prefix, "/") == ""
}

exposes_root if {
	input.route.match.type != "exact"
	sample := concat("/", [trim_suffix(input.route.match.path, "/"), "any/path"])
	substitution := regex.replace(input.route.rewrite.substitution, `\\(\d)`, "$${$1}")
	trim_left(regex.replace(sample, input.route.rewrite.pattern, substitution), "/") == "any/path"
}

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
