# Limit request bodies
#
# `body_limit_bytes` is absent without a limit. The negated helper rule denies that case too, which a comparison with `>` would miss.

package chancery.route.body

import rego.v2

deny contains "limit request bodies to 10Mi or less" if {
	input.route.action == "forward"
	not input.route.challenge
	input.route.protocol == "http"
	not limited
}

limited if input.route.body_limit_bytes <= units.parse_bytes("10Mi")
