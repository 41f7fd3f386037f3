# Require a label with a format
#
# `input.origin` is the route's object, such as an HTTPRoute or Ingress. `object.get` turns a missing label into a value that the rule denies.

package chancery.route.cost_center

import rego.v2

deny contains "the label cost-center must have four digits" if {
	not input.route.challenge
	not regex.match(`^[0-9]{4}$`, object.get(input.origin.labels, "cost-center", ""))
}
