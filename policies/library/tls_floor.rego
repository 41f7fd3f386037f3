# METADATA
# title: TLS floor
# description: >-
#   Hosts terminate a modern TLS version with strong ciphers, and redirect or reject clear text. A Gateway may
#   have an HTTP listener for redirects; routes that forward clear text there are denied instead, as are Ingress
#   routes. A weak TLSContext is denied too.
# custom:
#   severity: high
#   inputs: [host, route, TLSContext]
#   parameters:
#     type: object
#     additionalProperties: false
#     properties:
#       minVersion: {enum: ["v1.2", "v1.3"], description: lowest allowed TLS version}
#       forbiddenCiphers: {type: array, items: {type: string}, description: parts of cipher names that may not occur}
#       redirect: {type: boolean, description: clear text must be redirected or rejected}
#   defaults: {minVersion: "v1.2", forbiddenCiphers: ["RC4", "3DES", "NULL", "-CBC", "AES128-SHA", "AES256-SHA"], redirect: true}
package chancery.host.tls_floor

gateway_api if input.origin.group == "gateway.networking.k8s.io"

mapping if {
	input.origin.group == "getambassador.io"
	input.origin.kind == "Mapping"
}

versions["tls.min_version"] := input.host.tls.min_version

versions["tls.max_version"] := input.host.tls.max_version

versions["spec.min_tls_version"] := trim_prefix(input.object.spec.min_tls_version, "v")

versions["spec.max_tls_version"] := trim_prefix(input.object.spec.max_tls_version, "v")

ciphers["tls.cipher_suites"] := input.host.tls.cipher_suites

ciphers["spec.cipher_suites"] := input.object.spec.cipher_suites

deny contains {"msg": sprintf("TLS version v%s is below %s", [version, input.parameters.minVersion]), "path": path} if {
	some path, version in versions
	version < trim_prefix(input.parameters.minVersion, "v")
}

deny contains {"msg": sprintf("cipher %s is weak", [cipher]), "path": path} if {
	some path, list in ciphers
	some cipher in list
	some part in input.parameters.forbiddenCiphers
	contains(cipher, part)
}

deny contains {"msg": "the host has no TLS certificate", "path": "tls"} if {
	input.host.protocol == "http"
	not input.host.tls
	not gateway_api
}

deny contains {"msg": "clear text is routed; redirect or reject it", "path": "cleartext"} if {
	input.parameters.redirect
	routes_cleartext
}

routes_cleartext if {
	input.host.cleartext == "route"
	not gateway_api
}

# A Mapping follows its Host, so that an exception for the Host covers it.
routes_cleartext if {
	input.route.cleartext
	input.route.action == "forward"
	not mapping
	input.route.protocol in {"http", "grpc"}
	not acme_challenge
}

acme_challenge if {
	input.route.match.type != "regex"
	startswith(input.route.match.path, "/.well-known/acme-challenge/")
}
