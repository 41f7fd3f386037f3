# Require a rate limit
#
# `rate_limit` is always present. Its `enabled` is true for a global limit, and `local` lists the local ones.

package chancery.route.rate

import rego.v2

deny contains "the route needs a rate limit" if {
	input.route.action == "forward"
	not input.route.challenge
	input.route.protocol in {"http", "grpc"}
	not input.route.rate_limit.enabled
	count(input.route.rate_limit.local) == 0
}
