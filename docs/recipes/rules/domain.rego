# Keep hosts in your domain
#
# `requested_hosts` has the names that the route asks for, and `hosts` those on which its listeners serve it.

package chancery.route.domain

import rego.v2

deny contains sprintf("%s is outside example.com", [host]) if {
	some host in input.route.requested_hosts
	not endswith(host, ".example.com")
}
