# METADATA
# title: Tenants' routes time out within 30 s
# custom:
#   match: {tenants: [books, music]}
package chancery.route.timeouts

import rego.v2

deny contains "the timeout must be between 1 ms and 30 s" if {
	input.route.action == "forward"
	not bounded(input.route.timeout_ms)
}

bounded(ms) if {
	ms > 0 # 0 means unlimited
	ms <= 30000
}
