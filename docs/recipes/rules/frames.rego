# Require a response header
#
# Header names are in lower case.

package chancery.route.frames

import rego.v2

deny contains "set the response header X-Frame-Options" if {
	input.route.action == "forward"
	not input.route.challenge
	input.route.protocol == "http"
	not sets_header
}

sets_header if {
	some change in input.route.header_changes
	change.direction == "response"
	change.action == "set"
	change.name == "x-frame-options"
}
