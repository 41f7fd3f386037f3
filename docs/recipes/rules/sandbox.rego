# Keep namespaces off a Gateway
#
# `parents` lists the listeners that serve the route, and `input.namespace` is its Namespace.

package chancery.route.sandbox

import rego.v2

deny contains "a sandbox may not use the public Gateway" if {
	input.namespace.labels.stage == "sandbox"
	some parent in input.route.parents
	parent.gateway == "chancery/public"
}
