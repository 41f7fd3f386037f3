# METADATA
# title: No cross-namespace backend without a grant
# description: >-
#   Backends and mirrors are in the route's own namespace, unless a ReferenceGrant in their namespace allows the
#   route's kind. A route from an annotation belongs to the namespace of the annotated object.
# custom:
#   severity: high
#   parameters: {type: object, additionalProperties: false}
#   defaults: {}
package chancery.route.no_cross_namespace_backend

home := object.get(input.origin, "author_namespace", input.origin.namespace)

granted(backend) if {
	some grant in data.chancery.index.grants[backend.namespace]
	some from in grant.from
	from.namespace == home
	from.group == input.origin.group
	from.kind == input.origin.kind
	some to in grant.to
	to.kind == "Service"
	object.get(to, "name", backend.service) == backend.service
}

deny contains {
	"msg": sprintf("the service is in namespace %s, which has no ReferenceGrant for the kind %s in %s", [backend.namespace, input.origin.kind, home]),
	"path": backend.field,
} if {
	some backend in input.route.backends
	backend.namespace != home
	backend.namespace != ""
	not granted(backend)
}
