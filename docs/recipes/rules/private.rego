# Require a login or a private network
#
# An empty allowlist allows every client, and `every` is true for an empty list, so the rule also counts the ranges.
# `not input.route.challenge` exempts [cert-manager's routes](docs/reference/policies.md#routes-of-cert-manager).

package chancery.route.private

import rego.v2

deny contains "the route needs a login or a private allow list" if {
	input.route.action == "forward"
	not input.route.challenge
	not input.route.auth.required
	not only_internal
}

only_internal if {
	count(input.route.ip_rules.allow) > 0
	every range in input.route.ip_rules.allow {
		net.cidr_contains("10.0.0.0/8", range)
	}
}
