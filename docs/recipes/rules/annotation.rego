# Forbid an annotation
#
# `input.origin.annotations` has the annotations of the route's object, such as an HTTPRoute or Ingress. To forbid all keys with a prefix, compare with `startswith`.

package chancery.route.annotation

import rego.v2

forbidden := {"faults.example.com/status", "nginx.ingress.kubernetes.io/configuration-snippet"}

deny contains sprintf("the annotation %s is forbidden", [key]) if {
	some key, _ in input.origin.annotations
	key in forbidden
}
