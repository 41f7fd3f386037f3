# Forbid an annotation
#
# `input.origin.annotations` has the annotations of the route's object, such as an HTTPRoute or Ingress. To forbid all keys with a prefix, compare with `startswith`. To check the routes of another controller's class, also pass `--adopt-ingress-classes` or `--adopt-gateway-classes`.

package chancery.route.annotation

import rego.v2

forbidden := {"faults.example.com/status", "nginx.ingress.kubernetes.io/configuration-snippet"}

deny contains sprintf("the annotation %s is forbidden", [key]) if {
	some key, _ in input.origin.annotations
	key in forbidden
}
